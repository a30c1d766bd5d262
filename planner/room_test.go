package planner_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ballast/config"
	"ballast/internal/lists"
	"ballast/planner"
	"ballast/planner/findings"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/test/given"
)

// withDisks gives each live broker one log dir of the given gigabytes, which holds only its replicas.
func withDisks(s *state.Snapshot, gigabytes ...int64) *state.Snapshot {
	loads := s.Loads()
	for i, size := range gigabytes {
		if b := &s.Brokers[i]; b.Alive {
			free := size*gigabyte - loads[b.ID].Bytes
			b.LogDirs = []state.LogDir{{Path: "/a", Total: state.KnownSize(size * gigabyte), Usable: state.KnownSize(free)}}
		}
	}
	return s
}

// diskPercents returns how full the known disks of the brokers that keep replicas are after a plan.
func diskPercents(p *plans.Plan) (percents []float64) {
	for _, b := range p.Brokers {
		if b.After.DiskPercent != nil && b.After.Replicas > 0 {
			percents = append(percents, *b.After.DiskPercent)
		}
	}
	return percents
}

// mixedCluster has two racks, each with a disk of 2 TB and one of 500 GB. All are 24 % full.
func mixedCluster() *state.Snapshot {
	lists := slices.Concat(times(48, 1), times(48, 2), times(12, 3), times(12, 4))
	return withDisks(given.Cluster(4, 2, withSize(topic("t", lists...), 10)), 2000, 2000, 500, 500)
}

func TestAHigherFactorKeepsDisksOfSeveralSizesClose(t *testing.T) {
	d, s := desired(declaredTopic("t", 0, 2)), mixedCluster()
	for name, p := range map[string]*plans.Plan{
		"by hand":    planOf(d, s),
		"by a merge": merged(d, s, plans.TopicKey("t", plans.FieldReplicationFactor, "")),
	} {
		t.Run(name, func(t *testing.T) {
			noErrors(t, p)
			percents := diskPercents(p)
			assert.LessOrEqual(t, slices.Max(percents)-slices.Min(percents), 15.0)
			assert.False(t, reports(p, "bytes_uneven"))
			assert.Equal(t, 120, p.Summary.ReplicasAdded)
			assert.Zero(t, p.Summary.LeadersMoved)
		})
	}
}

func TestAnExplanationNamesTheDiskThatACopySpares(t *testing.T) {
	d, s := desired(declaredTopic("t", 0, 2)), mixedCluster()
	for partition := range int32(48) {
		if r := explained(t, d, s, "t", partition).Replicas[1]; strings.Contains(r.Why, "more room") {
			verdict := alternativeFor(t, r, 4).Verdict
			assert.Equal(t, state.BrokerID(2), r.Broker)
			assert.Contains(t, r.Why, "broker 4 would be")
			assert.Contains(t, verdict, "% full")
			return
		}
	}
	t.Error("no explanation mentions the room on the disks")
}

func TestAPlanThatLeavesDisksFarApartNamesTheRemedy(t *testing.T) {
	even := declaredTopic("t", 0, 2)
	even.Replicas.Balance = config.BalanceTopic
	large := declaredTopic("u", 40, 1, state.RetentionBytes, fmt.Sprint(20*gigabyte))
	pinned := declaredTopic("t", 0, 0)
	pinned.Replicas.Pin = map[int32][]state.BrokerID{}
	for partition := range int32(12) {
		pinned.Replicas.Pin[partition] = given.On(3)
	}
	for name, test := range map[string]struct {
		d       *config.Desired
		targets []string
		want    []string
	}{
		"an even topic":        {d: desired(even), want: []string{"weight", `balance { by = ["disk"] }`}},
		"new partitions":       {d: desired(large), want: []string{"weight", "new partitions"}},
		"pins":                 {d: desired(pinned), want: []string{"between 18 and 48 %", "broker 3 the fullest"}},
		"a balance of leaders": {d: balanced(desired(pinned), config.ByLeaders), want: []string{`add "disk"`}},
		"a balance outside of it": {
			balanced(desired(pinned), config.ByDisk), []string{"topic.t"}, []string{"-target balance"},
		},
		"a plan that adds no data": {d: desired(declaredTopic("u", 40, 1))},
	} {
		t.Run(name, func(t *testing.T) {
			s := mixedCluster()
			if test.want == nil {
				s = withDisks(s, 9000, 9000, 200, 200)
			}
			p := planner.Make(test.d, s, planner.Options{Targets: test.targets})
			if test.want != nil {
				mentions(t, diagnostic(t, p, "bytes_uneven"), test.want...)
			} else {
				assert.False(t, reports(p, "bytes_uneven"), "the plan says %v, want no warning about the disks", codes(p))
			}
		})
	}
}

// Broker 1 has ten replicas, and only broker 2 can take them. Its disk has 1 TB.
func TestACopyThatCanWaitLeavesFivePercentFree(t *testing.T) {
	for name, test := range map[string]struct {
		megabytes, freeGB int64
		edit              func(*config.Desired, *state.Snapshot)
		isRefused         bool
	}{
		"5 % are left":      {megabytes: 10_000, freeGB: 150},
		"less is left":      {megabytes: 10_000, freeGB: 149, isRefused: true},
		"tiny copies":       {megabytes: 500, freeGB: 20},
		"copies that count": {megabytes: 600, freeGB: 20, isRefused: true},
		"no headroom": {megabytes: 10_000, freeGB: 110, edit: func(d *config.Desired, _ *state.Snapshot) {
			d.Apply.DiskHeadroom = 1
		}},
		"a repair that restores writes": {megabytes: 10_000, freeGB: 110, edit: func(d *config.Desired, s *state.Snapshot) {
			s.Topics[0].Config[state.MinISRConfig] = state.ConfigValue{Value: "2", Source: state.SourceDefault}
			given.Down(s, 1)
			declareBroker(d, config.Broker{ID: 1, Dead: true})
		}},
		"another log dir has room, but not for these": {
			megabytes: 10_000, freeGB: 120, isRefused: true,
			edit: func(_ *config.Desired, s *state.Snapshot) {
				s.Broker(2).LogDirs = append(s.Broker(2).LogDirs, logDirAt("/small", 11*gigabyte, 0))
				s.Broker(2).LogDirs[0].Usable = state.KnownSize(140 * gigabyte)
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := withFreeSpace(given.Cluster(3, 0, topic("t", times(10, 1, 3)...)), 500, test.freeGB, 500)
			for _, p := range s.Partitions {
				p.Size = state.KnownSize(test.megabytes * 1e6)
			}
			d := drain(desired(declaredTopic("t", 0, 2)), 1)
			if test.edit != nil {
				test.edit(d, s)
			}
			p := planOf(d, s)
			if test.isRefused {
				mentions(t, diagnostic(t, p, "disk_full"), "Broker 2", "5 % free", "disk_headroom = 1")
			} else {
				noErrors(t, p)
				assert.Equal(t, 10, p.Summary.ReplicasAdded)
			}
		})
	}
}

func TestAnErrorAboutDiskSpaceNamesTheLargestCopy(t *testing.T) {
	s := given.Cluster(2, 0, withSize(topic("a", given.On(1)), 5), withSize(topic("b", given.On(1)), 20),
		withSize(topic("c", given.On(1)), 5))
	d := drain(desired(declaredTopic("a", 1, 1), declaredTopic("b", 1, 1), declaredTopic("c", 1, 1)), 1)
	tooFull := diagnostic(t, planOf(d, withFreeSpace(s, 500, 70)), "disk_full")
	mentions(t, tooFull, "must leave 5 % free", "The largest copy is b-0 (20 GB).")
	doesNotFit := diagnostic(t, planOf(d, withFreeSpace(s, 500, 25)), "disk_full")
	mentions(t, doesNotFit, "It has 25 GB free", "The largest copy is b-0 (20 GB).")
}

// Log dir /a of broker 1 has 100 GB. Its other log dir can take 70 GB before it is 95 % full.
func TestTheDrainOfALogDirLeavesFivePercentFree(t *testing.T) {
	for brokers, wantCopies := range map[int]int{1: 0, 2: 3} {
		t.Run(fmt.Sprintf("brokers=%v", brokers), func(t *testing.T) {
			s := given.Cluster(brokers, 0, withSize(topic("t", times(10, 1)...), 10))
			s.Broker(1).LogDirs = []state.LogDir{logDirAt("/a", 1000*gigabyte, 10), logDirAt("/b", 1000*gigabyte, 88)}
			for _, p := range s.Partitions {
				putReplica(p, 1, s.Broker(1).LogDirs[0])
			}
			block := config.Broker{ID: 1, LogDirs: config.LogDirs{{Path: "/a", Drain: true}}}
			p := planOf(declareBroker(desired(declaredTopic("t", 0, 1)), block), s)
			if brokers == 1 {
				mentions(t, diagnostic(t, p, "disk_full"), `log dir "/b" to 98.0 %`)
			} else {
				noErrors(t, p)
				assert.Equal(t, wantCopies, p.Summary.ReplicasAdded)
				assert.Len(t, p.LogDirMoves, 7)
			}
		})
	}
}

func TestABalanceLeavesFivePercentFree(t *testing.T) {
	s := withFreeSpace(given.Cluster(2, 0, withSize(topic("t", times(90, 1)...), 10)), 10, 80)
	p := planOf(balanced(desired(declaredTopic("t", 0, 1)), config.ByDisk), s)
	noErrors(t, p)
	assert.LessOrEqual(t, p.Summary.ReplicasAdded, 3)
}

// Broker 1 is dead and broker 2 drains. Brokers 3 and 4 have the space for the repair, but not for the drain.
func TestARefusedDrainDoesNotStopARepair(t *testing.T) {
	dead, drained := plans.BrokerKey(1, plans.FieldDead, ""), plans.BrokerKey(2, plans.FieldDrain, "")
	for name, options := range map[string]planner.Options{
		"by hand":    {},
		"by targets": {Targets: []string{"broker.*"}},
		"by a merge": {Scope: plans.OnlyKeys([]plans.Key{dead, drained})},
	} {
		for _, freeGB := range []int64{120, 70} { // With 70 GB, the copies do not fit at all.
			t.Run(fmt.Sprint(name, ", ", freeGB), func(t *testing.T) {
				lists := slices.Concat(times(2, 2, 1), times(14, 2))
				s := withFreeSpace(given.Cluster(4, 0, withSize(topic("t", lists...), 10)), 500, 500, freeGB, freeGB)
				given.Down(s, 1)
				d := declareBroker(drain(desired(declaredTopic("t", 0, 0)), 2), config.Broker{ID: 1, Dead: true})
				p := planner.Make(d, s, options)
				noErrors(t, p)
				loads := afterPlan(p, s).Loads()
				assert.Zero(t, loads[1].Replicas)
				assert.Equal(t, 16, loads[2].Replicas)
				mentions(t, diagnostic(t, p, "awaits_space"), "broker 2 is left out", "too little disk space")
				isPending := func(u plans.Unmet) bool { return u.Fails() && u.Address == drained.Address }
				assert.True(t, slices.ContainsFunc(p.Unmet, isPending), "%+v", p.Unmet)
				if p.Scope.IsMerge {
					assert.Equal(t, drained, p.Unmet[0].Key)
				}
				assert.Empty(t, planner.Undeclared(d, p))
				assert.True(t, p.Scope.HasKey(drained), "%+v", p.Scope)
			})
		}
	}
}

// The topic's new override must be in place before the default falls, or the topic loses records.
func TestABrokerDefaultWaitsForATopicThatLacksSpace(t *testing.T) {
	repaired, large := withSize(topic("r", given.On(2, 1)), 10), withSize(topic("t", times(14, 2)...), 10)
	s := withPlainValues(withFreeSpace(given.Cluster(4, 0, repaired, large), 500, 500, 120, 120))
	given.Down(s, 1)
	d := loadHCL(t, defaultsBlock(`"log.retention.ms" = 1000`, true)+`
		broker "1" { dead = true }
		topic "t" {
			replication_factor = 2
			config = { "retention.ms" = "30d" }
		}`)
	p := planOf(d, s)
	noErrors(t, p)
	change(t, p, "r")
	unchanged(t, p, "t")
	assert.Empty(t, p.Values, "want it to leave the defaults alone")
}

func TestNoPlanThatCanWaitOverfillsDisksOfAnySize(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := drawHealthyCluster(t, 12)
		d := drawDesired(t, s)
		drawMixedDisks(t, s)
		if sometimes(t, "balance") {
			balanced(d, config.ByDisk)
		}
		for i := range d.Topics {
			delete(d.Topics[i].Config, state.MinISRConfig)
		}
		logInput(t, d, s)
		p := planOf(d, s)
		if expectVerified(t, p); reports(p, "disk_full") {
			return
		}
		for _, b := range p.Brokers {
			dirs := b.LogDirs
			if live := s.Broker(b.ID); live != nil && len(live.LogDirs) == 1 {
				total := live.LogDirs[0].Total.Bytes
				used := total - live.LogDirs[0].Usable.Bytes
				dirs = []plans.LogDir{{TotalBytes: total, UsedBefore: used, UsedAfter: used + b.After.Bytes - b.Before.Bytes}}
			}
			for _, dir := range dirs {
				if dir.UsedAfter-dir.UsedBefore > dir.TotalBytes/200 {
					require.GreaterOrEqual(t, dir.TotalBytes-dir.UsedAfter, dir.TotalBytes/100*5,
						"5 %% of broker %d stay free: %v", b.ID, codes(p))
				}
			}
		}
	})
}

// The disks are never so full that a copy lacks space.
func TestTheSizesOfDisksNeverCauseACopy(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := drawHealthyCluster(t, 12)
		d := drawDesired(t, s)
		for i := range s.Topics {
			withSize(s.Topics[i], rapid.Int64Range(1, 20).Draw(t, "GB"))
		}
		resize := func(s *state.Snapshot) {
			for i := range s.Brokers {
				total := rapid.SampledFrom([]int64{3000, 6000, 24_000}).Draw(t, "capacity") * gigabyte
				s.Brokers[i].LogDirs = []state.LogDir{logDirAt("/a", total, rapid.Int64Range(25, 60).Draw(t, "percent full"))}
			}
		}
		want := planOf(d, s).Summary.ReplicasAdded
		resize(s)
		require.Equal(t, want, planOf(d, s).Summary.ReplicasAdded)
		d, s = applied(d, s)
		resize(s)
		again := planOf(d, s)
		require.Empty(t, again.Changes, "after the disks were resized")
	})
}

// Each broker leads two busy partitions and eight quiet ones, each of a topic of its own.
func TestTheEndOfADemotionEvensOutTraffic(t *testing.T) {
	const busy = 10_000_000
	for seed := range uint64(16) {
		random := rand.New(rand.NewPCG(seed, 1))
		brokers := 3 + 3*int(seed%2)
		var topics []state.Topic
		for i, name := range random.Perm(10 * brokers) {
			list := given.On(state.BrokerID(i%brokers + 1))
			for _, rack := range random.Perm(2) {
				list = append(list, state.BrokerID((i+rack+1)%3+3*random.IntN(brokers/3)+1))
			}
			live := topic(fmt.Sprintf("t%02d", name), list)
			live.Partitions[0].ReadRate = state.Rate{Known: true, BytesPerSecond: 1000}
			if i < 2*brokers {
				live.Partitions[0].ReadRate.BytesPerSecond = busy
			}
			topics = append(topics, live)
		}
		e := &everyday{Desired: desired(), live: given.Cluster(brokers, 3, topics...)}
		e.demote()
		e.apply(t)
		setBlock(e.Desired, config.Broker{ID: 1, Leads: true})
		p := e.apply(t)
		sent := make([]int64, brokers)
		for _, partition := range e.live.Partitions {
			sent[partition.Replicas[0]-1] += partition.ReadRate.BytesPerSecond
		}
		led := lists.Map(sent, func(rate int64) int64 { return rate / busy })
		assert.Equal(t, int64(2), slices.Max(led), "seed %d", seed)
		assert.NotZero(t, findings.NeedsOf(e.Desired, e.live, p).Of("t00"), "seed %d: a live plan measures the traffic", seed)
	}
}

func TestTrafficDoesNotMakeATopicUnevenAtTheEndOfADemotion(t *testing.T) {
	onEverydayClusters(t, 3, func(t *testing.T, e *everyday) {
		random := rand.New(rand.NewPCG(1, 2))
		for _, p := range e.live.Partitions {
			p.ReadRate = state.Rate{Known: true, BytesPerSecond: 1000 << random.IntN(15)}
		}
		e.demote()
		e.apply(t)
		setBlock(e.Desired, config.Broker{ID: 1, Leads: true})
		e.apply(t)
		led := (&state.Snapshot{Topics: e.live.Topics[:1]}).Loads()[1].Leaders
		assert.GreaterOrEqual(t, led, 3)
		assert.LessOrEqual(t, led, 5)
	})
}
