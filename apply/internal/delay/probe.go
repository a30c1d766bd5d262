package delay

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"ballast/internal/lists"
	"ballast/state"
)

// Cluster reads the offsets of partitions from their leader. A partition that the leader does not report is
// missing from the result. The methods return an error only if the leader reports no partition at all.
type Cluster interface {
	LogEnds(
		ctx context.Context, leader state.BrokerID, partitions []state.TopicPartition,
	) (map[state.TopicPartition]int64, error)
	HighWatermarks(
		ctx context.Context, leader state.BrokerID, partitions []state.TopicPartition,
	) (map[state.TopicPartition]int64, error)

	// AwaitQuota reports whether a quota has lately delayed ballast's requests to a broker (KIP-219). If so, it first
	// waits until four requests can be sent without delay.
	AwaitQuota(ctx context.Context, broker state.BrokerID) bool
	// SharedLateness returns how much later than at its quickest the least late of all live brokers responds. It
	// returns 0 if that is unknown.
	SharedLateness(ctx context.Context) time.Duration
}

// Clock is real or simulated time.
type Clock interface {
	Now() time.Time
	Sleep(ctx context.Context, d time.Duration) error
}

// probe measures the write delay of some partitions once. It notes the log end of each partition, and measures how long
// the high watermark takes to reach that offset. A producer with acks=all waits about as long.
type probe struct {
	cluster  Cluster
	clock    Clock
	realTime bool          // false for a simulated clock, on which only one goroutine can sleep
	longest  time.Duration // the probe gives up after this time, and reports it as the delay

	// followSparingly times its requests by a leader's baseline, and by max_write_delay.
	before  func(state.BrokerID) time.Duration
	allowed time.Duration
}

// leaderProbe is the part of a probe that asks one leader.
type leaderProbe struct {
	leader      state.BrokerID
	asked       []state.TopicPartition
	roundTrip   time.Duration                  // how long the request for the log ends took
	endsReadAt  time.Time                      // when the log ends arrived
	ends        map[state.TopicPartition]int64 // the log end of each partition that the leader has reported
	waiting     map[state.TopicPartition]int64 // the log ends that the high watermark has not reached
	delays      map[state.TopicPartition]time.Duration
	err         error // the error of the latest request
	isOverQuota bool
}

// measurement is the result of a probe. Partitions that could not be read are missing.
type measurement struct {
	ends        map[state.TopicPartition]int64
	delays      map[state.TopicPartition]time.Duration
	roundTrips  map[state.BrokerID]time.Duration // has only the leaders that have responded
	isOverQuota bool                             // a quota has limited the requests to some leader
}

// shortestPoll is the first pause between two readings of a high watermark.
const shortestPoll = 10 * time.Millisecond

// quotaTimeout limits Cluster.AwaitQuota, which can have to open connections.
const quotaTimeout = 5 * time.Second

// run measures the given partitions, which are grouped by their leader. It returns a leader's error only if it could
// measure no partition at all.
func (p probe) run(ctx context.Context, partitions map[state.BrokerID][]state.TopicPartition) (measurement, error) {
	var all []*leaderProbe
	for _, id := range slices.Sorted(maps.Keys(partitions)) {
		all = append(all, &leaderProbe{leader: id, asked: partitions[id], delays: map[state.TopicPartition]time.Duration{}})
	}
	if p.realTime {
		lists.InParallel(len(all), len(all), func(i int) {
			l := all[i]
			limited, cancel := context.WithTimeout(ctx, quotaTimeout)
			defer cancel()
			if l.isOverQuota = p.cluster.AwaitQuota(limited, l.leader); l.isOverQuota {
				p.followSparingly(ctx, l)
			} else {
				p.follow(ctx, l)
			}
		})
	} else {
		// Sleeping advances a simulated clock, so one goroutine polls all leaders. The delays are still
		// exact, because requests take no simulated time.
		p.follow(ctx, all...)
	}
	if err := ctx.Err(); err != nil {
		return measurement{}, err
	}
	m := measurement{
		ends:       map[state.TopicPartition]int64{},
		delays:     map[state.TopicPartition]time.Duration{},
		roundTrips: map[state.BrokerID]time.Duration{},
	}
	var err error
	for _, l := range all {
		maps.Copy(m.ends, l.ends)
		maps.Copy(m.delays, l.delays)
		if len(l.ends) > 0 {
			m.roundTrips[l.leader] = l.roundTrip
		}
		m.isOverQuota = m.isOverQuota || l.isOverQuota
		err = cmp.Or(err, l.err)
	}
	if len(m.delays) > 0 {
		return m, nil
	}
	return m, err
}

// follow reads the log ends of some leaders, and then their high watermarks until these have caught up.
// It polls in rounds, and a round ends when all of these leaders have responded.
func (p probe) follow(ctx context.Context, leaders ...*leaderProbe) {
	began := p.clock.Now()
	leaders = p.askAll(ctx, leaders, p.takeFirstReading)
	// Each pause is shortestPoll plus a quarter of the time so far. The measured delay can be too high by up to
	// one pause.
	for len(leaders) > 0 {
		pause := shortestPoll + p.clock.Now().Sub(began)/4
		if err := p.clock.Sleep(ctx, pause); err != nil {
			return
		}
		leaders = p.askAll(ctx, leaders, p.readWatermarks)
	}
}

// followSparingly is like follow, for a leader that limits ballast with a quota. Only three readings of the high
// watermarks get a prompt response, so they are spread over the range that matters. With a baseline of 0 and a limit of
// 100 ms, they are taken after 15, 50 and 85 ms. A partition that still waits then counts as above the limit.
func (p probe) followSparingly(ctx context.Context, l *leaderProbe) {
	limited, cancel := context.WithTimeout(ctx, quotaTimeout+2*p.longest)
	defer cancel()
	p.readLogEnds(limited, l)
	first, step := p.before(l.leader)+p.allowed*15/100, p.allowed*35/100
	for due := first; len(l.waiting) > 0; due += step {
		if err := p.clock.Sleep(ctx, l.endsReadAt.Add(due).Sub(p.clock.Now())); err != nil {
			return
		}
		if due > first {
			p.readWatermarks(limited, l)
			continue
		}
		sentAt := p.clock.Now()
		p.recordDelays(limited, l, 0) // See takeFirstReading.
		// If the quota has held back even this reading, it proves nothing. To be safe, it counts as a late response.
		l.roundTrip = max(l.roundTrip, p.clock.Now().Sub(sentAt))
	}
}

// askAll asks leaders in parallel, and returns those with partitions that still wait.
func (p probe) askAll(
	ctx context.Context, leaders []*leaderProbe, ask func(context.Context, *leaderProbe),
) []*leaderProbe {
	// The timeout ends a request that hangs. It must exceed p.longest, so that such a request counts as the longest
	// delay and not as a quick failure. The factor 2 is a rough choice.
	limited, cancel := context.WithTimeout(ctx, 2*p.longest)
	defer cancel()
	lists.InParallel(len(leaders), len(leaders), func(i int) { ask(limited, leaders[i]) })
	return lists.Filter(leaders, func(l *leaderProbe) bool { return len(l.waiting) > 0 })
}

// takeFirstReading notes the log ends of a leader, and then reads its high watermarks for the first time.
func (p probe) takeFirstReading(ctx context.Context, l *leaderProbe) {
	p.readLogEnds(ctx, l)
	if l.err == nil {
		// A partition that has already caught up gets the delay 0, and not the duration of the request. The reason is
		// that sampler.note takes any delay above 0 as a sign of writes, so an idle partition must show none.
		p.recordDelays(ctx, l, 0)
	}
}

func (p probe) readLogEnds(ctx context.Context, l *leaderProbe) {
	sentAt := p.clock.Now()
	l.ends, l.err = p.cluster.LogEnds(ctx, l.leader, l.asked)
	l.endsReadAt = p.clock.Now()
	l.roundTrip = l.endsReadAt.Sub(sentAt)
	if l.err == nil {
		l.waiting = maps.Clone(l.ends)
		return
	}
	// A quick failure says nothing about the delay, and neither does a refused login. But a leader that hangs does not
	// respond to its producers either.
	if l.roundTrip >= p.longest && state.CauseOf(l.err) != state.CauseHandshake {
		for _, tp := range l.asked {
			l.delays[tp] = p.longest
		}
	}
}

func (p probe) readWatermarks(ctx context.Context, l *leaderProbe) {
	p.recordDelays(ctx, l, p.clock.Now().Sub(l.endsReadAt))
}

// recordDelays reads a leader's high watermarks once. The argument waited is how long the partitions have waited
// before this request. A partition leaves l.waiting in the first of these cases that applies:
//   - Its high watermark has reached the noted log end. Its delay is waited, but at most p.longest.
//   - The time p.longest has passed when the request ends, even without a response. Its delay is p.longest.
//   - The leader does not report it. Its delay stays unknown.
func (p probe) recordDelays(ctx context.Context, l *leaderProbe, waited time.Duration) {
	var marks map[state.TopicPartition]int64
	marks, l.err = p.cluster.HighWatermarks(ctx, l.leader, slices.Collect(maps.Keys(l.waiting)))
	timeIsUp := p.clock.Now().Sub(l.endsReadAt) >= p.longest
	for tp, end := range l.waiting {
		mark, reported := marks[tp]
		switch {
		case reported && mark >= end:
			l.delays[tp] = min(waited, p.longest)
			delete(l.waiting, tp)
		case timeIsUp:
			l.delays[tp] = p.longest
			delete(l.waiting, tp)
		case !reported:
			delete(l.waiting, tp)
		}
	}
}
