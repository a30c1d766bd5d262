package kinds

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"ballast/apply/event"
	"ballast/apply/internal/session"
	"ballast/apply/journal"
	"ballast/apply/temporary"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// cordonLifter lifts the cordon of a draining broker while a demotion reorders its partitions. Kafka refuses
// every replica list that names a cordoned broker, even if that broker already has the replica.
// While the cordon is lifted, Kafka can place new topics on the broker.
//
// The journal records a cordon before it is lifted, so the next run can restore it after a crash. That run restores
// the cordon only if its files still declare the drain.
type cordonLifter struct {
	session *session.Session
	// declared lists the brokers that the files keep cordoned. See plans.Broker.KeepsCordon.
	declared []state.BrokerID
	// liftable lists the declared brokers whose cordon this run may lift. See canLiftInThisRun.
	liftable []state.BrokerID
	// liftedAt is when Kafka accepted this run's write that lifted each cordon. The journal's list, Recorded.Lifted,
	// can be longer: it also has the cordons of earlier runs, and those for which that write has failed.
	liftedAt map[state.BrokerID]time.Time
	// retryAt is when to write to each broker again after a write has failed.
	retryAt map[state.BrokerID]time.Time
	// failure is the error of the last write that failed.
	failure error
}

// heartbeat is the default of broker.heartbeat.interval.ms. The controller learns of a changed cordon from
// the broker's next heartbeat. The same duration serves as the pause after a failed write.
const heartbeat = 2 * time.Second

func newCordonLifter(s *session.Session, p *plans.Plan) *cordonLifter {
	c := &cordonLifter{session: s, liftedAt: map[state.BrokerID]time.Time{}, retryAt: map[state.BrokerID]time.Time{}}
	for _, b := range p.Brokers {
		if b.KeepsCordon {
			c.declared = append(c.declared, b.ID)
		}
		live := s.View.Broker(b.ID)
		isCordoned := live != nil && live.Cordoned
		if canLiftInThisRun(b, isCordoned) {
			c.liftable = append(c.liftable, b.ID)
		}
	}
	return c
}

// canLiftInThisRun reports whether the run may lift a broker's cordon. isCordoned says whether the broker is cordoned
// at the start of the run.
func canLiftInThisRun(b plans.Broker, isCordoned bool) bool {
	if !b.KeepsCordon || !b.LiftsCordon {
		return false
	}
	// KeepsCordon means that the broker drains, so the plan can set its cordon, but cannot remove it.
	if planSetsCordon := b.Cordons != nil; planSetsCordon {
		// A plan sets the cordon after its demotions. So they meet a cordon only if it is already in place, for example
		// because an earlier run of the plan has set it.
		return isCordoned
	}
	return true
}

// lift lifts the cordon of each liftable broker that is marked in needed. mustWait is true until the controller has had
// time to see the change. If a cordon stays in place, Kafka refuses the demotion, and the task reports that error.
func (c *cordonLifter) lift(needed map[state.BrokerID]bool) (mustWait bool, err error) {
	for _, id := range c.liftable {
		if needed[id] && c.liftedAt[id].IsZero() && c.canWrite(id) {
			if err := c.liftOne(id); err != nil {
				return false, err
			}
		}
		if at, wasLifted := c.liftedAt[id]; wasLifted && c.session.Clock.Now().Sub(at) < heartbeat {
			mustWait = true
		}
	}
	return mustWait, nil
}

// liftOne records the cordon of a broker in the journal, and then lifts it.
func (c *cordonLifter) liftOne(id state.BrokerID) error {
	key := temporary.BrokerKey(id, state.CordonConfig)
	shown, err := c.session.ReadConfigs([]temporary.Key{key}, nil)
	if err != nil {
		return err
	}
	cordonedDirs := shown[key].Own
	if cordonedDirs == nil {
		return nil // The broker shows no cordon of its own, or did not respond.
	}
	// If an earlier attempt has recorded the cordon, keep that value. The broker may now show only what that attempt
	// has left cordoned.
	if _, isRecorded := c.session.Recorded.Lifted[id]; !isRecorded {
		if err := c.record(func(lifted map[state.BrokerID]string) { lifted[id] = *cordonedDirs }); err != nil {
			return err
		}
	}
	accepted, err := c.write(id, c.cordonWhileLifted(id))
	if accepted {
		c.liftedAt[id] = c.session.Clock.Now()
		c.report(event.CordonLifted, id, "Lifted the cordon of broker %d while leaders move")
	}
	return err
}

// cordonWhileLifted returns the value that cordoned.log.dirs has while the drain's cordon is lifted, or nil to delete
// the config. The cordon must already be recorded as lifted.
//
// Log dirs that somebody else has cordoned stay cordoned. For example, an operator has cordoned "/b", and the drain has
// extended that list to "/b,/a". The result is then "/b".
func (c *cordonLifter) cordonWhileLifted(id state.BrokerID) *string {
	beforeDrain := c.session.Recorded.Cordons[id] // This is "/b" in the example, and "" if no drain has extended a list.
	toRestore := c.session.Recorded.Lifted[id]    // This is "/b,/a" in the example.
	// If beforeDrain is "", this test is false, because no list starts with a comma.
	if drainExtendedList := strings.HasPrefix(toRestore, beforeDrain+","); drainExtendedList {
		return &beforeDrain
	}
	return nil
}

// restore restores the lifted cordons of live brokers, except the given ones. It forgets a cordon whose drain
// is no longer declared.
func (c *cordonLifter) restore(keepLifted map[state.BrokerID]bool) error {
	for _, id := range c.lifted() {
		if keepLifted[id] || !c.canWrite(id) {
			continue
		}
		if slices.Contains(c.declared, id) {
			accepted, err := c.write(id, new(c.session.Recorded.Lifted[id]))
			if err != nil {
				return err
			}
			if !accepted {
				continue // A call after c.retryAt tries again.
			}
			c.report(event.CordonRestored, id, "Restored the cordon of broker %d")
		}
		delete(c.liftedAt, id)
		if err := c.record(func(lifted map[state.BrokerID]string) { delete(lifted, id) }); err != nil {
			return err
		}
	}
	return nil
}

// restoreAll restores all lifted cordons, and returns an error if a live broker is left without its cordon.
func (c *cordonLifter) restoreAll() error {
	const tries, pause = 3, 200 * time.Millisecond
	for range tries {
		clear(c.retryAt)
		if err := c.restore(nil); err != nil {
			return err
		}
		if len(c.session.View.Live(c.lifted())) == 0 {
			return nil
		}
		_ = c.session.Sleep(pause) // The run is ending anyway.
	}
	return fmt.Errorf("the cordon of %s stays lifted until the next apply: %w", phrase.Brokers(c.lifted()), c.failure)
}

// lifted returns the brokers whose cordon the journal lists as lifted, by this run or by an earlier one.
func (c *cordonLifter) lifted() []state.BrokerID {
	return slices.Sorted(maps.Keys(c.session.Recorded.Lifted))
}

func (c *cordonLifter) canWrite(id state.BrokerID) bool {
	return c.session.View.Alive[id] && !c.session.Clock.Now().Before(c.retryAt[id])
}

// record changes the journal's list of lifted cordons.
func (c *cordonLifter) record(change func(lifted map[state.BrokerID]string)) error {
	lifted := map[state.BrokerID]string{}
	maps.Copy(lifted, c.session.Recorded.Lifted)
	change(lifted)
	return c.session.Record(journal.Record{Kind: journal.KindLifted, Lifted: lifted})
}

// write sets cordoned.log.dirs of a broker, or deletes it if the value is nil. There are three outcomes:
//   - Kafka accepts the write.
//   - The write fails, and can be tried again. err is nil, c.failure has the reason, and c.retryAt delays the next try.
//   - The run must stop, and err says why.
func (c *cordonLifter) write(id state.BrokerID, value *string) (accepted bool, err error) {
	alter := state.AlterConfigs{
		Resource: temporary.BrokerKey(id, state.CordonConfig).Resource(),
		Changes:  []state.ConfigChange{{Name: state.CordonConfig, Value: value}},
	}
	errs, err := c.session.WriteUnrecorded(1, func(ctx context.Context) ([]error, error) {
		return c.session.Cluster.AlterConfigs(ctx, []state.AlterConfigs{alter})
	})
	if err != nil {
		return false, err
	}
	if errs[0] != nil {
		c.failure = errs[0]
		c.retryAt[id] = c.session.Clock.Now().Add(heartbeat)
		return false, nil
	}
	return true, nil
}

// report emits an event about a broker. The format has one %d, for the broker's id.
func (c *cordonLifter) report(kind event.Kind, id state.BrokerID, format string) {
	c.session.Emit(event.Event{
		Kind:    kind,
		Address: plans.BrokerAddress(id),
		Brokers: []state.BrokerID{id},
		Message: fmt.Sprintf(format, id),
	})
}
