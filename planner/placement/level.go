package placement

import (
	"math"
	"slices"

	"ballast/planner/placement/internal/arbitrary"
)

// The flows of the first stage count replicas and leaders, and leave many choices open: a topic
// with one partition is even on any broker. This file settles these choices by bytes and traffic.
// It adds no copy and no leader change, and makes no topic less even.

// levelReceivers sends copies and new replicas to the brokers with the least load.
func (m *model) levelReceivers() {
	arrivals := 0
	for i := range m.partitions {
		arrivals += m.partitions[i].arrivals()
	}
	transfers := make([]transfer, 0, arrivals)
	for i := range m.partitions {
		p := &m.partitions[i]
		for j, b := range p.brokers {
			if !p.fixed && !p.wasOn(b) {
				transfers = append(transfers, transfer{partition: p, broker: &p.brokers[j]})
			}
		}
	}
	m.level(transfers, transferKind{
		measures: []Measure{DiskUse, NetworkIn, ReplicaCount},
		count:    (*topic).countReplicas,
		quota:    func(t *topic) quota { return t.replicaQuota },
		targets:  func(u transfer) []int16 { return u.topic.Eligible },
		canMove: func(u transfer, to int16) bool {
			return !u.wasOn(to) && m.canMove(u.partition, *u.broker, to) && m.hasRoom(u.partition, *u.broker, to, atPeak)
		},
		move: func(u transfer, to int16) { m.assign(u.partition, slices.Index(u.brokers, *u.broker), to) },
	})
}

// levelLeaders gives the leaderships that move anyway to the brokers that send least.
func (l *leaderChooser) levelLeaders() {
	var transfers []transfer
	for i := range l.partitions {
		p := &l.partitions[i]
		moves := !p.fixed && !p.isNew() && p.leader != none && p.leader != p.Replicas[0]
		if moves && p.WriteRate+p.ReadRate > 0 {
			transfers = append(transfers, transfer{partition: p, broker: &p.leader})
		}
	}
	costOn := func(u transfer, b int16) int8 { return l.leadCost[int(u.firstSlot)+slices.Index(u.brokers, b)] }
	l.level(transfers, transferKind{
		measures: []Measure{NetworkOut, LeaderCount},
		count:    (*topic).countLeaders,
		quota:    func(t *topic) quota { return t.leaderQuota },
		targets:  func(u transfer) []int16 { return u.brokers },
		canMove: func(u transfer, to int16) bool {
			return has(u.brokers, to) && costOn(u, to) != cannotLead && costOn(u, to) == costOn(u, u.leader)
		},
		move: func(u transfer, to int16) { l.setLeader(u.partition, to) },
	})
}

// transfer is a replica or a leadership that could as well go to another broker.
type transfer struct {
	*partition
	broker *int16 // where it is now
	load   loads
}

// transferKind is what differs between replicas and leaderships.
type transferKind struct {
	measures []Measure
	count    func(t *topic, byBroker []int32)
	quota    func(t *topic) quota
	targets  func(u transfer) []int16
	canMove  func(u transfer, to int16) bool // at no extra cost
	move     func(u transfer, to int16)
}

// leveler moves and swaps transfers while that lowers the sum of the brokers' squared loads.
type leveler struct {
	*model
	transferKind
	load     []loads   // by broker
	perShare []loads   // by broker: turns load into a multiple of its share
	weights  loads     // turns load into a multiple of the mean share, times its importance
	ofTopic  [][]int32 // by topic and broker: replicas or leaders; nil until it is needed
}

// level evens out the load with some transfers, which are sorted by topic. If there are many, each
// tries only a few brokers, and other ones in each round.
func (m *model) level(transfers []transfer, kind transferKind) {
	const effort = 200_000 // tries per round, if each transfer gets more than fewestTries
	const fewestTries = 8
	const maxRounds = 8
	if len(transfers) == 0 {
		return
	}
	l := newLeveler(m, kind, transfers)
	tries := max(fewestTries, effort/len(transfers))
	for round := range int32(roundsFor(len(transfers), maxRounds)) {
		moved := false
		for i := range transfers {
			if l.moveToBest(&transfers[i], tries, round) || l.swapWithBest(transfers, i, tries, round) {
				moved = true
			}
		}
		if !moved {
			return
		}
	}
}

// roundsFor returns how many rounds a search over n items gets, at most limit. With many items, each
// is small, and the first rounds bring almost all of the gain.
func roundsFor(n, limit int) int {
	const visits, fewest = 200_000, 2
	return min(limit, max(fewest, visits/max(1, n)))
}

// newLeveler measures the brokers, and sets the load of each transfer.
func newLeveler(m *model, kind transferKind, transfers []transfer) *leveler {
	l := &leveler{
		model:        m,
		transferKind: kind,
		load:         make([]loads, len(m.Brokers)),
		perShare:     make([]loads, len(m.Brokers)),
		ofTopic:      make([][]int32, len(m.topics)),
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
	for i := range transfers {
		transfers[i].load = expected(transfers[i].partition)
	}
	for _, measure := range kind.measures {
		l.setShares(measure)
	}
	if m.Balance == nil && slices.Contains(kind.measures, DiskUse) {
		l.ignoreSmallDifferences(transfers)
	}
	return l
}

// ignoreSmallDifferences lets brokers that hold about their share of bytes count as if they held
// exactly that. They then receive equal bytes, and a drain does not wait for the one that was a little
// emptier. New partitions take no time, so nothing is ignored if no byte is copied.
func (l *leveler) ignoreSmallDifferences(transfers []transfer) {
	const small = 0.1 // of a share, like the default tolerance of balance
	held := make([]float64, len(l.Brokers))
	var total, copied float64
	for _, b := range l.usable {
		held[b] = l.load[b][DiskUse]
	}
	for i := range transfers {
		u := &transfers[i]
		held[*u.broker] -= u.load[DiskUse]
		copied += float64(u.bytes())
	}
	if copied == 0 {
		return
	}
	var shares float64
	for _, b := range l.usable {
		total += held[b]
		shares += 1 / l.perShare[b][DiskUse]
	}
	for _, b := range l.usable {
		share := total / l.perShare[b][DiskUse] / shares
		l.load[b][DiskUse] -= min(max(held[b]-share, -small*share), small*share)
	}
}

// assumedLoad returns the load with which a new partition counts: a quarter of the mean. With
// none, new partitions would ignore full brokers. With more, idle ones would pile up on empty brokers.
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

// smallestShare keeps counts ahead of bytes and traffic in a cluster that has almost none.
var smallestShare = loads{DiskUse: 10e6, NetworkIn: negligibleRate, ReplicaCount: 1, NetworkOut: negligibleRate, LeaderCount: 1}

// setShares divides a measure among the usable brokers: bytes by capacity if all capacities are
// known, and everything else by weight.
func (l *leveler) setShares(m Measure) {
	weight := l.weight
	if m == DiskUse && !slices.ContainsFunc(l.usable, func(b int16) bool { return l.disks[b].capacity() == 0 }) {
		weight = func(b int16) float64 { return l.disks[b].capacity() }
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

// gain returns how much more even the load gets if some of it moves between two brokers. It
// is positive only if the brokers differ by more than is worth the trouble.
func (l *leveler) gain(from, to int16, moved *loads) (sum float64) {
	const closeEnough = 0.005 // of a share
	for _, m := range l.measures {
		source := (l.load[from][m] - moved[m]/2) * l.perShare[from][m]
		target := (l.load[to][m] + moved[m]/2) * l.perShare[to][m]
		sum += l.weights[m] * (moved[m]*(source-target) - math.Abs(moved[m])*closeEnough)
	}
	return sum
}

// moveToBest moves a transfer to the broker on which it gains most, and reports whether there is one.
func (l *leveler) moveToBest(u *transfer, tries int, round int32) bool {
	targets := l.targets(*u)
	start := int(arbitrary.Hash(uint64(u.firstSlot)) % uint64(len(targets)))
	best, most := int16(none), 0.0
	for i := range min(tries, len(targets)) {
		to := targets[(start+int(round)*tries+i)%len(targets)]
		if !l.keepsTopicEven(u, to) {
			continue
		}
		if gain := l.gain(*u.broker, to, &u.load); gain > most && l.transferKind.canMove(*u, to) {
			best, most = to, gain
		}
	}
	if best != none {
		l.put(u, best)
	}
	return best != none
}

// swapWithBest lets a transfer change places with the one that gains most, and reports whether there
// is one. It tries its neighbours: those of the same topic can always swap without making it uneven.
func (l *leveler) swapWithBest(transfers []transfer, at, tries int, round int32) bool {
	u := &transfers[at]
	var best *transfer
	most := 0.0
	for i := range min(tries, len(transfers)-1) {
		other := &transfers[(at+1+int(round)*tries+i)%len(transfers)]
		from, to := *u.broker, *other.broker
		if from == to || (u.topic != other.topic && !(l.keepsTopicEven(u, to) && l.keepsTopicEven(other, from))) {
			continue
		}
		var moved loads
		for _, m := range l.measures {
			moved[m] = u.load[m] - other.load[m]
		}
		if gain := l.gain(from, to, &moved); gain > most && l.transferKind.canMove(*u, to) && l.transferKind.canMove(*other, from) {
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

func (l *leveler) keepsTopicEven(u *transfer, to int16) bool {
	return l.skewChange(l.quota(u.topic), l.countsOf(u.topic), *u.broker, to) <= 0
}

// countsOf returns the replicas or leaders of a topic by broker. put keeps them up to date.
func (l *leveler) countsOf(t *topic) []int32 {
	if l.ofTopic[t.index] == nil {
		l.ofTopic[t.index] = make([]int32, len(l.Brokers))
		l.count(t, l.ofTopic[t.index])
	}
	return l.ofTopic[t.index]
}

// put moves a transfer to another broker.
func (l *leveler) put(u *transfer, to int16) {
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
