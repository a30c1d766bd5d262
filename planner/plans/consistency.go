package plans

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"ballast/state"
)

// checkChanges returns an error if the changes of topics contradict themselves, which means that
// the plan was edited. Such a plan could pass one check and do something else. For example, -resume
// compares the number of partitions with the configuration, but the steps follow from the
// assignments.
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

// checkAssignments checks that the assignments are sorted by partition. It also checks that the assignments
// of new partitions match the counts in c.Partitions.
func (c *Change) checkAssignments() error {
	// c.Partitions is nil if the number does not change. Counting that as 0 -> 0 makes any new partition an error.
	count := cmp.Or(c.Partitions, &BeforeAfter{})
	if c.Hosted {
		failsToGrow := c.Action != Delete && c.Partitions != nil && count.After <= count.Before
		// A hosted cluster places the replicas itself. So a plan can raise the number of partitions, but assign none.
		if len(c.Assignments) > 0 || failsToGrow {
			return errors.New("it does more than add partitions, but the cluster places its replicas")
		}
		return nil
	}
	previous := int32(-1)
	nextNewPartition := count.Before
	for _, a := range c.Assignments {
		isNew := len(a.Before) == 0
		demotesLeaderFirst, cancelsRunningMove := a.Interim != nil, a.Origin != nil
		isUnexpectedNew := isNew && int(a.Partition) != nextNewPartition
		isUnexpectedExisting := !isNew && c.Action != Update // Only an update can assign a partition that exists.
		switch {
		case a.Partition <= previous:
			return fmt.Errorf("partition %d is out of order", a.Partition)
		case len(a.After) == 0:
			return fmt.Errorf("partition %d has no replicas", a.Partition)
		case demotesLeaderFirst && (isNew || !isReordering(a.Interim, a.Before)):
			return fmt.Errorf("the demotion of partition %d changes its replicas", a.Partition)
		case a.FirstStage != nil && !a.isPartWay(a.FirstStage):
			return fmt.Errorf("the first stage of partition %d is not a part of its move", a.Partition)
		case cancelsRunningMove && (isNew || state.SameSet(a.Before, a.After)):
			return fmt.Errorf("partition %d cancels a move without replacing it", a.Partition)
		case isUnexpectedNew, isUnexpectedExisting:
			return fmt.Errorf("partition %d does not match its number of partitions", a.Partition)
		}
		if isNew {
			nextNewPartition++
		}
		previous = a.Partition
	}
	if c.Action != Delete && nextNewPartition != count.After {
		return errors.New("its new partitions do not match its number of partitions")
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
// records. People read the description in DataLoss, but LosesData, consent and the digest use Loss.
func (c *Change) checkLosses() error {
	for i := range c.Config {
		if k := &c.Config[i]; k.LosesData() != (k.DataLoss != "") {
			return fmt.Errorf("the loss by %s does not match its description", k.Name)
		}
	}
	return nil
}
