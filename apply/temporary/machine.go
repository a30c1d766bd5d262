package temporary

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"ballast/state"
)

// Observed is what brokers show of a config. The zero value is unknown: they did not
// answer, or they disagree.
type Observed struct {
	Known     bool
	Deleted   bool              // the topic does not exist
	Own       *string           // the resource's own value; nil if it has none
	Effective state.ConfigValue // own or inherited
}

// Action is what to do next with a setting.
type Action int

// The actions.
const (
	Wait    Action = iota // read it again later
	InPlace               // it has the wanted value
	Write                 // write the wanted value
	PutBack               // somebody has removed our value or our entries: write the wanted value again
	Correct               // somebody else has changed it: write the wanted value again
	Restore               // write the prior value
	Forget                // nothing of ours is left: drop the record
	Yield                 // leave the value as it is, because it is not ours to change
)

// Attempt is what the present run knows about a setting, beyond the journal.
type Attempt struct {
	Confirmed bool   // brokers have shown a value of ours, and nobody has removed it since
	InTransit bool   // the latest value was just written, and can still show up
	Corrected bool   // the run has overwritten somebody else's change once
	Suffix    string // the run's suffix if the wanted value is a steered rate, and otherwise ""
}

// keptValues is how many of its own values a record has. A broker that lags shows an older one.
const keptValues = 4

// Set decides how a config gets the wanted value. The record is nil if the journal has
// none. For Write, PutBack and Correct it also returns the new record, whose Latest is to be written.
//
// A list of throttled replicas keeps the entries from before. The min ISR is only ever
// lowered from its prior value, and never corrected.
func Set(key Key, record *Setting, want string, seen Observed, attempt Attempt) (Action, Setting) {
	if !seen.Known || seen.Deleted {
		return Wait, Setting{}
	}
	if record == nil {
		return setFirst(key, want, seen, attempt)
	}
	next := record.with(want, attempt.Suffix, seen.Own)
	notShownYet := !attempt.Confirmed && state.SameOverride(seen.Own, record.Prior)
	if !record.hasWritten(seen.Own) && !notShownYet {
		return correct(*record, want, seen, attempt)
	}
	written := !record.Restored && state.SameOverride(record.Latest(), next.Latest())
	switch {
	case written && state.SameOverride(seen.Own, next.Latest()):
		return InPlace, Setting{}
	case written && attempt.InTransit:
		return Wait, Setting{}
	}
	return Write, next
}

// setFirst decides about a config that ballast has not changed yet.
func setFirst(key Key, want string, seen Observed, attempt Attempt) (Action, Setting) {
	next := Setting{Key: key, Prior: seen.Own}.with(want, attempt.Suffix, nil)
	if state.SameOverride(seen.Own, next.Latest()) {
		return InPlace, Setting{}
	}
	if !key.IsMinISR() {
		return Write, next
	}
	switch inEffect := count(seen.Effective.Value); {
	case inEffect == 0:
		return Wait, Setting{}
	case inEffect <= count(want):
		return InPlace, Setting{}
	case seen.Own == nil:
		next.Inherited = &seen.Effective
	}
	return Write, next
}

// correct decides about a config that somebody else has changed since ballast did.
func correct(record Setting, want string, seen Observed, attempt Attempt) (Action, Setting) {
	action := Correct
	switch {
	case record.IsMinISR():
		return Yield, Setting{}
	case seen.Own == nil, record.isList():
		action = PutBack
	case attempt.Corrected:
		return Yield, Setting{}
	}
	record.Prior = record.withoutOurs(seen.Own) // their value comes back in the end
	return action, record.with(want, attempt.Suffix, nil)
}

func (k Key) isList() bool { return k.Name == state.LeaderList || k.Name == state.FollowerList }

// withoutOurs returns the part of a value that others have written. They can have added to our list.
func (s Setting) withoutOurs(value *string) *string {
	if value == nil || !s.isList() {
		return value
	}
	ours := entriesOf(s.Ours...)
	if s.Prior != nil {
		for entry := range entriesOf(*s.Prior) {
			delete(ours, entry)
		}
	}
	all := strings.Split(*value, ",")
	theirs := slices.DeleteFunc(all, func(entry string) bool { return ours[strings.TrimSpace(entry)] })
	if len(theirs) == 0 {
		return nil
	}
	return new(strings.Join(theirs, ","))
}

// entriesOf returns the entries of lists of throttled replicas.
func entriesOf(lists ...string) map[string]bool {
	entries := map[string]bool{}
	for entry := range strings.SplitSeq(strings.Join(lists, ","), ",") {
		entries[strings.TrimSpace(entry)] = true
	}
	return entries
}

// with returns the record after a write of the wanted value. It keeps a value of ours that is
// still shown, however many writes have failed since. With a suffix, the value is a steered rate.
func (s Setting) with(want, suffix string, shown *string) Setting {
	if s.isList() {
		want = mergeLists(s.Prior, want)
	}
	if suffix != "" {
		s.Suffix = cmp.Or(s.Suffix, suffix) // the last write of an earlier run can still be on its way
		want = withSuffix(want, s.Suffix)
	}
	isShown := s.IsOurs(shown)
	isCovered := func(value string) bool { return value == want || s.hasSuffix(value) }
	ours := append(slices.DeleteFunc(slices.Clone(s.Ours), isCovered), want)
	s.Ours = ours[max(len(ours)-keptValues, 0):]
	if isShown && !s.IsOurs(shown) {
		s.Ours[0] = *shown
	}
	s.Restored = false
	return s
}

// mergeLists adds entries to a list of throttled replicas. If both do not fit into one
// value, the prior entries are left out until the restore.
func mergeLists(prior *string, entries string) string {
	switch {
	case prior == nil, *prior == "", len(*prior)+len(entries) >= state.MaxConfigBytes:
		return entries
	case strings.TrimSpace(*prior) == "*":
		return *prior
	}
	present := entriesOf(*prior)
	added := slices.DeleteFunc(strings.Split(entries, ","), func(entry string) bool { return present[entry] })
	return strings.Join(append([]string{*prior}, added...), ",")
}

// Release decides how a config that no copy needs gets its prior value back. For a min ISR,
// inherited is the value that the topic has without an override, or 0 if that is unknown.
// It must come from the cluster: a restore never lowers the min ISR, whatever the record says.
func Release(record Setting, seen Observed, inherited int) Action {
	asBefore := state.SameOverride(seen.Own, record.Prior)
	switch {
	case record.Validate() != nil:
		return Yield
	case !seen.Known:
		return Wait
	case seen.Deleted, asBefore && record.Restored:
		return Forget
	case asBefore:
		return Restore // a broker that lags can still get our value
	case !record.IsOurs(seen.Own):
		return Yield
	case !record.IsMinISR():
		return Restore
	}
	switch restored := record.PriorMinISR(inherited); {
	case restored == 0:
		return Wait
	case restored < count(*seen.Own):
		return Yield
	}
	return Restore
}

// PriorMinISR returns the min ISR that a restore leads to, given the inherited one.
func (s Setting) PriorMinISR(inherited int) int {
	if s.Prior == nil {
		return inherited
	}
	return count(*s.Prior)
}

// count returns a number of replicas, or 0 if the text is not one.
func count(text string) int {
	n, _ := strconv.Atoi(strings.TrimSpace(text))
	return max(n, 0)
}

// WithoutHolds returns a cluster as it will be once each min ISR that ballast holds is
// restored. Plans are made from that, so a hold is neither drift nor reset early. The given
// snapshot is not changed.
func WithoutHolds(s *state.Snapshot, records []Setting) *state.Snapshot {
	out := *s
	out.Topics = slices.Clone(s.Topics)
	for _, record := range records {
		t := out.Topic(record.Of)
		if !record.IsMinISR() || t == nil || record.IsOfEarlier(t) || !record.IsOurs(record.OwnValue(t.Config)) {
			continue
		}
		prior := record.Inherited
		if record.Prior != nil {
			prior = &state.ConfigValue{Value: *record.Prior, Source: state.SourceTopic}
		}
		if prior != nil && count(prior.Value) > count(t.Config[record.Name].Value) {
			t.TemporaryMinISR, _ = t.MinISR()
			t.Config = maps.Clone(t.Config)
			t.Config[record.Name] = *prior
		}
	}
	return &out
}
