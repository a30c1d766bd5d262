package apply

import (
	"cmp"
	"fmt"
	"slices"

	"ballast/apply/journal"
	"ballast/apply/temporary"
	"ballast/internal/phrase"
	"ballast/plans"
	"ballast/state"
)

// This file restores temporary settings. A record leaves the journal only when brokers show
// that nothing of ours is left.

func priorValue(record temporary.Setting) *string { return record.Prior }

func keysOf(records []temporary.Setting) []temporary.Key {
	return mapSlice(records, func(r temporary.Setting) temporary.Key { return r.Key })
}

func isThrottle(record temporary.Setting) bool { return !record.IsMinISR() }

// topicOfMinISR returns the topic of a held min ISR, and "" for a throttle.
func topicOfMinISR(record temporary.Setting) string {
	if record.IsMinISR() {
		return record.Of
	}
	return ""
}

// unused returns the records that no task needs. It leaves out those of brokers that are
// down: they take no config, and keep their throttle until a later run finds them back.
func (s *settings) unused(wanted wantedSettings) []temporary.Setting {
	return filter(s.journalState.SortedSettings(), func(record temporary.Setting) bool {
		if _, needed := wanted[record.Key]; needed || s.keepAll {
			return false
		}
		if id, _ := record.Broker(); !s.reachable(record) && !s.skipped[id] {
			s.skipped[id] = true
			s.emit(Event{
				Kind:    EventSkipped,
				Brokers: []state.BrokerID{id},
				Message: fmt.Sprintf("Broker %d is down and keeps its throttle. The next run after its return removes it", id),
			})
		}
		return s.reachable(record)
	})
}

func (s *settings) reachable(record temporary.Setting) bool {
	id, ofBroker := record.Broker()
	return !ofBroker || s.view.alive[id]
}

// remaining returns the settings that stay on topics and on live brokers.
func (s *settings) remaining() (throttles []ThrottleChange, holds []HeldMinISR) {
	records := filter(s.journalState.SortedSettings(), s.reachable)
	for _, record := range filter(records, temporary.Setting.IsMinISR) {
		held := HeldMinISR{Topic: record.Of, Undo: record.UndoCommand()}
		if h := s.blockers[record.Key]; h != nil {
			held.Why = h.String()
		}
		holds = append(holds, held)
	}
	return changesOf(filter(records, isThrottle), temporary.Setting.Latest), holds
}

// releaseAll restores all settings but the wanted ones, and waits until that shows. Those
// that cannot be restored in time stay in the journal.
func (s *settings) releaseAll(wanted wantedSettings) error {
	began := s.Clock.Now()
	for wait := shortestWait; ; wait = min(2*wait, longestWait) {
		if err := s.release(s.unused(wanted)); err != nil {
			return err
		}
		s.markReturnedBrokers()
		if len(s.unused(wanted)) == 0 || s.Clock.Now().Sub(began) >= restoreTimeout {
			return nil
		}
		if err := s.sleep(wait); err != nil {
			return err
		}
		if wait == longestWait || len(s.skipped) > 0 { // a broker can have died or returned, or a replica caught up
			if err := s.observe(restoreTimeout); err != nil {
				return err
			}
		}
	}
}

// markReturnedBrokers corrects the view if it shows a broker with a throttle as down, although
// it is back. The view can come from a broker that has lost its controller. So can any other
// metadata, which is why the broker itself has to answer, too.
func (s *settings) markReturnedBrokers() {
	down := map[state.BrokerID]temporary.Key{}
	for key, record := range s.journalState.Settings {
		if id, _ := key.Broker(); !s.reachable(record) {
			down[id] = key
		}
	}
	if len(down) == 0 {
		return
	}
	answers := s.Cluster.MetadataFromTwo(s.readCtx, s.view.liveBrokers(), []string{})
	for id, key := range down {
		showsAlive := func(answer *state.Snapshot) bool { return answer.Broker(id) != nil && answer.Broker(id).Alive }
		if slices.ContainsFunc(answers, showsAlive) {
			_, errs := s.Cluster.ConfigsFrom(s.readCtx, id, []state.ConfigResource{key.Resource()}, []string{key.Name})
			s.view.alive[id] = errs[0] == nil
		}
	}
}

// release takes records one step towards their prior values.
func (s *settings) release(records []temporary.Setting) error {
	shown, err := s.readConfigs(keysOf(records), nil)
	if err != nil {
		return err
	}
	var restore, restored []temporary.Setting
	var finished []temporary.Key
	for _, record := range records {
		seen := shown[record.Key]
		switch s.releaseAction(record, seen) {
		case temporary.Restore:
			restore = append(restore, record)
		case temporary.Forget:
			finished = append(finished, record.Key)
			if !seen.Deleted {
				restored = append(restored, record)
			}
		case temporary.Yield:
			finished = append(finished, record.Key)
			s.emit(Event{
				Kind:      EventThrottleLeft,
				Message:   fmt.Sprintf("Kept %s, because somebody has changed it", record.Key),
				Throttles: []ThrottleChange{{Resource: record.Resource(), Name: record.Name, Before: record.Prior, After: seen.Own}},
			})
		case temporary.Wait, temporary.InPlace, temporary.Write, temporary.PutBack, temporary.Correct:
		}
	}
	s.reportRestored(restored)
	if err := s.forget(finished); err != nil {
		return err
	}
	restore = confirmedByOthers(s.session, restore, topicOfMinISR)
	errs, err := s.alter(journal.OpRestore, restore, priorValue)
	for i := range errs {
		s.restoring[restore[i].Key] = s.Clock.Now().Add(resendAfter(errs[i]))
	}
	return err
}

// releaseAction is temporary.Release with the gate for a min ISR, and with time between tries.
func (s *settings) releaseAction(record temporary.Setting, seen reading) temporary.Action {
	inherited := 0
	if record.IsMinISR() && record.Prior == nil {
		inherited = cmp.Or(s.inheritedMinISR(record.Of), s.inherited[record.Of])
	}
	action := temporary.Release(*s.ours.Complete(&record, seen.Own), seen.Observed, inherited)
	if action != temporary.Restore {
		return action
	}
	if record.IsMinISR() {
		s.blockers[record.Key] = s.minISRGate(record.Of, seen.number(), record.PriorMinISR(inherited))
	}
	if s.blockers[record.Key] != nil || s.Clock.Now().Before(s.restoring[record.Key]) {
		return temporary.Wait
	}
	return action
}

// forget drops the records of some keys from the journal, if it has them.
func (s *settings) forget(keys []temporary.Key) error {
	keys = filter(keys, func(key temporary.Key) bool { return s.journalState.Setting(key) != nil })
	if len(keys) == 0 {
		return nil
	}
	return s.record(journal.Record{Kind: journal.KindReleased, Released: keys})
}

func (s *settings) reportRestored(records []temporary.Setting) {
	for _, record := range filter(records, temporary.Setting.IsMinISR) {
		s.emit(Event{
			Kind:    EventMinISRRestored,
			Address: plans.TopicAddress(record.Of),
			Topic:   record.Of,
			Message: "Restored " + record.Key.String(),
		})
	}
	if throttles := changesOf(filter(records, isThrottle), priorValue); len(throttles) > 0 {
		s.restored = append(s.restored, throttles...)
		s.emit(Event{
			Kind:      EventThrottleRestored,
			Throttles: throttles,
			Message:   "Restored " + phrase.Count(len(throttles), "throttle value"),
		})
	}
}
