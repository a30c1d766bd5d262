package schedule

import (
	"fmt"
	"math/rand"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/internal/lists"
	"ballast/planner/logdirs"
)

const gb = 1_000_000_000

var limits = Limits{
	PerBroker: 5, Partitions: 1000, Bytes: 500 * gb, Headroom: 1.2, Rate: 50_000_000, Leaders: 1000, Every: 1,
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
		"6 brokers become 9": {9, 300, func(n int64) *Move { return copyOf(n, int32(r.Intn(6)), int32(6+r.Intn(3))) }},
		"270 brokers become 300": {
			300, 60000, func(n int64) *Move { return copyOf(n, int32(r.Intn(270)), int32(270+r.Intn(30))) },
		},
		"one of 50 drains, RF 1":   {50, 1000, func(n int64) *Move { return copyOf(n, 0, int32(1+r.Intn(49))) }},
		"RF is raised from 1 to 3": {6, 300, func(n int64) *Move { a, b, c := threeBrokers(6); return copyOf(n, a, b, c) }},
		"everything is rebalanced": {12, 500, func(n int64) *Move { a, b, _ := threeBrokers(12); return copyOf(n, a, b) }},
		"one of 50 drains, RF 3": {
			50, 1000, func(n int64) *Move { return copyOf(n, int32(r.Intn(3)*r.Intn(17)), int32(40+r.Intn(10))) },
		},
		"a single partition of 300": {6, 300, func(n int64) *Move { return copyOf(n/300, 1, int32(2+r.Intn(4))) }},
	} {
		t.Run(name, func(t *testing.T) {
			for kind, size := range sizes {
				t.Run(kind, func(t *testing.T) {
					r.Seed(1)
					var moves []*Move
					longest := 0.0
					for range c.moves {
						m := c.move(size())
						moves, longest = append(moves, m), max(longest, float64(m.Bytes)/float64(limits.Rate)/throttleEfficiency)
					}
					slices.SortStableFunc(moves, Compare)
					p := Simulate(moves, limits, make([]Broker, c.brokers))
					least := max(trafficOf(moves, c.brokers).minSeconds(limits.Rate), longest)
					ratio := p.Seconds / least
					assert.GreaterOrEqual(t, ratio, 0.99)
					assert.LessOrEqual(t, ratio, 1.15)
				})
			}
		})
	}
}

// A broker sends at most PerBroker large copies at a time, and any number of small ones. It
// receives only as many copies as keep it busy.
func TestCopiesInParallel(t *testing.T) {
	l := limits
	l.PerBroker = 2
	w := NewWindow(l, 5)
	got := w.Start([]*Move{
		copyOf(gb, 0, 1), copyOf(gb, 0, 1), copyOf(gb, 0, 2), copyOf(gb, 0, 3), copyOf(gb, 4, 3), copyOf(0, 0, 1),
	})
	assert.Equal(t, []int{0, 2, 4, 5}, got)
}

func TestALargeCopyGoesAlone(t *testing.T) {
	l := limits
	l.Bytes = 10 * gb
	w := NewWindow(l, 2)
	assert.Equal(t, []int{0}, w.Start([]*Move{copyOf(50*gb, 0, 1), copyOf(gb, 0, 1)}))
}

// Two brokers swap large partitions. The first one fits only after many small partitions have left broker 0.
func TestAMoveWaitsForTheSpaceThatOthersFree(t *testing.T) {
	var disks [2]logdirs.Location
	for i := range disks {
		dir := &logdirs.Dir{Total: 15 * gb}
		disks[i] = logdirs.Location{Broker: &logdirs.Broker{Headroom: limits.Headroom, Dirs: []*logdirs.Dir{dir}}, Dir: dir}
	}
	var moves []*Move
	add := func(from, to int32, bytes int64) {
		m := copyOf(bytes, from, to)
		arrival := logdirs.Copy{Broker: disks[to].Broker, Replica: &logdirs.Replica{Size: bytes}}
		m.From, m.Disks = []int32{from}, &logdirs.Move{
			Size: bytes, Copies: []logdirs.Copy{arrival}, Frees: disks[from : from+1],
		}
		moves = append(moves, m)
	}
	for range 10 {
		add(0, 1, 20*gb)
		add(1, 0, 20*gb)
	}
	for range maxExactMoves {
		add(0, 1, 10*gb/maxExactMoves)
	}
	logdirs.Order(lists.Map(moves, func(m *Move) *logdirs.Move { return m.Disks }))
	p := Simulate(moves, limits, make([]Broker, 2))
	assert.NotContains(t, p.Ended, 0.0)
	assert.LessOrEqual(t, slices.Max(p.PeakBytes), int64(15*gb))
}

// One move runs at a time. Broker 1 gets two replicas, gives both away, and then gets a small one.
func TestThePeakIsTheMostThatABrokerHoldsBeyondItsStart(t *testing.T) {
	l := limits
	l.Partitions = 1
	between := func(from, to int32, bytes int64) *Move {
		return &Move{Bytes: bytes, Source: from, From: []int32{from}, To: []int32{to}}
	}
	moves := []*Move{between(0, 1, 5*gb), between(0, 1, 4*gb), between(1, 0, 3*gb), between(1, 0, 2*gb), between(0, 1, gb)}
	p := Simulate(moves, l, make([]Broker, 2))
	assert.Equal(t, []int64{0, 9 * gb}, p.PeakBytes)
	assert.Equal(t, []int{0, 2}, p.PeakReplicas)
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
	p := Simulate(moves, l, make([]Broker, 2))
	assert.InDelta(t, 30.5, p.Seconds, 0.5)
	assert.InDeltaSlice(t, []float64{0, 0, 10, 10, 20, 20, 30}, p.Ended, 1)
}

func TestAnExistingThrottleSlowsCopies(t *testing.T) {
	l := limits
	l.Rate = 0
	moves := []*Move{copyOf(gb, 0, 1)}
	brokers := make([]Broker, 2)
	assert.Equal(t, float64(gb/Unthrottled), Simulate(moves, l, brokers).Seconds, "without a throttle")
	brokers[0].Out = 10_000_000
	assert.Equal(t, gb/10_000_000/throttleEfficiency, Simulate(moves, l, brokers).Seconds)
}

// The first copy takes 22 s, and both together 44 s.
func TestADeadlineCountsTheCopiesInFlight(t *testing.T) {
	for seconds, want := range map[float64]int{22: 0, 44: 1, 45: 2} {
		t.Run(fmt.Sprintf("seconds=%v", seconds), func(t *testing.T) {
			w := NewWindow(limits, 3)
			w.SecondsLeft = seconds
			assert.Len(t, w.Start([]*Move{copyOf(gb, 0, 1), copyOf(gb, 0, 2)}), want)
		})
	}
}

func TestASlowedBrokerGetsFewerCopies(t *testing.T) {
	for rate, want := range map[int64]int{limits.Rate: 7, 2_000_000: 1} {
		t.Run(fmt.Sprintf("rate=%v", rate), func(t *testing.T) {
			w := NewWindow(limits, 2)
			w.Rates = []int64{limits.Rate, rate}
			assert.Len(t, w.Start(slices.Repeat([]*Move{copyOf(20_000_000, 0, 1)}, 20)), want)
		})
	}
}

func TestASlowedBrokerGetsNoMoreCopiesThanItsLimit(t *testing.T) {
	w := NewWindow(limits, 4)
	w.CopyLimits = []CopyLimit{{Copies: 2, Rate: 1000}, {}, {}, {}}
	assert.Len(t, w.Start([]*Move{copyOf(gb, 0, 1), copyOf(gb, 0, 2), copyOf(gb, 0, 3)}), 2)
}

func TestTheNextSingleCopyStartsInTheLastRound(t *testing.T) {
	single := CopyLimit{Copies: 1, Rate: 1000}
	for left, want := range map[int64]int{1000: 1, 1001: 0} {
		t.Run(fmt.Sprintf("left=%v", left), func(t *testing.T) {
			for _, brokers := range [][]CopyLimit{{single, {}, {}, {}}, {{}, single, {}, {}}} {
				w := NewWindow(limits, 4)
				w.CopyLimits = brokers
				running := copyOf(gb, 0, 1)
				running.Arrived = gb - left
				w.Add(running)
				next := map[bool]*Move{true: copyOf(gb, 0, 2), false: copyOf(gb, 3, 1)}[brokers[0] == single]
				assert.Len(t, w.Start([]*Move{next, next}), want, "%v, with %d bytes left", brokers, left)
			}
		})
	}
}

func TestNoCopyStartsThatWouldStarveABusyOne(t *testing.T) {
	for writeRate, want := range map[int64]int{10_000_000: 3, limits.Rate: 1, 80_000_000: 1} {
		t.Run(fmt.Sprintf("writeRate=%v", writeRate), func(t *testing.T) {
			busy := copyOf(gb, 0, 1)
			busy.WriteRate = writeRate
			w := NewWindow(limits, 4)
			assert.Len(t, w.Start([]*Move{busy, copyOf(gb, 0, 2), copyOf(gb, 3, 1)}), want)
		})
	}
}

func TestATinyPartitionWithFastProducersWaitsForItsTurn(t *testing.T) {
	for writeRate, want := range map[int64]int{1000: 1, 4 * limits.Rate: 0} {
		t.Run(fmt.Sprintf("writeRate=%v", writeRate), func(t *testing.T) {
			w := NewWindow(limits, 3)
			w.Add(copyOf(gb, 0, 1))
			tiny := copyOf(1000, 2, 1)
			tiny.WriteRate = writeRate
			assert.Len(t, w.Start([]*Move{tiny}), want)
		})
	}
}

// Beside writes of 30 MB/s, each of two copies gets 40 MB/s, and each of three less than 27.
func TestABusyCopyIsNotStarvedWheneverItStarts(t *testing.T) {
	for busy := range 3 {
		moves := []*Move{copyOf(gb, 0, 1), copyOf(gb, 0, 2), copyOf(gb, 0, 3)}
		moves[busy].WriteRate = 30_000_000
		assert.Equal(t, []int{0, 1}, NewWindow(limits, 4).Start(moves), "if move %d is busy", busy)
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
		t.Run(name, func(t *testing.T) {
			ShareBandwidth(test.flows, []float64{1000, 1000, 1000, 200}, []float64{1000, 1000, 1000, 100})
			assert.Equal(t, test.want, []float64{test.flows[0].Rate, test.flows[1].Rate})
		})
	}
}
