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

// IsAccepted reports whether Kafka has accepted the wanted value, and the given brokers are late to show it. With
// KRaft, a broker applies the metadata log in order, so it has that value before it learns of any later request.
func (s *Settings) IsAccepted(key temporary.Key, value string, brokers ...state.BrokerID) bool {
	v := s.inUse[key]
	isLatestWrite := v != nil && v.Value == value && v.latest == value
	if !isLatestWrite || v.blocker != nil || v.lost {
		return false
	}
	return s.session.View.At.Sub(v.latestAt) >= session.LateAfter && s.isLate(v, s.session.View.Live(brokers))
}

// isLate reports whether the given brokers, which have not confirmed a value, may only be behind.
func (s *Settings) isLate(v *wantedValue, unconfirmed []state.BrokerID) bool {
	allAnswer := state.CountWithout(unconfirmed, v.reading.Brokers) == 0
	return allAnswer && s.isLatestRecent(v)
}

// isLatestRecent reports whether Kafka has accepted the latest value so recently that brokers may not show it yet.
func (s *Settings) isLatestRecent(v *wantedValue) bool {
	return s.session.Clock.Now().Sub(v.latestAt) < max(state.LagTimeout, s.session.Poll.Rounds(8))
}

// lagBlocker returns the blocker for a value that is late.
func lagBlocker(key temporary.Key, v *wantedValue, unconfirmed []state.BrokerID) *event.Blocker {
	if v.reading.IsDisputed() {
		unconfirmed = nil // It is not known which of them are behind.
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

// doubtRemoval handles a confirmed value for which brokers show the earlier value again. That proves a removal only if
// one of these brokers has shown ballast's value, and cannot be showing ballast's own restore late. Without proof, the
// value is written again, and nobody is blamed.
func (s *Settings) doubtRemoval(v *wantedValue, record *temporary.Setting) {
	showsPrior := record != nil && v.reading.Known && state.SameOverride(v.reading.Own, record.Prior)
	if !v.attempt.Confirmed || !showsPrior {
		return
	}
	now := s.session.Clock.Now()
	hasWitness := state.Overlap(v.reading.Brokers, v.witnesses)
	if !hasWitness || now.Before(v.restoreShowsBy) {
		v.attempt.Confirmed = false
		v.resendAt = now
	}
}

// decide is temporary.Set for the last reading of a value. Usually nothing is written while brokers disagree. But if
// some of them are late to show ballast's last throttle, the write of the next one must not wait for them.
func (s *Settings) decide(
	key temporary.Key, v *wantedValue, record *temporary.Setting,
) (temporary.Action, temporary.Setting) {
	isOwnThrottle := record != nil && !record.IsMinISR() && !record.Restored && !v.lost
	lastIsLate := s.isLatestRecent(v) && s.session.View.At.Sub(v.latestAt) >= session.LateAfter
	if v.reading.IsDisputed() && isOwnThrottle && lastIsLate && v.latest != v.Value {
		assumed := temporary.Observed{Known: true, Own: record.Latest()}
		if action, next := temporary.Set(key, record, v.Value, assumed, v.attempt); action == temporary.Write {
			return action, next
		}
	}
	return temporary.Set(key, record, v.Value, v.reading.Observed, v.attempt)
}

// forgottenRecord is the record of a setting that this run has restored, and has removed from the journal.
type forgottenRecord struct {
	temporary.Setting
	at time.Time
}

// recordFor is like recordOf, but also returns a record that was forgotten a moment ago, if it explains what the
// brokers show. Otherwise ballast's own old value would count as in place, or be restored as somebody else's.
func (s *Settings) recordFor(key temporary.Key, shown *string) *temporary.Setting {
	if record := s.recordOf(key); record != nil {
		return s.ours.WithShown(record, shown)
	}
	old, isKnown := s.forgotten[key]
	if !isKnown || s.session.Clock.Now().Sub(old.at) >= state.LagTimeout || old.IsOfDeletedTopic(s.topicOf(key)) {
		return nil
	}
	if record := s.ours.WithShown(&old.Setting, shown); record.IsOurs(shown) || state.SameOverride(shown, old.Prior) {
		return record
	}
	return nil
}

// awaitsOwnValue reports whether the release of a setting must wait, because brokers have not shown ballast's value
// yet. Its record stays until they have, so that a later run recognizes the value. The restore only waits briefly,
// which makes the value visible for long enough to be read.
func (s *Settings) awaitsOwnValue(record temporary.Setting, seen session.Reading) bool {
	showsPrior := !seen.Deleted && state.SameOverride(seen.Own, record.Prior)
	if seen.Known && !showsPrior {
		delete(s.unshown, record.Key)
	}
	waited := s.session.Clock.Now().Sub(s.unshown[record.Key])
	if record.Restored {
		return waited < state.LagTimeout
	}
	return waited < session.LateAfter
}

// isRestoreLate reports whether Kafka has accepted the restore of a setting, and brokers may only be behind.
func (s *Settings) isRestoreLate(key temporary.Key, seen session.Reading) bool {
	return len(seen.Brokers) > 0 && s.session.Clock.Now().Sub(s.restoredAt[key]) < state.LagTimeout
}
