package sandbox

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"ballast/state"
)

// limit is a bandwidth that several copies share. Each copy has three or four: the links of its
// leader's broker and of its own, and the replication throttle of either if the topic lists the
// replica. Without a throttle, it has the CopyRate of both instead.
type limit struct {
	left   float64 // bytes per second that no copy has yet
	copies int     // the number of copies that can still get more
}

// share returns what each copy can still get.
func (l *limit) share() float64 { return l.left / float64(l.copies) }

// allocateBandwidth divides the bandwidth among the copies: every limit equally among
// those that it applies to, and what one of them cannot use among the others
// (max-min fairness). It does nothing unless something has changed.
func (c *cluster) allocateBandwidth() {
	if !c.ratesStale {
		return
	}
	c.ratesStale = false
	c.resetLimits()
	c.lagging = slices.DeleteFunc(c.lagging, func(f *follower) bool { return f.removed })
	var waiting []*follower
	for _, f := range c.lagging {
		f.rate = -f.p.turnover
		if !f.caughtUp && c.canCopy(f) {
			f.limits = c.limitsOf(f)
			for _, l := range f.limits {
				l.copies++
			}
			waiting = append(waiting, f)
		}
	}
	for len(waiting) > 0 { // until every copy has met a limit
		rate := math.Inf(1)
		for _, f := range waiting {
			for _, l := range f.limits {
				rate = min(rate, l.share())
			}
		}
		isBottleneck := func(l *limit) bool { return l.share() <= rate*(1+1e-9) } // allows for rounding
		var open []*follower
		for _, f := range waiting {
			if !slices.ContainsFunc(f.limits, isBottleneck) {
				open = append(open, f)
				continue
			}
			f.rate += rate
			c.byID[f.p.leader].sending.copies += rate
			c.byID[f.broker].receiving.copies += rate
			for _, l := range f.limits {
				l.left = max(0, l.left-rate)
				l.copies--
			}
			c.byID[f.broker].dir(f.p).inflow += max(0, f.rate)
		}
		waiting = open
	}
}

// resetLimits gives every broker its full bandwidth, less what the followers in
// sync take of a throttle that lists them: Kafka counts their bytes, though it
// never holds them back.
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
	for p := range c.written() {
		if p.topic.leaderThrottled.empty() && p.topic.followerThrottled.empty() {
			continue
		}
		for _, id := range p.isr {
			if id == p.leader || p.leader < 0 {
				continue
			}
			for _, l := range c.throttlesOf(p, id) {
				l.left = max(0, l.left-p.writeRate())
			}
		}
	}
}

func (c *cluster) limitsOf(f *follower) []*limit {
	from := &c.byID[f.p.leader].sending
	to := &c.byID[f.broker].receiving
	limits := c.throttlesOf(f.p, f.broker)
	if len(limits) == 0 {
		limits = []*limit{&from.unthrottled, &to.unthrottled}
	}
	return append(limits, &from.link, &to.link)
}

// throttlesOf returns the replication throttles that apply to a follower: those that list it,
// and have a rate.
func (c *cluster) throttlesOf(p *partition, follower int32) (out []*limit) {
	if p.topic.leaderThrottled.lists(p.id, p.leader) {
		out = append(out, &c.byID[p.leader].sending.throttle)
	}
	if p.topic.followerThrottled.lists(p.id, follower) {
		out = append(out, &c.byID[follower].receiving.throttle)
	}
	return slices.DeleteFunc(out, func(l *limit) bool { return math.IsInf(l.left, 1) })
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

// throttleRate returns a broker's rate in bytes per second: its own, or the
// cluster's default, or none.
func (c *cluster) throttleRate(b *broker, key string) float64 {
	if set := c.brokerSettings(b, key); len(set) > 0 {
		if n, err := strconv.ParseInt(set[0].value, 10, 64); err == nil {
			return float64(n)
		}
	}
	return math.Inf(1)
}
