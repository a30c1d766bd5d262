package planner_test

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"ballast/config"
	"ballast/planner"
	"ballast/plans"
	"ballast/state"
)

// drawDisks gives each live broker the log dirs /a and /b. On some brokers /a has failed, and on
// some the configuration drains /a or declares it dead.
func drawDisks(t *rapid.T, s *state.Snapshot, d *config.Desired) {
	for i := range s.Brokers {
		b := &s.Brokers[i]
		if !b.Alive {
			continue
		}
		b.LogDirs = nil
		for _, path := range []string{"/a", "/b"} {
			free := rapid.SampledFrom([]int64{900_000, 500_000, 2000}).Draw(t, "free")
			b.LogDirs = append(b.LogDirs, state.LogDir{Path: path, Total: state.KnownSize(1e6), Usable: state.KnownSize(free)})
		}
		failed := rapid.IntRange(0, 3).Draw(t, "failed") == 3
		if failed {
			b.LogDirs[0] = state.LogDir{Path: "/a", Offline: true}
		}
		for _, p := range s.Partitions {
			if slices.Contains(p.Replicas, b.ID) {
				putReplica(p, b.ID, rapid.SampledFrom(b.LogDirs).Draw(t, "dir"))
			}
		}
		declared := slices.ContainsFunc(d.Brokers, func(block config.Broker) bool { return block.ID == b.ID })
		if !declared && rapid.IntRange(0, 2).Draw(t, "block") == 2 {
			d.Brokers = append(d.Brokers, config.Broker{ID: b.ID, LogDirs: config.LogDirs{{Path: "/a", Dead: failed, Drain: !failed}}})
		}
	}
}

// putReplica puts a broker's replica into a log dir. In a failed log dir, the replica goes offline.
func putReplica(p *state.Partition, id state.BrokerID, dir state.LogDir) {
	if !dir.Offline {
		p.LogDirs = append(p.LogDirs, state.ReplicaDir{Broker: id, Path: dir.Path})
		return
	}
	p.Offline = append(p.Offline, id)
	p.ISR = state.Without(p.ISR, p.Offline)
	if p.Leader == id {
		p.Leader = append(slices.Clone(p.ISR), state.NoLeader)[0]
	}
}

func TestFailedAndDrainingDisksGetNoReplicaAndNoLeader(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := drawCluster(t)
		d := drawDesired(t, s)
		drawDisks(t, s, d)
		p := planner.Make(d, s, planner.Options{})
		expectVerified(t, p)
		var targets state.ReplicaDirs
		for _, m := range p.LogDirMoves {
			targets = append(targets, state.ReplicaDir{Broker: m.Broker, Path: m.To})
		}
		for _, c := range p.Changes {
			for _, a := range c.Assignments {
				targets = append(targets, a.LogDirs...)
			}
		}
		for _, to := range targets {
			if s.Broker(to.Broker).LogDir(to.Path).Offline || p.ClosesLogDir(to.Broker, to.Path) {
				t.Fatalf("%+v gets a replica", to)
			}
		}
		for _, step := range p.Steps {
			for _, m := range step.Moves {
				if step.Kind == plans.ElectLeaders && slices.Contains(s.Partition(m.Key()).Offline, m.After[0]) {
					t.Fatalf("%+v elects an offline replica of %+v", m, s.Partition(m.Key()))
				}
			}
		}
	})
}
