package config

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"ballast/config/diag"
	"ballast/config/hclfile"
	"ballast/internal/wildcard"
	"ballast/state"
)

const twoTeams = `team "a" { topics = ["a.*"] }
team "b" { topics = ["b.*"] }
locals { shared = 2 }
`

// codesAt returns each diagnostic as CODE FILE:LINE.
func codesAt(l *Loaded) string {
	var all []string
	for _, d := range l.Diagnostics {
		all = append(all, fmt.Sprintf("%s %s:%d", d.Code, d.File, d.Line))
	}
	return strings.Join(all, ", ")
}

func TestTeamsHaveTheirOwnFoldersAndLocals(t *testing.T) {
	l := Load(write(t, "main.hcl", twoTeams,
		"teams/a/locals.hcl", `locals { n = local.shared * 3 }`,
		"teams/a/eu/topics.hcl", `topic "a.x" { partitions = local.n }`,
		"teams/b/topics.hcl", "locals { n = 1 }\ntopic \"b.x\" { partitions = local.n }\nabsent_topic \"b.old\" {}",
	), Options{})
	if len(l.Diagnostics) > 0 {
		t.Fatalf("got %+v, want Diagnostics empty", printed(t, l))
	}
	d := l.Desired
	if d.Topic("a.x").Partitions != 6 || d.Topic("b.x").Partitions != 1 || len(d.Absent) != 1 || len(d.Files) != 4 {
		t.Errorf("got %+v, want Topic(a.x).Partitions = 6, Topic(b.x).Partitions = 1, len(Absent) = 1 and len(Files) = 4", d)
	}
	if d.TeamOf("b.undeclared") != "b" || d.TeamOf("c.x") != "" {
		t.Error("a topic belongs to a team by its name")
	}
}

func TestATeamCannotReachBeyondItsTopics(t *testing.T) {
	for text, code := range map[string]string{
		`topic "b.x" {}`:                          "not_allowed_in_team",
		`topic "a.x" { name = "b.x" }`:            "not_allowed_in_team",
		`absent_topic "b.x" {}`:                   "not_allowed_in_team",
		`defaults { partitions = 9 }`:             "not_allowed_in_team",
		`defaults "all" { topics = ["*"] }`:       "not_allowed_in_team",
		`broker "1" { drain = true }`:             "not_allowed_in_team",
		`team "c" { topics = ["c.*"] }`:           "not_allowed_in_team",
		`variable "v" {}`:                         "not_allowed_in_team",
		`locals { shared = 9 }`:                   "duplicate_local",
		`topic "a.x" { partitions = local.of_b }`: "unknown_variable",
	} {
		l := Load(write(t, "main.hcl", twoTeams, "teams/a/x.hcl", "\n"+text,
			"teams/b/x.hcl", "locals { of_b = 1 }\ntopic \"b.x\" { partitions = local.shared }"), Options{})
		if got := codesAt(l); got != code+" teams/a/x.hcl:2" {
			t.Errorf("%s: got %s, want %v", text, got, code+" teams/a/x.hcl:2")
		}
		d := l.Desired
		if other := d.Topic("b.x"); other == nil || other.Partitions != 2 || len(d.Brokers)+len(d.Absent)+len(d.Patterns) > 0 {
			t.Errorf("%s has an effect: %+v", text, d)
		}
	}
}

func TestABrokenFolderStopsOnlyItsTeam(t *testing.T) {
	var cycles strings.Builder
	for i := range 1000 {
		fmt.Fprintf(&cycles, "a%d = [local, local.a%d]\n", i, 999-i)
	}
	for text, code := range map[string]string{
		`topic "a.y" {`:                        "syntax_error",
		`topic "b.y" {}`:                       "not_allowed_in_team",
		"locals { n = 1 }\nlocals { n = 2 }":   "duplicate_local",
		"locals {\n" + cycles.String() + "}":   "cycle",
		`locals { n = env("PASSWORD") }`:       "env_not_allowed",
		`locals { n = file("teams/b/x.hcl") }`: "invalid_call",
		`locals { n = setproduct(range(999), [format("%999s", "")], range(99)) }`:         "too_expensive",
		`locals { n = regexall("(.{0,999}x)|.", format("%999s%999s%999s", "", "", "")) }`: "too_expensive",
	} {
		l := Load(write(t, "main.hcl", twoTeams+"principal \"User:x\" {}",
			"teams/a/good.hcl", `topic "a.x" {}`, "teams/a/x.hcl", text,
			"teams/b/x.hcl", "locals { n = [for i in range(999) : i] }\ntopic \"b.x\" { partitions = local.n[2] }"), Options{})
		if len(l.Diagnostics) > maxTeamErrors || l.Diagnostics[0].Code != code || l.Diagnostics[0].Address != "team.a" {
			t.Fatalf("%.80s gives %.500s", text, printed(t, l))
		}
		d := l.Desired
		if !d.Teams[0].Broken || d.Teams[1].Broken || len(d.Topics) != 1 || d.Topic("b.x").Partitions != 2 || !d.Mentions("a.any") {
			t.Errorf("%.80s gives %+v, want only team a broken, its topics still mentioned, and b.x with 2 partitions", text, d)
		}
		granted := state.ACL{Principal: "User:x", Resource: state.Resource{Kind: state.OnTopic, Name: "a.x"}, Operation: state.OpRead, Host: "*"}
		if access := d.Access([]state.ACL{granted}); access[0].Broken || !access[1].Broken {
			t.Errorf("%.80s: the team's ACLs can be revoked", text)
		}
	}
}

func TestOneTeamCannotBreakTheTopicsOrPoliciesOfAnother(t *testing.T) {
	l := Load(write(t, "main.hcl", `team "a" { topics = ["x_*"] }
team "b" { topics = ["x.*"] }
policy "p" {
  condition     = length(regexall(".{0,200}z|.", lookup(topic.config, "v", ""))) == 0
  error_message = "no"
}`, "teams/a/x.hcl", `topic "x_1" {}`, "teams/b/x.hcl", `topic "x.1" {}`), Options{})
	if diag.HasErrors(l.Diagnostics) || len(l.Desired.Topics) != 2 || codesAt(l) != "topic_name_collision teams/b/x.hcl:1" {
		t.Errorf("got %+v, want no errors, len(Desired.Topics) = 2 and codesAt(l) = %q",
			printed(t, l), "topic_name_collision teams/b/x.hcl:1")
	}
	policy := l.Desired.Policies[0]
	budgets := PolicyBudgets{}
	costly := policy.Evaluate(budgets, PolicyInput{Topic: PolicyTopic{Name: "x_1", Team: "a", Config: map[string]string{"v": strings.Repeat("a", 1e6)}}})
	if other := policy.Evaluate(budgets, PolicyInput{Topic: PolicyTopic{Name: "x.1", Team: "b"}}); !diag.HasErrors(costly) || other != nil {
		t.Errorf("%v, then %v", costly, other)
	}
}

func TestTheJournalBelongsToNoTeam(t *testing.T) {
	const top = "team \"b\" { topics = [\"b*\"] }\njournal {\n backend = \"kafka\"\n topic = \"books\"\n}"
	for text, allowed := range map[string]bool{
		`principal "User:x" { owns = ["ballast-journal"] }`: false,
		`principal "User:x" { owns = ["b*"] }`:              false,
		`principal "User:x" { groups = ["books"] }`:         false,
		`absent_topic "ballast-journal" {}`:                 false,
		`principal "User:x" { owns = ["books.*", "bi*"] }`:  true,
	} {
		l := Load(write(t, "main.hcl", top, "teams/b/x.hcl", text), Options{})
		if diag.HasErrors(l.Diagnostics) == allowed || l.Desired.TeamOf("books") != "" {
			t.Errorf("%s gives %s", text, printed(t, l))
		}
	}
}

func TestInvalidTeamsAndPatterns(t *testing.T) {
	for text, code := range map[string]string{
		`team "c" { topics = ["*.dlq"] }`:  "teams_overlap",
		`team "../c" { topics = ["c.*"] }`: "invalid_name",
		`team "c" { topics = ["^c.+"] }`:   "invalid_value",
		`team "c" {}`:                      "missing_attribute",
		`team "a" { topics = ["c.*"] }`:    "duplicate_team",
		`defaults "x" {}`:                  "missing_attribute",
		`defaults { topics = ["a.*"] }`:    "invalid_block",
	} {
		if got := codesAt(load(t, twoTeams+text)); !strings.HasPrefix(got, code+" main.hcl:4") {
			t.Errorf("%s: got %s, want %q at the start of it", text, got, code+" main.hcl:4")
		}
	}
}

func TestATeamHasAtMostAThousandGlobs(t *testing.T) {
	for more, want := range map[string]string{`[]`: "", `["b"]`: "invalid_value main.hcl:1"} {
		if got := codesAt(load(t, `team "a" { topics = concat([for i in range(1000) : "a${i}"], `+more+`) }`)); got != want {
			t.Errorf("a thousand and %s give %q, want %q", more, got, want)
		}
	}
}

func TestNoFileIsSkippedSilently(t *testing.T) {
	dir := write(t, "main.hcl", twoTeams, "teams/ab/x.hcl", "", "old/x.hcl", "", ".git/x.hcl", "")
	if got, want := codesAt(Load(dir, Options{})), "file_not_read old/x.hcl:0, file_not_read teams/ab/x.hcl:0"; got != want {
		t.Errorf("got %+v, want %q", got, want)
	}
	if err := os.Symlink("../old", filepath.Join(dir, "teams/a")); err != nil {
		t.Fatal(err)
	}
	if l := Load(dir, Options{}); !l.Desired.Teams[0].Broken || !strings.Contains(printed(t, l), "symbolic link") {
		t.Errorf("got %+v, want Desired.Teams[0].Broken = true and %q in it", printed(t, l), "symbolic link")
	}
}

func TestALinkOrAttributesBreakTheirTeam(t *testing.T) {
	for name, breaks := range map[string]bool{
		"teams/a/link": true, "teams/a/sub/link.hcl": true, "teams/a/.gitattributes": true, "teams/a/sub/.GitAttributes": true,
		"teams/a/.#x.hcl": false, "teams/ab": false, "teams/.gitattributes": false, ".gitattributes": false,
	} {
		dir := write(t, "main.hcl", twoTeams, "teams/a/sub/own", "")
		err := os.WriteFile(filepath.Join(dir, name), nil, 0o644)
		if !strings.HasSuffix(name, "ttributes") {
			err = errors.Join(os.Remove(filepath.Join(dir, name)), os.Symlink("sub/own", filepath.Join(dir, name)))
		}
		if l := Load(dir, Options{}); err != nil || l.Desired.Teams[0].Broken != breaks || l.Desired.Teams[1].Broken {
			t.Errorf("%s: want no error, Desired.Teams[0].Broken = %v and Desired.Teams[1].Broken = false, got %v\n%s",
				name, breaks, err, printed(t, l))
		}
	}
}

func TestTheNameOfATeamsFileForgesNoLineOfAMessage(t *testing.T) {
	const name, valid = "teams/a/x\nDone.hcl", "topic \"a.x\" {\npartitions = 1\nreplication_factor = 1\n}\n"
	if l := Load(write(t, "main.hcl", twoTeams, name, valid), Options{}); l.Desired.Topic("a.x") == nil {
		t.Errorf("the file is not read:\n%s", printed(t, l))
	}
	for _, faulty := range []string{`topic "other" {}`, valid + valid, "topic \"a.x\" {\npartitions = 1\npartitions = 2\n}"} {
		text := printed(t, Load(write(t, "main.hcl", twoTeams, name, faulty), Options{}))
		if escaped := strings.Count(text, `x\nDone`); escaped == 0 || escaped != strings.Count(text, "Done") {
			t.Errorf("got %v, want escaped other than 0 and escaped = %v", text, strings.Count(text, "Done"))
		}
	}
}

func TestAnUnreadPartOfAFolderIsItsOnlyError(t *testing.T) {
	const local = "locals { n = 1 }"
	half := []byte("#" + strings.Repeat(" ", hclfile.MaxFileBytes/2))
	dir := write(t, "main.hcl", twoTeams, "teams/a/a.hcl", `topic "a.x" { partitions = local.n }`)
	for want, o := range map[string]Options{
		"Cannot read the folder": {Submodules: []string{"teams/a/sub/"}},
		"is too large":           {Edited: map[string][]byte{"teams/a/b.hcl": half, "teams/a/c.hcl": half, "teams/a/d.hcl": []byte(local)}},
	} {
		l := Load(dir, o)
		if len(l.Diagnostics) != 1 || !strings.Contains(l.Diagnostics[0].Summary, want) || !l.Desired.IsBrokenTeam("a") || l.Desired.IsBrokenTeam("b") {
			t.Errorf("want only %q, got\n%s", want, printed(t, l))
		}
	}
}

func TestTheLastFileCountsTowardTheSizeOfAFolder(t *testing.T) {
	half := "#" + strings.Repeat(" ", hclfile.MaxFileBytes/2)
	l := Load(write(t, "main.hcl", twoTeams, "teams/a/a.hcl", half, "teams/a/b.hcl", half), Options{})
	if len(l.Diagnostics) != 1 || l.Diagnostics[0].Code != "file_too_large" || !l.Desired.IsBrokenTeam("a") {
		t.Errorf("want only file_too_large, got\n%s", printed(t, l))
	}
}

func TestGlobsOverlapIfATextMatchesBoth(t *testing.T) {
	words := func(letters string, longest int) []string {
		all := []string{""}
		for i := 0; len(all[i]) < longest; i++ {
			for _, letter := range letters {
				all = append(all, all[i]+string(letter))
			}
		}
		return all
	}
	texts := words("ab", 5)
	globs := words("ab?*", 3)
	for _, a := range globs {
		for _, b := range globs {
			want := slices.ContainsFunc(texts, func(s string) bool { return wildcard.Match(a, s) && wildcard.Match(b, s) })
			if wildcard.Overlap(a, b) != want {
				t.Fatalf("%q and %q: want %v", a, b, want)
			}
		}
	}
}

const rulesByPattern = `
defaults {
  replication_factor = 2
  config             = { "retention.ms" = "1d", "compression.type" = "zstd" }
  replicas { racks = ["r1"] }
}
defaults "dlq" {
  topics              = ["*.dlq"]
  undeclared          = true
  partitions          = 1
  replication_factor  = 3
  min_insync_replicas = 2
  config              = { "retention.ms" = "30s", "compression.type" = null }
}
defaults "pay" {
  topics             = ["pay.*"]
  undeclared         = true
  replication_factor = 4
  config             = { "retention.ms" = 30000 }
}
unmanaged { exclude = ["fixed.*"] }
`

func TestNamedDefaultsLieBetweenDefaultsAndTopic(t *testing.T) {
	l := load(t, rulesByPattern+`
topic "plain" {}
topic "a.dlq" {}
topic "pay.own.dlq" { replication_factor = 5 }
topic "pay.dlq" {}`)
	var got []string
	for _, topic := range l.Desired.Topics {
		got = append(got, fmt.Sprint(topic.Name, " ", topic.ReplicationFactor, topic.Replicas.Racks, topic.Config))
	}
	want := []string{
		"a.dlq 3 [r1] map[min.insync.replicas:2 retention.ms:30000]",
		"pay.own.dlq 5 [r1] map[min.insync.replicas:2 retention.ms:30000]",
		"plain 2 [r1] map[compression.type:zstd retention.ms:86400000]",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	if codesAt(l) != "defaults_conflict main.hcl:18" || !slices.Equal(l.Desired.Broken, []string{"pay.dlq"}) {
		t.Errorf("got %+v, want codesAt(l) = %q and Desired.Broken = %+v",
			printed(t, l), "defaults_conflict main.hcl:18", []string{"pay.dlq"})
	}
}

func TestTheJournalFollowsNoListOfTwoBrokers(t *testing.T) {
	const text = `
journal { backend = "kafka" }
defaults { replication_factor = 3 }
defaults "all" {
  topics     = ["*"]
  undeclared = true
  replicas { brokers = %s }
}
`
	for brokers, want := range map[string]bool{"[1, 2]": false, "[1, 2, 3]": true} {
		d := loadValid(t, fmt.Sprintf(text, brokers))
		if rules, _ := d.UndeclaredRules(d.Journal.Topic); (rules != nil) != want {
			t.Errorf("brokers = %s: the journal follows the list: %v, want %v", brokers, rules != nil, want)
		}
	}
}

func TestUndeclaredTopicsTakeOnlyWhatTheirPatternStates(t *testing.T) {
	d := loadValid(t, rulesByPattern)
	rules, errs := d.UndeclaredRules("a.dlq")
	got := fmt.Sprint(rules.Partitions, rules.ReplicationFactor, rules.Replicas.Racks, rules.Config, errs)
	if want := "0 3 [] map[min.insync.replicas:2] []"; got != want {
		t.Errorf("got %+v, want %q", got, want)
	}
	for _, name := range []string{"plain", "fixed.dlq", "__internal.dlq"} {
		if rules, _ := d.UndeclaredRules(name); rules != nil {
			t.Errorf("%s has rules", name)
		}
	}
	if _, errs := d.UndeclaredRules("pay.dlq"); len(errs) != 1 {
		t.Errorf("got %v, want one error for two patterns that disagree", errs)
	}
}

func TestATopicKnowsWhichAttributesItInherits(t *testing.T) {
	d := loadValid(t, rulesByPattern+`topic "a.dlq" { replication_factor = 5 }`)
	for attribute, want := range map[string]bool{"replicas.racks": true, "partitions": true, "replication_factor": false, "keyed": false} {
		if d.IsFromDefaults(d.Topic("a.dlq"), attribute) != want {
			t.Errorf("%s: want %t", attribute, want)
		}
	}
}

func TestWhichLiveTopicsNeedNoDeclaration(t *testing.T) {
	d := loadValid(t, `unmanaged { expected = ["connect-*"] }`)
	for topic, want := range map[*state.Topic]bool{
		{Name: "orders"}: false, {Name: "connect-status"}: true, {Name: "__consumer_offsets"}: true, {Name: "vendor", Internal: true}: true,
	} {
		if d.Expects(topic) != want {
			t.Errorf("%s: want %t", topic.Name, want)
		}
	}
}

func TestASubmoduleAboveOrWithinItsFolderBreaksATeam(t *testing.T) {
	for submodule, want := range map[string]string{"teams/": "true true", "teams/a/": "true false", "teams/a/sub/": "true false", "teams/ab/": "false false"} {
		d := Load(write(t, "main.hcl", twoTeams), Options{Submodules: []string{submodule}}).Desired
		if got := fmt.Sprint(d.IsBrokenTeam("a"), d.IsBrokenTeam("b")); got != want {
			t.Errorf("%s: got %s, want %v", submodule, got, want)
		}
	}
}

func TestANameWithAnErrorCausesNoOtherError(t *testing.T) {
	for _, kind := range []string{"topic", "principal", "broker"} {
		file := "teams/a/x.hcl"
		if kind == "broker" {
			file = "brokers.hcl"
		}
		text := strings.Repeat(kind+" \"a\" { name = [] }\n", 2)
		l := Load(write(t, "main.hcl", twoTeams, file, text), Options{Only: Part{Topic: func(string) bool { return false }}})
		if got := codesAt(l); got != fmt.Sprintf("invalid_value %s:1, invalid_value %[1]s:2", file) {
			t.Errorf("%s: got %s, want %v", kind, got, fmt.Sprintf("invalid_value %s:1, invalid_value %[1]s:2", file))
		}
	}
}

func TestAnErrorInNamedDefaultsOrAClassLeavesTheirTopicsAlone(t *testing.T) {
	for _, line := range []string{"replication_factor = 0", `replicas { class = "broken" }`} {
		d := load(t, "broker_class \"broken\" {}\ntopic \"a.x\" {}\ntopic \"b.x\" {}\ndefaults \"a\" {\n topics = [\"a.*\"]\n undeclared = true\n"+line+"\n}").Desired
		if rules, _ := d.UndeclaredRules("a.y"); rules != nil || !slices.Equal(d.Broken, []string{"a.x"}) {
			t.Errorf("%s breaks %v, and an undeclared topic gets %+v", line, d.Broken, rules)
		}
	}
}
