package moves

import (
	"maps"
	"slices"
	"time"

	"ballast/apply/internal/disks"
	"ballast/apply/internal/session"
	"ballast/apply/internal/step"
	"ballast/internal/lists"
	"ballast/planner/schedule"
	"ballast/state"
)

// meter measures the moves between brokers: how large their partitions are, and how far their copies have
// come. It reads both from the sizes in the log dirs. The offset lag that brokers report is of no use,
// because it is 0 throughout a copy.
type meter struct {
	session *session.Session
	job     *step.Job
	disks   *disks.Disks

	queue *queue
	// brokers and indexOf convert between broker ids and the indexes that package schedule uses.
	brokers []state.BrokerID
	indexOf map[state.BrokerID]int32

	// sizes has the size in bytes of each partition on its leader.
	sizes map[state.TopicPartition]int64
	// unresponsive has the brokers that gave no answer, with the time at which to ask them again.
	unresponsive map[state.BrokerID]time.Time
	// measured is when the receiving brokers were last asked.
	measured time.Time
	// leadersAsked is when the leaders were last asked.
	leadersAsked time.Time
	// sampleStart is the index among the pending moves at which the last rotating sample began. See pendingToMeasure.
	sampleStart int

	// received and sent count the bytes of this run's copies per broker.
	received, sent map[state.BrokerID]int64
	// speeds is measured only if the run has a deadline.
	speeds speeds
}

// unknownBytes stands for a number of bytes that could not be read. Packages schedule and throttle expect this value.
const unknownBytes = -1

// copyProgress is the progress of one move. A move has one copy for each new replica.
type copyProgress struct {
	// remaining describes the move to package schedule, with only the copies that are not in sync yet.
	remaining schedule.Move
	// copies counts all copies, also those that are in sync.
	copies int
	// hasFreshSize means that the partition's size was included the last time that measure asked the leaders, or that
	// measureBeforeStart has asked for it since.
	hasFreshSize bool
	// outline is the partition's outline at the time when remaining was computed.
	outline outline
	// arrived is the number of bytes that all copies have received together. A copy that is in sync counts as
	// its full size plus one byte.
	arrived int64
	// onDisk has the size in bytes of the copy on each receiver.
	onDisk map[state.BrokerID]int64
	// joined lists the receivers that were seen in sync at least once.
	joined []state.BrokerID
	// advanced is when bytes last arrived or a replica joined the ISR. It is zero before the move starts.
	// For a new move, checkStall sets it to a time slowStart in the future.
	advanced time.Time

	// counted has the bytes of each copy that are already included in meter.received and meter.sent.
	counted map[state.BrokerID]int64
	// isFullyCounted means that the move has ended, and that meter.received and meter.sent include all of its bytes.
	isFullyCounted bool

	// copyFrom is the offset at which the copies start. See state.Offsets.CopyFrom. It no longer changes
	// once the move has started.
	copyFrom int64
	// untiered is the size of the leader's log from copyFrom on, which is all that a copy must receive. It is known
	// only if the copies skip earlier records, which are in tiered storage.
	untiered state.Size

	backlogWatch
	writeMeter
}

type sample struct {
	at    time.Time
	bytes int64
}

// bytesPerCopy returns the size of one complete copy, or 0 if it is unknown.
func (c *copyProgress) bytesPerCopy() int64 { return max(c.remaining.Bytes, 0) }

// total returns the bytes of all copies, or 0 if the size is unknown.
func (c *copyProgress) total() int64 { return c.bytesPerCopy() * int64(c.copies) }

// copySize returns how many bytes each copy must receive, given the size of the partition on its leader.
// With tiered storage, that can be less than the leader has.
func (c *copyProgress) copySize(ofLeader int64) int64 {
	if !c.untiered.Known {
		return ofLeader
	}
	bytes := c.untiered.Bytes
	// A copy that an earlier run has started can begin at an earlier offset, and be larger.
	for _, arrived := range c.onDisk {
		bytes = max(bytes, arrived)
	}
	return min(bytes, ofLeader)
}

// arrivedPerCopy returns the mean size of the copies that are not in sync yet.
func (c *copyProgress) arrivedPerCopy() int64 {
	unfinished := len(c.remaining.To)
	bytesOfFinished := int64(c.copies-unfinished) * c.bytesPerCopy()
	bytesOfUnfinished := max(c.arrived-bytesOfFinished, 0)
	return bytesOfUnfinished / int64(max(unfinished, 1))
}

const (
	// sizesEvery is the usual time between two reads of the log dirs. A run reads them more often in its
	// first seconds.
	sizesEvery = 3 * time.Second
	// unresponsiveFor is how long a broker that gave no answer is not asked again, so that it does not
	// slow down every round.
	unresponsiveFor = 30 * time.Second
	// rateWindow is the period over which the reported rate is averaged, because a throttle lets bytes
	// through in bursts.
	rateWindow = 15 * time.Second
	// trafficWindow is the period over which the write rate of producers is measured.
	trafficWindow = 15 * time.Second
)

func newMeter(s *session.Session, job *step.Job, d *disks.Disks, q *queue) *meter {
	m := &meter{
		session:      s,
		job:          job,
		disks:        d,
		queue:        q,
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
	for _, mv := range q.front {
		if p := s.View.Partition(mv.Partition()); p != nil && p.Size.Known {
			m.sizes[mv.Partition()] = p.Size.Bytes
		}
		if p := job.Initial.Partition(mv.Partition()); p != nil && p.Skipped > 0 {
			mv.untiered = p.CopySize()
		}
		if p := s.View.Partition(mv.Partition()); p != nil && mv.Finished() {
			m.updateCopies(mv, p) // The reported progress includes the bytes of earlier runs.
		}
	}
	m.updateMoves(q.front)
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

// measure reads the log dirs if a reading is due, and reports whether it did. With everySecond, a reading
// is due every second on a small cluster.
//
// The receivers report how far the copies have come, and the leaders report the sizes of the partitions. Those sizes
// change slowly, so on a large cluster only some readings ask the leaders.
func (m *meter) measure(everySecond bool) bool {
	now := m.session.Clock.Now()
	minInterval := time.Second
	if !everySecond {
		// The time between two readings grows with the age of the run, up to sizesEvery.
		grown := min(m.session.Elapsed()/5, sizesEvery)
		minInterval = max(minInterval, grown)
	}
	if now.Sub(m.measured) < m.session.Poll.CopiesEvery(minInterval) {
		return false
	}
	m.measured = now
	withLeaders := now.Sub(m.leadersAsked) >= max(minInterval, m.session.Poll.Rounds(8))
	due := lists.Filter(m.queue.front, func(mv *move) bool { return mv.Status == step.Submitted && len(mv.receivers) > 0 })
	ask := m.receiverQueries()
	if withLeaders {
		due = append(due, m.pendingToMeasure()...)
		m.addLeaderQueries(ask, due)
	}
	if hasAsked := m.readLogDirs(ask); !hasAsked {
		return false
	}
	if withLeaders {
		m.leadersAsked = now
		m.measureTraffic(due, now)
	}
	m.updateMoves(due)
	if m.session.MaxDuration > 0 {
		m.speeds.add(now, m.backlogs())
	}
	return true
}

// sizeQueries has the partitions to ask each broker about.
type sizeQueries map[state.BrokerID][]state.TopicPartition

// receiverQueries returns the queries for the copies in flight. A broker with only pending copies is asked about just
// one of them, because every answer includes the broker's free space.
func (m *meter) receiverQueries() sizeQueries {
	ask := sizeQueries{}
	for _, mv := range m.queue.front {
		for _, id := range mv.receivers {
			if mv.Status == step.Submitted || (mv.Status == step.Pending && ask[id] == nil) {
				ask[id] = append(ask[id], mv.Partition())
			}
		}
	}
	return ask
}

func (m *meter) addLeaderQueries(ask sizeQueries, moves []*move) {
	for _, mv := range moves {
		leader := m.session.View.Leader(mv.Partition())
		ask[leader] = append(ask[leader], mv.Partition())
		mv.hasFreshSize = true
	}
}

// pendingPerReading is how many of the next pending moves each reading measures. It is also the size of the rotating
// sample of the other pending moves.
const pendingPerReading = 300

// pendingToMeasure returns the pending moves whose sizes to read from the leaders: the next to start, all of unknown
// size, and a rotating sample of the rest. So a reading costs about the same for a plan of any size.
// It also clears hasFreshSize of all pending moves that copy data.
func (m *meter) pendingToMeasure() (due []*move) {
	pending := m.queue.where(func(mv *move) bool { return mv.Status == step.Pending && len(mv.receivers) > 0 })
	m.sampleStart += pendingPerReading // Each call samples the next group of moves.
	if m.sampleStart >= len(pending) {
		m.sampleStart = pendingPerReading // Start over, right after the moves that every reading includes.
	}
	for i, mv := range pending {
		mv.hasFreshSize = false
		startsSoon := i < pendingPerReading
		isInSample := i >= m.sampleStart && i < m.sampleStart+pendingPerReading
		lacksSize := mv.remaining.Bytes < 0
		if startsSoon || isInSample || lacksSize {
			due = append(due, mv)
		}
	}
	return due
}

// measureBeforeStart measures the given moves if the last reading has left them out. A move must not claim disk space
// based on a size that is hours old. If a leader does not answer, the partition's size becomes unknown.
func (m *meter) measureBeforeStart(moves []*move) {
	stale := lists.Filter(moves, func(mv *move) bool { return !mv.hasFreshSize && len(mv.receivers) > 0 })
	isBeforeFirstReading := m.leadersAsked.IsZero()
	if len(stale) == 0 || isBeforeFirstReading {
		return
	}
	for _, mv := range stale {
		delete(m.sizes, mv.Partition())
	}
	ask := sizeQueries{}
	m.addLeaderQueries(ask, stale)
	m.readLogDirs(ask)
	m.measureTraffic(stale, m.session.Clock.Now())
	m.updateMoves(stale)
}

// readLogDirs sends the queries, except to brokers that are down or unresponsive. It reports whether it sent any.
func (m *meter) readLogDirs(ask sizeQueries) bool {
	maps.DeleteFunc(ask, func(id state.BrokerID, _ []state.TopicPartition) bool {
		askAgainAt := m.unresponsive[id]
		isStillSkipped := m.measured.Before(askAgainAt) // m.measured is the start of the latest call of measure that was due.
		return !m.session.View.Alive[id] || isStillSkipped
	})
	if len(ask) == 0 {
		return false
	}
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
	return true
}

// isUnresponsive reports whether the last request for a broker's log dirs has failed.
func (m *meter) isUnresponsive(id state.BrokerID) bool { return !m.unresponsive[id].IsZero() }

// measureTraffic reads the offsets of the partitions of the given moves, to measure how fast
// producers write to them. It uses the same method as the flag -traffic. The offsets also show how much of a log
// the copies skip because of tiered storage.
func (m *meter) measureTraffic(moves []*move, now time.Time) {
	due := lists.Filter(moves, func(mv *move) bool {
		leader := m.session.View.Leader(mv.Partition())
		canAsk := m.session.View.Alive[leader] && !now.Before(m.unresponsive[leader])
		isCopying := mv.Status == step.Submitted
		return canAsk && mv.isDue(now, isCopying)
	})
	if len(due) == 0 {
		return
	}
	skipsTiered := m.job.Initial.SkipsTiered()
	queries := lists.Map(due, func(mv *move) state.OffsetQuery {
		t := m.job.Initial.Topic(mv.Topic)
		return state.OffsetQuery{
			TopicPartition: mv.Partition(),
			Leader:         m.session.View.Leader(mv.Partition()),
			Tiered:         t != nil && t.Tiered(),
			SkipsTiered:    skipsTiered,
		}
	})
	// Partitions whose offsets cannot be read are skipped below. If the run must stop, Reassign.Read
	// notices that.
	offsets, _ := m.session.Cluster.PartitionOffsets(m.session.ReadCtx, queries)
	for _, mv := range due {
		o, hasOffsets := offsets[mv.Partition()]
		size, hasSize := m.sizes[mv.Partition()]
		if !hasOffsets || !hasSize {
			continue
		}
		log := state.LogReading{At: now, Offsets: o, Size: state.KnownSize(size)}
		mv.updateUntiered(log) // This must come first, because addReading changes wasCopying.
		isCopying := mv.Status == step.Submitted
		mv.addReading(log, isCopying)
		m.disks.WriteRates[mv.Partition()] = mv.writeRate
	}
}

// updateUntiered updates copyFrom and untiered from a new reading of the leader's log.
func (c *copyProgress) updateUntiered(log state.LogReading) {
	wasAlreadyCopying := c.wasCopying // A running copy keeps the offset at which it started.
	if !wasAlreadyCopying {
		c.copyFrom = log.Offsets.CopyFrom
	}
	skipsRecords := c.copyFrom > log.Offsets.Earliest
	skippedBytes := log.BytesBefore(c.copyFrom)
	c.untiered = state.Size{Bytes: log.Size.Bytes - skippedBytes, Known: skipsRecords}
}

// updateMoves recomputes what the given moves have to copy, and sorts the queue again.
func (m *meter) updateMoves(moves []*move) {
	for _, mv := range moves {
		if p := m.session.View.Partition(mv.Partition()); p != nil && !mv.Finished() {
			m.updateCopies(mv, p)
		}
	}
	m.queue.sort()
}

// followMetadata updates the pending moves whose partition has changed its leader or ISR. Such a change can affect a
// move's sender and urgency.
func (m *meter) followMetadata() {
	hasChanged := false
	for _, mv := range m.queue.front {
		if mv.Status != step.Pending || !mv.PreconditionMet() {
			continue
		}
		if p := m.session.View.Partition(mv.Partition()); p != nil && outlineOf(p) != mv.outline {
			m.updateCopies(mv, p)
			hasChanged = true
		}
	}
	if hasChanged {
		m.queue.sort()
	}
}

// outline has the few facts about a partition that show whether its pending move needs an update.
type outline struct {
	leader                    state.BrokerID
	replicas, inSync, offline int16
}

func outlineOf(p *state.Partition) outline {
	return outline{
		leader:   p.Leader,
		replicas: int16(len(p.Replicas)),
		inSync:   int16(len(p.ISR)),
		offline:  int16(len(p.Offline)),
	}
}

// remainingOf describes what a move still has to copy, for package schedule.
func (m *meter) remainingOf(mv *move, p *state.Partition) schedule.Move {
	c := schedule.Move{
		Bytes:     unknownBytes,
		Source:    schedule.None,
		WriteRate: mv.writeRate,
		To:        m.indices(state.Without(mv.receivers, p.ISR)),
		From:      m.indices(state.Without(mv.sources, mv.Move.After)),
	}
	if size, known := m.sizes[mv.Partition()]; known {
		c.Bytes = mv.copySize(size)
		c.Skipped = size - c.Bytes
	}
	if i, known := m.indexOf[p.Leader]; known {
		c.Source = i
	}
	if p.Leader != state.NoLeader {
		// Two kinds of move count as a leader change:
		//   - The move drops the leader.
		//   - The move copies nothing and puts another broker first, such as [1 2] -> [2 1]. These moves all end at once,
		//     so Kafka could elect all their preferred leaders together (auto.leader.rebalance.enable).
		// A move that copies data and keeps the leader does not count, because copies end at different times.
		prefersOtherLeaderAtOnce := len(mv.receivers) == 0 && mv.Move.After[0] != p.Leader
		dropsLeader := !slices.Contains(mv.Move.After, p.Leader)
		c.NewLeader = prefersOtherLeaderAtOnce || dropsLeader
	}
	c.Need = mv.planned
	c.Live = len(m.session.View.Online(p, mv.sources))
	c.LiveAfter = len(m.session.View.Online(p, mv.Move.After))
	c.Unwritable = c.IsRepair() && p.Leader != state.NoLeader && restoresWrites(m.session, m.job, *mv.Move)
	return c
}

// updateCopies recomputes mv.remaining and the move's progress from the partition's metadata and
// the last reading of the log dirs.
func (m *meter) updateCopies(mv *move, p *state.Partition) {
	previousSize := mv.remaining.Bytes
	mv.remaining = m.remainingOf(mv, p)
	mv.copies = len(mv.receivers)
	mv.outline = outlineOf(p)

	mv.arrived = 0
	if mv.onDisk == nil {
		if mv.Status == step.Pending {
			return // Most moves of a large plan are pending, and a map for each would double their memory.
		}
		mv.onDisk = map[state.BrokerID]int64{}
	}
	for _, id := range mv.receivers {
		copied := m.disks.Logs[disks.ReplicaOf(mv.Partition(), id)].Bytes
		inSync := slices.Contains(p.ISR, id)
		if mv.Status == step.Submitted && mv.hasAdvanced(id, copied, inSync, previousSize) {
			mv.advanced = m.measured
		}
		mv.onDisk[id] = copied
		if inSync {
			mv.joined = state.Union(mv.joined, id)
			// With the extra byte, the backlog in noteBacklog shrinks when a copy that has all bytes joins the ISR.
			mv.arrived += mv.bytesPerCopy() + 1
		} else {
			mv.arrived += copied
		}
	}
}

// hasAdvanced reports whether the copy on a broker has made progress since the last reading. The argument
// copied is the copy's size now, and previousSize is the partition's size at the last reading.
func (c *copyProgress) hasAdvanced(id state.BrokerID, copied int64, inSync bool, previousSize int64) bool {
	hasGrown := copied > c.onDisk[id]
	if !slices.Contains(c.joined, id) {
		return hasGrown || inSync
	}
	// A copy that has finished keeps growing with every new record, and stale metadata can show it as out
	// of sync. Its growth counts as progress only if it has really fallen behind again.
	return hasGrown && !inSync && copied < previousSize
}
