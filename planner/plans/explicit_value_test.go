package plans

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/state"
)

func TestDifferentValuesNeverLookTheSame(t *testing.T) {
	size, policy := ConfigKey("a", "max.message.bytes"), ConfigKey("a", "vendor.policy")
	maxBytes := TopicKey("a", FieldConsent, "max_bytes")
	for _, test := range []struct {
		key            Key
		live, declared ExplicitValue
		want           string
	}{
		{key: size, live: SetTo("1000000"), declared: SetTo("2000000"), want: "it is 1.0 MB, declared 2.0 MB"},
		{key: size, live: SetTo("1048576"), declared: SetTo("1000000"), want: "it is 1048576, declared 1000000"},
		{key: size, live: Absent, declared: SetTo("1000000"), want: "it is unset, declared 1.0 MB"},
		{key: ConfigKey("a", "retention.bytes"), live: SetTo("-1"), declared: SetTo("-5"), want: "it is -1, declared -5"},
		{key: policy, live: SetTo(""), declared: Absent, want: `it is "", declared unset`},
		{key: policy, live: SetTo("unset"), declared: Absent, want: `it is "unset", declared unset`},
		{key: policy, live: SetTo("a\nb"), declared: SetTo("absent"), want: `it is "a\nb", declared absent`},
		{
			key:      ValueKey(appQuota, produceRate),
			live:     SetTo("5000001"),
			declared: SetTo("5000000"),
			want:     "it is 5000001, declared 5000000",
		},
		{key: maxBytes, live: Number(1048576), declared: Number(1000000), want: "it is 1048576, declared 1000000"},
	} {
		t.Run(test.want, func(t *testing.T) {
			assert.Equal(t, test.want, test.key.DescribeDifference(test.live, test.declared))
		})
	}
}

func TestRoundingDoesNotHideAChangeOfTheValueInEffect(t *testing.T) {
	c := ConfigChange{Name: "retention.bytes", Before: new("1048576"), After: new("1000000")}
	assert.Equal(t, "retention.bytes changes from 1048576 to 1000000", c.Describe())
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
	for name, test := range map[string]struct {
		key       Key
		want      ExplicitValue
		isUnknown bool
	}{
		"an override":                 {key: ConfigKey("a", "segment.ms"), want: SetTo("1")},
		"an inherited value":          {key: ConfigKey("a", "retention.ms"), want: Absent},
		"a config of a missing topic": {key: ConfigKey("missing", "segment.ms")},
		"a missing topic":             {key: TopicKey("missing", FieldExists, ""), want: Absent},
		"a hidden topic":              {key: TopicKey("hidden", FieldExists, ""), isUnknown: true},
		"unread configs":              {key: ConfigKey("no-configs", "segment.ms"), isUnknown: true},
		"unread quotas":               {key: ValueKey(appQuota, produceRate), isUnknown: true},
	} {
		t.Run(name, func(t *testing.T) {
			got := test.key.Read(live)
			assert.Equal(t, test.want, got.Value)
			assert.Equal(t, test.isUnknown, got.IsUnknown())
		})
	}
}

func TestAnInheritedValueIsNotAnExplicitValue(t *testing.T) {
	for want, change := range map[string]ConfigChange{
		"it is unset, declared 1 second": {BeforeSource: state.SourceDefault, AfterSource: state.SourceTopic},
		"it is 1 second, declared unset": {BeforeSource: state.SourceTopic, AfterSource: state.SourceDefault},
	} {
		t.Run(want, func(t *testing.T) {
			change.Name, change.Before, change.After = "segment.ms", new("1000"), new("1000")
			c := Change{Topic: "a", Action: Update, Config: []ConfigChange{change}}
			var got []string
			for e := range c.Edits() {
				got = append(got, e.DescribeDifference(e.Explicit()))
			}
			assert.Equal(t, []string{want}, got)
		})
	}
}
