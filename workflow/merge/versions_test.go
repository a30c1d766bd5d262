package merge

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"ballast/apply/journal"
	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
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

// commitOf expands a short form into the text that versionOf expects. The word "t:" starts the
// folder of a team t that owns the topics t*, and "u/t:" the folder of a team u that owns t*.
// "t1=2" declares a topic t1 with its replicas on broker 2, and "+t1" lets User:app read t1. "t1=!"
// is a topic with an error, "+!" is a grant with an error, and "!" is a syntax error that makes the
// whole folder unreadable.
func commitOf(short string) string {
	var teams, text string
	for word := range strings.FieldsSeq(short) {
		name, broker, _ := strings.Cut(word, "=")
		switch {
		case strings.HasSuffix(word, ":"):
			team, _, _ := strings.Cut(word, "/")
			team = strings.TrimSuffix(team, ":")
			teams += fmt.Sprintf("team %q { topics = [\"%c*\"] }\n", team, word[len(word)-2])
			text += "--- " + team + "\n"
		case word == "!":
			text += "{\n"
		case word[0] == '+':
			text += fmt.Sprintf("principal \"User:app\" { reads = [%q] }\n", word[1:])
		default:
			text += fmt.Sprintf("topic %q {\n replicas { brokers = [%q] }\n}\n", name, broker)
		}
	}
	return teams + text
}

// playRuns simulates a successful run for each commit but the first, and returns the last decision.
// The commits are in the short form of commitOf. The cluster has the topics a, t1, t2 and u1, and
// grants on a, t1 and u1.
func playRuns(t *testing.T, commits []string) *Decision {
	live := &state.Snapshot{Access: &state.Access{Authorizer: true, ACLs: load(t, commitOf("+a")+commitOf("+t1")+commitOf("+u1")).Access(nil)[0].Declared}}
	for _, name := range []string{"a", "t1", "t2", "u1"} {
		live.Topics = append(live.Topics, state.Topic{Name: name, Config: map[string]state.ConfigValue{}})
	}
	d := &Decision{Cursor: journal.Cursor{Commit: commitOf(commits[0])}}
	for _, commit := range commits[1:] {
		d = mustDecide(t, mergeOf(t, commitOf(commit), Done(d.Cursor), live), acceptAll)
	}
	return d
}

func TestWhatHasErrorsCountsAsItWasLastApplied(t *testing.T) {
	for name, test := range map[string]struct {
		commits []string
		// written lists the keys that the last run writes.
		written string
		// behind lists the older commits that the cursor still refers to, each as its index in
		// commits and the teams that it is kept for.
		behind string
	}{
		"a folder breaks":                  {[]string{"t: t1=1 +t1 u: u1=1", "t: t1=2 ! u: u1=2"}, "u1 replicas", "0[t]"},
		"it stays broken":                  {[]string{"t: t1=1 u:", "t: ! u:", "t: ! u: u1=1", "t: ! u: u1=2"}, "u1 replicas", "0[t]"},
		"a run without a new commit":       {[]string{"t: t1=1", "t: !", "t: !"}, "", "0[t]"},
		"its fix opens only its diff":      {[]string{"t: t1=1 t2=1 +t1", "t: !", "a=1 t: !", "a=1 t: t1=1 t2=2"}, "app Read t1, t2 replicas", ""},
		"two folders break one by one":     {[]string{"t: t1=1 u: u1=1", "t: ! u: u1=2", "t: ! u: !"}, "", "1[u] 0[t]"},
		"one of them is fixed":             {[]string{"t: t1=1 u: u1=1", "t: ! u: u1=2", "t: ! u: !", "t: ! u: u1=2"}, "", "0[t]"},
		"a topic breaks":                   {[]string{"t: t1=1 t2=1", "t: t1=! t2=2"}, "t2 replicas", "0[t]"},
		"each topic has its own commit":    {[]string{"t: t1=1 t2=1", "t: t1=! t2=2", "t: t1=! t2=!", "t: t1=2 t2=2"}, "t1 replicas", ""},
		"one is fixed as another breaks":   {[]string{"t: t1=1 t2=1", "t: t1=! t2=1", "t: t1=1 t2=!"}, "", "1[t]"},
		"a topic, and then its folder":     {[]string{"t: t1=1 t2=1", "t: t1=! t2=2", "t: !", "t: t1=1 t2=2"}, "", ""},
		"a topic of the top folder":        {[]string{"a=1 t: t1=1", "a=! t: t1=2"}, "t1 replicas", "0[]"},
		"a topic that had been removed":    {[]string{"t: t1=1 t2=1", "t: t1=!", "t: t1=! t2=!", "t: t1=1 t2=1"}, "t2 leaders, t2 replicas", ""},
		"a principal breaks":               {[]string{"t: +t1", "t: +! +t2"}, "", "0[t]"},
		"it is fixed":                      {[]string{"t: +t1", "t: +!", "t: +t2"}, "app Read t1, app Read t2", ""},
		"a new principal is fixed":         {[]string{"t:", "t: +!", "a=1 t: +!", "a=1 t: +t2"}, "app Read t2", ""},
		"a team is broken when it's new":   {[]string{"", "t: !", "a=1 t: !"}, "a leaders, a replicas", "0[]"},
		"then it is fixed":                 {[]string{"", "t: !", "t: +t2"}, "app Read t2", ""},
		"a broken team is renamed":         {[]string{"t: t1=1 +t1", "t: !", "v/t: !", "a=1 v/t: !"}, "a leaders, a replicas", "0[t]"},
		"one without topics is renamed":    {[]string{"t:", "v/t: !", "v/t: +t2"}, "app Read t2", ""},
		"then that is fixed":               {[]string{"t: t1=1 +t1", "t: !", "v/t: !", "v/t: t1=1"}, "app Read t1", ""},
		"it is renamed by its fix":         {[]string{"t: t1=1 +t1", "t: !", "v/t: t1=2 +t1"}, "t1 replicas", ""},
		"it is renamed as it breaks":       {[]string{"t: +t1", "v/t: +!"}, "", "0[t v]"},
		"a broken team is removed":         {[]string{"t: +t1", "t: !", ""}, "app Read t1", ""},
		"it loses its topics":              {[]string{"t: +t1", "t/x: !"}, "", "0[t]"},
		"a topic moves into the folder":    {[]string{"t1=1 t:", "t1=2 t: !", "t: !", "t: t1=2"}, "", ""},
		"other teams are not kept":         {[]string{"t: t1=1 u: u1=1", "t: ! u: u1=1"}, "", "0[t]"},
		"a broken team gets other topics":  {[]string{"t: t1=1", "t/x: !"}, "", "0[t]"},
		"a topic was always broken":        {[]string{"t: t1=! t2=1", "t: t1=! t2=2"}, "t2 replicas", ""},
		"a folder was always broken":       {[]string{"t: ! u: u1=1", "t: ! u: u1=2"}, "u1 replicas", ""},
		"a grant was always broken":        {[]string{"t: +! u: u1=1", "t: +! u: u1=2"}, "u1 replicas", ""},
		"a grant of the top folder breaks": {[]string{"+a t: +t1", "+! t: +t1 +t2"}, "app Read t2", "0[]"},
	} {
		d := playRuns(t, test.commits)
		expectEqual(t, name+": written", formatKeysShort(d.Plan.Scope.Keys), test.written)
		expectEqual(t, name+": conflicts", d.Notes.With(Conflict), nil)
		behind := lists.Map(d.Cursor.Behind, func(c state.AppliedCommit) string {
			return fmt.Sprint(slices.Index(lists.Map(test.commits, commitOf), c.Commit), c.Teams)
		})
		expectEqual(t, name+": behind", strings.ReplaceAll(strings.Join(behind, " "), " [", "["), test.behind)
	}
}

// formatKeysShort is like formatKeys, but leaves out prefixes and quotes, as in "app Read t1".
func formatKeysShort(keys []plans.Key) string {
	return strings.NewReplacer("principal.User:", "", "acl ", "", " on topic", "", `"`, "", "topic.", "").Replace(formatKeys(keys))
}

func TestWhatNoAppliedCommitCanReadIsNotEmpty(t *testing.T) {
	for _, broken := range []string{"t: !", "t: t1=! +!"} {
		d := playRuns(t, []string{broken, "t: t1=2 t3=1 +t2"})
		expectEqual(t, broken+": written", formatKeysShort(d.Plan.Scope.Keys), "t3 exists, t3 leaders, t3 replicas")
		want := map[string][]plans.Address{"t: !": {"principal.User:app", "team.t"}}[broken]
		if want == nil {
			want = []plans.Address{"principal.User:app", "team.t.principal.User:app", "topic.t1"}
		}
		expectEqual(t, broken+": reported", d.Notes.Addresses(), want)
	}
}

func TestAChangedClassReachesABrokenTeamWithItsFix(t *testing.T) {
	commit := func(broker int, more string) string {
		return fmt.Sprintf("broker_class \"fast\" { brokers = [%d] }\n---\ntopic \"t1\" {\n replicas { class = \"fast\" }\n}\n%s", broker, more)
	}
	live := &state.Snapshot{Topics: []state.Topic{{Name: "t1"}}}
	d := decide(t, commit(1, ""), commit(2, "{"), live, acceptAll)
	expectEqual(t, "while it is broken", len(d.Cursor.Open), 0)
	d = mustDecide(t, mergeOf(t, commit(2, ""), d.Cursor, live), acceptAll)
	expectEqual(t, "afterwards", formatKeysShort(d.Plan.Scope.Keys), "t1 replicas")
}

func TestADrainFollowsTheAppliedRulesOfABrokenTeam(t *testing.T) {
	const drain = `broker "1" { drain = true }` + "\n"
	decide(t, commitOf("t: t1=2"), drain+commitOf("t: t1=3 !"), cluster(""), func(d *config.Desired, scope plans.Scope) *plans.Plan {
		expectEqual(t, "the rules", d.Topic("t1").Replicas.Brokers, []state.BrokerID{2})
		expectEqual(t, "the scope", formatKeys(scope.Keys), "broker.1 drain")
		expectEqual(t, "broken", d.IsBrokenTeam("t"), false)
		return acceptAll(d, scope)
	})
}

func TestANewBlockWithErrorsKeepsTheRulesForUndeclaredTopicsAway(t *testing.T) {
	decide(t, "", brokenTopic, cluster(""), func(d *config.Desired, scope plans.Scope) *plans.Plan {
		expectEqual(t, "broken", d.Broken, []string{"a"})
		return acceptAll(d, scope)
	})
}

func TestAPendingChangeWaitsAlsoIfNoCommitCanReadItsTopic(t *testing.T) {
	d := decide(t, brokenTopic, brokenTopic, cluster("1"), acceptAll, journal.OpenChange{Key: segmentKey, Since: withSegment(1)})
	expectEqual(t, "waiting", d.Notes.With(Pending), Notes{{Label: Pending, Key: segmentKey, Reason: hasErrors, Own: true}})
}

func TestAnErrorBelongsToTheCommitThatAddsItOrChangesItsFolder(t *testing.T) {
	for _, test := range []struct{ base, head, want string }{
		{"a=1", "a=!", "[topic.a]"},
		{"a=!", "b=1 a=!", "[]"},
		{"t: t1=1", "t: !", "[team.t]"},
		{"t: ! u:", "a=1 t: ! u: u1=1", "[]"},
		{"t: !", "t: t1=1 !", "[team.t]"},
		{"t: t1=!", "t: t2=1 t1=!", "[topic.t1]"},
		{"t: t1=1", "t/x: t1=1", "[team.t]"},
		{"! t: !", "t: !", "[]"},
		{"! t: !", "t: t1=1 !", "[team.t]"},
		{"! a=!", "a=!", "[topic.a]"},
		{"t: t1=!", "a=1 t: t1=!", "[]"},
		{"t: t1=!", "t/x: t1=!", "[team.t]"},
		{"t/x: t1=!", "t: t1=!", "[]"},
	} {
		own := ownErrors(versionOf(t, commitOf(test.base), config.Part{}), versionOf(t, commitOf(test.head), config.Part{}))
		got := lists.SortedUnique(lists.Map(own, func(d diag.Diagnostic) string { return d.Address }))
		expectEqual(t, test.base+" to "+test.head, fmt.Sprint(got), test.want)
	}
}

func TestWhichCommitsABaseConsistsOf(t *testing.T) {
	const sound, broken, older, unusable = "t: t1=1", "t: !", "t: t1=2", "!"
	for name, test := range map[string]struct {
		// first is "" if the commit to compare with is unusable.
		first             string
		lastApplied, want []string
	}{
		"a commit without errors needs no other":      {sound, []string{older}, []string{sound}},
		"one with errors needs the applied ones":      {broken, []string{sound, older}, []string{broken, sound, older}},
		"it is not read twice":                        {broken, []string{broken, older}, []string{broken, older}},
		"the last applied commit replaces it":         {"", []string{sound, older}, []string{sound}},
		"an older commit cannot replace it":           {"", []string{unusable, older}, nil},
		"an unusable commit is skipped among the old": {broken, []string{unusable, older}, []string{broken, older}},
	} {
		var first *Version
		if test.first != "" {
			first = versionOf(t, commitOf(test.first), config.Part{})
		}
		applied := lists.Map(test.lastApplied, func(short string) state.AppliedCommit { return state.AppliedCommit{Commit: commitOf(short)} })
		base, _ := ReadBase(first, applied, func(commit, _ string, only config.Part) (*Version, error) { return versionOf(t, commit, only), nil })
		expectEqual(t, name, lists.Map(base, func(v *Version) string { return v.Commit }), lists.Map(test.want, commitOf))
	}
}

func TestAHeadWithErrorsIsPlannedWithEachBlockOnce(t *testing.T) {
	const top = "topic \"a\" {}\nabsent_topic \"b\" {}\nprincipal \"User:app\" {}\n---\n"
	decide(t, top+"topic \"t1\" {}\nabsent_topic \"t2\" {}", top+"{", cluster(""), func(d *config.Desired, scope plans.Scope) *plans.Plan {
		expectEqual(t, "topics", lists.Map(d.Topics, func(t config.Topic) string { return t.Name }), []string{"a", "t1"})
		expectEqual(t, "absent topics", lists.Map(d.Absent, func(t config.AbsentTopic) string { return t.Name }), []string{"b", "t2"})
		expectEqual(t, "principals", lists.Map(d.Principals, blockOf), []config.Grantee{{Principal: "User:app"}})
		return acceptAll(d, scope)
	})
}

func TestAPrincipalStaysUnknownIfItsFolderBreaksToo(t *testing.T) {
	d := playRuns(t, []string{"t: +!", "t: !", "t: +t1"})
	reported := lists.Map(d.Notes.With(Repaired), func(n Note) plans.Address { return n.Address })
	expectEqual(t, "reported", reported, []plans.Address{"team.t.principal.User:app"})
}

func TestACursorNamesTheDirectoryOfACommitThatFillsIn(t *testing.T) {
	m := mergeOf(t, commitOf("t: !"), journal.Cursor{Commit: commitOf("t: t1=1")}, cluster(""))
	m.Base[0].Dir = "earlier"
	want := []state.AppliedCommit{{Commit: commitOf("t: t1=1"), Dir: "earlier", Teams: []string{"t"}}}
	expectEqual(t, "behind", mustDecide(t, m, acceptAll).Cursor.Behind, want)
}
