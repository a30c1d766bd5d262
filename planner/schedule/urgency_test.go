package schedule

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

var (
	unwritable = Need{Live: 1, LiveAfter: 2, Unwritable: true}
	diskFills  = Need{DiskFullIn: 600}
	repair     = Need{Live: 2, LiveAfter: 3}
	awaited    = Need{Awaited: true}
)

func needed(n Need, m *Move) *Move {
	m.Need = n
	return m
}

func TestTheOrderOfUrgency(t *testing.T) {
	order := []*Move{
		{Need: unwritable, Bytes: 1},
		{Need: unwritable, Bytes: 2},
		{Need: Need{DiskFullIn: 60}, Bytes: 9},
		{Need: diskFills, Bytes: 1},
		{Need: diskFills, Bytes: 2},
		{Need: Need{Live: 1, LiveAfter: 3}, Bytes: 1},
		{Need: repair, Bytes: 3},
		{Need: repair, Bytes: 2},
		{Need: awaited, Bytes: 1},
		{Need: awaited, Bytes: 2},
		{Bytes: 9},
		{Need: Need{Live: 1, LiveAfter: 1, Unwritable: true}, Bytes: 1}, // This move does not help the producers.
	}
	for i := 1; i < len(order); i++ {
		assert.Negative(t, Compare(order[i-1], order[i]), "move %d comes before move %d", i-1, i)
	}
}

// A copy of hours from broker 0 to broker 1 uses up the limits of both.
func TestWhatStartsBesideALongCopy(t *testing.T) {
	for name, c := range map[string]struct {
		running Need
		waiting []*Move
		want    []int
	}{
		"one emergency": {
			waiting: []*Move{needed(unwritable, copyOf(gb, 0, 1)), needed(unwritable, copyOf(gb, 0, 1))}, want: []int{0},
		},
		"one emergency per sender": {
			waiting: []*Move{needed(diskFills, copyOf(gb, 0, 2)), needed(diskFills, copyOf(gb, 0, 3))}, want: []int{0},
		},
		"writes before a disk": {
			running: diskFills, waiting: []*Move{needed(unwritable, copyOf(gb, 0, 1))}, want: []int{0},
		},
		"no other repair": {waiting: []*Move{needed(repair, copyOf(gb, 0, 1))}},
		"nothing in a repair's way": {
			waiting: []*Move{needed(repair, copyOf(gb, 0, 2)), copyOf(gb, 3, 2), copyOf(gb, 2, 3)}, want: []int{2},
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := limits
			l.PerBroker, l.Bytes = 1, gb
			w := NewWindow(l, 5)
			w.Add(needed(c.running, copyOf(500*gb, 0, 1)))
			assert.Equal(t, c.want, w.Start(c.waiting))
		})
	}
}

func TestAnEmergencyPassesTheLimitOfPartitionsAndSharesItsSenderWithNobody(t *testing.T) {
	w := NewWindow(limits, 3)
	w.Partitions = 0
	assert.Len(t, w.Start([]*Move{needed(unwritable, copyOf(gb, 0, 1))}), 1)
	w.Partitions = 10
	assert.Empty(t, w.Start([]*Move{copyOf(gb, 0, 2)}))
}
