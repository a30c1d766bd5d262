package placement

import (
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"syscall"
	"testing"

	"ballast/calculators/allocation/kafkaplacer"
	"ballast/state"
)

// layout describes a cluster whose topics Kafka itself has placed, before some brokers were added.
type layout struct {
	// striped chooses Kafka's striped placer instead of the classic allocator.
	striped bool
	// racks has the number of brokers in each rack.
	racks []int
	// If fresh is n, every nth broker of each rack is new. If it is 0, no broker is new.
	fresh int
	// drain chooses the brokers that drain, in the same way.
	drain                  int
	topics, partitions, rf int
	// even sets EvenReplicas and EvenLeaders for each topic.
	even bool
}

// problem places the topics on the old brokers as Kafka would, and returns the resulting problem.
func (l layout) problem() *Problem {
	p := &Problem{Racks: len(l.racks)}
	var old []state.Broker
	for r, n := range l.racks {
		for i := range n {
			if l.fresh == 0 || i%l.fresh != l.fresh-1 {
				old = append(old, state.Broker{ID: state.BrokerID(len(p.Brokers)), Rack: fmt.Sprint("r", r), Alive: true})
			}
			p.Brokers = append(p.Brokers, Broker{Rack: int16(r), Alive: true, Weight: 1, Drains: l.drain > 0 && i%l.drain == 0})
		}
	}
	var eligible []int16
	for b := range p.Brokers {
		if !p.Brokers[b].Drains {
			eligible = append(eligible, int16(b))
		}
	}
	random := rand.New(rand.NewPCG(1, 2))
	for range l.topics {
		t := Topic{Eligible: eligible, RackSpread: SpreadEven, EvenReplicas: l.even, EvenLeaders: l.even}
		var lists [][]state.BrokerID
		var err error
		if l.striped {
			lists, err = kafkaplacer.Striped{Brokers: old, Partitions: l.partitions, RF: l.rf, Seed: random.Int64()}.Place()
		} else {
			lists, err = kafkaplacer.Classic{
				Brokers: old, Partitions: l.partitions, RF: l.rf, Start: random.IntN(len(old)), Shift: random.IntN(len(old)),
			}.Place()
		}
		if err != nil {
			panic(err)
		}
		for _, list := range lists {
			part := Partition{RF: int16(l.rf), Size: int64(1e9 * math.Exp(random.NormFloat64()))}
			for _, b := range list {
				part.Replicas = append(part.Replicas, int16(b))
			}
			part.Leader = part.Replicas[0]
			t.Partitions = append(t.Partitions, part)
		}
		p.Topics = append(p.Topics, t)
	}
	return p
}

var layouts = []struct {
	name string
	layout
}{
	{
		"striped, topic",
		layout{striped: true, racks: []int{100, 100, 100}, fresh: 10, topics: 2000, partitions: 100, rf: 3, even: true},
	},
	{"classic, topic", layout{racks: []int{100, 100, 100}, fresh: 10, topics: 2000, partitions: 100, rf: 3, even: true}},
	{
		"RF 2, striped, topic",
		layout{striped: true, racks: []int{100, 100, 100}, fresh: 10, topics: 2000, partitions: 100, rf: 2, even: true},
	},
	{
		"RF 2, classic, topic",
		layout{racks: []int{100, 100, 100}, fresh: 10, topics: 2000, partitions: 100, rf: 2, even: true},
	},
	{
		"unequal racks, striped, topic",
		layout{striped: true, racks: []int{120, 90, 60, 30}, fresh: 10, topics: 2000, partitions: 100, rf: 3, even: true},
	},
	{
		"unequal racks, classic, topic",
		layout{racks: []int{120, 90, 60, 30}, fresh: 10, topics: 2000, partitions: 100, rf: 3, even: true},
	},
	{
		"drain, striped", layout{striped: true, racks: []int{100, 100, 100}, drain: 10, topics: 2000, partitions: 100, rf: 3},
	},
	{
		"1M, classic, topic",
		layout{racks: []int{100, 100, 100}, fresh: 10, topics: 3334, partitions: 100, rf: 3, even: true},
	},
	{"no racks, classic, topic", layout{racks: []int{300}, fresh: 10, topics: 2000, partitions: 100, rf: 3, even: true}},
	{"nothing to do", layout{racks: []int{10, 10, 10}, topics: 5000, partitions: 10, rf: 3}},
}

func BenchmarkLayouts(b *testing.B) {
	for _, l := range layouts {
		b.Run(l.name, func(b *testing.B) {
			p := l.problem()
			runtime.GC()
			for b.Loop() {
				before := cpu()
				s := Solve(p)
				took := cpu() - before
				b.ReportMetric(0, "ns/op")
				b.ReportMetric(took, "cpu-s")
				report(b, p, s)
			}
		})
	}
}

// cpu returns the CPU seconds that this process has used so far.
func cpu() float64 {
	var r syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_SELF, &r) != nil {
		return 0
	}
	return float64(r.Utime.Nano()+r.Stime.Nano()) / 1e9
}

// report adds the copies and leader changes of a solution to the benchmark's results. It also logs
// the replicas and leaders per broker, for old and new brokers separately.
func report(b *testing.B, p *Problem, s *Solution) {
	replicas := make([]int, len(p.Brokers))
	leaders := make([]int, len(p.Brokers))
	was := make([]int, len(p.Brokers))
	in := make([]int64, len(p.Brokers))
	copies, bytes := 0, int64(0)
	for i, t := range s.Topics {
		for j, list := range t.Replicas {
			part := &p.Topics[i].Partitions[j]
			leaders[list[0]]++
			for _, x := range list {
				replicas[x]++
				if !slices.Contains(part.Replicas, x) {
					copies++
					bytes += part.Size
					in[x] += part.Size
				}
			}
			for _, x := range part.Replicas {
				was[x]++
			}
		}
	}
	b.Logf("one leads %d after a failure", mostLeaders(p, s))
	b.ReportMetric(float64(copies), "copies")
	b.ReportMetric(float64(s.CopiesBound), "bound")
	b.ReportMetric(float64(countLeaderMoves(p, s)), "leadermoves")
	b.ReportMetric(float64(bytes/1e9), "GB")
	for _, group := range []string{"old", "new"} {
		r, l, n := []int{}, []int{}, []int64{}
		for x := range replicas {
			if (was[x] == 0) == (group == "new") && !p.Brokers[x].Drains {
				r, l, n = append(r, replicas[x]), append(l, leaders[x]), append(n, in[x])
			}
		}
		if len(r) == 0 {
			continue
		}
		sum := int64(0)
		for _, x := range n {
			sum += x
		}
		b.Logf("%s: %d to %d replicas, %d to %d leaders, most in %.2f of mean", group, slices.Min(r), slices.Max(r),
			slices.Min(l), slices.Max(l), float64(slices.Max(n))*float64(len(n))/max(1, float64(sum)))
	}
}
