package workflow

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/apply"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/workflow/report/check"
	"ballast/workflow/report/topics"
)

const newTopic = "topic \"new\" {\n partitions = 1\n replication_factor = 1\n}\n"

func expectRequests(t *testing.T, box *sandbox.Sandbox, key kmsg.Key, most int) {
	t.Helper()
	if got := len(box.Requests(key.Int16())); got > most {
		t.Errorf("%d requests of the kind %s, want at most %d", got, key.Name(), most)
	}
}

func TestAMergeReadsTheClusterOnceAndOnlyIfItHasWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRepository(t)
		base := r.commit(configs{"kafka": prodBlock})
		ws := r.workspace()
		ws.Options.LocalJournal = t.TempDir()
		box := useCluster(t, ws, snapshotOf("a"))
		merge := func(text, since string) {
			r.commit(configs{"kafka": prodBlock + text})
			box.ForgetRequests()
			applied, err := Apply(t.Context(), ws.Options, ApplyRequest{Changed: true, Since: since})
			if err != nil || applied.Exit != apply.ExitDone {
				t.Fatalf("the merge ends with %+v, %v, want it done", applied, err)
			}
		}
		merge(newTopic, base)
		expectRequests(t, box, kmsg.DescribeLogDirs, 1)
		merge(newTopic+"# A comment.", "")
		expectRequests(t, box, kmsg.DescribeLogDirs, 0)
		expectRequests(t, box, kmsg.DescribeConfigs, 0)
	})
}

func TestTopicsAsksOnlyAboutTheSelectedTopics(t *testing.T) {
	ws := workspaceIn(t, t.TempDir())
	box := useCluster(t, ws, snapshotOf("selected", "unrelated"))
	r, err := Topics(t.Context(), ws.Options, topics.Options{Globs: []string{"sel*"}})
	if err != nil || len(r.Topics) != 1 || r.Topics[0].Bytes == nil {
		t.Fatalf("got %+v, %v, want one topic with its size", r, err)
	}
	for _, request := range box.Requests() {
		sizes, isSizes := request.Message.(*kmsg.DescribeLogDirsRequest)
		if (isSizes && sizes.Topics == nil) || bytes.Contains(request.Message.AppendTo(nil), []byte("unrelated")) {
			t.Errorf("%s asks about the unrelated topic", kmsg.NameForKey(request.Key))
		}
	}
}

func TestACheckThatWaitsKeepsItsConnectionsAndPollsOnlyTheMetadata(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		snap := snapshotOf("a")
		snap.Brokers = append(snap.Brokers, state.Broker{ID: 2})
		snap.Topics[0].Partitions[0].Replicas = []state.BrokerID{1, 2}
		ws := workspaceIn(t, t.TempDir())
		box := useCluster(t, ws, snap)
		r, err := Check(t.Context(), ws.Options, check.Options{}, 20*time.Second)
		if err != nil || r.OK {
			t.Fatalf("got %+v, %v, want a failed check", r, err)
		}
		expectRequests(t, box, kmsg.DescribeLogDirs, 2)
		expectRequests(t, box, kmsg.ApiVersions, 8)
	})
}

func TestALongerRetentionWaitsForNoSampleOfACompactedTopic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		snap := snapshotOf("a", "compacted")
		snap.Topics[1].Config[state.CleanupPolicy] = state.ConfigValue{Value: "compact", Source: state.SourceTopic}
		for _, p := range snap.Partitions {
			p.Size, p.WriteRate = state.KnownSize(100e9), state.KnownRate(1e6)
		}
		ws := workspaceIn(t, t.TempDir())
		writeConfig(t, ws.Options.Dir, prodBlock+`topic "a" { config = { "retention.ms" = "30d" } }`)
		useCluster(t, ws, snap)
		ws.Options.SampleInterval = time.Minute
		began := time.Now()
		rate := Plan(t.Context(), ws.Options).Snapshot.Topic("a").Partitions[0].WriteRate
		if took := time.Since(began); !rate.Known || took >= time.Minute {
			t.Errorf("after %s the rate is %+v, want a known rate at once", took, rate)
		}
	})
}
