package sizing

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"ballast/config"
	"ballast/planner"
	"ballast/state"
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
	in := Input{Topic: "t", Throughput: 60e6, Growth: 1, ProducerRate: 10e6, ConsumerRate: 5e6, Groups: 1, RF: 3, Retention: 3600,
		Brokers: brokers(6, 3), Spread: true, MaxReplicas: DefaultMaxReplicas, NetworkHeadroom: 20, DiskHeadroom: 1.2}
	if change != nil {
		change(&in)
	}
	return in
}

func mustMake(t rapid.TB, in Input) *Report {
	t.Helper()
	r, err := makeReport(in)
	if err != nil {
		t.Fatal(err)
	}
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
			in.ProducerRate, in.ConsumerRate = rapid.Int64Range(1e5, 1e8).Draw(t, "producer"), rapid.Int64Range(1e5, 1e8).Draw(t, "consumer")
			in.Groups, in.Consumers = rapid.IntRange(0, 3).Draw(t, "groups"), rapid.IntRange(0, 50).Draw(t, "consumers")
			in.Existing, in.Multiple = rapid.IntRange(0, 50).Draw(t, "existing"), rapid.IntRange(0, 7).Draw(t, "multiple")
			in.Brokers, in.Spread = brokers(rapid.IntRange(max(1, racks), 12).Draw(t, "brokers"), racks), racks > 0
		})
		r := mustMake(t, in)
		isEnough := func(n int64) bool {
			return n*in.ProducerRate >= r.Demand && (in.Groups == 0 || n*in.ConsumerRate >= r.Demand) && n >= int64(in.Consumers) && n >= int64(in.Existing) && n > 0
		}
		if !isEnough(int64(r.Partitions)) || r.Partitions%r.Multiple != 0 {
			t.Errorf("%d partitions, a multiple of %d, are too few for %+v", r.Partitions, r.Multiple, in)
		}
		if isEnough(int64(r.Partitions - r.Multiple)) {
			t.Errorf("%d partitions would do, not %d", r.Partitions-r.Multiple, r.Partitions)
		}
		if r.MultipleOf == OfBrokers && r.Partitions%len(in.Brokers) != 0 {
			t.Errorf("%d partitions are not led evenly by %d brokers", r.Partitions, len(in.Brokers))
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
		d := &config.Desired{Apply: config.DefaultApply(), Topics: []config.Topic{{Name: "t", Partitions: partitions, ReplicationFactor: rf, Config: map[string]string{}}}}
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
		if ok == p.Errored {
			t.Fatalf("fits: %v, planned: %v", ok, !p.Errored)
		}
		if !ok {
			return
		}
		most, planned := int64(0), int64(0)
		for i := range list {
			most, planned = max(most, shares[i].replicas), max(planned, int64(p.Brokers[i].After.Replicas))
			if int64(p.Brokers[i].After.Leaders) > shares[i].replicas {
				t.Errorf("broker %d leads %d", list[i].ID, p.Brokers[i].After.Leaders)
			}
		}
		if most != planned {
			t.Errorf("the broker with most gets %d, the planner gives it %d", most, planned)
		}
	})
}

func TestCountOnPaper(t *testing.T) {
	for _, c := range []struct {
		what   string
		change func(*Input)
		want   int
		of     MultipleOf
	}{
		{"max(60/10, 60/5) = 12, two a broker", nil, 12, OfBrokers},
		{"nobody consumes: 60/10", func(in *Input) { in.Groups = 0 }, 6, OfBrokers},
		{"grown by half: 18", func(in *Input) { in.Growth = 1.5 }, 18, OfBrokers},
		{"13 members: the next multiple", func(in *Input) { in.Consumers = 13 }, 18, OfBrokers},
		{"there are 20 already", func(in *Input) { in.Existing = 20 }, 24, OfBrokers},
		{"4 on 6 brokers: two a rack", func(in *Input) { in.Throughput = 20e6 }, 6, OfRacks},
		{"4 on 6 brokers without racks", func(in *Input) { in.Throughput = 20e6; in.Brokers, in.Spread = brokers(6, 0), false }, 4, OfNothing},
		{"one broker weighs as three: 12 by 8", func(in *Input) { in.Brokers[0].Weight = 3 }, 16, OfWeights},
		{"all weigh two: as if one", func(in *Input) {
			for i := range in.Brokers {
				in.Brokers[i].Weight = 2
			}
		}, 12, OfBrokers},
		{"12, by 5", func(in *Input) { in.Multiple = 5 }, 15, OfGiven},
	} {
		if r := mustMake(t, exampleInput(c.change)); r.Partitions != c.want || r.MultipleOf != c.of {
			t.Errorf("%s: got %d, a multiple of %s; want %d, a multiple of %s", c.what, r.Partitions, r.MultipleOf, c.want, c.of)
		}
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
		c := r.of(code)
		if c.Verdict != OK || c.Alive.Value != want[0] || c.Dead.Value != want[1] {
			t.Errorf("%s: got %s, %+v, %+v, want OK with the values %v", code, c.Verdict, c.Alive, c.Dead, want)
		}
	}
	if c := r.of("network_in"); c.Alive.Limit != 80e6 {
		t.Errorf("a fifth of the network stays free: %d", c.Alive.Limit)
	}
	if c := r.of("disk"); c.Verdict != Unchecked || c.Alive != nil {
		t.Errorf("nobody knows the log dirs: %+v", c)
	}
	if r.Broken != 0 || r.ConsumersNeeded != 12 {
		t.Errorf("got %d broken limits and %d members, want 0 and 12", r.Broken, r.ConsumersNeeded)
	}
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
	if c := on(dirs(900e9, 900e9)); c.Verdict != OK || c.Alive.Value != 68665470567 || c.Dead.Value < 2*c.Alive.Value-1 {
		t.Errorf("got %+v %+v %+v, want Verdict = %v, Alive.Value = 68665470567 and Dead.Value at least %v",
			c, c.Alive, c.Dead, OK, 2*c.Alive.Value-1)
	}
	if c := on(dirs(900e9, 60e9)); c.Verdict != Broken || *c.Alive.Broker != 5 || c.Alive.Limit != 60e9 {
		t.Errorf("got %+v %+v, want Verdict = %v, Alive.Broker = 5 and Alive.Limit = 60e9", c, c.Alive, Broken)
	}
	if c := on(nil); c.Verdict != Unchecked || c.Alive == nil {
		t.Errorf("one broker does not tell: %+v", c)
	}
}

func TestOtherTopicsCountOnADeadBroker(t *testing.T) {
	in := exampleInput(func(in *Input) {
		in.Brokers, in.Spread, in.MaxReplicas = brokers(6, 0), false, 110
		for i := range in.Brokers {
			in.Brokers[i].Replicas = 100
		}
	})
	c := mustMake(t, in).of("replicas")
	if c.Verdict != Broken || c.Alive.Value != 106 || c.Dead.Value != 100+20+8 {
		t.Errorf("got %+v %+v %+v, want Verdict = %v, Alive.Value = 106 and Dead.Value = %v", c, c.Alive, c.Dead, Broken, 100+20+8)
	}
}

func TestTooFewConsumersBreakALimit(t *testing.T) {
	c := mustMake(t, exampleInput(func(in *Input) { in.Consumers = 5 })).of("consumers")
	if c.Verdict != Broken || c.Alive.Value != 15e6 || c.Alive.Limit != 5e6 {
		t.Errorf("5 members read 12 partitions of 5 MB/s: %+v %+v", c, c.Alive)
	}
}

func TestMoreReplicasThanBrokersBreakOneLimit(t *testing.T) {
	r := mustMake(t, exampleInput(func(in *Input) { in.RF = 7 }))
	if r.Broken != 1 || r.of("replication_factor").Verdict != Broken || r.of("replicas").Verdict != Unchecked {
		t.Errorf("got %+v, want Broken = 1, r.of(replication_factor).Verdict = %v and r.of(replicas).Verdict = %v",
			r.Checks, Broken, Unchecked)
	}
	if r := mustMake(t, exampleInput(func(in *Input) { in.RF = 6 })); r.of("replication_factor").Verdict != OK || r.of("replicas").Dead == nil {
		t.Errorf("got %+v, want r.of(replication_factor).Verdict = %v and r.of(replicas).Dead other than nil", r.Checks, OK)
	}
}

func TestInvalidInputIsRefused(t *testing.T) {
	for what, change := range map[string]func(*Input){
		"too many":     func(in *Input) { in.Throughput, in.ProducerRate = 1e15, 1 },
		"beyond rates": func(in *Input) { in.Throughput, in.Growth = 1<<62, 1000 },
		"no brokers":   func(in *Input) { in.Brokers = nil },
		"no producers": func(in *Input) { in.ProducerRate = 0 },
		"no consumers": func(in *Input) { in.ConsumerRate = 0 },
	} {
		if r, err := makeReport(exampleInput(change)); err == nil {
			t.Errorf("%s: got %+v, want an error", what, r)
		}
	}
}

func TestAnyBrokerCanGetItsShareRoundedUp(t *testing.T) {
	list := []Broker{{ID: 1, Weight: 2}, {ID: 2, Weight: 3}}
	if shares, _ := spread(list, oneDomain(list, 1), 3, 1); shares[0].replicas != 2 || shares[1].replicas != 2 {
		t.Errorf("got %+v, want shares[0].replicas = 2 and shares[1].replicas = 2", shares)
	}
}

func TestSharesDependOnlyOnTheRatioOfWeights(t *testing.T) {
	for _, weights := range [][]int{{1, 1, 2}, {100, 100, 200}} {
		list := brokers(3, 0)
		for i := range list {
			list[i].Weight = weights[i]
		}
		shares, _ := spread(list, oneDomain(list, 1), 12, 1)
		if shares[0].replicas != 3 || shares[1].replicas != 3 || shares[2].replicas != 6 {
			t.Errorf("weights %v: %+v, want 3, 3 and 6 replicas", weights, shares)
		}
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
		{"abbbbcccc", 4, true, 9},
		{"aabbbccc", 7, true, 9},
		{"abbbccc", 7, false, 0},
		{"bbbccca", 7, false, 0},
		{"-ab", 2, true, 0},
		{"", 0, false, 0},
	} {
		list := brokers(len(c.racks), 0)
		for i := range list {
			list[i].Rack = strings.Trim(c.racks[i:i+1], "-")
		}
		shares, fits := spread(list, evenDomains(list, c.rf), 9, c.rf)
		if fits != c.fits || (fits && shares[0].replicas != c.onFirst) {
			t.Errorf("9 partitions of %d replicas on %q: %t, %+v", c.rf, c.racks, fits, shares)
		}
	}
}

func TestACordonedLogDirHasNoSpaceForTheTopic(t *testing.T) {
	in := exampleInput(nil)
	for i := range in.Brokers {
		in.Brokers[i].LogDirs = []state.LogDir{{Usable: state.KnownSize(200e9)}, {Usable: state.KnownSize(200e9), Cordoned: true}}
	}
	if c := mustMake(t, in).of("disk"); c.Verdict != Broken {
		t.Errorf("12 replicas of 19 GB fit into 200 GB: %+v", c.Dead)
	}
}

// The topic needs 12 partitions of two replicas, and each of three brokers has a rack of its own.
func TestATopicIsSizedWithTheDeclaredWeightsAndSites(t *testing.T) {
	for name, test := range map[string]struct {
		brokers    []config.Broker
		sites      config.Sites
		partitions int
		most       int64
	}{
		"equal brokers":            {nil, nil, 12, 8},
		"one weighs as three":      {[]config.Broker{{ID: 1, Weight: 3}}, nil, 15, 15},
		"one is alone in its site": {nil, config.Sites{{Name: "east", Racks: []string{"a", "b"}}, {Name: "west", Racks: []string{"c"}}}, 12, 12},
	} {
		s := &state.Snapshot{}
		for _, b := range brokers(3, 3) {
			s.Brokers = append(s.Brokers, state.Broker{ID: b.ID, Rack: b.Rack, Alive: true})
		}
		d := &config.Desired{Apply: config.DefaultApply(), Brokers: test.brokers, Sites: test.sites}
		r, err := ForTopic(exampleInput(nil), d, s, &config.Topic{Name: "t", ReplicationFactor: 2}, 0)
		if err != nil {
			t.Fatal(err)
		}
		if most := r.of("replicas").Alive.Value; r.Partitions != test.partitions || most != test.most {
			t.Errorf("%s: a broker holds %d of %d partitions, want %d of %d", name, most, r.Partitions, test.most, test.partitions)
		}
	}
}

func TestARoundingErrorInTheGrowthAddsNoPartition(t *testing.T) {
	for throughput, want := range map[int64]int{100e6: 22, 100e9: 22_000} {
		r := mustMake(t, exampleInput(func(in *Input) { in.Throughput, in.Growth = throughput, 1.1 }))
		if r.Needed != want {
			t.Errorf("%d B/s, grown by a tenth, need %d partitions of 5 MB/s; want %d", throughput, r.Needed, want)
		}
	}
}
