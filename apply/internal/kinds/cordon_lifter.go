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
	// liftable lists the declared brokers whose cordon the plan allows to be lifted. See plans.Broker.LiftsCordon.
	liftable []state.BrokerID
	// liftedAt is when this run lifted each cordon.
	liftedAt map[state.BrokerID]time.Time
	// retryAt is when to write to each broker again after a write has failed.
	retryAt map[state.BrokerID]time.Time
	// failure is the error of the last write that failed.
	failure error
}

// heartbeat is the default of broker.heartbeat.interval.ms. The controller learns of a changed cordon from
// the broker's next heartbeat.
const heartbeat = 2 * time.Second

func newCordonLifter(s *session.Session, p *plans.Plan) *cordonLifter {
	c := &cordonLifter{session: s, liftedAt: map[state.BrokerID]time.Time{}, retryAt: map[state.BrokerID]time.Time{}}
	for _, b := range p.Brokers {
		if b.KeepsCordon {
			c.declared = append(c.declared, b.ID)
		}
		live := s.View.Broker(b.ID)
		isCordoned := live != nil && live.Cordoned
		planChangesCordon := b.Cordons != nil
		cordonComesLater := planChangesCordon && !isCordoned // The plan sets it, so there is nothing to lift yet.
		if b.KeepsCordon && b.LiftsCordon && !cordonComesLater {
			c.liftable = append(c.liftable, b.ID)
		}
	}
	return c
}

// lift lifts the cordons of the given brokers if the plan allows it. mustWait is true until the controller has had time
// to see the change. If a cordon stays in place, Kafka refuses the demotion, and the task reports that error.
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

func (c *cordonLifter) liftOne(id state.BrokerID) error {
	key := temporary.BrokerKey(id, state.CordonConfig)
	shown, err := c.session.ReadConfigs([]temporary.Key{key}, nil)
	if err != nil {
		return err
	}
	cordonedDirs := shown[key].Own
	if cordonedDirs == nil {
		return nil // The broker shows no cordon of its own, or did not answer.
	}
	if _, isRecorded := c.session.Recorded.Lifted[id]; !isRecorded {
		if err := c.record(func(lifted map[state.BrokerID]string) { lifted[id] = *cordonedDirs }); err != nil {
			return err
		}
	}
	// Lift only what the drain has added. If the drain has extended the list "/b" to "/b,/a", then "/b" stays
	// cordoned. If the drain has extended no list, stillCordoned stays nil, which deletes the config.
	beforeDrain, duringDrain := c.session.Recorded.Cordons[id], c.session.Recorded.Lifted[id]
	var stillCordoned *string
	if drainExtendedList := strings.HasPrefix(duringDrain, beforeDrain+","); drainExtendedList {
		stillCordoned = &beforeDrain
	}
	accepted, err := c.write(id, stillCordoned)
	if accepted {
		c.liftedAt[id] = c.session.Clock.Now()
		c.report(event.CordonLifted, id, "Lifted the cordon of broker %d while leaders move")
	}
	return err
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

// write sets cordoned.log.dirs of a broker, or deletes it if the value is nil. An error means that the run
// must stop.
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
	}
	return errs[0] == nil, nil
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
