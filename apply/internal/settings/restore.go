package settings

import (
	"cmp"
	"fmt"
	"slices"

	"ballast/apply/event"
	"ballast/apply/internal/session"
	"ballast/apply/journal"
	"ballast/apply/temporary"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// This file restores the earlier values of temporary settings. The journal keeps the record of a setting
// until brokers show that ballast's value is gone, so an interrupted restore is finished by a later run.

// PriorValue returns the value that a setting had before ballast changed it. Pass it to Alter to restore
// that value.
func PriorValue(record temporary.Setting) *string { return record.Prior }

// KeysOf returns the keys of the given records.
func KeysOf(records []temporary.Setting) []temporary.Key {
	return lists.Map(records, func(r temporary.Setting) temporary.Key { return r.Key })
}

func isThrottle(record temporary.Setting) bool { return !record.IsMinISR() }

// topicOfMinISR returns the topic of a min ISR setting, and "" for a throttle. It tells
// session.ConfirmedByOthers which topic's ISRs to check. A throttle needs no such check.
func topicOfMinISR(record temporary.Setting) string {
	if record.IsMinISR() {
		return record.Of
	}
	return ""
}

// unwanted returns the journal's settings that the run no longer needs.
func (s *Settings) unwanted(wanted temporary.Wanted) []temporary.Setting {
	return lists.Filter(s.session.Recorded.SortedSettings(), func(record temporary.Setting) bool {
		_, isWanted := wanted[record.Key]
		return !isWanted && !s.KeepAll
	})
}

// Unused returns the journal's settings that are not wanted, and can be restored now. It leaves out the
// throttles of brokers that are down. A later run removes those throttles after the broker has returned.
// The view says which brokers are down. A stale view can miss that a broker has returned.
func (s *Settings) Unused(wanted temporary.Wanted) []temporary.Setting {
	return lists.Filter(s.unwanted(wanted), s.reachable)
}

// reportSkippedBrokers reports each broker that keeps an unwanted throttle because it is down, once per run.
func (s *Settings) reportSkippedBrokers(wanted temporary.Wanted) {
	for _, record := range s.unwanted(wanted) {
		id, _ := record.Broker()
		if s.reachable(record) || s.skipped[id] {
			continue
		}
		s.skipped[id] = true
		s.session.Emit(event.Event{
			Kind:    event.Skipped,
			Brokers: []state.BrokerID{id},
			Message: fmt.Sprintf("Broker %d is down and keeps its throttle. "+
				"Once the broker is back, the next run removes the throttle", id),
		})
	}
}

// reachable reports whether a setting belongs to a topic or to a live broker.
func (s *Settings) reachable(record temporary.Setting) bool {
	id, ofBroker := record.Broker()
	return !ofBroker || s.session.View.Alive[id]
}

// Remaining returns the temporary settings that are still set on topics and on live brokers.
func (s *Settings) Remaining() (throttles []event.ThrottleChange, holds []HeldMinISR) {
	records := lists.Filter(s.session.Recorded.SortedSettings(), s.reachable)
	for _, record := range lists.Filter(records, temporary.Setting.IsMinISR) {
		held := HeldMinISR{Topic: record.Of, Undo: record.UndoCommand()}
		if blocker := s.blockers[record.Key]; blocker != nil {
			held.Why = blocker.String()
		}
		holds = append(holds, held)
	}
	return changesOf(lists.Filter(records, isThrottle), temporary.Setting.Latest), holds
}

// ReleaseAll restores all settings except the wanted ones, and waits until the brokers show that. A
// setting that is not restored within restoreTimeout stays in the journal. That is not an error. If brokers are
// only behind, ReleaseAll waits for up to state.LagTimeout instead.
func (s *Settings) ReleaseAll(wanted temporary.Wanted) error {
	began := s.session.Clock.Now()
	var lag session.LagReporter
	for wait := session.ShortestWait; ; wait = min(2*wait, session.LongestWait) {
		s.reportSkippedBrokers(wanted)
		if err := s.release(s.Unused(wanted)); err != nil {
			return err
		}
		s.markReturnedBrokers() // This can change which brokers count as down.
		s.reportSkippedBrokers(wanted)
		switch {
		case len(s.Unused(wanted)) == 0:
			return nil
		case len(s.lateRestores) > 0: // Brokers are only behind, so restoreTimeout does not apply.
			lag.Report(s.session, "the restore of "+phrase.Fold(s.lateRestores, 1, temporary.Key.String))
		case s.session.Clock.Now().Sub(began) >= restoreTimeout:
			return nil
		}
		if err := s.session.Sleep(wait); err != nil {
			return err
		}
		// Refresh the view if the wait gets long, or if a broker was down. A broker may have died or returned, or a
		// replica that blocks the restore of a min ISR may have caught up.
		isLongWait := wait == session.LongestWait
		hasSkippedDownBroker := len(s.skipped) > 0
		if isLongWait || hasSkippedDownBroker {
			if err := s.session.Observe(restoreTimeout); err != nil {
				return err
			}
		}
	}
}

// markReturnedBrokers marks throttled brokers that have returned as alive in the view, so that their throttles get
// removed. The view can miss a return if it comes from a broker that has lost contact with the controller.
// A broker has returned if fresh metadata shows it as alive, and it also answers a request itself.
func (s *Settings) markReturnedBrokers() {
	down := map[state.BrokerID]temporary.Key{} // For each broker, this has one throttle to ask the broker about.
	for key, record := range s.session.Recorded.Settings {
		if id, _ := key.Broker(); !s.reachable(record) {
			down[id] = key
		}
	}
	if len(down) == 0 {
		return
	}
	noTopics := []string{}
	answers := s.session.Cluster.MetadataFromTwo(s.session.ReadCtx, s.session.View.LiveBrokers(), noTopics)
	for id, key := range down {
		showsAlive := func(answer *state.Snapshot) bool { return answer.Broker(id) != nil && answer.Broker(id).Alive }
		if slices.ContainsFunc(answers, showsAlive) {
			resources := []state.ConfigResource{key.Resource()}
			_, errs := s.session.Cluster.ConfigsFrom(s.session.ReadCtx, id, resources, []string{key.Name})
			hasAnswered := errs[0] == nil
			s.session.View.Alive[id] = hasAnswered
		}
	}
}

// release does the next step of restoring the given settings. It reads their current values, and writes
// the earlier value where ballast's is still set. It drops the records of settings that are restored, or
// that somebody else has changed.
func (s *Settings) release(records []temporary.Setting) error {
	shown, err := s.session.ReadConfigs(KeysOf(records), nil)
	if err != nil {
		return err
	}
	var toRestore, restored []temporary.Setting
	var finished []temporary.Key
	s.lateRestores = nil
	for _, record := range records {
		seen := shown[record.Key]
		isOfDeletedTopic := record.IsOfDeletedTopic(s.topicOf(record.Key))
		if isOfDeletedTopic {
			// The record's topic was deleted, and a new topic has its name. The new topic must not get the old topic's
			// prior value. Without a prior value, the restore only removes ballast's value.
			record.Prior = nil
		}
		action := s.releaseAction(record, seen)
		isUnfinished := action == temporary.Restore || action == temporary.Wait
		if isUnfinished && s.isRestoreLate(record.Key, seen) {
			s.lateRestores = append(s.lateRestores, record.Key)
		}
		switch action {
		case temporary.Restore:
			toRestore = append(toRestore, record)
		case temporary.Forget:
			finished = append(finished, record.Key)
			if !seen.Deleted && !isOfDeletedTopic {
				restored = append(restored, record)
				s.forgotten[record.Key] = forgottenRecord{Setting: record, at: s.session.Clock.Now()}
			}
		case temporary.Yield:
			finished = append(finished, record.Key)
			s.reportKept(record, seen)
		case temporary.Wait, temporary.InPlace, temporary.Write, temporary.PutBack, temporary.Correct:
			// Wait leaves the setting for the next call. The other actions never come from releaseAction.
		}
	}
	s.ReportRestored(restored)
	if err := s.Forget(finished); err != nil {
		return err
	}
	return s.writePriorValues(toRestore)
}

// writePriorValues sends the restores of the given settings, and notes when to send them again.
func (s *Settings) writePriorValues(records []temporary.Setting) error {
	// Raise a topic's min ISR only if two brokers confirm the topic's ISRs in the view. Throttles always pass.
	records = session.ConfirmedByOthers(s.session, records, topicOfMinISR)
	errs, err := s.Alter(journal.OpRestore, records, PriorValue)
	for i, answer := range errs {
		key := records[i].Key
		s.resendRestoreAt[key] = s.session.Clock.Now().Add(ResendAfter(answer))
		if answer == nil && s.restoredAt[key].IsZero() {
			s.restoredAt[key] = s.session.Clock.Now()
		}
	}
	return err
}

// reportKept reports that a setting is not restored, because somebody else has changed it.
func (s *Settings) reportKept(record temporary.Setting, seen session.Reading) {
	change := event.ThrottleChange{Resource: record.Resource(), Name: record.Name, Before: record.Prior, After: seen.Own}
	s.session.Emit(event.Event{
		Kind:      event.ThrottleLeft,
		Message:   fmt.Sprintf("Kept %s, because somebody has changed it", record.Key),
		Throttles: []event.ThrottleChange{change},
	})
}

// releaseAction decides what to do with a setting that is no longer needed. It follows temporary.Release,
// but delays a restore while the gate for the min ISR is closed, or while an earlier restore can still
// take effect.
func (s *Settings) releaseAction(record temporary.Setting, seen session.Reading) temporary.Action {
	if record.IsOfDeletedTopic(s.topicOf(record.Key)) {
		return s.actionForDeletedTopic(record, seen)
	}
	s.noteShown(record, seen)
	if s.awaitsOwnValue(record) {
		return temporary.Wait
	}
	// If the topic had no min ISR of its own, the restore makes it inherit one again. The checks below need that
	// inherited value. If the cluster does not show it now, use what the topic inherited before this run.
	inherited := 0
	if record.IsMinISR() && record.Prior == nil {
		inherited = cmp.Or(s.health.InheritedMinISR(record.Of), s.inherited[record.Of])
	}
	// A lagging broker can show a value of this run that the record no longer lists. That value is still ballast's.
	completeRecord := s.ours.WithShown(&record, seen.Own)
	action := temporary.Release(*completeRecord, seen.Observed, inherited)
	if action != temporary.Restore {
		return action
	}
	if record.IsMinISR() {
		s.blockers[record.Key] = s.health.MinISRGate(record.Of, seen.Number(), record.PriorMinISR(inherited))
	}
	isGateClosed := s.blockers[record.Key] != nil
	resendAt := s.resendRestoreAt[record.Key]
	if isGateClosed || s.session.Clock.Now().Before(resendAt) {
		return temporary.Wait
	}
	return action
}

// Forget removes settings from the journal without restoring them. It ignores keys that the journal does
// not have.
func (s *Settings) Forget(keys []temporary.Key) error {
	keys = lists.Filter(keys, func(key temporary.Key) bool { return s.session.Recorded.Setting(key) != nil })
	if len(keys) == 0 {
		return nil
	}
	return s.session.Record(journal.Record{Kind: journal.KindReleased, Released: keys})
}

// ReportRestored emits the events for settings that have their earlier values again.
func (s *Settings) ReportRestored(records []temporary.Setting) {
	for _, record := range lists.Filter(records, temporary.Setting.IsMinISR) {
		s.session.Emit(event.Event{
			Kind:    event.MinISRRestored,
			Address: plans.TopicAddress(record.Of),
			Topic:   record.Of,
			Message: "Restored " + record.Key.String(),
		})
	}
	if throttles := changesOf(lists.Filter(records, isThrottle), PriorValue); len(throttles) > 0 {
		s.Restored = append(s.Restored, throttles...)
		s.session.Emit(event.Event{
			Kind:      event.ThrottleRestored,
			Throttles: throttles,
			Message:   "Restored " + phrase.Count(len(throttles), "throttle config"),
		})
	}
}

// HeldMinISR is a topic whose min.insync.replicas is still lowered at the end of a run.
type HeldMinISR struct {
	Topic string `json:"topic"`
	// Why names the blocker that prevents the restore. It is empty if a copy still needs the lower value.
	Why string `json:"why,omitempty"`
	// Undo is the command that restores the value by hand.
	Undo string `json:"undo"`
}
