package moves

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"time"

	"ballast/apply/event"
	"ballast/apply/internal/session"
	"ballast/apply/internal/settings"
	"ballast/apply/internal/step"
	"ballast/apply/temporary"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/state"
)

// A broker has one rate for all lists of throttled replicas. So ballast shares its rates with the replicas that
// somebody else has listed. This file calls them foreign, and has two rules:
//   - Writes to a foreign replica use up the rate, even while that replica is in sync. ballast adds them to its rate.
//   - If another tool copies a foreign replica under a rate of its own, ballast's moves on that broker wait. A repair
//     does not wait, but stays within that rate. Only the repair of refused writes exceeds it.

// sharedRates knows which foreign replicas use the brokers' rates.
type sharedRates struct {
	session  *session.Session
	spec     *step.Spec
	settings *settings.Settings

	// listed has the foreign entries of each topic that has any.
	listed map[string]state.ThrottledReplicas
	// writes measures the foreign partitions that use the rates of the run's brokers.
	writes map[state.TopicPartition]*writeMeter

	// foreignMoves has the running moves that are not ballast's. readAt is when their throttles were last read.
	foreignMoves []state.TopicPartition
	readAt       time.Time
	// rates has the rates that were read for these moves, as they would be without ballast, in bytes per second.
	rates map[temporary.Key]int64
	// copies has a foreign copy for each rate that limits one.
	copies map[temporary.Key]state.TopicPartition
	// spedUp marks the copies of which the run has said that it speeds them up.
	spedUp map[state.TopicPartition]bool
}

func newSharedRates(s *session.Session, spec *step.Spec, temp *settings.Settings) *sharedRates {
	return &sharedRates{
		session:  s,
		spec:     spec,
		settings: temp,
		listed:   foreignLists(spec, temp),
		writes:   map[state.TopicPartition]*writeMeter{},
		rates:    map[temporary.Key]int64{},
		spedUp:   map[state.TopicPartition]bool{},
	}
}

// foreignLists returns the entries that the topics' lists had at the start of the command, without ballast's.
func foreignLists(spec *step.Spec, temp *settings.Settings) map[string]state.ThrottledReplicas {
	listed := map[string]state.ThrottledReplicas{}
	for _, t := range spec.Initial.Topics {
		leaders, followers := listKeys(t.Name)
		entries := state.ThrottledReplicas{
			Leaders:   foreignEntries(temp, leaders, leaders.Override(t.Config)),
			Followers: foreignEntries(temp, followers, followers.Override(t.Config)),
		}
		if !entries.IsEmpty() {
			listed[t.Name] = entries
		}
	}
	return listed
}

func listKeys(topic string) (leaders, followers temporary.Key) {
	return temporary.TopicKey(topic, state.LeaderList), temporary.TopicKey(topic, state.FollowerList)
}

// foreignEntries returns the entries of a list that are not ballast's. shown is nil if the list is not set.
func foreignEntries(temp *settings.Settings, list temporary.Key, shown *string) state.ReplicaList {
	if prior := temp.Prior(list, shown); prior != nil {
		return state.ParseReplicaList(*prior)
	}
	return nil
}

// ratesUsedBy returns the rates against which Kafka counts the fetches of some followers because of foreign entries. A
// leader's rate appears once for each follower.
func (sr *sharedRates) ratesUsedBy(topic string, p *state.Partition, followers []state.BrokerID) []temporary.Key {
	var rates []temporary.Key
	for _, id := range followers {
		for _, throttle := range sr.listed[topic].ThrottlesOf(p, id) {
			rates = append(rates, temporary.BrokerKey(throttle.Broker, throttle.RateConfig))
		}
	}
	return rates
}

// findCopies updates sr.copies. Another tool can start a move at any time, so its throttles are read whenever the
// foreign moves change, and now and then while they last. The error is set only if the run must stop.
func (sr *sharedRates) findCopies() error {
	view := sr.session.View
	if view.MovesUnknown {
		return nil
	}
	var moving []state.TopicPartition
	for tp, p := range view.Partitions {
		if p.InFlight() && p.Leader != state.NoLeader && !sr.session.OwnsMove(tp) {
			moving = append(moving, tp)
		}
	}
	isKnown := lists.Set(sr.foreignMoves)
	hasNewMove := slices.ContainsFunc(moving, func(tp state.TopicPartition) bool { return !isKnown[tp] })
	sr.foreignMoves = moving
	if hasNewMove || view.At.Sub(sr.readAt) >= trafficWindow {
		if err := sr.readThrottles(); err != nil {
			return err
		}
	}
	sr.copies = map[temporary.Key]state.TopicPartition{}
	for _, tp := range slices.Backward(moving) { // The first partition of each rate stays in the map.
		p := view.Partition(tp)
		for _, key := range sr.ratesUsedBy(tp.Topic, p, view.Live(state.Without(p.Adding, p.ISR))) {
			if _, isSet := sr.rates[key]; isSet {
				sr.copies[key] = tp
			}
		}
	}
	return nil
}

// readThrottles reads the lists and the rates that the foreign moves can use. A config that cannot be read keeps its
// last value, or else the one from the start of the command.
func (sr *sharedRates) readThrottles() error {
	sr.readAt = sr.session.View.At
	keys := map[temporary.Key]bool{}
	for _, tp := range sr.foreignMoves {
		leaders, followers := listKeys(tp.Topic)
		keys[leaders], keys[followers] = true, true
		for _, key := range ratesOf(sr.session.View.Partition(tp)) {
			keys[key] = true
		}
	}
	readings, err := sr.session.ReadConfigs(slices.Collect(maps.Keys(keys)), nil)
	for key, shown := range readings {
		if key.IsRate() {
			sr.noteRate(key, shown.Observed)
		} else if shown.Known {
			sr.noteList(key, shown.Own)
		}
	}
	return err
}

func (sr *sharedRates) noteList(key temporary.Key, shown *string) {
	entries := sr.listed[key.Of]
	if key.Name == state.LeaderList {
		entries.Leaders = foreignEntries(sr.settings, key, shown)
	} else {
		entries.Followers = foreignEntries(sr.settings, key, shown)
	}
	sr.listed[key.Of] = entries
}

func (sr *sharedRates) noteRate(key temporary.Key, shown temporary.Observed) {
	if !shown.Known {
		id, _ := key.Broker()
		b := sr.spec.Initial.Broker(id)
		if _, wasRead := sr.rates[key]; wasRead || b == nil {
			return
		}
		shown = temporary.Observed{Own: key.Override(b.Config), Effective: b.Config[key.Name]}
	}
	value := shown.Effective.Value
	if shown.Own != nil {
		value = sr.defaultRate(key.Name)
		if prior := sr.settings.Prior(key, shown.Own); prior != nil {
			value = *prior
		}
	}
	delete(sr.rates, key)
	if rate, isLimit := state.ParseThrottleRate(value); isLimit {
		sr.rates[key] = rate
	}
}

// defaultRate returns the cluster-wide default of a rate, or "". A broker with a rate of its own does not show it.
func (sr *sharedRates) defaultRate(name string) string {
	for _, b := range sr.spec.Initial.Brokers {
		if value := b.Config[name]; value.Source == state.SourceCluster {
			return value.Value
		}
	}
	return ""
}

func (sr *sharedRates) limitsForeignCopy(rate temporary.Key) bool {
	_, limits := sr.copies[rate]
	return limits
}

// sharedRateGate keeps a move from replacing a rate under which another tool copies.
func (k *Reassign) sharedRateGate(m *move) *event.Blocker {
	shared := k.throttles.shared
	if len(shared.copies) == 0 || !k.throttles.applies(m) {
		return nil
	}
	if m.remaining.IsRepair() || restoresWrites(k.session, k.spec, *m.Move) {
		return nil
	}
	for _, id := range slices.Concat(m.receivers, m.sources) {
		rate := temporary.BrokerKey(id, state.LeaderRate)
		if slices.Contains(m.receivers, id) {
			rate.Name = state.FollowerRate
		}
		if tp, isShared := shared.copies[rate]; isShared {
			blocker := k.health.RunningMove(tp)
			blocker.Why += ", and ballast would have to replace its throttle on broker " + rate.Of
			return blocker
		}
	}
	return nil
}

// keepForeignRates lowers each wanted rate under which another tool copies to that tool's rate. If the rate is urgent,
// it warns instead.
func (t *throttles) keepForeignRates(wanted temporary.Wanted) {
	for _, key := range slices.SortedFunc(maps.Keys(t.shared.copies), temporary.Key.Compare) {
		want, theirs, tp := wanted[key], t.shared.rates[key], t.shared.copies[key]
		limit := theirs + t.writesInSync(key)
		if ours, isWanted := state.ParseThrottleRate(want.Value); !isWanted || ours <= limit {
			continue
		}
		if !want.Urgent {
			want.Value, want.Steered = strconv.FormatInt(limit, 10), limit != theirs
			wanted[key] = want
			if t.asked[key] != "" {
				t.asked[key] = want.Value // Pending moves must wait for the rate that is really written.
			}
		} else if !t.shared.spedUp[tp] {
			t.shared.spedUp[tp] = true
			t.session.Warn("To restore refused writes, ballast raises the throttle of broker %s above %s/s. "+
				"Until then, that also speeds up the move of %s, which %s has started",
				key.Of, phrase.Bytes(theirs), tp, t.session.OtherStarter())
		}
	}
}

// writesInSync returns the bytes per second that followers in sync take from a rate because of ballast's own entries.
// Without room for them, all copies under that rate could stop.
func (t *throttles) writesInSync(rate temporary.Key) (sum int64) {
	for _, c := range t.listed {
		if c.ThrottlesSources() && rate == temporary.BrokerKey(c.Leader, state.LeaderRate) {
			sum += c.WriteRate * int64(c.Followers)
		}
	}
	return sum
}

// foreignWrites returns the bytes per second that foreign replicas in sync take from each rate.
func (t *throttles) foreignWrites() map[temporary.Key]int64 {
	if len(t.shared.writes) == 0 {
		return nil
	}
	isCountedOnLeader := map[state.TopicPartition]bool{} // Package throttle counts the writes to its own entries.
	for _, c := range t.listed {
		isCountedOnLeader[c.TopicPartition] = c.ThrottlesSources()
	}
	writes := map[temporary.Key]int64{}
	for tp, meter := range t.shared.writes {
		p := t.session.View.Partition(tp)
		if p == nil {
			continue
		}
		for _, key := range t.shared.ratesUsedBy(tp.Topic, p, p.ISR) {
			if key.Name != state.LeaderRate || !isCountedOnLeader[tp] {
				writes[key] += meter.writeRate
			}
		}
	}
	return writes
}

// followPartitions makes sr.writes have the foreign partitions that use a rate of the given brokers.
func (sr *sharedRates) followPartitions(brokers map[state.BrokerID]bool) {
	isOfBrokers := func(rate temporary.Key) bool {
		id, _ := rate.Broker()
		return brokers[id]
	}
	before := sr.writes
	sr.writes = map[state.TopicPartition]*writeMeter{}
	for name := range sr.listed {
		topic := sr.session.View.Topic(name)
		if topic == nil {
			continue
		}
		for i := range topic.Partitions {
			p := &topic.Partitions[i]
			if slices.ContainsFunc(sr.ratesUsedBy(name, p, p.ISR), isOfBrokers) {
				tp := state.TopicPartition{Topic: name, Partition: p.ID}
				sr.writes[tp] = cmp.Or(before[tp], &writeMeter{})
			}
		}
	}
}

// measureForeign measures how fast producers write to the foreign partitions that share a rate with the unfinished
// moves. It does so only after a leader reading, because there can be many of them.
func (m *meter) measureForeign(shared *sharedRates) {
	if len(shared.listed) == 0 || !m.leadersAsked.Equal(m.measured) {
		return
	}
	brokers := map[state.BrokerID]bool{}
	for _, mv := range m.queue.where(func(mv *move) bool { return !mv.Finished() && len(mv.receivers) > 0 }) {
		for _, id := range slices.Concat(mv.sources, mv.receivers) {
			brokers[id] = true
		}
	}
	shared.followPartitions(brokers)

	const copying = true // The windows are those of a running copy.
	now := m.session.Clock.Now()
	ask := sizeQueries{}
	var queries []state.OffsetQuery
	for tp, meter := range shared.writes {
		if leader := m.session.View.Leader(tp); m.isAskable(leader, now) && meter.isDue(now, copying) {
			ask[leader] = append(ask[leader], tp)
			t := m.spec.Initial.Topic(tp.Topic)
			queries = append(queries, state.OffsetQuery{TopicPartition: tp, Leader: leader, Tiered: t != nil && t.Tiered()})
		}
	}
	if hasAsked := m.readLogDirs(ask); !hasAsked {
		return
	}
	// A partition that cannot be read keeps its last rate.
	offsets, _ := m.session.Cluster.PartitionOffsets(m.session.ReadCtx, queries)
	for _, query := range queries {
		o, hasOffsets := offsets[query.TopicPartition]
		if size, hasSize := m.sizes[query.TopicPartition]; hasOffsets && hasSize {
			log := state.LogReading{At: now, Offsets: o, Size: state.KnownSize(size)}
			shared.writes[query.TopicPartition].addReading(log, copying)
		}
	}
}
