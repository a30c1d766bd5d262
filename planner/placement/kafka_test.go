package placement

import (
	"fmt"
	"reflect"
	"slices"
	"testing"
)

// After an expansion, no broker is more than 5 % short of its share of replicas or leaders. The new
// brokers of a rack receive about equal bytes, and a second plan is empty. The cases cover the
// racks of real clusters: equal racks, unequal racks, more racks than replicas, and a single rack.
func TestNewBrokersGetTheirShareOnKafkasLayouts(t *testing.T) {
	for _, striped := range []bool{false, true} {
		for _, racks := range [][]int{{10, 10, 10}, {12, 9, 6, 3}, {30}} {
			for rf := 2; rf <= 3; rf++ {
				l := layout{striped: striped, racks: racks, fresh: 3, topics: 120, partitions: 60, rf: rf, even: true}
				t.Run(fmt.Sprintf("striped %t, racks %v, RF %d", striped, racks, rf), func(t *testing.T) { checkShares(t, l) })
			}
		}
	}
}

func checkShares(t *testing.T, l layout) {
	p := l.problem()
	s := Solve(p)
	if s.CopiesBound > countCopies(p, s) {
		t.Errorf("%d copies, bound %d", countCopies(p, s), s.CopiesBound)
	}
	next := afterSolution(p, s)
	if second := Solve(next); !reflect.DeepEqual(listsOf(s), listsOf(second)) {
		t.Errorf("a second plan copies %d and moves %d leaders", countCopies(next, second), countLeaderMoves(next, second))
	}
	replicas, leaders, received := make([]int, len(p.Brokers)), make([]int, len(p.Brokers)), make([]float64, len(p.Brokers))
	for i, topic := range s.Topics {
		for j, list := range topic.Replicas {
			leaders[list[0]]++
			for _, b := range list {
				if replicas[b]++; !slices.Contains(p.Topics[i].Partitions[j].Replicas, b) {
					received[b] += float64(p.Topics[i].Partitions[j].Size)
				}
			}
		}
	}
	for r := range int16(p.Racks) {
		var own []float64
		for b := range p.Brokers {
			if p.Brokers[b].Rack == r && isNew(p, int16(b)) {
				own = append(own, received[b])
			}
		}
		if slices.Max(own) > 1.1*slices.Min(own) {
			t.Errorf("new brokers of rack %d receive %.0f bytes, want them within 10 %% of each other", r, own)
		}
	}
	partitions := l.topics * l.partitions
	for b := range p.Brokers {
		// If there are at least as many racks as replicas, a rack holds at most one replica of a
		// partition.
		share := partitions * l.rf / len(p.Brokers)
		if len(l.racks) >= l.rf {
			share = min(share, partitions/l.racks[p.Brokers[b].Rack])
		}
		if replicas[b]*100 < share*95 {
			t.Errorf("broker %d holds %d replicas, its share is %d", b, replicas[b], share)
		}
		if lead := partitions / len(p.Brokers); leaders[b]*100 < lead*95 {
			t.Errorf("broker %d leads %d partitions, its share is %d", b, leaders[b], lead)
		}
	}
}

// isNew reports whether a broker held nothing before.
func isNew(p *Problem, b int16) bool {
	for _, t := range p.Topics {
		for i := range t.Partitions {
			if slices.Contains(t.Partitions[i].Replicas, b) {
				return false
			}
		}
	}
	return true
}
