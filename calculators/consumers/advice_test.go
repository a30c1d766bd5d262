package consumers

import (
	"strings"
	"testing"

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
		{"eager", "roundrobin", Spread{Least: 2, Most: 2}, [][]string{one, one}, []string{"Use cooperative-sticky"}},
		{"already cooperative", "cooperative-sticky", Spread{Least: 2, Most: 2}, [][]string{one, one}, nil},
		{"the coordinator assigns", "", Spread{Least: 2, Most: 2}, [][]string{one, one}, nil},
		{"different topics", "range", Spread{Least: 2, Most: 2}, [][]string{one, two}, []string{"one group per set of topics"}},
		{"the same topics in another order", "cooperative-sticky", Spread{Least: 2, Most: 2}, [][]string{two, {"b", "a"}}, nil},
		{"range over two topics", "range", Spread{Least: 2, Most: 4}, [][]string{two, two}, []string{"4 partitions, others have 2"}},
		{"idle members", "cooperative-sticky", Spread{Most: 1, Idle: 2}, [][]string{one, one, one}, []string{"2 of 3 members are idle"}},
		{"one member", "range", Spread{Least: 5, Most: 5}, [][]string{two}, nil},
	} {
		g := &state.Group{}
		for _, topics := range c.topics {
			g.Members = append(g.Members, state.GroupMember{Topics: topics})
		}
		got := advice(g, Assignor(c.assignor), c.spread)
		if len(got) != len(c.want) {
			t.Errorf("%s: got %q, want length = %v", c.name, got, len(c.want))
			continue
		}
		for i := range got {
			if !strings.Contains(got[i], c.want[i]) {
				t.Errorf("%s: got %q, want %q in it", c.name, got[i], c.want[i])
			}
		}
	}
}
