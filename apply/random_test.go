package apply_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/apply"
	"ballast/apply/event"
	"ballast/config"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
	"ballast/test/slow"
)

// Random plans are applied to random clusters. In some runs, apply is killed or a broker restarts.
// In the end, a second plan must be empty and all throttles must be restored. During a run, no
// limit is exceeded, no move is submitted twice and no partition falls below its
// min.insync.replicas.
func TestRandomPlansAreCarriedOut(t *testing.T) {
	t.Parallel()
	n := slow.Size(3, 200)
	for seed := range n {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			r := rand.New(rand.NewPCG(uint64(seed), 1))
			topics := randomTopics(r)
			l := newLabWith(t, func(o *sandbox.Options) { o.Before43 = r.IntN(2) == 0 }, topics...)
			d := randomDesired(r, topics)
			throttles, p := l.throttles(), l.plan(d)
			if len(p.Steps) == 0 {
				return
			}
			refusedWrites := map[state.TopicPartition]bool{}
			l.onEvent = func(e event.Event) {
				if e.Kind == event.Submitted || e.Kind == event.Progressed {
					l.expectWithinLimits(d, refusedWrites)
				}
			}
			switch r.IntN(4) {
			case 0:
				if !l.applyKilled(p, killPoint{write: r.IntN(2) == 0, at: 1 + r.IntN(12), before: r.IntN(2) == 0}) {
					break
				}
				if isSaved := r.IntN(2) == 0; !isSaved {
					p = l.plan(d)
				}
				l.expectDone(p)
			case 1:
				id := state.BrokerID(1 + r.IntN(6))
				l.after(time.Duration(r.IntN(20))*time.Second, func() { require.NoError(l, l.StopBroker(id)) })
				l.after(time.Duration(20+r.IntN(20))*time.Second, func() { require.NoError(l, l.RestartBroker(id)) })
				// Only a throttle on the stopped broker may be left, or the deletion of a topic that it took offline.
				if res := l.apply(p); res.Exit != apply.ExitDone {
					if len(res.Failed) == 0 {
						assert.NotEmpty(t, res.Throttles, res.Reason)
					}
					assert.Empty(t, res.Left)
					for _, failed := range res.Failed {
						assert.Regexp(t, `^not deleted, because partition \d+ has no leader`, failed.Why)
					}
					assert.Empty(t, res.Deferred)
				}
				l.passTime(time.Minute)
				// The restart can have changed leaders, which a second run corrects.
				l.expectDone(l.plan(d))
			default:
				res := l.expectDone(p)
				assert.Equal(t, p.Summary, res.Counts)
			}
			l.expectConverged(d, throttles)
			for what, times := range l.submitCounts() {
				assert.LessOrEqual(t, times, 1, what)
			}
		})
	}
}

func randomList(r *rand.Rand, n int) (out []state.BrokerID) {
	for _, i := range r.Perm(6)[:n] {
		out = append(out, state.BrokerID(i+1))
	}
	return out
}

func randomTopics(r *rand.Rand) (out []state.Topic) {
	for i := range 1 + r.IntN(5) {
		rf, size := 1+r.IntN(3), []int64{0, mb, 40 * mb, 400 * mb}[r.IntN(4)]
		var lists [][]state.BrokerID
		for range 1 + r.IntN(6) {
			lists = append(lists, randomList(r, rf))
		}
		t := given.SizedTopic(fmt.Sprintf("t%d", i), size, lists...)
		if r.IntN(3) == 0 {
			t = given.LedBy(t, lists[0][rf-1])
		}
		if r.IntN(3) == 0 {
			t = given.WithOverrides(t, "min.insync.replicas", fmt.Sprint(1+r.IntN(rf)))
		}
		out = append(out, t)
	}
	return out
}

// randomDesired returns a random configuration that changes or deletes each of the topics, and
// creates a new one. It sometimes drains a broker too.
func randomDesired(r *rand.Rand, topics []state.Topic) *config.Desired {
	d := desiredState([]int64{0, 5 * mb, 50 * mb}[r.IntN(3)])
	d.Apply.MaxMovesPerBroker, d.Apply.MaxBatchPartitions = 1+r.IntN(4), 1+r.IntN(12)
	r.IntN(4) // Without this draw, the seeds of the regression tests would give other scenarios.
	d.Apply.Elections.Count, d.Apply.Elections.Every = 1+r.IntN(10), 1
	for _, t := range append(topics, state.Topic{Name: "new"}) {
		if len(t.Partitions) > 0 && r.IntN(8) == 0 {
			d.Absent = append(d.Absent, config.AbsentTopic{Name: t.Name, MaxBytes: 1 << 40})
			continue
		}
		w := declaredTopic(t.Name, len(t.Partitions)+r.IntN(3)+1, 1+r.IntN(4))
		w.AllowDataLoss.Any = true
		w.Config["min.insync.replicas"] = fmt.Sprint(1 + r.IntN(w.ReplicationFactor))
		if r.IntN(2) == 0 {
			w.Config["retention.ms"] = fmt.Sprint(1000 * (1 + r.IntN(9)))
		}
		w.Replicas.Balance = []config.Balance{config.BalanceKeep, config.BalanceTopic}[r.IntN(2)]
		w.Leaders.Balance = []config.Balance{config.BalanceKeep, config.BalanceTopic}[r.IntN(2)]
		d.Topics = append(d.Topics, w)
	}
	if r.IntN(3) == 0 {
		d.Brokers = []config.Broker{{ID: state.BrokerID(1 + r.IntN(6)), Drain: true, Weight: 1}}
	}
	return d
}

// expectWithinLimits checks that the moves in flight respect max_moves_per_broker and
// max_batch_partitions. Copies that take less than a second do not count against a broker's limit.
//
// Each broker has one extra slot for a partition that refuses writes. The map collects those over a run.
func (l *lab) expectWithinLimits(d *config.Desired, refusedWrites map[state.TopicPartition]bool) {
	l.Helper()
	small := d.Apply.Throttle.BytesPerSecond
	if small == 0 {
		small = 50 * mb
	}
	inFlight, copies := 0, map[state.BrokerID]int{}
	var extraSlots []state.BrokerID
	snap := l.Sandbox.Snapshot()
	for _, t := range snap.Topics {
		minISR, _ := t.MinISR()
		for _, p := range t.Partitions {
			tp := state.TopicPartition{Topic: t.Name, Partition: p.ID}
			refusedWrites[tp] = refusedWrites[tp] || !snap.Writable(&p, minISR)
			if refusedWrites[tp] && state.CountWithout(p.Adding, extraSlots) > 0 {
				extraSlots = state.Union(extraSlots, p.Adding...)
				continue
			}
			if len(p.Adding)+len(p.Removing) > 0 {
				inFlight++
			}
			for _, b := range p.Adding {
				if !slices.Contains(p.ISR, b) && p.Size.Bytes > small {
					copies[b]++
				}
			}
		}
	}
	for b, n := range copies {
		assert.LessOrEqual(l, n, d.Apply.MaxMovesPerBroker, "broker %d", b)
	}
	assert.LessOrEqual(l, inFlight, d.Apply.MaxBatchPartitions)
}
