package settings

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"ballast/apply/internal/session"
	"ballast/apply/journal"
	"ballast/apply/temporary"
	"ballast/config/topicconfig"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/state"
)

// This file records what brokers show about other people's changes, so that later runs respect these changes too.

// Ceiling returns the rate to which somebody has lowered one of ballast's throttles, in bytes per second.
func (s *Settings) Ceiling(key temporary.Key) (rate int64, exists bool) {
	return s.session.Recorded.Settings[key].Ceiling()
}

// Ceilings are the rates that somebody has lowered before a run.
type Ceilings struct {
	records []temporary.Setting
	// areOver is true if the work that they have slowed has ended.
	areOver bool
}

// FindCeilings compares the journal's rates with the cluster at the start of a run. Call it before the run's plan
// replaces the journal's, and pass the result to AdoptCeilings afterwards. It writes nothing.
func (s *Settings) FindCeilings() (found Ceilings) {
	recorded := s.session.Recorded
	records := slices.AppendSeq(recorded.SortedSettings(), maps.Values(recorded.Ceilings))
	var noticed time.Time
	for _, record := range records {
		if record.Lowered != nil {
			noticed = session.Latest(noticed, record.Lowered.At)
		}
		if id, isRate := record.Broker(); isRate && s.spec.Initial.Broker(id) != nil {
			record, _ = s.afterLowering(record, record.Override(s.spec.Initial.Broker(id).Config), temporary.Attempt{})
		}
		if _, exists := record.Ceiling(); exists {
			found.records = append(found.records, record)
		}
	}
	found.areOver = len(found.records) > 0 && !recorded.HasCopiesLeft(s.spec.Initial.Snapshot, noticed)
	return found
}

// AdoptCeilings records the ceilings that apply to a run. If lift is true, or their work has ended, they become
// leftovers, which the run overwrites and restores. It fails only if the journal does.
//
// A ceiling limits only throttled copies. So a run without a throttle gets the rate from before the ceilings.
func (s *Settings) AdoptCeilings(found Ceilings, lift bool) error {
	if lift && !found.areOver {
		s.reportLifted(found.records)
	}
	var changed []temporary.Setting
	var ended []temporary.Key
	var before int64
	for _, record := range found.records {
		inUse := s.session.Recorded.Setting(record.Key)
		switch {
		case found.areOver:
			record.Lowered, record.ShownBy = nil, nil
		case lift:
			record = record.AfterLifting(s.spec.Limits.BytesPerSecond)
		case s.mayStillHaveCeiling(record):
			before = max(before, int64(topicconfig.IntValue(record.Lowered.From)))
		}
		if inUse == nil && record.Lowered == nil {
			ended = append(ended, record.Key)
		} else if inUse != nil {
			changed = append(changed, record)
		}
	}
	if s.spec.Limits.BytesPerSecond == 0 {
		s.spec.Limits.BytesPerSecond = before
	}
	if err := s.observe(changed...); err != nil || len(ended) == 0 {
		return err
	}
	slices.SortFunc(ended, temporary.Key.Compare)
	return s.session.Record(journal.Record{Kind: journal.KindReleased, Released: ended})
}

// reportLifted warns that -throttle ends ceilings. The person who passes the flag may not know of them.
func (s *Settings) reportLifted(records []temporary.Setting) {
	var brokers []state.BrokerID
	for _, record := range lists.Filter(records, s.mayStillHaveCeiling) {
		id, _ := record.Broker()
		brokers = state.Union(brokers, id)
	}
	if len(brokers) > 0 {
		s.session.Warn("Somebody lowered the throttle of %s. Because of -throttle, that limit ends",
			phrase.Brokers(slices.Sorted(slices.Values(brokers))))
	}
}

// mayStillHaveCeiling is false if the start of the run shows that somebody has raised or removed a lowered rate.
func (s *Settings) mayStillHaveCeiling(record temporary.Setting) bool {
	id, _ := record.Broker()
	b := s.spec.Initial.Broker(id)
	if b == nil || b.Config == nil {
		return true
	}
	shown := record.Override(b.Config)
	return record.IsOurs(shown) || state.SameOverride(shown, record.Prior)
}

// observe replaces the journal's records of settings, without a write to the cluster.
func (s *Settings) observe(records ...temporary.Setting) error {
	if len(records) == 0 {
		return nil
	}
	return s.session.Record(journal.Record{Kind: journal.KindObserved, Observed: records})
}

// afterLowering is temporary.Setting.AfterLowering, with what this run knows about its own writes.
func (s *Settings) afterLowering(
	record temporary.Setting, shown *string, attempt temporary.Attempt,
) (temporary.Setting, bool) {
	_, attempt.Unshown = s.ours.unshownSince(record.Key)
	return s.ours.complete(record, shown).AfterLowering(shown, attempt, s.spec.Limits.BytesPerSecond, s.session.View.At)
}

// withCeiling returns the record of a wanted value with the ceiling that the last reading shows, or nil if the
// record has it already, or needs none. The argument record is nil if the setting has none.
func (s *Settings) withCeiling(key temporary.Key, v *wantedValue, record *temporary.Setting) *temporary.Setting {
	if unused, exists := s.session.Recorded.Ceilings[key]; exists && record == nil {
		record = &unused
		if state.SameOverride(v.reading.Own, unused.Prior) {
			return record
		}
	}
	if record == nil {
		return nil
	}
	lowered, isLowered := s.afterLowering(*record, v.reading.Own, v.attempt)
	if !isLowered {
		return nil
	}
	if _, isUnshown := s.ours.unshownSince(key); !isUnshown {
		s.ours.noteOlderValuesGone(key)
	}
	return &lowered
}

// afterShown returns the record of a value that brokers have just confirmed, or nil if the journal needs no new one.
func (s *Settings) afterShown(key temporary.Key, v *wantedValue) *temporary.Setting {
	record := s.recordOf(key)
	if record == nil && key.IsRate() {
		// The broker had the wanted rate already. Without a record, a lower rate would look like a leftover.
		return &temporary.Setting{Key: key, Prior: v.reading.Own, Ours: []string{*v.reading.Own}}
	}
	if record == nil || v.wasNeverWritten() || s.MayShowOlderValue(key) {
		return nil
	}
	// A steered rate returns to the run's throttle again and again, and that must not need a record each time.
	next, isNeeded := record.AfterShown(v.shownBy, strconv.FormatInt(s.spec.Limits.BytesPerSecond, 10))
	if !isNeeded {
		return nil
	}
	s.ours.noteOlderValuesGone(key)
	return &next
}

// recordLastChange records a change by somebody else that a reading shows right before a setting's restore. It returns
// the record that the restore must follow.
func (s *Settings) recordLastChange(record temporary.Setting, shown *string) (temporary.Setting, error) {
	if lowered, isLowered := s.afterLowering(record, shown, temporary.Attempt{}); isLowered {
		return lowered, s.observe(lowered)
	}
	// Another tool can have listed the same replica for its own move.
	isInForeignMove := func(entry string) bool {
		tp := state.TopicPartition{Topic: record.Of}
		var id state.BrokerID
		_, err := fmt.Sscanf(entry, "%d:%d", &tp.Partition, &id)
		p := s.session.View.Partition(tp)
		if err != nil || p == nil || !p.InFlight() || s.session.View.Ending[tp] || s.session.OwnsMove(tp) {
			return false
		}
		return slices.Contains(p.Adding, id) || (record.Name == state.LeaderList && slices.Contains(p.Replicas, id))
	}
	if edited, isEdited := s.ours.complete(record, shown).AfterEdit(shown, isInForeignMove); isEdited {
		delete(s.resendRestoreAt, record.Key)
		return edited, s.observe(edited)
	}
	return record, nil
}
