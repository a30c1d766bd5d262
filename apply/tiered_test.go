package apply_test

import (
	"testing"

	"ballast/apply/event"
	"ballast/state"
	"ballast/state/sandbox"
)

// newTieredLab returns a lab with a partition of 1 GB, of which 900 MB are also in tiered storage.
// On brokers with an ID up to skipping, new replicas do not copy the tiered part. Broker 2 has free
// bytes of disk space.
func newTieredLab(t *testing.T, skipping state.BrokerID, free int64) *lab {
	topic := withOverride(liveTopic("orders", 1000*mb, list(1)), state.RemoteStorage, "true")
	topic.Partitions[0].Skipped = 900 * mb
	return newLabWith(t, func(o *sandbox.Options) {
		for id := state.BrokerID(1); id <= skipping; id++ {
			o.Snapshot.Broker(id).Config = map[string]state.ConfigValue{state.SkipTieredConfig: {Value: "true", Source: state.SourceStatic}}
		}
		o.Snapshot.Broker(2).LogDirs = []state.LogDir{{Path: "/a", Total: state.KnownSize(free), Usable: state.KnownSize(free)}}
	}, topic)
}

func TestACopyThatSkipsTieredStorageCountsOnlyTheRest(t *testing.T) {
	t.Parallel()
	topic := pinnedTopic("orders", list(1, 2))
	topic.Config[state.RemoteStorage] = "true"
	d := desiredState(2*mb, topic)

	l := newTieredLab(t, 6, 5000*mb)
	p := l.plan(d)
	if p.Summary.BytesToCopy != 100*mb || p.Estimate.Bytes != 100*mb || p.Estimate.Seconds > 80 || p.Brokers[1].Peak.Bytes != 1000*mb {
		t.Errorf("summary %+v\nestimate %+v\nbroker 2 %+v\nwant 100 MB to copy within 80 s, and a peak of 1000 MB on broker 2",
			p.Summary, p.Estimate, p.Brokers[1])
	}
	halfway := false
	l.onEvent = func(e event.Event) {
		if e.Kind != event.Progressed {
			return
		}
		halfway = halfway || (e.Progress.BytesDone > 25*mb && e.Progress.BytesDone < 75*mb)
		if e.Progress.Bytes != 100*mb {
			t.Errorf("progress is %+v, want a total of 100 MB", *e.Progress)
		}
	}
	if res := l.expectDone(p); res.Elapsed > 80 || !halfway {
		t.Errorf("took %.0f s, with progress near the half: %t; want at most 80 s and such progress\n%s",
			res.Elapsed, halfway, l.eventLog())
	}

	if p := newTieredLab(t, 5, 5000*mb).plan(d); p.Estimate.Bytes != 1000*mb {
		t.Errorf("if one broker does not skip, the estimate is %+v", p.Estimate)
	}
	if p := newTieredLab(t, 6, 500*mb).tryPlan(d); !p.Errored {
		t.Error("the plan accepts a disk that the replica will outgrow")
	}
}

func TestAReplicaThatSkippedUploadsStaysSmallAndCanLead(t *testing.T) {
	t.Parallel()
	topic := pinnedTopic("orders", list(2, 1))
	topic.Config[state.RemoteStorage] = "true"
	d := desiredState(2*mb, topic)
	l := newTieredLab(t, 6, 5000*mb)
	l.expectDone(l.plan(d))
	live, err := l.client.Snapshot(t.Context())
	l.must(err)
	size, free := live.Topic("orders").Size().Bytes, live.Broker(2).LogDirs[0].Usable.Bytes
	if (size+mb/2)/mb != 100 || size+free != 5000*mb {
		t.Errorf("the new leader has %d bytes and %d free, want 100 MB and the rest of 5 GB", size, free)
	}
	l.expectConverged(d, "")
}
