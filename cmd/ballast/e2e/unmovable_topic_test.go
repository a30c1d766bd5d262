package e2e

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/test/given"
)

func TestATopicThatIsBoundToItsBrokersStopsNoDrain(t *testing.T) {
	t.Parallel()
	const class = "broker_class \"fast\" { brokers = [1, 2] }\n"
	for name, rules := range map[string]string{
		"a class":           `class = "fast"`,
		"a list":            "brokers = [1, 2]",
		"a class and a pin": "class = \"fast\"\npin = { \"0\" = [1, 2] }",
	} {
		t.Run(name, func(t *testing.T) {
			hcl := class + topicWith("a", "replication_factor = 2", "replicas {", rules, "}") + topicB
			b := newBranchInRacks(t, "r r r", hcl, given.Topic("a", given.On(1, 2)), given.Topic("b", given.On(1, 2)))
			b.write("main.hcl", hcl+drain1)
			b.ballast(exitPartWay, "Too few brokers", "apply", "-auto-approve")
			assert.True(t, b.box.Snapshot().Topic("a").HasReplicasOn(1))
			assert.False(t, b.box.Snapshot().Topic("b").HasReplicasOn(1))
			b.ballast(exitChanges, "broker 1", "drift")
		})
	}
}
