package consumers

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
)

// In this group, partitionToMove passes a partition back and forth between two members.
func TestTheStickyAssignorEndsIfItsMovesRepeat(t *testing.T) {
	g := &indexedGroup{
		members:       make([]member, 5),
		first:         []int{0, 5, 12, 16, 21},
		subscribers:   [][]int{{3}, {0, 1, 3}, {1, 2, 4}, {0, 1, 2, 3, 4}},
		topicOf:       []int{0, 0, 0, 0, 0, 1, 1, 1, 1, 1, 1, 1, 2, 2, 2, 2, 3, 3, 3, 3, 3},
		presentOwners: []int{3, 3, 3, 3, 3, 1, 1, 0, 0, 0, 0, 1, 1, 1, 1, 1, 0, 0, 0, 0, 0},
	}
	g.subscribes = make([][]bool, len(g.members))
	for m := range g.members {
		for _, subscribers := range g.subscribers {
			g.subscribes[m] = append(g.subscribes[m], slices.Contains(subscribers, m))
		}
	}
	for p, m := range g.stickyMixed() {
		assert.True(t, g.subscribes[m][g.topicOf[p]], "member %d subscribes to the topic of partition %d", m, p)
	}
}
