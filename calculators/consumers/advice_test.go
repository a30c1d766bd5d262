package consumers

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/state"
)

func TestAdviceFollowsTheGroupsNumbers(t *testing.T) {
	one, two := []string{"a"}, []string{"a", "b"}
	for _, c := range []struct {
		name     string
		assignor string
		spread   Spread
		topics   [][]string
		want     []string
	}{
		{
			name:     "eager",
			assignor: "roundrobin",
			spread:   Spread{Least: 2, Most: 2},
			topics:   [][]string{one, one},
			want:     []string{"Use cooperative-sticky"},
		},
		{
			name:     "already cooperative",
			assignor: "cooperative-sticky",
			spread:   Spread{Least: 2, Most: 2},
			topics:   [][]string{one, one},
			want:     nil,
		},
		{name: "the coordinator assigns", spread: Spread{Least: 2, Most: 2}, topics: [][]string{one, one}, want: nil},
		{
			name:     "different topics",
			assignor: "range",
			spread:   Spread{Least: 2, Most: 2},
			topics:   [][]string{one, two},
			want:     []string{"one group per set of topics"},
		},
		{
			name:     "the same topics in another order",
			assignor: "cooperative-sticky",
			spread:   Spread{Least: 2, Most: 2},
			topics:   [][]string{two, {"b", "a"}},
			want:     nil,
		},
		{
			name:     "range over two topics",
			assignor: "range",
			spread:   Spread{Least: 2, Most: 4},
			topics:   [][]string{two, two},
			want:     []string{"4 partitions, others have 2"},
		},
		{
			name:     "idle members",
			assignor: "cooperative-sticky",
			spread:   Spread{Most: 1, Idle: 2},
			topics:   [][]string{one, one, one},
			want:     []string{"2 of 3 members are idle"},
		},
		{name: "one member", assignor: "range", spread: Spread{Least: 5, Most: 5}, topics: [][]string{two}, want: nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			g := &state.Group{}
			for _, topics := range c.topics {
				g.Members = append(g.Members, state.GroupMember{Topics: topics})
			}
			got := advice(g, Assignor(c.assignor), c.spread)
			require.Len(t, got, len(c.want))
			for i := range got {
				assert.Contains(t, got[i], c.want[i])
			}
		})
	}
}
