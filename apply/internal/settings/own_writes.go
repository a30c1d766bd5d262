package settings

import (
	"time"

	"ballast/apply/journal"
	"ballast/apply/temporary"
	"ballast/state"
)

// ownWrites answers the question "has ballast written the value that a broker shows?".
//
// The journal's record of a setting answers it for brokers that are up to date. But a broker that is behind can show a
// value that the record no longer lists, or one whose record has left the journal. ownWrites remembers those values,
// and which writes the brokers have yet to show. Its note methods are in the order in which a write passes them.
type ownWrites struct {
	now func() time.Time
	// history has the values that this run has written.
	history temporary.History
	// unshown has the settings whose latest write Kafka has accepted, but brokers have not shown yet.
	// Each time says when Kafka accepted the write.
	unshown map[temporary.Key]time.Time
	// overlapsUntil is when brokers must have shown all overlapping writes of each setting. See noteSending.
	overlapsUntil map[temporary.Key]time.Time
	// restored has the records that recent runs have removed from the journal after their restore.
	restored map[temporary.Key]restoredRecord
}

// restoredRecord is the last record of a restored setting, and when it left the journal.
type restoredRecord struct {
	temporary.Setting
	at time.Time
}

// newOwnWrites starts with the writes of earlier commands that brokers can still be late to show.
func newOwnWrites(recorded *journal.State, now func() time.Time) *ownWrites {
	w := &ownWrites{
		now:           now,
		unshown:       map[temporary.Key]time.Time{},
		overlapsUntil: map[temporary.Key]time.Time{},
		restored:      map[temporary.Key]restoredRecord{},
	}
	isRecent := func(at time.Time) bool { return now().Sub(at).Abs() < state.LagTimeout }
	// If an earlier command has stopped while it waited for a late value and its restore, this one continues the wait.
	for key, record := range recorded.Settings {
		if record.Restored && isRecent(record.UnshownSince) {
			w.unshown[key] = record.UnshownSince
		}
	}
	for at, record := range recorded.FinishedSettings {
		delete(w.restored, record.Key)
		if record.Restored && record.Lowered == nil && isRecent(at) {
			w.restored[record.Key] = restoredRecord{Setting: record, at: at}
		}
	}
	return w
}

// complete returns a record that recognizes the shown value if this run has written it, however long ago.
func (w *ownWrites) complete(record temporary.Setting, shown *string) *temporary.Setting {
	return w.history.WithShown(&record, shown)
}

// explainRestored returns the record of a recently restored setting, if it explains the shown value. Otherwise a stale
// value would count as in place, or be saved as the value to restore. It returns nil if somebody else has set the
// value. The argument topic is the setting's live topic, or nil.
func (w *ownWrites) explainRestored(key temporary.Key, topic *state.Topic, shown *string) *temporary.Setting {
	old, wasRestored := w.restored[key]
	isRecent := wasRestored && w.now().Sub(old.at) < state.LagTimeout
	if !isRecent || old.IsOfDeletedTopic(topic) {
		return nil
	}
	if record := w.complete(old.Setting, shown); record.IsOurs(shown) || state.SameOverride(shown, old.Prior) {
		return record
	}
	return nil
}

// unshownSince returns when Kafka accepted a setting's latest write, if brokers have not shown that write yet.
func (w *ownWrites) unshownSince(key temporary.Key) (acceptedAt time.Time, isUnshown bool) {
	acceptedAt, isUnshown = w.unshown[key]
	return acceptedAt, isUnshown
}

// mayShowOlder reports whether even a broker that has confirmed a setting can still show an earlier write.
func (w *ownWrites) mayShowOlder(key temporary.Key) bool { return w.now().Before(w.overlapsUntil[key]) }

// noteSending notes if a value is written before brokers have shown ballast's previous write. Say that ballast writes
// A, B and A again. A broker that shows A may then still show B afterwards.
//
// The argument record is the journal's record before this write, or nil.
func (w *ownWrites) noteSending(d decision, record *temporary.Setting) {
	_, overlaps := w.unshown[d.key]
	if record == nil {
		old, wasRestored := w.restored[d.key]
		overlaps = overlaps || (wasRestored && old.IsOurs(d.shown.Own))
	} else if !d.isChangedByOthers() {
		previous := record.Latest()
		isRepeated := state.SameOverride(previous, d.next.Latest())
		showsOlder := !d.shown.Known || record.IsOurs(d.shown.Own) || state.SameOverride(d.shown.Own, record.Prior)
		overlaps = record.Restored || (!isRepeated && showsOlder && !state.SameOverride(d.shown.Own, previous))
	}
	if overlaps {
		w.overlapsUntil[d.key] = w.now().Add(state.LagTimeout)
	}
}

// noteSent notes that the latest value of a record was sent, whatever Kafka has responded.
func (w *ownWrites) noteSent(record temporary.Setting) { w.history.Add(record) }

// noteAccepted notes when Kafka first accepted a new value.
func (w *ownWrites) noteAccepted(key temporary.Key, at time.Time) { w.unshown[key] = at }

// noteShown notes that brokers have shown a setting's latest write.
func (w *ownWrites) noteShown(key temporary.Key) { delete(w.unshown, key) }

// noteOlderValuesGone notes that no broker can show a setting's earlier values anymore. If one of them appears again,
// somebody else has written it.
func (w *ownWrites) noteOlderValuesGone(key temporary.Key) { w.history.Forget(key) }

// noteRestored notes that a record leaves the journal, because brokers show its restore.
func (w *ownWrites) noteRestored(record temporary.Setting) {
	w.restored[record.Key] = restoredRecord{Setting: record, at: w.now()}
}

// noteGivenUp notes that a record leaves the journal without a restore: the value is somebody else's, or its topic is
// gone.
func (w *ownWrites) noteGivenUp(key temporary.Key) { delete(w.restored, key) }
