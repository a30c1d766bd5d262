package config

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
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
		t.Fatal(printed(t, l))
	}
	d := l.Desired
	if d.Topic("a.x").Partitions != 6 || d.Topic("b.x").Partitions != 1 || len(d.Absent) != 1 || len(d.Files) != 4 {
		t.Errorf("%+v", d)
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
			t.Errorf("%s: %s", text, got)
		}
		d := l.Desired
		if other := d.Topic("b.x"); other == nil || other.Partitions != 2 || len(d.Brokers)+len(d.Absent)+len(d.Patterns) > 0 {
			t.Errorf("%s has an effect: %+v", text, d)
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
			t.Errorf("%s: %s", text, got)
		}
	}
}

func TestNoFileIsSkippedSilently(t *testing.T) {
	dir := write(t, "main.hcl", twoTeams, "teams/ab/x.hcl", "", "old/x.hcl", "", ".git/x.hcl", "")
	if got := codesAt(Load(dir, Options{})); got != "file_not_read old/x.hcl:0, file_not_read teams/ab/x.hcl:0" {
		t.Error(got)
	}
	if err := os.Symlink("../old", filepath.Join(dir, "teams/a")); err != nil {
		t.Fatal(err)
	}
	if l := Load(dir, Options{}); l.Desired != nil || !strings.Contains(printed(t, l), "symbolic link") {
		t.Error(printed(t, l))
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
			want := slices.ContainsFunc(texts, func(s string) bool { return MatchGlob(a, s) && MatchGlob(b, s) })
			if globsOverlap(a, b) != want {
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
		t.Error(printed(t, l))
	}
}

func TestUndeclaredTopicsTakeOnlyWhatTheirPatternStates(t *testing.T) {
	d := loadValid(t, rulesByPattern)
	rules, errs := d.UndeclaredRules("a.dlq")
	got := fmt.Sprint(rules.Partitions, rules.ReplicationFactor, rules.Replicas.Racks, rules.Config, errs)
	if got != "0 3 [] map[min.insync.replicas:2] []" {
		t.Error(got)
	}
	for _, name := range []string{"plain", "fixed.dlq", "__internal.dlq"} {
		if rules, _ := d.UndeclaredRules(name); rules != nil {
			t.Errorf("%s has rules", name)
		}
	}
	if _, errs := d.UndeclaredRules("pay.dlq"); len(errs) != 1 {
		t.Errorf("two patterns disagree: %v", errs)
	}
}
