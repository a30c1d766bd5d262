package logdirs

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/internal/lists"
)

func TestOrderFindsAWayForAllCopies(t *testing.T) {
	for name, test := range map[string]struct {
		free, sizes []int64
		urgentFirst bool
		turns       []int
	}{
		"exactly the headroom":       {free: []int64{120}, sizes: []int64{100}, turns: []int{1}},
		"a byte less":                {free: []int64{119}, sizes: []int64{100}, turns: []int{0}},
		"the given order":            {free: []int64{130}, sizes: []int64{10, 100}, turns: []int{1, 2}},
		"the large one first":        {free: []int64{125}, sizes: []int64{10, 100}, turns: []int{2, 1}},
		"never before an urgent one": {free: []int64{125}, sizes: []int64{10, 100}, urgentFirst: true, turns: []int{1, 0}},
		"no single log dir":          {free: []int64{100, 100}, sizes: []int64{100}, turns: []int{0}},
		"only if packed": {
			free: []int64{66, 66}, sizes: []int64{30, 30, 20, 20, 20}, turns: []int{1, 2, 3, 4, 5},
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := &Broker{Headroom: 1.2, Dirs: lists.Map(test.free, func(free int64) *Dir { return &Dir{Total: free} })}
			b.Replicas = lists.Map(test.sizes, func(size int64) *Replica { return &Replica{Size: size} })
			moves := lists.Map(b.Replicas, func(r *Replica) *Move { return &Move{Size: r.Size, Copies: []Copy{{b, r}}} })
			if test.urgentFirst {
				moves[0].Urgency = 1
			}
			b.Place()
			Order(moves)
			assert.Equal(t, test.turns, lists.Map(moves, func(m *Move) int { return m.Turn }))
		})
	}
}

func TestAMoveBetweenLogDirsNeedsItsHeadroomAfterTheCopies(t *testing.T) {
	for free, want := range map[int64]bool{135: true, 134: false} {
		t.Run(fmt.Sprintf("free=%v", free), func(t *testing.T) {
			b := &Broker{Headroom: 1.2, Replicas: []*Replica{{Size: 15}}}
			drains := b.add(1000, 100)
			drains.Closed, drains.Drains = true, true
			b.add(free)
			b.Place()
			b.DropMovesWithoutSpace()
			assert.Equal(t, want, b.Replicas[0].Moves())
		})
	}
}
