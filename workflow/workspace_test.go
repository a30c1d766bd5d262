package workflow

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/config"
	"ballast/config/diag"
	"ballast/state"
	"ballast/state/kafka"
	"ballast/state/sandbox"
	"ballast/test/given"
	"ballast/test/snapshotfile"
)

// recordingReporter is a Reporter that keeps the notices, and the summaries of the diagnostics.
type recordingReporter struct {
	silentReporter
	shown  string
	loaded *config.Loaded
}

func (v *recordingReporter) Loaded(in Invocation) { v.loaded = in.Loaded }

func (v *recordingReporter) Notice(text string) { v.shown += text + "\n" }

func (v *recordingReporter) Diagnostics(_ *config.Loaded, diags []diag.Diagnostic) {
	for _, d := range diags {
		v.Notice(d.Summary)
	}
}

func (v *recordingReporter) GroupedDiagnostics(l *config.Loaded, diags []diag.Diagnostic) {
	v.Diagnostics(l, diags)
}

// record makes a workspace keep what it shows.
func record(ws *workspace) *recordingReporter {
	v := &recordingReporter{}
	ws.Options.Reporter = v
	return v
}

// expectRefusal checks that the user reads want in the error or in its remedies. If want is "", nothing is refused.
func expectRefusal(t *testing.T, err error, want string) {
	t.Helper()
	if want == "" {
		assert.NoError(t, err)
	} else if assert.Error(t, err) {
		assert.Contains(t, diag.Text(err.Error(), diag.RemediesOf(err)), want)
	}
}

// workspaceIn returns a workspace for a directory. It is closed at the end of the test.
func workspaceIn(t *testing.T, dir string) *workspace {
	ws := newWorkspace(Options{Dir: dir, HasFlag: func(string, string) bool { return false }})
	t.Cleanup(ws.close)
	return ws
}

// writeConfig writes main.hcl into a directory, which it creates if necessary.
func writeConfig(t *testing.T, dir, hcl string) {
	t.Helper()
	require.NoError(t, os.MkdirAll(dir, 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "main.hcl"), []byte(hcl), 0o644))
}

// workspaceOf returns a workspace for a new directory with the given main.hcl.
func workspaceOf(t *testing.T, hcl string) *workspace {
	t.Helper()
	ws := workspaceIn(t, t.TempDir())
	writeConfig(t, ws.Options.Dir, hcl)
	return ws
}

// snapshotOf returns a cluster with the id "id" and one broker. Each of the topics has one partition.
func snapshotOf(topics ...string) *state.Snapshot {
	snap := &state.Snapshot{
		ClusterID: "id", TakenAt: time.Now(), Brokers: []state.Broker{{ID: 1, Host: "kafka-1", Port: 9092, Alive: true}},
	}
	for _, name := range topics {
		snap.Topics = append(snap.Topics, given.Topic(name, given.On(1)))
	}
	return snap
}

// useSnapshot makes a workspace read snap from a file.
func useSnapshot(t *testing.T, ws *workspace, snap *state.Snapshot) {
	t.Helper()
	ws.Options.Snapshot = filepath.Join(t.TempDir(), "snapshot.json")
	snapshotfile.Write(t, ws.Options.Snapshot, snap)
}

// useCluster starts an embedded cluster from snap, and gives the workspace the flags to reach it in memory.
func useCluster(t *testing.T, ws *workspace, snap *state.Snapshot) *sandbox.Sandbox {
	t.Helper()
	network := &sandbox.Network{}
	box, err := sandbox.Start(sandbox.Options{Snapshot: snap, Network: network})
	require.NoError(t, err)
	t.Cleanup(func() { box.Close() })
	ws.Options.Connect = ConnectFlags{Bootstrap: box.Bootstrap(), Embedded: true, Dial: network.Dial}
	return box
}

func TestOnlyAFailedConnectionCountsAsUnreachable(t *testing.T) {
	noResponse := func(cause state.Cause) error { return &state.NoResponseError{Cause: cause, Err: errors.New("no")} }
	for err, want := range map[error]string{
		noResponse(state.CauseDNS): "Cannot connect to the brokers",
		&kafka.AddressError{Failures: []state.Unread{{Cause: state.CauseDNS}}}: "Cannot connect to the brokers",
		noResponse(state.CauseTimeout):                                         "Cannot read the cluster",
		diag.Fail("Explained", "no"):                                           "Explained",
	} {
		t.Run(fmt.Sprint(err), func(t *testing.T) {
			summary, isTemporary := failureOfCheck(nil, ReadError(t.Context(), err))
			assert.Equal(t, want, summary)
			assert.Equal(t, strings.Contains(want, "connect"), isTemporary)
		})
	}
}

func TestASnapshotHasTheLabelOfItsClusterAndItsOffsets(t *testing.T) {
	reads := map[string]int{}
	for _, traffic := range []string{NoTraffic, DayTraffic} {
		t.Run(traffic, func(t *testing.T) {
			ws := workspaceOf(t, prodBlock)
			ws.Options.Traffic = traffic
			box := useCluster(t, ws, snapshotOf("a"))
			snap, err := ws.takeSnapshot(t.Context(), state.ValueKinds)
			require.NoError(t, err)
			assert.Equal(t, "prod", snap.ClusterName)
			assert.NotNil(t, snap.Topics[0].Partitions[0].Offsets)
			reads[traffic] = len(box.Requests(kmsg.ListGroups.Int16()))
		})
	}
	assert.Equal(t, reads[DayTraffic], reads[NoTraffic], "rates must not cause another reading of the groups")
}

func TestAClusterWithoutAnIDIsNotTakenForAnotherLabel(t *testing.T) {
	ws := workspaceOf(t, prodBlock+devBlock)
	ws.Options.Config.Cluster = "prod"
	useCluster(t, ws, snapshotOf()).InjectFault(sandbox.Fault{Key: kmsg.Metadata.Int16(), Rewrite: func(r kmsg.Response) {
		r.(*kmsg.MetadataResponse).ClusterID = nil
	}})
	require.NoError(t, ws.connect(t.Context()))
}
