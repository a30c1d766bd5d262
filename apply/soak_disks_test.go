package apply_test

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/config"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
)

const (
	soakDiskBytes = 10_000 * mb
	soakDiskRate  = 5 * mb
)

// newDiskSoak is a scenario with two disks per broker. It drains broker 6 and a disk of
// broker 3, and can also balance.
func newDiskSoak(t *testing.T, seed uint64) *soak {
	r := rand.New(rand.NewPCG(seed, 3))
	s := &soak{random: r, desired: desiredState(soakDiskRate)}
	for _, name := range []string{"t0", "t1", "t2"} {
		onePerRack := given.On(pick(r, given.On(1, 2)...), pick(r, given.On(3, 4)...), pick(r, given.On(5, 6, 6)...))
		s.topics = append(s.topics, given.SizedTopic(name, pick[int64](r, 0, 60*mb, 250*mb), onePerRack))
		s.desired.Topics = append(s.desired.Topics, declaredTopic(name, 1+r.IntN(2), 3))
	}
	s.lab = newLabWith(t, func(o *sandbox.Options) {
		simulated(o)
		for i := range o.Snapshot.Brokers {
			addRandomDisks(r, o.Snapshot, &o.Snapshot.Brokers[i])
		}
	}, s.topics...)
	s.desired.Apply.GateTimeout = 30
	s.desired.Apply.StallTimeout = 30
	s.desired.Apply.OnFailedGate = pick(r, config.StopOnFailedGate, config.CancelOnFailedGate)
	s.desired.Brokers = []config.Broker{
		{ID: 2},
		{ID: 3, LogDirs: config.LogDirs{{Path: "/a", Drain: true}}},
		{ID: 6, Drain: true},
	}
	s.desired.Balance = pick(r, nil, &config.ClusterBalance{
		By: []config.Measure{config.ByDisk}, Tolerance: config.DefaultTolerance,
	})
	return s
}

func addRandomDisks(r *rand.Rand, snap *state.Snapshot, b *state.Broker) {
	size := state.KnownSize(soakDiskBytes)
	b.LogDirs = []state.LogDir{{Path: "/a", Total: size, Usable: size}, {Path: "/b", Total: size, Usable: size}}
	for _, p := range snap.Partitions {
		if slices.Contains(p.Replicas, b.ID) {
			dir := &b.LogDirs[pick(r, 0, 0, 1)]
			dir.Usable.Bytes -= p.Size.Bytes
			p.LogDirs = append(p.LogDirs, state.ReplicaDir{Broker: b.ID, Path: dir.Path})
		}
	}
}

// playWithDisks runs a scenario of newDiskSoak. Usually it mixes disk faults with the other faults.
// In a third of the scenarios it instead takes away the free space that the copies need. Those runs
// are never killed or interrupted, because only a running apply protects the disks.
func (s *soak) playWithDisks() {
	if s.random.IntN(3) > 0 {
		s.play([]fault{
			(*soak).diskFails, (*soak).logDirRequestsFail, (*soak).brokerDies, (*soak).requestsFail, (*soak).copyStalls,
			(*soak).producersWrite,
		})
		return
	}
	setFree := func(bytes int64) {
		for id := range state.BrokerID(6) {
			require.NoError(s, s.SetLogDir(id+1, "/a", bytes))
			require.NoError(s, s.SetLogDir(id+1, "/b", bytes))
		}
	}
	// This space lasts longer than the time that the checker gives apply to react.
	s.after(s.randomDelay(), func() { setFree(35 * soakDiskRate) })
	s.attempt(s.plan(s.desired))
	s.passTime(time.Minute)
	setFree(soakDiskBytes / 2)
	s.converge()
}

// diskFails is a fault that fails a log dir of broker 2. It heals by declaring that log dir dead.
func (s *soak) diskFails() func() {
	s.note("/b of broker 2 fails")
	s.FailLogDir(2, "/b")
	return func() { s.desired.Brokers[0].LogDirs = config.LogDirs{{Path: "/b", Dead: true}} }
}

func (s *soak) logDirRequestsFail() func() {
	f := pick(s.random,
		sandbox.Fault{NoRequest: true},
		sandbox.Fault{NoResponse: true},
		sandbox.Fault{Code: kerr.ReplicaNotAvailable.Code}, // as if the broker had forgotten
		sandbox.Fault{Code: kerr.ClusterAuthorizationFailed.Code},
	)
	f.Key = kmsg.AlterReplicaLogDirs.Int16()
	f.Times = pick(s.random, 0, 1, 3)
	s.note("AlterReplicaLogDirs fails: %+v", f)
	return s.InjectFault(f)
}
