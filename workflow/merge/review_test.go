package merge

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// versionOf returns a Version without git. The text is both the commit's id and the content of its
// main.hcl. A line "--- NAME" starts the file of the team NAME. A line "---" declares the team t,
// which owns the topics t*, and starts that team's file.
func versionOf(t *testing.T, text string, only config.Part) *Version {
	t.Helper()
	parts := strings.Split(strings.Replace(text, "---\n", "\nteam \"t\" { topics = [\"t*\"] }\n--- t\n", 1), "--- ")
	files, folders := map[string]string{"main.hcl": parts[0]}, map[string]string{}
	for _, part := range parts[1:] {
		team, content, _ := strings.Cut(part, "\n")
		files["teams/"+team+"/main.hcl"], folders[team] = content, content
	}
	dir := t.TempDir()
	for name, text := range files {
		os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755)
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return NewVersion(text, ".", config.Load(dir, config.Options{Only: only}), folders)
}

// pullRequest returns a pull request from base to head, which are HCL texts as in versionOf. The
// commits in lastApplied stand in for the parts of base that have errors.
func pullRequest(t *testing.T, base, head string, live *state.Snapshot, lastApplied ...state.AppliedCommit) *PullRequest {
	t.Helper()
	pr := &PullRequest{Head: versionOf(t, head, config.Part{}), Target: versionOf(t, base, config.Part{}), Live: live}
	first := pr.Target
	if len(SharedErrors(first.Loaded)) > 0 {
		first = nil
	}
	pr.Base, _ = ReadBase(first, lastApplied, func(commit, _ string, only config.Part) (*Version, error) {
		return versionOf(t, commit, only), nil
	})
	return pr
}

func review(t *testing.T, base, head string, live *state.Snapshot) *plans.Plan {
	t.Helper()
	return pullRequest(t, base, head, live).Review(acceptAll)
}

func withRetention(days int) string {
	return fmt.Sprintf("topic \"a\" {\n config = { \"retention.ms\" = \"%dd\" }\n}\n", days)
}

const brokenTopic = `topic "a" { partitions = -1 }`

func TestWhichKeysAReviewListsAndPlans(t *testing.T) {
	const plain, deleted, all = `topic "a" {}`, `absent_topic "a" {}`, "all of its records"
	hidden := &state.Snapshot{Unread: []state.Unread{{What: "topic", Name: "a"}}}
	noConfigs := cluster("")
	noConfigs.Topics[0].Config = nil
	segment := []plans.KeyChange{{Key: segmentKey, Before: "1 ms", After: "2 ms"}}
	conflicting := func(why string) []plans.KeyChange {
		return []plans.KeyChange{{Key: segmentKey, Before: "1 ms", After: "2 ms", Conflict: why}}
	}
	added := plans.KeyChange{Key: existsKey, After: plans.Present}
	for name, test := range map[string]struct {
		base, head string
		live       *state.Snapshot
		listed     []plans.KeyChange
		planned    string
	}{
		"a config":                    {withSegment(1), withSegment(2), cluster("1"), segment, "topic.a config segment.ms"},
		"one that is applied already": {withSegment(1), withSegment(2), cluster("2"), []plans.KeyChange{{Key: segmentKey, Before: "1 ms", After: "2 ms", Matches: true}}, ""},
		"one that cannot be read":     {withSegment(1), withSegment(2), noConfigs, segment, "topic.a config segment.ms"},
		"one of a hidden topic":       {withSegment(1), withSegment(2), hidden, segment, "topic.a config segment.ms"},
		"one without a snapshot":      {withSegment(1), withSegment(2), nil, segment, ""},
		"a retention that cannot be read": {
			withRetention(1), withRetention(7), noConfigs,
			[]plans.KeyChange{{Key: plans.TopicKey("a", plans.FieldConfig, state.RetentionMs), Before: "1 day", After: "7 days"}},
			"topic.a config retention.ms",
		},
		"one that conflicts": {
			withSegment(1), withSegment(2), cluster("3"), conflicting("it is 3 ms, not 1 ms as expected"), "topic.a config segment.ms",
		},
		"one of a missing topic": {withSegment(1), withSegment(2), &state.Snapshot{}, conflicting("the topic does not exist"), ""},
		"a reset":                {withSegment(1), plain, cluster("1"), []plans.KeyChange{{Key: segmentKey, Before: "1 ms", After: "unset"}}, "topic.a config segment.ms"},
		"a factor that conflicts in part": {
			withFactor(2), withFactor(3), clusterWithFactors(2, 4),
			[]plans.KeyChange{{Key: factorKey, Before: "2", After: "3", Conflict: "partition 1 has 4 replicas, not 2 as expected"}}, "topic.a replication_factor",
		},
		"a new topic": {
			"", withSegment(2), &state.Snapshot{}, []plans.KeyChange{added}, "topic.a config segment.ms, topic.a exists, topic.a leaders, topic.a replicas",
		},
		"an adopted topic": {
			"", withSegment(2), cluster(""), []plans.KeyChange{{Key: segmentKey, After: "2 ms"}, {Key: existsKey, After: plans.Present, Matches: true}},
			"topic.a config segment.ms, topic.a leaders, topic.a replicas",
		},
		"a removed block": {withSegment(1), "", cluster("1"), []plans.KeyChange{{Key: existsKey, Before: plans.Present}}, ""},
		"a deletion that only the base shows": {
			plain, deleted, &state.Snapshot{}, []plans.KeyChange{{Key: existsKey, Before: plans.Present, After: plans.Absent, Loss: all, Matches: true}}, "",
		},
		"one that only the snapshot shows": {"", deleted, cluster(""), []plans.KeyChange{{Key: existsKey, After: plans.Absent, Loss: all}}, "topic.a exists"},
		"one that neither shows":           {"", deleted, &state.Snapshot{}, []plans.KeyChange{{Key: existsKey, After: plans.Absent, Matches: true}}, ""},
		"a topic that breaks":              {withSegment(1), brokenTopic, cluster("1"), nil, ""},
		"a topic that is mended": {
			brokenTopic, withSegment(2), cluster("1"), []plans.KeyChange{{Key: segmentKey, After: "2 ms"}},
			"topic.a config segment.ms, topic.a leaders, topic.a replicas",
		},
	} {
		p := review(t, test.base, test.head, test.live)
		expectEqual(t, name, p.Review.Keys, test.listed)
		expectEqual(t, name, formatKeys(p.Scope.Keys), test.planned)
	}
}

func TestAReviewShowsExactValuesIfRoundingHidesADifference(t *testing.T) {
	const name = "max.message.bytes"
	withSize := func(bytes string) string { return `topic "a" { config = { "` + name + `" = ` + bytes + ` } }` }
	live := cluster("")
	live.Topics[0].Config[name] = state.ConfigValue{Value: "1048576", Source: state.SourceTopic}
	expectEqual(t, "the keys", review(t, withSize("1000000"), withSize("1000001"), live).Review.Keys, []plans.KeyChange{{
		Key:    plans.ConfigKey("a", name),
		Before: "1000000", After: "1000001", Conflict: "it is 1048576, not 1000000 as expected",
	}})
}

func TestAReviewListsRevocationsThenLossesThenConflicts(t *testing.T) {
	base := allows("Read") + `topic "b" { partitions = 1 }` + "\n" + `topic "c" {}`
	head := `broker "1" { drain = true }` + "\n" + `topic "b" { partitions = 2 }` + "\n" + `absent_topic "c" {}`
	var got []plans.Address
	for _, k := range review(t, base, head, cluster("")).Review.Keys {
		got = append(got, k.Address)
	}
	expectEqual(t, "the order", got, []plans.Address{"principal.User:app", "topic.c", "topic.b", "broker.1"})
}

func TestAReviewFindsALossInTheBase(t *testing.T) {
	const day = "records older than 1 day"
	block := func(lines ...string) string { return "topic \"a\" {\n" + strings.Join(lines, "\n") + "\n}" }
	const week, oneDay, ignored = `config = { "retention.ms" = "7d" }`, `config = { "retention.ms" = "1d" }`, `ignore_config = ["cleanup.policy"]`
	const compactedWeek = `config = { "retention.ms" = "7d", "cleanup.policy" = "compact" }`
	const bothWeek = `config = { "retention.ms" = "7d", "cleanup.policy" = "delete" }`
	for name, test := range map[string]struct {
		base, head string
		// compacted is true if somebody has made the live topic compacted by hand.
		compacted bool
		// conflicts is true if the change would delete records from a value that no commit declares.
		conflicts bool
		want      string
	}{
		"a shorter retention":                 {base: block(week), head: block(oneDay), want: day},
		"a longer one":                        {base: block(oneDay), head: block(week)},
		"an adopted topic":                    {head: block(oneDay), conflicts: true},
		"a removed block":                     {base: block(week)},
		"a retention that is now ignored":     {base: block(week), head: block(`ignore_config = ["retention.ms"]`)},
		"a retention that was ignored":        {base: block(`ignore_config = ["retention.ms"]`), head: block(oneDay), conflicts: true},
		"drift does not hide it":              {base: block(week), head: block(oneDay), compacted: true, want: day},
		"an ignored policy counts as it is":   {base: block(week, ignored), head: block(oneDay, ignored), compacted: true},
		"a declared policy counts":            {base: block(compactedWeek), head: strings.Replace(block(compactedWeek), "7d", "1d", 1)},
		"a compaction that is left to others": {base: block(compactedWeek), head: block(oneDay, ignored)},
		"a policy that is left to others":     {base: block(bothWeek), head: block(oneDay, ignored), want: day},
	} {
		live := cluster("")
		if test.compacted {
			live.Topics[0].Config[state.CleanupPolicy] = state.ConfigValue{Value: "compact", Source: state.SourceTopic}
		}
		p, got := review(t, test.base, test.head, live), ""
		for _, k := range p.Review.Keys {
			got += k.Loss
		}
		expectEqual(t, name, got, test.want)
		expectEqual(t, name+": errored", p.Errored, got != "" || test.conflicts)
	}
}

func TestAReviewFindsTheLossOfAReset(t *testing.T) {
	p := review(t, `topic "a" { config = { "cleanup.policy" = "compact" } }`, `topic "a" {}`, cluster(""))
	if k := p.Review.Keys[0]; k.After != "unset" || k.Loss == "" {
		t.Errorf("got %+v, want After = %q and Loss other than %q", k, "unset", "")
	}
}

func TestAResetGetsTheDefaultOfTheBaseNotOfAnOlderSnapshot(t *testing.T) {
	const defaults = `broker_defaults { config = { "log.retention.ms" = "1d" } }` + "\n"
	live := cluster("")
	live.Brokers = []state.Broker{{ID: 1, Alive: true}}
	live.Topics[0].Config["retention.ms"] = state.ConfigValue{Value: "604800000", Source: state.SourceTopic}
	live.Topics = append(live.Topics, state.Topic{Name: "b", Config: map[string]state.ConfigValue{
		"retention.ms": {Value: "604800000", Source: state.SourceCluster},
	}})
	if k := review(t, defaults+withRetention(7), defaults+`topic "a" {}`, live).Review.Keys[0]; !strings.Contains(k.Loss, "1 day") {
		t.Errorf("got %+v, want %q in Loss", k, "1 day")
	}
}

func TestOnlyTheReviewThatAddsAGrantForAnAbsentPrincipalWarnsOfIt(t *testing.T) {
	const absent, grant = "absent_principal \"User:old\" {}\n---\n", "principal \"User:old\" { reads = [\"t1\"] }\n"
	if p := review(t, absent, absent+grant, cluster("")); len(p.Diagnostics) != 1 || p.Diagnostics[0].Code != "principal_absent" {
		t.Errorf("got %+v, want length = 1 and Diagnostics[0].Code = %q", p.Diagnostics, "principal_absent")
	}
	if p := review(t, absent+grant, absent+"\n"+grant, cluster("")); len(p.Diagnostics) != 0 {
		t.Errorf("got %+v, want none", p.Diagnostics)
	}
}

func TestAReviewFindsALossInATopicThatTheSnapshotLacks(t *testing.T) {
	p := review(t, withRetention(7), withRetention(1), &state.Snapshot{})
	expectEqual(t, "the loss", p.Review.Keys[0].Loss, "records older than 1 day")
}

func TestAnUncleanElectionLosesRecordsOnlyOfOfflinePartitions(t *testing.T) {
	for leader, loses := range map[state.BrokerID]bool{1: false, state.NoLeader: true} {
		live := cluster("")
		live.Topics[0].Partitions[0].Leader = leader
		p := review(t, `topic "a" {}`, `topic "a" { config = { "unclean.leader.election.enable" = true } }`, live)
		expectEqual(t, fmt.Sprint("with leader ", leader), p.Review.Keys[0].Loss != "", loses)
	}
}

func TestAReviewPlansGrantsButNoRevocationsWithoutTheACLs(t *testing.T) {
	p := review(t, allows("Read"), allows("Write"), &state.Snapshot{})
	expectEqual(t, "planned", formatKeys(p.Scope.Keys), `principal.User:app acl Write on topic "a"`)
	expectEqual(t, "listed", len(p.Review.Keys), 2)
}

func TestAReviewPrefersTheLossThatTheSnapshotShows(t *testing.T) {
	for want, loss := range map[string]plans.RecordLoss{"what is there": {{}}, "records older than 1 day": nil} {
		p := pullRequest(t, withRetention(7), withRetention(1), cluster("")).Review(func(*config.Desired, plans.Scope) *plans.Plan {
			return &plans.Plan{Changes: []plans.Change{{Topic: "a", Config: []plans.ConfigChange{{Name: state.RetentionMs, Loss: loss, DataLoss: "what is there"}}}}}
		})
		if d := p.Diagnostics[0]; d.Summary != `Topic "a" would lose `+want || d.Address != "topic.a" || d.File != "main.hcl" || d.Line != 2 {
			t.Errorf("got %+v, want Summary = %q, Address = %q, File = %q and Line = 2",
				d, `Topic "a" would lose `+want, "topic.a", "main.hcl")
		}
	}
}

func TestTheWarningsAndErrorsOfAReview(t *testing.T) {
	const plain, reads = `topic "a" {}`, `principal "User:app" { reads = ["t1"] }` + "\n"
	const brokenFolder, brokenInTeam = "---\n{", "---\ntopic \"t1\" { partitions = -1 }\n"
	for name, test := range map[string]struct{ base, head, want string }{
		"a removed block":                  {withSegment(1), "", "no_longer_declared at topic.a"},
		"that of a missing topic":          {`topic "b" {}`, "", ""},
		"a deletion":                       {plain, `absent_topic "a" {}`, ""},
		"a new error":                      {plain, brokenTopic, "error at topic.a"},
		"an old error":                     {brokenTopic, brokenTopic + "\n# a comment", ""},
		"an old error of another team":     {brokenInTeam, "# a comment\n" + brokenInTeam, ""},
		"an old error of the changed team": {brokenInTeam, brokenInTeam + "# a comment", "error at topic.t1"},
		"a folder that stays unreadable":   {brokenFolder, brokenFolder, ""},
		"a top folder that is fixed":       {"{", plain, "base_unreadable at "},
		"a grant that must wait":           {brokenFolder, reads + brokenFolder, "awaits_repair at "},
		"a folder that is readable again":  {brokenFolder, "---\n", "base_unreadable at "},
		"a topic that is readable again":   {brokenTopic, plain, "base_unreadable at "},
		"a removed attribute":              {withFactor(2), plain, ""},
	} {
		p := review(t, test.base, test.head, cluster(""))
		var got []string
		for _, d := range p.Diagnostics {
			if d.Severity == diag.SeverityError {
				d.Code = "error"
			}
			got = append(got, d.Code+" at "+d.Address)
		}
		expectEqual(t, name, strings.Join(got, ", "), test.want)
		expectEqual(t, name+": errored", p.Errored, strings.HasPrefix(test.want, "error"))
	}
}

func TestAReviewReadsTheLastAppliedCommitsForWhatTheBaseCannot(t *testing.T) {
	applied := func(short string, teams ...string) state.AppliedCommit {
		return state.AppliedCommit{Commit: commitOf(short), Teams: teams}
	}
	for name, test := range map[string]struct {
		base        string
		lastApplied []state.AppliedCommit
		want        string
	}{
		"the top folder":               {"! t: u:", []state.AppliedCommit{applied("t: +t1 u: +u1")}, "app Read t1, app Read u1"},
		"a team":                       {"t: ! u:", []state.AppliedCommit{applied("t: +t1 u: +u1")}, "app Read t1"},
		"a topic":                      {"t: t1=! u:", []state.AppliedCommit{applied("t: t1=1 u: +u1")}, "t1 exists"},
		"a principal":                  {"t: +! u:", []state.AppliedCommit{applied("t: +t1 u: +u1")}, "app Read t1"},
		"a team that was broken there": {"t: ! u:", []state.AppliedCommit{applied("t: ! u: +u1"), applied("t: +t1 u:", "t")}, "app Read t1"},
	} {
		p := pullRequest(t, commitOf(test.base), commitOf("t: u:"), cluster(""), test.lastApplied...).Review(acceptAll)
		expectEqual(t, name, formatKeysShort(lists.Map(p.Review.Keys, func(k plans.KeyChange) plans.Key { return k.Key })), test.want)
		expectEqual(t, name, lists.Map(p.Diagnostics, func(d diag.Diagnostic) string { return d.Code }), []string{"base_replaced"})
	}
}

func TestAReviewShowsWhatConsentAllows(t *testing.T) {
	absent := func(attribute string) string { return `absent_topic "a" { ` + attribute + ` }` }
	allowing := func(days int) string {
		return strings.Replace(withRetention(days), "{\n", "{\n allow_data_loss = true\n", 1)
	}
	const all = "all of its records (1.0 kB)"
	for name, test := range map[string]struct{ base, head, want string }{
		"a higher max_bytes":         {absent("max_bytes = 1000"), absent(`max_bytes = "1TB"`), "max_bytes: 1.0 kB -> 1.0 TB; " + all},
		"a first one":                {absent(""), absent("max_bytes = 5000"), "max_bytes:  -> 5.0 kB; " + all},
		"a lower one":                {absent("max_bytes = 5000"), absent("max_bytes = 1000"), "max_bytes: 5.0 kB -> 1.0 kB; "},
		"tiered storage":             {absent(""), absent("allow_remote = true"), "allow_remote:  -> true; " + all},
		"a retention that waits":     {withRetention(1), allowing(1), "allow_data_loss:  -> true; records older than 1 day"},
		"one that gets a bit longer": {withRetention(1), allowing(2), "allow_data_loss:  -> true; records older than 2 days"},
		"one that is applied":        {withRetention(7), allowing(7), "allow_data_loss:  -> true; "},
		"consent that is withdrawn":  {allowing(1), withRetention(1), "allow_data_loss: true -> ; "},
	} {
		live := cluster("")
		live.Topics[0].Partitions[0].Size = state.KnownSize(1000)
		live.Topics[0].Config[state.RetentionMs] = state.ConfigValue{Value: "604800000", Source: state.SourceTopic}
		p := review(t, test.base, test.head, live)
		k := p.Review.Keys[0]
		expectEqual(t, name, fmt.Sprintf("%s: %s -> %s; %s", k.Item, k.Before, k.After, k.Loss), test.want)
		expectEqual(t, name+": planned", len(p.Scope.Keys), 0)
	}
}

func TestALongerRetentionLosesNothingOfATopicThatWasRaisedByHand(t *testing.T) {
	live := cluster("")
	live.Topics[0].Config[state.RetentionMs] = state.ConfigValue{Value: "-1", Source: state.SourceTopic}
	if p := review(t, withRetention(7), withRetention(14), live); p.Errored || len(p.Scope.Keys) > 0 || p.Review.Keys[0].Conflict == "" {
		t.Errorf("got %+v, want no errors, Scope.Keys empty and Review.Keys[0].Conflict other than %q", p, "")
	}
	live.Topics[0].Config[state.RetentionMs] = state.ConfigValue{Value: "604800000", Source: state.SourceTopic}
	expectEqual(t, "without that", formatKeys(review(t, withRetention(7), withRetention(14), live).Scope.Keys), "topic.a config retention.ms")
}

func TestOutsideCountsWhatAPlanLeavesAlone(t *testing.T) {
	configs := []plans.ConfigChange{{Name: "segment.ms"}, {Name: "flush.ms"}}
	own := errorAt("topic.a", "No")
	p := &plans.Plan{Scope: plans.OnlyKeys([]plans.Key{segmentKey}), Diagnostics: []diag.Diagnostic{own}}
	drift := &plans.Plan{
		Changes:     []plans.Change{{Topic: "a", Config: configs[:1]}, {Topic: "b", Config: configs}, {Topic: "c", Config: configs}},
		Diagnostics: []diag.Diagnostic{own, errorAt("topic.d", "No"), {Severity: diag.SeverityWarning, Address: "topic.e"}},
	}
	expectEqual(t, "outside", Outside(p, drift), plans.Outside{Drifted: 2, Errors: 1})
}

func TestWhenConsentHasItsOwnLineInAReview(t *testing.T) {
	const consent, day, all = "allow_data_loss = true", "records older than 1 day", "all of its records"
	block := func(lines ...string) string { return "topic \"a\" {\n" + strings.Join(lines, "\n") + "\n}" }
	days := func(n int) string { return fmt.Sprintf(`config = { "retention.ms" = "%dd" }`, n) }
	week := cluster("")
	week.Topics[0].Config[state.RetentionMs] = state.ConfigValue{Value: "604800000", Source: state.SourceTopic}
	for name, test := range map[string]struct {
		base, head string
		live       *state.Snapshot
		// want has the item and the loss of each listed key.
		want string
	}{
		"it comes with its loss":       {block(days(7)), block(days(1), consent), week, "retention.ms: " + day},
		"it comes with a new topic":    {"", block(consent), &state.Snapshot{}, ": "},
		"its topic is missing":         {block(), block(consent), &state.Snapshot{}, "allow_data_loss: "},
		"it comes with an adoption":    {"", block(days(1), consent), week, "retention.ms: ; : "},
		"it comes with its deletion":   {block(), `absent_topic "a" { max_bytes = 5 }`, week, ": " + all},
		"the base cannot be read":      {brokenTopic, `absent_topic "a" { max_bytes = 5 }`, week, "max_bytes: " + all + "; : " + all},
		"the size is unknown":          {`absent_topic "a" {}`, `absent_topic "a" { max_bytes = 5 }`, week, "max_bytes: " + all},
		"the snapshot lacks the topic": {`absent_topic "a" {}`, `absent_topic "a" { max_bytes = 5 }`, &state.Snapshot{}, "max_bytes: " + all},
		"two kinds of consent": {
			`absent_topic "a" {}`, "absent_topic \"a\" {\n allow_remote = true\n max_bytes = 5\n}", week, "allow_remote: " + all + "; max_bytes: " + all,
		},
		"a harmless config is pending": {
			block(`config = { "retention.ms" = "1d", "segment.ms" = 1 }`), block(`config = { "retention.ms" = "1d", "segment.ms" = 1 }`, consent), week,
			"allow_data_loss: " + day,
		},
	} {
		listed := lists.Map(review(t, test.base, test.head, test.live).Review.Keys, func(k plans.KeyChange) string { return k.Item + ": " + k.Loss })
		expectEqual(t, name, strings.Join(listed, "; "), test.want)
	}
}

func TestAReviewSaysIfItComparesWithAnotherCommitAlthoughNothingDiffers(t *testing.T) {
	p := pullRequest(t, "{", withFactor(2), cluster(""), state.AppliedCommit{Commit: withFactor(2)}).Review(acceptAll)
	expectEqual(t, "warnings", lists.Map(p.Diagnostics, func(d diag.Diagnostic) string { return d.Code }), []string{"base_replaced"})
}

func TestAReviewAddsOnlyTheNewWarningsThatItsPlanDoesNotCover(t *testing.T) {
	warningsAt := func(addresses ...string) []diag.Diagnostic {
		return lists.Map(addresses, func(a string) diag.Diagnostic { return diag.Diagnostic{Severity: diag.SeverityWarning, Address: a} })
	}
	base := &Version{Loaded: &config.Loaded{Diagnostics: warningsAt("topic.old")}}
	head := &Version{Loaded: &config.Loaded{Diagnostics: warningsAt("", "topic.old", "topic.planned", "topic.shown", "topic.new")}}
	expectEqual(t, "added", newWarnings(base, head, plans.Only("topic.planned"), warningsAt("topic.shown")), warningsAt("topic.new"))
}

func TestAReviewListsTheChangedBlocksThatControlBallast(t *testing.T) {
	const throttle, team = "apply { throttle = \"1MB/s\" }\n", "team \"t\" { topics = [\"t*\"] }\n"
	for name, pr := range map[string]*PullRequest{
		"since the base":                pullRequest(t, team, team+throttle, cluster("")),
		"since the last applied commit": pullRequest(t, "{", team+throttle, cluster(""), state.AppliedCommit{Commit: team}),
	} {
		expectEqual(t, name, lists.Map(pr.Review(acceptAll).Review.Blocks, func(b config.BlockChange) string { return b.Block }), []string{"apply"})
	}
}

func TestConsentToAnUncleanElectionLosesRecordsOnlyOfOfflinePartitions(t *testing.T) {
	const unclean = "topic \"a\" {\n config = { \"unclean.leader.election.enable\" = true }\n"
	for leader, loses := range map[state.BrokerID]bool{1: false, state.NoLeader: true} {
		live := cluster("")
		live.Topics[0].Partitions[0].Leader = leader
		p := review(t, unclean+"}", unclean+"allow_data_loss = true\n}", live)
		expectEqual(t, fmt.Sprint("with leader ", leader), p.Review.Keys[0].Loss != "", loses)
	}
}

func TestAReviewThatReleasesADeletionNamesRemoteDataAndClients(t *testing.T) {
	live := cluster("")
	topic := &live.Topics[0]
	topic.Config[state.RemoteStorage] = state.ConfigValue{Value: "true", Source: state.SourceTopic}
	for i := range topic.Partitions {
		topic.Partitions[i].Size = state.KnownSize(0)
	}
	inUse := diag.Diagnostic{Severity: diag.SeverityWarning, Code: "deleted_topic_in_use", Topic: "a"}
	p := pullRequest(t, `absent_topic "a" {}`, `absent_topic "a" { allow_remote = true }`, live).Review(func(_ *config.Desired, scope plans.Scope) *plans.Plan {
		if scope.HasKey(plans.TopicKey("a", plans.FieldExists, "")) {
			return &plans.Plan{Scope: scope, Diagnostics: []diag.Diagnostic{inUse}}
		}
		return &plans.Plan{Scope: scope}
	})
	expectEqual(t, "loss", p.Review.Keys[0].Loss, "all of its records (0 B on the brokers, and an unknown amount in tiered storage)")
	expectEqual(t, "warnings", p.Diagnostics, []diag.Diagnostic{inUse})
}

func TestOnlyThePullRequestThatAddsAnUnknownLeaderRackFails(t *testing.T) {
	const plain, rule = "topic \"a\" {}\n", "defaults {\n leaders { racks = [\"eats\"] }\n}\n"
	for name, test := range map[string]struct {
		base, head string
		second     state.Broker
		fails      bool
	}{
		"a typo":                  {plain, plain + rule, state.Broker{ID: 2, Rack: "north"}, true},
		"an old typo":             {plain + rule, plain + rule + `topic "b" {}`, state.Broker{ID: 2, Rack: "north"}, false},
		"a rack that is down":     {plain, plain + rule, state.Broker{ID: 2, Rack: "eats"}, false},
		"one that could be down":  {plain, plain + rule, state.Broker{ID: 2}, false},
		"that of a future broker": {plain, plain + rule + `broker "3" { rack = "eats" }`, state.Broker{ID: 2, Rack: "north"}, false},
	} {
		live := cluster("")
		live.Brokers = []state.Broker{{ID: 1, Rack: "east", Alive: true}, test.second}
		p := review(t, test.base, test.head, live)
		expectEqual(t, name, p.Errored, test.fails)
		expectEqual(t, name+": the nearest name", strings.Contains(fmt.Sprint(p.Diagnostics), `Did you mean "east"? If`), test.fails)
	}
}

func TestAReviewListsRulesInTheWordsOfTheFiles(t *testing.T) {
	rules := func(lines string) string { return "topic \"a\" {\n replicas {\n" + lines + "\n}\n}\n" }
	class := func(broker string) string { return `broker_class "x" { brokers = [` + broker + "] }\n" }
	for _, test := range []struct {
		base, head string
		want       plans.RuleChange
	}{
		{rules(""), rules(`racks = ["r1", "r2"]`), plans.RuleChange{Name: "replicas.racks", After: `["r1", "r2"]`}},
		{rules("pin = { 0 = [1, 2] }"), rules(""), plans.RuleChange{Name: "replicas.pin", Before: "{ 0 = [1, 2] }"}},
		{rules(""), rules(`per_rack = { "r 1" = 2 }`), plans.RuleChange{Name: "replicas.per_rack", After: `{ "r 1" = 2 }`}},
		{
			class("1") + rules(`class = "x"`), class("2") + rules(`class = "x"`),
			plans.RuleChange{Name: "replicas.class.brokers", Before: "[1]", After: "[2]"},
		},
	} {
		keys := review(t, test.base, test.head, cluster("")).Review.Keys
		expectEqual(t, test.head, keys[0].Rules, []plans.RuleChange{test.want})
	}
}
