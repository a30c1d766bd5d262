package planner_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ballast/calculators/allocation/kafkaplacer"
	"ballast/config"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// bringBack starts a broker again, and lets its replicas catch up and lead.
func bringBack(s *state.Snapshot, id state.BrokerID) {
	s.Broker(id).Alive = true
	for _, p := range s.Partitions {
		p.ISR, p.Leader, p.Offline = p.Replicas, p.Replicas[0], nil
	}
}

// With three racks, broker 4 is in the rack of the drained broker 1.
func TestARestartChangesWhenAnEditIsDoneButNotWhere(t *testing.T) {
	for _, name := range []string{"raise the factor", "lower the factor", "drain", "repair racks"} {
		t.Run(name, func(t *testing.T) {
			onEverydayClusters(t, everydayEdits[name].rf, func(t *testing.T, e *everyday) {
				everydayEdits[name].edit(e)
				calm := planOf(e.Desired, e.live)
				takeDown(e.live, 4)
				first := e.applyOnce(t)
				bringBack(e.live, 4)
				second := e.apply(t)
				if reports(first, plans.AwaitsBroker) != (len(second.Changes) > 0) {
					t.Errorf("%d topics change later, and the first plan says %v", len(second.Changes), codes(first))
				}
				if got, want := first.Summary.ReplicasAdded+second.Summary.ReplicasAdded, calm.Summary.ReplicasAdded; got != want {
					t.Errorf("it takes %d copies, want %d as without the restart", got, want)
				}
				for i, b := range second.Brokers {
					if got, want := b.After.Replicas, calm.Brokers[i].After.Replicas; max(got-want, want-got) > 4 {
						t.Errorf("broker %d ends with %d replicas, want about %d as without the restart", b.ID, got, want)
					}
				}
			})
		})
	}
}

// catchUp starts a broker again, and lets its replicas catch up. Kafka has not elected them yet.
func catchUp(s *state.Snapshot, id state.BrokerID) {
	s.Broker(id).Alive = true
	for _, p := range s.Partitions {
		p.ISR = p.Replicas
	}
}

// drawEdit draws a healthy cluster as Kafka would fill it, and an edit of it. Only broker 1 can be drained.
// Each call of the result returns a fresh copy of both.
func drawEdit(t *rapid.T) func() (*config.Desired, *state.Snapshot) {
	shape := rapid.SampledFrom([][2]int{{3, 0}, {3, 3}, {4, 0}, {5, 0}, {6, 2}, {6, 3}, {9, 3}}).Draw(t, "brokers and racks")
	edit := rapid.SampledFrom([]string{"3 to 2", "3 to 1", "2 to 1", "2 to 3", "drain", "drain and 3 to 2"}).Draw(t, "edit")
	before, after, drains := 3, 2, edit[0] == 'd'
	if edit == "drain" {
		after = 3
	}
	fmt.Sscanf(edit, "%d to %d", &before, &after)
	if drains && shape[0] == 3 {
		shape = [2]int{6, 3}
	}
	sizes := rapid.SliceOfN(rapid.IntRange(1, 200), 1, 8).Draw(t, "partitions")
	seed := rapid.Int64().Draw(t, "seed")
	return func() (*config.Desired, *state.Snapshot) {
		d, s := desired(), cluster(shape[0], shape[1])
		for i, n := range sizes {
			placed, err := kafkaplacer.Striped{Brokers: s.Brokers, Partitions: n, RF: before, Seed: seed + int64(i)}.Place()
			if err != nil {
				t.Fatal(err)
			}
			s.Topics = append(s.Topics, topic(fmt.Sprint("t", i), placed...))
			d.Topics = append(d.Topics, declaredTopic(fmt.Sprint("t", i), n, after))
		}
		if drains {
			drain(d, 1)
		}
		return d, s
	}
}

// spreads returns the gap between the fullest and the emptiest broker after a plan, in replicas and in preferred
// leaders. It leaves out drained brokers.
func spreads(p *plans.Plan) (replicas, leaders int) {
	brokers := lists.Filter(p.Brokers, func(b plans.Broker) bool { return !b.Drains })
	gap := func(count func(plans.Broker) int) int {
		return slices.Max(lists.Map(brokers, count)) - slices.Min(lists.Map(brokers, count))
	}
	return gap(func(b plans.Broker) int { return b.After.Replicas }), gap(func(b plans.Broker) int { return b.After.Leaders })
}

func TestARestartLeavesNoLastingSkew(t *testing.T) {
	phases := map[string]func(*state.Snapshot, state.BrokerID){
		"stopped":     takeDown,
		"catching up": fallBehind,
		"not elected": func(s *state.Snapshot, id state.BrokerID) { fallBehind(s, id); catchUp(s, id) },
	}
	for name, restart := range phases {
		t.Run(name, rapid.MakeCheck(func(t *rapid.T) {
			fresh := drawEdit(t)
			calmReplicas, calmLeaders := spreads(planOf(fresh()))

			d, s := fresh()
			id := rapid.SampledFrom(brokerIDs(s)[1:]).Draw(t, "restarting")
			if !slices.ContainsFunc(s.Topics, func(t state.Topic) bool { return t.HasReplicasOn(id) }) {
				t.Skip("an empty broker that is down counts as retired")
			}
			restart(s, id)
			first := planOf(d, s)
			if first.Errored {
				t.Fatalf("errored: %v", codes(first))
			}
			expectNoNeededReplicaLost(t, first, s)
			s = afterPlan(first, s)
			catchUp(s, id)
			second := planOf(d, s)
			if len(second.Unmet) > 0 {
				t.Fatalf("after the restart, %+v is unmet", second.Unmet)
			}
			// A restart can add a gap of 2, and 1 more for each 200 partitions.
			partitions := 0
			for range s.Partitions {
				partitions++
			}
			slack := 2 + partitions/200
			replicas, leaders := spreads(second)
			require.LessOrEqual(t, replicas, calmReplicas+slack, "the gap in replicas")
			require.LessOrEqual(t, leaders, calmLeaders+slack, "the gap in leaders")
		}))
	}
}

// expectNoNeededReplicaLost checks that no partition trades a replica in sync for one that is not, and that each is
// led by a replica in sync.
func expectNoNeededReplicaLost(t *rapid.T, p *plans.Plan, s *state.Snapshot) {
	for _, c := range p.Changes {
		for _, a := range c.Assignments {
			live := s.Partition(state.TopicPartition{Topic: c.Topic, Partition: a.Partition})
			inSync := state.Without(a.After, live.OutOfSync())
			if len(inSync) < min(len(live.ISR), len(a.After)) || !slices.Contains(inSync, a.LeaderAfter) {
				t.Fatalf("%s-%d goes from %v with the ISR %v to %v, led by %d", c.Topic, a.Partition, a.Before, live.ISR, a.After, a.LeaderAfter)
			}
		}
	}
}

// Broker 3 is the preferred leader, and is catching up.
func TestWhatWaitsForAReplicaToCatchUp(t *testing.T) {
	for name, test := range map[string]struct {
		rf, minISR int
		block      config.Broker
		want       []state.BrokerID // nil if the partition waits
	}{
		"a lower factor":               {rf: 2, minISR: 1},
		"a factor of 1":                {rf: 1, minISR: 1},
		"a higher factor":              {rf: 4, minISR: 1, want: on(3, 1, 2, 4)},
		"a drain of another broker":    {rf: 3, minISR: 2, block: config.Broker{ID: 2, Drain: true}, want: on(3, 1, 4)},
		"a lower factor, if demoted":   {rf: 2, minISR: 1, block: config.Broker{ID: 3, NoLeaders: true}, want: on(1, 2)},
		"a lower factor, if it drains": {rf: 2, minISR: 1, block: config.Broker{ID: 3, Drain: true}, want: on(1, 2)},
	} {
		t.Run(name, func(t *testing.T) {
			minISR := fmt.Sprint(test.minISR)
			s := cluster(4, 0, withOverrides(topic("t", on(3, 1, 2)), state.MinISRConfig, minISR))
			d := desired(declaredTopic("t", 1, test.rf, state.MinISRConfig, minISR))
			if test.block.ID != 0 {
				setBlock(d, test.block)
			}
			fallBehind(s, 3)
			p := planOf(d, s)
			noErrors(t, p)
			if test.want == nil {
				unchanged(t, p, "t")
				mentions(t, diagnostic(t, p, plans.AwaitsSync), "t-0", "broker 3", "leaders = false")
				return
			}
			if a := change(t, p, "t").Assignments[0]; !slices.Equal(a.After, test.want) || a.LeaderAfter != 1 {
				t.Errorf("t-0 ends on %v, led by %d, want %v, led by 1", a.After, a.LeaderAfter, test.want)
			}
		})
	}
}

// Broker 4 restarts, and is the only other broker in the rack of broker 1.
func TestWhatWaitsForARestart(t *testing.T) {
	drains := func(d *config.Desired, _ *state.Snapshot) { drain(d, 1) }
	dies := func(d *config.Desired, s *state.Snapshot) {
		takeDown(s, 1)
		setBlock(d, config.Broker{ID: 1, Dead: true})
	}
	fills := func(d *config.Desired, s *state.Snapshot) {
		drain(d, 1)
		withFreeSpace(s, 20, 900, 900, 900, 900, 900)
	}
	refusesWrites := func(d *config.Desired, s *state.Snapshot) {
		withOverrides(s.Topics[0], state.MinISRConfig, "2")
		d.Topics[0].Config[state.MinISRConfig] = "2"
		fallBehind(s, 3)
		drain(d, 1)
	}
	for name, test := range map[string]struct {
		before []state.BrokerID
		rf     int
		edit   func(*config.Desired, *state.Snapshot)
		waits  bool
	}{
		"a copy to it":                 {on(1, 2, 3), 3, drains, true},
		"a shrink that keeps it":       {on(4, 2, 3), 2, drains, true},
		"a shrink that keeps only it":  {on(4, 2), 1, drains, true},
		"a lost replica":               {on(1, 2, 3), 3, dies, false},
		"a lost replica beside it":     {on(1, 2, 4), 3, dies, false},
		"a full disk":                  {on(1, 2, 3), 3, fills, false},
		"refused writes":               {on(2, 3), 3, refusesWrites, false},
		"refused writes because of it": {on(2, 4), 3, refusesWrites, false},
	} {
		for code, stop := range map[string]func(*state.Snapshot, state.BrokerID){plans.AwaitsBroker: takeDown, "rack_unknown": takeDownAndHideRack} {
			t.Run(name+", "+code, func(t *testing.T) {
				d, s := desired(declaredTopic("t", 1, test.rf)), cluster(6, 3, topic("t", test.before), topic("u", on(2, 4)))
				stop(s, 4)
				test.edit(d, s)
				p := planOf(d, s)
				noErrors(t, p)
				if test.waits {
					unchanged(t, p, "t")
					mentions(t, diagnostic(t, p, code), "Broker 4", "t-0", "dead = true")
					if len(p.Unmet) != 1 || p.Unmet[0].State != plans.Waiting {
						t.Errorf("it leaves %+v unmet, want one entry that waits", p.Unmet)
					}
					return
				}
				a := change(t, p, "t").Assignments[0]
				if len(a.After) != test.rf || a.After[0] == 4 || slices.Contains(state.Without(a.After, a.Before), 4) {
					t.Errorf("t-0 ends on %v, want %d replicas that do not need broker 4", a.After, test.rf)
				}
			})
		}
	}
}

func TestNewPartitionsAvoidARestartingBroker(t *testing.T) {
	s := cluster(3, 3, topic("t", on(1, 3)))
	takeDown(s, 3)
	p := planOf(desired(declaredTopic("t", 6, 2), declaredTopic("u", 6, 2)), s)
	noErrors(t, p)
	if got := p.Brokers[2].After.Replicas; got != 1 || len(p.Changes) != 2 {
		t.Errorf("broker 3 ends with %d replicas after %d changes, want 1 after 2", got, len(p.Changes))
	}
}

func TestNothingWaitsForAnEmptyBrokerThatIsDown(t *testing.T) {
	s := cluster(6, 3, topic("t", on(1, 2, 3)))
	takeDown(s, 4)
	change(t, planOf(drain(desired(declaredTopic("t", 1, 3)), 1), s), "t")
}

func TestTheMinISRDoesNotRiseAboveAPartitionThatWaits(t *testing.T) {
	s := cluster(3, 3, topic("t", on(1)), topic("u", on(2, 3)))
	takeDown(s, 3)
	mentions(t, diagnostic(t, planOf(desired(declaredTopic("t", 1, 3, state.MinISRConfig, "2")), s), "rf_below_min_isr"), "Broker 3 is down")
}
