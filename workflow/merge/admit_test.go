package merge

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"ballast/apply/journal"
	"ballast/config"
	"ballast/config/diag"
	"ballast/planner/plans"
	"ballast/state"
)

func errorAt(address, summary string) diag.Diagnostic {
	return diag.Diagnostic{Severity: diag.SeverityError, Address: address, Summary: summary}
}

// plannerRefusing returns a Planner that reports an error at address if formatKeys of the scope's
// keys contains word.
func plannerRefusing(address, word string) Planner {
	return func(_ *config.Desired, scope plans.Scope) *plans.Plan {
		if strings.Contains(formatKeys(scope.Keys), word) {
			return &plans.Plan{Scope: scope, Errored: true, Diagnostics: []diag.Diagnostic{errorAt(address, "No "+word)}}
		}
		return &plans.Plan{Scope: scope}
	}
}

// countingPlanner wraps a Planner, and adds 1 to *made for each plan.
func countingPlanner(made *int, makePlan Planner) Planner {
	return func(d *config.Desired, scope plans.Scope) *plans.Plan {
		*made++
		return makePlan(d, scope)
	}
}

// unitOf returns a unit that writes a single config of a team's topic.
func unitOf(team, topic, name string) *unit {
	key := plans.TopicKey(topic, plans.FieldConfig, name)
	return &unit{address: key.Address, team: team, keys: []plans.Key{key}, changes: []*change{{verdict: writes}}}
}

// refuseBadConfigs is a Planner that reports an error at the topic of each config whose name starts
// with "bad".
func refuseBadConfigs(_ *config.Desired, scope plans.Scope) *plans.Plan {
	p := &plans.Plan{Scope: scope}
	for _, key := range scope.Keys {
		if strings.HasPrefix(key.Item, "bad") {
			p.Errored, p.Diagnostics = true, append(p.Diagnostics, errorAt(string(key.Address), key.Item))
		}
	}
	return p
}

func TestWhichConfigsGovernRetention(t *testing.T) {
	for name, want := range map[string]bool{
		"cleanup.policy": true, "remote.storage.enable": true, "retention.ms": true, "local.retention.bytes": true,
		"min.compaction.lag.ms": true, "remote.log.delete.on.disable": true, "retention.local.target.ms": true, "segment.ms": false,
	} {
		expectEqual(t, name, state.IsRetentionKey(name), want)
	}
}

func TestANewTopicIsCreatedWholeOrNotAtAll(t *testing.T) {
	d := decide(t, "", withSegment(2), &state.Snapshot{}, plannerRefusing("topic.a", "segment.ms"))
	expectEqual(t, "the outcome", outcome(d), `Pending: topic "a": No segment.ms.`)
}

func TestTheKeysOfABrokerWaitOneByOne(t *testing.T) {
	d := decide(t, "", "broker \"1\" {\n drain = true\n leaders = false\n}", cluster(""), plannerRefusing("broker.1", "drain"))
	expectEqual(t, "the keys", formatKeys(d.Plan.Scope.Keys), "broker.1 leaders")
}

func TestARetentionDoesNotWaitForThatOfAnotherMerge(t *testing.T) {
	const base = `topic "a" { config = { "retention.ms" = 1000 } }`
	const head = `topic "a" { config = { "retention.ms" = 1000, "retention.bytes" = 1000 } }`
	earlier := journal.OpenChange{Key: plans.TopicKey("a", plans.FieldConfig, state.RetentionMs), Since: `topic "a" {}`}
	d := decide(t, base, head, cluster(""), plannerRefusing("topic.a", "retention.ms"), earlier)
	expectEqual(t, "the keys", formatKeys(d.Plan.Scope.Keys), "topic.a config retention.bytes")
}

func TestARefusedGrantOfATeamStopsNoOtherRevocation(t *testing.T) {
	const team = "team \"one\" { topics = [\"one*\"] }\n"
	d := decide(t, team+`principal "User:app" { reads = ["a"] }`, team+`principal "User:app" { reads = ["one"] }`, clusterAllowing(t, "Read"), plannerRefusing("", "one"))
	expectEqual(t, "the keys", formatKeys(d.Plan.Scope.Keys), `principal.User:app acl Read on topic "a"`)
}

func TestTheACLsOfEachTeamWaitAlone(t *testing.T) {
	const teams = "team \"one\" { topics = [\"one*\"] }\nteam \"two\" { topics = [\"two*\"] }\n"
	d := decide(t, teams, teams+`principal "User:app" { reads = ["a", "one", "two"] }`, clusterAllowing(t, "Read"), plannerRefusing("", "one"))
	expectEqual(t, "the keys", formatKeys(d.Plan.Scope.Keys), `principal.User:app acl Read on topic "two"`)
	if address := plans.AccessAddress(config.Grantee{Principal: "User:app", Team: "two"}); !d.Plan.Scope.Has(address) {
		t.Errorf("the scope lacks %s: %v", address, d.Plan.Scope.Addresses)
	}
}

func TestKeysOfThisRunGetALimitFirst(t *testing.T) {
	const old = "broker \"1\" { drain = true }\n"
	onlyOne := func(_ *config.Desired, scope plans.Scope) *plans.Plan {
		if len(scope.Keys) > 1 {
			return &plans.Plan{Errored: true, Diagnostics: []diag.Diagnostic{errorAt("", "Too much")}}
		}
		return &plans.Plan{Scope: scope}
	}
	d := decide(t, old, old+`broker "2" { drain = true }`, cluster(""), onlyOne, journal.OpenChange{Key: plans.BrokerKey(1, plans.FieldDrain, "")})
	expectEqual(t, "the outcome", outcome(d), "broker.2 drain\nPending: broker 1: drain: Too much.")
}

func TestAStoppedDrainIsPlannedAsDrainFalse(t *testing.T) {
	const others = "broker \"1\" { weight = 2 }\nbroker \"3\" { drain = true }\n"
	for head, weight := range map[string]int{"": 1, `broker "2" { weight = 5 }`: 5} {
		var got []string
		decide(t, `broker "2" { drain = true }`, others+head, cluster(""), func(d *config.Desired, scope plans.Scope) *plans.Plan {
			for _, b := range d.Brokers {
				got = append(got, fmt.Sprint(b.ID, b.Weight, b.Undrain))
			}
			return acceptAll(d, scope)
		})
		expectEqual(t, head, got, []string{"1 2 false", fmt.Sprint(2, weight, true), "3 1 false"})
	}
}

func TestADrainThatReachesMoreTopicsIsNotStopped(t *testing.T) {
	const drain = "broker \"1\" { drain = true }\n"
	d := decide(t, drain+`unmanaged { replicas = "keep" }`, drain, cluster(""), func(d *config.Desired, scope plans.Scope) *plans.Plan {
		expectEqual(t, "stopped", d.Brokers[0].Undrain, false)
		return acceptAll(d, scope)
	})
	expectEqual(t, "the keys", formatKeys(d.Plan.Scope.Keys), "broker.1 drain")
	expectEqual(t, "expected", d.Cursor.Open[0].Expected, nil)
}

func TestOnlyAPlanSeesTheBytesThatAreLeft(t *testing.T) {
	head := load(t, `balance { max_copy = 100 }`)
	changes := []*change{{OpenChange: journal.OpenChange{Key: plans.BalanceKey, CopiedBytes: 30}}, {OpenChange: journal.OpenChange{Key: segmentKey, CopiedBytes: 5}}}
	expectEqual(t, "left", *desiredFor(changes, head).Balance.MaxCopy, 70)
	expectEqual(t, "declared", *head.Balance.MaxCopy, 100)
	for _, unlimited := range []*config.Desired{{}, {Balance: &config.ClusterBalance{}}} {
		expectEqual(t, "without a limit", desiredFor(changes, unlimited), unlimited)
	}
}

func TestAnErrorOfNoKeyDecidesNothing(t *testing.T) {
	for head, want := range map[string]int{"": 1, `broker "1" { drain = true }` + "\n" + `topic "b" {}`: 2} {
		made := 0
		d := decide(t, "", head, cluster(""), countingPlanner(&made, plannerRefusing("", "")))
		if expectEqual(t, head, d, &Decision{Plan: d.Plan}); !d.Plan.Errored || made != want {
			t.Errorf("%s: after %d plans: %+v; want a plan with errors after %d", head, made, d.Plan, want)
		}
	}
}

func TestTheSearchForTheKeysThatFail(t *testing.T) {
	needsSecond := func(d *config.Desired, scope plans.Scope) *plans.Plan {
		if keys := formatKeys(scope.Keys); strings.Contains(keys, "first") && !strings.Contains(keys, "second") {
			return plannerRefusing("topic.a", "first")(d, scope)
		}
		return refuseBadConfigs(d, scope)
	}
	for name, test := range map[string]struct {
		// units lists the units, each written as team/topic/config.
		units    string
		makePlan Planner
		// reasons lists why each unit waits, with "-" for a unit that is admitted.
		reasons string
		plans   int
	}{
		"none fails":                 {"/a/x /b/x", refuseBadConfigs, "-, -", 1},
		"all are named":              {"/a/bad1 /b/bad2", refuseBadConfigs, "bad1, bad2", 2},
		"some are named":             {"/a/bad1 /b/x /c/bad2 /d/x", refuseBadConfigs, "bad1, -, bad2, -", 4},
		"a topic has a good key":     {"/a/bad /a/x", refuseBadConfigs, "bad, -", 5},
		"a key needs a later one":    {"/a/first /a/bad /a/second", needsSecond, "-, bad, -", 9},
		"none is named":              {"/a/x /b/x /c/x /d/bad", plannerRefusing("", "bad"), "-, -, -, No bad", 6},
		"another address is named":   {"/a/x /b/bad", plannerRefusing("broker.1", "bad"), "-, No bad", 4},
		"a good team takes one plan": {"1/a/x 1/b/x 1/c/x 2/d/bad", plannerRefusing("", "bad"), "-, -, -, No bad", 4},
		"teams are searched as such": {"1/a/x 2/b/bad 1/c/x 3/d/x", plannerRefusing("", "bad"), "-, No bad, -, -", 6},
	} {
		var units []*unit
		for text := range strings.FieldsSeq(test.units) {
			parts := strings.Split(text, "/")
			units = append(units, unitOf(parts[0], parts[1], parts[2]))
		}
		made := 0
		p := (&admission{makePlan: countingPlanner(&made, test.makePlan)}).admitAll(units)
		var reasons []string
		for _, u := range units {
			if c := u.changes[0]; c.verdict == writes && p.Scope.HasKey(u.keys[0]) {
				reasons = append(reasons, "-")
			} else if c.verdict == waits && !p.Scope.HasKey(u.keys[0]) {
				reasons = append(reasons, c.Reason)
			}
		}
		if got := strings.Join(reasons, ", "); got != test.reasons || made != test.plans {
			t.Errorf("%s: got %q after %d plans, want %q after %d", name, got, made, test.reasons, test.plans)
		}
	}
}

func TestTheSearchEndsAfterSomeFailedPlans(t *testing.T) {
	units := []*unit{unitOf("one", "a", "x"), unitOf("two", "b", "x")}
	for i := range 2 * maxPlans {
		units = append(units, unitOf("one", "a", fmt.Sprint("bad", i)))
	}
	made := 0
	p := (&admission{makePlan: countingPlanner(&made, refuseBadConfigs)}).admitAll(units)
	expectEqual(t, "the keys", formatKeys(p.Scope.Keys), "topic.a config x, topic.b config x")
	// The three extra plans are one without keys and one for each of the two good keys.
	expectEqual(t, "plans", made, maxPlans+3)
	expectEqual(t, "the first reason", units[2].changes[0].Reason, "bad0")
	expectEqual(t, "the last reason", units[len(units)-1].changes[0].Reason, "too many other changes have errors")
}

func TestTheFirstErrorOfAnAddressIsItsObjection(t *testing.T) {
	p := &plans.Plan{Diagnostics: []diag.Diagnostic{
		{Severity: diag.SeverityWarning, Address: "topic.b", Summary: "Careful"},
		{Severity: diag.SeverityError, Address: "topic.a", Summary: "First.", Detail: "Mend it.\n"},
		errorAt("topic.a", "Second"),
	}}
	expectEqual(t, "objections", (&admission{}).errorsOf(p), map[plans.Address]string{"topic.a": "First. Mend it"})
}

func TestALossNeedsConsentAndTheDeclaredRetention(t *testing.T) {
	const byHand = "it deletes records, and retention.bytes is %s, not as declared"
	for name, test := range map[string]struct {
		block string
		// live names a config that the live topic has set to 5.
		live      string
		noConsent bool
		want      string
	}{
		"without consent":            {noConsent: true, want: `it deletes records, and the topic's block does not have allow_data_loss = { "retention.ms" = null }`},
		"with consent":               {block: `config = { "retention.ms" = 1000 }`, live: "retention.ms"},
		"another limit is the same":  {block: `config = { "retention.bytes" = 5 }`, live: "retention.bytes"},
		"another limit differs":      {block: `config = { "retention.bytes" = 6 }`, live: "retention.bytes", want: fmt.Sprintf(byHand, "5 B")},
		"another limit is missing":   {block: `config = { "retention.bytes" = 6 }`, want: fmt.Sprintf(byHand, "unset")},
		"another limit is set":       {live: "retention.bytes", want: fmt.Sprintf(byHand, "5 B")},
		"another limit is ignored":   {block: `ignore_config = ["retention.bytes"]`, live: "retention.bytes"},
		"an unrelated config is set": {live: "segment.ms"},
	} {
		live := cluster("")
		if test.live != "" {
			live.Topics[0].Config[test.live] = state.ConfigValue{Value: "5", Source: state.SourceTopic}
		}
		a := &admission{desired: load(t, `topic "a" { `+test.block+` }`), live: live}
		loss := plans.ConfigChange{Name: state.RetentionMs, Loss: plans.RecordLoss{{Rule: plans.LossByAge}}}
		got := a.errorsOf(&plans.Plan{Changes: []plans.Change{{Topic: "a", Config: []plans.ConfigChange{loss}, AllowDataLoss: !test.noConsent}, {Topic: "b"}}})
		want := map[plans.Address]string{}
		if test.want != "" {
			want["topic.a"] = test.want
		}
		expectEqual(t, name, got, want)
	}
}

func TestAMergeKeepsALossPendingIfAnotherRetentionWasSetByHand(t *testing.T) {
	for byHand, want := range map[string]int{"segment.bytes": 0, state.RetentionBytes: 1} {
		live := cluster("")
		live.Topics[0].Config[byHand] = state.ConfigValue{Value: "5", Source: state.SourceTopic}
		d := decide(t, `topic "a" {}`, withRetention(1), live, func(_ *config.Desired, scope plans.Scope) *plans.Plan {
			change := plans.Change{Topic: "a", AllowDataLoss: true, Config: []plans.ConfigChange{{Name: state.RetentionMs, Loss: plans.RecordLoss{{}}}}}
			return &plans.Plan{Scope: scope, Changes: slices.Repeat([]plans.Change{change}, len(scope.Keys))}
		})
		expectEqual(t, "waiting beside "+byHand, len(d.Notes.With(Pending)), want)
	}
}
