package moves

import (
	"fmt"
	"slices"
	"time"

	"ballast/apply/disks"
	"ballast/apply/event"
	"ballast/apply/session"
	"ballast/apply/step"
	"ballast/apply/temporary"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/schedule"
	"ballast/state"
)

// meter follows what the log dirs show: how large partitions are, and how far copies have come.
// The offset lag that brokers report is 0 throughout a copy.
type meter struct {
	session *session.Session
	job     *step.Job
	disks   *disks.Disks

	moves   []*move
	brokers []state.BrokerID // by the index that package schedule uses
	indexOf map[state.BrokerID]int32

	sizes        map[state.TopicPartition]int64 // the bytes of each leader's replica
	unresponsive map[state.BrokerID]time.Time   // brokers that gave no answer, and when to ask them again
	measured     time.Time                      // when the receivers were last asked
	sized        time.Time                      // when the leaders were last asked

	received, sent map[state.BrokerID]int64 // bytes of this run's copies
}

// copyProgress is how far the copies of a move are.
type copyProgress struct {
	remaining schedule.Move            // the copies that are not in sync yet
	whole     schedule.Move            // all of them
	arrived   int64                    // bytes of all copies
	onDisk    map[state.BrokerID]int64 // bytes of each copy, by the log dirs
	joined    []state.BrokerID         // receivers that were seen in sync
	advanced  time.Time                // when bytes last arrived or a replica joined; zero before the start

	counted map[state.BrokerID]int64 // the part of each copy that the meter's totals have

	copyFrom int64      // see state.Offsets.CopyFrom; it stays as it was at the start of the copy
	untiered state.Size // bytes of each copy; only known if it skips what is in tiered storage

	backlog      sample    // bytes left to copy, taken once per backlogWindow
	behindSince  time.Time // since when the backlog has not shrunk; zero if it has
	leastBacklog int64     // at that time
	warned       bool      // the run has warned that it falls behind
	writeMeter
}

type sample struct {
	at    time.Time
	bytes int64
}

// total returns the bytes of all copies, or 0 if the size is unknown.
func (c *copyProgress) total() int64 { return max(c.whole.Bytes, 0) * int64(len(c.whole.To)) }

// copySize returns the bytes of each copy if the leader has that many.
func (c *copyProgress) copySize(ofLeader int64) int64 {
	if !c.untiered.Known {
		return ofLeader
	}
	bytes := c.untiered.Bytes
	for _, arrived := range c.onDisk { // an earlier run can have started it at an earlier offset
		bytes = max(bytes, arrived)
	}
	return min(bytes, ofLeader)
}

// arrivedPerCopy returns the mean size of the copies that are not in sync yet.
func (c *copyProgress) arrivedPerCopy() int64 {
	inSync := int64(len(c.whole.To)-len(c.remaining.To)) * max(c.whole.Bytes, 0)
	return max(c.arrived-inSync, 0) / int64(max(len(c.remaining.To), 1))
}

const (
	sizesEvery      = 3 * time.Second  // in its first seconds, a run reads them more often
	unresponsiveFor = 30 * time.Second // a broker that hangs must not hold up the run
	rateWindow      = 15 * time.Second // a throttle lets bytes through in bursts
	slowStart       = 20 * time.Second // nothing may happen for so long after a large request
	backlogWindow   = 40 * time.Second // a copy whose backlog has not shrunk in that time falls behind
	trafficWindow   = 15 * time.Second // over which the rate of producers is measured
)

func newMeter(s *session.Session, job *step.Job, d *disks.Disks, moves []*move) *meter {
	m := &meter{
		session:      s,
		job:          job,
		disks:        d,
		moves:        moves,
		indexOf:      map[state.BrokerID]int32{},
		sizes:        map[state.TopicPartition]int64{},
		unresponsive: map[state.BrokerID]time.Time{},
		received:     map[state.BrokerID]int64{},
		sent:         map[state.BrokerID]int64{},
	}
	for _, b := range s.View.Brokers {
		m.indexOf[b.ID] = int32(len(m.brokers))
		m.brokers = append(m.brokers, b.ID)
	}
	for _, mv := range moves {
		mv.onDisk = map[state.BrokerID]int64{}
		mv.counted = map[state.BrokerID]int64{}
		if p := s.View.Partition(mv.Partition()); p != nil && p.Size.Known {
			m.sizes[mv.Partition()] = p.Size.Bytes
		}
		if p := job.Initial.Partition(mv.Partition()); p != nil && p.Skipped > 0 {
			mv.untiered = p.CopySize()
		}
		if p := s.View.Partition(mv.Partition()); p != nil && mv.Finished() {
			m.updateCopies(mv, p) // progress also counts the bytes of earlier runs
		}
	}
	m.updateMoves()
	return m
}

func (m *meter) indices(brokers []state.BrokerID) (out []int32) {
	for _, id := range brokers {
		if i, known := m.indexOf[id]; known {
			out = append(out, i)
		}
	}
	return out
}

// measure reads the log dirs now and then. Sizes change slowly, so on a large cluster it asks
// the leaders less often than the receivers. With often, it reads them every second. It reports
// whether it has read any.
func (m *meter) measure(often bool) bool {
	now := m.session.Clock.Now()
	least := max(min(m.session.Elapsed()/5, sizesEvery), time.Second)
	if often {
		least = time.Second
	}
	if now.Sub(m.measured) < m.session.Poll.Every(least, 2) {
		return false
	}
	m.measured = now
	withLeaders := now.Sub(m.sized) >= m.session.Poll.Every(least, 8)
	ask := map[state.BrokerID][]state.TopicPartition{}
	for _, mv := range m.moves {
		if mv.Finished() || len(mv.receivers) == 0 {
			continue
		}
		brokers := slices.Clone(mv.receivers)
		if withLeaders {
			brokers = state.Union(brokers, m.session.View.Leader(mv.Partition()))
		}
		for _, id := range m.session.View.Live(brokers) {
			if !now.Before(m.unresponsive[id]) {
				ask[id] = append(ask[id], mv.Partition())
			}
		}
	}
	if len(ask) == 0 {
		return false
	}
	m.readLogDirs(ask)
	if withLeaders {
		m.sized = now
		m.measureTraffic()
	}
	m.updateMoves()
	return true
}

// copied returns the bytes that each broker has received and sent up to the last reading, by its
// throttle. They are -1 for both ends of a copy whose receiver has not answered.
func (m *meter) copied() map[temporary.Key]int64 {
	var unknown []state.BrokerID
	for _, mv := range m.moves {
		for _, id := range mv.receivers {
			if mv.Status == step.Submitted && m.isUnresponsive(id) {
				unknown = state.Union(unknown, id, m.session.View.Leader(mv.Partition()))
			}
			bytes := mv.onDisk[id]
			if mv.Status == step.Succeeded {
				bytes = max(bytes, mv.whole.Bytes)
			}
			if added := bytes - mv.counted[id]; added > 0 && mv.whole.Source != schedule.None {
				m.received[id] += added
				m.sent[m.brokers[mv.whole.Source]] += added
			}
			mv.counted[id] = bytes
		}
	}
	bytes := map[temporary.Key]int64{}
	for _, id := range m.brokers {
		received, sent := m.received[id], m.sent[id]
		if slices.Contains(unknown, id) {
			received, sent = -1, -1
		}
		bytes[temporary.BrokerKey(id, state.FollowerRate)] = received
		bytes[temporary.BrokerKey(id, state.LeaderRate)] = sent
	}
	return bytes
}

func (m *meter) readLogDirs(ask map[state.BrokerID][]state.TopicPartition) {
	answers := m.disks.Read(ask)
	for id := range ask {
		answer, answered := answers[id]
		if !answered {
			m.unresponsive[id] = m.measured.Add(unresponsiveFor)
			continue
		}
		delete(m.unresponsive, id)
		for _, r := range answer.Replicas {
			if !r.Future && m.session.View.Leader(r.TopicPartition) == id {
				m.sizes[r.TopicPartition] = r.Bytes
			}
		}
	}
}

// isUnresponsive reports whether the last request for a broker's log dirs has failed.
func (m *meter) isUnresponsive(id state.BrokerID) bool { return !m.unresponsive[id].IsZero() }

// measureTraffic measures what producers write to the partitions that are copied, as -traffic does.
func (m *meter) measureTraffic() {
	due := lists.Filter(m.moves, func(mv *move) bool {
		leader := m.session.View.Leader(mv.Partition())
		answers := m.session.View.Alive[leader] && !m.sized.Before(m.unresponsive[leader])
		return !mv.Finished() && len(mv.receivers) > 0 && answers && mv.isDue(m.sized, mv.Status == step.Submitted)
	})
	if len(due) == 0 {
		return
	}
	skipsTiered := m.job.Initial.SkipsTiered()
	// Measure reports a stop.
	offsets, _ := m.session.Cluster.PartitionOffsets(m.session.ReadCtx, lists.Map(due, func(mv *move) state.OffsetQuery {
		t := m.job.Initial.Topic(mv.Topic)
		return state.OffsetQuery{
			TopicPartition: mv.Partition(),
			Leader:         m.session.View.Leader(mv.Partition()),
			Tiered:         t != nil && t.Tiered(),
			SkipsTiered:    skipsTiered,
		}
	}))
	for _, mv := range due {
		o, hasOffsets := offsets[mv.Partition()]
		size, hasSize := m.sizes[mv.Partition()]
		if !hasOffsets || !hasSize {
			continue
		}
		log := state.LogReading{At: m.sized, Offsets: o, Size: state.KnownSize(size)}
		if !mv.duringCopy {
			mv.copyFrom = o.CopyFrom
		}
		mv.untiered = state.Size{Bytes: size - log.BytesBefore(mv.copyFrom), Known: mv.copyFrom > o.Earliest}
		mv.addReading(log, mv.Status == step.Submitted)
	}
}

// updateMoves updates what each move has to copy, and the order in which they start.
func (m *meter) updateMoves() {
	for _, mv := range m.moves {
		if p := m.session.View.Partition(mv.Partition()); p != nil && !mv.Finished() {
			m.updateCopies(mv, p)
		}
	}
	slices.SortStableFunc(m.moves, func(a, b *move) int { return schedule.Compare(&a.remaining, &b.remaining) })
}

func (m *meter) updateCopies(mv *move, p *state.Partition) {
	c := schedule.Move{
		Bytes:     -1,
		Source:    schedule.None,
		Successor: schedule.None,
		WriteRate: mv.writeRate,
		To:        m.indices(mv.receivers),
		From:      m.indices(state.Without(mv.sources, mv.Move.After)),
	}
	if size, known := m.sizes[mv.Partition()]; known {
		c.Bytes = mv.copySize(size)
		c.Skipped = size - c.Bytes
	}
	if p.Leader != state.NoLeader {
		c.Source = m.indexOf[mv.sender(p)]
		// Kafka can elect a new preferred leader by itself (auto.leader.rebalance.enable), and does so
		// for all partitions at once. Only a copy spreads that out.
		isReordered := len(mv.receivers) == 0 && mv.Move.After[0] != p.Leader
		c.NewLeader = isReordered || !slices.Contains(mv.Move.After, p.Leader)
		if next, exists := p.Successor(mv.Move.After, func(id state.BrokerID) bool { return m.session.View.Alive[id] }); exists {
			c.Successor = m.indexOf[next]
		}
	}
	c.Live = len(m.session.View.Online(p, mv.sources))
	c.Urgent = len(m.session.View.Online(p, mv.Move.After)) > c.Live
	previousSize := mv.whole.Bytes
	mv.whole = c
	c.To = m.indices(state.Without(mv.receivers, p.ISR))
	mv.remaining = c

	mv.arrived = 0
	for _, id := range mv.receivers {
		copied := m.disks.Logs[disks.ReplicaOf(mv.Partition(), id)].Bytes
		inSync := slices.Contains(p.ISR, id)
		if mv.Status == step.Submitted && mv.hasAdvanced(id, copied, inSync, previousSize) {
			mv.advanced = m.measured
		}
		mv.onDisk[id] = copied
		if inSync {
			mv.joined = state.Union(mv.joined, id)
			mv.arrived += max(c.Bytes, 0) + 1 // joining the ISR counts as progress, too
		} else {
			mv.arrived += copied
		}
	}
}

// hasAdvanced reports whether the copy on a broker is closer to its end than at the last
// reading, when the partition had previousSize bytes.
func (c *copyProgress) hasAdvanced(id state.BrokerID, copied int64, inSync bool, previousSize int64) bool {
	hasGrown := copied > c.onDisk[id]
	if !slices.Contains(c.joined, id) {
		return hasGrown || inSync
	}
	// A finished copy grows with every new record, and old metadata can show it out of sync.
	// It only counts again if it has really fallen behind.
	return hasGrown && !inSync && copied < previousSize
}

const stallGate = "stall"

// stalled reports whether a move in flight makes no progress.
func (m *move) stalled() bool { return m.Blocker != nil && m.Blocker.Gate == stallGate }

// stall returns why a move in flight will not end, or nil. The run does not wait for such a move.
func (m *meter) stall(mv *move, p *state.Partition) *event.Blocker {
	now := m.session.View.At
	timeout := m.session.Poll.Every(m.job.Limits.StallTimeout.Duration(), 4)
	if mv.advanced.IsZero() {
		mv.advanced = now.Add(slowStart)
	}
	mv.noteBacklog(now, m.session.Poll.Every(backlogWindow, 16))
	standsStill := now.Sub(mv.advanced) >= timeout
	neverCatchesUp := mv.fallsBehind() && now.Sub(mv.behindSince) >= 2*max(timeout, 4*trafficWindow)
	stalled := standsStill || neverCatchesUp
	if m.job.Limits.StallTimeout == 0 || !stalled {
		return nil
	}
	const advice = "Check the logs of its brokers. If producers write more than the brokers can copy, move it at a quieter time."
	h := event.PartitionBlocker(stallGate, mv.Partition(), event.NoBroker, advice, "its copy does not catch up with the leader")
	silent := lists.Filter(p.Adding, m.isUnresponsive)
	switch down := state.Without(p.Adding, m.session.View.Live(p.Adding)); {
	case len(down) > 0:
		h = event.ClusterBlocker(stallGate, down[0], "Start it. Its moves then continue.", "broker %d is down, but should get replicas", down[0])
	case p.Leader == state.NoLeader:
		h = event.PartitionBlocker(stallGate, mv.Partition(), event.NoBroker, "Start a broker that has its data.", "it has no leader to copy from")
	case len(silent) > 0:
		h = event.ClusterBlocker(stallGate, silent[0], "Check that it answers, or raise stall_timeout.",
			"broker %d does not report the progress of its copies", silent[0])
	case standsStill:
		h.Why = fmt.Sprintf("its copy has made no progress for %s", phrase.Round(now.Sub(mv.advanced)))
	}
	return h.LastingIf(true)
}

// noteBacklog finds a copy that grows, but no faster than its leader.
func (c *copyProgress) noteBacklog(now time.Time, every time.Duration) {
	if now.Sub(c.backlog.at) < every {
		return
	}
	backlog := c.total() - c.arrived
	switch {
	case c.backlog.at.IsZero(), backlog <= 0:
		c.behindSince = time.Time{}
	case c.fallsBehind() && backlog < c.leastBacklog:
		c.behindSince = time.Time{}
	case !c.fallsBehind() && backlog >= c.backlog.bytes:
		c.behindSince = c.backlog.at
		c.leastBacklog = c.backlog.bytes
	}
	c.backlog = sample{now, backlog}
}

// fallsBehind reports whether the copies of a move are not getting closer to their leader.
func (c *copyProgress) fallsBehind() bool { return !c.behindSince.IsZero() }

// warnOfBacklogs reports each copy once that falls behind its producers.
func (m *meter) warnOfBacklogs() {
	behind := lists.Filter(m.moves, func(mv *move) bool {
		return mv.Status == step.Submitted && mv.fallsBehind() && mv.writeRate > 0 && !mv.warned
	})
	if len(behind) == 0 {
		return
	}
	var backlog, writeRate int64
	for _, mv := range behind {
		mv.warned = true
		backlog += mv.backlog.bytes
		writeRate += mv.writeRate
	}
	partitions := lists.Map(behind, func(mv *move) state.TopicPartition { return mv.Partition() })
	m.session.Warn("Copies are not catching up: %s (%s behind, while producers add %s/s). Check the network and the disks of their brokers",
		phrase.List("%s", partitions), phrase.Bytes(backlog), phrase.Bytes(writeRate))
}
