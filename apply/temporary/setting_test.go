package temporary

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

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
		t.Run(words, func(t *testing.T) {
			_, ofBroker := c.key.Broker()
			assert.Equal(t, words, c.key.String())
			assert.Equal(t, c.own == state.SourceBroker, ofBroker)
			for _, source := range []state.ConfigSource{state.SourceTopic, state.SourceBroker, state.SourceCluster} {
				isOwn := c.key.Override(map[string]state.ConfigValue{"x": {Source: source}}) != nil
				assert.Equal(t, source == c.own, isOwn, "%s from %v", words, source)
			}
		})
	}
}

func TestForgedRecordsAreInvalid(t *testing.T) {
	for name, record := range map[string]Setting{
		"a command in the topic": {Key: MinISRKey("a; reboot")},
		"a command in the value": {Key: minISR, Prior: new("2; reboot")},
	} {
		t.Run(name, func(t *testing.T) {
			require.Error(t, record.Validate())
		})
	}
	require.NoError(t, (Setting{Key: list, Prior: new("0:1, 0:2")}).Validate())
}

func TestThePriorValueIsNeverOurs(t *testing.T) {
	record := Setting{Prior: new("5"), Ours: []string{"5", "6"}}
	assert.False(t, record.IsOurs(nil))
	assert.False(t, record.IsOurs(new("5")))
	assert.True(t, record.IsOurs(new("6")))
	assert.False(t, record.IsOurs(new("7")))
	assert.Nil(t, (Setting{}).Latest())
}
