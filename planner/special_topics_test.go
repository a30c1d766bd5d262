package planner_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/planner/plans"
	"ballast/state"
	"ballast/test/given"
)

// planOfText plans a configuration in HCL.
func planOfText(t *testing.T, text string, s *state.Snapshot) *plans.Plan {
	t.Helper()
	return planOf(loadHCL(t, text+"\n"), s)
}

func TestKafkasOwnTopicsAreProtected(t *testing.T) {
	for _, name := range []string{"__consumer_offsets", "__transaction_state"} {
		t.Run(name, func(t *testing.T) {
			live := given.WithOverrides(topic(name, given.On(1)), "cleanup.policy", "compact", "segment.bytes", "104857600")
			s := given.Cluster(3, 0, live)
			for _, block := range []string{
				`topic %q { partitions = 2 }`,
				`topic %q { config = { "cleanup.policy" = "compact,delete" } }`,
				`absent_topic %q { max_bytes = "1TB" }`,
			} {
				p := planOfText(t, fmt.Sprintf(block, name), s)
				diagnostic(t, p, "internal_topic")
				unchanged(t, p, name)
			}
			const defaults = `
				defaults {
					partitions = 6
					config = { "cleanup.policy" = "delete" }
				}
			`
			p := planOfText(t, defaults+fmt.Sprintf(`topic %q { replication_factor = 3 }`, name), s)
			got := formatSteps(p)
			noErrors(t, p)
			assert.Equal(t, "reassign("+name+")", got)
		})
	}
}

func TestChangesOfOtherToolsTopicsSayWhatBreaks(t *testing.T) {
	for name, owner := range map[string]string{
		"_schemas": "Schema Registry", "prod-connect-offsets": "Connect", "app-store-changelog": "Streams",
	} {
		t.Run(name, func(t *testing.T) {
			s := given.Cluster(1, 0, given.WithOverrides(topic(name, given.On(1)), "cleanup.policy", "compact"))
			for _, block := range []string{`topic %q {}`, `absent_topic %q { max_bytes = "1TB" }`} {
				risk := change(t, planOfText(t, fmt.Sprintf(block, name), s), name).Risks
				assert.Contains(t, fmt.Sprint(risk), owner)
			}
		})
	}
}

func TestNothingMovesAgainstAVendorsConstraint(t *testing.T) {
	const inRackA = `{"version":1,"replicas":[{"count":2,"constraints":{"rack":"a"}}]}`
	s := given.Cluster(6, 2, given.WithOverrides(topic("t", given.On(1, 3)), "confluent.placement.constraints", inRackA))
	for name, text := range map[string]string{
		"more partitions": `topic "t" { partitions = 4 }`,
		"a drain": `
			topic "t" {}
			broker "1" { drain = true }`,
		"a drain of an undeclared topic": `
			unmanaged { replicas = "drain" }
			broker "1" { drain = true }`,
	} {
		t.Run(name, func(t *testing.T) {
			p := planOfText(t, text, s)
			noErrors(t, p)
			for _, a := range change(t, p, "t").Assignments {
				assert.Empty(t, state.Without(a.After, given.On(1, 3, 5)))
			}
		})
	}
	for _, rule := range []string{
		`replication_factor = 1`,
		`replication_factor = 3`,
		`replicas { rack_spread = "even" }`,
		`replicas { pin = { "0" = [1, 2] } }`,
	} {
		t.Run(rule, func(t *testing.T) {
			p := planOfText(t, `
			topic "t" {
				`+rule+`
			}`, s)
			diagnostic(t, p, "placement_constraint")
			unchanged(t, p, "t")
		})
	}
}

func TestConfigsChangeWhileARackIsDown(t *testing.T) {
	for _, rackShown := range []string{"a", ""} {
		t.Run(rackShown, func(t *testing.T) {
			s := given.Cluster(4, 2, given.WithOverrides(topic("t", given.On(1, 2, 3, 4)), "min.insync.replicas", "3"))
			s.Topics[0].Partitions[0].ISR = given.On(2, 4)
			s.Topics[0].Partitions[0].Leader = 2
			s.Brokers[0] = state.Broker{ID: 1, Rack: rackShown}
			s.Brokers[2] = state.Broker{ID: 3, Rack: rackShown}
			for _, rule := range []string{
				``,
				`replicas { per_rack = { a = 2, b = 2 } }`,
				`replicas { racks = ["a", "b"] }`,
				`replicas { brokers = [1, 2, 3, 4] }`,
				`replicas { class = "both" }`,
				`replicas { balance = "topic" }`,
				`replicas { pin = { "0" = [1, 2, 3, 4] } }`,
				`
					leaders {
						racks = ["a"]
						required = true
					}`,
			} {
				p := planOfText(t, `
					broker_class "both" { racks = ["a", "b"] }
					topic "t" {
						replication_factor = 4
						min_insync_replicas = 2
						`+rule+`
					}`, s)
				got := formatSteps(p)
				require.False(t, p.Errored, "%s with rack %q: %v", rule, rackShown, codes(p))
				assert.Equal(t, "set_config(t min.insync.replicas)", got, "%s with rack %q", rule, rackShown)
			}
		})
	}
}

func TestAVendorsConstraintIsIgnoredIfNoBrokerHasARack(t *testing.T) {
	const inRackA = `{"version":1,"replicas":[{"count":2,"constraints":{"rack":"a"}}]}`
	s := given.Cluster(3, 0, given.WithOverrides(topic("t", given.On(1, 2)), "confluent.placement.constraints", inRackA))
	p := planOf(drain(desired(declaredTopic("t", 1, 2)), 1), s)
	noErrors(t, p)
	change(t, p, "t")
}

func TestANewTopicFollowsTheConstraintThatItDeclares(t *testing.T) {
	const inRackB = `{"version":1,"replicas":[{"count":2,"constraints":{"rack":"b"}}]}`
	p := planOf(desired(declaredTopic("t", 1, 2, "confluent.placement.constraints", inRackB)), given.Cluster(4, 2))
	assert.ElementsMatch(t, given.On(2, 4), change(t, p, "t").Assignments[0].After)
}

func TestAVendorsConstraintDoesNotStopAConfigWhileARackIsUnknown(t *testing.T) {
	live := given.WithOverrides(topic("t", given.On(1, 2)), "confluent.placement.constraints", "a newer format")
	s := given.Cluster(4, 2, live)
	takeDownAndHideRack(s, 2)
	p := planOf(desired(declaredTopic("t", 1, 2, "flush.ms", "5")), s)
	noErrors(t, p)
	assert.Equal(t, "set_config(t flush.ms)", formatSteps(p))
}

func TestNothingIsPlacedForATopicWithObservers(t *testing.T) {
	const constraint = `{"replicas":[{"count":2,"constraints":{"rack":"a"}}],"observers":[{"count":1,"constraints":{"rack":"b"}}]}`
	live := given.WithOverrides(topic("t", given.On(1, 3, 2)), "confluent.placement.constraints", constraint)
	s := given.Cluster(6, 2, live)
	s.Topics[0].Partitions[0].ISR = given.On(1, 3)
	for name, test := range map[string]struct {
		text    string
		saysWhy bool
	}{
		"no rule":         {`topic "t" {}`, false},
		"balance":         {`balance {}`, false},
		"more partitions": {`topic "t" { partitions = 4 }`, true},
		"a pin": {`
			topic "t" {
				replicas { pin = { "0" = [3, 2, 1] } }
			}`, true},
		"a rule for leaders": {`
			topic "t" {
				leaders { brokers = [3] }
			}`, true},
		"a drain":                  {"topic \"t\" {}\nbroker \"1\" { drain = true }", true},
		"a broker without leaders": {`broker "1" { leaders = false }`, true},
	} {
		t.Run(name, func(t *testing.T) {
			p := planOfText(t, test.text, s)
			unchanged(t, p, "t")
			said := fmt.Sprint(p.Diagnostics, p.Unmet)
			assert.Equal(t, test.saysWhy, strings.Contains(said, "observers"), said)
			assert.False(t, reports(p, "internal_proof"))
		})
	}
}
