package sandbox

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"ballast/state"
)

// This file decides how fast each replica that is out of sync copies from its leader, given the
// brokers' network links and the replication throttles. One such transfer is called a copy.

// limit is a bandwidth that several copies share. A copy is subject to the network links of both
// the sending and the receiving broker, and to each replication throttle that lists the replica. If
// no throttle applies, it is subject to the Options.CopyRate of both brokers instead.
type limit struct {
	// The field left is the bytes per second that are not yet given to any copy.
	left float64
	// waitingCopies is the number of copies under this limit that have no rate yet.
	waitingCopies int
}

// share returns the rate that each remaining copy gets if they divide the limit equally.
func (l *limit) share() float64 { return l.left / float64(l.waitingCopies) }

// allocateBandwidth sets the rate of every copy by max-min fairness. Each limit is divided equally
// among its copies. For example, three copies get 30 MB/s each of a link with 90 MB/s. If a throttle
// holds one copy at 10 MB/s, the other two get 40 MB/s each. allocateBandwidth does nothing unless
// ratesStale is set.
func (c *cluster) allocateBandwidth() {
	if !c.ratesStale {
		return
	}
	c.ratesStale = false
	c.resetLimits()
	c.lagging = slices.DeleteFunc(c.lagging, func(f *follower) bool { return f.removed })
	var waiting []*follower
	for _, f := range c.lagging {
		// f.rate is the replica's net growth: what it copies, minus what retention deletes (the turnover).
		// Start with the deletions. grantBandwidth adds what the replica copies.
		f.rate = -f.p.turnover
		if !f.caughtUp && c.canCopy(f) {
			f.limits = c.limitsOf(f)
			for _, l := range f.limits {
				l.waitingCopies++
			}
			waiting = append(waiting, f)
		}
	}
	// Each round finds the tightest limits, and fixes the rates of the copies under them. A grant of the smallest share
	// never lowers the share of the other copies, so no further limit becomes a bottleneck during a round.
	for len(waiting) > 0 {
		rate := smallestShare(waiting)
		isBottleneck := func(l *limit) bool { return l.share() <= rate*(1+1e-9) } // The margin allows for rounding.
		var stillWaiting []*follower
		for _, f := range waiting {
			if !slices.ContainsFunc(f.limits, isBottleneck) {
				stillWaiting = append(stillWaiting, f)
				continue
			}
			c.grantBandwidth(f, rate)
		}
		waiting = stillWaiting
	}
}

// smallestShare returns the share of the tightest limit that applies to any of the copies.
func smallestShare(copies []*follower) float64 {
	smallest := math.Inf(1)
	for _, f := range copies {
		for _, l := range f.limits {
			smallest = min(smallest, l.share())
		}
	}
	return smallest
}

// grantBandwidth gives a copy its bytes per second, and takes them from each of its limits.
func (c *cluster) grantBandwidth(f *follower, rate float64) {
	from, to := c.byID[f.p.leader], c.byID[f.broker]
	f.rate += rate
	// The copy counts as traffic on the links of both brokers.
	from.sending.copies += rate
	to.receiving.copies += rate
	for _, l := range f.limits {
		l.left = max(0, l.left-rate)
		l.waitingCopies--
	}
	to.dir(f.p).inflow += max(0, f.rate) // The disk fills only by the replica's net growth.
}

// resetLimits resets all limits before they are divided. From each throttle it subtracts the
// traffic of the in-sync followers that the throttle lists. Kafka counts their bytes against the
// throttle, although it never slows them down.
func (c *cluster) resetLimits() {
	c.resetLinks()
	for _, b := range c.brokers {
		b.sending.throttle.left = c.throttleRate(b, state.LeaderRate)
		b.receiving.throttle.left = c.throttleRate(b, state.FollowerRate)
		for _, d := range b.dirs {
			d.inflow = 0
		}
		c.shareDirRate(b)
	}
	for p := range c.withProducers() {
		if p.topic.leaderThrottled.empty() && p.topic.followerThrottled.empty() {
			continue
		}
		for _, id := range p.isr {
			followsLeader := p.leader >= 0 && id != p.leader
			if !followsLeader {
				continue
			}
			for _, l := range c.throttlesOf(p, id) {
				l.left = max(0, l.left-p.writeRate())
			}
		}
	}
}

// limitsOf returns the limits that apply to a follower's copy.
func (c *cluster) limitsOf(f *follower) []*limit {
	from := &c.byID[f.p.leader].sending
	to := &c.byID[f.broker].receiving
	limits := c.throttlesOf(f.p, f.broker)
	if len(limits) == 0 {
		limits = []*limit{&from.unthrottled, &to.unthrottled}
	}
	return append(limits, &from.link, &to.link)
}

// throttlesOf returns the replication throttles that apply to a follower. A throttle applies if the
// topic lists the replica and the broker has a rate.
func (c *cluster) throttlesOf(p *partition, followerID int32) (out []*limit) {
	if p.topic.leaderThrottled.lists(p.id, p.leader) {
		out = append(out, &c.byID[p.leader].sending.throttle)
	}
	if p.topic.followerThrottled.lists(p.id, followerID) {
		out = append(out, &c.byID[followerID].receiving.throttle)
	}
	hasNoRate := func(l *limit) bool { return math.IsInf(l.left, 1) }
	return slices.DeleteFunc(out, hasNoRate)
}

// throttledReplicas is a parsed list of throttled replicas.
type throttledReplicas struct {
	all  bool
	some map[replicaID]bool
}

type replicaID struct{ partition, broker int32 }

// readThrottles parses the topic's lists of throttled replicas.
func (t *topic) readThrottles() {
	t.leaderThrottled, _ = parseThrottled(t.overrides[state.LeaderList])
	t.followerThrottled, _ = parseThrottled(t.overrides[state.FollowerList])
}

func (t throttledReplicas) empty() bool { return !t.all && len(t.some) == 0 }

func (t throttledReplicas) lists(partition, broker int32) bool {
	return t.all || t.some[replicaID{partition: partition, broker: broker}]
}

// parseThrottled reads "*", "" or "0:1,0:2,…"; ok is false for anything else.
func parseThrottled(value string) (t throttledReplicas, ok bool) {
	switch strings.TrimSpace(value) {
	case "":
		return t, true
	case "*":
		return throttledReplicas{all: true}, true
	}
	t.some = map[replicaID]bool{}
	for entry := range strings.SplitSeq(value, ",") {
		p, b, found := strings.Cut(strings.TrimSpace(entry), ":")
		partition, err1 := strconv.ParseInt(p, 10, 32)
		broker, err2 := strconv.ParseInt(b, 10, 32)
		if !found || err1 != nil || err2 != nil {
			return throttledReplicas{}, false
		}
		t.some[replicaID{partition: int32(partition), broker: int32(broker)}] = true
	}
	return t, true
}

// throttleRate returns a broker's throttle in bytes per second: its own setting, or else the
// cluster's default. Without either, the rate is infinite.
func (c *cluster) throttleRate(b *broker, key string) float64 {
	if set := c.brokerSettings(b, key); len(set) > 0 {
		effective := set[0]
		if n, err := strconv.ParseInt(effective.value, 10, 64); err == nil {
			return float64(n)
		}
	}
	return math.Inf(1)
}
