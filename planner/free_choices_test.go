package planner_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/calculators/allocation/kafkaplacer"
	"ballast/config"
	"ballast/internal/lists"
	"ballast/planner"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/test/given"
	"ballast/test/slow"
)

// everyday is a cluster that Kafka has placed, with a configuration that declares it as it is.
type everyday struct {
	*config.Desired
	live *state.Snapshot
}

// onEverydayClusters runs a test on clusters of several shapes, with topics of many sizes.
func onEverydayClusters(t *testing.T, rf int, test func(t *testing.T, e *everyday)) {
	for seed, shape := range slices.Repeat([][2]int{{4, 0}, {7, 0}, {6, 2}, {6, 3}, {12, 3}}, 2) {
		random := rand.New(rand.NewPCG(uint64(seed), 1))
		brokers := shape[0]
		e := &everyday{Desired: desired(), live: given.Cluster(brokers, shape[1])}
		for i, n := range append([]int{4 * brokers, 50, 24, 12, 6, 3}, slices.Repeat([]int{1}, 20)...) {
			placed, err := kafkaplacer.Striped{Brokers: e.live.Brokers, Partitions: n, RF: rf, Seed: random.Int64()}.Place()
			require.NoError(t, err)
			name := fmt.Sprintf("t%02d", i)
			e.live.Topics = append(e.live.Topics, withSize(topic(name, placed...), 1+random.Int64N(20)))
			e.Topics = append(e.Topics, declaredTopic(name, n, rf))
		}
		t.Run(fmt.Sprintf("%d brokers in %d racks", brokers, shape[1]), func(t *testing.T) { test(t, e) })
	}
}

// apply carries out a plan, checks that a second one is empty, and returns the first.
func (e *everyday) apply(t *testing.T, targets ...string) *plans.Plan {
	t.Helper()
	p := e.applyOnce(t, targets...)
	again := planner.Make(e.Desired, e.live, planner.Options{Targets: targets})
	require.Empty(t, again.Changes)
	return p
}

func (e *everyday) applyOnce(t *testing.T, targets ...string) *plans.Plan {
	t.Helper()
	p := planner.Make(e.Desired, e.live, planner.Options{Targets: targets})
	noErrors(t, p)
	for _, step := range p.Steps {
		e.live = planner.Replay(e.live, step)
	}
	return p
}

func (e *everyday) setFactor(rf int) {
	for i := range e.Topics {
		e.Topics[i].ReplicationFactor = rf
	}
}

func (e *everyday) demote() { setBlock(e.Desired, config.Broker{ID: 1, NoLeaders: true}) }

func (e *everyday) loseBroker() {
	given.Down(e.live, 1)
	setBlock(e.Desired, config.Broker{ID: 1, Dead: true})
}

func (e *everyday) addBroker() {
	e.live.Brokers = append(e.live.Brokers, state.Broker{ID: 99, Rack: e.live.Broker(1).Rack, Alive: true})
}

// everydayEdits has each kind of edit, with the replication factor before it.
var everydayEdits = map[string]struct {
	rf      int
	targets []string
	edit    func(*everyday)
}{
	"create":            {rf: 3, edit: func(e *everyday) { e.Topics = append(e.Topics, declaredTopic("u", 30, 3)) }},
	"add partitions":    {rf: 3, edit: func(e *everyday) { e.Topics[1].Partitions = 80 }},
	"raise the factor":  {rf: 2, edit: func(e *everyday) { e.setFactor(3) }},
	"lower the factor":  {rf: 3, edit: func(e *everyday) { e.setFactor(2) }},
	"drain":             {rf: 3, edit: func(e *everyday) { drain(e.Desired, 1) }},
	"drain and replace": {rf: 3, edit: func(e *everyday) { e.addBroker(); drain(e.Desired, 1) }},
	"dead":              {rf: 3, edit: (*everyday).loseBroker},
	"dead and replaced": {rf: 3, targets: []string{"broker.1"}, edit: func(e *everyday) { e.addBroker(); e.loseBroker() }},
	"demote":            {rf: 3, edit: (*everyday).demote},
	"demote by target":  {rf: 3, targets: []string{"broker.1"}, edit: (*everyday).demote},
	"demote undeclared": {rf: 3, edit: func(e *everyday) { e.Topics = nil; e.demote() }},
	"demote while down": {rf: 3, edit: func(e *everyday) { given.Down(e.live, 1); e.demote() }},
	"repair racks": {rf: 3, edit: func(e *everyday) {
		e.live.Brokers[0].Rack, e.live.Brokers[1].Rack = e.live.Brokers[1].Rack, e.live.Brokers[0].Rack
	}},
}

func TestNoExchangeOfFreeChoicesIsClearlyMoreEven(t *testing.T) {
	slow.Test(t, "tries every exchange of replicas")
	for name, test := range everydayEdits {
		t.Run(name, func(t *testing.T) {
			onEverydayClusters(t, test.rf, func(t *testing.T, e *everyday) {
				test.edit(e)
				p := e.apply(t, test.targets...)
				copies := p.Optimality.ReplicaCopies
				assert.Equal(t, copies.LowerBound, copies.Planned)
				for _, c := range p.Changes {
					for _, a := range c.Assignments {
						require.Empty(t, e.betterChoice(c.Topic, a), "%s-%d, %v", c.Topic, a.Partition, a.Before)
					}
				}
			})
		})
	}
}

// betterChoice names an exchange of two brokers in an applied assignment that needs no more copies or leader
// changes, and is clearly more even. It returns "" if there is none.
func (e *everyday) betterChoice(name string, a plans.Assignment) string {
	all := e.live.Loads()
	ofTopic := (&state.Snapshot{Brokers: e.live.Brokers, Topics: []state.Topic{*e.live.Topic(name)}}).Loads()
	isDemoted := func(id state.BrokerID) bool { return e.DeclaredBroker(id).NoLeaders }
	isFarAbove := func(x, y int64) bool { return x > y+4 && 2*x > 3*y }
	leader := a.After[0]
	keepsLeader := len(a.Before) > 0 && leader == a.Before[0]
	if slices.ContainsFunc(a.After[:len(a.After)-1], isDemoted) {
		return "the demoted broker could be last"
	}
	for _, to := range a.After[1:] {
		ahead := ofTopic[leader].Leaders - ofTopic[to].Leaders
		isBusier := isFarAbove(int64(all[leader].Leaders), int64(all[to].Leaders))
		if !keepsLeader && !isDemoted(to) && (ahead > 1 || (ahead == 1 && isBusier)) {
			return fmt.Sprintf("broker %d could lead", to)
		}
	}
	for _, from := range a.After[1:] {
		for _, to := range state.Without(e.live.LiveBrokers(), a.After) {
			exchanged := append(state.Without(a.After, given.On(from)), to)
			isFree := slices.Contains(a.Before, from) == slices.Contains(a.Before, to) &&
				e.racksOf(exchanged) >= e.racksOf(a.After)
			ahead := ofTopic[from].Replicas - ofTopic[to].Replicas
			if isFree && !e.DeclaredBroker(to).Drain &&
				(ahead > 1 || (ahead == 1 && isFarAbove(all[from].Bytes, all[to].Bytes))) {
				return fmt.Sprintf("broker %d could take the place of %d", to, from)
			}
		}
	}
	return ""
}

func (e *everyday) racksOf(list []state.BrokerID) int {
	return len(lists.SortedUnique(lists.Map(list, func(id state.BrokerID) string { return e.live.Broker(id).Rack })))
}

// places counts the lists in which a broker is first, and those in which it is second.
func (e *everyday) places(id state.BrokerID) (n [2]int) {
	for _, p := range e.live.Partitions {
		if at := slices.Index(p.Replicas[:2], id); at >= 0 {
			n[at]++
		}
	}
	return n
}

func TestTheEndOfADemotionReturnsTheBrokersShare(t *testing.T) {
	for name, declare := range map[string]func(*everyday){
		"declared":   func(*everyday) {},
		"undeclared": func(e *everyday) { e.Topics = nil },
		"with rules": func(e *everyday) {
			e.Topics[0].Leaders.Balance = config.BalanceTopic
			e.Topics[3].Leaders.Brokers = given.On(2, 1)
			e.Topics[6].Replicas.Pin = map[int32][]state.BrokerID{0: given.On(1, 2, 3)}
		},
	} {
		t.Run(name, func(t *testing.T) {
			onEverydayClusters(t, 3, func(t *testing.T, e *everyday) {
				declare(e)
				e.apply(t)
				e.demote()
				e.apply(t, "broker.1")
				setBlock(e.Desired, config.Broker{ID: 1, Leads: true})
				for _, c := range e.apply(t, "broker.1").Changes {
					for _, a := range c.Assignments {
						require.Zero(t, a.Copies(), "%s, %+v", c.Topic, a)
						require.True(t, a.EndsDemotion(), "%s, %+v", c.Topic, a)
						require.Equal(t, []plans.Address{"broker.1"}, a.Causes, "%s, %+v", c.Topic, a)
					}
				}
				share := e.live.Loads()[1].Replicas / 3
				got := e.places(1)
				assert.GreaterOrEqual(t, got[0], share*8/10)
				assert.GreaterOrEqual(t, got[1], share*2/3)
				rest := planOf(e.Desired, e.live)
				assert.Empty(t, rest.Changes)
			})
		})
	}
}

func TestTheEndOfADemotionAndABalanceAgree(t *testing.T) {
	onEverydayClusters(t, 3, func(t *testing.T, e *everyday) {
		e.Topics = e.Topics[1:]
		e.demote()
		e.apply(t)
		setBlock(balanced(e.Desired), config.Broker{ID: 1, Leads: true})
		e.apply(t)
	})
}

func TestAMergedEndOfADemotionWaitsForItsBroker(t *testing.T) {
	s := given.Cluster(2, 0, topic("t", times(4, 2, 1)...))
	given.Down(s, 1)
	p := merged(declareBroker(desired(), config.Broker{ID: 1, Leads: true}), s, plans.BrokerKey(1, plans.FieldLeaders, ""))
	unchanged(t, p, "t")
	require.Len(t, p.Unmet, 1)
	assert.Equal(t, plans.Temporary, p.Unmet[0].State)
}

func TestTheSecondReplicaFollowsTheLeaderRules(t *testing.T) {
	w := declaredTopic("t", 1, 3)
	w.Leaders.Racks = []string{"a", "b"}
	s := given.Cluster(3, 3, topic("t", given.On(1, 3, 2)))
	assert.Equal(t, given.On(1, 2, 3), change(t, planOf(desired(w), s), "t").Assignments[0].After)
	s.Broker(3).Cordoned = true
	unchanged(t, planOf(desired(w), s), "t")

	s.Broker(3).Cordoned, s.Topics[0].Partitions[0].Adding = false, given.On(2)
	p := merged(desired(w), s, plans.TopicKey("t", plans.FieldLeaders, ""))
	unchanged(t, p, "t")
	require.Len(t, p.Unmet, 1, "during a move")
	assert.Equal(t, plans.Temporary, p.Unmet[0].State)
}

func TestABalanceKeepsTheLeadersOfEachTopicSpread(t *testing.T) {
	onEverydayClusters(t, 3, func(t *testing.T, e *everyday) {
		e.addBroker()
		balanced(e.Desired)
		e.apply(t)
		for _, live := range e.live.Topics[:3] {
			share := (len(live.Partitions)-1)/len(e.live.Brokers) + 1
			for id, load := range (&state.Snapshot{Topics: []state.Topic{live}}).Loads() {
				assert.LessOrEqual(t, load.Leaders, (3*share+1)/2, "broker %d, %s", id, live.Name)
			}
		}
	})
}
