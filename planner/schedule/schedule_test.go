package schedule

import (
	"math/rand"
	"slices"
	"testing"
)

const gb = 1_000_000_000

var limits = Limits{PerBroker: 5, Partitions: 1000, Bytes: 500 * gb, Headroom: 1.2, Rate: 50_000_000, Leaders: 1000, Every: 1}

// unknownDisks returns brokers with disks of unknown size.
func unknownDisks(n int) []Broker {
	out := make([]Broker, n)
	for i := range out {
		out[i].Free = -1
	}
	return out
}

// copyOf returns a move that copies bytes from one broker to others.
func copyOf(bytes int64, from int32, to ...int32) *Move {
	return &Move{Bytes: bytes, Source: from, To: to}
}

// The schedule keeps the busiest broker busy. So no plan takes much longer than that broker's
// copies, or than the largest single copy.
func TestThePlanTakesHardlyLongerThanItsBusiestBroker(t *testing.T) {
	r := rand.New(rand.NewSource(1))
	sizes := map[string]func() int64{
		"equal":  func() int64 { return gb },
		"mixed":  func() int64 { return int64(r.Float64() * 2 * gb) },
		"skewed": func() int64 { return int64(r.ExpFloat64() * r.ExpFloat64() * gb) },
	}
	threeBrokers := func(n int) (int32, int32, int32) {
		p := r.Perm(n)
		return int32(p[0]), int32(p[1]), int32(p[2])
	}
	for name, c := range map[string]struct {
		brokers, moves int
		move           func(size int64) *Move
	}{
		"6 brokers become 9":        {9, 300, func(n int64) *Move { return copyOf(n, int32(r.Intn(6)), int32(6+r.Intn(3))) }},
		"270 brokers become 300":    {300, 60000, func(n int64) *Move { return copyOf(n, int32(r.Intn(270)), int32(270+r.Intn(30))) }},
		"one of 50 drains, RF 1":    {50, 1000, func(n int64) *Move { return copyOf(n, 0, int32(1+r.Intn(49))) }},
		"RF is raised from 1 to 3":  {6, 300, func(n int64) *Move { a, b, c := threeBrokers(6); return copyOf(n, a, b, c) }},
		"everything is rebalanced":  {12, 500, func(n int64) *Move { a, b, _ := threeBrokers(12); return copyOf(n, a, b) }},
		"one of 50 drains, RF 3":    {50, 1000, func(n int64) *Move { return copyOf(n, int32(r.Intn(3)*r.Intn(17)), int32(40+r.Intn(10))) }},
		"a single partition of 300": {6, 300, func(n int64) *Move { return copyOf(n/300, 1, int32(2+r.Intn(4))) }},
	} {
		for kind, size := range sizes {
			r.Seed(1)
			var moves []*Move
			longest := 0.0
			for range c.moves {
				m := c.move(size())
				moves, longest = append(moves, m), max(longest, float64(m.Bytes)/float64(limits.Rate)/throttleEfficiency)
			}
			slices.SortStableFunc(moves, Compare)
			p := Simulate(moves, limits, unknownDisks(c.brokers))
			least := max(trafficOf(moves, c.brokers).minSeconds(limits.Rate), longest)
			if ratio := p.Seconds / least; ratio < 0.99 || ratio > 1.15 {
				t.Errorf("%s, %s sizes: %.0f s, and the busiest broker needs %.0f: a ratio of %.2f, want 0.99 to 1.15",
					name, kind, p.Seconds, least, ratio)
			}
		}
	}
}

// A broker sends at most PerBroker large copies at a time, and any number of small ones. It
// receives only as many copies as keep it busy.
func TestCopiesInParallel(t *testing.T) {
	l := limits
	l.PerBroker = 2
	w := NewWindow(l, []int64{-1, -1, -1, -1, -1})
	got := w.Start([]*Move{copyOf(gb, 0, 1), copyOf(gb, 0, 1), copyOf(gb, 0, 2), copyOf(gb, 0, 3), copyOf(gb, 4, 3), copyOf(0, 0, 1)})
	if !slices.Equal(got, []int{0, 2, 4, 5}) {
		t.Errorf("got %+v, want [0 2 4 5]", got)
	}
}

func TestALargeCopyGoesAlone(t *testing.T) {
	l := limits
	l.Bytes = 10 * gb
	w := NewWindow(l, []int64{-1, -1})
	if got := w.Start([]*Move{copyOf(50*gb, 0, 1), copyOf(gb, 0, 1)}); !slices.Equal(got, []int{0}) {
		t.Errorf("got %+v, want [0]", got)
	}
}

func TestEveryCopyNeedsDiskSpace(t *testing.T) {
	moves := []*Move{copyOf(5*gb, 0, 1), copyOf(5*gb, 0, 1), copyOf(5*gb, 0, 1)}
	p := Simulate(moves, limits, []Broker{{Free: -1}, {Free: 13 * gb}})
	if len(p.Blocked) != 1 || !p.WaitedForSpace[1] || p.Free[1] != 3*gb {
		t.Errorf("got %+v, want len(Blocked) = 1, WaitedForSpace[1] = true and Free[1] = %v", p, 3*gb)
	}
	ends := []*Move{copyOf(5*gb, 0, 1, 2), copyOf(5*gb, 0, 1)}
	if p := Simulate(ends, limits, []Broker{{Free: -1}, {Free: 8 * gb}, {Free: -1, In: 1_000_000}}); len(p.Blocked) != 1 {
		t.Errorf("got %+v, want one blocked move: a copy that has ended before the others of its move takes space, too", p)
	}
	away := &Move{Bytes: 8 * gb, Source: 1, To: []int32{0}, From: []int32{1}}
	if p := Simulate(append(moves, away), limits, []Broker{{Free: -1}, {Free: 13 * gb, ReusesSpace: true}}); len(p.Blocked) != 0 {
		t.Errorf("what leaves makes room: %+v", p)
	}
}

func TestACopyNeedsExactlyItsSizeWithHeadroom(t *testing.T) {
	for free, want := range map[int64]int{6 * gb: 1, 6*gb - 1: 0} {
		if got := len(NewWindow(limits, []int64{-1, free}).Start([]*Move{copyOf(5*gb, 0, 1)})); got != want {
			t.Errorf("with %d free bytes, %d moves start, want %d", free, got, want)
		}
	}
}

func TestAReplicaThatLeavesFreesOnlyKnownSpaceThatIsReused(t *testing.T) {
	away := &Move{Bytes: 2 * gb, Skipped: gb, To: []int32{1}, From: []int32{0}}
	for source, want := range map[Broker]int64{
		{Free: gb, ReusesSpace: true}: 4 * gb,
		{Free: 0, ReusesSpace: true}:  3 * gb,
		{Free: gb}:                    gb,
		{Free: -1, ReusesSpace: true}: -1,
	} {
		if got := Simulate([]*Move{away}, limits, []Broker{source, {Free: -1}}).Free[0]; got != want {
			t.Errorf("%+v ends with %d free bytes, want %d", source, got, want)
		}
	}
}

// One move runs at a time. Broker 1 gets two replicas, gives both away, and then gets a small one.
func TestThePeakIsTheMostThatABrokerHoldsBeyondItsStart(t *testing.T) {
	l := limits
	l.Partitions = 1
	between := func(from, to int32, bytes int64) *Move {
		return &Move{Bytes: bytes, Source: from, From: []int32{from}, To: []int32{to}}
	}
	moves := []*Move{between(0, 1, 5*gb), between(0, 1, 4*gb), between(1, 0, 3*gb), between(1, 0, 2*gb), between(0, 1, gb)}
	if p := Simulate(moves, l, unknownDisks(2)); !slices.Equal(p.PeakBytes, []int64{0, 9 * gb}) || !slices.Equal(p.PeakReplicas, []int{0, 2}) {
		t.Errorf("got %+v, want PeakBytes = %+v and PeakReplicas = [0 2]", p, []int64{0, 9 * gb})
	}
}

func TestLeadersChangeAFewAtATime(t *testing.T) {
	l := limits
	l.Leaders, l.Every = 2, 10
	var moves []*Move
	for range 7 {
		m := copyOf(0, 0, 1)
		m.NewLeader = true
		moves = append(moves, m)
	}
	if p := Simulate(moves, l, unknownDisks(2)); p.Seconds < 30 || p.Seconds > 31 || p.Requests != 4 {
		t.Errorf("got %+v, want Seconds at least 30, Seconds at most 31 and Requests = 4", p)
	}
}

func TestAnExistingThrottleSlowsCopies(t *testing.T) {
	l := limits
	l.Rate = 0
	moves := []*Move{copyOf(gb, 0, 1)}
	brokers := unknownDisks(2)
	if p := Simulate(moves, l, brokers); p.Seconds != gb/Unthrottled {
		t.Errorf("without a throttle: %+v", p)
	}
	brokers[0].Out = 10_000_000
	if p := Simulate(moves, l, brokers); p.Seconds != gb/10_000_000/throttleEfficiency {
		t.Errorf("got %+v, want Seconds = %v", p, gb/10_000_000/throttleEfficiency)
	}
}

// The first copy takes 22 s, and both together 44 s.
func TestADeadlineCountsTheCopiesInFlight(t *testing.T) {
	for seconds, want := range map[float64]int{22: 0, 44: 1, 45: 2} {
		w := NewWindow(limits, []int64{-1, -1, -1})
		w.Seconds = seconds
		if got := len(w.Start([]*Move{copyOf(gb, 0, 1), copyOf(gb, 0, 2)})); got != want {
			t.Errorf("with %g s left, %d moves start, want %d", seconds, got, want)
		}
	}
}

func TestASlowedBrokerGetsFewerCopies(t *testing.T) {
	for rate, want := range map[int64]int{limits.Rate: 7, 2_000_000: 1} {
		w := NewWindow(limits, []int64{-1, -1})
		w.Rates = []int64{limits.Rate, rate}
		if got := len(w.Start(slices.Repeat([]*Move{copyOf(20_000_000, 0, 1)}, 20))); got != want {
			t.Errorf("at %d bytes per second, %d moves start, want %d", rate, got, want)
		}
	}
}

func TestTheNextSingleCopyStartsInTheLastRound(t *testing.T) {
	for left, want := range map[int64]int{1000: 1, 1001: 0} {
		for _, brokers := range [][]int64{{1000, 0, 0, 0}, {0, 1000, 0, 0}} {
			w := NewWindow(limits, []int64{-1, -1, -1, -1})
			w.SingleCopyRates = brokers
			running := copyOf(gb, 0, 1)
			running.Arrived = gb - left
			w.Add(running)
			next := map[bool]*Move{true: copyOf(gb, 0, 2), false: copyOf(gb, 3, 1)}[brokers[0] > 0]
			if got := len(w.Start([]*Move{next, next})); got != want {
				t.Errorf("%v, with %d bytes left: %d moves start, want %d", brokers, left, got, want)
			}
		}
	}
}

func TestNoCopyStartsThatWouldStarveABusyOne(t *testing.T) {
	for writeRate, want := range map[int64]int{10_000_000: 3, limits.Rate: 1, 80_000_000: 1} {
		busy := copyOf(gb, 0, 1)
		busy.WriteRate = writeRate
		w := NewWindow(limits, []int64{-1, -1, -1, -1})
		if got := len(w.Start([]*Move{busy, copyOf(gb, 0, 2), copyOf(gb, 3, 1)})); got != want {
			t.Errorf("beside %d bytes per second of writes, %d moves start, want %d", writeRate, got, want)
		}
	}
}

func TestATinyPartitionWithFastProducersWaitsForItsTurn(t *testing.T) {
	for writeRate, want := range map[int64]int{1000: 1, 4 * limits.Rate: 0} {
		w := NewWindow(limits, []int64{-1, -1, -1})
		w.Add(copyOf(gb, 0, 1))
		tiny := copyOf(1000, 2, 1)
		tiny.WriteRate = writeRate
		if got := len(w.Start([]*Move{tiny})); got != want {
			t.Errorf("with %d bytes per second of writes, %d moves start, want %d", writeRate, got, want)
		}
	}
}

// Two brokers swap large partitions. These fit only after many small partitions have left the first
// broker.
func TestSmallMovesMakeRoomInALargePlan(t *testing.T) {
	between := func(from, to int32, bytes int64, n int) []*Move {
		return slices.Repeat([]*Move{{Bytes: bytes, Source: from, From: []int32{from}, To: []int32{to}}}, n)
	}
	moves := slices.Concat(between(0, 1, 20*gb, 10), between(1, 0, 20*gb, 10), between(0, 1, 10*gb/maxExactMoves, maxExactMoves))
	disk := Broker{Free: 15 * gb, ReusesSpace: true}
	if blocked := Simulate(moves, limits, []Broker{disk, disk}).Blocked; len(blocked) > 0 {
		t.Errorf("%d moves are blocked", len(blocked))
	}
}

// Beside writes of 30 MB/s, each of two copies gets 40 MB/s, and each of three less than 27.
func TestABusyCopyIsNotStarvedWheneverItStarts(t *testing.T) {
	for busy := range 3 {
		moves := []*Move{copyOf(gb, 0, 1), copyOf(gb, 0, 2), copyOf(gb, 0, 3)}
		moves[busy].WriteRate = 30_000_000
		if got := NewWindow(limits, []int64{-1, -1, -1, -1}).Start(moves); !slices.Equal(got, []int{0, 1}) {
			t.Errorf("if move %d is busy, %v start", busy, got)
		}
	}
}

func TestACopyReservesSpaceForTheBytesThatItSkips(t *testing.T) {
	tiered := &Move{Skipped: 5 * gb, To: []int32{1}}
	for free, want := range map[int64]int{12 * gb: 2, 11 * gb: 1} {
		if got := len(NewWindow(limits, []int64{-1, free}).Start([]*Move{tiered, tiered})); got != want {
			t.Errorf("with %d free bytes, %d moves start, want %d", free, got, want)
		}
	}
}

func TestFlowsShareTheRateOfEachEnd(t *testing.T) {
	for name, test := range map[string]struct {
		flows []*Flow
		want  []float64
	}{
		"one sender":          {[]*Flow{{From: 0, To: 1}, {From: 0, To: 2}}, []float64{500, 500}},
		"one receiver":        {[]*Flow{{From: 1, To: 0}, {From: 2, To: 0}}, []float64{500, 500}},
		"opposite directions": {[]*Flow{{From: 0, To: 1}, {From: 1, To: 0}}, []float64{1000, 1000}},
		"a slow sender":       {[]*Flow{{From: 3, To: 0}, {From: 1, To: 0}}, []float64{100, 900}},
		"a slow receiver":     {[]*Flow{{From: 0, To: 3}, {From: 0, To: 1}}, []float64{200, 800}},
		"no leader":           {[]*Flow{{From: None, To: 0}, {From: None, To: 3}}, []float64{1000, 200}},
	} {
		ShareBandwidth(test.flows, []float64{1000, 1000, 1000, 200}, []float64{1000, 1000, 1000, 100})
		if got := []float64{test.flows[0].Rate, test.flows[1].Rate}; !slices.Equal(got, test.want) {
			t.Errorf("%s: %v, want %v", name, got, test.want)
		}
	}
}
