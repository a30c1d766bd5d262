package apply

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"ballast/apply/journal"
	"ballast/config"
	"ballast/plans"
	"ballast/state"
)

func TestAMoveWaitsForItsOwnPartition(t *testing.T) {
	for name, c := range map[string]struct{ live, after, down, want string }{
		"healthy":                      {"1,2", "1,3", "", "open"},
		"in flight":                    {"1,2,4 isr=1,2 adding=4", "1,3", "", "foreign_move"},
		"no leader":                    {"1,2 isr=", "3,4,5", "", "offline, lasting"},
		"target is down":               {"1,2", "1,3", "3", "targets_alive"},
		"keeps a slow replica":         {"1,2 isr=1", "2,3", "", "in_sync"},
		"keeps a failed replica":       {"1,2 isr=1 offline=2", "2,3", "", "in_sync, lasting"},
		"grows despite a slow replica": {"1,2 isr=1", "1,2,3", "", "open"},
	} {
		f := newFixture(t, c.live)
		for _, id := range parseBrokers(c.down) {
			f.view.Broker(id).Alive = false
		}
		f.advance(0)
		expect(t, name, gateOf(f.health.moveGate(stepTo("1,2", c.after).Moves[0])), c.want)
	}
}

func TestAMoveWaitsForOtherPartitions(t *testing.T) {
	for name, c := range map[string]struct{ was, is, after, want string }{
		"goes offline":                {"4,5", "4,5 isr=", "1,3", "offline"},
		"was offline":                 {"4,5 isr=", "4,5 isr=", "1,3", "open"},
		"falls below its min ISR":     {"4,5", "4,5 isr=4", "1,3", "min_isr"},
		"was below its min ISR":       {"4,5 isr=4", "4,5 isr=4", "1,3", "open"},
		"gets worse":                  {"4,5 isr=4", "4,5 isr=", "1,3", "offline"},
		"catches up on the target":    {"4,5,3", "4,5,3 isr=4,5", "1,3", "under_replicated"},
		"catches up from the source":  {"1,4,5", "1,4,5 isr=1,4", "1,3", "under_replicated"},
		"catches up, but no copy":     {"1,4,5", "1,4,5 isr=1,4", "2,1", "open"},
		"goes offline, with no copy":  {"4,5", "4,5 isr=", "2,1", "offline"},
		"cannot catch up on its disk": {"4,5,3", "4,5,3 isr=4,5 offline=3", "1,3", "open"},
	} {
		f := newFixture(t, "1,2", c.was)
		move := stepTo("1,2", c.after).Moves[0]
		f.setPartitions("1,2", c.is)
		f.advance(time.Minute)
		expect(t, name, gateOf(f.health.moveGate(move)), c.want)
		f.setPartitions("1,2", c.was)
		f.advance(time.Second)
		expect(t, name+", within gate_settle", gateOf(f.health.moveGate(move)), c.want)
		f.advance(f.limits.GateSettle.Duration())
		expect(t, name+", after gate_settle", gateOf(f.health.moveGate(move)), "open")
	}
}

func TestHealthIgnoresNewPartitionsAndStuckReplicas(t *testing.T) {
	f := newFixture(t, "4,5,3 isr=4,5")
	f.setPartitions("4,5,3 isr=4,5", "1,2 isr=")
	f.advance(f.limits.GateTimeout.Duration())
	expect(t, "a new partition without a leader", gateOf(f.health.unhealthy), "open")
	expect(t, "until gate_timeout", gateOf(f.health.busy[3]), "under_replicated")
	f.advance(time.Minute)
	expect(t, "after gate_timeout", gateOf(f.health.busy[3]), "open")
}

func TestTheGatesOfAMinISR(t *testing.T) {
	for name, c := range map[string]struct {
		live          string
		before, after int
		change, hold  string
	}{
		"stays writable":      {"1,2", 1, 2, "open", "open"},
		"unknown before":      {"1,2", 0, 2, "unknown", "unknown"},
		"unknown after":       {"1,2", 1, 0, "unknown", "unknown"},
		"would refuse writes": {"1,2 isr=1", 1, 2, "min_isr_change", "min_isr_change"},
		"cannot catch up":     {"1,2 isr=1 offline=2", 1, 2, "min_isr_change, lasting", "min_isr_change, lasting"},
		"refuses them anyway": {"1,2,3 isr=1", 2, 3, "open", "open"},
		"would accept writes": {"1,2 isr=1", 2, 1, "open", "min_isr_hold"},
		"accepts them anyway": {"1,2,3 isr=1,2", 2, 1, "open", "open"},
		"only lacks its copy": {"1,2 isr=1 adding=2", 2, 1, "open", "open"},
		"eligible leaders":    {"1,2 isr= elr=1", 2, 1, "min_isr_change, lasting", "min_isr_change, lasting"},
		"no eligible leaders": {"1,2 isr=", 2, 1, "open", "open"},
	} {
		f := newFixture(t, "4,5", c.live)
		expect(t, name, gateOf(f.minISRGate("orders", c.before, c.after)), c.change)
		expect(t, name+", for a hold", gateOf(f.minISRHoldGate("orders", c.before, c.after)), c.hold)
	}

	f := newFixture(t, "1,2 isr=")
	f.withELR = newFixture(t, "1,2").view
	expect(t, "eligible leaders from before the failure", gateOf(f.minISRGate("orders", 2, 1)), "min_isr_change")
	f.view.unconfirmed["orders"] = true
	expect(t, "missing from the metadata", gateOf(f.minISRGate("orders", 2, 1)), "unknown")
}

func TestTheInheritedMinISRIsTheHighestOfAllLeaders(t *testing.T) {
	f := newFixture(t, "1", "2")
	f.view.Broker(2).Config[state.MinISRConfig] = state.ConfigValue{Value: "3"}
	f.stub.silent = parseBrokers("2")
	expect(t, "one does not answer", f.inheritedMinISR("orders"), 0)
	f.stub.silent = nil
	expect(t, "all answer", f.inheritedMinISR("orders"), 3)
}

func TestLeadersConfirmThatAMoveStopsNoWrites(t *testing.T) {
	for name, c := range map[string]struct{ before, isr, after, minISR, silent, want string }{
		"safe":                {"1,2", "1,2", "1,3", "2", "", "open"},
		"during the move":     {"1", "1", "3", "2", "", "writable"},
		"after the move":      {"1,2,3", "1,2", "1,3", "2", "", "writable"},
		"refuses them anyway": {"1,2", "1", "1,3", "2", "", "open"},
		"no value":            {"1,2", "1,2", "1,3", "", "", "unknown"},
		"no answer":           {"1,2", "1,2", "1,3", "2", "1", "unknown"},
		"only the order":      {"1,2", "1,2", "2,1", "2", "1", "open"},
	} {
		f := newFixture(t, c.before+" isr="+c.isr)
		k, m := f.planMove(c.before, c.after)
		f.setConfig(state.MinISRConfig, c.minISR)
		f.stub.silent = parseBrokers(c.silent)
		confirmed, err := k.writes.confirm([]*move{m})
		f.must(err)
		expect(t, name, gateOf(k.writes.gate(m)), c.want)
		expect(t, name+", confirmed", len(confirmed) == 1, c.want == "open")

		f.setConfig(state.MinISRConfig, "1")
		f.stub.silent = nil
		f.must(k.writes.refresh())
		expect(t, name+", once it is safe", gateOf(k.writes.gate(m)), "open")
	}
}

func TestACopyNeedsALogDirWithRoom(t *testing.T) {
	for name, c := range map[string]struct {
		dir  state.LogDir
		want string
	}{
		"fits":        {state.LogDir{Usable: state.KnownSize(120)}, "open"},
		"no headroom": {state.LogDir{Usable: state.KnownSize(119)}, "disk"},
		"offline":     {state.LogDir{Offline: true}, "disk"},
		"cordoned":    {state.LogDir{Cordoned: true}, "disk"},
	} {
		f := newFixture(t, "1,2")
		k, m := f.planMove("1,2", "1,3")
		f.disks.dirs[3][0].LogDir = c.dir
		expect(t, name, gateOf(k.space.gate(m)), c.want)
	}
}

func TestMovesOfOtherToolsAreNeverCancelled(t *testing.T) {
	f := newFixture(t, "1,2,3 isr=1,2 adding=3")
	f.limits.OnFailedGate = config.CancelOnFailedGate
	k, m := f.planMove("1,2", "1,2,3")
	m.status = submitted
	m.hold = &Hold{Gate: stallGate}
	f.disks.dirs[3][0].Usable = state.KnownSize(1)
	k.space.refresh()
	k.meter.measured = f.view.at
	// An earlier move of ballast's had another target.
	f.journalState.Moves[orders0] = stepTo("1,2", "1,2,4").Moves[0]
	cancelled, err := k.cancelUnsafe()
	f.must(err)
	expect(t, "cancelled", cancelled, false)

	f.journalState.Moves[orders0] = *m.move
	k.meter.measured = f.view.at.Add(time.Minute)
	reasons, err := k.space.check(0)
	f.must(err)
	expect(t, "own moves to cancel", len(reasons), 1)
}

func TestPreflight(t *testing.T) {
	inFlight := func(live, target string, scope plans.Scope) func(*fixture) {
		return func(f *fixture) {
			f.setPartitions(live)
			f.plan.Scope = scope
			f.plan.Changes[0].Assignments[0].Before = parseBrokers(target)
			f.journalState.Moves[orders0] = stepTo("1", target).Moves[0]
		}
	}
	needsHold := func(shown ...plans.MinISRHold) func(*fixture) {
		return func(f *fixture) {
			f.minISRHolds["orders"] = &plans.MinISRHold{Topic: "orders", Value: 1, Before: 2}
			f.plan.MinISRHolds = shown
		}
	}
	for name, c := range map[string]struct {
		change  func(*fixture)
		refusal string
	}{
		"as planned":      {func(*fixture) {}, ""},
		"another cluster": {func(f *fixture) { f.plan.Cluster.ID = "other" }, "other_cluster"},
		"errors":          {func(f *fixture) { f.plan.Errored = true }, "errored_plan"},
		"no consent": {func(f *fixture) {
			f.plan.Changes[0].Config = []plans.ConfigChange{{Loss: plans.RecordLoss{{Rule: plans.LossByAge}}}}
		}, "data_loss"},
		"moving elsewhere":      {inFlight("1,3 adding=3", "1,3", plans.Scope{}), "moves_in_flight"},
		"moving, other order":   {inFlight("2,1 adding=2", "2,1", plans.Scope{}), ""},
		"moving, limited scope": {inFlight("1,3 adding=3", "1,3", plans.Only()), ""},
		"no longer moving":      {inFlight("1,3", "1,3", plans.Scope{}), ""},
		"moved by somebody":     {func(f *fixture) { f.setPartitions("4") }, "stale_plan"},
		"hold is shown":         {needsHold(plans.MinISRHold{Topic: "orders", Value: 1}), ""},
		"hold is not shown":     {needsHold(plans.MinISRHold{Topic: "other", Value: 1}), "stale_plan"},
		"hold is lower now":     {needsHold(plans.MinISRHold{Topic: "orders", Value: 2}), "stale_plan"},
		"old brokers":           {func(f *fixture) { f.stub.old = true }, "unsupported"},
		"missing right":         {func(f *fixture) { f.stub.missing = []state.Right{{Operation: state.OpAlter}} }, "missing_rights"},
	} {
		f := newFixture(t, "1")
		f.plan.Steps = []plans.Step{{Kind: plans.Reassign, Topic: "orders"}}
		f.plan.Changes = []plans.Change{{Topic: "orders", Action: plans.Update,
			Assignments: []plans.Assignment{{Before: parseBrokers("1"), After: parseBrokers("1,2")}}}}
		f.plan.Bound.Brokers = mapSlice(f.view.Brokers, func(b state.Broker) plans.BoundBroker { return plans.BoundBroker{ID: b.ID} })
		c.change(f)
		code := ""
		if err := (preflight{run: f.run, kinds: newKinds(f.run)}).check(); err != nil {
			code = err.(*Refusal).Code
		}
		expect(t, name, code, c.refusal)
	}
}

func TestTheStateOfAnApprovalFollowsItsTasks(t *testing.T) {
	for name, c := range map[string]struct {
		address plans.Address
		task    task
		want    journal.ApprovalState
	}{
		"succeeded":       {"topic.a", task{status: succeeded}, journal.ApprovalDone},
		"accepted":        {"topic.a", task{status: submitted, accepted: true}, journal.ApprovalDone},
		"unanswered":      {"topic.a", task{status: submitted}, journal.ApprovalOpen},
		"moving":          {"topic.a", task{status: submitted, accepted: true, move: &plans.Move{}}, journal.ApprovalOpen},
		"failed":          {"topic.a", task{status: failed, failure: "no"}, journal.ApprovalRefused},
		"a failed move":   {"topic.a", task{status: failed, failure: "no", move: &plans.Move{}}, journal.ApprovalOpen},
		"a failed cordon": {"broker.1", task{status: failed, failure: "no"}, journal.ApprovalOpen},
	} {
		expect(t, name, approvalState(c.address, []*charge{{task: &c.task}}), c.want)
	}
}

func TestGatesCopeWithMissingTopicsAndBrokers(t *testing.T) {
	f := newFixture(t, "1,2 isr=")
	k, m := f.planMove("1,2", "1,3")
	expect(t, "inherited without leaders", f.inheritedMinISR("orders"), 2)
	f.stub.live.Topics = nil
	f.stub.live.Brokers = nil
	f.advance(0)
	expect(t, "inherited without brokers", f.inheritedMinISR("orders"), 0)
	expect(t, "min ISR", gateOf(f.minISRGate("orders", 1, 2)), "unknown")
	expect(t, "eligible leaders", gateOf(f.eligibleLeadersGate(orders0)), "min_isr_change")
	expect(t, "stops writes", k.writes.stopsWrites(m, 2), false)
	expect(t, "in sync", k.space.inSync(replica{orders0, 3}), false)
}

func TestSpaceIsTrackedWhileAnotherToolMovesANewPartition(t *testing.T) {
	f := newFixture(t, "1,2")
	k, _ := f.planMove("1,2", "1,3")
	f.setPartitions("1,2", "4,5 isr=4 adding=5")
	k.space.refresh()
	expect(t, "copies in flight", len(k.space.inFlight), 1)
}

func TestOnlyALeaderConfirmsItsMinISR(t *testing.T) {
	f := newFixture(t, "1,2")
	k, m := f.planMove("1,2", "1,3")
	f.view.alive[1] = false // so other brokers answer
	f.must(k.writes.askLeaders(k.moves))
	expect(t, "gate", gateOf(k.writes.gate(m)), "unknown")
}

func TestNobodyWaitsForABrokerThatWasDownBefore(t *testing.T) {
	f := newFixture(t, "1,2")
	f.view.Broker(3).Alive = false
	f.advance(0)
	h := newHealth(f.view, baseline(f.view), f.limits)
	expect(t, "gate", gateOf(h.targetsGate(parseBrokers("3"))), "targets_alive, lasting")
	expect(t, "its replica is lost", h.isLost(&state.Partition{}, 3), true)
}

func TestPreflightWarnsOfABrokerThatWouldBeFull(t *testing.T) {
	for free, want := range map[state.Size]string{state.KnownSize(100): "", state.KnownSize(99): "Broker 2 should get 100 B more", {}: ""} {
		f := newFixture(t, "1", "1", "2")
		f.view.Broker(2).LogDirs[0].Usable = free
		f.plan.Changes = []plans.Change{{Topic: "orders", Assignments: []plans.Assignment{
			{Partition: 0, Before: parseBrokers("1"), After: parseBrokers("2")},
			{Partition: 1, Before: parseBrokers("1"), After: parseBrokers("2")},
			{Partition: 2, Before: parseBrokers("2"), After: parseBrokers("1")},
			{Partition: 3, After: parseBrokers("2")}, // a new one
		}}}
		f.plan.Bound.Brokers = mapSlice(f.view.Brokers, func(b state.Broker) plans.BoundBroker { return plans.BoundBroker{ID: b.ID} })
		f.must(preflight{run: f.run}.check())
		expectText(t, fmt.Sprint(free), f.said(EventWarning), want)
	}
}

func TestPreflightAsksOnlyForWhatIsStillNeeded(t *testing.T) {
	f := newFixture(t, "1")
	f.stub.old = true
	f.stub.missing = []state.Right{{Operation: state.OpAlter}}
	f.minISRHolds["orders"] = &plans.MinISRHold{Value: 2, Before: 3} // already in effect
	p := preflight{run: f.run, kinds: newKinds(f.run)}
	f.must(p.check())
	p.options.Approve = func(*plans.Plan, *state.Snapshot) error { return errors.New("a policy fails") }
	expectText(t, "the caller's check", p.check(), "a policy fails")
}

func TestARefusalSaysWhatToChange(t *testing.T) {
	p := &plans.Plan{Errored: true}
	expectText(t, "only errors", CheckPlan(p), "Correct the errors first")
	p.Changes = []plans.Change{{Topic: "a", Source: &config.Source{File: "a.hcl", Line: 3},
		Config: []plans.ConfigChange{{}, {Loss: plans.RecordLoss{{Rule: plans.LossByAge}}}}}}
	expectText(t, "errors and changes", CheckPlan(p), "-target")
	p.Errored = false
	expectText(t, "a loss", CheckPlan(p), `topic "a" (a.hcl:3)`)
	expect(t, "losses", len(CheckPlan(p).(*Refusal).Items), 1)
}

func TestAPartitionWithoutALeaderIsNeverHealthy(t *testing.T) {
	f := newFixture(t, "1", "2,3 isr=")
	f.orders.Partitions[0].Leader = state.NoLeader // its last replica stays in the ISR
	f.advance(0)
	expect(t, "gate", gateOf(f.health.unhealthy), "offline")
	expect(t, "partitions out of sync", f.health.underReplicated, 1)
	expect(t, "brokers that catch up", len(f.health.busy), 0)
}

func TestPreflightRefusesALossThatThePlanDoesNotShow(t *testing.T) {
	f := newFixture(t, "1")
	f.plan.Bound.Overrides = map[string]map[string]string{"orders": f.orders.Overrides()}
	f.plan.Changes = []plans.Change{{Topic: "orders", Action: plans.Update, AllowDataLoss: true,
		Config: []plans.ConfigChange{{Name: state.RetentionMs, After: new("1"), AfterSource: state.SourceTopic}}}}
	expectText(t, "refusal", preflight{run: f.run}.check(), "without consent")
}

func TestTheGateOfAMinISRLooksAtEveryPartition(t *testing.T) {
	f := newFixture(t, "1,2 isr=", "1,2 isr=1")
	expectText(t, "after one without a leader", f.minISRGate("orders", 1, 2), "orders-1")
}

func TestEligibleLeadersAreUnknownWithoutASnapshot(t *testing.T) {
	f := newFixture(t, "1,2 isr=")
	f.Cluster = noSnapshots{f.stub}
	expectText(t, "gate", f.minISRGate("orders", 1, 2), "are unknown")
}

type noSnapshots struct{ Cluster }

func (noSnapshots) Snapshot(context.Context) (*state.Snapshot, error) {
	return nil, errors.New("timeout")
}

func TestAHoldNamesAllThatItIsAbout(t *testing.T) {
	f := newFixture(t, "1", "2")
	f.setPartitions("1 isr=", "2 isr=")
	f.advance(0)
	expect(t, "the first partition", f.health.unhealthy.String(), "orders-0: it lost its leader")
	expectText(t, "the others", f.health.unhealthy.more, "orders-1")
	expect(t, "a broker", f.health.targetsGate(parseBrokers("9")).String(), "broker 9 is down, but should get replicas")
}

func TestAReplicaThatFallsBehindAgainGetsANewTimeout(t *testing.T) {
	for _, between := range []string{"1,2,3", "1,2,3 isr=1,2 offline=3"} {
		f := newFixture(t, "1,2,3 isr=1,2")
		f.setPartitions(between)
		f.advance(time.Hour)
		f.setPartitions("1,2,3 isr=1,2")
		f.advance(time.Second)
		expect(t, between, gateOf(f.health.busy[3]), "under_replicated")
	}
}
