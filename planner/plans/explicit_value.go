package plans

import (
	"fmt"
	"slices"
	"strconv"

	"ballast/config"
	"ballast/config/topicconfig"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/state"
)

// This file is the one place that reads the value of a key from a cluster, compares two values, and describes them.
// Runs, merges, drift reports and the check for stale plans all use it, so they cannot disagree.

// ExplicitValue is the value that is set directly on a topic or another object, and not inherited. For example, if a
// topic has no override of retention.ms, its explicit value is Absent, although a default is in effect. Values in
// effect have the type string, so that the two kinds cannot be compared by accident.
//
// Journals store an ExplicitValue as it is. Its form depends on the field:
//   - A config or a plain value is Absent, or a quoted text. See SetTo.
//   - A count is written in digits. See Number.
//   - The existence of a topic or an ACL is Present or Absent. These constants are untyped, so they also fit a string.
type ExplicitValue string

// SetTo returns the explicit value of a config or a plain value that is set to a text. The text is quoted, so that no
// text can be mistaken for Absent.
func SetTo(text string) ExplicitValue { return ExplicitValue(strconv.Quote(text)) }

// SetOrAbsent is like SetTo, but returns Absent for nil.
func SetOrAbsent(text *string) ExplicitValue {
	if text == nil {
		return Absent
	}
	return SetTo(*text)
}

// Number returns the explicit value of a count, such as the number of partitions.
func Number[N int | int64](n N) ExplicitValue { return ExplicitValue(strconv.FormatInt(int64(n), 10)) }

// Text returns the text that was passed to SetTo. It returns nil for any other value, such as Absent.
func (v ExplicitValue) Text() *string {
	text, err := strconv.Unquote(string(v))
	if err != nil {
		return nil
	}
	return &text
}

// Int returns the count that was passed to Number. It returns 0 for any other value.
func (v ExplicitValue) Int() int64 {
	n, _ := strconv.ParseInt(string(v), 10, 64)
	return n
}

// Override returns a topic's explicit value of a config. The topic's configs must have been read.
func Override(t *state.Topic, name string) ExplicitValue {
	if v := t.Config[name]; v.Source == state.SourceTopic {
		return SetTo(v.Value)
	}
	return Absent
}

// Explicit returns the explicit values before and after the change.
func (c StepConfig) Explicit() (before, after ExplicitValue) {
	return SetOrAbsent(c.Before), SetOrAbsent(c.After)
}

// Explicit returns the explicit values before and after the edit.
func (e *Edit) Explicit() (before, after ExplicitValue) {
	switch {
	case e.Config != nil:
		return e.Config.OverrideChange().Explicit()
	case e.Value != nil:
		return e.Value.Explicit()
	}
	// Other fields, such as a partition count, inherit nothing. So their values in effect are also their explicit values.
	return ExplicitValue(e.Before), ExplicitValue(e.After)
}

// Reading is what a cluster shows for a key.
type Reading struct {
	// Value is the key's explicit value, which can be Absent. It is "" if there is no response:
	//   - The value could not be read. See WhyUnknown.
	//   - The key is a setting of a topic that does not exist.
	//   - The key has no single value in the cluster, such as a replication factor or a placement rule.
	Value ExplicitValue
	// WhyUnknown is a sentence without a full stop if the value could not be read. Otherwise it is "".
	WhyUnknown string
	// NotOffered is true if the cluster does not have this kind of value at all. WhyUnknown is then set, too.
	NotOffered bool
}

// IsUnknown reports whether the value could not be read.
func (r Reading) IsUnknown() bool { return r.WhyUnknown != "" }

// Read returns what a cluster shows for the key of a topic or a plain value. For an ACL, use ReadACL.
func (k Key) Read(live *state.Snapshot) Reading {
	if name, isTopic := k.Address.Topic(); isTopic {
		return k.readTopic(live, name)
	}
	if entity, isEntity := k.Address.Entity(); isEntity && k.Field == FieldValue {
		return readPlainValue(live, entity, k.Item)
	}
	return Reading{}
}

func (k Key) readTopic(live *state.Snapshot, name string) Reading {
	t := live.Topic(name)
	if t == nil {
		return k.readMissingTopic(live, name)
	}
	switch k.Field {
	case FieldExists:
		return Reading{Value: Present}
	case FieldPartitions:
		return Reading{Value: Number(len(t.Partitions))}
	case FieldConfig:
		if t.Config == nil {
			return Reading{WhyUnknown: "the configs of the topic cannot be read"}
		}
		return Reading{Value: Override(t, k.Item)}
	default:
		return Reading{}
	}
}

// readMissingTopic reads the key of a topic that is not in the snapshot. The topic is either hidden from ballast, or
// does not exist.
func (k Key) readMissingTopic(live *state.Snapshot, name string) Reading {
	if _, isHidden := live.FindUnread(state.PartTopic, name); isHidden {
		return Reading{WhyUnknown: "ballast has no permission to describe the topic"}
	}
	if k.Field == FieldExists {
		return Reading{Value: Absent}
	}
	return Reading{}
}

func readPlainValue(live *state.Snapshot, entity state.Entity, name string) Reading {
	if set := live.Values[entity.Block]; set != nil && set.NotOffered {
		return Reading{WhyUnknown: "the cluster does not offer " + entity.Kind().Noun, NotOffered: true}
	}
	values, isKnown := live.ValuesOf(entity)
	if !isKnown {
		return Reading{WhyUnknown: "the " + entity.Kind().Noun + " cannot be read"}
	}
	return Reading{Value: SetOrAbsent(ValueIn(values, name))}
}

// ReadACL returns whether a cluster has an ACL. Key.Read cannot do that, because a key has its ACL only as text.
func ReadACL(live *state.Snapshot, acl state.ACL) Reading {
	if live.Access == nil || live.Access.Unreadable != "" {
		return Reading{WhyUnknown: "the ACLs cannot be read"}
	}
	_, exists := slices.BinarySearchFunc(live.Access.ACLs, acl, state.ACL.Compare)
	return presentIf(exists)
}

func presentIf(exists bool) Reading {
	if exists {
		return Reading{Value: Present}
	}
	return Reading{Value: Absent}
}

// Same reports whether two values of the key mean the same to Kafka, such as "0.5" and "0.50".
func (k Key) Same(a, b ExplicitValue) bool {
	if a == b {
		return true
	}
	first, second := a.Text(), b.Text()
	switch {
	case first == nil, second == nil:
		return false
	case k.Field == FieldConfig:
		return topicconfig.SameValue(k.Item, *first, *second)
	case k.Field == FieldValue && k.IsKnown():
		entity, _ := k.Address.Entity()
		return config.SameValue(entity.Kind().Key(k.Item), first, second)
	}
	return false
}

// Show returns a value of the key as a person would say it, such as "7 days" or "unset". It rounds, so use ShowApart
// if a sentence has several values.
func (k Key) Show(v ExplicitValue) string {
	switch k.Field {
	case FieldConfig, FieldValue:
		return k.showSetting(v)
	case FieldConsent:
		return showConsent(v)
	default:
		return string(v)
	}
}

func (k Key) showSetting(v ExplicitValue) string {
	text := v.Text()
	if text == nil {
		return unset
	}
	if needsQuotes(*text) {
		return string(v) // SetTo has already quoted it.
	}
	if entity, isEntity := k.Address.Entity(); isEntity {
		return FormatValue(entity, k.Item, text)
	}
	return FormatConfigValue(k.Item, *text)
}

// showConsent is Show for an attribute that allows a destructive change. The attribute max_bytes is a positive number,
// which is shown as a size. The others, such as allow_remote, are not numbers.
func showConsent(v ExplicitValue) string {
	if maxBytes := v.Int(); maxBytes > 0 {
		return phrase.Bytes(maxBytes)
	}
	return string(v)
}

// unset is the word for a config or a plain value that is Absent.
const unset = "unset"

// needsQuotes reports whether a text would be invisible or misleading in a sentence.
func needsQuotes(text string) bool {
	return text == "" || text == unset || phrase.OneLine(text) != text
}

// ShowApart is Show for the values of one sentence. If rounding would make two different values look the same, it
// returns all values exactly.
func (k Key) ShowApart(values ...ExplicitValue) []string {
	rounded := lists.Map(values, k.Show)
	distinctValues, distinctRounded := len(lists.Set(values)), len(lists.Set(lists.Map(rounded, withoutAbout)))
	if distinctRounded == distinctValues {
		return rounded
	}
	return lists.Map(values, k.showExactly)
}

// showExactly is like Show, but neither rounds nor adds a unit. It returns "604800000" instead of "7 days".
func (k Key) showExactly(v ExplicitValue) string {
	if v == Absent {
		return k.Show(v) // There is nothing to round.
	}
	if text := v.Text(); text != nil && !needsQuotes(*text) {
		return *text
	}
	return string(v) // A text keeps the quotes of SetTo. A number has none.
}

// DescribeDifference returns a sentence without a full stop, such as "it is 30 days, declared 7 days".
func (k Key) DescribeDifference(live, declared ExplicitValue) string {
	words := k.ShowApart(live, declared)
	return fmt.Sprintf("it is %s, declared %s", words[0], words[1])
}

// DescribeConflict describes a live value that somebody else has set. It returns "" if the live value is the old or
// the new value of the planned change.
func (k Key) DescribeConflict(live ExplicitValue, planned StepConfig) string {
	before, after := planned.Explicit()
	if k.Same(live, before) || k.Same(live, after) {
		return ""
	}
	words := k.ShowApart(live, before, after)
	now, from, to := words[0], words[1], words[2]
	return fmt.Sprintf("%s is now %s, but the plan changes it from %s to %s", k.Item, now, from, to)
}
