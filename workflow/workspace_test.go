package workflow

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/config"
	"ballast/config/diag"
	"ballast/state"
	"ballast/state/kafka"
	"ballast/state/sandbox"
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

// expectText checks that a text contains want. If want is "", the text must be empty.
func expectText(t *testing.T, name, got, want string) {
	t.Helper()
	if (got == "") != (want == "") || !strings.Contains(got, want) {
		t.Errorf("%s: got %q, want %q", name, got, want)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// expectError checks that the text of an error contains want. If want is "", there must be no error.
func expectError(t *testing.T, name string, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || (err != nil && !strings.Contains(diag.Text(err.Error(), diag.RemediesOf(err)), want)) {
		t.Errorf("%s: got the error %v, want %q", name, err, want)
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
	must(t, os.MkdirAll(dir, 0o755))
	must(t, os.WriteFile(filepath.Join(dir, "main.hcl"), []byte(hcl), 0o644))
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
	snap := &state.Snapshot{ClusterID: "id", TakenAt: time.Now(), Brokers: []state.Broker{{ID: 1, Host: "kafka-1", Port: 9092, Alive: true}}}
	for _, name := range topics {
		partition := state.Partition{Replicas: []state.BrokerID{1}, ISR: []state.BrokerID{1}, Leader: 1}
		snap.Topics = append(snap.Topics, state.Topic{Name: name, Config: map[string]state.ConfigValue{}, Partitions: []state.Partition{partition}})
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
	must(t, err)
	t.Cleanup(func() { box.Close() })
	ws.Options.Connect = ConnectFlags{Bootstrap: box.Bootstrap(), Embedded: true, Dial: network.Dial}
	return box
}

func TestOnlyAFailedConnectionCountsAsUnreachable(t *testing.T) {
	noAnswer := func(cause state.Cause) error { return &state.NoAnswerError{Cause: cause, Err: errors.New("no")} }
	for err, want := range map[error]string{
		noAnswer(state.CauseDNS): "Cannot connect to the brokers",
		&kafka.AddressError{Failures: []state.Unread{{Cause: state.CauseDNS}}}: "Cannot connect to the brokers",
		noAnswer(state.CauseTimeout): "Cannot read the cluster",
		diag.Fail("Explained", "no"): "Explained",
	} {
		summary, isTemporary := failureOfCheck(nil, ReadError(t.Context(), err))
		if summary != want || isTemporary != strings.Contains(want, "connect") {
			t.Errorf("%v: got %q, temporary: %t; want %q, and temporary only for a failed connection", err, summary, isTemporary, want)
		}
	}
}

func TestASnapshotHasTheLabelOfItsClusterAndItsOffsets(t *testing.T) {
	reads := map[string]int{}
	for _, traffic := range []string{NoTraffic, DayTraffic} {
		ws := workspaceOf(t, prodBlock)
		ws.Options.Traffic = traffic
		box := useCluster(t, ws, snapshotOf("a"))
		snap, err := ws.takeSnapshot(t.Context())
		must(t, err)
		if snap.ClusterName != "prod" || snap.Topics[0].Partitions[0].Offsets == nil {
			t.Errorf("with -traffic %s: got %+v", traffic, snap)
		}
		reads[traffic] = len(box.Requests(kmsg.ListGroups.Int16()))
	}
	if reads[NoTraffic] != reads[DayTraffic] {
		t.Errorf("rates must not cause another reading of the groups: %v", reads)
	}
}

func TestAClusterWithoutAnIDIsNotTakenForAnotherLabel(t *testing.T) {
	ws := workspaceOf(t, prodBlock+devBlock)
	ws.Options.Config.Cluster = "prod"
	useCluster(t, ws, snapshotOf()).InjectFault(sandbox.Fault{Key: kmsg.Metadata.Int16(), Rewrite: func(r kmsg.Response) {
		r.(*kmsg.MetadataResponse).ClusterID = nil
	}})
	must(t, ws.connect(t.Context()))
}
