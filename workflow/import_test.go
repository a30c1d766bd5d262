package workflow

import (
	"testing"

	"ballast/config/importer"
	"ballast/state"
)

func TestWhichImportsAreRefused(t *testing.T) {
	const prod, dev = "cluster \"prod\" { cluster_id = \"id\" }\n", "cluster \"dev\" { cluster_id = \"id\" }\n"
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
		"a first import":                  {snap: snapshotOf("a")},
		"it has no source":                {want: "No cluster is configured"},
		"teams name no source":            {hcl: `team "t" { topics = ["t*"] }`, want: "No cluster is configured"},
		"there is nothing to update":      {options: importer.Options{Update: true}, snap: snapshotOf("a"), want: "No configuration to update"},
		"an update changes nothing":       {hcl: `topic "a" {}`, options: importer.Options{Update: true}, snap: snapshotOf("a")},
		"all topics are declared":         {hcl: `topic "a" {}`, snap: snapshotOf("a"), want: "No topics to import"},
		"the cluster is empty":            {snap: snapshotOf(), want: "has no topics yet"},
		"an empty cluster gets its label": {label: "prod", snap: snapshotOf()},

		"a shared cluster":       {hcl: prod + dev, label: "prod", snap: snapshotOf("a"), want: `is shared with cluster "dev"`},
		"its topics are chosen":  {hcl: prod + dev, label: "prod", options: importer.Options{Topics: []string{"a"}}, snap: snapshotOf("a")},
		"its blocks are updated": {hcl: prod + dev, label: "prod", options: importer.Options{Update: true}, snap: snapshotOf("a")},

		"the id is that of the block":  {hcl: prod, snap: snapshotOf("a")},
		"the id is another":            {hcl: `cluster "prod" { cluster_id = "other" }`, snap: snapshotOf("a"), want: "This is another cluster"},
		"a new label has a known id":   {hcl: prod, label: "dev", snap: snapshotOf("a"), want: `This is cluster "prod"`},
		"a new label has a new id":     {hcl: `cluster "prod" { cluster_id = "other" }`, label: "dev", snap: snapshotOf("a")},
		"neither label has an id":      {hcl: `cluster "prod" {}`, label: "dev", snap: withoutID},
		"a new label has no source":    {hcl: prod, label: "dev", want: `Unknown cluster "dev"`},
		"the files are for no label":   {hcl: `topic "b" {}`, label: "dev", snap: snapshotOf("a"), want: "does not say which cluster it is for"},
		"teams are for any label":      {hcl: `team "t" { topics = ["t*"] }`, label: "dev", snap: snapshotOf("a")},
		"the ACLs timed out":           {snap: with(snapshotOf("a"), state.PartACLs, state.CauseTimeout), want: "Cannot read the ACLs"},
		"the quotas timed out":         {snap: with(snapshotOf("a"), state.Quotas.Part(), state.CauseTimeout), want: "Cannot read the quotas"},
		"the ACLs are denied":          {snap: with(snapshotOf("a"), state.PartACLs, state.CauseUnauthorized)},
		"an old snapshot has no cause": {snap: with(snapshotOf("a"), state.PartACLs, "")},
		"an unneeded part timed out":   {snap: with(snapshotOf("a"), state.PartQuorum, state.CauseTimeout)},
		"a right hides some topics":    {snap: with(snapshotOf("a"), state.PartTopicList, state.CauseUnauthorized)},
		"a right hides all of them":    {snap: with(snapshotOf(), state.PartTopicList, state.CauseUnauthorized), want: "cannot see any topic"},
	} {
		ws := newWorkspace(t, t.TempDir())
		ws.Options.Config.Cluster = test.label
		if test.hcl != "" {
			writeConfig(t, ws.Options.Dir, test.hcl)
		}
		if test.snap != nil {
			useSnapshot(t, ws, test.snap)
		}
		_, err := Import(t.Context(), ws, test.options, func(path string) {
			if test.want != "" {
				t.Errorf("%s: %s was written", name, path)
			}
		})
		expectError(t, name, err, test.want)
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
		ws, snap := newWorkspace(t, t.TempDir()), snapshotOf("a")
		ws.Options.Config.Cluster = "prod"
		test.change(snap)
		useSnapshot(t, ws, snap)
		r, err := Import(t.Context(), ws, importer.Options{}, func(string) {})
		must(t, err)
		if got := r.Loaded.Desired.Cluster.Hosted; got != test.isHosted || r.AddedCluster != "" {
			t.Errorf("%s: hosted: %t, added beside others: %q", name, got, r.AddedCluster)
		}
	}
}

func TestAFirstImportOfAnEmptyClusterWritesNothing(t *testing.T) {
	ws := newWorkspace(t, t.TempDir())
	useCluster(t, ws, snapshotOf())
	_, err := Import(t.Context(), ws, importer.Options{}, func(path string) { t.Errorf("%s was written", path) })
	expectError(t, "the import", err, "has no topics yet")
}
