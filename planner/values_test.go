package planner_test

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"ballast/config"
	"ballast/planner"
	"ballast/planner/plans"
	"ballast/state"
)

var brokerDefaults = state.Entity{Block: state.BrokerDefaults.Block}

func quotaOf(name string) state.Entity { return state.Entity{Block: state.Quotas.Block, Name: name} }

// withPlainValues gives a cluster broker defaults, as alternating keys and values. It also gives
// User:a a producer and a consumer quota, and User:b a producer quota.
func withPlainValues(s *state.Snapshot, pairs ...string) *state.Snapshot {
	s.Access = &state.Access{Authorizer: true}
	s.Values = map[string]*state.ValueSet{
		state.BrokerDefaults.Block: {Entities: map[string]map[string]string{"": declaredTopic("", 0, 0, pairs...).Config}},
		state.Quotas.Block: {Entities: map[string]map[string]string{
			"User:a": {"producer_byte_rate": "1000", "consumer_byte_rate": "2000"},
			"User:b": {"producer_byte_rate": "3000"},
		}},
	}
	return s
}

// defaultsBlock returns a broker_defaults block with the given entries of its config map.
func defaultsBlock(entries string, allowsDataLoss bool) string {
	return fmt.Sprintf("broker_defaults {\n config = { %s }\n allow_data_loss = %t\n}\n", entries, allowsDataLoss)
}

// changedValues formats a plan's changes of plain values, each as "address key=value key=value".
func changedValues(p *plans.Plan) string {
	var out []string
	for _, c := range p.Values {
		text := c.Address()
		for _, v := range c.Values {
			text += " " + v.Name + "=" + show(v.After)
		}
		out = append(out, text)
	}
	return strings.Join(out, "; ")
}

func TestOnlyDeclaredValuesInScopeChange(t *testing.T) {
	const (
		raised  = "quota \"User:a\" { producer_byte_rate = 5000 }\n"
		absent  = "absent_principal \"User:b\" {}\n"
		ofA     = "quota.User:a consumer_byte_rate=null producer_byte_rate=5000"
		removed = "quota.User:b producer_byte_rate=null"
	)
	onlyKey := func(key plans.Key) plans.Scope { return plans.OnlyKeys([]plans.Key{key}) }
	for name, test := range map[string]struct {
		hcl   string
		scope plans.Scope
		want  string
	}{
		"a quota has exactly its limits": {hcl: raised, want: ofA},
		"a quota that matches":           {hcl: `quota "User:b" { producer_byte_rate = 3000 }`},
		"an absent principal":            {hcl: absent, want: removed},
		"the address of the quota":       {raised + absent, plans.Only("quota.User:a"), ofA},
		"the key of the principal":       {raised + absent, onlyKey(plans.AbsentKey("User:b")), removed},
		"one key of the quota":           {raised, onlyKey(plans.ValueKey(quotaOf("User:a"), "producer_byte_rate")), "quota.User:a producer_byte_rate=5000"},
		"sorted by their entities": {
			hcl:  "quota \"User:c\" { producer_byte_rate = 5000 }\n" + absent,
			want: removed + "; quota.User:c producer_byte_rate=5000",
		},
		"only inherited defaults reset": {hcl: defaultsBlock(`"max.connections" = 9`, false), want: "broker_defaults log.segment.bytes=null max.connections=9"},
	} {
		d := loadHCL(t, test.hcl)
		s := withPlainValues(cluster(1, 0), "log.segment.bytes", "5000000", "num.io.threads", "8")
		before := fmt.Sprint(*s.Values[state.Quotas.Block])
		p := planner.Make(d, s, planner.Options{Scope: test.scope})
		if got := changedValues(p); got != test.want || p.Errored {
			t.Errorf("%s: %q, want %q; %v", name, got, test.want, codes(p))
		}
		if what := planner.Undeclared(d, p); what != "" {
			t.Errorf("%s: the plan exceeds its configuration: it %s", name, what)
		}
		if fmt.Sprint(*s.Values[state.Quotas.Block]) != before {
			t.Errorf("%s: planning has changed the snapshot", name)
		}
	}
}

func TestQuotasThatCannotBeReadAreNotEmpty(t *testing.T) {
	d := loadHCL(t, "quota \"User:a\" { producer_byte_rate = 5000 }\nquota \"User:b\" { producer_byte_rate = 5000 }\n")
	bothKeys := plans.OnlyKeys([]plans.Key{plans.ValueKey(quotaOf("User:a"), "producer_byte_rate"), plans.ValueKey(quotaOf("User:b"), "producer_byte_rate")})
	for name, test := range map[string]struct {
		live    *state.ValueSet
		scope   plans.Scope
		codes   string
		changes int
	}{
		"read":                 {live: &state.ValueSet{}, changes: 2},
		"not in the snapshot":  {codes: plans.ValuesUnknown, changes: 2},
		"not offered":          {live: &state.ValueSet{NotOffered: true}, codes: "not_offered"},
		"unreadable":           {live: &state.ValueSet{Unreadable: "timeout"}, codes: "values_unreadable"},
		"unreadable, merged":   {live: &state.ValueSet{Unreadable: "timeout"}, scope: bothKeys, codes: "values_unreadable values_unreadable"},
		"outside of the scope": {live: &state.ValueSet{Unreadable: "timeout"}, scope: plans.Only()},
	} {
		s := cluster(1, 0)
		s.Values = map[string]*state.ValueSet{state.Quotas.Block: test.live}
		p := planner.Make(d, s, planner.Options{Scope: test.scope})
		if got := codesAmong(p, plans.ValuesUnknown, "not_offered", "values_unreadable"); got != test.codes || len(p.Values) != test.changes {
			t.Errorf("%s: %v, and the changes %q", name, codes(p), changedValues(p))
		}
	}
}

func TestAnAbsentPrincipalWarnsOfQuotasThatMayStay(t *testing.T) {
	denied := &state.ValueSet{Unreadable: "denied", Denied: true}
	for name, test := range map[string]struct {
		live          *state.ValueSet
		hosted, warns bool
	}{
		"read":                       {live: &state.ValueSet{}},
		"not offered":                {live: &state.ValueSet{NotOffered: true}},
		"denied by a hosted cluster": {live: denied, hosted: true},
		"denied":                     {live: denied, warns: true},
		"not in the snapshot":        {warns: true},
		"a hosted cluster times out": {live: &state.ValueSet{Unreadable: "timeout"}, hosted: true, warns: true},
	} {
		d := desired()
		d.AbsentPrincipals = []config.AbsentPrincipal{{Name: "User:b"}}
		d.Cluster.Hosted = test.hosted
		s := withPlainValues(cluster(1, 0))
		s.Values[state.Quotas.Block] = test.live
		if p := planOf(d, s); p.Errored || reports(p, plans.ValuesUnknown) != test.warns {
			t.Errorf("%s: got %v, want no errors and reports(p, plans.ValuesUnknown) = %v", name, codes(p), test.warns)
		}
	}
}

func TestDefaultsThatKafkaWouldRefuseFailThePlan(t *testing.T) {
	const minISR = `"min.insync.replicas" = 2, `
	for _, test := range []struct {
		entries string
		// trial is the answer of the brokers to a trial, and refusal is a part of the one expected error.
		trial, refusal string
	}{
		{entries: `"min.insync.replicas" = 1`},
		{entries: `"num.io.threads" = 8`, refusal: "min.insync.replicas cannot be reset"},
		{entries: minISR + `"num.io.threads" = 16`},
		{entries: minISR + `"num.io.threads" = 17`, refusal: "from 4 to 16"},
		{entries: minISR + `"num.io.threads" = 4`},
		{entries: minISR + `"num.io.threads" = 3`, refusal: "from 4 to 16"},
		{entries: minISR + `"num.network.threads" = 50`},
		{entries: minISR + `"max.connections" = 1000`},
		{entries: minISR + `"num.io.threads" = 9`, trial: "POLICY_VIOLATION", refusal: "POLICY_VIOLATION"},
		{entries: minISR + `"num.io.threads" = 17`, trial: "INVALID_CONFIG", refusal: "from 4 to 16"},
	} {
		s := withPlainValues(cluster(1, 0), "min.insync.replicas", "2", "num.io.threads", "8", "max.connections", "10", "log.segment.bytes", "5000000")
		o := planner.Options{RefusedValues: map[state.Entity]string{brokerDefaults: test.trial}}
		p := planner.Make(loadHCL(t, defaultsBlock(test.entries, false)), s, o)
		if test.refusal == "" {
			noErrors(t, p)
		} else if codesAmong(p, plans.ValueRefused) != plans.ValueRefused {
			t.Errorf("%s: got %v, want codesAmong(p, plans.ValueRefused) = %v", test.entries, codes(p), plans.ValueRefused)
		} else {
			mentions(t, diagnostic(t, p, plans.ValueRefused), test.refusal)
		}
	}
}

func TestAThreadCountMustSurviveARestart(t *testing.T) {
	for _, test := range []struct {
		// Broker 1 starts with 8 threads, and broker 2 with static. running is the count of both, if it is not before.
		static, before, running, after int
		code                           string
	}{
		{static: 8, after: 16},
		{static: 8, after: 4},
		{static: 8, before: 16, after: 17, code: plans.ValueUnsafe},
		{static: 8, before: 4, after: 3, code: plans.ValueUnsafe},
		{static: 4, after: 9, code: plans.ValueUnsafe},
		{static: 8, before: 4, after: 16, code: plans.ValueRefused},

		// The default is unsafe already.
		{static: 8, before: 64, after: 32},
		{static: 8, before: 1, after: 2},
		{static: 8, before: 32, after: 64, code: plans.ValueUnsafe},
		{static: 8, before: 64, after: 16, code: plans.ValueRefused},
		{static: 8, before: 64, running: 8, after: 16},
		{static: 64, before: 32, after: 20, code: plans.ValueUnsafe},
	} {
		const name = "num.io.threads"
		s := withPlainValues(cluster(2, 0), "max.connections", "10")
		if test.before > 0 {
			s = withPlainValues(cluster(2, 0), name, fmt.Sprint(test.before))
		}
		for i, static := range []int{8, test.static} {
			s.Brokers[i].Threads = map[string]state.Threads{
				name: {Static: static, Default: test.before, Running: cmp.Or(test.running, test.before)},
			}
		}
		p := planner.Make(loadHCL(t, defaultsBlock(fmt.Sprintf("%q = %d", name, test.after), false)), s, planner.Options{})
		if got := codesAmong(p, plans.ValueUnsafe, plans.ValueRefused, plans.ValuesUnknown); got != test.code {
			t.Errorf("%+v: got %q", test, got)
		} else if got == plans.ValueUnsafe {
			mentions(t, diagnostic(t, p, got), "server.properties")
		}
	}
}

func TestConsentForADefaultCountsOnlyIfRecordsAreDeleted(t *testing.T) {
	for name, test := range map[string]struct {
		retention        string
		allows           bool
		scope            plans.Scope
		consents, unused bool
	}{
		"a cut with consent":     {retention: "1d", allows: true, consents: true},
		"a cut without consent":  {retention: "1d"},
		"a raise with consent":   {retention: "9d", allows: true, unused: true},
		"a raise":                {retention: "9d"},
		"no change with consent": {retention: "7d", allows: true, unused: true},
		"outside of the scope":   {retention: "1d", allows: true, scope: plans.Only()},
	} {
		d := loadHCL(t, defaultsBlock(fmt.Sprintf(`"log.retention.ms" = %q`, test.retention), test.allows))
		p := planner.Make(d, withPlainValues(cluster(1, 0, topic("t", on(1))), "log.retention.ms", days(7)), planner.Options{Scope: test.scope})
		noErrors(t, p)
		if consents := len(p.Values) > 0 && p.Values[0].AllowDataLoss; consents != test.consents || reports(p, "consent_unused") != test.unused {
			t.Errorf("%s: got %+v, %v, want consents = %v and reports(p, consent_unused) = %v",
				name, p.Values, codes(p), test.consents, test.unused)
		}
	}
}

// The plan covers only the defaults, so the topic cannot get a retention of its own first.
func TestADefaultCannotDeleteRecordsOfATopicThatMayDeclareItsOwn(t *testing.T) {
	for name, test := range map[string]struct {
		declare func(d *config.Desired)
		refused bool
	}{
		"undeclared":          {declare: func(*config.Desired) {}},
		"meant to inherit":    {declare: func(d *config.Desired) { d.Topics = []config.Topic{declaredTopic("t", 1, 1)} }},
		"its own retention":   {func(d *config.Desired) { d.Topics = []config.Topic{declaredTopic("t", 1, 1, "retention.ms", "-1")} }, true},
		"a block with errors": {func(d *config.Desired) { d.Broken = []string{"t"} }, true},
		"a team with errors":  {func(d *config.Desired) { d.Teams = []config.Team{{Name: "shop", Topics: []string{"t*"}, Broken: true}} }, true},
	} {
		d := loadHCL(t, defaultsBlock(`"log.retention.ms" = "1d"`, true))
		test.declare(d)
		s := withPlainValues(cluster(1, 0, topic("t", on(1))), "log.retention.ms", days(7))
		if p := planner.Make(d, s, planner.Options{Scope: plans.Only("broker_defaults")}); reports(p, plans.ValueUnsafe) != test.refused {
			t.Errorf("%s: got %v, want reports(p, plans.ValueUnsafe) = %v", name, codes(p), test.refused)
		}
	}
}

func TestADefaultMinISRCannotRiseAboveTheReplicasOfItsTopics(t *testing.T) {
	unreadable := topic("t", on(1))
	unreadable.Config = nil
	for name, test := range map[string]struct {
		live            state.Topic
		before          string
		hidden, refused bool
	}{
		"enough replicas":         {live: topic("t", on(1, 2)), before: "1"},
		"too few replicas":        {live: topic("t", on(1, 2), on(1)), before: "1", refused: true},
		"unreadable configs":      {live: unreadable, before: "1", refused: true},
		"a value of its own":      {live: withOverrides(topic("t", on(1)), "min.insync.replicas", "1"), before: "1"},
		"the default is lowered":  {live: topic("t", on(1)), before: "3"},
		"the replicas are hidden": {live: topic("t", on(1)), before: "1", hidden: true},
	} {
		d := loadHCL(t, defaultsBlock(`"min.insync.replicas" = 2`, false))
		s := withPlainValues(cluster(2, 0, test.live), "min.insync.replicas", test.before)
		d.Cluster.Hosted, s.NotOffered.Replicas = test.hidden, test.hidden
		if p := planOf(d, s); p.Errored != test.refused || reports(p, plans.ValueUnsafe) != test.refused {
			t.Errorf("%s: got %v, want Errored = %v and reports(p, plans.ValueUnsafe) = %v", name, codes(p), test.refused, test.refused)
		}
	}
}

func TestForgedValuesMustBeDeclared(t *testing.T) {
	const cut = `"log.retention.ms" = "1d"`
	s := withPlainValues(cluster(1, 0, topic("t", on(1))), "log.retention.ms", days(7), "num.io.threads", "8")
	p := planOfText(t, defaultsBlock(cut, true), s)
	for hcl, want := range map[string]string{
		defaultsBlock(cut, true):                         "",
		defaultsBlock(cut, false):                        "allows data loss in broker_defaults",
		defaultsBlock(`"log.retention.ms" = "2d"`, true): "changes log.retention.ms of broker_defaults",
		`topic "t" {}`:                                   "changes log.retention.ms of broker_defaults",
	} {
		if got := planner.Undeclared(loadHCL(t, hcl), p); got != want {
			t.Errorf("%s: %q, want %q", hcl, got, want)
		}
	}

	// A block that does not declare a number of threads leaves it as it is.
	p.Values[0].Values = []plans.ValueEdit{{StepConfig: plans.StepConfig{Name: "num.io.threads", Before: new("8")}}}
	if got := planner.Undeclared(loadHCL(t, defaultsBlock(cut, true)), p); got != "changes num.io.threads of broker_defaults" {
		t.Errorf("a forged reset: %q", got)
	}

	p.Values[0].Values = nil
	if got := planner.Undeclared(loadHCL(t, `topic "t" {}`), p); got != "allows data loss in broker_defaults" {
		t.Errorf("consent without values or a block: %q", got)
	}
}

// Topic a only inherits the new default, and b also changes itself. Topic own overrides the default.
// Topic theirs is undeclared, so policies do not judge it.
func TestPoliciesSeeWhatADefaultDoesToDeclaredTopics(t *testing.T) {
	d := loadHCL(t, defaultsBlock(`"log.retention.ms" = "1d", "num.io.threads" = 8`, true)+`
topic "a" {}
topic "b" { config = { "flush.ms" = 5 } }
topic "own" { config = { "retention.ms" = "7d" } }
policy "everything" {
  condition     = change.action == "none" && topic.config["retention.ms"] == "604800000"
  error_message = "${topic.name} ${change.action} ${change.deletes_records} ${topic.config["retention.ms"]} ${join(",", change.configs)}"
}
`)
	own := withOverrides(topic("own", on(1)), "retention.ms", days(7))
	s := withPlainValues(cluster(1, 0, topic("a", on(1)), topic("b", on(1)), own, topic("theirs", on(1))), "log.retention.ms", days(7))
	const a, b = "a update true 86400000 retention.ms", "b update true 86400000 flush.ms,retention.ms"
	p := planOf(d, s)
	if got := policyFailures(p.Diagnostics); got != a+"; "+b {
		t.Errorf("the whole plan: %s", got)
	}
	if got := policyFailures(planner.CheckPolicies(d, p, s)); got != b+"; "+a {
		t.Errorf("the saved plan: %s", got)
	}
	p = planner.Make(d, s, planner.Options{Scope: plans.Only("broker_defaults")})
	if got := policyFailures(p.Diagnostics); got != a+"; b update true 86400000 retention.ms" {
		t.Errorf("a plan of the defaults alone: %s", got)
	}
}

func TestPoliciesSeeATopicsOwnLossBesideAHarmlessDefault(t *testing.T) {
	const rest = `
policy "keep records" {
  condition     = !change.deletes_records
  error_message = topic.name
}
topic "a" {}
topic "b" { config = { "retention.ms" = "1d" } }`
	s := withPlainValues(cluster(1, 0, topic("a", on(1)), topic("b", on(1))))
	if got := policyFailures(planOfText(t, defaultsBlock(`"log.segment.bytes" = 5000000`, false)+rest, s).Diagnostics); got != "b" {
		t.Errorf("the policy fails for %q", got)
	}
}

// A merge keeps an empty block for each quota that its commit has removed.
func TestTheQuotaOfAnAbsentPrincipalIsRemovedOnce(t *testing.T) {
	d := loadHCL(t, `absent_principal "User:b" {}`)
	d.Values = []config.ValueBlock{{Entity: quotaOf("User:b")}}
	p := merged(d, withPlainValues(cluster(1, 0)), plans.AbsentKey("User:b"), plans.ValueKey(quotaOf("User:b"), "producer_byte_rate"))
	if got, want := changedValues(p), "quota.User:b producer_byte_rate=null"; got != want {
		t.Errorf("got %+v, want %q", got, want)
	}
}

func TestOnlyAPrincipalThatLosesAQuotaIsSaidToKeepItsPassword(t *testing.T) {
	for principal, warns := range map[string]bool{"User:b": true, "User:c": false} {
		p := planOfText(t, fmt.Sprintf("absent_principal %q {}", principal), withPlainValues(cluster(1, 0)))
		if reports(p, "password_stays") != warns {
			t.Errorf("%s: got %v, want reports(p, password_stays) = %v", principal, codes(p), warns)
		}
	}
}

func TestANewQuotaThatAnUndeclaredOneHidesGetsAWarning(t *testing.T) {
	s := withPlainValues(cluster(1, 0))
	withAnyClient := state.QuotaEntity{state.QuotaPrincipal: new("c"), state.QuotaClientID: nil}
	s.Values[state.Quotas.Block].Entities[withAnyClient.String()] = map[string]string{"producer_byte_rate": "1000"}
	diagnostic(t, planOfText(t, `quota "User:c" { producer_byte_rate = 5000 }`, s), "quota_hidden")

	// Quotas that the plan removes hide nothing.
	s.Values[state.Quotas.Block].Entities["User:c"] = map[string]string{"producer_byte_rate": "5000"}
	if p := planOfText(t, "absent_principal \"User:c\" {}\nquota \"User:d\" { producer_byte_rate = 5000 }", s); reports(p, "quota_hidden") {
		t.Errorf("got %v, want reports(p, quota_hidden) = false", codes(p))
	}
}

// Topic hidden cannot be described, so a policy cannot judge it. A number of threads is not a topic config.
func TestPoliciesSeeOnlyTopicConfigsOfTopicsThatCanBeRead(t *testing.T) {
	d := loadHCL(t, defaultsBlock(`"log.retention.ms" = "9d", "num.io.threads" = 8`, false)+`
topic "hidden" {}
topic "seen" {}
policy "everything" {
  condition     = change.action == "none"
  error_message = "${topic.name} ${topic.config["retention.ms"]} ${contains(keys(topic.config), "")}"
}`)
	s := withPlainValues(cluster(1, 0, topic("seen", on(1))), "log.retention.ms", days(7))
	s.AddUnread(state.Unread{What: state.PartTopic, Name: "hidden"})
	p := planner.Make(d, s, planner.Options{Scope: plans.Only("broker_defaults")})
	for _, got := range []string{policyFailures(p.Diagnostics), policyFailures(planner.CheckPolicies(d, p, s))} {
		if got != "seen "+days(9)+" false" {
			t.Errorf("got %+v, want %q", got, "seen "+days(9)+" false")
		}
	}
}

func TestPoliciesSeeEachEditOfAValue(t *testing.T) {
	p := planOfText(t, `
quota "User:b" { producer_byte_rate = 5000 }
policy "everything" {
  condition     = plan.values_changed == 0
  error_message = join("; ", [for e in plan.edits : "${e.address} ${e.field} ${e.item} ${e.before} ${e.after}"])
}`, withPlainValues(cluster(1, 0)))
	if got := policyFailures(p.Diagnostics); got != "quota.User:b value producer_byte_rate 3000 5000" {
		t.Errorf("the policy sees %q", got)
	}
}

// Both topics inherit a lower minimum, and one also grows. That the policy has failed before is no
// risk of the saved plan.
func TestPoliciesOfASavedPlanSeeTheSameAsThoseOfANewOne(t *testing.T) {
	d := loadHCL(t, defaultsBlock(`"min.insync.replicas" = 1`, false)+`
topic "grown" { partitions = 2 }
topic "heir" { keyed = true }
policy "everything" {
  condition     = false
  error_message = "${topic.name} ${topic.keyed} ${change.partitions_before} ${join(",", change.risks)}"
}`)
	s := withPlainValues(cluster(3, 0, topic("grown", on(1, 2, 3)), topic("heir", on(1, 2, 3))), state.MinISRConfig, "2")
	for _, live := range s.Topics {
		live.Config[state.MinISRConfig] = state.ConfigValue{Value: "2", Source: state.SourceCluster}
	}
	p := planOf(d, s)
	for _, got := range []string{policyFailures(p.Diagnostics), policyFailures(planner.CheckPolicies(d, p, s))} {
		if want := "grown false 1 keys_remapped,min_isr_lowered; heir true 1 min_isr_lowered"; got != want {
			t.Errorf("got %+v, want %q", got, want)
		}
	}
}

func TestAChangeOfValuesPointsToTheBlockThatAsksForIt(t *testing.T) {
	p := planOfText(t, "quota \"User:a\" { producer_byte_rate = 5000 }\nabsent_principal \"User:b\" {}", withPlainValues(cluster(1, 0)))
	if len(p.Values) != 2 {
		t.Fatalf("got %+v, want len(Values) = 2", changedValues(p))
	}
	if declared := p.Values[0]; declared.Source.Line != 1 || declared.Cause != "" {
		t.Errorf("got %+v, want declared.Source.Line = 1 and an empty declared.Cause", declared)
	}
	if removed := p.Values[1]; removed.Source.Line != 2 || removed.Cause != "principal.User:b" {
		t.Errorf("got %+v, want removed.Source.Line = 2 and removed.Cause = %q", removed, "principal.User:b")
	}
}

func TestNewPartitionsOfAHostedTopicHaveEnoughReplicasForADefaultMinISR(t *testing.T) {
	const hcl = "cluster \"lab\" { place_replicas = false }\ntopic \"t\" { partitions = 2 }\n"
	s := withPlainValues(cluster(3, 0, topic("t", on(1, 2, 3))), state.MinISRConfig, "1")
	noErrors(t, planOfText(t, hcl+defaultsBlock(`"min.insync.replicas" = 2`, false), s))
}

func TestADefaultMinISRCannotRiseWhileTopicsAreHidden(t *testing.T) {
	for _, unread := range []state.Unread{{What: state.PartTopic, Name: "secret"}, {What: state.PartTopicList}} {
		s := withPlainValues(cluster(2, 0, topic("t", on(1, 2))), state.MinISRConfig, "1")
		s.AddUnread(unread)
		mentions(t, diagnostic(t, planOfText(t, defaultsBlock(`"min.insync.replicas" = 2`, false), s), plans.ValueUnsafe), "cannot be checked")
	}
}

func TestADefaultBelowALocalRetentionIsNamed(t *testing.T) {
	tiered := withOverrides(topic("t", on(1)), state.RemoteStorage, "true", state.LocalRetentionMs, days(2))
	s := withPlainValues(cluster(2, 0, tiered), "log.retention.ms", days(7))
	const problem = "local.retention.ms is above retention.ms"
	mentions(t, diagnostic(t, planOfText(t, defaultsBlock(`"log.retention.ms" = "1d"`, true), s), "default_conflict"), problem)

	s.Topics[0].Config[state.RetentionMs] = state.ConfigValue{Value: days(1), Source: state.SourceCluster}
	drain := planOfText(t, "unmanaged { replicas = \"drain\" }\nbroker \"1\" { drain = true }", s)
	mentions(t, diagnostic(t, drain, "default_conflict"), problem)
}

func TestALimitThatHitsBallastIsNamed(t *testing.T) {
	quota := func(selector, limit string) string { return fmt.Sprintf("quota \"q\" {\n%s\n%s\n}\n", selector, limit) }
	const tiny = "request_percentage = 0.01"
	for hcl, want := range map[string]bool{
		quota(`principal = "*"`, tiny):                                                      true,
		quota(`client_id = "*"`, tiny):                                                      true,
		quota(`client_id = "ballast"`, tiny):                                                true,
		quota(`principal = "User:deploy"`, tiny):                                            true,
		quota(`ip = "*"`, "connection_creation_rate = 1"):                                   true,
		quota(`principal = "User:app"`, tiny):                                               false,
		quota(`principal = "*"`, "request_percentage = 50"):                                 false,
		quota(`principal = "*"`, tiny) + `quota "User:deploy" { request_percentage = 200 }`: false,
		defaultsBlock(`"max.connections.per.ip" = 1`, false):                                true,
		defaultsBlock(`"max.connections.per.ip" = 500`, false):                              false,
	} {
		s := withPlainValues(cluster(1, 0))
		s.Access = &state.Access{Authorizer: true, Reader: []string{"User:deploy"}}
		if p := planOfText(t, hcl, s); reports(p, "limits_ballast") != want {
			t.Errorf("%s\ngives %v, want limits_ballast: %t", hcl, codes(p), want)
		}
	}
}
