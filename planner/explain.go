package planner

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/placement"
	"ballast/planner/plans"
	"ballast/state"
)

// Explanation says why a partition is placed as it is. `ballast plan -explain` shows it.
type Explanation struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	// Before is empty for a new partition.
	Before []state.BrokerID `json:"before"`
	After  []state.BrokerID `json:"after"`
	// Reasons is empty unless the partition changes.
	Reasons []plans.Reason `json:"reasons"`
	// Serves is set if the balance block changes the partition. It is the measure that improves most.
	Serves plans.Measure `json:"serves,omitempty"`
	// Rules describe the rules that the partition must follow.
	Rules    []string           `json:"rules"`
	Replicas []ExplainedReplica `json:"replicas"`
	// Failed has the errors that keep the plan from changing the topic.
	Failed []diag.Diagnostic `json:"failed,omitempty"`
}

// ExplainedReplica is one replica and every other broker that it could be on.
type ExplainedReplica struct {
	Broker state.BrokerID `json:"broker"`
	Rack   string         `json:"rack,omitempty"`
	// Kept is set if the replica is already on the broker.
	Kept   bool          `json:"kept"`
	Why    string        `json:"why"`
	Others []Alternative `json:"others"`
}

// Alternative is a broker that a replica could be on instead.
type Alternative struct {
	Broker state.BrokerID `json:"broker"`
	Rack   string         `json:"rack,omitempty"`
	// Allowed is set if no rule forbids the broker.
	Allowed bool `json:"allowed"`
	// Copies is how many more copies the alternative needs than the plan: 1, 0 or -1.
	Copies int    `json:"copies"`
	Bytes  *int64 `json:"bytes,omitempty"`
	// Verdict names the rule against the broker, or else what choosing it would cost.
	Verdict string `json:"verdict"`
}

// ParsePartition reads topic.NAME[PARTITION], as -explain takes it. Its error shows that form.
func ParsePartition(arg string) (topic string, partition int32, err error) {
	rest, hasPrefix := strings.CutPrefix(arg, "topic.")
	rest, hasSuffix := strings.CutSuffix(rest, "]")
	name, digits, _ := strings.Cut(rest, "[")
	n, err := strconv.ParseInt(digits, 10, 32)
	if !hasPrefix || !hasSuffix || name == "" || err != nil || n < 0 {
		return "", 0, fmt.Errorf("%q is not a partition: write topic.NAME[PARTITION], such as topic.orders[0]", arg)
	}
	return name, int32(n), nil
}

// Explain plans as Make does, and explains the placement of one partition: which rules it follows, and what every other
// broker would have cost. It returns an error if the plan does not place the partition.
func Explain(d *config.Desired, s *state.Snapshot, o Options, name string, partition int32) (*Explanation, error) {
	if d.Cluster.Hosted {
		const format = "with %s, the cluster chooses the brokers, so there is nothing to explain"
		return nil, fmt.Errorf(format, d.Cluster.HostedLine())
	}
	a := finalAttempt(d, s, o)
	if a.refusal != nil {
		return nil, fmt.Errorf("nothing can be planned, so there is nothing to explain: %s", a.refusal.Summary)
	}
	const noSuchPartition = "partition %s-%d exists neither in the cluster nor in the configuration"
	i := slices.IndexFunc(a.topics, func(t *topicModel) bool { return t.name == name })
	if i < 0 {
		return nil, fmt.Errorf(noSuchPartition, name, partition)
	}
	t := a.topics[i]
	if earlierError, isUnmovable := a.unmovable[name]; isUnmovable {
		t.errors = append(t.errors, earlierError) // The final attempt has not tried to move the topic.
	}
	switch {
	case t.rules != nil && int(partition) < len(t.after):
		return explainPartition(a.cluster, a.topics, t, partition), nil
	case len(t.errors) > 0:
		return nil, fmt.Errorf("topic %q cannot be planned: %s", name, t.errors[0].Summary)
	case t.isDeleted() && t.live != nil:
		return nil, fmt.Errorf("the plan deletes topic %q, so it has no placement", name)
	case t.isJournal && !t.outOfScope:
		const format = "topic %q is ballast's journal, which moves only for a drain, or by rules for undeclared topics"
		return nil, fmt.Errorf(format, name)
	case t.role == roleBroken:
		return nil, fmt.Errorf("topic %q has errors: run ballast plan to see them", name)
	case a.postponed.has(plans.TopicAddress(name)):
		return nil, fmt.Errorf("the change of topic %q must wait for more disk space: run ballast plan to see why", name)
	case t.outOfScope:
		return nil, fmt.Errorf("topic %q is outside of the scope: add -target %s", name, plans.TopicAddress(name))
	}
	return nil, fmt.Errorf(noSuchPartition, name, partition)
}

func explainPartition(c *clusterModel, topics []*topicModel, t *topicModel, partition int32) *Explanation {
	e := &Explanation{
		Topic:     t.name,
		Partition: partition,
		Before:    []state.BrokerID{},
		After:     t.after[partition],
		Reasons:   []plans.Reason{},
		Rules:     rulesOf(c, t, partition),
		Replicas:  []ExplainedReplica{},
		Failed:    t.errors,
	}
	if int(partition) < len(t.livePartitions()) {
		e.Before = t.live.Partitions[partition].Target()
	}
	if !t.planned() {
		return e
	}
	for _, a := range t.assignments() {
		if a.Partition == partition {
			e.Reasons = a.Reasons
		}
	}
	var loadIfMoved loadDescriber
	// A change for failover only reorders followers, so it serves no measure.
	if balanced, ok := t.balanced[partition]; ok && !balanced.Failover {
		e.Serves = shownMeasure(balanced.Serves)
		loadIfMoved = measureIfMoved(c, topics, t, partition)
	} else {
		loadIfMoved = replicaCountsIfMoved(topics, t)
	}
	// A contender is an allowed broker that needs no extra copy. Only its disk or its load can speak against it.
	whyNotChosen := func(contender Alternative, chosen state.BrokerID) string {
		advantage := ""
		if contender.Copies < 0 {
			advantage = "one copy fewer, but "
		}
		spared := sparedDisk(c, t, partition, chosen)
		if spared != nil && spared.Broker == c.broker(contender.Broker).index {
			return advantage + fmt.Sprintf("its disk would be %.0f %% full", 100*spared.UsedWithCopy)
		}
		return advantage + loadIfMoved(chosen, contender.Broker)
	}
	for _, id := range e.After {
		replica := ExplainedReplica{Broker: id, Rack: c.broker(id).Rack, Others: []Alternative{}}
		replica.Kept = slices.Contains(e.Before, id)
		for i := range c.brokers {
			other := &c.brokers[i]
			if other.Unregistered || slices.Contains(e.After, other.ID) {
				continue
			}
			a := alternativeOn(c, t, e, id, other)
			if a.isContender() {
				a.Verdict = whyNotChosen(a, id)
			}
			replica.Others = append(replica.Others, a)
		}
		replica.Why = whyThere(c, t, &replica, partition)
		e.Replicas = append(e.Replicas, replica)
	}
	return e
}

// isContender reports whether the broker is allowed, and needs no more copies than the plan's choice.
func (a Alternative) isContender() bool { return a.Allowed && a.Copies <= 0 }

// sparedDisk returns the fuller disk that placement avoided by sending a partition's copy to the receiver. It returns
// nil if the receiver was not chosen for its free space.
func sparedDisk(c *clusterModel, t *topicModel, partition int32, receiver state.BrokerID) *placement.SparedDisk {
	for i, s := range t.spared {
		if s.Partition == partition && s.Receiver == c.broker(receiver).index {
			return &t.spared[i]
		}
	}
	return nil
}

// whyThere says why a replica is on its broker.
func whyThere(c *clusterModel, t *topicModel, r *ExplainedReplica, partition int32) string {
	balanced, byBalance := t.balanced[partition]
	spared := sparedDisk(c, t, partition, r.Broker)
	switch {
	case t.rules.Partitions[partition].Pin != nil:
		return "it is pinned there"
	case r.Kept && !c.broker(r.Broker).Alive:
		return "its broker is down and can come back"
	case r.Kept:
		return "it is already there, so nothing has to be copied"
	case spared != nil:
		return fmt.Sprintf("its disk has more room: it will be %.0f %% full, and that of broker %d would be %.0f %% full",
			100*spared.ReceiverUsed, c.brokers[spared.Broker].ID, 100*spared.UsedWithCopy)
	case byBalance:
		return "it brings the brokers closer to their share of " + shownMeasure(balanced.Serves).Words()
	case slices.ContainsFunc(r.Others, Alternative.isContender):
		return "it is the best place for an even load of replicas, leaders and bytes, among brokers with enough disk space"
	}
	return "every other allowed broker would need more copies"
}

// rulesOf returns the rules that a partition must follow, in words.
func rulesOf(c *clusterModel, t *topicModel, partition int32) []string {
	p := &t.rules.Partitions[partition]
	switch {
	case t.role == roleUnmanaged && !t.outOfScope:
		return []string{"the topic is not declared, so its replicas do not move"}
	case !t.planned():
		return []string{"the topic's replicas do not move"}
	case t.awaitsSync[partition] != nil:
		return []string{"it does not move until it is in sync on " + phrase.Brokers(t.awaitsSync[partition])}
	case p.Pin != nil:
		return []string{"pinned to this list"}
	case isImmovable(p):
		return []string{
			"it does not move: no drain needs that, or one of its brokers is down, is cordoned or has a failed disk",
		}
	}
	eligible := phrase.List("%d", c.alive(c.ids(t.rules.Eligible)))
	rules := []string{phrase.Count(int(p.RF), "replica") + " on eligible brokers " + eligible}
	rules = append(rules, domainRules(c.topology, t, p)...)
	if t.rules.LeaderRequired {
		rules = append(rules, "leaders only "+t.want.Leaders.Words())
	}
	if t.rules.EvenReplicas {
		rules = append(rules, "replicas balanced by topic")
	}
	return rules
}

// domainRules returns how many replicas of a partition each site and rack must have, in words.
func domainRules(topo *topology, t *topicModel, p *placement.Partition) (rules []string) {
	bounds := explainedBounds(topo, t, p)
	if bounds == nil {
		return nil
	}
	for d := range topo.namedDomains {
		b := bounds[d.index]
		isUnbounded := b == placement.Bound{Min: 0, Max: p.RF}
		if d.isSite() && isUnbounded {
			continue
		}
		replicas := fmt.Sprintf("%d to %d replicas", b.Min, b.Max)
		if b.Min == b.Max {
			replicas = phrase.Count(int(b.Min), "replica")
		}
		rules = append(rules, fmt.Sprintf("%s in %s", replicas, d))
	}
	return rules
}

// isImmovable reports whether neither the topic's rules nor the balance block can move a partition.
func isImmovable(p *placement.Partition) bool {
	rulesCanMove, balanceCanMove := !p.Frozen, p.Movable
	return !rulesCanMove && !balanceCanMove
}

// explainedBounds returns how many replicas of a partition each rack and site can have, as placement saw it.
// Placement counts a broker that is down or cordoned as usable if it can keep its replica.
func explainedBounds(topo *topology, t *topicModel, p *placement.Partition) []placement.Bound {
	ineligibleButKept := lists.Filter(p.Replicas, func(b int16) bool {
		canStay := topo.brokers[b].isDown() || slices.Contains(p.Stays, b)
		return canStay && !t.rules.IsEligible(b) && !slices.Contains(p.Lost, b)
	})
	return boundsOf(topo, t, p, int(p.RF), ineligibleButKept...)
}

// replicasAfter counts the replicas of the given topics on each broker after the plan.
func replicasAfter(topics ...*topicModel) map[state.BrokerID]int {
	out := map[state.BrokerID]int{}
	for _, t := range topics {
		for _, list := range t.after {
			for _, b := range list {
				out[b]++
			}
		}
	}
	return out
}

// alternativeOn returns what it would cost to put the replica on the other broker instead of on b, or the
// rule that forbids that. It leaves the Verdict of a contender empty.
func alternativeOn(c *clusterModel, t *topicModel, e *Explanation, b state.BrokerID, other *brokerModel) Alternative {
	a := Alternative{Broker: other.ID, Rack: other.Rack, Verdict: ruleAgainst(c, t, e, b, other)}
	a.Allowed = a.Verdict == ""
	isNewPartition := len(e.Before) == 0
	if !a.Allowed || isNewPartition {
		return a
	}
	if alternativeNeedsCopy := !slices.Contains(e.Before, other.ID); alternativeNeedsCopy {
		a.Copies++
	}
	if planNeedsCopy := !slices.Contains(e.Before, b); planNeedsCopy {
		a.Copies--
	}
	if size := t.live.Partitions[e.Partition].CopySize(); a.Copies != 0 && size.Known {
		a.Bytes = new(int64(a.Copies) * size.Bytes)
	}
	if a.Copies > 0 {
		a.Verdict = "one more copy"
	}
	return a
}

// ruleAgainst returns the rule that forbids putting the replica on the other broker instead of on b, or
// "".
func ruleAgainst(c *clusterModel, t *topicModel, e *Explanation, b state.BrokerID, other *brokerModel) string {
	p := &t.rules.Partitions[e.Partition]
	if p.Pin != nil {
		return "is not in the pin"
	}
	if isImmovable(p) {
		return "the partition does not move"
	}
	if why := c.whyIneligible(t.want, other); why != usable {
		return "is " + string(why)
	}
	list := append(state.Without(e.After, []state.BrokerID{b}), other.ID)
	if t.rules.LeaderRequired && !hasPreferredPlace(c.topology, t.rules, c.alive(list)) {
		return "no replica would be in the required place for leaders"
	}
	bounds := explainedBounds(c.topology, t, p)
	if bounds == nil {
		return ""
	}
	held := c.countByDomain(c.indexes(list))
	for d := range c.namedDomains {
		gainsReplica := c.isIn(other, d) && !c.isIn(c.broker(b), d)
		if gainsReplica && held[d.index] > bounds[d.index].Max {
			heldInPlan := held[d.index] - 1
			return fmt.Sprintf("%s has %d of at most %d replicas", d, heldInPlan, bounds[d.index].Max)
		}
	}
	for d := range c.namedDomains {
		if c.isIn(c.broker(b), d) && held[d.index] < bounds[d.index].Min {
			return fmt.Sprintf("%s needs at least %d", d, bounds[d.index].Min)
		}
	}
	return ""
}

// loadDescriber says what load two brokers would have if a replica moved from one to the other.
type loadDescriber func(from, to state.BrokerID) string

// replicaCountsIfMoved describes the load as numbers of replicas, of one topic and of all topics.
func replicaCountsIfMoved(topics []*topicModel, t *topicModel) loadDescriber {
	ofTopic := replicasAfter(t)
	ofAll := replicasAfter(topics...)
	return func(from, to state.BrokerID) string {
		return fmt.Sprintf("the topic would have %s there and %d on broker %d (all topics: %d and %d)",
			phrase.Count(ofTopic[to]+1, "replica"), ofTopic[from]-1, from, ofAll[to]+1, ofAll[from]-1)
	}
}

// measureIfMoved describes the load in the measure for which the balance block changes a partition.
func measureIfMoved(c *clusterModel, topics []*topicModel, explained *topicModel, partition int32) loadDescriber {
	measure := explained.balanced[partition].Serves
	loadOn := func(id state.BrokerID, t *topicModel, partition int) int64 {
		return t.rules.Partitions[partition].LoadOn(c.broker(id).index, c.indexes(t.after[partition]), measure)
	}
	total := map[state.BrokerID]int64{}
	for _, t := range topics {
		if t.rules == nil {
			continue
		}
		for i, replicas := range t.after {
			for _, id := range replicas {
				total[id] += loadOn(id, t, i)
			}
		}
	}
	return func(from, to state.BrokerID) string {
		moved := loadOn(from, explained, int(partition))
		return fmt.Sprintf("%s would be %s there and %s on broker %d",
			shownMeasure(measure).Words(), formatLoad(measure, total[to]+moved), formatLoad(measure, total[from]-moved), from)
	}
}

func formatLoad(measure placement.Measure, load int64) string {
	switch measure {
	case placement.DiskUse:
		return phrase.Bytes(load)
	case placement.NetworkIn, placement.NetworkOut:
		return phrase.Bytes(load) + "/s"
	case placement.ReplicaCount, placement.LeaderCount:
	}
	return strconv.FormatInt(load, 10)
}
