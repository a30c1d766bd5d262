package checker

import (
	"fmt"
	"math"
	"strconv"
	"time"

	"ballast/state"
	"ballast/state/sandbox"
)

const (
	// rateWindow is the time over which a rate is averaged.
	rateWindow = time.Minute
	// rateTolerance allows for the time that a new rate takes to reach the brokers.
	rateTolerance = 1.05
	// reactionTime is how long apply can take to notice that disk space is gone.
	reactionTime = 30 * time.Second
	// readingAge is how outdated apply's reading of the free space or of an ISR can be when it acts on that.
	readingAge = 3 * time.Second
)

// copyMeter checks two promises: that brokers copy no faster than a run has announced, and that no copy fills
// a disk.
type copyMeter struct {
	// limit is the throttle of the last approved run, in bytes per second per broker. 0 means no limit.
	limit int64
	// announced has the rates that the run's events have named since its approval.
	announced map[throttle]int64
	// earlier has the rates of the brokers that were receiving copies when a run with -target was approved.
	earlier map[throttle]int64
	// overruled means that another client has changed a throttle or a move since the approval. Rates are then
	// no longer checked.
	overruled bool
	// recent has the samples of the last rateWindow.
	recent map[throttle][]copySample
	// spaceTaken is the last time that a fault took disk space away.
	spaceTaken time.Time
	// unwatched means that a run started a copy before it could know that a fault had taken disk
	// space, and ended before it could react. Disks are then no longer checked.
	unwatched bool
}

// throttle identifies one rate limit of a broker. The field key names the config: either the one
// for copies from other brokers, or the one for copies between its log dirs.
type throttle struct {
	broker state.BrokerID
	key    string
}

// copySample is what one broker copied in one tick.
type copySample struct {
	from, to time.Time
	// The field needs is how many seconds the copied bytes take at the announced rate.
	needs float64
}

// announce resets the meter for a new run with this limit.
func (m *copyMeter) announce(limit int64) {
	m.limit = limit
	m.announced = map[throttle]int64{}
	m.earlier = map[throttle]int64{}
	m.overruled = false
	m.unwatched = false
	m.recent = map[throttle][]copySample{}
}

// keepRates lets the copies of a partition continue at the rates that their brokers have now.
func (m *copyMeter) keepRates(v sandbox.View, tp state.TopicPartition) {
	r, _ := v.Replication(tp)
	receiversByRate := map[string]map[state.BrokerID]int64{state.FollowerRate: r.Copying, state.LogDirRate: r.Futures}
	for key, receivers := range receiversByRate {
		for id := range receivers {
			rate, err := strconv.ParseInt(v.Broker(id).Config[key].Value, 10, 64)
			if err != nil {
				rate = math.MaxInt64
			}
			m.earlier[throttle{id, key}] = rate
		}
	}
}

// addCopied adds to the given map the bytes by which the new replicas of a partition have reduced
// their lag. Newly produced records do not count, because every replica must fetch those anyway.
func addCopied(copied map[throttle]int64, was, now sandbox.Replication) {
	if was.Leader == state.NoLeader {
		return // Nothing can be copied. If the lag shrinks, retention has deleted the records.
	}
	add := func(key string, before, after map[state.BrokerID]int64) {
		for id, had := range before {
			has, stillCopying := after[id]
			if !stillCopying {
				continue // The copy has ended or failed, so its last bytes are unknown.
			}
			if gained := (was.Bytes - had) - (now.Bytes - has); gained > 0 {
				copied[throttle{id, key}] += gained
			}
		}
	}
	add(state.FollowerRate, was.Copying, now.Copying)
	add(state.LogDirRate, was.Futures, now.Futures)
}

// checkRate records the bytes that were copied in one tick. It returns an error if a broker has copied too
// fast during the minute that ends with this tick.
func (m *copyMeter) checkRate(from, to time.Time, copied map[throttle]int64) error {
	if m.limit == 0 || m.overruled {
		return nil
	}
	windowStart := to.Add(-rateWindow)
	for id, bytes := range copied {
		rate := float64(max(m.limit, m.announced[id], m.earlier[id]))
		samples := append(m.recent[id], copySample{from, to, float64(bytes) / rate})
		for samples[0].to.Before(windowStart) {
			samples = samples[1:]
		}
		m.recent[id] = samples
		needs := 0.0
		for _, s := range samples {
			inWindow := min(1, float64(s.to.Sub(windowStart))/float64(s.to.Sub(s.from)))
			needs += s.needs * inWindow
		}
		if factor := needs / rateWindow.Seconds(); factor > rateTolerance {
			return fmt.Errorf("in one minute, broker %d copied %.2f times what %.0f bytes per second allow",
				id.broker, factor, rate)
		}
	}
	return nil
}

// usableDisks returns, for each broker that receives a copy, how many of its log dirs have free space.
func usableDisks(v sandbox.View, moving map[state.TopicPartition]sandbox.Replication) map[state.BrokerID]int {
	disks := map[state.BrokerID]int{}
	for _, r := range moving {
		for id := range r.Copying {
			disks[id] = 0
		}
		for id := range r.Futures {
			disks[id] = 0
		}
	}
	for id := range disks {
		disks[id] = countUsable(v.Broker(id).LogDirs)
	}
	return disks
}

func countUsable(dirs []state.LogDir) int {
	usable := 0
	for _, dir := range dirs {
		if !dir.Offline && dir.Usable != state.KnownSize(0) {
			usable++
		}
	}
	return usable
}

// checkDisks returns an error if a tick has filled a disk of a broker that receives a copy.
func (m *copyMeter) checkDisks(v sandbox.View, before map[state.BrokerID]int) error {
	if m.unwatched || v.Now().Sub(m.spaceTaken) < reactionTime {
		return nil
	}
	for id, usable := range before {
		if dirs := v.Broker(id).LogDirs; dirs != nil && countUsable(dirs) < usable {
			return fmt.Errorf("a disk of broker %d is full", id)
		}
	}
	return nil
}
