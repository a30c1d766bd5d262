package sizing

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ballast/config"
	"ballast/planner"
	"ballast/state"
	"ballast/test/given"
)

// brokers returns n equal brokers, which take the racks a, b, c in turn. With 0 racks, they have none.
func brokers(n, racks int) (out []Broker) {
	for i := range n {
		b := Broker{ID: state.BrokerID(i + 1), Weight: 1}
		if racks > 0 {
			b.Rack = string(rune('a' + i%racks))
		}
		out = append(out, b)
	}
	return out
}

// exampleInput returns an input on 6 brokers in 3 racks: 60 MB/s, kept for an hour.
// One partition accepts 10 MB/s, and one consumer reads 5 MB/s.
func exampleInput(change func(*Input)) Input {
	in := Input{
		Topic:           "t",
		Throughput:      60e6,
		Growth:          1,
		ProducerRate:    10e6,
		ConsumerRate:    5e6,
		Groups:          1,
		RF:              3,
		Retention:       3600,
		Brokers:         brokers(6, 3),
		Spread:          true,
		MaxReplicas:     DefaultMaxReplicas,
		NetworkHeadroom: 20,
		DiskHeadroom:    1.2,
	}
	if change != nil {
		change(&in)
	}
	return in
}

func mustMake(t rapid.TB, in Input) *Report {
	t.Helper()
	r, err := makeReport(in)
	require.NoError(t, err)
	return r
}

// of returns the check with the given code, or the zero Check if the report has none.
func (r *Report) of(code string) Check {
	for _, c := range r.Checks {
		if c.Code == code {
			return c
		}
	}
	return Check{}
}

func TestPartitionsAreEnoughAndOneMultipleFewerIsNot(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		racks := rapid.IntRange(0, 3).Draw(t, "racks")
		in := exampleInput(func(in *Input) {
			in.Throughput = rapid.Int64Range(1, 1e9).Draw(t, "throughput")
			in.Growth = rapid.SampledFrom([]float64{1, 1.3, 2}).Draw(t, "growth")
			in.ProducerRate, in.ConsumerRate = rapid.Int64Range(1e5, 1e8).Draw(t, "producer"),
				rapid.Int64Range(1e5, 1e8).Draw(t, "consumer")
			in.Groups, in.Consumers = rapid.IntRange(0, 3).Draw(t, "groups"), rapid.IntRange(0, 50).Draw(t, "consumers")
			in.Existing, in.Multiple = rapid.IntRange(0, 50).Draw(t, "existing"), rapid.IntRange(0, 7).Draw(t, "multiple")
			in.Brokers, in.Spread = brokers(rapid.IntRange(max(1, racks), 12).Draw(t, "brokers"), racks), racks > 0
		})
		r := mustMake(t, in)
		isEnough := func(n int64) bool {
			return n*in.ProducerRate >= r.Demand && (in.Groups == 0 || n*in.ConsumerRate >= r.Demand) &&
				n >= int64(in.Consumers) && n >= int64(in.Existing) && n > 0
		}
		assert.True(t, isEnough(int64(r.Partitions)), "%d", r.Partitions)
		assert.Zero(t, r.Partitions%r.Multiple)
		assert.False(t, isEnough(int64(r.Partitions-r.Multiple)), "%d partitions would do, not %d",
			r.Partitions-r.Multiple, r.Partitions)
		if r.MultipleOf == OfBrokers {
			assert.Zero(t, r.Partitions%len(in.Brokers))
		}
	})
}

// The largest share equals the most replicas that the planner gives any broker.
func TestSharesAreWhatThePlannerGives(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		racks := rapid.IntRange(0, 3).Draw(t, "racks")
		list := brokers(rapid.IntRange(max(1, racks), 8).Draw(t, "brokers"), 0)
		s := &state.Snapshot{}
		for i := range list {
			if racks > 0 && i < racks {
				list[i].Rack = fmt.Sprint("r", i)
			} else if racks > 0 {
				list[i].Rack = fmt.Sprint("r", rapid.IntRange(0, racks-1).Draw(t, "rack"))
			}
			s.Brokers = append(s.Brokers, state.Broker{ID: list[i].ID, Rack: list[i].Rack, Alive: true})
		}
		partitions, rf := rapid.IntRange(1, 30).Draw(t, "partitions"), rapid.IntRange(1, len(list)).Draw(t, "rf")
		d := &config.Desired{
			Apply:  config.DefaultApply(),
			Topics: []config.Topic{{Name: "t", Partitions: partitions, ReplicationFactor: rf, Config: map[string]string{}}},
		}
		if racks > 0 && rapid.Bool().Draw(t, "sites") {
			d.Sites = config.Sites{{Name: "east", Racks: []string{"r0", "r1"}}, {Name: "west", Racks: []string{"r2"}}}
			for i := range list {
				list[i].Site = d.Sites.Of(list[i].Rack)
			}
		}
		p := planner.Make(d, s, planner.Options{})
		grouped := oneDomain(list, rf)
		if racks > 0 {
			grouped = evenDomains(list, rf)
		}
		shares, ok := spread(list, grouped, partitions, rf)
		require.Equal(t, !p.Errored, ok)
		if !ok {
			return
		}
		most, planned := int64(0), int64(0)
		for i := range list {
			most, planned = max(most, shares[i].replicas), max(planned, int64(p.Brokers[i].After.Replicas))
			assert.LessOrEqual(t, int64(p.Brokers[i].After.Leaders), shares[i].replicas)
		}
		assert.Equal(t, planned, most)
	})
}

func TestCountOnPaper(t *testing.T) {
	for _, c := range []struct {
		what   string
		change func(*Input)
		want   int
		of     MultipleOf
	}{
		{what: "max(60/10, 60/5) = 12, two a broker", want: 12, of: OfBrokers},
		{what: "nobody consumes: 60/10", change: func(in *Input) { in.Groups = 0 }, want: 6, of: OfBrokers},
		{what: "grown by half: 18", change: func(in *Input) { in.Growth = 1.5 }, want: 18, of: OfBrokers},
		{what: "13 members: the next multiple", change: func(in *Input) { in.Consumers = 13 }, want: 18, of: OfBrokers},
		{what: "there are 20 already", change: func(in *Input) { in.Existing = 20 }, want: 24, of: OfBrokers},
		{what: "4 on 6 brokers: two a rack", change: func(in *Input) { in.Throughput = 20e6 }, want: 6, of: OfRacks},
		{
			what:   "4 on 6 brokers without racks",
			change: func(in *Input) { in.Throughput = 20e6; in.Brokers, in.Spread = brokers(6, 0), false },
			want:   4,
			of:     OfNothing,
		},
		{
			what:   "one broker weighs as three: 12 by 8",
			change: func(in *Input) { in.Brokers[0].Weight = 3 },
			want:   16,
			of:     OfWeights,
		},
		{
			what: "all weigh two: as if one",
			change: func(in *Input) {
				for i := range in.Brokers {
					in.Brokers[i].Weight = 2
				}
			},
			want: 12,
			of:   OfBrokers,
		},
		{what: "12, by 5", change: func(in *Input) { in.Multiple = 5 }, want: 15, of: OfGiven},
	} {
		t.Run(c.what, func(t *testing.T) {
			r := mustMake(t, exampleInput(c.change))
			assert.Equal(t, c.want, r.Partitions)
			assert.Equal(t, c.of, r.MultipleOf)
		})
	}
}

// There are 12 partitions of 5 MB/s, with 3 replicas each. Each of the 6 brokers gets 6 replicas
// and 2 leaders. If one fails, the other broker of its rack holds 12 replicas.
func TestLimitsOnPaper(t *testing.T) {
	r := mustMake(t, exampleInput(func(in *Input) { in.Network = 100e6 }))
	for code, want := range map[string][2]int64{
		"replicas":   {6, 12},
		"network_in": {30e6, 60e6},
		// A broker leads 2 partitions, or 3 after a failure. Each sends 5 MB/s to 1 group and 2 followers.
		"network_out": {30e6, 45e6},
	} {
		t.Run(code, func(t *testing.T) {
			c := r.of(code)
			assert.Equal(t, OK, c.Verdict)
			assert.Equal(t, want[0], c.Alive.Value)
			assert.Equal(t, want[1], c.Dead.Value)
		})
	}
	c := r.of("network_in")
	assert.Equal(t, int64(80e6), c.Alive.Limit, "a fifth of the network stays free")
	c = r.of("disk")
	assert.Equal(t, Unchecked, c.Verdict, "nobody knows the log dirs")
	assert.Nil(t, c.Alive, "nobody knows the log dirs")
	assert.Zero(t, r.Broken)
	assert.Equal(t, 12, r.ConsumersNeeded)
}

// An hour of 5 MB/s is 18 GB. With one more segment of 1 GiB, a replica has 19.07 GB. Each of
// two log dirs gets 3 of the 6 replicas, which need 68.7 GB with a headroom of 1.2.
func TestDiskIsOfTheFullestLogDir(t *testing.T) {
	dirs := func(free ...int64) (out []state.LogDir) {
		for _, n := range free {
			out = append(out, state.LogDir{Usable: state.KnownSize(n)})
		}
		return append(out, state.LogDir{Offline: true})
	}
	on := func(list []state.LogDir) Check {
		return mustMake(t, exampleInput(func(in *Input) {
			for i := range in.Brokers {
				in.Brokers[i].LogDirs = dirs(900e9, 900e9)
			}
			in.Brokers[4].LogDirs = list
		})).of("disk")
	}
	c := on(dirs(900e9, 900e9))
	assert.Equal(t, OK, c.Verdict)
	assert.Equal(t, int64(68665470567), c.Alive.Value)
	assert.GreaterOrEqual(t, c.Dead.Value, 2*c.Alive.Value-1)
	c = on(dirs(900e9, 60e9))
	assert.Equal(t, Broken, c.Verdict)
	assert.Equal(t, state.BrokerID(5), *c.Alive.Broker)
	assert.Equal(t, int64(60e9), c.Alive.Limit)
	c = on(nil)
	assert.Equal(t, Unchecked, c.Verdict, "one broker does not tell")
	assert.NotNil(t, c.Alive, "one broker does not tell")
}

func TestOtherTopicsCountOnADeadBroker(t *testing.T) {
	in := exampleInput(func(in *Input) {
		in.Brokers, in.Spread, in.MaxReplicas = brokers(6, 0), false, 110
		for i := range in.Brokers {
			in.Brokers[i].Replicas = 100
		}
	})
	c := mustMake(t, in).of("replicas")
	assert.Equal(t, Broken, c.Verdict)
	assert.Equal(t, int64(106), c.Alive.Value)
	assert.Equal(t, int64(100+20+8), c.Dead.Value)
}

func TestTooFewConsumersBreakALimit(t *testing.T) {
	c := mustMake(t, exampleInput(func(in *Input) { in.Consumers = 5 })).of("consumers")
	assert.Equal(t, Broken, c.Verdict)
	assert.Equal(t, int64(15e6), c.Alive.Value)
	assert.Equal(t, int64(5e6), c.Alive.Limit)
}

func TestMoreReplicasThanBrokersBreakOneLimit(t *testing.T) {
	r := mustMake(t, exampleInput(func(in *Input) { in.RF = 7 }))
	assert.Equal(t, 1, r.Broken)
	assert.Equal(t, Broken, r.of("replication_factor").Verdict)
	assert.Equal(t, Unchecked, r.of("replicas").Verdict)
	r = mustMake(t, exampleInput(func(in *Input) { in.RF = 6 }))
	assert.Equal(t, OK, r.of("replication_factor").Verdict)
	assert.NotNil(t, r.of("replicas").Dead)
}

func TestInvalidInputIsRefused(t *testing.T) {
	for what, change := range map[string]func(*Input){
		"too many":     func(in *Input) { in.Throughput, in.ProducerRate = 1e15, 1 },
		"beyond rates": func(in *Input) { in.Throughput, in.Growth = 1<<62, 1000 },
		"no brokers":   func(in *Input) { in.Brokers = nil },
		"no producers": func(in *Input) { in.ProducerRate = 0 },
		"no consumers": func(in *Input) { in.ConsumerRate = 0 },
	} {
		t.Run(what, func(t *testing.T) {
			_, err := makeReport(exampleInput(change))
			require.Error(t, err)
		})
	}
}

func TestAnyBrokerCanGetItsShareRoundedUp(t *testing.T) {
	list := []Broker{{ID: 1, Weight: 2}, {ID: 2, Weight: 3}}
	shares, _ := spread(list, oneDomain(list, 1), 3, 1)
	assert.Equal(t, int64(2), shares[0].replicas)
	assert.Equal(t, int64(2), shares[1].replicas)
}

func TestSharesDependOnlyOnTheRatioOfWeights(t *testing.T) {
	for _, weights := range [][]int{{1, 1, 2}, {100, 100, 200}} {
		t.Run(fmt.Sprint(weights), func(t *testing.T) {
			list := brokers(3, 0)
			for i := range list {
				list[i].Weight = weights[i]
			}
			shares, _ := spread(list, oneDomain(list, 1), 12, 1)
			assert.Equal(t, int64(3), shares[0].replicas)
			assert.Equal(t, int64(3), shares[1].replicas)
			assert.Equal(t, int64(6), shares[2].replicas)
		})
	}
}

// Each letter is the rack of one broker, and a dash is a broker without a rack.
func TestAnEvenSpreadGivesEachRackItsMinimum(t *testing.T) {
	for _, c := range []struct {
		racks   string
		rf      int
		fits    bool
		onFirst int64
	}{
		{racks: "abbbbcccc", rf: 4, fits: true, onFirst: 9},
		{racks: "aabbbccc", rf: 7, fits: true, onFirst: 9},
		{racks: "abbbccc", rf: 7, fits: false},
		{racks: "bbbccca", rf: 7, fits: false},
		{racks: "-ab", rf: 2, fits: true, onFirst: 0},
		{racks: "", rf: 0, fits: false},
	} {
		t.Run(c.racks, func(t *testing.T) {
			list := brokers(len(c.racks), 0)
			for i := range list {
				list[i].Rack = strings.Trim(c.racks[i:i+1], "-")
			}
			shares, fits := spread(list, evenDomains(list, c.rf), 9, c.rf)
			assert.Equal(t, c.fits, fits)
			if fits {
				assert.Equal(t, c.onFirst, shares[0].replicas)
			}
		})
	}
}

func TestACordonedLogDirHasNoSpaceForTheTopic(t *testing.T) {
	in := exampleInput(nil)
	for i := range in.Brokers {
		in.Brokers[i].LogDirs = []state.LogDir{
			{Usable: state.KnownSize(200e9)},
			{Usable: state.KnownSize(200e9), Cordoned: true},
		}
	}
	c := mustMake(t, in).of("disk")
	assert.Equal(t, Broken, c.Verdict, "12 replicas of 19 GB do not fit into 200 GB")
}

// The topic needs 12 partitions of two replicas, and each of three brokers has a rack of its own.
func TestATopicIsSizedWithTheDeclaredWeightsAndSites(t *testing.T) {
	for name, test := range map[string]struct {
		brokers    []config.Broker
		sites      config.Sites
		partitions int
		most       int64
	}{
		"equal brokers":       {partitions: 12, most: 8},
		"one weighs as three": {brokers: []config.Broker{{ID: 1, Weight: 3}}, partitions: 15, most: 15},
		"one is alone in its site": {
			sites:      config.Sites{{Name: "east", Racks: []string{"a", "b"}}, {Name: "west", Racks: []string{"c"}}},
			partitions: 12,
			most:       12,
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := given.Cluster(3, 3)
			d := &config.Desired{Apply: config.DefaultApply(), Brokers: test.brokers, Sites: test.sites}
			r, err := ForTopic(exampleInput(nil), d, s, &config.Topic{Name: "t", ReplicationFactor: 2}, 0)
			require.NoError(t, err)
			most := r.of("replicas").Alive.Value
			assert.Equal(t, test.partitions, r.Partitions)
			assert.Equal(t, test.most, most)
		})
	}
}

func TestARoundingErrorInTheGrowthAddsNoPartition(t *testing.T) {
	for throughput, want := range map[int64]int{100e6: 22, 100e9: 22_000} {
		t.Run(fmt.Sprintf("throughput=%v", throughput), func(t *testing.T) {
			r := mustMake(t, exampleInput(func(in *Input) { in.Throughput, in.Growth = throughput, 1.1 }))
			assert.Equal(t, want, r.Needed)
		})
	}
}
