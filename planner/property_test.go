package planner_test

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/planner"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/test/given"
)

func encoded(t *rapid.T, p *plans.Plan) string {
	var b bytes.Buffer
	require.NoError(t, plans.Encode(&b, p))
	return b.String()
}

// afterMovesInFlight returns the snapshot as it is once all moves in flight have ended.
func afterMovesInFlight(s *state.Snapshot) *state.Snapshot {
	for i := range s.Topics {
		for j := range s.Topics[i].Partitions {
			if p := &s.Topics[i].Partitions[j]; p.InFlight() {
				s = planner.Replay(s, plans.Step{
					Kind: plans.Reassign, Moves: []plans.Move{{Topic: s.Topics[i].Name, Partition: p.ID, After: p.Target()}},
				})
			}
		}
	}
	return s
}

// expectVerified fails the test if the planner's own verification of the plan has found a mistake.
func expectVerified(t *rapid.T, p *plans.Plan) {
	for _, d := range p.Diagnostics {
		require.NotEqualValues(t, "internal_proof", d.Code, "%s: %s %s", d.Topic, d.Summary, d.Detail)
	}
}

// withOnlyReplicasOnDisks makes each log dir report that all of its capacity is free. The planner
// then computes free space from the sizes of the replicas alone. Tests need this because Replay
// does not update the reported free space.
func withOnlyReplicasOnDisks(s *state.Snapshot) *state.Snapshot {
	for _, b := range s.Brokers {
		for i := range b.LogDirs {
			b.LogDirs[i].Usable.Bytes++ // a capacity of 0 is unknown
			b.LogDirs[i].Total = b.LogDirs[i].Usable
		}
	}
	return s
}

// keepLagging takes the replicas that lagged before a plan out of the ISR again. Replay lets them
// catch up, so a second plan could otherwise make them leaders, which the first plan could not.
func keepLagging(before, after *state.Snapshot) {
	for name, was := range before.Partitions {
		if p := after.Partition(name); p != nil && p != was {
			p.ISR = state.Without(p.ISR, state.Without(was.OutOfSync(), given.On(p.Leader)))
		}
	}
}

func TestAnyPlanIsProvedAndItsSecondPlanIsEmpty(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := withOnlyReplicasOnDisks(drawCluster(t))
		d := drawDesired(t, s)
		p := planner.Make(d, s, planner.Options{Tool: "test"})
		expectVerified(t, p)
		end := afterMovesInFlight(s)
		for _, step := range p.Steps {
			end = planner.Replay(end, step)
		}
		keepLagging(s, end)
		again := planner.Make(d, end, planner.Options{Tool: "test"})
		expectVerified(t, again)
		isSurprise := func(c plans.Change) bool {
			// A topic is created on live brokers. The next plan can begin to spread it over a restarting one, too.
			isOfTopic := func(u plans.Unmet) bool { return u.Address == plans.TopicAddress(c.Topic) }
			if s.Topic(c.Topic) == nil && awaitsRestart(again) && slices.ContainsFunc(again.Unmet, isOfTopic) {
				return false
			}
			return !awaitsSync(p, c.Topic) && !hasCaughtUpToLead(s, end, c) && !onlyOrdersMovedLists(s, c)
		}
		if slices.ContainsFunc(again.Changes, isSurprise) && !awaitsRestart(p) && !awaitsSpace(p) {
			logInput(t, d, s)
			t.Fatalf("the second plan changes %+v\nThe first one says %v", again.Changes, codes(p))
		}
	})
}

// hasCaughtUpToLead reports whether a replica that was out of sync now leads, and so explains a change of the second
// plan. The first plan cannot rely on that replica. Unless its partition was moving, it explains only a new order.
func hasCaughtUpToLead(before, after *state.Snapshot, c plans.Change) bool {
	keepsBrokers := func(a plans.Assignment) bool { return state.SameSet(a.Before, a.After) }
	onlyReorders := len(c.Config) == 0 && lists.All(c.Assignments, keepsBrokers)
	for name, was := range before.Partitions {
		p := after.Partition(name)
		hasCaughtUp := name.Topic == c.Topic && p != nil && slices.Contains(was.OutOfSync(), p.Leader)
		if hasCaughtUp && (was.InFlight() || onlyReorders) {
			return true
		}
	}
	return false
}

// onlyOrdersMovedLists reports whether a change only orders the followers of lists that were moving before.
func onlyOrdersMovedLists(before *state.Snapshot, c plans.Change) bool {
	return len(c.Config) == 0 && !slices.ContainsFunc(c.Assignments, func(a plans.Assignment) bool {
		was := before.Partition(state.TopicPartition{Topic: c.Topic, Partition: a.Partition})
		return was == nil || !was.InFlight() || !slices.Contains(a.Reasons, plans.ReasonFailover)
	})
}

// awaitsRestart reports whether a plan postpones partitions or refuses a topic until a broker is back. A second
// plan places them anew, and can find that they no longer need that broker.
func awaitsRestart(p *plans.Plan) bool {
	return slices.ContainsFunc(p.Diagnostics, func(d diag.Diagnostic) bool {
		isRefused := d.Severity == diag.SeverityError && strings.Contains(d.Detail, " down")
		holdsGrowth := d.Waits && strings.HasPrefix(d.Summary, "The new partitions")
		return isRefused || holdsGrowth || d.Code == plans.AwaitsBroker || d.Code == "rack_unknown"
	})
}

// awaitsSync reports whether a plan postpones partitions of the topic until replicas are in sync.
func awaitsSync(p *plans.Plan, topic string) bool {
	return slices.ContainsFunc(p.Diagnostics, func(d diag.Diagnostic) bool {
		return d.Code == "awaits_sync" && d.Topic == topic
	})
}

// awaitsSpace reports whether a plan says that it leaves out copies for lack of disk space.
func awaitsSpace(p *plans.Plan) bool {
	lacksSpace := func(u plans.Unmet) bool { return strings.Contains(u.Reason, "no disk has enough space") }
	return reports(p, "repair_incomplete") || reports(p, "awaits_space") || slices.ContainsFunc(p.Unmet, lacksSpace)
}

func TestPlansWithAllFeaturesPassTheSafetyCheck(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		expectVerified(t, planOf(drawEverything(t)))
	})
}

func TestPlansThatTakeOverMovesPassTheSafetyCheckAndCanBeSaved(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		d, s := drawEverything(t)
		p := planner.Make(d, s, planner.Options{
			MoveOwner: func(state.TopicPartition, []state.BrokerID) plans.Owner { return plans.Ballast },
			Targets:   rapid.SampledFrom([][]string{nil, {"broker.*"}}).Draw(t, "targets"),
		})
		expectVerified(t, p)
		_, err := plans.Decode(strings.NewReader(encoded(t, p)), "the plan")
		require.NoError(t, err)
	})
}

func TestThePlanDoesNotDependOnTheOrderOfTheSnapshot(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := drawCluster(t)
		d := drawDesired(t, s)
		one := encoded(t, planner.Make(d, s, planner.Options{}))
		two := encoded(t, planner.Make(d, shuffled(s, rapid.Int64().Draw(t, "seed")), planner.Options{}))
		require.Equal(t, one, two)
	})
}

func TestAPlanIsReadBackAsItWasWritten(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := drawCluster(t)
		doc := encoded(t, planner.Make(drawDesired(t, s), s, planner.Options{}))
		p, err := plans.Decode(bytes.NewReader([]byte(doc)), "plan.json")
		require.NoError(t, err)
		require.Equal(t, doc, encoded(t, p))
	})
}

// A plan is not stale before its first step, nor after any of them.
func TestAPlanIsNeverStaleForItsOwnSteps(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := drawCluster(t)
		p := planner.Make(drawDesired(t, s), s, planner.Options{})
		at := afterMovesInFlight(s)
		for i := 0; ; i++ {
			require.Empty(t, plans.Stale(p, at), "after %d steps", i)
			if i == len(p.Steps) {
				break
			}
			at = planner.Replay(at, p.Steps[i])
		}
	})
}

// Partitions are added after every move of their topic, and no step comes before one that
// it waits for.
func TestStepsKeepTheOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := drawCluster(t)
		p := planner.Make(drawDesired(t, s), s, planner.Options{})
		grown, at := map[string]bool{}, afterMovesInFlight(s)
		for i, step := range p.Steps {
			require.Equal(t, i+1, step.ID)
			for _, awaited := range step.WaitsFor {
				require.Less(t, awaited, step.ID)
			}
			was := at.Topic(step.Topic)
			at = planner.Replay(at, step)
			switch step.Kind {
			case plans.AddPartitions:
				grown[step.Topic] = true
				require.Len(t, step.Moves[0].After, len(was.Partitions[0].Replicas), "step %d", step.ID)
			case plans.Reassign:
				require.False(t, grown[step.Topic], "step %d moves partitions of %s after it grew", step.ID, step.Topic)
			}
		}
	})
}

func TestMakingAPlanChangesNothingOfItsInput(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := drawCluster(t)
		d := drawDesired(t, s)
		snapshotBefore, desiredBefore := fmt.Sprintf("%+v", *s), fmt.Sprintf("%+v", *d)
		planner.Make(d, s, planner.Options{Targets: []string{"topic.t1", "topic.*"}})
		p := planner.Make(d, s, planner.Options{})
		for at, i := s, 0; i < len(p.Steps); i++ {
			at = planner.Replay(at, p.Steps[i])
		}
		require.Equal(t, snapshotBefore, fmt.Sprintf("%+v", *s))
		require.Equal(t, desiredBefore, fmt.Sprintf("%+v", *d))
	})
}

// This test checks safety without the planner's own verification. After each step, a partition that
// had an in-sync replica still has one. A partition that met its min.insync.replicas still meets
// it, unless the final state does not meet it either.
func TestEveryStateOnTheWayIsSafe(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := drawCluster(t)
		p := planner.Make(drawDesired(t, s), s, planner.Options{})
		states := []*state.Snapshot{afterMovesInFlight(s)}
		for _, step := range p.Steps {
			states = append(states, planner.Replay(states[len(states)-1], step))
		}
		last := states[len(states)-1]
		for i := 1; i < len(states); i++ {
			for _, topic := range states[i].Topics {
				was, end := states[i-1].Topic(topic.Name), last.Topic(topic.Name)
				if was != nil && end != nil {
					expectSafeStep(t, p.Steps[i-1], was, &topic, end)
				}
			}
		}
	})
}

// expectSafeStep checks one step for TestEveryStateOnTheWayIsSafe. The topic is given as it is
// before the step (was), after it (is) and after the whole plan (end).
func expectSafeStep(t *rapid.T, step plans.Step, was, is, end *state.Topic) {
	for i := range was.Partitions {
		before, after, final := len(was.Partitions[i].ISR), len(is.Partitions[i].ISR), len(end.Partitions[i].ISR)
		if before > 0 {
			require.NotZero(t, after, "step %d (%s): the ISR of %s-%d", step.ID, step.Kind, is.Name, i)
		}
		if before >= minISROf(was) && final >= minISROf(end) {
			require.GreaterOrEqual(t, after, minISROf(is), "step %d (%s): the ISR of %s-%d", step.ID, step.Kind, is.Name, i)
		}
	}
}

func minISROf(t *state.Topic) int {
	n, err := strconv.Atoi(t.Config["min.insync.replicas"].Value)
	if err != nil {
		return 1
	}
	return n
}

// A snapshot file can contain anything. Unless it is rejected when it is read, the planner must
// return a plan, possibly with errors, and must never panic.
func TestNoSnapshotMakesThePlannerPanic(t *testing.T) {
	id := rapid.Map(rapid.Int32Range(-1, 9), func(n int32) state.BrokerID { return state.BrokerID(n) })
	ids := rapid.SliceOfN(id, 0, 3)
	rapid.Check(t, func(t *rapid.T) {
		s := drawCluster(t)
		d := drawDesired(t, s)
		for i := range s.Topics {
			for j := range s.Topics[i].Partitions {
				p := &s.Topics[i].Partitions[j]
				switch rapid.IntRange(0, 7).Draw(t, "what") {
				case 0:
					p.ISR = ids.Draw(t, "isr")
				case 1:
					p.Leader = state.BrokerID(rapid.Int32Range(-2, 9).Draw(t, "leader"))
				case 2:
					p.Adding = ids.Draw(t, "adding")
				case 3:
					p.Removing = ids.Draw(t, "removing")
				case 4:
					p.Replicas = ids.Draw(t, "replicas")
				case 5:
					p.Offline = ids.Draw(t, "offline")
				}
			}
		}
		if s.Normalize() != nil {
			return
		}
		p := planner.Make(d, s, planner.Options{})
		_, err := plans.Decode(bytes.NewReader([]byte(encoded(t, p))), "p")
		require.NoError(t, err)
		plans.Stale(p, s)
	})
}
