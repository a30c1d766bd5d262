package placement

import (
	"fmt"
	"slices"
	"testing"

	"ballast/test/slow"

	"github.com/stretchr/testify/assert"
)

// After an expansion, no broker is more than 5 % short of its share of replicas or leaders. The new
// brokers of a rack receive about equal bytes, and a second plan is empty. The cases cover the
// racks of real clusters: equal racks, unequal racks, more racks than replicas, and a single rack.
func TestNewBrokersGetTheirShareOnKafkasLayouts(t *testing.T) {
	slow.Test(t, "balances large clusters")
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
	assert.LessOrEqual(t, s.CopiesBound, countCopies(p, s))
	second := Solve(afterSolution(p, s))
	assert.Equal(t, listsOf(s), listsOf(second))
	replicas := make([]int, len(p.Brokers))
	leaders := make([]int, len(p.Brokers))
	received := make([]float64, len(p.Brokers))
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
		assert.LessOrEqual(t, slices.Max(own), 1.1*slices.Min(own), "rack %d", r)
	}
	partitions := l.topics * l.partitions
	for b := range p.Brokers {
		// If there are at least as many racks as replicas, a rack holds at most one replica of a
		// partition.
		share := partitions * l.rf / len(p.Brokers)
		if len(l.racks) >= l.rf {
			share = min(share, partitions/l.racks[p.Brokers[b].Rack])
		}
		assert.GreaterOrEqual(t, replicas[b]*100, share*95, "broker %d", b)
		lead := partitions / len(p.Brokers)
		assert.GreaterOrEqual(t, leaders[b]*100, lead*95, "broker %d", b)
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
