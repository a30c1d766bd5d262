package merge

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"ballast/apply/journal"
	"ballast/config"
	"ballast/config/diag"
	"ballast/planner/plans"
	"ballast/state"
)

func load(t *testing.T, hcl string) *config.Desired {
	t.Helper()
	loaded := versionOf(t, hcl, config.Part{})
	if diag.HasErrors(loaded.Diagnostics) {
		t.Fatalf("%s: got %+v, want no errors", hcl, loaded.Diagnostics)
	}
	return loaded.Desired
}

// cluster returns a snapshot with the topic "a", which has one partition of two replicas. The topic
// overrides segment.ms with segment, unless that is "".
func cluster(segment string) *state.Snapshot {
	a := state.Topic{Name: "a", Config: map[string]state.ConfigValue{}, Partitions: []state.Partition{{Replicas: []state.BrokerID{1, 2}}}}
	if segment != "" {
		a.Config["segment.ms"] = state.ConfigValue{Value: segment, Source: state.SourceTopic}
	}
	return &state.Snapshot{Topics: []state.Topic{a}, Access: &state.Access{Authorizer: true}}
}

// formatKeys formats keys for comparison, such as "topic.a config segment.ms, broker.1 drain".
func formatKeys(keys []plans.Key) string {
	var all []string
	for _, key := range keys {
		all = append(all, strings.TrimSpace(fmt.Sprintf("%s %s %s", key.Address, key.Field, key.Item)))
	}
	return strings.Join(all, ", ")
}

// acceptAll is a Planner that returns an empty plan without errors for every scope.
func acceptAll(_ *config.Desired, scope plans.Scope) *plans.Plan { return &plans.Plan{Scope: scope} }

// decide returns the decision for a merge from base to head, given the pending changes that earlier
// runs have left. Both commits are given as HCL text, as in versionOf.
func decide(t *testing.T, base, head string, live *state.Snapshot, makePlan Planner, open ...journal.OpenChange) *Decision {
	t.Helper()
	return mustDecide(t, mergeOf(t, head, journal.Cursor{Commit: base, Open: open}, live), makePlan)
}

// mergeOf returns a Merge that needs no git: it reads a commit by parsing the commit's id as HCL.
func mergeOf(t *testing.T, head string, cursor journal.Cursor, live *state.Snapshot) *Merge {
	t.Helper()
	m := &Merge{Head: versionOf(t, head, config.Part{}), Cursor: cursor, Live: live}
	m.Read = func(commit, _ string, only config.Part) (*Version, error) {
		if commit == head {
			return m.Head, nil
		}
		return versionOf(t, commit, only), nil
	}
	first, _ := m.Read(cursor.Commit, "", config.Part{})
	m.Base, _ = ReadBase(first, cursor.Applied(), m.Read)
	return m
}

func mustDecide(t *testing.T, m *Merge, makePlan Planner) *Decision {
	t.Helper()
	d, err := m.Decide(makePlan)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func declarationsOf(t *testing.T, hcl string) *declarations {
	return declare(Versions{versionOf(t, hcl, config.Part{})})
}

func TestWhichKeysDiffer(t *testing.T) {
	const common = "balance {}\nbroker \"1\" { drain = true }\ntopic \"b\" {}\ntopic \"c\" { partitions = 2 }\n"
	const inClass = "topic \"d\" {\n replicas { class = \"fast\" }\n}\n"
	const grant = "principal \"User:app\" { reads = [\"b\"] }\n"
	const logDir = "broker \"2\" {\n log_dir \"/a\" { drain = true }\n}\n"
	for _, test := range []struct{ base, head, want string }{
		{"", "# a comment", ""},
		{"", "defaults { partitions = 3 }", "topic.b partitions"},
		{"", "defaults {\n replicas { balance = \"keep\" }\n}", ""},
		{"", `broker "2" { rack = "a" }`, ""},
		{"", `broker "2" { weight = 1 }`, ""},
		{"", `broker "2" { drain = true }`, "broker.2 drain"},
		{`broker "2" { weight = 2 }`, "", "balance balance"},
		{`broker "2" { weight = 2 }`, `broker "2" { dead = true }`, "broker.2 dead"},
		{"broker \"2\" {\n weight = 2\n leaders = false\n drain = true\n}", "", "broker.2 drain, broker.2 leaders"},
		{`broker "2" { leaders = false }`, `broker "2" { leaders = true }`, "balance balance, broker.2 leaders"},
		{`broker "2" {}`, `broker "2" { drain = true }`, "broker.2 drain"},
		{`broker "2" {}`, `broker "2" { weight = 2 }`, "balance balance"},
		{`broker "2" { leaders = false }`, "", "balance balance, broker.2 leaders"},
		{logDir, logDir + `unmanaged { replicas = "keep" }`, "balance balance, broker.1 drain, broker.2 drain /a"},
		{"", `unmanaged { expected = ["x"] }`, ""},
		{"", `apply { throttle = "1MB/s" }`, "apply throttle"},
		{`broker "2" {}`, `broker "2" { disk = "1GB" }`, "balance balance"},
		{`broker "2" {}`, `broker "2" { leaders = false }`, "broker.2 leaders"},
		{`broker "2" {}`, `broker "3" {}`, ""},
		{`broker "2" {}`, `broker "2" { dead = true }`, "broker.2 dead"},
		{`broker "2" {}`, `broker "2" { drain = false }`, "broker.2 drain"},
		{`broker "2" { drain = true }`, `broker "2" { drain = false }`, "broker.2 drain"},
		{logDir, strings.Replace(logDir, "drain", "dead", 1), "broker.2 dead /a, broker.2 drain /a"},
		{"", `unmanaged { replicas = "drain" }`, ""},
		{`unmanaged { replicas = "drain" }`, "unmanaged {\n replicas = \"drain\"\n exclude = [\"x\"]\n}", "balance balance, broker.1 drain"},
		{"", "defaults {\n leaders { balance = \"keep\" }\n}", ""},
		{"", "defaults {\n leaders { balance = \"topic\" }\n}", "topic.b leaders, topic.c leaders"},
		{"", `absent_topic "d" {}`, "topic.d exists"},
		{`absent_topic "d" { max_bytes = 1 }`, `absent_topic "d" { max_bytes = 2 }`, "topic.d consent max_bytes"},
		{`absent_topic "d" { allow_remote = true }`, `absent_topic "d" { allow_unknown_size = true }`, "topic.d consent allow_remote, topic.d consent allow_unknown_size"},
		{`topic "d" {}`, `topic "d" { allow_data_loss = true }`, "topic.d consent allow_data_loss"},
		{"", `topic "d" {}`, "topic.d exists, topic.d leaders, topic.d replicas"},
		{withSegment(1), `topic "a" { ignore_config = ["segment.ms"] }`, "topic.a config segment.ms"},
		{`topic "a" { config = { "min.cleanable.dirty.ratio" = "0.5" } }`, `topic "a" { config = { "min.cleanable.dirty.ratio" = "0.50" } }`, ""},
		{`broker_class "fast" { brokers = [2] }`, `broker_class "fast" { brokers = [3] }`, ""},
		{inClass + `broker_class "fast" { racks = ["x"] }`, inClass + `broker_class "fast" { racks = ["y"] }`, "topic.d replicas"},
		{grant, grant + `team "t" { topics = ["b"] }`, ""},
		{grant, "", `principal.User:app acl Read on topic "b"`},
		{inClass + `broker_class "fast" { brokers = [2] }`, inClass + `broker_class "fast" { brokers = [3] }`, "topic.d replicas"},
		{
			"", "defaults \"apps\" {\n topics = [\"a*\"]\n undeclared = true\n replication_factor = 2\n}",
			"topic.a leaders, topic.a replicas, topic.a replication_factor",
		},
	} {
		base, head := declarationsOf(t, common+test.base), declarationsOf(t, common+test.head)
		if got := formatKeys(diff(base, head, cluster(""))); got != test.want {
			t.Errorf("from %q to %q: got %q, want %q", test.base, test.head, got, test.want)
		}
	}
}

func TestTheEndOfADrainBalancesUnlessItsBrokerOrLogDirIsRetired(t *testing.T) {
	live := cluster("")
	live.Brokers = []state.Broker{
		{ID: 1, Alive: true, LogDirs: []state.LogDir{{Path: "/a"}, {Path: "/failed", Offline: true}}},
		{ID: 2},
	}
	broker := func(id int, lines string) string { return fmt.Sprintf("broker \"%d\" {\n%s\n}\n", id, lines) }
	const drains = "drain = true"
	dirDrains := func(path string) string { return fmt.Sprintf("log_dir %q { drain = true }", path) }
	for name, test := range map[string]struct {
		base, head string
		balances   bool
	}{
		"the block is removed":           {broker(1, drains), "", true},
		"drain = false":                  {broker(1, drains), broker(1, "drain = false"), true},
		"the drain goes on":              {broker(1, drains), broker(1, drains+"\nweight = 2"), false},
		"a stopped broker":               {broker(2, drains+"\nweight = 2"), "", false},
		"drain = false, while stopped":   {broker(2, drains), broker(2, "drain = false"), true},
		"the same for a log dir":         {broker(2, dirDrains("/a")), broker(2, `log_dir "/a" { drain = false }`), true},
		"an unregistered broker":         {broker(3, drains), "", false},
		"a stopped broker, and a weight": {broker(2, drains), broker(1, "weight = 2"), true},
		"a log dir":                      {broker(1, dirDrains("/a")), "", true},
		"a log dir that dies":            {broker(1, dirDrains("/a")), broker(1, `log_dir "/a" { dead = true }`), false},
		"a log dir that was removed":     {broker(1, dirDrains("/b")), "", false},
		"a log dir that has failed":      {broker(1, dirDrains("/failed")), "", false},
		"a log dir of a stopped broker":  {broker(2, dirDrains("/a")), "", false},
	} {
		keys := diff(declarationsOf(t, "balance {}\n"+test.base), declarationsOf(t, "balance {}\n"+test.head), live)
		expectEqual(t, name, slices.Contains(keys, plans.BalanceKey), test.balances)
	}
}

func TestTheVerdictOfAConfig(t *testing.T) {
	const undeclared, unset = "-", ""
	declaration := func(value string) string {
		switch value {
		case undeclared:
			return ""
		case unset:
			return `topic "a" {}`
		}
		return `topic "a" { config = { "segment.ms" = ` + value + ` } }`
	}
	// Each commit but the first gets a run. All runs but the last one end before they record their
	// change as applied.
	for name, test := range map[string]struct {
		// live holds the cluster's value at the start of each run.
		commits, live []string
		want          string
	}{
		"it is as expected":             {[]string{"1", "2"}, []string{"1"}, "writes"},
		"it is the target":              {[]string{"1", "2"}, []string{"2"}, "closes"},
		"it was changed by hand":        {[]string{"1", "2"}, []string{"3"}, "conflicts"},
		"it is new":                     {[]string{unset, "2"}, []string{unset}, "writes"},
		"it is new, but set by hand":    {[]string{unset, "2"}, []string{"3"}, "conflicts"},
		"its topic is new":              {[]string{undeclared, "2"}, []string{unset}, "writes"},
		"its new topic has a value":     {[]string{undeclared, "2"}, []string{"3"}, "conflicts"},
		"it is the target, as 02":       {[]string{"1", "2"}, []string{"02"}, "closes"},
		"it is removed":                 {[]string{"1", unset}, []string{"1"}, "writes"},
		"its topic is removed":          {[]string{"1", undeclared}, []string{"1"}, "closes"},
		"a write was lost":              {[]string{"1", "2", "3"}, []string{"1", "1"}, "writes"},
		"an answer was lost":            {[]string{"1", "2", "3"}, []string{"1", "2"}, "writes"},
		"a revert after a lost one":     {[]string{"1", "2", "1"}, []string{"1", "2"}, "writes"},
		"a later run":                   {[]string{"1", "2", "2"}, []string{"1", "1"}, "writes"},
		"a change by hand meanwhile":    {[]string{undeclared, "2", "2"}, []string{unset, "3"}, "conflicts"},
		"a conflict is not tried again": {[]string{"1", "2", "2"}, []string{"3", "1"}, "conflicts"},
		"a conflict is resolved":        {[]string{"1", "2", "2"}, []string{"3", "2"}, "closes"},
		"a conflict is replaced":        {[]string{"1", "2", "3"}, []string{"3", "3"}, "closes"},
		"a conflict passes nothing on":  {[]string{"1", "2", "4"}, []string{"3", "1"}, "conflicts"},
		"a closed key is not written":   {[]string{"1", "2", "2"}, []string{"2", "1"}, "closes"},
	} {
		key := plans.TopicKey("a", plans.FieldConfig, "segment.ms")
		d := &Decision{Cursor: journal.Cursor{Commit: declaration(test.commits[0])}}
		for i, live := range test.live {
			d = mustDecide(t, mergeOf(t, declaration(test.commits[i+1]), d.Cursor, cluster(live)), acceptAll)
		}
		got := "closes"
		if d.Plan.Scope.HasKey(key) {
			got = "writes"
		} else if len(d.Notes.With(Conflict)) > 0 {
			got = "conflicts"
		}
		if got != test.want {
			t.Errorf("%s: the key %s, want: %s", name, got, test.want)
		}
	}
}

func TestARevocationWaitsForTheGrantThatReplacesIt(t *testing.T) {
	commits := map[string]string{"base": `principal "User:app" { reads = ["old"] }`, "head": `principal "User:app" { reads = ["new"] }`}
	live := cluster("")
	live.Access.ACLs = load(t, commits["base"]).Principals[0].ACLs
	grant := plans.ACLKey(load(t, commits["head"]).Principals[0].ACLs[0])
	m := mergeOf(t, commits["head"], journal.Cursor{Commit: commits["base"]}, live)
	d, err := m.Decide(func(_ *config.Desired, scope plans.Scope) *plans.Plan {
		if scope.HasKey(grant) {
			return &plans.Plan{Errored: true, Diagnostics: []diag.Diagnostic{{Severity: diag.SeverityError, Summary: "No"}}}
		}
		return &plans.Plan{Scope: scope}
	})
	if err != nil || len(d.Plan.Scope.Keys) > 0 || len(d.Notes.With(Pending)) != 2 {
		t.Errorf("got %+v, %v, want no error, Plan.Scope.Keys empty and len(Waiting) = 2", d, err)
	}
}

// An error of a policy about the whole plan names no topic. The keys that cause it can only be
// found by planning subsets of them.
func TestTheErrorsOfATeamUseUpOnlyItsShareOfTheSearch(t *testing.T) {
	const teams = "team \"one\" { topics = [\"one*\"] }\nteam \"two\" { topics = [\"two*\"] }\n"
	commits := map[string]string{"base": teams, "head": teams + `topic "two" {}`}
	for i := range 200 {
		commits["head"] += fmt.Sprintf("\ntopic \"one%d\" {}", i)
	}
	m := mergeOf(t, commits["head"], journal.Cursor{Commit: commits["base"]}, cluster(""))
	made := 0
	d, err := m.Decide(func(_ *config.Desired, scope plans.Scope) *plans.Plan {
		if made++; strings.Contains(fmt.Sprint(scope.Addresses), "one") {
			return &plans.Plan{Errored: true, Diagnostics: []diag.Diagnostic{{Severity: diag.SeverityError, Summary: "No"}}}
		}
		return &plans.Plan{Scope: scope}
	})
	if err != nil || !d.Plan.Scope.Has("topic.two") || len(d.Notes.With(Pending)) != 200 || made > maxPlans+3 {
		t.Errorf("after %d plans, the scope is %v and %d keys wait: %v; want at most %d plans, topic.two in the scope, and 200 waiting",
			made, d.Plan.Scope.Addresses, len(d.Notes.With(Pending)), err, maxPlans+3)
	}
}

func TestARequestWithoutAnAnswerIsRepeatedOnlyAtOnce(t *testing.T) {
	commits := map[string]string{"base": `topic "a" {}`, "head": `topic "a" { config = { "segment.ms" = 2 } }`}
	sent := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	key := journal.OpenChange{
		Key: plans.TopicKey("a", plans.FieldConfig, "segment.ms"), Since: commits["base"], Expected: []plans.OwnValue{plans.Absent}, Sent: []journal.Sent{{At: sent}},
	}
	for after, repeats := range map[time.Duration]bool{time.Minute: true, time.Hour: false} {
		m := mergeOf(t, commits["head"], journal.Cursor{Commit: commits["head"], Open: []journal.OpenChange{key}}, cluster(""))
		m.Now = sent.Add(after)
		d, err := m.Decide(acceptAll)
		if err != nil || d.Plan.Scope.HasKey(key.Key) != repeats || (len(d.Notes.With(Conflict)) == 0) != repeats || len(d.Notes.Addresses()) > 0 {
			t.Errorf("after %s: got %+v, %v", after, d, err)
		}
	}
}

func TestAGrantThatFailsStopsNoOtherTeamOfItsPrincipal(t *testing.T) {
	const teams = "team \"one\" { topics = [\"one*\"] }\nteam \"two\" { topics = [\"two*\"] }\n"
	commits := map[string]string{"base": teams, "head": teams + `principal "User:app" { reads = ["one", "two"] }`}
	grants := load(t, commits["head"]).Principals[0].ACLs
	m := mergeOf(t, commits["head"], journal.Cursor{Commit: commits["base"]}, cluster(""))
	d, err := m.Decide(func(_ *config.Desired, scope plans.Scope) *plans.Plan {
		if scope.HasKey(plans.ACLKey(grants[0])) {
			return &plans.Plan{Errored: true, Diagnostics: []diag.Diagnostic{{Severity: diag.SeverityError, Summary: "No"}}}
		}
		return &plans.Plan{Scope: scope}
	})
	if err != nil || !d.Plan.Scope.HasKey(plans.ACLKey(grants[1])) || len(d.Notes.With(Pending)) != 1 {
		t.Errorf("got %+v, %v, want no error, Plan.Scope.HasKey(plans.ACLKey(grants[1])) = true and len(Waiting) = 1", d, err)
	}
}

func TestARetentionWaitsForTheCleanupPolicyOfItsMerge(t *testing.T) {
	const head = `topic "a" { config = { "cleanup.policy" = "compact", "retention.ms" = 1000, "segment.ms" = 2 } }`
	d := decide(t, `topic "a" {}`, head, cluster(""), func(d *config.Desired, scope plans.Scope) *plans.Plan {
		if scope.HasKey(plans.TopicKey("a", plans.FieldConfig, state.CleanupPolicy)) {
			return &plans.Plan{Errored: true, Diagnostics: []diag.Diagnostic{{Severity: diag.SeverityError, Summary: "No"}}}
		}
		return acceptAll(d, scope)
	})
	if got, want := formatKeys(d.Plan.Scope.Keys), "topic.a config segment.ms"; got != want {
		t.Errorf("got %+v, want %q", got, want)
	}
}

func TestEarlierRunsUseUpTheBytesOfABalance(t *testing.T) {
	const head = `balance { max_copy = 100 }`
	for copied, want := range map[int64]int64{30: 70, 130: 0, -30: 100} {
		left := int64(-1)
		decide(t, head, head, cluster(""), func(d *config.Desired, scope plans.Scope) *plans.Plan {
			left = *d.Balance.MaxCopy
			return acceptAll(d, scope)
		}, journal.OpenChange{Key: plans.BalanceKey, CopiedBytes: copied})
		if left != want {
			t.Errorf("after %d bytes, %d are left, want %d", copied, left, want)
		}
	}
}

func TestAnACLIsRevokedUnlessItsOwnPrincipalStillImpliesIt(t *testing.T) {
	const base = "principal \"User:app\" {\n allow {\n operations = [\"Describe\"]\n resources = [\"topic:a\"]\n }\n}"
	live := cluster("")
	live.Access.ACLs = load(t, base).Principals[0].ACLs
	for reader, revokes := range map[string]bool{"User:app": false, "User:other": true} {
		d := decide(t, base, fmt.Sprintf(`principal %q { reads = ["a"] }`, reader), live, acceptAll)
		if d.Plan.Scope.HasKey(plans.ACLKey(live.Access.ACLs[0])) != revokes {
			t.Errorf("if %s reads the topic: %s", reader, formatKeys(d.Plan.Scope.Keys))
		}
	}
}

var factorKey = plans.TopicKey("a", plans.FieldReplicationFactor, "")

func withFactor(n int) string { return fmt.Sprintf(`topic "a" { replication_factor = %d }`, n) }

func TestAFactorStaysOpenUntilItsMovesHaveEnded(t *testing.T) {
	live := cluster("")
	for want, adding := range [][]state.BrokerID{nil, {2}} {
		live.Topics[0].Partitions[0].Adding = adding
		expectEqual(t, fmt.Sprint("open changes while Kafka adds ", adding), len(decide(t, withFactor(1), withFactor(2), live, acceptAll).Cursor.Open), want)
	}
}

func TestAnotherFactorAlsoReachesThePartitionsThatWereDone(t *testing.T) {
	live := cluster("")
	live.Topics[0].Partitions = append(live.Topics[0].Partitions, state.Partition{ID: 1, Replicas: []state.BrokerID{1}})
	earlier := journal.OpenChange{Key: factorKey, Since: withFactor(1), Expected: []plans.OwnValue{"1"}, Closed: []int32{0}}
	if d := decide(t, withFactor(2), withFactor(3), live, acceptAll, earlier); len(d.Notes.With(Conflict)) > 0 || !d.Plan.Scope.HasKey(factorKey) {
		t.Errorf("got %+v, want Conflicts empty and Plan.Scope.HasKey(factorKey) = true", d)
	}
}

func TestAnUnfinishedKeyStaysOpenAndFailsOnlyJobsWithoutANewCommit(t *testing.T) {
	earlier := journal.OpenChange{Key: factorKey, Since: withFactor(2), Expected: []plans.OwnValue{"2"}}
	for _, steps := range [][]plans.Step{nil, {{Kind: plans.Reassign, Topic: "a", Moves: []plans.Move{{Topic: "a", After: []state.BrokerID{1, 2, 3}}}}}} {
		for own, head := range []string{withFactor(3) + "\n# a new commit", withFactor(3)} {
			d := decide(t, withFactor(3), head, cluster(""), func(_ *config.Desired, scope plans.Scope) *plans.Plan {
				unmet := []plans.Unmet{{Key: factorKey, State: plans.Waiting, Reason: "a broker is down"}}
				return &plans.Plan{Scope: scope, Steps: steps, Unmet: unmet}
			}, earlier)
			if len(d.Notes.Own().With(Pending)) != own || len(Done(d.Cursor).Open) != 1 {
				t.Errorf("with %d steps: got %+v, want one pending change, and %d that this run waits for", len(steps), d, own)
			}
		}
	}
}

func TestAReviewFailsForALossWithoutConsent(t *testing.T) {
	for head, fails := range map[string]bool{"": true, `topic "a" {}`: true, `topic "a" { allow_data_loss = true }`: false} {
		loss := plans.KeyChange{Key: plans.TopicKey("a", plans.FieldConfig, state.RetentionMs), Loss: "old records"}
		r := &reviewer{base: declarationsOf(t, ""), head: declarationsOf(t, head), plan: &plans.Plan{Review: &plans.Review{Keys: []plans.KeyChange{loss}}}}
		if r.checkConsent(); diag.HasErrors(r.plan.Diagnostics) != fails {
			t.Errorf("with %q: %+v", head, r.plan.Diagnostics)
		}
	}
}

func TestWhichKeysAConfigurationLeavesUndeclared(t *testing.T) {
	const placesAll = "unmanaged { replicas = \"place\" }\n"
	rules := func(topic string) plans.Key { return plans.TopicKey(topic, plans.FieldReplicas, "") }
	for _, test := range []struct {
		hcl      string
		key      plans.Key
		declared bool
	}{
		{placesAll, rules("a"), true},
		{placesAll + brokenTopic, rules("a"), false},
		{placesAll + "---\n{", rules("t1"), false},
		{`topic "a" {}`, segmentKey, true},
		{`topic "a" { ignore_config = ["segment.*"] }`, segmentKey, false},
		{`topic "a" {}`, factorKey, false},
		{`topic "a" {}`, plans.TopicKey("a", plans.FieldPartitions, ""), false},
	} {
		expectEqual(t, test.hcl+": "+test.key.Words(), declarationsOf(t, test.hcl).value(test.key).isDeclared(), test.declared)
	}
}

func TestOnlyAChangedThrottleIsSet(t *testing.T) {
	const throttle = "apply { throttle = \"1MB/s\" }\n"
	expectEqual(t, "changed", decide(t, "", throttle, cluster(""), acceptAll).Throttle, new(int64(1_000_000)))
	expectEqual(t, "refused", decide(t, "", throttle, cluster(""), plannerRefusing("", "throttle")).Throttle, nil)
	expectEqual(t, "unchanged", decide(t, throttle, throttle+`topic "b" {}`, cluster(""), acceptAll).Throttle, nil)
}

func TestAConflictFailsOnlyTheRunThatOpensItsKey(t *testing.T) {
	earlier := journal.OpenChange{Key: segmentKey, Since: withSegment(1), Expected: []plans.OwnValue{`"1"`}, Started: true}
	for base, own := range map[string]bool{withSegment(1): true, withSegment(2): false} {
		d := decide(t, base, withSegment(2), cluster("3"), acceptAll, earlier)
		if len(d.Notes.With(Conflict)) != 1 || d.Notes.With(Conflict)[0].Own != own || d.Cursor.Open[0].IsPending() {
			t.Errorf("from %s: got %+v, want nothing pending, and one conflict that is this run's own: %t", base, d, own)
		}
	}
}

func TestTheNoteOfAMissingTopicIsOwnIfAnyOfItsKeysIs(t *testing.T) {
	for _, fresh := range [][]bool{{false, false}, {true, false}, {false, true}} {
		var d Decision
		for i, key := range []plans.Key{segmentKey, factorKey} {
			d.add(&change{OpenChange: journal.OpenChange{Key: key, Reason: "why"}, verdict: waits, isFromThisRun: fresh[i]}, nil, &state.Snapshot{})
		}
		expectEqual(t, fmt.Sprint(fresh), d.Notes.With(Pending), Notes{{Label: Pending, Key: existsKey, Reason: "why", Own: fresh[0] || fresh[1]}})
	}
}

func TestTheCursorAfterARun(t *testing.T) {
	waiting := journal.OpenChange{Key: existsKey, Reason: "a policy"}
	whole := journal.OpenChange{Key: segmentKey, Started: true}
	partial := journal.OpenChange{Key: factorKey, SinceDir: ".", Reason: "no room", Started: true, Partial: true, Copying: true, Awaits: []journal.Request{{}}}
	cursor := func(plan string, open ...journal.OpenChange) journal.Cursor {
		return journal.Cursor{Cluster: "prod", Commit: "head", Behind: []state.AppliedCommit{{Commit: "old"}}, Plan: plan, Open: open}
	}
	before := cursor("plan", waiting, whole, partial)

	expectEqual(t, "done", Done(before), cursor("", waiting, journal.OpenChange{Key: factorKey, SinceDir: ".", Reason: "no room"}))
	copying := journal.OpenChange{Key: factorKey, Copying: true}
	expectEqual(t, "done without a key that copies", Done(cursor("plan", copying)), cursor("", copying))
	interrupted := whole
	interrupted.Reason = "interrupted"
	expectEqual(t, "stopped", Stopped(before, "interrupted"), cursor("plan", waiting, interrupted, partial))
	after, closed := Cancelled(before)
	expectEqual(t, "cancelled", after, cursor("", waiting, journal.OpenChange{Key: segmentKey, Reason: "its run was cancelled"},
		journal.OpenChange{Key: factorKey, Cause: journal.CauseCancelled, SinceDir: ".", Reason: "somebody has cancelled its copies"}))
	expectEqual(t, "closed by cancel", closed, []plans.Key{factorKey})
	expectEqual(t, "the input", before, cursor("plan", waiting, whole, partial))
}

func TestCancelClosesOnlyTheKeysThatCopy(t *testing.T) {
	const drain = `broker "1" { drain = true }` + "\n"
	block := func(lines ...string) string { return "topic \"a\" {\n" + strings.Join(lines, "\n") + "\n}\n" }
	copyFor := func(cause plans.Address) Planner {
		return func(_ *config.Desired, scope plans.Scope) *plans.Plan {
			move := plans.Assignment{Before: []state.BrokerID{1, 2}, After: []state.BrokerID{3, 2}, Causes: []plans.Address{cause}}
			return &plans.Plan{Scope: scope, Changes: []plans.Change{{Topic: "a", Assignments: []plans.Assignment{move}}}}
		}
	}
	all := drain + block("partitions = 2", "replication_factor = 3", "leaders { brokers = [2] }")
	for _, test := range []struct {
		head  string
		cause plans.Address
		want  string
	}{
		{all, "broker.1", "broker.1 drain"},
		{all, "topic.a", "topic.a replication_factor"},
		{block("leaders {\n brokers = [3]\n required = true\n}"), "topic.a", "topic.a leaders"},
	} {
		d := decide(t, block(), test.head, cluster(""), copyFor(test.cause))
		_, closed := Cancelled(d.Cursor)
		expectEqual(t, "after one run", formatKeys(closed), test.want)
		_, closed = Cancelled(mustDecide(t, mergeOf(t, test.head+`unmanaged { replicas = "keep" }`, d.Cursor, cluster("")), acceptAll).Cursor)
		expectEqual(t, "after a run that only waits for the copy", formatKeys(closed), test.want)
	}
	started := decide(t, block(), drain+block(), cluster(""), copyFor("broker.1"))
	_, closed := Cancelled(mustDecide(t, mergeOf(t, block(), started.Cursor, cluster("")), acceptAll).Cursor)
	expectEqual(t, "the revert of a drain", closed, nil)
}

func TestARunBalancesOnlyIfThatKeyIsOpen(t *testing.T) {
	balance := versionOf(t, "balance {}", config.Part{})
	expectEqual(t, "new", SpreadsLoad(Versions{versionOf(t, "", config.Part{})}, balance, nil), true)
	expectEqual(t, "without a base", SpreadsLoad(nil, versionOf(t, "", config.Part{}), nil), true)
	for attribute, want := range map[string]bool{"drain": true, "dead": false} {
		head := versionOf(t, balance.Commit+"\nbroker \"1\" { "+attribute+" = true }", config.Part{})
		expectEqual(t, attribute, SpreadsLoad(Versions{balance}, head, nil), want)
	}
	expectEqual(t, "still open", SpreadsLoad(Versions{balance}, balance, []journal.OpenChange{{Key: plans.BalanceKey}}), true)
	expectEqual(t, "unchanged", SpreadsLoad(Versions{balance}, balance, []journal.OpenChange{{Key: segmentKey}}), false)
}

func TestTheCursorRemembersEachEarlierCommitOnce(t *testing.T) {
	expectEqual(t, "a new commit", decide(t, withSegment(1), withSegment(2), cluster("1"), acceptAll).Cursor.Earlier, []string{withSegment(1)})
	expectEqual(t, "the same commit", decide(t, withSegment(1), withSegment(1), cluster("1"), acceptAll).Cursor.Earlier, nil)
	expectEqual(t, "the first commit", decide(t, "", withSegment(1), cluster("1"), acceptAll).Cursor.Earlier, nil)
}

func TestCancelKeepsAStartedChangeThatCopiesNothing(t *testing.T) {
	for _, key := range []journal.OpenChange{{Key: factorKey, SinceDir: ".", Started: true}, {Key: factorKey}} {
		_, closed := Cancelled(journal.Cursor{Open: []journal.OpenChange{key}})
		expectEqual(t, "closed", closed, nil)
	}
	const drain = `broker "1" { drain = true }` + "\n"
	waiting := decide(t, "", drain, cluster(""), acceptAll).Cursor
	_, closed := Cancelled(mustDecide(t, mergeOf(t, drain+`unmanaged { replicas = "keep" }`, waiting, cluster("")), acceptAll).Cursor)
	expectEqual(t, "a drain that has copied nothing yet", closed, nil)
}

func TestACursorKeepsTheLatestOfItsEarlierCommits(t *testing.T) {
	d := &Decision{Cursor: journal.Cursor{Commit: "# 0"}}
	var applied []string
	for i := range maxEarlier + 2 {
		applied = append([]string{d.Cursor.Commit}, applied...)
		d = mustDecide(t, mergeOf(t, fmt.Sprint("# ", i+1), d.Cursor, cluster("")), acceptAll)
		expectEqual(t, "the earlier commits", d.Cursor.Earlier, applied[:min(len(applied), maxEarlier)])
	}
}
