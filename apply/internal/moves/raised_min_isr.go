package moves

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"ballast/apply/internal/session"
	"ballast/apply/internal/step"
	"ballast/apply/journal"
	"ballast/apply/temporary"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// If somebody puts back a min ISR that ballast has lowered, writes fail until the copies end. See writeGuard. Their
// value stays. This file cancels the moves that are the only reason why writes fail, and prevents their restart.

// checkWritesEvery is how often a run reads the min ISRs of the topics that it copies.
const checkWritesEvery = 5 * time.Second

// unlessOffline limits the advice to lower a min ISR, which erases the eligible leader replicas of the whole topic.
const unlessOffline = ", unless a partition of the topic has no leader"

// CancelUnwritable cancels ballast's moves that are the only reason why writes fail, for a command without tasks. It
// returns the partitions of the cancelled moves. It fails as Cancel does.
func CancelUnwritable(s *session.Session) ([]state.TopicPartition, error) {
	mayStopWrites := func(m plans.Move) bool {
		tp := m.Key()
		return s.OwnsMove(tp) && plans.MoveStopsWrites(s.View.Snapshot, s.View.Partition(tp), s.View.LeaderMinISR(tp))
	}
	if !slices.ContainsFunc(s.Recorded.SortedMoves(), mayStopWrites) {
		return nil, nil
	}
	minISRs, wasRaised, err := readCopiedMinISRs(s)
	if err != nil {
		return nil, err
	}
	return cancelForWrites(s, movesThatStopWrites(s, minISRs), nil, minISRs, wasRaised)
}

// WarnOfUnwritableRedirects warns if ballast's copies make writes fail in moves that somebody has redirected. No cancel
// helps then, because Kafka counts those copies as old replicas. It repeats the warning at most once a minute.
func WarnOfUnwritableRedirects(s *session.Session) {
	copies := s.Recorded.RedirectedCopies(s.View.Snapshot)
	if len(copies) == 0 || s.View.At.Sub(s.WarnedOfRedirectsAt) < time.Minute {
		return
	}
	live := plans.WithCopies(s.View.Snapshot, copies)
	partitions := slices.SortedFunc(maps.Keys(copies), state.TopicPartition.Compare)
	// If the command must stop, the min ISRs stay unknown, and the caller learns of that with its next request.
	minISRs, _ := readMinISRs(s, partitions)
	refusing := lists.Filter(partitions, func(tp state.TopicPartition) bool {
		return plans.MoveStopsWrites(live, live.Partition(tp), minISRs.on(live.Partition(tp).Leader, tp.Topic))
	})
	if len(refusing) == 0 {
		return
	}
	s.WarnedOfRedirectsAt = s.View.At
	inSync := slices.Min(lists.Map(refusing, func(tp state.TopicPartition) int { return len(live.Partition(tp).ISR) }))
	s.Warn("Writes to %s fail until ballast's copies end. Somebody has redirected their moves, so a cancel does not "+
		"stop them. To bring writes back now, lower min.insync.replicas to %d"+unlessOffline,
		phrase.List("%s", refusing), inSync)
}

// readCopiedMinISRs returns the min ISR of each topic that ballast copies or has lowered, or that has one of the
// waiting moves, unless it is unknown. The second result marks the topics whose temporary min ISR somebody has raised
// again. An error means that the command must stop.
//
// A late response must not look like a change. So it asks the leaders, whose value decides about writes, and a broker
// that has shown the lowered value. They must agree.
func readCopiedMinISRs(
	s *session.Session, waiting ...*move,
) (minISRs map[string]int, wasRaised map[string]bool, err error) {
	ask := map[temporary.Key][]state.BrokerID{}
	for key, record := range s.Recorded.Settings {
		if live := s.View.Live(record.ShownBy); key.IsMinISR() && len(live) > 0 {
			ask[key] = []state.BrokerID{live[0]}
		}
	}
	for tp := range s.Recorded.Moves {
		if key := temporary.MinISRKey(tp.Topic); len(ownReceivers(s, tp)) > 0 && s.View.Alive[s.View.Leader(tp)] {
			ask[key] = state.Union(ask[key], s.View.Leader(tp))
		}
	}
	for _, m := range waiting {
		key, leader := temporary.MinISRKey(m.Topic), s.View.Leader(m.Partition())
		if ask[key] == nil && s.View.Alive[leader] {
			ask[key] = []state.BrokerID{leader}
		}
	}
	readings, err := s.ReadConfigs(slices.Collect(maps.Keys(ask)), ask)
	minISRs, wasRaised = map[string]int{}, map[string]bool{}
	for key, reading := range readings {
		minISRs[key.Of] = reading.Number()
		lowered := s.Recorded.Settings[key]
		wasRaised[key.Of] = reading.ProvesRaised(lowered) && !lowered.IsOfDeletedTopic(s.View.Topic(key.Of))
	}
	return minISRs, wasRaised, err
}

// movesThatStopWrites returns ballast's moves for which plans.MoveStopsWrites holds. One response can have a stale ISR,
// so two more brokers must show the same.
func movesThatStopWrites(s *session.Session, minISRs map[string]int) []plans.Move {
	stopsWritesIn := func(response *state.Snapshot, m plans.Move) bool {
		shown := response.Partition(m.Key())
		if shown == nil {
			return false
		}
		p := *s.View.Partition(m.Key()) // Only the view has the move.
		p.ISR = shown.ISR
		return plans.MoveStopsWrites(s.View.Snapshot, &p, minISRs[m.Topic])
	}
	var suspects []plans.Move
	for _, m := range s.Recorded.SortedMoves() {
		if s.OwnsMove(m.Key()) && !s.View.Ending[m.Key()] && stopsWritesIn(s.View.Snapshot, m) {
			suspects = append(suspects, s.RecordedMove(m.Key()))
		}
	}
	if len(suspects) == 0 {
		return nil
	}
	topics := lists.SortedUnique(lists.Map(suspects, func(m plans.Move) string { return m.Topic }))
	responses := metadataResponses(s, topics)
	return lists.Filter(suspects, func(m plans.Move) bool {
		return lists.All(responses, func(response *state.Snapshot) bool { return stopsWritesIn(response, m) })
	})
}

// cancelForWrites cancels running moves that stop writes, and returns the partitions of those that it has cancelled.
// First it records that these moves and the unstarted ones are given up, in case the command is killed.
func cancelForWrites(
	s *session.Session, running []plans.Move, unstarted []state.TopicPartition,
	minISRs map[string]int, wasRaised map[string]bool,
) ([]state.TopicPartition, error) {
	for _, ofTopic := range lists.GroupBy(running, func(m plans.Move) string { return m.Topic }) {
		s.Warn("Writes to %s fail during the copies, because min.insync.replicas is now %d. ballast keeps that value",
			phrase.List("%s", lists.Map(ofTopic, plans.Move.Key)), minISRs[ofTopic[0].Topic])
	}
	safe, unsafe, err := SafeToCancel(s, running)
	if err != nil {
		return nil, err
	}
	if err := recordGivingUp(s, append(lists.Map(safe, plans.Move.Key), unstarted...), wasRaised); err != nil {
		return nil, err
	}
	cancelled, refused, err := Cancel(s, safe)
	for _, l := range slices.Concat(unsafe, refused) {
		s.Warn("Cannot cancel the move of %s-%d: %s. To bring writes back now, lower min.insync.replicas"+unlessOffline,
			l.Topic, l.Partitions[0], l.Why)
	}
	return lists.Map(cancelled, plans.Move.Key), err
}

// recordGivingUp keeps jobs from starting the moves of the given partitions again. It also forgets
// their temporary min ISRs if somebody has replaced them, because nothing is left to restore.
func recordGivingUp(s *session.Session, partitions []state.TopicPartition, wasRaised map[string]bool) error {
	if len(partitions) == 0 {
		return nil
	}
	const reason = "its copies make writes fail unless min.insync.replicas stays lowered"
	topics := lists.SortedUnique(lists.Map(partitions, func(tp state.TopicPartition) string { return tp.Topic }))
	records := append(s.Recorded.CancelChanges(partitions, reason),
		journal.Record{Kind: journal.KindGaveUp, GaveUp: lists.SortedUnique(slices.Concat(s.Recorded.GaveUp, topics))})
	if replaced := lists.Filter(topics, func(topic string) bool { return wasRaised[topic] }); len(replaced) > 0 {
		keys := lists.Map(replaced, temporary.MinISRKey)
		records = append(records, journal.Record{Kind: journal.KindReleased, Released: keys})
	}
	for _, record := range records {
		if err := s.Record(record); err != nil {
			return err
		}
	}
	return nil
}

// giveUpUnwritable cancels the running moves that stop writes, and fails the pending moves that would need the same
// temporary min ISR. It reports whether there were any.
func (k *Reassign) giveUpUnwritable() (bool, error) {
	s, g := k.session, k.writes
	// Package settings can notice the change first. It then blocks the pending moves, and the run may end at once.
	wasJustRaised := func(m *move) bool {
		return m.Blocker != nil && m.Blocker.Gate == "min_isr_hold" && m.Blocker.Permanent && !m.Postponed
	}
	if s.View.At.Before(g.nextCheck) && !slices.ContainsFunc(k.queue.front, wasJustRaised) {
		return false, nil
	}
	g.nextCheck = s.View.At.Add(max(checkWritesEvery, s.Poll.Rounds(2)))
	WarnOfUnwritableRedirects(s)
	minISRs, wasRaised, err := readCopiedMinISRs(s, lists.Filter(k.queue.front, func(m *move) bool {
		p := s.View.Partition(m.Partition())
		return m.Status == step.Pending && m.remaining.IsRepair() && p != nil && len(p.ISR) < len(p.Replicas)
	})...)
	if err != nil {
		return false, err
	}
	for topic, live := range minISRs {
		usual := k.health.MinISR[topic]
		if planned := k.spec.Changes[topic].MinISRDuringMoves(usual); planned < usual {
			minISRs[topic], wasRaised[topic] = min(live, planned), false // The plan is about to lower the value.
		}
		isAboutToBeLowered := g.overdue[topic] && k.settings.WillLowerMinISR(temporary.MinISRKey(topic), live)
		if k.settings.MayShowOlderValue(temporary.MinISRKey(topic)) || isAboutToBeLowered {
			minISRs[topic], wasRaised[topic] = 0, false
		}
	}
	k.followMinISRs(minISRs, wasRaised)
	running := lists.Filter(movesThatStopWrites(s, minISRs), func(m plans.Move) bool {
		return !s.View.At.Before(g.cancelAgainAt[m.Key()])
	})
	mustNotLower := maps.Clone(wasRaised)
	for _, topic := range s.Recorded.GaveUp {
		if lowered := k.spec.TemporaryMinISRs[topic]; lowered != nil {
			mustNotLower[topic], minISRs[topic] = true, cmp.Or(minISRs[topic], lowered.Before)
		}
	}
	for _, m := range running {
		g.cancelAgainAt[m.Key()] = s.View.At.Add(cancelAgainAfter)
		mustNotLower[m.Topic] = true
	}
	unstarted := lists.Map(k.queue.where(func(m *move) bool {
		return mustNotLower[m.Topic] && m.Status == step.Pending && g.stopsWrites(m, minISRs[m.Topic])
	}), func(m *move) state.TopicPartition { return m.Partition() })
	if len(running)+len(unstarted) == 0 {
		return false, nil
	}
	cancelled, err := cancelForWrites(s, running, unstarted, minISRs, wasRaised)
	isCancelled, isUnstarted := lists.Set(cancelled), lists.Set(unstarted)
	for m := range k.queue.all() {
		switch {
		case isCancelled[m.Partition()]:
			m.FailAs(step.Outdated, "its copy made writes fail, so its move was cancelled")
		case isUnstarted[m.Partition()] && m.Status == step.Pending:
			m.FailAs(step.Outdated, "its copy would make writes fail")
		default:
			continue
		}
		g.gaveUp[m.Topic] = true
	}
	return true, err
}

// followMinISRs stores the min ISRs that the run has read. In an outage, people lower that value, and operators put it
// back. It decides which copies restore writes, and thus which can exceed a ceiling or use a disk's reserve.
func (k *Reassign) followMinISRs(minISRs map[string]int, wasRaised map[string]bool) {
	s, hasChanged := k.session, false
	for topic, live := range minISRs {
		isLowered := s.Recorded.Setting(temporary.MinISRKey(topic)) != nil && !wasRaised[topic]
		if live == 0 || isLowered || live == minISRDuringMoves(s, k.spec, topic) {
			continue
		}
		if s.LiveMinISRs == nil {
			s.LiveMinISRs = map[string]int{}
		}
		s.LiveMinISRs[topic], hasChanged = live, true
	}
	if hasChanged {
		k.meter.updateMoves(slices.Collect(k.queue.all()))
	}
}

// Failure implements step.Guard.
func (k *Reassign) Failure() error {
	topics := slices.Sorted(maps.Keys(k.writes.gaveUp))
	if len(topics) == 0 {
		return nil
	}
	again := "apply the change again"
	if k.spec.OnlyBalances() {
		again = "balance again with a second target, such as -target " + string(plans.TopicAddress(topics[0]))
	}
	return fmt.Errorf("ballast gave up its copies of %s, because they make writes fail unless min.insync.replicas "+
		"stays lowered. If that value was put back, find out why before you %s", phrase.List("%q", topics), again)
}
