package workflow

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// summarize returns the codes of a review's diagnostics, followed by the addresses of its changed keys.
func summarize(p *plans.Plan) string {
	isAboutInputs := func(d diag.Diagnostic) bool { return d.Code != "snapshot_field" && d.Address == "" }
	codes := lists.SortedUnique(lists.Map(lists.Filter(p.Diagnostics, isAboutInputs), func(d diag.Diagnostic) string { return d.Code }))
	return strings.Join(append(codes, lists.Map(p.ReviewedKeys(), func(k plans.KeyChange) string { return string(k.Address) })...), " ")
}

func TestWhatAReviewComparesWith(t *testing.T) {
	t.Parallel()
	const withA, withB = prodBlock + "topic \"a\" {}\n", "topic \"b\" {\n partitions = 1\n replication_factor = 1\n}\n"
	// Each of these functions gives a workspace its source. applied is the commit before the base.
	type source func(t *testing.T, ws *workspace, applied string)
	nothing := func(*testing.T, *workspace, string) {}
	live := func(t *testing.T, ws *workspace, _ string) { useCluster(t, ws, snapshotOf("a")) }
	missing := func(t *testing.T, ws *workspace, _ string) {
		ws.Options.Snapshot = filepath.Join(t.TempDir(), "missing.json")
	}
	saved := func(label, dir string, age time.Duration) source {
		return func(t *testing.T, ws *workspace, applied string) {
			snap := snapshotOf("a")
			snap.ClusterName, snap.TakenAt, snap.LastApplied = label, time.Now().Add(-age), []state.AppliedCommit{{Commit: applied, Dir: dir}}
			ws.Options.MaxSnapshotAge = time.Hour
			useSnapshot(t, ws, snap)
		}
	}
	fresh, old := saved("prod", "kafka", 0), saved("prod", "kafka", 2*time.Hour)
	sound, broken, moved := configs{"kafka": withA}, configs{"kafka": "{"}, configs{"old": withA}
	const forUndeclared = "defaults \"x\" {\n topics = [\"x*\"]\n undeclared = true\n replication_factor = 1\n}\n"
	same := configs{"kafka": withA + withB}
	otherAddress := configs{"kafka": strings.Replace(withA, "{}", `{ bootstrap = ["old:9092"] }`, 1) + withB}
	brokenTopic := configs{"kafka": prodBlock + `topic "a" { partitions = -1 }`}
	for name, test := range map[string]struct {
		// The head has the topics a and b in the directory "kafka".
		applied, base configs
		source        source
		want          string
	}{
		"the base":                            {sound, sound, fresh, "topic.b"},
		"no change needs no fresh snapshot":   {same, same, old, ""},
		"nor any snapshot":                    {same, same, missing, ""},
		"nor the cluster":                     {same, same, nothing, ""},
		"nor does a new address":              {same, otherAddress, missing, ""},
		"a changed rule needs one":            {same, configs{"kafka": withA + withB + "unmanaged {}"}, missing, "snapshot_unreadable"},
		"so does one for undeclared topics":   {same, configs{"kafka": withA + withB + forUndeclared}, missing, "snapshot_unreadable"},
		"a snapshot is too old":               {sound, sound, old, "snapshot_too_old"},
		"its age does not block a fix":        {sound, broken, old, "base_replaced topic.b"},
		"a snapshot is missing":               {sound, sound, missing, "snapshot_unreadable"},
		"that does not block a fix":           {sound, broken, missing, "base_unreadable no_snapshot topic.a topic.b"},
		"nor a new configuration":             {nil, nil, missing, "no_snapshot topic.a topic.b"},
		"a new cluster can be unreachable":    {nil, nil, nothing, "no_snapshot topic.a topic.b"},
		"otherwise it is read":                {nil, nil, live, "topic.a topic.b"},
		"a known cluster is contacted":        {sound, sound, nothing, "cluster_unreachable"},
		"also if the base has errors":         {sound, broken, nothing, "cluster_unreachable"},
		"and if its directory has moved":      {moved, moved, nothing, "cluster_unreachable"},
		"the base has another directory":      {moved, moved, saved("prod", "old", 0), "topic.b"},
		"the journal chooses between two":     {moved, configs{"old": withA, "copy": prodBlock}, saved("prod", "old", 0), "topic.b"},
		"the base has lost the configuration": {sound, nil, fresh, "base_replaced topic.b"},
		"the base has lost the cluster":       {sound, configs{"kafka": devBlock + `cluster "test" {}`}, fresh, "base_replaced topic.b"},
		"the snapshot is of another one":      {sound, nil, saved("other", "kafka", 0), "topic.a topic.b"},
		"an older snapshot has no label":      {sound, brokenTopic, saved("", "kafka", 0), "topic.b"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRepository(t)
			applied, base := r.commit(test.applied), r.commit(test.base)
			r.commit(configs{"kafka": withA + withB})
			ws := r.workspace()
			test.source(t, ws, applied)
			if p := Review(t.Context(), ws.Options, base).Plan; summarize(p) != test.want {
				t.Errorf("got %q, want %q\n%+v", summarize(p), test.want, p.Diagnostics)
			}
		})
	}
}

func TestAReviewDoesNotConnectWithoutItsSecrets(t *testing.T) {
	t.Parallel()
	r := newRepository(t)
	r.commit(configs{"kafka": "cluster \"prod\" {\n sasl {\n mechanism = \"PLAIN\"\n username = \"u\"\n password = env(\"BALLAST_TEST_UNSET\")\n }\n}\n"})
	ws := r.workspace()
	useCluster(t, ws, snapshotOf())
	errs := errorsOf(Review(t.Context(), ws.Options, "HEAD").Plan)
	if ws.Client != nil || len(errs) != 1 || !strings.Contains(errs[0].Summary+errs[0].Detail, "BALLAST_TEST_UNSET") {
		t.Errorf("got %+v, want ws.Client = nil, length = 1 and %q in errs[0].Summary+errs[0].Detail", errs, "BALLAST_TEST_UNSET")
	}
}

func TestAReviewWarnsOnlyOfABranchThatGitCannotMerge(t *testing.T) {
	t.Parallel()
	r := newRepository(t)
	common, newer := r.commit(configs{"kafka": prodBlock}), r.commit(configs{"kafka": prodBlock + `topic "a" {}`})
	r.git("checkout", common)
	r.commit(configs{"kafka": prodBlock + "# conflicts"})
	for base, want := range map[string]string{common: "", newer: "branch_behind"} {
		ws := r.workspace()
		useSnapshot(t, ws, snapshotOf("a"))
		if got := summarize(Review(t.Context(), ws.Options, base).Plan); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAFirstConfigurationWithoutALabelNeedsNoSnapshotAndShowsEachErrorOnce(t *testing.T) {
	t.Parallel()
	r := newRepository(t)
	base := r.commit(nil)
	r.commit(configs{"kafka": `topic "a" { partitions = -1 }`})
	ws := workspaceIn(t, filepath.Join(r.root, "kafka"))
	ws.Options.Snapshot = filepath.Join(t.TempDir(), "missing.json")
	if p := Review(t.Context(), ws.Options, base).Plan; summarize(p) != "no_snapshot" || len(errorsOf(p)) != 1 {
		t.Errorf("got %+v, want summarize(p) = %q and len(errorsOf(p)) = 1", p.Diagnostics, "no_snapshot")
	}
}

func TestAReviewWithErrorsSaysWhetherItsBaseHasSomeToo(t *testing.T) {
	t.Parallel()
	r := newRepository(t)
	sound, broken := r.commit(configs{"kafka": prodBlock}), r.commit(configs{"kafka": "{"})
	r.commit(configs{"kafka": prodBlock + `broker "1" { drain = 5 }`})
	for base, want := range map[string]bool{sound: false, broken: true} {
		p := Review(t.Context(), r.workspace().Options, base).Plan
		if len(errorsOf(p)) != 1 || strings.Contains(summarize(p), "base_unreadable") != want {
			t.Errorf("the base has errors: %t: got %+v", want, p.Diagnostics)
		}
	}
}

func TestAReviewFailsIfGitCannotReadTheLastAppliedCommit(t *testing.T) {
	r := newRepository(t)
	applied := r.commit(configs{"kafka": prodBlock})
	base := r.commit(configs{"kafka": prodBlock + `topic "a" { partitions = 2 }`})
	r.commit(configs{"kafka": prodBlock + `topic "a" { partitions = 3 }`})
	snap := snapshotOf("a")
	snap.ClusterName, snap.LastApplied = "prod", []state.AppliedCommit{{Commit: applied, Dir: "kafka"}}
	for name, arguments := range map[string]string{"its history": applied + " " + base, "its files": applied + " -- "} {
		t.Run(name, func(t *testing.T) {
			ws := r.workspace()
			useSnapshot(t, ws, snap)
			breakGit(t, arguments)
			if got := summarize(Review(t.Context(), ws.Options, base).Plan); got != "git" {
				t.Errorf("got %q, want only the failure of git", got)
			}
		})
	}
}
