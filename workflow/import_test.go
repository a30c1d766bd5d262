package workflow

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/config"
	"ballast/internal/lists"
	"ballast/planner/findings"
	"ballast/state"
	"ballast/workflow/importer"
)

func TestWhichImportsAreRefused(t *testing.T) {
	const prod = "cluster \"prod\" { cluster_id = \"id\" }\n"
	const noLabel = "does not say which cluster it is for"
	with := func(snap *state.Snapshot, what state.Part, cause state.Cause) *state.Snapshot {
		snap.AddUnread(state.Unread{What: what, Reason: "why", Cause: cause})
		return snap
	}
	withoutID := snapshotOf("a")
	withoutID.ClusterID = ""
	for name, test := range map[string]struct {
		// hcl is the existing configuration, and label is the value of -cluster.
		hcl, label string
		options    importer.Options
		// snap is nil if the command names no source.
		snap *state.Snapshot
		want string
	}{
		"a first import":       {snap: snapshotOf("a")},
		"it has no source":     {want: "No cluster is configured"},
		"teams name no source": {hcl: `team "t" { topics = ["t*"] }`, want: "No cluster is configured"},
		"there is nothing to update": {
			options: importer.Options{Update: true}, snap: snapshotOf("a"), want: "No configuration to update",
		},
		"an update changes nothing": {
			hcl: `topic "a" {}`, options: importer.Options{Update: true}, snap: snapshotOf("a"),
		},
		"all topics are declared": {hcl: `topic "a" {}`, snap: snapshotOf("a"), want: "No topics to import"},
		"the cluster is empty":    {snap: snapshotOf(), want: "has no topics yet"},
		"-topic selects nothing": {
			hcl: prod, options: importer.Options{Topics: []string{"b"}}, snap: snapshotOf("a"), want: "No topic matches",
		},
		"an empty cluster gets its label": {label: "prod", snap: snapshotOf()},

		"the id is of another block": {
			hcl: prod + devBlock, label: "dev", snap: snapshotOf("a"), want: `This is cluster "prod"`,
		},
		"the id is that of the block": {hcl: prod, snap: snapshotOf("a")},
		"the id is another": {
			hcl: `cluster "prod" { cluster_id = "other" }`, snap: snapshotOf("a"), want: "This is the wrong cluster",
		},
		"a new label has a known id": {hcl: prod, label: "dev", snap: snapshotOf("a"), want: `This is cluster "prod"`},
		"a new label has a new id":   {hcl: `cluster "prod" { cluster_id = "other" }`, label: "dev", snap: snapshotOf("a")},
		"the other block has errors": {
			hcl: `cluster "prod" { cluster_id = [] }`, label: "dev", snap: snapshotOf("a"), want: "would have errors",
		},
		"neither label has an id":    {hcl: `cluster "prod" {}`, label: "dev", snap: withoutID},
		"a new label has no source":  {hcl: prod, label: "dev", want: `Unknown cluster "dev"`},
		"the files are for no label": {hcl: `topic "b" {}`, label: "dev", snap: snapshotOf("a"), want: noLabel},
		"so is an absent topic":      {hcl: `absent_topic "b" {}`, label: "dev", snap: snapshotOf("a"), want: noLabel},
		"so is a principal":          {hcl: `principal "User:app" {}`, label: "dev", snap: snapshotOf("a"), want: noLabel},
		"so is an absent principal": {
			hcl: `absent_principal "User:app" {}`, label: "dev", snap: snapshotOf("a"), want: noLabel,
		},
		"so is a broker":          {hcl: `broker "1" {}`, label: "dev", snap: snapshotOf("a"), want: noLabel},
		"so is a quota":           {hcl: `quota "User:app" {}`, label: "dev", snap: snapshotOf("a"), want: noLabel},
		"teams are for any label": {hcl: `team "t" { topics = ["t*"] }`, label: "dev", snap: snapshotOf("a")},
		"a label is no source":    {hcl: `team "t" { topics = ["t*"] }`, label: "dev", want: "No cluster is configured"},
		"the ACLs timed out": {
			snap: with(snapshotOf("a"), state.PartACLs, state.CauseTimeout), want: "Cannot read the ACLs",
		},
		"the quotas timed out": {
			snap: with(snapshotOf("a"), state.Quotas.Part(), state.CauseTimeout), want: "Cannot read the quotas",
		},
		"the ACLs are denied":            {snap: with(snapshotOf("a"), state.PartACLs, state.CauseUnauthorized)},
		"an old snapshot has no cause":   {snap: with(snapshotOf("a"), state.PartACLs, "")},
		"an unneeded part timed out":     {snap: with(snapshotOf("a"), state.PartQuorum, state.CauseTimeout)},
		"a permission hides some topics": {snap: with(snapshotOf("a"), state.PartTopicList, state.CauseUnauthorized)},
		"a permission hides all of them": {
			snap: with(snapshotOf(), state.PartTopicList, state.CauseUnauthorized), want: "cannot see any topic",
		},
	} {
		t.Run(name, func(t *testing.T) {
			ws := workspaceIn(t, t.TempDir())
			ws.Options.Config.Cluster = test.label
			if test.hcl != "" {
				writeConfig(t, ws.Options.Dir, test.hcl)
			}
			if test.snap != nil {
				useSnapshot(t, ws, test.snap)
			}
			_, err := Import(t.Context(), ws.Options, test.options, func(path string) {
				assert.Empty(t, test.want, "%s was written", path)
			})
			expectRefusal(t, err, test.want)
		})
	}
}

func TestAnImportMarksAClusterAsHostedOnlyIfItRefusesMoves(t *testing.T) {
	unreadMoves := func(cause state.Cause) func(*state.Snapshot) {
		return func(s *state.Snapshot) {
			s.AddUnread(state.Unread{What: state.PartReassignments, Reason: "why", Cause: cause})
		}
	}
	for name, test := range map[string]struct {
		change   func(*state.Snapshot)
		isHosted bool
	}{
		"it is ordinary":         {func(*state.Snapshot) {}, false},
		"it hides its replicas":  {func(s *state.Snapshot) { s.NotOffered.Replicas = true }, true},
		"it lacks the request":   {func(s *state.Snapshot) { s.MarkNotOffered(state.ListReassignmentsAPI) }, true},
		"it rejects the request": {unreadMoves(state.CauseRejected), true},
		"the cause is unknown":   {unreadMoves(""), false},
	} {
		t.Run(name, func(t *testing.T) {
			ws, snap := workspaceIn(t, t.TempDir()), snapshotOf("a")
			ws.Options.Config.Cluster = "prod"
			test.change(snap)
			useSnapshot(t, ws, snap)
			r, err := Import(t.Context(), ws.Options, importer.Options{}, func(string) {})
			require.NoError(t, err)
			assert.Equal(t, test.isHosted, r.Loaded.Desired.Cluster.Hosted)
			assert.Empty(t, r.AddedCluster)
		})
	}
}

func TestAFirstImportOfAnEmptyClusterWritesNothing(t *testing.T) {
	ws := workspaceIn(t, t.TempDir())
	useCluster(t, ws, snapshotOf())
	_, err := Import(t.Context(), ws.Options, importer.Options{}, func(path string) { t.Errorf("%s was written", path) })
	expectRefusal(t, err, "has no topics yet")
}

func TestWhichClusterBlockAnImportAdds(t *testing.T) {
	const other, team = "cluster \"prod\" { cluster_id = \"other\" }\n", "team \"t\" { topics = [\"t*\"] }\n"
	for name, test := range map[string]struct {
		hcl, label string
		// want has the labels after the import, and added is the one that it reports as added beside others.
		want, added string
	}{
		"a first one":                {want: "shop"},
		"one beside teams":           {hcl: team, want: "shop"},
		"none for declared topics":   {hcl: `topic "b" {}`},
		"one beside another":         {hcl: other, label: "dev", want: "dev prod", added: "dev"},
		"none for one that is known": {hcl: other + devBlock, label: "dev", want: "dev prod"},
	} {
		t.Run(name, func(t *testing.T) {
			ws := workspaceIn(t, filepath.Join(t.TempDir(), "shop"))
			writeConfig(t, ws.Options.Dir, test.hcl)
			ws.Options.Config.Cluster = test.label
			useCluster(t, ws, snapshotOf("a"))
			var written []string
			r, err := Import(t.Context(), ws.Options, importer.Options{}, func(path string) { written = append(written, path) })
			require.NoError(t, err)
			assert.Equal(t, test.want, strings.Join(lists.SortedUnique(config.ClusterNames(ws.Options.Dir)), " "))
			assert.Equal(t, test.added, r.AddedCluster)
			assert.Equal(t, lists.Map(r.Files, func(f importer.File) string { return filepath.Join(ws.Options.Dir, f.Name) }),
				written)
		})
	}
}

func TestAFirstImportWritesWhatAClusterHasBesidesTopicsOfUsers(t *testing.T) {
	withACL, withQuota := snapshotOf(), snapshotOf()
	withACL.Access = &state.Access{
		Authorizer: true, ACLs: declaredBy(t, `principal "User:app" { reads = ["a"] }`).Principals[0].ACLs,
	}
	withQuota.Values = map[string]*state.ValueSet{
		state.Quotas.Block: {Entities: map[string]map[string]string{"User:app": {"request_percentage": "5"}}},
	}
	useLive := func(t *testing.T, ws *workspace, s *state.Snapshot) { useCluster(t, ws, s) }
	for name, test := range map[string]struct {
		snap   *state.Snapshot
		source func(*testing.T, *workspace, *state.Snapshot)
	}{
		"an internal topic": {snapshotOf("__consumer_offsets"), useLive},
		"an ACL":            {withACL, useLive},
		"a quota":           {withQuota, useSnapshot},
	} {
		t.Run(name, func(t *testing.T) {
			ws := workspaceIn(t, t.TempDir())
			test.source(t, ws, test.snap)
			_, err := Import(t.Context(), ws.Options, importer.Options{}, func(string) {})
			require.NoError(t, err)
		})
	}
}

func TestAnImportWarnsOfWhatItCouldNotRead(t *testing.T) {
	ws, snap := workspaceIn(t, t.TempDir()), snapshotOf("a")
	snap.AddUnread(state.Unread{What: state.PartQuorum, Reason: "why", Cause: state.CauseTimeout})
	useSnapshot(t, ws, snap)
	reporter := record(ws)
	_, err := Import(t.Context(), ws.Options, importer.Options{}, func(string) {})
	require.NoError(t, err)
	assert.Contains(t, reporter.shown, "quorum")
}

func TestAnImportComparesIDsWithoutTheSecretsAndBlocksOfOtherClusters(t *testing.T) {
	const sasl = `sasl {
 mechanism = "PLAIN"
 username = "u"
 password = env("BALLAST_TEST_UNSET")
}
`
	ws := workspaceOf(t, `cluster "prod" {
 cluster_id = "id"
`+sasl+`}
broker "1" { drain = 5 }`)
	ws.Options.Config.Cluster = "dev"
	useCluster(t, ws, snapshotOf("a"))
	_, err := Import(t.Context(), ws.Options, importer.Options{}, func(string) {})
	expectRefusal(t, err, `This is cluster "prod"`)
}

func TestAnImportOfAHostedClusterDoesNotWarnOfItsDeniedMoves(t *testing.T) {
	ws, snap := workspaceIn(t, t.TempDir()), snapshotOf("a")
	ws.Options.Config.Cluster = "prod"
	snap.AddUnread(state.Unread{What: state.PartReassignments, Reason: "why", Cause: state.CauseRejected})
	useSnapshot(t, ws, snap)
	reporter := record(ws)
	_, err := Import(t.Context(), ws.Options, importer.Options{}, func(string) {})
	require.NoError(t, err)
	assert.Contains(t, reporter.shown, "place_replicas = false")
	assert.NotContains(t, reporter.shown, findings.Unread(snap.Unread)[0].Summary)
}

func TestANewClusterBlockGetsTheAddressesOnlyOfALiveImport(t *testing.T) {
	for _, isLive := range []bool{true, false} {
		t.Run(fmt.Sprintf("isLive=%v", isLive), func(t *testing.T) {
			ws := workspaceIn(t, t.TempDir())
			ws.Options.Config.Cluster = "prod"
			useCluster(t, ws, snapshotOf("a"))
			ws.Options.Connect.Bootstrap = append(ws.Options.Connect.Bootstrap, "alias:9092")
			if !isLive {
				useSnapshot(t, ws, snapshotOf("a"))
			}
			r, err := Import(t.Context(), ws.Options, importer.Options{}, func(string) {})
			require.NoError(t, err)
			got := r.Loaded.Desired.Cluster.Bootstrap
			assert.Equal(t, isLive, slices.Contains(got, "alias:9092"), "%q", got)
		})
	}
}

func TestAnImportNeedsNoCallback(t *testing.T) {
	ws := workspaceIn(t, t.TempDir())
	useSnapshot(t, ws, snapshotOf("a"))
	_, err := Import(t.Context(), ws.Options, importer.Options{}, nil)
	require.NoError(t, err)
}

func TestWithoutAViewTheErrorHasTheFirstProblem(t *testing.T) {
	ws := workspaceOf(t, prodBlock+`topik "a" {}`)
	useSnapshot(t, ws, snapshotOf("a"))
	_, ofImport := Import(t.Context(), ws.Options, importer.Options{}, nil)
	ws.Options.Config.Cluster = "dev"
	_, ofNewCluster := Import(t.Context(), ws.Options, importer.Options{}, nil)
	for _, err := range []error{ofImport, ofNewCluster} {
		require.ErrorContains(t, err, "topik")
		assert.NotContains(t, err.Error(), "above")
	}
}
