package placement

import (
	"cmp"
	"math"
	"slices"
)

// The rules fix how many copies and leader changes a plan needs. They leave open which replica is dropped,
// who gets a copy, and who leads. This file makes these free choices, which is called leveling. It has one
// cost for all of them: first the skew of the topic, and then the squared loads of the brokers. For example,
// a topic with one partition is even on any broker, so bytes and traffic decide.

// levelReplicas chooses the brokers of the replicas that must be copied or created anyway. If a partition
// drops a replica that could stay in place of another, it also chooses which of them stays.
func (m *model) levelReplicas() {
	arrivals := 0
	for i := range m.partitions {
		arrivals += m.partitions[i].arrivals()
	}
	choices := make([]openChoice, 0, arrivals)
	for i := range m.partitions {
		p := &m.partitions[i]
		if p.fixed || p.keepsBrokers() {
			continue
		}
		for j, b := range p.brokers {
			if !p.wasOn(b) || slices.ContainsFunc(p.Replicas, func(to int16) bool { return p.isFreeMove(b, to) }) {
				choices = append(choices, openChoice{partition: p, broker: &p.brokers[j]})
			}
		}
	}
	if len(choices) == 0 {
		return
	}
	l := newLeveler(m, choices, unitKind{
		measures: []Measure{DiskUse, NetworkIn, ReplicaCount},
		count:    (*topic).countReplicas,
		totals:   func(t *topic) topicTotals { return t.replicaTotals },
		targets: func(u openChoice) []int16 {
			if u.wasOn(*u.broker) {
				return u.Replicas
			}
			return u.topic.Eligible
		},
		canMove: func(u openChoice, to int16) bool {
			from := *u.broker
			return u.isFreeMove(from, to) && m.canMove(u.partition, from, to) && m.hasSpace(u.partition, from, to, atPeak)
		},
		move: func(u openChoice, to int16) { m.assign(u.partition, slices.Index(u.brokers, *u.broker), to) },
	})
	l.level(choices)
	l.spareFullerDisks(choices)
}

// isFreeMove reports whether a replica of the placement so far can go to another broker at no cost. A copy can get
// another target. A kept replica can be exchanged for a dropped replica, unless the dropped replica is less healthy or
// has a worse leader rank.
func (p *partition) isFreeMove(from, to int16) bool {
	if !p.wasOn(from) {
		return !p.wasOn(to)
	}
	isDropped := p.wasOn(to) && p.canAdd(to)
	return isDropped && p.allows(from) && p.disruption(to) >= p.disruption(from) && p.topic.rank(to) <= p.topic.rank(from)
}

// levelLeaders chooses the leader again for the partitions that get another preferred leader anyway. Among equally good
// replicas, it takes the one whose broker sends the least traffic.
func (l *leaderChooser) levelLeaders() {
	var choices []openChoice
	for i := range l.partitions {
		p := &l.partitions[i]
		if p.pinned || p.isNew() || p.leader == none {
			continue
		}
		getsOtherLeader := p.HasStandIn || p.leader != p.Replicas[0]
		if getsOtherLeader && p.WriteRate+p.ReadRate > 0 {
			choices = append(choices, openChoice{partition: p, broker: &p.leader})
		}
	}
	if len(choices) == 0 {
		return
	}
	costOn := func(u openChoice, b int16) int8 { return l.leadCost[int(u.firstSlot)+slices.Index(u.brokers, b)] }
	leaders := newLeveler(l.model, choices, unitKind{
		measures: []Measure{NetworkOut, LeaderCount},
		count:    (*topic).countLeaders,
		totals:   func(t *topic) topicTotals { return t.leaderTotals },
		targets:  func(u openChoice) []int16 { return u.brokers },
		canMove: func(u openChoice, to int16) bool {
			return has(u.brokers, to) && costOn(u, to) != cannotLead && costOn(u, to) == costOn(u, u.leader)
		},
		move: func(u openChoice, to int16) { l.setLeader(u.partition, to) },
	})
	leaders.level(choices)
}

// openChoice is a replica or a leadership that could go to another broker at no extra cost.
type openChoice struct {
	*partition
	// broker points into the model, at the broker that has the replica or leadership so far.
	broker *int16
	load   loads
}

// unitKind has what differs between leveling replicas and leveling leaderships.
type unitKind struct {
	measures []Measure
	count    func(t *topic, byBroker []int32)
	totals   func(t *topic) topicTotals
	targets  func(u openChoice) []int16
	// canMove reports whether the rules allow the move, and the move adds no cost.
	canMove func(u openChoice, to int16) bool
	move    func(u openChoice, to int16)
}

// leveler moves and swaps open choices as long as that lowers the cost.
type leveler struct {
	*model
	unitKind
	// load has the load of each broker.
	load []loads
	// perShare has, for each broker, the factor that turns a load into a multiple of the broker's
	// share.
	perShare []loads
	// weights has the factor that turns a load into a multiple of the mean share, multiplied by the
	// importance of the measure.
	weights loads
	// ofTopic is the cache of countsOf.
	ofTopic [][]int32
}

// level evens out the load by changing open choices. The list must be sorted by topic, and must not be empty. If there
// are many choices, each tries only a few brokers per round, and different ones in the next round.
func (l *leveler) level(choices []openChoice) {
	const triesPerRound = 200_000
	const fewestTries = 8
	const maxRounds = 8
	tries := max(fewestTries, triesPerRound/len(choices))
	for round := range int32(roundsFor(len(choices), maxRounds)) {
		moved := false
		for i := range choices {
			improved := l.moveToBest(&choices[i], tries, round)
			if !improved {
				improved = l.swapWithBest(choices, i, tries, round)
			}
			moved = moved || improved
		}
		if !moved {
			return
		}
	}
}

// roundsFor returns how many rounds a search over n items gets, up to the given limit. More items get
// fewer rounds. Each item then carries little load, and the first rounds bring almost all of the gain.
func roundsFor(n, limit int) int {
	const visits, fewest = 200_000, 2
	return min(limit, max(fewest, visits/max(1, n)))
}

// newLeveler computes the load and the share of each broker, and sets the load of each open choice.
func newLeveler(m *model, choices []openChoice, kind unitKind) *leveler {
	l := &leveler{
		model:    m,
		unitKind: kind,
		load:     make([]loads, len(m.Brokers)),
		perShare: make([]loads, len(m.Brokers)),
		ofTopic:  make([][]int32, len(m.topics)),
	}
	unknown := m.assumedLoad()
	expected := func(p *partition) loads {
		load := p.loadWith(len(p.brokers))
		if p.isNew() {
			load[DiskUse], load[NetworkIn] = unknown[DiskUse], unknown[NetworkIn]
		}
		return load
	}
	for i := range m.partitions {
		p := &m.partitions[i]
		p.addLoad(l.load, expected(p), p.brokers, p.leader)
	}
	for i := range choices {
		choices[i].load = expected(choices[i].partition)
	}
	for _, measure := range kind.measures {
		l.setShares(measure)
	}
	if m.Balance == nil && slices.Contains(kind.measures, DiskUse) {
		l.ignoreSmallDifferences(choices)
	}
	return l
}

// ignoreSmallDifferences treats brokers that hold about their share of bytes as if they held exactly their share. Such
// brokers then receive equal amounts. Otherwise a broker that is slightly emptier would receive most copies, and a
// drain would take as long as that one broker needs. The differences are kept if ignoring them saves no time: if no
// bytes are copied, or if most of them go to brokers that restart or are much emptier anyway.
func (l *leveler) ignoreSmallDifferences(choices []openChoice) {
	// small is a fraction of a share. It equals the default tolerance of the balance block.
	const small = 0.1
	held := make([]float64, len(l.Brokers))
	var total, copied float64
	for _, b := range l.usable {
		held[b] = l.load[b][DiskUse]
	}
	for i := range choices {
		if u := &choices[i]; !u.wasOn(*u.broker) {
			held[*u.broker] -= u.load[DiskUse]
			copied += float64(u.bytes())
		}
	}
	if copied == 0 {
		return
	}
	var shares float64
	for _, b := range l.usable {
		total += held[b]
		shares += 1 / l.perShare[b][DiskUse]
	}
	shareOf := func(b int16) float64 { return total / l.perShare[b][DiskUse] / shares }
	var toSlowest float64
	isSlowest := func(b int16) bool { return l.Brokers[b].Restarts || held[b] < (1-small)*shareOf(b) }
	for i := range choices {
		if b := *choices[i].broker; !choices[i].wasOn(b) && isSlowest(b) {
			toSlowest += float64(choices[i].bytes())
		}
	}
	if toSlowest > copied/2 {
		return
	}
	for _, b := range l.usable {
		share := shareOf(b)
		surplus, limit := held[b]-share, small*share
		l.load[b][DiskUse] -= min(max(surplus, -limit), limit)
	}
}

// assumedLoad returns the load that a new partition is assumed to have: a quarter of the mean of
// the existing partitions. If it were zero, new partitions would be placed regardless of how full
// brokers are. If it were higher, topics that stay idle would pile up on empty brokers.
func (m *model) assumedLoad() (load loads) {
	const part = 0.25
	existing := 0.0
	for i := range m.partitions {
		if p := &m.partitions[i]; !p.isNew() {
			existing++
			load[DiskUse] += float64(p.bytes())
			load[NetworkIn] += float64(p.WriteRate)
		}
	}
	for measure := range load {
		load[measure] *= part / max(1, existing)
	}
	return load
}

// smallestShare is the lowest share that leveling assumes for each measure. It keeps tiny
// differences from looking large in a cluster with almost no data and no traffic. The counts of
// replicas and leaders then decide.
var smallestShare = loads{
	DiskUse:      10e6,
	NetworkIn:    negligibleRate,
	ReplicaCount: 1,
	NetworkOut:   negligibleRate,
	LeaderCount:  1,
}

// setShares divides a measure among the usable brokers: bytes by capacity if all capacities are
// known, and everything else by weight.
func (l *leveler) setShares(m Measure) {
	weight := l.weight
	mean := l.meanCapacity()
	if m == DiskUse && mean > 0 {
		// A broker does not report its disks during its restart.
		weight = func(b int16) float64 { return cmp.Or(l.disks[b].capacity(), mean) }
	}
	var total, totalWeight float64
	for _, b := range l.usable {
		total += l.load[b][m]
		totalWeight += weight(b)
	}
	brokers := float64(len(l.usable))
	total = max(total, smallestShare[m]*brokers)
	l.weights[m] = importance[m] * brokers / total
	for _, b := range l.usable {
		l.perShare[b][m] = totalWeight / (weight(b) * total)
	}
}

// meanCapacity returns the mean capacity of the usable brokers that are alive, or 0 if any of their capacities is
// unknown.
func (m *model) meanCapacity() float64 {
	var sum, brokers float64
	for _, b := range m.usable {
		if !m.Brokers[b].Alive {
			continue
		}
		if m.disks[b].capacity() == 0 {
			return 0
		}
		sum += m.disks[b].capacity()
		brokers++
	}
	return sum / max(1, brokers)
}

// gain returns how much more even the brokers become if the given load goes from one to the other. The
// gain is positive only if the brokers differ by more than a small threshold.
func (l *leveler) gain(from, to int16, moved *loads) (sum float64) {
	// closeEnough is that threshold, as a fraction of a share.
	const closeEnough = 0.005
	for _, m := range l.measures {
		// The squared loads change by the moved load times the brokers' difference halfway through the move.
		source := (l.load[from][m] - moved[m]/2) * l.perShare[from][m]
		target := (l.load[to][m] + moved[m]/2) * l.perShare[to][m]
		sum += l.weights[m] * (moved[m]*(source-target) - math.Abs(moved[m])*closeEnough)
	}
	return sum
}

// pairGain is like gain, for the number of partitions that brokers share (see pairCounts). It counts only for
// new partitions. Small topics would otherwise go to the same few sets of brokers, one after the other.
func (l *leveler) pairGain(u *openChoice, to int16) float64 {
	// One shared partition weighs as much as this many replicas.
	const weight = 4
	if !u.isNew() {
		return 0
	}
	from := *u.broker
	// Neither count may include this partition itself, or the broker that the replica leaves.
	sharedBefore := l.shared.with(from, u.brokers) - int32(len(u.brokers)-1)
	sharedAfter := l.shared.with(to, u.brokers) - l.shared.with(to, []int16{from})
	fewer := sharedBefore - sharedAfter
	return weight * l.weights[ReplicaCount] * l.perShare[to][ReplicaCount] * float64(fewer)
}

// moveToBest moves an open choice to the broker that lowers the cost most, among those that it tries. It reports
// whether any broker lowers the cost.
func (l *leveler) moveToBest(u *openChoice, tries int, round int32) bool {
	targets := l.targets(*u)
	start := int(hash(uint64(u.firstSlot)) % uint64(len(targets)))
	best, leastSkew, most := int16(none), int64(0), 0.0
	for i := range min(tries, len(targets)) {
		to := targets[(start+int(round)*tries+i)%len(targets)]
		skew := l.topicSkewChange(u, to)
		if skew > leastSkew {
			continue
		}
		if skew == 0 && u.isNew() && l.upsetsCounts(*u.broker, to) {
			continue
		}
		gain := l.gain(*u.broker, to, &u.load) + l.pairGain(u, to)
		isBetter := skew < leastSkew || gain > most
		if isBetter && l.unitKind.canMove(*u, to) {
			best, leastSkew, most = to, skew, gain
		}
	}
	if best != none {
		l.put(u, best)
	}
	return best != none
}

// swapWithBest swaps the broker of choices[at] with that of the choice for which the swap gains
// most. It reports whether it swapped. It tries the choices that follow in the list, since those
// tend to be of the same topic, and a swap within a topic never makes the topic uneven.
func (l *leveler) swapWithBest(choices []openChoice, at, tries int, round int32) bool {
	u := &choices[at]
	var best *openChoice
	most := 0.0
	for i := range min(tries, len(choices)-1) {
		other := &choices[(at+1+int(round)*tries+i)%len(choices)]
		from, to := *u.broker, *other.broker
		if from == to {
			continue
		}
		skewsATopic := u.topic != other.topic && (l.topicSkewChange(u, to) > 0 || l.topicSkewChange(other, from) > 0)
		if skewsATopic {
			continue
		}
		var moved loads
		for _, m := range l.measures {
			moved[m] = u.load[m] - other.load[m]
		}
		if gain := l.gain(from, to, &moved); gain > most && l.unitKind.canMove(*u, to) && l.unitKind.canMove(*other, from) {
			best, most = other, gain
		}
	}
	if best != nil {
		from := *u.broker
		l.put(u, *best.broker)
		l.put(best, from)
	}
	return best != nil
}

// topicSkewChange returns how the skew of a topic changes if one of its open choices goes to another broker.
func (l *leveler) topicSkewChange(u *openChoice, to int16) int64 {
	return l.skewChange(l.totals(u.topic), l.countsOf(u.topic), *u.broker, to)
}

// upsetsCounts reports whether moving a replica makes two brokers' numbers of replicas less even, and leaves
// one of them far from its share. The load of a new partition is only a guess, which must not pile up idle
// topics on a broker with little data.
func (l *leveler) upsetsCounts(from, to int16) bool {
	// A broker is far from its share if the difference exceeds both of these limits.
	const fewReplicas, fraction = 2, 0.05
	excess := func(b int16, added float64) float64 {
		return (l.load[b][ReplicaCount]+added)*l.perShare[b][ReplicaCount] - 1
	}
	limit := func(b int16) float64 { return max(fraction, fewReplicas*l.perShare[b][ReplicaCount]) }
	isLessEven := excess(to, 1) > excess(from, 0)
	if !isLessEven {
		return false
	}
	getsTooMany := excess(to, 1) > limit(to)
	keepsTooFew := -excess(from, -1) > limit(from)
	return getsTooMany || keepsTooFew
}

// countsOf returns the number of a topic's replicas or leaders on each broker. The method put keeps the
// counts up to date.
func (l *leveler) countsOf(t *topic) []int32 {
	if l.ofTopic[t.index] == nil {
		l.ofTopic[t.index] = make([]int32, len(l.Brokers))
		l.count(t, l.ofTopic[t.index])
	}
	return l.ofTopic[t.index]
}

// put moves an open choice to another broker.
func (l *leveler) put(u *openChoice, to int16) {
	from := *u.broker
	counts := l.countsOf(u.topic)
	counts[from]--
	counts[to]++
	for _, m := range l.measures {
		l.load[from][m] -= u.load[m]
		l.load[to][m] += u.load[m]
	}
	l.move(*u, to)
}
