package settings

import (
	"time"

	"ballast/apply/event"
	"ballast/apply/internal/session"
	"ballast/apply/temporary"
	"ballast/state"
)

// A broker that is behind shows ballast's writes of a setting late, one after the other. This file keeps such answers
// from being mistaken for a lost write, or for somebody else's change.

// Three values of a setting appear here. The wanted value (v.Value) is what tasks need now. The latest value (v.latest)
// is the last wanted value that Kafka has accepted. The prior value (record.Prior) is from before ballast's writes.

// IsOnlyLate reports whether Kafka has accepted the wanted value, and the given brokers are only late to show it.
// An urgent move need not wait for such a throttle. With KRaft, a broker applies the metadata log in order, so it has
// the throttle before it learns of the move.
func (s *Settings) IsOnlyLate(key temporary.Key, value string, brokers ...state.BrokerID) bool {
	v := s.inUse[key]
	isLatestWrite := v != nil && v.Value == value && v.latest == value
	if !isLatestWrite || v.blocker != nil || v.lost {
		return false
	}
	return s.isInLagWindow(v) && v.hasAnswersFrom(s.session.View.Live(brokers))
}

// isInLagWindow reports whether brokers that do not show the latest value count as behind. That depends on how long
// ago Kafka accepted the value:
//
//   - Before session.LateAfter, the delay is normal.
//   - From then on, the brokers count as behind. This is the lag window.
//   - The window ends when lag can no longer explain the delay. See isLatestRecent.
func (s *Settings) isInLagWindow(v *wantedValue) bool {
	isPastNormalDelay := s.session.View.At.Sub(v.latestAt) >= session.LateAfter
	return isPastNormalDelay && s.isLatestRecent(v)
}

// mayBeBehind reports whether lag can explain why the given brokers have not confirmed a value.
func (s *Settings) mayBeBehind(v *wantedValue, unconfirmed []state.BrokerID) bool {
	return v.hasAnswersFrom(unconfirmed) && s.isLatestRecent(v)
}

// hasAnswersFrom reports whether all given brokers have answered in the last reading.
func (v *wantedValue) hasAnswersFrom(brokers []state.BrokerID) bool {
	return state.CountWithout(brokers, v.reading.Brokers) == 0
}

// isLatestRecent reports whether Kafka has accepted the latest value so recently that brokers which are behind may
// not show it yet.
func (s *Settings) isLatestRecent(v *wantedValue) bool {
	longestLag := max(state.LagTimeout, s.session.Poll.Rounds(8)) // Large clusters are polled less often.
	return s.session.Clock.Now().Sub(v.latestAt) < longestLag
}

// lagBlocker returns the blocker for a value that is late.
func lagBlocker(key temporary.Key, v *wantedValue, unconfirmed []state.BrokerID) *event.Blocker {
	if v.reading.IsDisputed() {
		return event.MetadataBlocker(nil, key.String()) // It is not known which brokers are behind, so name none.
	}
	return event.MetadataBlocker(unconfirmed, key.String())
}

// noteLatest notes that Kafka has accepted the wanted value. A repeated write does not restart the wait for it.
func (s *Settings) noteLatest(key temporary.Key, v *wantedValue) {
	if v.latest != v.Value {
		v.latest = v.Value
		v.latestAt = s.Written
		s.unshown[key] = s.Written
	}
}

// resendUnlessRemoved handles brokers that show the prior value, although ballast's value was already confirmed.
// If they may only be behind, it marks the value as unconfirmed, so that it is written again without a warning.
// If somebody has certainly removed the value, it does nothing: temporary.Set treats that as somebody else's change.
func (s *Settings) resendUnlessRemoved(v *wantedValue, record *temporary.Setting) {
	showsPrior := record != nil && v.reading.Known && state.SameOverride(v.reading.Own, record.Prior)
	if !v.attempt.Confirmed || !showsPrior {
		return
	}
	now := s.session.Clock.Now()
	// A broker never goes back to older metadata. So if a broker has shown ballast's value and now shows the prior value,
	// then ballast's value was removed.
	hadShownValue := state.Overlap(v.reading.Brokers, v.everShownBy)
	// The removal can be ballast's own. Say ballast sets a throttle, restores the prior value, and sets the throttle
	// again. A broker that is behind shows all three writes in turn, and may only have reached the second.
	mayShowOwnRestore := now.Before(v.restoreShowsBy)
	isCertainlyRemoved := hadShownValue && !mayShowOwnRestore
	if !isCertainlyRemoved {
		v.attempt.Confirmed = false
		v.resendAt = now
	}
}

// decide returns what temporary.Set says to do, given the last reading of a value. Usually nothing is written while
// brokers disagree. But a new throttle must not wait for brokers that are only late to show the previous throttle.
func (s *Settings) decide(
	key temporary.Key, v *wantedValue, record *temporary.Setting,
) (temporary.Action, temporary.Setting) {
	if v.reading.IsDisputed() && s.replacesLateThrottle(v, record) {
		assumed := temporary.Observed{Known: true, Own: record.Latest()} // All brokers will show this once they catch up.
		if action, next := temporary.Set(key, record, v.Value, assumed, v.attempt); action == temporary.Write {
			return action, next
		}
	}
	return temporary.Set(key, record, v.Value, v.reading.Observed, v.attempt)
}

// replacesLateThrottle reports whether v is a new value for one of ballast's throttles, and brokers can be late to show
// the previous value.
func (s *Settings) replacesLateThrottle(v *wantedValue, record *temporary.Setting) bool {
	if record == nil || record.IsMinISR() {
		return false
	}
	isStillSet := !record.Restored && !v.lost
	isNewValue := v.Value != v.latest
	return isStillSet && isNewValue && s.isInLagWindow(v)
}

// forgottenRecord is the record of a setting that this run has restored, and has removed from the journal.
type forgottenRecord struct {
	temporary.Setting
	at time.Time
}

// recordFor returns the record that explains the value that brokers show, or nil. Usually that is the journal's record.
// But a broker that is behind can still show a value that ballast has just restored, so recordFor also looks in
// s.forgotten. Otherwise that stale value would count as in place, or be saved as the value to restore.
func (s *Settings) recordFor(key temporary.Key, shown *string) *temporary.Setting {
	if record := s.recordOf(key); record != nil {
		return s.ours.WithShown(record, shown)
	}
	old, wasRestored := s.forgotten[key]
	isRecent := wasRestored && s.session.Clock.Now().Sub(old.at) < state.LagTimeout
	if !isRecent || old.IsOfDeletedTopic(s.topicOf(key)) {
		return nil
	}
	record := s.ours.WithShown(&old.Setting, shown)
	explainsShownValue := record.IsOurs(shown) || state.SameOverride(shown, old.Prior)
	if explainsShownValue {
		return record
	}
	return nil // Somebody else has set the shown value, so the old record does not explain it.
}

// noteShown removes a setting from s.unshown once brokers agree that it no longer has its prior value.
func (s *Settings) noteShown(record temporary.Setting, seen session.Reading) {
	showsPrior := !seen.Deleted && state.SameOverride(seen.Own, record.Prior)
	if seen.Known && !showsPrior {
		delete(s.unshown, record.Key)
	}
}

// awaitsOwnValue reports whether the release of a setting must wait, because brokers have not shown ballast's value
// yet.
func (s *Settings) awaitsOwnValue(record temporary.Setting) bool {
	acceptedAt, isUnshown := s.unshown[record.Key]
	if !isUnshown {
		return false
	}
	waited := s.session.Clock.Now().Sub(acceptedAt)
	if !record.Restored {
		// Delay the restore briefly. Brokers usually show ballast's value in this time, which ends the wait for good.
		return waited < session.LateAfter
	}
	// Kafka has accepted the restore, but ballast's value can still appear on a broker that is behind. Keep the record,
	// so that a later run recognizes the value as ballast's.
	return waited < state.LagTimeout
}

// isRestoreLate reports whether Kafka has accepted the restore of a setting, and lag can explain why brokers
// do not show it.
func (s *Settings) isRestoreLate(key temporary.Key, seen session.Reading) bool {
	hasAnswers := len(seen.Brokers) > 0
	return hasAnswers && s.session.Clock.Now().Sub(s.restoredAt[key]) < state.LagTimeout
}
