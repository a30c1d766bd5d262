package planner_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/config"
	"ballast/config/diag"
	"ballast/planner"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/test/given"
	"ballast/test/slow"
)

// loadHCL loads a configuration from HCL text, and fails the test if it has errors.
func loadHCL(t *testing.T, hcl string) *config.Desired {
	t.Helper()
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "main.hcl"), []byte(hcl), 0o600))
	l := config.Load(dir, config.Options{})
	require.False(t, diag.HasErrors(l.Diagnostics), "%+v", l.Diagnostics)
	return l.Desired
}

// policyFailures returns the messages of the policies that fail, separated by semicolons.
func policyFailures(diagnostics []diag.Diagnostic) string {
	var out []string
	for _, d := range diagnostics {
		if d.Code == "policy" {
			out = append(out, d.Detail)
		}
	}
	return strings.Join(out, "; ")
}

func TestPoliciesEvaluateTopicsAsTheyWillBe(t *testing.T) {
	d := loadHCL(t, `
topic "raised" {
  partitions         = 2
  replication_factor = 3
}
topic "low" {
  partitions         = 1
  replication_factor = 1
}
absent_topic "gone" { max_bytes = 1000 }
policy "three copies" {
  condition     = topic.replication_factor >= 3 || change.action == "delete"
  error_message = "${topic.name} has ${topic.replication_factor}"
}
policy "small" {
  condition     = change.bytes <= 100
  error_message = "${change.bytes} bytes, ${topic.replicas_per_rack["a"]} in a"
  severity      = "warning"
  topics        = ["r*"]
}
`)
	s := given.Cluster(4, 2, topic("gone", given.On(1)), topic("low", given.On(2)),
		topic("raised", given.On(1, 2), given.On(2, 1)))
	p := planOf(d, s)
	var said []string
	for _, x := range p.Diagnostics {
		if x.Code == "policy" {
			said = append(said, string(x.Severity)+" "+x.Topic+": "+x.Detail)
		}
	}
	got := strings.Join(said, "; ")
	assert.Contains(t, got, "warning low: low has 1")
	assert.Contains(t, got, "warning raised: 200 bytes, ")
	assert.Len(t, said, 2)
	assert.False(t, p.Errored)
	change(t, p, "raised")
	assert.Equal(t, 1, p.Summary.TopicsDelete, "a policy does not change what is planned")
	p = planner.Make(d, given.Cluster(4, 2, topic("low", given.On(2)), topic("raised", given.On(1, 2), given.On(2, 1))),
		planner.Options{Targets: []string{"topic.raised"}})
	noErrors(t, p)
}

func TestAPolicyHoldsForEachNumberOfReplicas(t *testing.T) {
	const policy = `
policy "three copies" {
  condition     = topic.replication_factor >= 3
  error_message = "it has ${topic.replication_factor}"
}`
	three := given.On(1, 2, 3)
	for name, c := range map[string]struct {
		first, second []state.BrokerID
		pins, failure string
		fails         bool
	}{
		"a pin takes replicas away":       {three, three, `0 = [1]`, "it has 1", true},
		"a pin keeps them":                {three, three, `0 = [1, 2, 4]`, "", false},
		"an old pin is only a warning":    {given.On(1), three, `0 = [1]`, "it has 1", false},
		"an old pin excuses no other one": {given.On(1), three, `0 = [1], 1 = [2]`, "it has 1", true},
	} {
		t.Run(name, func(t *testing.T) {
			d := loadHCL(t, `
topic "orders" {
  partitions          = 3
  min_insync_replicas = 1
  replicas { pin = { `+c.pins+` } }
}`+policy)
			p := planOf(d, given.Cluster(4, 1, topic("orders", c.first, c.second, three)))
			assert.Equal(t, c.failure, policyFailures(p.Diagnostics))
			assert.Equal(t, c.fails, p.Errored)
		})
	}
}

func TestAMergeIsEvaluatedByTheDeclaredFactorIfReplicasAreHidden(t *testing.T) {
	d := loadHCL(t, `
cluster "lab" { place_replicas = false }
topic "a" {
  partitions         = 2
  replication_factor = 3
}
policy "three copies" {
  condition     = topic.replication_factor == 3
  error_message = "It has ${topic.replication_factor}"
}
`)
	s := given.Cluster(4, 2, topic("a", given.On(1)))
	s.NotOffered.Replicas = true
	scope := plans.OnlyKeys([]plans.Key{plans.TopicKey("a", plans.FieldPartitions, "")}, "topic.a")
	p := planner.Make(d, s, planner.Options{Scope: scope})
	noErrors(t, p)
	assert.Len(t, p.Changes, 1)
}

func TestAPlanFileIsEvaluatedByItsChanges(t *testing.T) {
	d := loadHCL(t, `
topic "raised" {
  partitions         = 2
  replication_factor = 3
  keyed              = true
  config             = { "retention.ms" = 1000 }
}
topic "low" {
  partitions         = 1
  replication_factor = 1
}
policy "everything" {
  condition     = false
  error_message = join(" ", [topic.name, topic.partitions, topic.replication_factor, topic.keyed, topic.config["retention.ms"], topic.replicas_per_rack["a"] + topic.replicas_per_rack["b"], change.action, change.bytes, plan.replicas_added])
}
`)
	s := given.Cluster(4, 2, topic("low", given.On(2)), topic("raised", given.On(1, 2)))
	p := planOf(d, s)
	got := planner.CheckPolicies(d, p, s)
	require.Len(t, got, 1)
	assert.Equal(t, "raised 2 3 true 1000 6 update 100 1", got[0].Detail)
	assert.Equal(t, diag.SeverityError, got[0].Severity)
	assert.NotZero(t, got[0].Line)
}

func TestAPolicyThatCannotBeEvaluatedNamesTheTopic(t *testing.T) {
	d := loadHCL(t, `
defaults {
  partitions         = 1
  replication_factor = 1
}
topic "a" {}
topic "b" {}
topic "c" { config = { "flush.ms" = 5 } }
policy "flushed" {
  condition     = topic.config["flush.ms"] == "5"
  error_message = "no"
}
policy "every second" {
  condition     = topic.name == "c"
  error_message = "no"
}
`)
	p := planOf(d, given.Cluster(1, 0))
	var said []string
	violations := 0
	for _, x := range p.Diagnostics {
		if x.Code == "policy" {
			violations++
		} else if x.Severity == diag.SeverityError {
			said = append(said, x.Topic+": "+x.Detail)
		}
	}
	require.Len(t, said, 2)
	assert.Contains(t, said[0], `for topic "a"`)
	assert.Contains(t, said[1], `for topic "b"`)
	assert.Equal(t, 2, violations)
}

func TestWarningsAboutWeakTopicsCanBeTurnedOff(t *testing.T) {
	const topics = `
defaults {
  partitions         = 1
  replication_factor = 2
}
topic "a" {}
topic "b" { min_insync_replicas = 2 }
topic "c" { replication_factor = 4 }
topic "d" { config = { "unclean.leader.election.enable" = true } }
topic "a-test" {}
`
	s := given.Cluster(4, 0, topic("a", given.On(1, 2)), topic("b", given.On(1, 2)), topic("c", given.On(1, 2, 3, 4)),
		topic("theirs", given.On(1)))
	said := func(hcl string) string {
		p := planOf(loadHCL(t, hcl), s)
		noErrors(t, p)
		var out []string
		for _, x := range p.Diagnostics {
			if strings.Contains(x.FullDetail(), "ignore_warning") {
				out = append(out, x.Topic+": "+x.Summary)
			}
		}
		return strings.Join(out, "; ")
	}
	want := `d: Topic "d" has fewer than three replicas; b: Topic "b" has min.insync.replicas as high as the replication factor (2); d: Topic "d" has unclean.leader.election.enable = true`
	assert.Equal(t, want, said(topics))
	got := said(topics + `
ignore_warning "few_replicas" {}
ignore_warning "min_isr_equals_rf" { topics = "b" }
ignore_warning "unclean_leader_election" {}
`)
	assert.Empty(t, got)
	s.Brokers = s.Brokers[:2]
	s.Topics = nil
	got = said(`topic "a" {
  partitions         = 4001
  replication_factor = 1
}`)
	assert.Equal(t, ": Too many partitions per broker: up to 2001", got)
}

func TestAPolicyOfThePlanIsReportedOnce(t *testing.T) {
	d := loadHCL(t, `
defaults {
  partitions         = 1
  replication_factor = 1
}
topic "a" {}
topic "b" {}
policy "of the plan" {
  condition     = plan.topics_create < 2
  error_message = "too many"
}
`)
	p := planOf(d, given.Cluster(4, 2))
	var said []diag.Diagnostic
	for _, x := range p.Diagnostics {
		if x.Code == "policy" {
			said = append(said, x)
		}
	}
	require.Len(t, said, 1)
	assert.Empty(t, said[0].Topic)
	assert.Equal(t, 9, said[0].Line)
	assert.True(t, p.Errored)
}

func TestAPolicyThatMatchesNoTopicGetsAWarning(t *testing.T) {
	d := loadHCL(t, `
topic "orders" { partitions = 1 }
absent_topic "old-1" { max_bytes = 0 }
policy "slip" {
  topics        = ["order", "orders-*"]
  condition     = topic.replication_factor >= 3
  error_message = "three"
}
policy "of what goes" {
  topics        = ["old-*"]
  condition     = change.action == "delete"
  error_message = "stays"
}
policy "of all" {
  condition     = true
  error_message = "never"
}
policy "of the plan" {
  condition     = plan.topics_delete < 5
  error_message = "many"
}
`)
	s := given.Cluster(2, 2, topic("orders", given.On(1)), topic("old-1", given.On(2)))
	p := planner.Make(d, s, planner.Options{Targets: []string{"topic.orders"}})
	var said []diag.Diagnostic
	for _, x := range p.Diagnostics {
		if x.Code == "policy_unused" {
			said = append(said, x)
		}
	}
	require.Len(t, said, 1)
	assert.Contains(t, said[0].Summary, `"slip"`)
	assert.Contains(t, said[0].Detail, `"order", "orders-*"`)
	assert.Equal(t, 4, said[0].Line)
}

func TestASavedPlanPassesThePoliciesThatItWasMadeWith(t *testing.T) {
	const policy = `
		policy "three" {
			condition = topic.replication_factor >= 3
			error_message = "too few"
		}
	`
	d := loadHCL(t, policy+`
		unmanaged { replicas = "drain" }
		broker "1" { drain = true }
	`)
	s := given.Cluster(3, 0, topic("undeclared", given.On(1)))
	p := planOf(d, s)
	noErrors(t, p)
	assert.Empty(t, planner.CheckPolicies(d, p, s), "with its own configuration")
	other := loadHCL(t, policy)
	p.Config.Digest = other.Digest // forged
	assert.NotEmpty(t, planner.CheckPolicies(other, p, s), "with a configuration that does not ask for it")
}

const noAnonymous = `
policy "nothing anonymous" {
  condition     = length([for e in plan.edits : e if e.address == "principal.User:ANONYMOUS" && e.after == "present"]) == 0
  error_message = "Clients must log in."
}
`

func TestAPolicyCanRefuseAGrant(t *testing.T) {
	s := given.Cluster(1, 0)
	s.Access = &state.Access{Authorizer: true}
	for principal, refused := range map[string]bool{"User:ANONYMOUS": true, "User:app": false} {
		t.Run(principal, func(t *testing.T) {
			d := loadHCL(t, noAnonymous+`
team "shop" { topics = ["shop.*"] }
principal "`+principal+`" { reads = ["shop.*"] }`)
			p := planOf(d, s)
			assert.Equal(t, refused, p.Errored, "%+v", p.Diagnostics)
			assert.Equal(t, refused, diag.HasErrors(planner.CheckPolicies(d, p, s)), "%+v", p.Diagnostics)
		})
	}
}

func TestAPolicyCanReadMoreEditsThanADeclaredValueCanHave(t *testing.T) {
	slow.Test(t, "evaluates a long list")
	edits := func(yield func(config.PolicyEdit) bool) {
		for range 120_000 {
			yield(config.PolicyEdit{Address: "topic.orders", Field: "replicas", Item: "100", Before: "1,2,3", After: "1,2,4"})
		}
	}
	in := config.PolicyInput{Plan: config.PolicyPlan{Edits: &config.PolicyEdits{All: edits}}}
	assert.Empty(t, loadHCL(t, noAnonymous).Policies[0].Evaluate(config.PolicyBudgets{}, in))
}

func TestPoliciesSeeATopicAsItWasAndTheRisksOfAllChanges(t *testing.T) {
	p := planOfText(t, `
topic "a" {
  partitions         = 2
  replication_factor = 4
}
policy "everything" {
  condition     = false
  error_message = "${change.partitions_before} ${change.replication_factor_before} ${contains(plan.risks, "keys_remapped")}"
}`, given.Cluster(4, 0, topic("a", given.On(1, 2, 3))))
	assert.Equal(t, "1 3 true", policyFailures(p.Diagnostics))
}

func TestPoliciesEvaluateATopicOutsideOfTheScopeOnlyIfItChanges(t *testing.T) {
	d := loadHCL(t, `
broker "1" { drain = true }
topic "moved" {}
topic "untouched" {}
policy "no copies" {
  condition     = change.replicas_added == 0
  error_message = topic.name
}`)
	s := given.Cluster(2, 0, topic("moved", given.On(1)), topic("untouched", given.On(2)))
	p := planner.Make(d, s, planner.Options{Scope: plans.Only("broker.1")})
	assert.Equal(t, "moved", policyFailures(p.Diagnostics))
}

func TestAPlanForAHostedClusterHasRisksPoliciesAndAssumptions(t *testing.T) {
	p := planOfText(t, `
cluster "lab" { place_replicas = false }
topic "a" { config = { "retention.ms" = 5 } }
policy "keep records" {
  condition     = !change.deletes_records
  error_message = topic.name
}`, given.Cluster(3, 0, given.WithOverrides(topic("a", given.On(1, 2, 3)), "retention.ms", "1000")))
	assert.Equal(t, "retention_lowered", riskCodes(change(t, p, "a")))
	assert.Equal(t, "a", policyFailures(p.Diagnostics))
	assert.Equal(t, "1000", p.Assumptions.Overrides["a"]["retention.ms"])
}

func TestPoliciesSeeTheFactorOfPartitionsThatAHostedClusterPlaces(t *testing.T) {
	p := planOfText(t, `
cluster "lab" { place_replicas = false }
topic "grown" { partitions = 2 }
topic "new" {
  partitions         = 1
  replication_factor = 3
}
policy "everything" {
  condition     = false
  error_message = "${topic.name} ${topic.partitions} ${topic.replication_factor}"
}`, given.Cluster(3, 0, topic("grown", given.On(1, 2))))
	assert.Equal(t, "grown 2 2; new 1 3", policyFailures(p.Diagnostics))
}
