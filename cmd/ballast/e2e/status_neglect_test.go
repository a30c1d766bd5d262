package e2e

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
)

func TestStatusNamesTheSettingsThatUndoTheWork(t *testing.T) {
	t.Parallel()
	snap := sandbox.Empty(3, 3)
	snap.Topics = []state.Topic{given.SizedTopic("a", 1e6, given.On(1, 2, 3))}
	sound := startBranch(t, snap)
	snap = sandbox.Empty(3, 3)
	snap.Brokers[2].Rack = ""
	snap.Brokers[1].Config = map[string]state.ConfigValue{
		state.AutoCreateConfig:         {Value: "true", Source: state.SourceStatic},
		state.DefaultFactorConfig:      {Value: "1", Source: state.SourceStatic},
		state.ControlledShutdownConfig: {Value: "false", Source: state.SourceStatic},
	}
	neglected := startBranch(t, snap)
	quiet, warned := sound.ballast(exitDone, "", "status"), neglected.ballast(exitDone, "", "status")
	for _, code := range []string{"[rack_missing]", "[auto_creation]", "[abrupt_shutdown]"} {
		assert.Contains(t, warned, code)
		assert.NotContains(t, quiet, code)
	}
	neglected.ballast(exitDone, state.ControlledShutdownConfig, "check", "-without-broker", "2")
	assert.NotContains(t, neglected.ballast(exitDone, "", "check", "-without-broker", "1"), state.ControlledShutdownConfig)
}

func TestDriftNamesTheTargetThatDeletesAReturnedTopic(t *testing.T) {
	b := newBranch(t, topicA)
	b.merge(exitDone, "", aIsAbsent)
	b.recreateA()
	assert.Contains(t, unwrapped(b.ballast(exitChanges, "", "drift")), "apply the target `topic.a`")
	b.commit(`absent_topic "a" { max_bytes = "2TB" }`)
	b.ballast(exitDone, "does not delete", "plan", "-base", "HEAD~1")
}
