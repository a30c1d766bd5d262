package journal

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/apply/temporary"
	"ballast/state"
)

func TestACheckpointKeepsWhatOthersHaveDone(t *testing.T) {
	key := temporary.BrokerKey(1, state.FollowerRate)
	lowered := temporary.Setting{Key: key, Prior: new("1"), Ours: []string{"1"}, Lowered: &temporary.Lowered{From: "5"}}
	before, after := Empty(), Empty()
	before.add(Record{Kind: KindObserved, Observed: []temporary.Setting{lowered}})
	before.add(Record{Kind: KindReleased, Released: []temporary.Key{key}})
	before.add(Record{Kind: KindRedirected, Redirected: []Redirect{{Receivers: []state.BrokerID{3}}}})
	before.add(Record{Kind: KindGaveUp, GaveUp: []string{"orders"}})
	after.add(deepCopy(before.checkpoint("")))
	assert.Equal(t, lowered, after.Ceilings[key])
	assert.Len(t, after.Redirects, 1)
	assert.Len(t, after.GaveUp, 1)
}

func TestObservedSettingsAndCeilingsCannotNameOtherConfigs(t *testing.T) {
	forged := []temporary.Setting{{Key: temporary.TopicKey("orders", "retention.ms"), Prior: new("1")}}
	require.Error(t, checkSettings(Record{Observed: forged}))
	require.Error(t, checkSettings(Record{Checkpoint: &Checkpoint{Ceilings: forged}}))
}
