package config

import (
	"slices"
	"strings"
	"testing"

	"ballast/config/diag"
	"ballast/config/internal/budget"
)

const policies = `variable "least" { default = 3 }
policy "copies" {
  condition     = topic.replication_factor >= var.least || startswith(topic.name, "tmp-")
  error_message = "${topic.name} needs ${var.least} replicas"
}
policy "small moves" {
  topics        = ["orders-*"]
  condition     = change.bytes < 1000 && plan.bytes_to_copy < 5000
  error_message = "too much at once"
  severity      = "warning"
}
policy "compact" {
  topics        = "state-*"
  condition     = topic.config["cleanup.policy"] == "compact"
  error_message = "state is compacted"
}
`

// policyMessages evaluates the policies that apply to a topic, and returns a line per
// diagnostic.
func policyMessages(d *Desired, in PolicyInput) string {
	var out []string
	for _, p := range d.Policies {
		if !p.Applies(in.Topic.Name) {
			continue
		}
		for _, f := range p.Evaluate(PolicyBudgets{}, in) {
			out = append(out, string(f.Severity)+" "+f.Topic+" "+f.Summary+": "+f.Detail)
		}
	}
	return strings.Join(out, "\n")
}

func TestPoliciesAreEvaluatedOnPlainData(t *testing.T) {
	l := load(t, policies)
	if len(l.Diagnostics) > 0 {
		t.Fatalf("got %+v, want Diagnostics empty", printed(t, l))
	}
	for _, c := range []struct {
		in   PolicyInput
		want string
	}{
		{PolicyInput{Topic: PolicyTopic{Name: "a", ReplicationFactor: 3}}, ""},
		{PolicyInput{Topic: PolicyTopic{Name: "a", ReplicationFactor: 2}}, `error a Policy "copies" fails for topic "a": a needs 3 replicas`},
		{PolicyInput{Topic: PolicyTopic{Name: "tmp-a", ReplicationFactor: 1}}, ""},
		{PolicyInput{Topic: PolicyTopic{Name: "orders-eu", ReplicationFactor: 3}, Change: PolicyChange{Bytes: 1000}}, `warning orders-eu Policy "small moves" fails for topic "orders-eu": too much at once`},
		{PolicyInput{Topic: PolicyTopic{Name: "state-x", ReplicationFactor: 3, Config: map[string]string{"cleanup.policy": "compact"}}}, ""},
		{PolicyInput{Topic: PolicyTopic{Name: "state-x", ReplicationFactor: 3}}, `error state-x Invalid index: The given key does not identify an element in this collection value.`},
	} {
		if got := policyMessages(l.Desired, c.in); got != c.want {
			t.Errorf("%+v: %q, not %q", c.in.Topic, got, c.want)
		}
	}
}

func TestPoliciesAreCheckedWithoutAPlan(t *testing.T) {
	l := load(t, `policy "typo" {
  condition     = topic.replicaton_factor >= 3
  error_message = "${chnge.action}"
}
policy "twice" {
  condition     = true
  error_message = "x"
}
policy "twice" {
  condition     = true
  error_message = "x"
}
policy "misspelt" {
  conditoin     = true
  error_message = "x"
}
`)
	var codes []string
	for _, d := range l.Diagnostics {
		codes = append(codes, d.Code)
	}
	if got, want := strings.Join(codes, " "), "invalid_expression unknown_variable duplicate_policy missing_attribute unknown_attribute"; got != want {
		t.Errorf("%s, not %s\n%s", got, want, printed(t, l))
	}
}

func TestWarningsAreTurnedOffByCodeAndTopic(t *testing.T) {
	l := load(t, `ignore_warning "broker_load" {}
ignore_warning "few_replicas" { topics = ["tmp-*"] }
ignore_warning "keys_remapped" { topics = "*" }
`)
	if len(l.Diagnostics) > 0 {
		t.Fatalf("got %+v, want Diagnostics empty", printed(t, l))
	}
	for warning, want := range map[[2]string]bool{
		{"broker_load", ""}: true, {"few_replicas", "tmp-a"}: true, {"few_replicas", "orders"}: false,
		{"keys_remapped", "orders"}: true, {"keys_remapped", ""}: false, {"growth_factor", "tmp-a"}: false,
	} {
		if l.Desired.IgnoredWarnings.Has(warning[0], warning[1]) != want {
			t.Errorf("%q: want %t", warning, want)
		}
	}
}

func TestSomeWarningsCannotBeTurnedOff(t *testing.T) {
	for block, want := range map[string]string{
		`ignore_warning "few_replica" {}`:               `Did you mean "few_replicas"?`,
		`ignore_warning "retention_lowered" {}`:         "cannot be turned off",
		`ignore_warning "unread_records_deleted" {}`:    "cannot be turned off",
		`ignore_warning "unread" {}`:                    "cannot be turned off",
		`ignore_warning "broker_load" { topics = "a" }`: "not about one topic",
	} {
		l := load(t, block)
		if got := printed(t, l); !strings.Contains(got, want) || (l.Desired != nil && len(l.Desired.IgnoredWarnings) > 0) {
			t.Errorf("%s: got %s, want %q, and no warning turned off", block, got, want)
		}
	}
}

// In cty, contains(list, null) returns an unknown value instead of true, false or an error.
func TestAnUnknownValueIsAnError(t *testing.T) {
	const prelude = `
locals { unknown = contains([1], null) }
`
	for _, value := range []string{"contains([1], null)", "local.unknown"} {
		loadWith := func(block string) *Loaded {
			return Load(write(t, "main.hcl", prelude+strings.ReplaceAll(block, "VALUE", value)), Options{Offline: true})
		}
		for _, block := range []string{`topic "a" { keyed = VALUE }`, `unmanaged { exclude = VALUE ? ["a"] : ["b"] }`} {
			if !diag.HasErrors(loadWith(block).Diagnostics) {
				t.Errorf("%s is valid with %s", block, value)
			}
		}
		policy := loadWith("policy \"p\" {\n condition = VALUE\n error_message = \"no\"\n}").Desired.Policies[0]
		if !diag.HasErrors(policy.Evaluate(PolicyBudgets{}, PolicyInput{})) {
			t.Errorf("the condition %s passes", value)
		}
	}
}

func TestWhichValuesAConditionReads(t *testing.T) {
	before := PolicyInput{Change: PolicyChange{Action: "none"}}
	after := PolicyInput{
		Topic:  PolicyTopic{Config: map[string]string{"segment.ms": "1"}},
		Change: PolicyChange{Action: "update", Configs: []string{"segment.ms"}},
	}
	for condition, want := range map[string]bool{
		`topic.partitions > 1`:                                 true,
		`topic.config["retention.ms"] == "1"`:                  true,
		`topic.config[lower("RETENTION.MS")] == "1"`:           true,
		`lookup(topic.config, "retention.ms", "") == "1"`:      true,
		`contains(change.configs, "retention.ms")`:             true,
		`change.action == "delete"`:                            true,
		`topic.config["segment.ms"] == "2"`:                    false,
		`lookup(topic.config, "segment.ms", "") == "2"`:        false,
		`contains(change.configs, "segment.ms")`:               false,
		`false`:                                                false,
		`change.action == "none"`:                              false,
		`[for k in ["a"] : lookup(topic.config, k, "")] == []`: false,
		`length(plan.edits) == topic.partitions`:               false,
	} {
		p := loadValid(t, "policy \"p\" {\n error_message = \"no\"\n condition = "+condition+"\n}").Policies[0]
		if got := p.ReadsTheSame(before, after); got != want {
			t.Errorf("%s: ReadsTheSame = %t, want %t", condition, got, want)
		}
	}
}

func TestEachPassHasItsOwnBudgetButATeamCannotSpendManyOfThem(t *testing.T) {
	l := newLoader("", Options{})
	passesUntilFailure := func(team string, cost int) int {
		const enough = 50
		for pass := range enough {
			restore := l.usePolicyBudget(PolicyBudgets{}, Policy{}, team)
			err := l.budget.Spend(cost)
			if restore(); err != nil {
				return pass
			}
		}
		return enough
	}
	got := []int{
		passesUntilFailure("", budget.Total), passesUntilFailure("costly", budget.Total),
		passesUntilFailure("hostile", 2*budget.Total), passesUntilFailure("hostile", 1), passesUntilFailure("other", 1),
	}
	if want := []int{50, 9, 0, 0, 50}; !slices.Equal(got, want) {
		t.Errorf("got %v passes, want %v", got, want)
	}
}
