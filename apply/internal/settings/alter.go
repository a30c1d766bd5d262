package settings

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"ballast/apply/event"
	"ballast/apply/journal"
	"ballast/apply/temporary"
	"ballast/config/topicconfig"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/state"
)

// This file sends temporary settings to Kafka, and reports the throttles that brokers have confirmed.

// Alter writes one value for each record, and returns one error per record. The last argument is a
// function that picks the value from a record, such as PriorValue. The records must be sorted by key.
// Every write of a temporary setting goes through Alter, which refuses configs that cannot be temporary.
func (s *Settings) Alter(
	op journal.Op, records []temporary.Setting, value func(temporary.Setting) *string,
) ([]error, error) {
	if len(records) == 0 {
		return nil, nil
	}
	// The records of one resource share an item of the request. For each record, alterOf has the index of that item.
	var alters []state.AlterConfigs
	alterOf := make([]int, len(records))
	for i, record := range records {
		if err := record.Validate(); err != nil {
			return nil, fmt.Errorf("cannot change %s: %w", record.Key, err)
		}
		if i == 0 || records[i-1].Resource() != record.Resource() {
			alters = append(alters, state.AlterConfigs{Resource: record.Resource()})
		}
		alterOf[i] = len(alters) - 1
		alter := &alters[alterOf[i]]
		alter.Changes = append(alter.Changes, state.ConfigChange{Name: record.Name, Value: value(record)})
	}
	send := func(ctx context.Context) ([]error, error) {
		errs, err := s.session.Cluster.AlterConfigs(ctx, alters)
		if len(errs) != len(alters) { // The request has failed as a whole.
			return nil, err
		}
		return lists.Map(alterOf, func(i int) error { return errs[i] }), err
	}
	if op == journal.OpSet && !slices.ContainsFunc(records, s.needsRecord) {
		// The journal already has enough to restore these settings. So the new values are noted only in memory.
		for _, record := range records {
			s.session.Recorded.Settings[record.Key] = record
		}
		return s.session.WriteUnrecorded(len(records), send)
	}
	return s.session.Write(journal.Write{Op: op, Settings: records}, len(records), send)
}

// needsRecord reports whether a setting must be recorded in the journal before its latest value is
// written. A rate that the run keeps adjusting usually needs a record only for its first value.
func (s *Settings) needsRecord(next temporary.Setting) bool {
	recorded := s.session.Recorded.Setting(next.Key)
	return recorded == nil || !recorded.Covers(next)
}

// reportThrottles emits an event for throttles that brokers have just confirmed. Its message gives the
// highest rate that is wanted on any broker. If all these throttles have ceilings, only their rates count.
func (s *Settings) reportThrottles(confirmed []temporary.Setting) {
	if len(confirmed) == 0 {
		return
	}
	var rates []int64
	areLowered := lists.All(confirmed, func(r temporary.Setting) bool { return r.Lowered != nil })
	isConfirmed := lists.Set(lists.Map(confirmed, func(r temporary.Setting) temporary.Key { return r.Key }))
	for key, v := range s.inUse {
		if !key.IsRate() || (areLowered && !isConfirmed[key]) {
			continue
		}
		rate := int64(topicconfig.IntValue(v.Value))
		if ceiling, exists := s.Ceiling(key); exists && !v.Urgent {
			rate = min(rate, ceiling)
		}
		rates = append(rates, rate)
	}
	// Brokers confirm their throttles in different rounds, so the message names only this round's brokers.
	names := map[state.ResourceType][]string{}
	for _, resource := range slices.Compact(lists.Map(confirmed, temporary.Setting.Resource)) {
		names[resource.Type] = append(names[resource.Type], resource.Name)
	}
	where := "for " + phrase.List("%s", names[state.TopicResource])
	if brokers := names[state.BrokerResource]; len(brokers) > 0 {
		where = "on " + phrase.Brokers(brokers)
	}
	message := "Throttle set " + where // Only a list has changed, and the rates stay as they are.
	if len(rates) > 0 {
		rate, verb := slices.Max(rates), "set to"
		s.firstRate = cmp.Or(s.firstRate, rate)
		canRise := rate < s.spec.Limits.BytesPerSecond && !areLowered && s.session.Pause == nil && !s.session.Stopping
		if canRise && rate == s.firstRate {
			verb = "starts at"
		}
		message = fmt.Sprintf("Throttle %s %s/s per broker, %s", verb, phrase.Bytes(rate), where)
	}
	s.session.Emit(event.Event{
		Kind:      event.ThrottleSet,
		Throttles: changesOf(confirmed, temporary.Setting.Latest),
		Message:   message,
	})
}

func changesOf(records []temporary.Setting, after func(temporary.Setting) *string) []event.ThrottleChange {
	return lists.Map(records, func(r temporary.Setting) event.ThrottleChange {
		return event.ThrottleChange{Resource: r.Resource(), Name: r.Name, Before: r.Prior, After: after(r)}
	})
}
