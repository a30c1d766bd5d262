package chaos

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const (
	roundsPerSeed = 6
	// A large cluster has bulkTopics more topics, of bulkPartitions partitions each.
	bulkTopics     = 20
	bulkPartitions = 100
	bulkPrefix     = "bulk-"
)

// setup is what a seed draws before its first round.
type setup struct {
	byMerge      bool
	kafkaJournal bool
	isLarge      bool
	// minFactor is the lowest replication factor of a declared topic. With 3, any two brokers can fail.
	minFactor int
	// singleBroker starts with the only replica of the partition single.
	singleBroker int32
}

func drawSetup(random *rand.Rand) setup {
	s := setup{
		byMerge:   chance(random, 0.5),
		isLarge:   chance(random, 0.2),
		minFactor: 2 + random.IntN(2),
	}
	s.kafkaJournal = chance(random, 0.5) || s.byMerge
	s.singleBroker = pick(random, allBrokers)
	return s
}

// firstRequest returns the topics that the cluster starts with.
func (s setup) firstRequest() request {
	r := request{
		topics: map[string]topicRequest{
			"orders":     {partitions: 6, factor: 3, minISR: 2, racks: allRacks},
			"payments":   {partitions: 4, factor: 3, minISR: 2, racks: allRacks},
			"logs":       {partitions: 6, factor: s.minFactor, minISR: 1, racks: allRacks},
			single.topic: {partitions: 1, factor: 1, minISR: 2, racks: allRacks},
		},
		brokers: map[int32]brokerRequest{},
	}
	if s.isLarge {
		bulk := topicRequest{partitions: bulkPartitions, factor: s.minFactor, minISR: 1, racks: allRacks}
		for i := range bulkTopics {
			r.topics[fmt.Sprint(bulkPrefix, i)] = bulk
		}
	}
	return r
}

// editor draws edits of a request.
type editor struct {
	random *rand.Rand
	setup  setup
	// previous is the request before the last round's edits.
	previous request
	// seen is the cluster before this round.
	seen *observation
}

// edit changes a request, and describes the change. The result can be impossible, or no change at all.
type edit func(*editor, request) string

var (
	copyingEdits = []edit{
		(*editor).changeFactor, (*editor).changeFactor,
		(*editor).changeRacks,
		(*editor).drain, (*editor).drain,
		(*editor).declareDead,
		(*editor).revert,
	}
	otherEdits = []edit{
		(*editor).addTopic,
		(*editor).addPartitions,
		(*editor).changeMinISR,
		(*editor).preferLeaderRack,
		(*editor).toggleDemotion,
	}
)

// draw returns a possible request that differs from the given one by one of the edits. If none of them is
// possible, as on a cluster that has lost three brokers, it adds a topic.
func (e *editor) draw(edits []edit, before request) (after request, description string) {
	const attempts = 100
	for range attempts {
		after = before.clone()
		description = pick(e.random, edits)(e, after)
		if after.isPossible() && !reflect.DeepEqual(after, before) {
			return after, description
		}
	}
	after = before.clone()
	return after, e.addTopic(after)
}

// pickTopic returns a topic that has records and several replicas.
func (e *editor) pickTopic(r request) (string, topicRequest) {
	names := slices.DeleteFunc(r.topicNames(), func(name string) bool {
		return strings.HasPrefix(name, bulkPrefix) || strings.HasPrefix(name, lastCopyPrefix) || name == single.topic
	})
	name := pick(e.random, names)
	return name, r.topics[name]
}

func (e *editor) changeFactor(r request) string {
	name, topic := e.pickTopic(r)
	topic.factor = e.setup.minFactor + e.random.IntN(5-e.setup.minFactor)
	r.topics[name] = topic
	return fmt.Sprintf("replication factor of %s to %d", name, topic.factor)
}

// raiseFactor asks for one copy of each partition of a topic.
func (e *editor) raiseFactor(r request) string {
	name, topic := e.pickTopic(r)
	topic.factor = min(topic.factor+1, 4)
	r.topics[name] = topic
	return fmt.Sprintf("replication factor of %s to %d", name, topic.factor)
}

func (e *editor) changeRacks(r request) string {
	name, topic := e.pickTopic(r)
	topic.racks = pick(e.random, [][]string{allRacks, {"r1", "r2"}, {"r1", "r3"}, {"r2", "r3"}})
	if !slices.Contains(topic.racks, topic.leaderRack) {
		topic.leaderRack = ""
	}
	r.topics[name] = topic
	return fmt.Sprintf("racks of %s to %v", name, topic.racks)
}

// moveSingle asks for exactly one copy, which needs a lower min ISR.
func (e *editor) moveSingle(r request) string {
	topic := r.topics[single.topic]
	current := rackOf(e.seen.partition(single).target()[0])
	topic.racks = slices.DeleteFunc(slices.Clone(allRacks), func(rack string) bool { return rack == current })
	r.topics[single.topic] = topic
	return fmt.Sprintf("racks of %s to %v", single.topic, topic.racks)
}

// drain prefers the broker of single, because a careless move of that partition refuses writes.
func (e *editor) drain(r request) string {
	id := pick(e.random, allBrokers)
	if chance(e.random, 0.5) {
		id = e.setup.singleBroker
	}
	if broker := r.brokers[id]; !broker.dead {
		broker.drained = true
		r.brokers[id] = broker
	}
	return fmt.Sprintf("drain broker %d", id)
}

// declareDead loses one or two brokers for good. A cluster suffers that only once.
func (e *editor) declareDead(r request) string {
	count := 1 + e.random.IntN(2)
	lost := chooseVictims(shuffled(e.random, allBrokers), count, e.seen.canLose)
	if len(r.deadBrokers()) > 0 {
		return ""
	}
	for _, id := range lost {
		r.brokers[id] = brokerRequest{dead: true}
	}
	return fmt.Sprintf("brokers %v are dead", lost)
}

// revert undoes the last round's edits, except those that Kafka cannot undo.
func (e *editor) revert(r request) string {
	for name, old := range e.previous.topics {
		old.partitions = r.topics[name].partitions
		r.topics[name] = old
	}
	for id, broker := range r.brokers {
		if !broker.dead {
			r.brokers[id] = e.previous.brokers[id]
		}
	}
	return "revert"
}

func (e *editor) addTopic(r request) string {
	name := fmt.Sprint("new-", len(r.topics))
	r.topics[name] = topicRequest{partitions: 1 + e.random.IntN(8), factor: 3, minISR: 2, racks: allRacks}
	return "add topic " + name
}

func (e *editor) addPartitions(r request) string {
	name, topic := e.pickTopic(r)
	topic.partitions += 1 + e.random.IntN(3)
	r.topics[name] = topic
	return fmt.Sprintf("partitions of %s to %d", name, topic.partitions)
}

func (e *editor) changeMinISR(r request) string {
	name, topic := e.pickTopic(r)
	topic.minISR = 1 + e.random.IntN(3)
	r.topics[name] = topic
	return fmt.Sprintf("min ISR of %s to %d", name, topic.minISR)
}

func (e *editor) preferLeaderRack(r request) string {
	name, topic := e.pickTopic(r)
	topic.leaderRack = pick(e.random, topic.racks)
	r.topics[name] = topic
	return fmt.Sprintf("leaders of %s to rack %s", name, topic.leaderRack)
}

func (e *editor) toggleDemotion(r request) string {
	id := pick(e.random, allBrokers)
	broker := r.brokers[id]
	if !broker.dead {
		broker.demoted = !broker.demoted
		r.brokers[id] = broker
	}
	return fmt.Sprintf("leaders of broker %d to %t", id, !broker.demoted)
}

// round is what a seed draws for one run.
type round struct {
	request request
	edits   []string
	faults  []faultKind
	// awaitsCopies is true if the faults begin only when copies are in flight.
	awaitsCopies bool
	// delay is the time until the faults begin, after the run or its copies have started.
	delay time.Duration
	// duration is how long the faults last, unless the run ends sooner.
	duration time.Duration
	// probe is a command that only reads, and runs during the faults.
	probe string
	// leavesWork is true if the next round starts at once, and finds whatever this run has left.
	leavesWork bool
}

// has reports whether the round has one of these faults.
func (r round) has(kinds ...faultKind) bool {
	return slices.ContainsFunc(r.faults, func(kind faultKind) bool { return slices.Contains(kinds, kind) })
}

func drawRound(edits *editor, faults *deck, random *rand.Rand, before request) round {
	r := round{
		request:    before,
		faults:     faults.draw(random, pick(random, []int{0, 1, 1, 1, 2, 2, 2})),
		delay:      between(random, 0, 3*time.Second),
		duration:   between(random, 5*time.Second, 50*time.Second),
		probe:      pick(random, []string{"status", "check", "drift", "plan"}),
		leavesWork: chance(random, 0.3),
	}
	r.awaitsCopies = chance(random, 0.7) || len(r.faults) > 1 || r.has(faultsOfCopies...) ||
		r.has(oldList, cutBroker, failLogDir)
	addEdit := func(choices []edit) {
		var description string
		r.request, description = edits.draw(choices, r.request)
		r.edits = append(r.edits, description)
	}
	if r.has(loneFaults...) {
		addEdit([]edit{(*editor).moveSingle})
		return r
	}
	if r.has(blackout, lastCopy) {
		return r // They make their own edits.
	}
	if r.has(lowRate) {
		addEdit([]edit{(*editor).raiseFactor})
		return r
	}
	if r.awaitsCopies {
		addEdit(copyingEdits)
	}
	if chance(random, 0.5) || !r.awaitsCopies {
		addEdit(otherEdits)
	}
	return r
}

// deck deals every kind of fault once before it repeats one. A kind stays in the deck until it has really happened.
type deck struct {
	kinds []faultKind
	left  []faultKind
}

// newDeck returns a deck that first deals the kinds in a list such as "pause,cancel", and then all kinds.
// For cutBroker or one of faultsOfRecords alone, the deck deals nothing else.
func newDeck(first string) (*deck, error) {
	if kind := faultKind(first); kind == cutBroker || slices.Contains(faultsOfRecords, kind) {
		return newDeckOf(kind), nil
	}
	d := &deck{kinds: allFaults}
	for name := range strings.FieldsFuncSeq(first, func(r rune) bool { return r == ',' }) {
		if !slices.Contains(allFaults, faultKind(name)) {
			return nil, fmt.Errorf("unknown fault %q: use only %s, or some of %s", name, cutBroker, joinKinds(allFaults))
		}
		d.left = append(without(d.left, []faultKind{faultKind(name)}), faultKind(name))
	}
	return d, nil
}

// newDeckOf returns a deck that deals only one kind.
func newDeckOf(kind faultKind) *deck { return &deck{kinds: []faultKind{kind}, left: []faultKind{kind}} }

// draw returns up to count kinds that can happen together.
func (d *deck) draw(random *rand.Rand, count int) []faultKind {
	if len(d.left) == 0 {
		d.left = d.kinds
	}
	hand := shuffled(random, d.left)
	if slices.Contains(unpairedFaults, hand[0]) {
		hand = hand[:1]
	} else {
		hand = without(hand, unpairedFaults)
	}
	hand = hand[:min(count, len(hand))]
	if count > 0 && hand[0] == restartBroker {
		slices.Reverse(hand) // A shutdown takes long, so a fault after it would act on an outdated observation.
	}
	return hand
}

// stillDeals reports whether a kind is among those that happen before any is repeated.
func (d *deck) stillDeals(kind faultKind) bool {
	return slices.Contains(d.left, kind) || (len(d.left) == 0 && slices.Contains(d.kinds, kind))
}

// discard notes that a kind has happened.
func (d *deck) discard(kind faultKind) { d.left = without(d.left, []faultKind{kind}) }

// exclude removes a kind for good.
func (d *deck) exclude(kind faultKind) {
	d.kinds = without(d.kinds, []faultKind{kind})
	d.discard(kind)
}

func joinKinds(kinds []faultKind) string {
	var names []string
	for _, kind := range kinds {
		names = append(names, string(kind))
	}
	return strings.Join(names, ",")
}

// chooseVictims returns the first candidates that the cluster can lose together, at most count of them.
func chooseVictims(candidates []int32, count int, canLose func([]int32) bool) []int32 {
	var victims []int32
	for _, id := range candidates {
		if with := append(slices.Clone(victims), id); len(with) <= count && canLose(with) {
			victims = with
		}
	}
	return victims
}

func chance(random *rand.Rand, probability float64) bool { return random.Float64() < probability }

func pick[T any](random *rand.Rand, choices []T) T { return choices[random.IntN(len(choices))] }

func shuffled[T any](random *rand.Rand, list []T) []T {
	list = slices.Clone(list)
	random.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	return list
}

func between(random *rand.Rand, shortest, longest time.Duration) time.Duration {
	return (shortest + time.Duration(random.Int64N(int64(longest-shortest)))).Round(time.Millisecond)
}

func TestEveryKindOfFaultHappensBeforeOneIsRepeated(t *testing.T) {
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		faults, _ := newDeck("")
		before := setup{minFactor: 2}.firstRequest()
		seen := &observation{partitions: []partition{{partitionID: single, replicas: []int32{1}, isr: []int32{1}}}}
		edits := &editor{random: random, setup: setup{minFactor: 2}, previous: before, seen: seen}
		var happened []faultKind
		for len(happened) < 3*len(allFaults) {
			r := drawRound(edits, faults, random, before)
			if r.has(unpairedFaults...) {
				require.LessOrEqual(t, len(r.faults), 1, "seed %d draws %v together", seed, r.faults)
			}
			if r.has(loneFaults...) {
				require.NotContains(t, r.request.topics[single.topic].racks, rackOf(1), "seed %d draws %v, but does not move %s",
					seed, r.faults, single)
			}
			for _, kind := range r.faults {
				if chance(random, 0.7) { // The cluster does not always allow a fault.
					faults.discard(kind)
					happened = append(happened, kind)
				}
			}
		}
		for pass := range slices.Chunk(happened, len(allFaults)) {
			assert.Empty(t, without(allFaults, pass), "seed %d repeats a fault before it has drawn these", seed)
		}
	}
}

func TestTheKindsThatAreLeftRepeatTheDraws(t *testing.T) {
	deal := func(d *deck, seed uint64) (dealt []faultKind) {
		random := rand.New(rand.NewPCG(seed, 0))
		for range roundsPerSeed {
			for _, kind := range d.draw(random, 2) {
				d.discard(kind)
				dealt = append(dealt, kind)
			}
		}
		return dealt
	}
	original, _ := newDeck("")
	for seed := range uint64(10) {
		again, err := newDeck(joinKinds(original.left) + ",")
		require.NoError(t, err)
		assert.Equal(t, deal(original, seed), deal(again, seed), "seed %d", seed)
	}
	_, err := newDeck("pause,typo")
	require.Error(t, err, "an unknown kind is accepted")
}
