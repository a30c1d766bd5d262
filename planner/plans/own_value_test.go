package plans

import (
	"strings"
	"testing"

	"ballast/state"
)

func TestDifferentValuesNeverLookTheSame(t *testing.T) {
	size, policy := ConfigKey("a", "max.message.bytes"), ConfigKey("a", "vendor.policy")
	maxBytes := TopicKey("a", FieldConsent, "max_bytes")
	for _, test := range []struct {
		key            Key
		live, declared OwnValue
		want           string
	}{
		{size, SetTo("1000000"), SetTo("2000000"), "it is 1.0 MB, declared 2.0 MB"},
		{size, SetTo("1048576"), SetTo("1000000"), "it is 1048576, declared 1000000"},
		{size, Absent, SetTo("1000000"), "it is unset, declared 1.0 MB"},
		{ConfigKey("a", "retention.bytes"), SetTo("-1"), SetTo("-5"), "it is -1, declared -5"},
		{policy, SetTo(""), Absent, `it is "", declared unset`},
		{policy, SetTo("unset"), Absent, `it is "unset", declared unset`},
		{policy, SetTo("a\nb"), SetTo("absent"), `it is "a\nb", declared absent`},
		{ValueKey(appQuota, produceRate), SetTo("5000001"), SetTo("5000000"), "it is 5000001, declared 5000000"},
		{maxBytes, Number(1048576), Number(1000000), "it is 1048576, declared 1000000"},
	} {
		if got := test.key.DescribeDifference(test.live, test.declared); got != test.want {
			t.Errorf("%s and %s are worded as %q, want %q", test.live, test.declared, got, test.want)
		}
	}
}

func TestRoundingDoesNotHideAChangeOfTheValueInEffect(t *testing.T) {
	c := ConfigChange{Name: "retention.bytes", Before: new("1048576"), After: new("1000000")}
	if got, want := c.Words(), "retention.bytes changes from 1048576 to 1000000"; got != want {
		t.Errorf("the change is worded as %q, want %q", got, want)
	}
}

func TestAKeyReadsOnlyWhatIsSetAtItsAddress(t *testing.T) {
	live := &state.Snapshot{
		Topics: []state.Topic{
			{Name: "a", Config: map[string]state.ConfigValue{
				"retention.ms": {Value: "7", Source: state.SourceDefault},
				"segment.ms":   {Value: "1", Source: state.SourceTopic},
			}},
			{Name: "no-configs"},
		},
		Unread: []state.Unread{{What: state.PartTopic, Name: "hidden"}},
	}
	for _, test := range []struct {
		key       Key
		want      OwnValue
		isUnknown bool
	}{
		{key: ConfigKey("a", "segment.ms"), want: SetTo("1")},
		{key: ConfigKey("a", "retention.ms"), want: Absent},
		{key: ConfigKey("missing", "segment.ms")},
		{key: TopicKey("missing", FieldExists, ""), want: Absent},
		{key: TopicKey("hidden", FieldExists, ""), isUnknown: true},
		{key: ConfigKey("no-configs", "segment.ms"), isUnknown: true},
		{key: ValueKey(appQuota, produceRate), isUnknown: true},
	} {
		if got := test.key.Read(live); got.Value != test.want || got.IsUnknown() != test.isUnknown {
			t.Errorf("%s reads as %+v, want the value %q and unknown = %t", test.key.Words(), got, test.want, test.isUnknown)
		}
	}
}

func TestAnInheritedValueIsNotAnOwnValue(t *testing.T) {
	for want, change := range map[string]ConfigChange{
		"it is unset, declared 1 second": {BeforeSource: state.SourceDefault, AfterSource: state.SourceTopic},
		"it is 1 second, declared unset": {BeforeSource: state.SourceTopic, AfterSource: state.SourceDefault},
	} {
		change.Name, change.Before, change.After = "segment.ms", new("1000"), new("1000")
		c := Change{Topic: "a", Action: Update, Config: []ConfigChange{change}}
		var got []string
		for e := range c.Edits() {
			got = append(got, e.DescribeDifference(e.Own()))
		}
		if strings.Join(got, "; ") != want {
			t.Errorf("the edits are worded as %q, want %q", got, want)
		}
	}
}
