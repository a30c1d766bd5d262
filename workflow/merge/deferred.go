package merge

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/dustin/go-humanize/english"

	"ballast/apply/journal"
	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner"
	"ballast/planner/plans"
	"ballast/state"
)

// This file keeps a dependent rule out of a job's plan while its moves cannot start. The rule stays pending, and no
// job fails for that wait. `ballast drift` fails instead, if the wait does not end by itself.

// deferral says why the moves of a dependent rule wait. The zero value means that they do not.
type deferral struct {
	until  awaited
	reason string
}

// awaited is what ends a deferral.
type awaited int

const (
	endOfPause awaited = iota + 1
	endOfCopies
	returnOfBroker
	editOfFiles
)

// maxWaitForBroker is the age from which a rule that waits for a broker counts as drift.
const maxWaitForBroker = 24 * time.Hour

// behind returns the deferral of the rules that wait for a drain or a repair.
func behind(key plans.Key) deferral {
	work := map[plans.Field]string{plans.FieldDrain: "drain", plans.FieldDead: "repair"}[key.Field]
	reason := fmt.Sprintf("the %s of %s comes first, and a later job makes these moves", work, key.Address.Describe())
	return deferral{endOfCopies, reason}
}

func (c *change) isDeferred() bool { return c.until != 0 }

// postpone defers a dependent rule.
func (c *change) postpone(why deferral) {
	c.wait(why.reason)
	c.until, c.BlamesPause, c.AwaitsRepair = why.until, why.until == endOfPause, why.until == endOfCopies
	c.Copying = c.Copying || c.Field == plans.FieldReplicas // So `ballast cancel` also ends copies that have not begun.
}

// needsPerson reports whether the wait of a deferred rule counts as drift.
func (c *change) needsPerson(now time.Time) bool {
	return c.until == editOfFiles || (c.until == returnOfBroker && now.Sub(c.Opened) >= maxWaitForBroker)
}

// deferDependentRules makes the dependent rules wait that cannot start yet, and returns the other pending changes. In a
// plan, those rules would also shape the replica lists of the other changes:
//   - In a pause, they would give leaders back to a broker that somebody has demoted from another checkout.
//   - The moves of a drain or a repair would carry their copies, and so end later.
func (m *Merge) deferDependentRules(pending []*change, base, head *declarations, makePlan Planner) []*change {
	rules := lists.Filter(pending, (*change).isDependent)
	if len(rules) == 0 {
		return pending
	}
	if m.IsPaused {
		isUrgent := func(c *change) bool { return c.isFromThisRun && c.emptiesBroker() }
		isExcused := editsOfBrokers(base.Brokers, head.Brokers).demotes || slices.ContainsFunc(pending, isUrgent)
		for _, c := range rules {
			c.postpone(deferral{endOfPause, "copies and balancing are paused"})
			c.isExcused = isExcused // Any other job fails for what a pause keeps it from doing.
		}
	} else if first, exists := m.workThatComesFirst(pending, base, head, makePlan); exists {
		for _, c := range rules {
			c.postpone(behind(first))
		}
	} else {
		isOfWholeTopic := func(c *change) bool { return len(c.Closed) == 0 && !isOfMissingTopic(c.Key, m.Live) }
		m.deferUnready(lists.Filter(rules, isOfWholeTopic), pending, head, makePlan)
	}
	return lists.Filter(pending, func(c *change) bool { return !c.isDeferred() })
}

// workThatComesFirst returns a drain or a repair that has copies to make. A cancelled drain counts until a job has
// applied its revert, because the rules would restart some of its copies.
func (m *Merge) workThatComesFirst(
	pending []*change, base, head *declarations, makePlan Planner,
) (key plans.Key, exists bool) {
	for _, open := range m.Cursor.Open {
		id, _ := open.Address.Broker()
		isCancelledDrain := open.Field == plans.FieldDrain && open.Cause == journal.CauseCancelled
		if isCancelledDrain && base.value(open.Key).explicit == on && hasReplicasOn(m.Live, id) {
			return open.Key, true
		}
	}
	for _, c := range pending {
		if c.emptiesBroker() && m.hasCopies(makePlan(&head.Desired, plans.OnlyKeys([]plans.Key{c.Key}))) {
			return c.Key, true
		}
	}
	return key, false
}

// hasReplicasOn reports whether a broker has a replica, even one that a move in flight will remove.
func hasReplicasOn(live *state.Snapshot, id state.BrokerID) bool {
	namesBroker := func(p state.Partition) bool { return slices.Contains(p.Replicas, id) }
	return slices.ContainsFunc(live.Topics, func(t state.Topic) bool {
		return slices.ContainsFunc(t.Partitions, namesBroker)
	})
}

// hasCopies reports whether the plan of a drain or a repair has copies that can start or are running. Such work can
// stay pending without any, for example because of an offline partition.
func (m *Merge) hasCopies(p *plans.Plan) bool {
	isCopying := func(move plans.InFlight) bool {
		live := m.Live.Partition(state.TopicPartition{Topic: move.Topic, Partition: move.Partition})
		return p.Scope.Has(move.Cause) && live.Leader != state.NoLeader
	}
	return !p.Errored && (p.Summary.ReplicasAdded+len(p.LogDirMoves) > 0 || slices.ContainsFunc(p.InFlight, isCopying))
}

// deferUnready plans the rules together with the new changes. It defers a rule if the topic cannot meet it without a
// stopped broker, or if its moves give the plan an error.
func (m *Merge) deferUnready(rules, pending []*change, head *declarations, makePlan Planner) {
	if len(rules) == 0 {
		return
	}
	d := desiredFor(pending, &head.Desired)
	p := makePlan(d, scopeWithRules(pending, keysOf(rules)))
	staysUnmet := lists.Set(rulesWithWork(keysOf(rules), pending, head, planner.After(d, m.Live, p)))
	errs, stopped := errorsOfRules(p), stoppedBrokers(m.Live, d)
	for _, c := range rules {
		kept := keptByCopies(p.ChangeOf(topicOf(c.Key)), stopped)
		switch why := cmp.Or(errs[c.Address], errs[""]); {
		case !head.versions.latest().canReadTopic(topicOf(c.Key)):
			c.postpone(deferral{editOfFiles, "the files of " + c.Address.Describe() + " have errors"})
		case len(kept) > 0:
			c.postpone(deferral{returnOfBroker, describeStopped(kept)})
		case staysUnmet[c.Key] && len(stopped) > 0:
			c.postpone(deferral{returnOfBroker, describeStopped(stopped)})
		case why != "":
			c.postpone(deferral{editOfFiles, why})
		default:
			c.willBeMet = !staysUnmet[c.Key]
		}
	}
}

// keptByCopies returns those of the brokers that keep a replica of a partition which a change copies. Such a move
// starts only once that replica is in sync. The change can be nil.
func keptByCopies(c *plans.Change, brokers []state.BrokerID) []state.BrokerID {
	return lists.Filter(brokers, func(id state.BrokerID) bool {
		keepsBroker := func(a plans.Assignment) bool { return a.Copies() > 0 && slices.Contains(a.After, id) }
		return c != nil && slices.ContainsFunc(c.Assignments, keepsBroker)
	})
}

// errorsOfRules says for each topic why a plan cannot move it. The address "" stands for all topics.
func errorsOfRules(p *plans.Plan) map[plans.Address]string {
	errs := map[plans.Address]string{}
	for _, d := range slices.Backward(lists.Filter(p.Diagnostics, diag.IsError)) {
		if !IsIsolated(d) {
			d.Address = "" // Any of the rules can be the cause.
		}
		errs[addressOf(d)] = "its moves cannot start. " + reasonOf(d)
		if d.Code == "policy" {
			errs[addressOf(d)] += ". Change that policy, or the topic's rules"
		}
	}
	return errs
}

// stoppedBrokers returns the brokers that are down, and that d still counts on.
func stoppedBrokers(live *state.Snapshot, d *config.Desired) (stopped []state.BrokerID) {
	for _, b := range live.Brokers {
		if !b.Alive && mayReturn(b, d) && (!d.DeclaredBroker(b.ID).Drain || hasReplicasOn(live, b.ID)) {
			stopped = append(stopped, b.ID)
		}
	}
	return stopped
}

func describeStopped(ids []state.BrokerID) string {
	is, it := english.PluralWord(len(ids), "is", "are"), english.PluralWord(len(ids), "it", "them")
	return fmt.Sprintf("its moves wait, because %s %s down. Start %s, or declare %s dead",
		phrase.NounAndList("broker", "%d", ids), is, it, it)
}
