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
	// left is how many bytes per second are not yet given to any copy. It is +Inf for a throttle that is not set.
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
	c.endStalls()
	c.outOfSync = slices.DeleteFunc(c.outOfSync, func(f *follower) bool { return f.removed })
	var waiting []*follower
	for _, f := range c.outOfSync {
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
	for len(waiting) > 0 {
		waiting = c.grantTightest(waiting)
	}
}

// grantTightest finds the limits with the smallest share, and grants that share to each copy under them. It returns the
// other copies.
//
// Each grant changes some limits, but not which of them are the tightest, so the order of the copies does not matter.
// For example, take a grant of 10 MB/s:
//   - A limit with 30 MB/s for three copies then has 20 MB/s for two. Its share stays at 10 MB/s, the smallest.
//   - A limit with 90 MB/s for three copies then has 80 MB/s for two. Its share only grows, from 30 to 40 MB/s.
func (c *cluster) grantTightest(waiting []*follower) (stillWaiting []*follower) {
	share := smallestShare(waiting)
	isTightest := func(l *limit) bool { return l.share() <= share*(1+1e-9) } // The margin allows for rounding.
	for _, f := range waiting {
		if slices.ContainsFunc(f.limits, isTightest) {
			c.grantBandwidth(f, share)
		} else {
			stillWaiting = append(stillWaiting, f)
		}
	}
	return stillWaiting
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
func (c *cluster) grantBandwidth(f *follower, bandwidth float64) {
	from, to := c.byID[f.p.leader], c.byID[f.broker]
	f.rate += bandwidth // f.rate already accounts for what retention deletes, so the sum is the net growth.
	// The copy counts as traffic on the links of both brokers.
	from.sending.copies += bandwidth
	to.receiving.copies += bandwidth
	for _, l := range f.limits {
		l.left = max(0, l.left-bandwidth)
		l.waitingCopies--
	}
	to.dir(f.p).inflow += max(0, f.rate) // The disk fills only by the replica's net growth.
}

// resetLimits undoes all grants. Afterwards, each limit has the whole bandwidth that is available for copies, and no
// waiting copies. The inflow of each log dir has only the moves between log dirs (see shareDirRate).
func (c *cluster) resetLimits() {
	c.resetLinks() // This call also zeroes the throttles, so it must come first.
	for _, b := range c.brokers {
		b.sending.throttle.left = c.throttleRate(b, state.LeaderRate)
		b.receiving.throttle.left = c.throttleRate(b, state.FollowerRate)
		for _, d := range b.dirs {
			d.inflow = 0
		}
		c.shareDirRate(b)
	}
	c.deductInSyncTraffic()
}

// deductInSyncTraffic subtracts from each throttle the traffic of the in-sync followers that the throttle lists. Kafka
// counts their bytes against the throttle, although it never slows them down.
func (c *cluster) deductInSyncTraffic() {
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
