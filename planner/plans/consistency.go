package plans

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"ballast/state"
)

// checkChanges returns an error if the changes of topics contradict themselves, which means that
// the plan was edited. Such a plan could pass one check and do something else. For example, a policy
// checks the number of partitions, but the steps follow from the assignments.
func checkChanges(changes []Change) error {
	seen := map[string]bool{}
	for i := range changes {
		c := &changes[i]
		if seen[c.Topic] {
			return fmt.Errorf("the plan was edited: it changes topic %q twice", c.Topic)
		}
		seen[c.Topic] = true
		if err := cmp.Or(c.checkAction(), c.checkAssignments(), c.checkLosses()); err != nil {
			return fmt.Errorf("the plan was edited: topic %q: %w", c.Topic, err)
		}
	}
	return nil
}

// checkAction checks that the action is known, and that a creation or deletion has its counts.
func (c *Change) checkAction() error {
	switch {
	case c.Action == Update:
		return nil
	case c.Action != Create && c.Action != Delete:
		return fmt.Errorf("%q is not an action", c.Action)
	case c.Partitions == nil, c.ReplicationFactor == nil:
		return errors.New("its numbers of partitions and replicas are missing")
	case c.Action == Create && c.Partitions.Before != 0:
		return errors.New("it is new, but already has partitions")
	}
	return nil
}

// checkAssignments checks that the assignments are sorted by partition, and that each is valid. It also checks that
// the new partitions match c.Partitions. If a topic grows from 3 to 5 partitions, they must be exactly 3 and 4.
func (c *Change) checkAssignments() error {
	if c.Hosted {
		return c.checkHostedChange()
	}
	// The new partitions must have the ids from nextNew up to, but not including, endOfNew. That range is empty if
	// the number of partitions does not change.
	var nextNew, endOfNew int
	if c.Partitions != nil {
		nextNew, endOfNew = c.Partitions.Before, c.Partitions.After
	}
	previous := int32(-1)
	for _, a := range c.Assignments {
		if a.Partition <= previous {
			return fmt.Errorf("partition %d is out of order", a.Partition)
		}
		previous = a.Partition
		if err := a.checkReplicaLists(); err != nil {
			return err
		}
		isNew := len(a.Before) == 0
		isUnexpectedNew := isNew && int(a.Partition) != nextNew
		isUnexpectedExisting := !isNew && c.Action != Update // Only an update can assign a partition that exists.
		if isUnexpectedNew || isUnexpectedExisting {
			return fmt.Errorf("partition %d does not match its number of partitions", a.Partition)
		}
		if isNew {
			nextNew++
		}
	}
	if c.Action != Delete && nextNew != endOfNew {
		return errors.New("its new partitions do not match its number of partitions")
	}
	return nil
}

// checkHostedChange checks a change in a cluster that places replicas itself. Such a change must have no assignments.
// If it creates or updates a topic and has a number of partitions, that number must rise.
func (c *Change) checkHostedChange() error {
	setsPartitionCount := c.Action != Delete && c.Partitions != nil
	failsToGrow := setsPartitionCount && c.Partitions.After <= c.Partitions.Before
	if len(c.Assignments) > 0 || failsToGrow {
		return errors.New("it does more than add partitions, but the cluster places its replicas")
	}
	return nil
}

// checkReplicaLists checks that After has replicas, and that the optional lists agree with Before and After:
//   - Interim only changes the leader before the move, so it must have the brokers of Before.
//   - FirstStage splits the move in two, so it must lie between Before and After.
//   - Origin cancels a running move whose target is Before. The new target, After, must have other brokers.
func (a *Assignment) checkReplicaLists() error {
	isNew := len(a.Before) == 0
	switch {
	case len(a.After) == 0:
		return fmt.Errorf("partition %d has no replicas", a.Partition)
	case a.Interim != nil && (isNew || !isReordering(a.Interim, a.Before)):
		return fmt.Errorf("the demotion of partition %d changes its replicas", a.Partition)
	case a.FirstStage != nil && !a.isPartWay(a.FirstStage):
		return fmt.Errorf("the first stage of partition %d is not a part of its move", a.Partition)
	case a.Origin != nil && (isNew || state.SameSet(a.Before, a.After)):
		return fmt.Errorf("partition %d cancels a move without replacing it", a.Partition)
	}
	return nil
}

// isReordering reports whether two lists have the same brokers, each equally often.
func isReordering(a, b []state.BrokerID) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}

// isPartWay reports whether a replica list results from some, but not all, of the assignment's copies. Each of these
// copies must replace one replica that the assignment removes. For [1 2 3] -> [1 4 5], the list can be [1 4 3].
func (a *Assignment) isPartWay(list []state.BrokerID) bool {
	added, dropped := state.Without(list, a.Before), state.Without(a.Before, list)
	hasNoRepeats := len(slices.Compact(slices.Sorted(slices.Values(list)))) == len(list)
	keepsFactor := hasNoRepeats && len(list) == len(a.Before)
	addsOnlyPlanned := state.CountWithout(added, a.After) == 0
	dropsOnlyPlanned := !state.Overlap(dropped, a.After)
	hasSomeCopies := len(added) > 0 && len(added) < a.Copies()
	return keepsFactor && addsOnlyPlanned && dropsOnlyPlanned && hasSomeCopies
}

// checkLosses checks that a config change has a description of lost records if and only if it loses
// records. The user reads that description, DataLoss, but the plan's digest does not cover it. Without this check,
// somebody could remove the description from a plan that still deletes records.
func (c *Change) checkLosses() error {
	for i := range c.Config {
		if k := &c.Config[i]; k.LosesData() != (k.DataLoss != "") {
			return fmt.Errorf("the loss by %s does not match its description", k.Name)
		}
	}
	return nil
}
