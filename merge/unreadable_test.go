package merge

import (
	"fmt"
	"strings"
	"testing"

	"ballast/config"
	"ballast/config/diag"
)

func TestWhichErrorsStopEverybody(t *testing.T) {
	isolated := []diag.Diagnostic{errorAt("topic.a.b", ""), errorAt("principal.User:app", ""), errorAt("team.t", "")}
	shared := []diag.Diagnostic{errorAt("", ""), errorAt("broker.1", "")}
	warnings := []diag.Diagnostic{{Severity: diag.SeverityWarning}, {Severity: diag.SeverityWarning, Address: "topic.a"}}
	expectEqual(t, "isolated", len(SharedErrors(&config.Loaded{Desired: &config.Desired{}, Diagnostics: isolated})), 0)
	expectEqual(t, "shared", SharedErrors(&config.Loaded{Desired: &config.Desired{}, Diagnostics: shared}), shared)
	expectEqual(t, "without a configuration", SharedErrors(&config.Loaded{Diagnostics: isolated}), isolated)
	expectEqual(t, "warnings", len(SharedErrors(&config.Loaded{Diagnostics: warnings})), 0)
	expectEqual(t, "a warning is isolated", IsIsolated(warnings[1]), false)
}

func TestAnErrorThatOnlyMovesIsNotNew(t *testing.T) {
	old := diag.Diagnostic{Severity: diag.SeverityError, Address: "topic.a", Summary: "No", Detail: "Why"}
	later := []diag.Diagnostic{old, old, old, old, {Severity: diag.SeverityWarning}}
	later[0].Address, later[1].Summary, later[2].Detail, later[3].Line = "topic.b", "Never", "Because", 9
	expectEqual(t, "new", NewErrors([]diag.Diagnostic{old}, later), later[:3])
}

// version returns a configuration with the teams t and u, which own the topics that start with their names.
// It has a word for each topic: name=partitions, -name if it is absent, and !name if it is broken.
// "!t/" breaks the folder of t, and the words User:app and !User:app are blocks in that folder.
func version(text string) *config.Desired {
	d := &config.Desired{Teams: []config.Team{{Name: "t", Topics: []string{"t*"}}, {Name: "u", Topics: []string{"u*"}}}}
	for word := range strings.FieldsSeq(text) {
		name, partitions, _ := strings.Cut(strings.TrimLeft(word, "!-"), "=")
		switch {
		case word == "!t/":
			d.Teams[0].Broken = true
		case strings.HasPrefix(name, "User:"):
			d.Principals = append(d.Principals, config.Principal{Name: name, Folder: "t", Broken: word[0] == '!'})
		case word[0] == '!':
			d.Broken = append(d.Broken, name)
		case word[0] == '-':
			d.Absent = append(d.Absent, config.AbsentTopic{Name: name})
		default:
			d.Topics = append(d.Topics, config.Topic{Name: name, Partitions: int(partitions[0] - '0')})
		}
	}
	return d
}

// versionText is the reverse of version.
func versionText(d *config.Desired) string {
	var all []string
	if d.Teams[0].Broken {
		all = append(all, "!t/")
	}
	for _, t := range d.Topics {
		all = append(all, fmt.Sprint(t.Name, "=", t.Partitions))
	}
	for _, t := range d.Absent {
		all = append(all, "-"+t.Name)
	}
	for _, name := range d.Broken {
		all = append(all, "!"+name)
	}
	for _, p := range d.Principals {
		all = append(all, map[bool]string{true: "!"}[p.Broken]+p.Name)
	}
	return strings.Join(all, " ")
}

func TestWhatHasErrorsCountsAsItWasLastRead(t *testing.T) {
	for name, test := range map[string]struct {
		versions []string // the latest first. Only the last one completes it
		want     string
	}{
		"nothing is broken":                {[]string{"a=1 User:app"}, "a=1 User:app"},
		"a topic":                          {[]string{"b=2 !a", "!a", "a=1 b=1"}, "a=1 b=2"},
		"two topics":                       {[]string{"!a !b", "a=2 !b", "a=1 b=1"}, "a=2 b=1"},
		"an absent topic":                  {[]string{"-b !a", "-a"}, "-a -b"},
		"an undeclared topic stays broken": {[]string{"!a", "-b"}, "!a"},
		"also beside one that is found":    {[]string{"!a !b", "b=1"}, "b=1 !a"},
		"a topic in an unreadable folder":  {[]string{"!t1", "!t/", "t1=1"}, "t1=1"},
		"a topic beside that folder":       {[]string{"!t1", "!t/ t1=2"}, "t1=2"},
		"a folder":                         {[]string{"!t/ u1=2", "!t/", "t1=1 u1=1 User:app"}, "t1=1 u1=2 User:app"},
		"a topic that has moved into it":   {[]string{"!t/", "!t/ t1=2 -t2", "t1=1 t3=1"}, "t1=2 t3=1 -t2"},
		"a broken topic of a folder":       {[]string{"!t/", "t1=2 !t2 !u1", "t1=1 t2=1 !u1"}, "t1=2 t2=1"},
		"one that is declared elsewhere":   {[]string{"!t/ t1=2", "!t1"}, "t1=2"},
		"a broken principal of a folder":   {[]string{"!t/", "!User:app", "User:app"}, "User:app"},
		"a principal":                      {[]string{"User:b !User:app", "!User:app", "User:app User:c"}, "User:b User:app"},
		"an undeclared principal":          {[]string{"!User:app", "!User:b"}, ""},
	} {
		latest := version(test.versions[0])
		r := NewRecall(latest)
		for _, earlier := range test.versions[1:] {
			expectEqual(t, name+": done before "+earlier, r.Done(), false)
			r.From(version(earlier))
		}
		expectEqual(t, name+": done", r.Done(), true)
		expectEqual(t, name, versionText(r.Desired), test.want)
		expectEqual(t, name+": the input", versionText(latest), test.versions[0])
	}
}

func TestARecallNeedsOnlyTheFoldersWithErrors(t *testing.T) {
	for text, want := range map[string]string{"!a": "tu", "!t/": "u", "!u1": "t", "!User:app": "u"} {
		got := ""
		for _, team := range NewRecall(version(text)).OtherTeams() {
			got += team.Name
		}
		expectEqual(t, text, got, want)
	}
}
