package render

import (
	"fmt"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"ballast/cmd/ballast/internal/render/layout"
	"ballast/planner/plans"
	"ballast/state"
)

// largePlan returns a plan for 300 brokers in which all 200,000 partitions change.
func largePlan() *plans.Plan {
	p := sample()
	p.Changes = nil
	size := int64(1_000_000_000)
	for t := range 2_000 {
		c := plans.Change{
			Topic:             fmt.Sprintf("topic-%04d", t),
			Action:            plans.Update,
			ReplicationFactor: &plans.BeforeAfter{Before: 2, After: 3},
		}
		for n := range int32(100) {
			a, b, d := state.BrokerID((t+int(n))%300), state.BrokerID((t+int(n)+1)%300), state.BrokerID((t+int(n)+2)%300)
			c.Assignments = append(c.Assignments,
				plans.Assignment{Partition: n, Before: []state.BrokerID{a, b}, After: []state.BrokerID{a, b, d},
					LeaderBefore: a, LeaderAfter: a, Bytes: &size, Reasons: []plans.Reason{plans.ReasonReplicationFactor}})
		}
		p.Changes = append(p.Changes, c)
	}
	p.Brokers = nil
	for id := range state.BrokerID(300) {
		p.Brokers = append(p.Brokers, plans.Broker{ID: id, Rack: "r1", BytesIn: size})
	}
	return p
}

func BenchmarkLargePlans(b *testing.B) {
	p := largePlan()
	for name, draw := range map[string]func() error{
		"text":      func() error { return Text(io.Discard, p, layout.Options{}) },
		"full text": func() error { return Text(io.Discard, p, layout.Options{Full: true, Color: true}) },
		"markdown":  func() error { return Markdown(io.Discard, p, noon, layout.Options{}) },
		"html":      func() error { return HTML(io.Discard, p) },
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				require.NoError(b, draw())
			}
		})
	}
}
