package moves

import (
	"fmt"
	"testing"

	. "ballast/apply/internal/fixture"
	"ballast/apply/internal/step"
	"ballast/internal/lists"
	"ballast/state"
)

func TestADrainingBrokerSharesTheCopiesOfThePlanWithItsSuccessor(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*move)
		want   string // This lists the expected senders.
	}{
		"two long copies":   {func(*move) {}, "[2 1]"},
		"one has ended":     {func(m *move) { m.Status = step.Succeeded }, "[1 1]"},
		"of an earlier run": {func(m *move) { m.Step = nil }, "[1 1]"},
	} {
		k := planMoves(sizedFixture(t, 1e10, "1,2", "1,2"), "2,3", "2,4")
		senders := func() string {
			return fmt.Sprint(lists.Map(k.moves, func(m *move) state.BrokerID { return k.meter.brokers[m.remaining.Source] }))
		}
		Expect(t, name+", as planned", senders(), "[2 1]")
		k.moves[0].handsOver = false
		k.meter.updateMoves()
		c.change(k.moves[1])
		k.meter.planHandovers()
		Expect(t, name, senders(), c.want)
	}
}

func TestThePlannedLeaderSendsOnlyIfItCanTakeOver(t *testing.T) {
	f := NewFixture(t, "1,2")
	_, m := planMove(f, "1,2", "2,3")
	p := f.View.Partition(Orders0)
	Expect(t, "without a handover", m.sender(p), 1)
	m.handsOver = true
	Expect(t, "with one", m.sender(p), 2)
	p.Leader = state.NoLeader
	Expect(t, "without a leader", m.sender(p), state.NoLeader)
	f.SetPartitions("1,2 isr=1")
	Expect(t, "out of sync", m.sender(f.View.Partition(Orders0)), 1)
}

func TestAHandoverIsTriedOnceAfterTheStartOfItsMove(t *testing.T) {
	const started = "2,3,1 isr=1,2 adding=3 removing=1"
	for name, c := range map[string]struct {
		live                    string
		unplanned, theirs, down bool
		elections               int
		stillDue                bool
	}{
		"started":                 {live: started, elections: 1},
		"not started":             {live: "1,2", stillDue: true},
		"no handover":             {live: started, unplanned: true},
		"of another tool":         {live: started, theirs: true, stillDue: true},
		"the successor is down":   {live: started, down: true},
		"it is out of sync":       {live: "2,3,1 isr=1 adding=3 removing=1"},
		"it leads already":        {live: "2,3,1 isr=2,1 adding=3 removing=1"},
		"it is not the preferred": {live: "1,2,3 isr=1,2 adding=3 removing=1"},
	} {
		f := NewFixture(t, "1,2")
		k, m := planMove(f, "1,2", "2,3")
		if !c.theirs {
			submit(f, m)
		}
		f.SetPartitions(c.live)
		m.handsOver, f.View.Alive[2] = !c.unplanned, !c.down
		f.Must(k.handOver())
		f.Must(k.handOver())
		Expect(t, name, f.Stub.Writes, c.elections)
		Expect(t, name+", still due", m.handsOver, c.stillDue)
	}
}
