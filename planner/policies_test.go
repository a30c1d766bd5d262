package planner_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"ballast/config"
	"ballast/config/diag"
	"ballast/planner"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/test/slow"
)

// loadHCL loads a configuration from HCL text, and fails the test if it has errors.
func loadHCL(t *testing.T, hcl string) *config.Desired {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "main.hcl"), []byte(hcl), 0o600); err != nil {
		t.Fatal(err)
	}
	l := config.Load(dir, config.Options{})
	if diag.HasErrors(l.Diagnostics) {
		t.Fatalf("got %+v, want no errors", l.Diagnostics)
	}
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

func TestPoliciesJudgeTopicsAsTheyWillBe(t *testing.T) {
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
  condition     = change.bytes <= 100 && plan.topics_delete == 0
  error_message = "${change.bytes} bytes, ${topic.replicas_per_rack["a"]} in a"
  severity      = "warning"
  topics        = ["r*"]
}
`)
	p := planOf(d, cluster(4, 2, topic("gone", on(1)), topic("low", on(2)), topic("raised", on(1, 2), on(2, 1))))
	var said []string
	for _, x := range p.Diagnostics {
		if x.Code == "policy" {
			said = append(said, string(x.Severity)+" "+x.Topic+": "+x.Detail)
		}
	}
	got := strings.Join(said, "; ")
	if !strings.Contains(got, "warning low: low has 1") || !strings.Contains(got, "warning raised: 200 bytes, ") || len(said) != 2 || p.Errored {
		t.Errorf("got %s, want %q in it, %q in it, len(said) = 2 and no errors",
			got, "warning low: low has 1", "warning raised: 200 bytes, ")
	}
	if change(t, p, "raised"); p.Summary.TopicsDelete != 1 {
		t.Error("a policy changes what is planned")
	}
	p = planner.Make(d, cluster(4, 2, topic("low", on(2)), topic("raised", on(1, 2), on(2, 1))), planner.Options{Targets: []string{"topic.raised"}})
	noErrors(t, p)
}

func TestAMergeIsJudgedByTheDeclaredFactorIfReplicasAreHidden(t *testing.T) {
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
	s := cluster(4, 2, topic("a", on(1)))
	s.NotOffered.Replicas = true
	scope := plans.OnlyKeys([]plans.Key{plans.TopicKey("a", plans.FieldPartitions, "")}, "topic.a")
	if p := planner.Make(d, s, planner.Options{Scope: scope}); p.Errored || len(p.Changes) != 1 {
		t.Errorf("got %+v, want no errors and len(Changes) = 1", p.Diagnostics)
	}
}

func TestAPlanFileIsJudgedByItsChanges(t *testing.T) {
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
	s := cluster(4, 2, topic("low", on(2)), topic("raised", on(1, 2)))
	p := planOf(d, s)
	got := planner.CheckPolicies(d, p, s)
	if len(got) != 1 || got[0].Detail != "raised 2 3 true 1000 6 update 100 1" || got[0].Severity != diag.SeverityError || got[0].Line == 0 {
		t.Errorf("got %+v, want length = 1, got[0].Detail = %q, got[0].Severity = %v and got[0].Line other than 0",
			got, "raised 2 3 true 1000 6 update 100 1", diag.SeverityError)
	}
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
	p := planOf(d, cluster(1, 0))
	var said []string
	of := 0
	for _, x := range p.Diagnostics {
		if x.Code == "policy" {
			of++
		} else if x.Severity == diag.SeverityError {
			said = append(said, x.Topic+": "+x.Detail)
		}
	}
	if len(said) != 2 || !strings.Contains(said[0], `for topic "a"`) || !strings.Contains(said[1], `for topic "b"`) || of != 2 {
		t.Errorf("got %d %q, want len(said) = 2, %q in said[0], %q in said[1] and of = 2", of, said, `for topic "a"`, `for topic "b"`)
	}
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
	s := cluster(4, 0, topic("a", on(1, 2)), topic("b", on(1, 2)), topic("c", on(1, 2, 3, 4)), topic("theirs", on(1)))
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
	if got := said(topics); got != want {
		t.Errorf("got %s, want %v", got, want)
	}
	if got := said(topics + `
ignore_warning "few_replicas" {}
ignore_warning "min_isr_equals_rf" { topics = "b" }
ignore_warning "unclean_leader_election" {}
`); got != "" {
		t.Errorf("got %s, want an empty text", got)
	}
	s.Brokers = s.Brokers[:2]
	s.Topics = nil
	if got, want := said(`topic "a" {
  partitions         = 4001
  replication_factor = 1
}`), ": Too many partitions per broker: up to 2001"; got != want {
		t.Errorf("got %s, want %q", got, want)
	}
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
	p := planOf(d, cluster(4, 2))
	var said []diag.Diagnostic
	for _, x := range p.Diagnostics {
		if x.Code == "policy" {
			said = append(said, x)
		}
	}
	if len(said) != 1 || said[0].Topic != "" || said[0].Line != 9 || !p.Errored {
		t.Errorf("got %+v, want length = 1, an empty said[0].Topic, said[0].Line = 9 and errors", said)
	}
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
  topics        = ["none"]
  condition     = plan.topics_delete < 5
  error_message = "many"
}
`)
	p := planner.Make(d, cluster(2, 2, topic("orders", on(1)), topic("old-1", on(2))), planner.Options{Targets: []string{"topic.orders"}})
	var said []diag.Diagnostic
	for _, x := range p.Diagnostics {
		if x.Code == "policy_unused" {
			said = append(said, x)
		}
	}
	if len(said) != 1 || !strings.Contains(said[0].Summary, `"slip"`) || !strings.Contains(said[0].Detail, `"order", "orders-*"`) || said[0].Line != 4 {
		t.Errorf("got %+v, want length = 1, %q in said[0].Summary, %q in said[0].Detail and said[0].Line = 4",
			said, `"slip"`, `"order", "orders-*"`)
	}
}

func TestASavedPlanPassesThePoliciesThatItWasMadeWith(t *testing.T) {
	const policy = "policy \"three\" {\n condition = topic.replication_factor >= 3\n error_message = \"too few\"\n}\n"
	d := loadHCL(t, policy+"unmanaged { replicas = \"drain\" }\nbroker \"1\" { drain = true }\n")
	s := cluster(3, 0, topic("undeclared", on(1)))
	p := planOf(d, s)
	noErrors(t, p)
	if got := planner.CheckPolicies(d, p, s); len(got) > 0 {
		t.Errorf("with its own configuration: %+v", got)
	}
	other := loadHCL(t, policy)
	p.Config.Digest = other.Digest // forged
	if len(planner.CheckPolicies(other, p, s)) == 0 {
		t.Error("it passes a configuration that does not ask for it")
	}
}

const noAnonymous = `
policy "nothing anonymous" {
  condition     = length([for e in plan.edits : e if e.address == "principal.User:ANONYMOUS" && e.after == "present"]) == 0
  error_message = "Clients must log in."
}
`

func TestAPolicyCanRefuseAGrant(t *testing.T) {
	s := cluster(1, 0)
	s.Access = &state.Access{Authorizer: true}
	for principal, refused := range map[string]bool{"User:ANONYMOUS": true, "User:app": false} {
		d := loadHCL(t, noAnonymous+`
team "shop" { topics = ["shop.*"] }
principal "`+principal+`" { reads = ["shop.*"] }`)
		p := planOf(d, s)
		if p.Errored != refused || diag.HasErrors(planner.CheckPolicies(d, p, s)) != refused {
			t.Errorf("%s: got %+v, want Errored = %v and diag.HasErrors(planner.CheckPolicies(d, p, s)) = %v",
				principal, p.Diagnostics, refused, refused)
		}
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
	if diags := loadHCL(t, noAnonymous).Policies[0].Evaluate(config.PolicyBudgets{}, in); len(diags) > 0 {
		t.Errorf("got %+v, want none", diags)
	}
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
}`, cluster(4, 0, topic("a", on(1, 2, 3))))
	if got := policyFailures(p.Diagnostics); got != "1 3 true" {
		t.Errorf("the policy sees %q", got)
	}
}

func TestPoliciesJudgeATopicOutsideOfTheScopeOnlyIfItChanges(t *testing.T) {
	d := loadHCL(t, `
broker "1" { drain = true }
topic "moved" {}
topic "untouched" {}
policy "no copies" {
  condition     = plan.replicas_added == 0
  error_message = topic.name
}`)
	p := planner.Make(d, cluster(2, 0, topic("moved", on(1)), topic("untouched", on(2))), planner.Options{Scope: plans.Only("broker.1")})
	if got := policyFailures(p.Diagnostics); got != "moved" {
		t.Errorf("the policy fails for %q", got)
	}
}

func TestAPlanForAHostedClusterHasRisksPoliciesAndAssumptions(t *testing.T) {
	p := planOfText(t, `
cluster "lab" { place_replicas = false }
topic "a" { config = { "retention.ms" = 5 } }
policy "keep records" {
  condition     = !change.deletes_records
  error_message = topic.name
}`, cluster(3, 0, withOverrides(topic("a", on(1, 2, 3)), "retention.ms", "1000")))
	if got := riskCodes(change(t, p, "a")); got != "retention_lowered" || policyFailures(p.Diagnostics) != "a" {
		t.Errorf("the risks are %q; %v", got, codes(p))
	}
	if got := p.Assumptions.Overrides["a"]["retention.ms"]; got != "1000" {
		t.Errorf("the plan assumes a retention of %q", got)
	}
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
}`, cluster(3, 0, topic("grown", on(1, 2))))
	if got := policyFailures(p.Diagnostics); got != "grown 2 2; new 1 3" {
		t.Errorf("the policy sees %q", got)
	}
}
