package sandbox

import (
	"math"
	"slices"
	"time"
)

// This file advances the cluster through time. It computes when the next event is due, copies bytes
// at constant rates until then, and carries out the event.

const (
	// restartTime is how long the sandbox takes to restart a broker.
	restartTime = 100 * time.Millisecond
	// joinDelay is how long Kafka takes to add a replica to the ISR once it has caught up.
	joinDelay = 50 * time.Millisecond
	// logDelay is how long Kafka takes to show a new replica in DescribeLogDirs.
	logDelay = 50 * time.Millisecond
)

// minEventInterval is the shortest time until the next event of a copy. Without it, a thousand moves
// that end at nearly the same time would each need their own event.
const minEventInterval = time.Millisecond

// advance simulates the cluster up to a moment, event by event. Examples of events are an expired
// session, a restarted broker, a full disk, and a replica that catches up or joins the ISR.
func (c *cluster) advance(to time.Time) {
	c.runDueEvents()
	for c.now.Before(to) {
		c.tick(to)
	}
}

// tick advances the cluster to its next event, or to the given moment if that is sooner.
func (c *cluster) tick(to time.Time) {
	if c.Observer != nil {
		afterTick := c.Observer.Tick(View{c})
		defer afterTick()
	}
	c.allocateBandwidth()
	next := c.nextEvent(to)
	c.copyFor(next.Sub(c.now))
	c.now = next
	c.runDueEvents()
}

// UntilNextEvent returns how long it takes until the cluster changes by itself, as when a copy
// ends. It returns 0 if nothing will happen within a year.
func (s *Sandbox) UntilNextEvent() time.Duration {
	const year = 365 * 24 * time.Hour
	c, unlock := s.lock()
	defer unlock()
	c.allocateBandwidth()
	if until := c.nextEvent(c.now.Add(year)).Sub(c.now); until < year {
		return until
	}
	return 0
}

// nextEvent returns the time of the next event at the current rates, or the given moment if that is
// sooner.
func (c *cluster) nextEvent(to time.Time) time.Time {
	next := to
	consider := func(t time.Time) {
		if t.After(c.now) && t.Before(next) { // This ignores noEvent, which is the zero time.
			next = t
		}
	}
	for _, b := range c.brokers {
		consider(b.fenceAt)
		consider(b.joinAt)
		for _, d := range b.dirs {
			if len(d.deleted) > 0 {
				consider(d.deleted[0].until)
			}
			if free, known := d.free(); known && d.inflow > 0 {
				bytesToOverflow := float64(free + 1)
				consider(c.after(bytesToOverflow / d.inflow))
			}
		}
		for _, future := range b.futures { // A future replica is a copy to another log dir of the same broker.
			if catchUpRate := future.rate - future.p.growth; catchUpRate > 0 {
				consider(c.after(future.missing() / catchUpRate))
			}
		}
	}
	for _, f := range c.outOfSync {
		if f.removed {
			continue
		}
		consider(f.startAt)
		if f.caughtUp {
			consider(f.joinAt)
		} else {
			consider(c.catchUpTime(f))
		}
	}
	return next
}

// catchUpTime returns when a follower will have all bytes of its leader, or noEvent if it never will at the current
// rates. For example, a follower needs 20 seconds if it lacks 60 MB, gains 5 MB/s, and the partition grows by 2 MB/s.
func (c *cluster) catchUpTime(f *follower) time.Time {
	catchUpRate := f.rate - f.p.growth
	if f.rate <= 0 || catchUpRate <= 0 {
		return noEvent
	}
	// The leader's partial byte can become a whole byte in the meantime, so the follower must make up for it too.
	exactLeaderSize := float64(f.p.size) + f.p.partialByte
	missing := exactLeaderSize - f.bytes
	return c.after(missing / catchUpRate)
}

// after returns the time that is the given number of seconds from now, but no sooner than
// minEventInterval. It returns noEvent for a time that is decades away.
func (c *cluster) after(seconds float64) time.Time {
	const maxSeconds = 1e9 // about 32 years
	if seconds > maxSeconds || math.IsNaN(seconds) {
		return noEvent
	}
	wait := time.Duration(math.Ceil(seconds * float64(time.Second)))
	return c.now.Add(max(minEventInterval, wait))
}

// copyFor lets producers write and followers copy for the duration d, at their current rates.
func (c *cluster) copyFor(d time.Duration) {
	seconds := d.Seconds()
	for _, p := range c.growing {
		if p.leader < 0 || !c.running(p.leader) {
			continue
		}
		p.partialByte += p.growth * seconds
		if whole := int64(p.partialByte); whole > 0 {
			p.partialByte -= float64(whole)
			p.log.fill(whole)
			c.grow(p, whole)
		}
	}
	for _, f := range c.outOfSync {
		if !f.removed && !f.caughtUp {
			c.copyToFollower(f, d)
		}
	}
	for _, b := range c.brokers {
		c.copyFutures(b, seconds)
	}
}

// copyToFollower lets a follower copy for the duration d, which begins at c.now. If the follower then has all bytes of
// its leader, copyToFollower sets the time at which it joins the ISR.
func (c *cluster) copyToFollower(f *follower, d time.Duration) {
	// The gain is negative if retention deletes faster than the follower copies. The follower cannot gain more than
	// it lacks, or lose more than it has on its disk.
	missing := float64(f.p.size) - f.bytes
	onDisk := f.bytes - f.skipped // f.bytes also counts the bytes that the follower left in tiered storage.
	gain := max(-onDisk, min(f.rate*d.Seconds(), missing))

	// A follower that lacks bytes cannot catch up without a gain. But a follower that lacks nothing needs no gain:
	// the new replica of an empty partition must go on, so that it joins the ISR.
	if missing > 0 && gain == 0 {
		return
	}
	f.bytes += gain
	c.useDisk(f.p, f.broker, gain)

	isComplete := f.bytes >= float64(f.p.size)-0.5 // Half a byte allows for rounding.
	if isComplete && c.canCopy(f) {
		c.reserveSkipped(f)
		f.caughtUp = true
		f.joinAt = c.now.Add(d + joinDelay)
		c.stallAtCatchUp(f, c.now.Add(d))
		c.ratesStale = true
	}
}

// runDueEvents carries out the events that are due by now.
func (c *cluster) runDueEvents() {
	for _, b := range c.brokers {
		if c.isDue(b.fenceAt) {
			c.fence(b)
		}
		if c.isDue(b.joinAt) {
			c.unfence(b)
		}
		for _, d := range b.dirs {
			d.reclaim(c.now)
			if !d.offline && d.overflows() {
				c.failDir(d)
			}
		}
	}
	for i := 0; i < len(c.outOfSync); i++ {
		f := c.outOfSync[i]
		if !f.removed && f.caughtUp && c.isDue(f.joinAt) {
			c.joinISR(f)
		}
		if c.isDue(f.startAt) {
			f.startAt = noEvent
			c.ratesStale = true // The replica may copy from now on, and needs its share of the bandwidth.
		}
	}
}

// canCopy reports whether a follower is able to fetch from its leader.
func (c *cluster) canCopy(f *follower) bool {
	b := c.byID[f.broker]
	followerUp := b.running && !b.fenced
	leaderUp := f.p.leader >= 0 && c.running(f.p.leader)
	paused := f.p.stalled || c.now.Before(f.startAt) || c.waitsForLocalRecord(f)
	if !followerUp || !leaderUp || paused {
		return false
	}
	return !b.dir(f.p).offline && !slices.Contains(b.stranded, f.p)
}
