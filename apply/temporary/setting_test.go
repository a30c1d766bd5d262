package temporary

import (
	"testing"

	"ballast/state"
)

func TestAKeyBelongsToOneResource(t *testing.T) {
	for words, c := range map[string]struct {
		key Key
		own state.ConfigSource
	}{
		`x of topic "1"`: {TopicKey("1", "x"), state.SourceTopic},
		"x of broker 1":  {BrokerKey(1, "x"), state.SourceBroker},
		"x of all brokers (the cluster's default)": {Key{Type: state.BrokerResource, Name: "x"}, state.SourceCluster},
	} {
		if _, ofBroker := c.key.Broker(); c.key.String() != words || ofBroker != (c.own == state.SourceBroker) {
			t.Errorf("%s: got %q, of one broker: %t", words, c.key, ofBroker)
		}
		for _, source := range []state.ConfigSource{state.SourceTopic, state.SourceBroker, state.SourceCluster} {
			isOwn := c.key.OwnValue(map[string]state.ConfigValue{"x": {Source: source}}) != nil
			if isOwn != (source == c.own) {
				t.Errorf("%s from %v: own is %t", words, source, isOwn)
			}
		}
	}
}

func TestForgedRecordsAreInvalid(t *testing.T) {
	for name, record := range map[string]Setting{
		"a command in the topic": {Key: MinISRKey("a; reboot")},
		"a command in the value": {Key: minISR, Prior: new("2; reboot")},
	} {
		if record.Validate() == nil {
			t.Errorf("%s is valid", name)
		}
	}
	if err := (Setting{Key: list, Prior: new("0:1, 0:2")}).Validate(); err != nil {
		t.Error(err)
	}
}

func TestThePriorValueIsNeverOurs(t *testing.T) {
	record := Setting{Prior: new("5"), Ours: []string{"5", "6"}}
	for value, want := range map[*string]bool{nil: false, new("5"): false, new("6"): true, new("7"): false} {
		if got := record.IsOurs(value); got != want {
			t.Errorf("%s: got %t, want %v", state.QuoteValue(value), got, want)
		}
	}
	if latest := (Setting{}).Latest(); latest != nil {
		t.Errorf("an empty record has %q", *latest)
	}
}
