package merge

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"ballast/apply/journal"
	"ballast/config"
	"ballast/config/diag"
	"ballast/plans"
	"ballast/state"
)

func load(t *testing.T, hcl string) *config.Desired {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "main.hcl"), []byte(hcl), 0o644); err != nil {
		t.Fatal(err)
	}
	loaded := config.Load(dir, config.Options{})
	if diag.HasErrors(loaded.Diagnostics) {
		t.Fatalf("%s: %+v", hcl, loaded.Diagnostics)
	}
	return loaded.Desired
}

// cluster has the topic a with one partition of 2 replicas, and with a segment.ms unless that is "".
func cluster(segment string) *state.Snapshot {
	a := state.Topic{Name: "a", Config: map[string]state.ConfigValue{}, Partitions: []state.Partition{{Replicas: []state.BrokerID{1, 2}}}}
	if segment != "" {
		a.Config["segment.ms"] = state.ConfigValue{Value: segment, Source: state.SourceTopic}
	}
	return &state.Snapshot{Topics: []state.Topic{a}, Access: &state.Access{Authorizer: true}}
}

func words(keys []plans.Key) string {
	var all []string
	for _, key := range keys {
		all = append(all, strings.TrimSpace(fmt.Sprintf("%s %s %s", key.Address, key.Field, key.Item)))
	}
	return strings.Join(all, ", ")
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
		{"", `broker "2" {}`, "balance balance"},
		{`broker "2" {}`, `broker "2" { drain = true }`, "broker.2 drain"},
		{`broker "2" {}`, `broker "2" { weight = 2 }`, "balance balance"},
		{`broker "2" { leaders = false }`, "", "balance balance, broker.2 leaders"},
		{logDir, logDir + `unmanaged { replicas = "drain" }`, "balance balance, broker.1 drain, broker.2 drain /a"},
		{"", `unmanaged { expected = ["x"] }`, ""},
		{"", `apply { throttle = "1MB/s" }`, "apply throttle"},
		{grant, grant + `team "t" { topics = ["b"] }`, ""},
		{grant, "", `principal.User:app acl Read on topic "b"`},
		{inClass + `broker_class "fast" { brokers = [2] }`, inClass + `broker_class "fast" { brokers = [3] }`, "topic.d replicas"},
		{
			"", "defaults \"apps\" {\n topics = [\"a*\"]\n undeclared = true\n replication_factor = 2\n}",
			"topic.a leaders, topic.a replicas, topic.a replication_factor",
		},
	} {
		base, head := declare(load(t, common+test.base), cluster("")), declare(load(t, common+test.head), cluster(""))
		if got := words(diff(base, head)); got != test.want {
			t.Errorf("from %q to %q: got %q, want %q", test.base, test.head, got, test.want)
		}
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
	// Each commit has a run. The runs before the last one write, but end before they close the key.
	for name, test := range map[string]struct {
		commits, live []string // live has the value at each run
		want          string
	}{
		"it is as expected":           {[]string{"1", "2"}, []string{"1"}, "writes"},
		"it is the target":            {[]string{"1", "2"}, []string{"2"}, "closes"},
		"it was changed by hand":      {[]string{"1", "2"}, []string{"3"}, "conflicts"},
		"it is new":                   {[]string{unset, "2"}, []string{unset}, "writes"},
		"it is new, but set by hand":  {[]string{unset, "2"}, []string{"3"}, "conflicts"},
		"its topic is new":            {[]string{undeclared, "2"}, []string{"3"}, "writes"},
		"it is removed":               {[]string{"1", unset}, []string{"1"}, "writes"},
		"its topic is removed":        {[]string{"1", undeclared}, []string{"1"}, "closes"},
		"a write was lost":            {[]string{"1", "2", "3"}, []string{"1", "1"}, "writes"},
		"an answer was lost":          {[]string{"1", "2", "3"}, []string{"1", "2"}, "writes"},
		"a revert after a lost one":   {[]string{"1", "2", "1"}, []string{"1", "2"}, "writes"},
		"a later run":                 {[]string{"1", "2", "2"}, []string{"1", "1"}, "writes"},
		"a change by hand meanwhile":  {[]string{undeclared, "2", "2"}, []string{"1", "3"}, "conflicts"},
		"a conflict is not repeated":  {[]string{"1", "2", "2"}, []string{"3", "1"}, "closes"},
		"a closed key is not written": {[]string{"1", "2", "2"}, []string{"2", "1"}, "closes"},
	} {
		key := plans.TopicKey("a", plans.FieldConfig, "segment.ms")
		d := &Decision{Cursor: journal.Cursor{Commit: "0"}}
		for i, live := range test.live {
			m := &Merge{Head: strconv.Itoa(i + 1), Cursor: d.Cursor, Live: cluster(live)}
			m.ConfigurationAt = func(commit string) (*config.Desired, error) {
				n, err := strconv.Atoi(commit)
				return load(t, declaration(test.commits[n])), err
			}
			var err error
			if d, err = m.Decide(func(_ *config.Desired, scope plans.Scope) *plans.Plan { return &plans.Plan{Scope: scope} }); err != nil {
				t.Fatal(err)
			}
		}
		got := "closes"
		if d.Plan.Scope.HasKey(key) {
			got = "writes"
		} else if len(d.Conflicts) > 0 {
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
	m := &Merge{Head: "head", Cursor: journal.Cursor{Commit: "base"}, Live: live}
	m.ConfigurationAt = func(commit string) (*config.Desired, error) { return load(t, commits[commit]), nil }
	d, err := m.Decide(func(_ *config.Desired, scope plans.Scope) *plans.Plan {
		if scope.HasKey(grant) {
			return &plans.Plan{Errored: true, Diagnostics: []diag.Diagnostic{{Severity: diag.SeverityError, Summary: "No"}}}
		}
		return &plans.Plan{Scope: scope}
	})
	if err != nil || len(d.Plan.Scope.Keys) > 0 || len(d.Waiting) != 2 {
		t.Errorf("got %+v, %v", d, err)
	}
}

// A policy about the whole plan names no topic, so only a search finds the keys that fail it.
func TestTheErrorsOfATeamUseUpOnlyItsShareOfTheSearch(t *testing.T) {
	const teams = "team \"one\" { topics = [\"one*\"] }\nteam \"two\" { topics = [\"two*\"] }\n"
	commits := map[string]string{"base": teams, "head": teams + `topic "two" {}`}
	for i := range 200 {
		commits["head"] += fmt.Sprintf("\ntopic \"one%d\" {}", i)
	}
	m := &Merge{Head: "head", Cursor: journal.Cursor{Commit: "base"}, Live: cluster("")}
	m.ConfigurationAt = func(commit string) (*config.Desired, error) { return load(t, commits[commit]), nil }
	made := 0
	d, err := m.Decide(func(_ *config.Desired, scope plans.Scope) *plans.Plan {
		if made++; strings.Contains(fmt.Sprint(scope.Addresses), "one") {
			return &plans.Plan{Errored: true, Diagnostics: []diag.Diagnostic{{Severity: diag.SeverityError, Summary: "No"}}}
		}
		return &plans.Plan{Scope: scope}
	})
	if err != nil || !d.Plan.Scope.Has("topic.two") || len(d.Waiting) != 200 || made > maxPlans+3 {
		t.Errorf("after %d plans, the scope is %v and %d keys wait: %v", made, d.Plan.Scope.Addresses, len(d.Waiting), err)
	}
}

func TestARequestWithoutAnAnswerIsRepeatedOnlyAtOnce(t *testing.T) {
	commits := map[string]string{"base": `topic "a" {}`, "head": `topic "a" { config = { "segment.ms" = 2 } }`}
	sent := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	key := journal.OpenKey{
		Key: plans.TopicKey("a", plans.FieldConfig, "segment.ms"), Since: "base", Expected: []string{plans.Absent}, Sent: []journal.Sent{{At: sent}},
	}
	for after, repeats := range map[time.Duration]bool{time.Minute: true, time.Hour: false} {
		m := &Merge{Head: "head", Cursor: journal.Cursor{Commit: "head", Open: []journal.OpenKey{key}}, Live: cluster(""), Now: sent.Add(after)}
		m.ConfigurationAt = func(commit string) (*config.Desired, error) { return load(t, commits[commit]), nil }
		d, err := m.Decide(func(_ *config.Desired, scope plans.Scope) *plans.Plan { return &plans.Plan{Scope: scope} })
		if err != nil || d.Plan.Scope.HasKey(key.Key) != repeats || (len(d.Own().Conflicts) == 0) != repeats {
			t.Errorf("after %s: got %+v, %v", after, d, err)
		}
	}
}

func TestAGrantThatFailsStopsNoOtherTeamOfItsPrincipal(t *testing.T) {
	const teams = "team \"one\" { topics = [\"one*\"] }\nteam \"two\" { topics = [\"two*\"] }\n"
	commits := map[string]string{"base": teams, "head": teams + `principal "User:app" { reads = ["one", "two"] }`}
	grants := load(t, commits["head"]).Principals[0].ACLs
	m := &Merge{Head: "head", Cursor: journal.Cursor{Commit: "base"}, Live: cluster("")}
	m.ConfigurationAt = func(commit string) (*config.Desired, error) { return load(t, commits[commit]), nil }
	d, err := m.Decide(func(_ *config.Desired, scope plans.Scope) *plans.Plan {
		if scope.HasKey(plans.ACLKey(grants[0])) {
			return &plans.Plan{Errored: true, Diagnostics: []diag.Diagnostic{{Severity: diag.SeverityError, Summary: "No"}}}
		}
		return &plans.Plan{Scope: scope}
	})
	if err != nil || !d.Plan.Scope.HasKey(plans.ACLKey(grants[1])) || len(d.Waiting) != 1 {
		t.Errorf("got %+v, %v", d, err)
	}
}
