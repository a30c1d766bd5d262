package workflow

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/apply/journal"
	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/workflow/report/status"
)

func TestWhichPlansMeasureTraffic(t *testing.T) {
	retention := func(value string) string { return `topic "a" { config = { "retention.ms" = "` + value + `" } }` }
	for hcl, want := range map[string]bool{
		`topic "a" { ignore_config = ["*"] }`: false,
		retention("1d"):                       true,
		retention("7d"):                       false,
		retention("8d"):                       true,
		`balance { by = ["disk"] }`:           false,
		balanceByNetwork:                      true,
	} {
		t.Run(hcl, func(t *testing.T) {
			ws, snap := workspaceOf(t, hcl), snapshotOf("a")
			snap.Topics[0].Config[state.RetentionMs] = state.ConfigValue{Value: "604800000", Source: state.SourceTopic}
			useCluster(t, ws, snap)
			assert.Equal(t, want, Plan(t.Context(), ws.Options).Snapshot.Topics[0].Partitions[0].WriteRate.Known)
		})
	}
}

func TestAPlanReadsTheGroupsOfATopicOnceAndNotesAFailure(t *testing.T) {
	reads := map[string]int{}
	for _, traffic := range []string{NoTraffic, DayTraffic} {
		t.Run(traffic, func(t *testing.T) {
			ws := workspaceOf(t, `absent_topic "a" {}`)
			ws.Options.Traffic = traffic
			box := useCluster(t, ws, snapshotOf("a"))
			box.InjectFault(sandbox.Fault{Key: kmsg.ListGroups.Int16(), Code: kerr.ClusterAuthorizationFailed.Code})
			snap := Plan(t.Context(), ws.Options).Snapshot
			assert.True(t, snap.IsUnread(state.PartGroups))
			reads[traffic] = len(box.Requests(kmsg.ListGroups.Int16()))
		})
	}
	assert.Equal(t, reads[DayTraffic], reads[NoTraffic], "rates must not cause another reading of the groups")
}

func TestEvenAFailedPlanNamesTheJournalOfItsConfiguration(t *testing.T) {
	ws := workspaceOf(t, `
		journal {
			backend = "kafka"
			topic = "log"
		}`)
	ws.Options.Snapshot = filepath.Join(t.TempDir(), "missing.json")
	got := Plan(t.Context(), ws.Options).Plan.Journal
	assert.Equal(t, config.KafkaJournal, got.Backend)
	assert.Equal(t, "log", got.Topic)
}

func TestAJournalThatCannotBeReadIsUnreadOnce(t *testing.T) {
	ws := workspaceOf(t, prodBlock)
	useCluster(t, ws, snapshotOf())
	require.NoError(t, os.Mkdir(filepath.Join(ws.Options.Dir, journal.LocalDir), 0o755))
	require.NoError(t,
		os.WriteFile(filepath.Join(ws.Options.Dir, journal.LocalDir, "id.journal"), []byte("damaged\ndamaged\n"), 0o644))
	planned := Plan(t.Context(), ws.Options)
	warnings := lists.Filter(planned.Plan.Diagnostics, func(d diag.Diagnostic) bool {
		return d.Code == plans.JournalUnreadable
	})
	assert.True(t, planned.Snapshot.IsUnread(state.PartJournal), "for a plan")
	assert.Len(t, warnings, 1, "for a plan")
	r, _ := Drift(t.Context(), ws.Options)
	assert.Len(t, lists.Filter(r.Unread, func(u state.Unread) bool { return u.What == state.PartJournal }), 1,
		"for drift: want the journal once")
}

func TestAJournalThatCannotBeReadDoesNotLoosenConsent(t *testing.T) {
	ws := workspaceOf(t, prodBlock+`
topic "a" {
  config          = { "retention.ms" = "1d" }
  allow_data_loss = true
}`)
	snap := snapshotOf("a")
	snap.Topics[0].Config[state.RetentionMs] = state.ConfigValue{Value: "604800000", Source: state.SourceTopic}
	useCluster(t, ws, snap)
	require.NoError(t, os.Mkdir(filepath.Join(ws.Options.Dir, journal.LocalDir), 0o755))
	require.NoError(t,
		os.WriteFile(filepath.Join(ws.Options.Dir, journal.LocalDir, "id.journal"), []byte("damaged\ndamaged\n"), 0o644))
	// The journal can respond again by the time that the run starts, so the plan must lack the loss.
	applied, err := Apply(t.Context(), ws.Options, ApplyRequest{AutoApprove: true, Execute: executeNothing})
	require.NoError(t, err)
	assert.Empty(t, applied.Plan.Losses())
	assert.Len(t, applied.Plan.Holds, 1)
}

func TestAPlanNamesTheProgramThatHasMadeIt(t *testing.T) {
	ws := workspaceOf(t, prodBlock)
	ws.Options.Tool = "ballast 1.2.3"
	useSnapshot(t, ws, snapshotOf())
	assert.Equal(t, "ballast 1.2.3", Plan(t.Context(), ws.Options).Plan.Tool)
}

func TestAMoveThatEndsWhileAPlanReadsTheClusterIsStillBallasts(t *testing.T) {
	moves := []plans.Move{{Topic: "a", Before: []state.BrokerID{1}, After: []state.BrokerID{2}}}
	nextMoves := []plans.Move{{Topic: "a", Before: []state.BrokerID{2}, After: []state.BrokerID{3}}}
	submit := func(moves []plans.Move) journal.Record {
		return journal.Record{Kind: journal.KindWrite, Write: &journal.Write{Op: journal.Op(plans.Reassign), Moves: moves}}
	}
	ended := journal.Record{Kind: journal.KindEnded, Moves: moves}
	for name, c := range map[string]struct {
		before, meanwhile []journal.Record
		isOurs            bool
	}{
		"it ends":                  {meanwhile: []journal.Record{ended}, isOurs: true},
		"its run ends, too":        {meanwhile: []journal.Record{ended, {Kind: journal.KindEnd}}, isOurs: true},
		"the next move follows it": {meanwhile: []journal.Record{ended, submit(nextMoves)}, isOurs: true},
		"another move replaces it": {meanwhile: []journal.Record{submit(nextMoves)}, isOurs: true},
		"it was cancelled earlier": {before: []journal.Record{{Kind: journal.KindLost, Moves: moves}}, isOurs: false},
	} {
		t.Run(name, func(t *testing.T) {
			ws := workspaceOf(t, prodBlock+`topic "a" { ignore_config = ["*"] }`)
			snap := snapshotOf("a")
			snap.Brokers = append(snap.Brokers, state.Broker{ID: 2, Host: "kafka-2", Port: 9092, Alive: true})
			box := useCluster(t, ws, snap)
			box.StallMove("a", 0)
			require.NoError(t, box.ForeignReassignment("a", 0, 2))

			log, err := journal.OpenFile(ws.Options.Dir, snap.ClusterID)
			require.NoError(t, err)
			run := journal.Open(log, snap.ClusterID)
			defer run.Close()
			require.NoError(t, run.Lock(t.Context(), Holder("apply")))
			write := func(records ...journal.Record) {
				for _, r := range records {
					r.At = time.Now()
					require.NoError(t, run.Append(t.Context(), r))
				}
			}
			write(submit(moves))
			write(c.before...)
			box.InjectFault(sandbox.Fault{Key: kmsg.DescribeLogDirs.Int16(), Times: 1, Only: func(kmsg.Request) bool {
				write(c.meanwhile...)
				return true
			}})

			inFlight := Plan(t.Context(), ws.Options).Plan.InFlight
			require.Len(t, inFlight, 1)
			assert.Equal(t, c.isOurs, inFlight[0].Ours)
		})
	}
}

func TestALocalJournalInPlaceOfTheTopicCannotTellWhoHasStartedAMove(t *testing.T) {
	for backend, isUnknown := range map[string]bool{"kafka": true, "local": false} {
		t.Run(backend, func(t *testing.T) {
			ws := workspaceOf(t, prodBlock+`
				journal { backend = "`+backend+`" }
				topic "a" { ignore_config = ["*"] }`)
			ws.Options.LocalJournal = t.TempDir()
			snap := snapshotOf("a")
			snap.Brokers = append(snap.Brokers, state.Broker{ID: 2, Host: "kafka-2", Port: 9092, Alive: true})
			box := useCluster(t, ws, snap)
			box.StallMove("a", 0)
			require.NoError(t, box.ForeignReassignment("a", 0, 2))
			inFlight := Plan(t.Context(), ws.Options).Plan.InFlight
			require.Len(t, inFlight, 1)
			assert.Equal(t, isUnknown, inFlight[0].StarterUnknown)
			cluster, err := Open(t.Context(), ws.Options)
			require.NoError(t, err)
			report, err := status.Read(t.Context(), cluster.PrepareStatusRead(), nil)
			cluster.Close()
			require.NoError(t, err)
			assert.Equal(t, isUnknown, report.OwnerOfOthers == plans.UnknownOwner, "%s", report.OwnerOfOthers)
		})
	}
}
