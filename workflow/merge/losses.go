package merge

import (
	"slices"

	"ballast/config/topicconfig"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// This file keeps a merge from deleting records that its review could not show. A review sees only git and an
// older snapshot. So consent, such as allow_data_loss, is not enough to delete records. The live value must also
// be the value that git declared before the change, and the topic must have no errors in the head.
//
// A limit is a setting that can delete records, such as retention.ms.

// setsLimit reports whether the change sets a topic config or a broker default that can delete records.
func (c *change) setsLimit() bool {
	if isKnownValue(c.Key) {
		topicConfig := entityOf(c.Key).Kind().Key(c.Item).Topic // For log.retention.ms, this is retention.ms.
		return plans.CanDeleteRecords(topicConfig)
	}
	return c.Field == plans.FieldConfig && plans.CanDeleteRecords(c.Item)
}

// wouldDeleteRecords reports whether writing only this change to the live cluster would delete records. It reports
// false if the live value was not read.
func (c *change) wouldDeleteRecords(live *state.Snapshot) bool {
	if !c.setsLimit() {
		return false
	}
	if isBrokerDefault := c.Field == plans.FieldValue; isBrokerDefault {
		_, isRead := live.ValuesOf(entityOf(c.Key))
		return isRead && len(inheritedEdits([]*change{c}, live)[0].Losses) > 0
	}
	t := live.Topic(topicOf(c.Key))
	if t == nil || t.Config == nil {
		return false
	}
	transition := plans.NewConfigTransition(t, []plans.ConfigChange{c.configChange()}, state.NewInheritance(live))
	return transition.Loss(c.Item).String() != ""
}

// writtenLimits returns the changes that are about to be written and for which setsLimit is true, grouped by address.
func writtenLimits(changes []*change) [][]*change {
	written := lists.Filter(changes, func(c *change) bool { return c.verdict == writes && c.setsLimit() })
	return lists.GroupBy(written, func(c *change) plans.Address { return c.Address })
}

// refuseUnexpectedLosses marks a change as a conflict if it would delete records, and the cluster is not as git
// describes it. For a topic config, there are three cases:
//   - Git declares the topic or the config for the first time, but the topic already exists.
//   - The topic inherits the old or the new value, and the cluster's default differs from the declared default.
//   - The change removes the topic's override, and somebody has set the cluster's default by hand.
func refuseUnexpectedLosses(changes []*change, base, head *declarations, live *state.Snapshot) {
	changesExistence := map[plans.Address]bool{}
	for _, c := range changes {
		if c.Field == plans.FieldExists {
			changesExistence[c.Address] = true
		}
	}
	inheritance := state.NewInheritance(live)
	for _, limits := range writtenLimits(changes) {
		if areBrokerDefaults := limits[0].Field == plans.FieldValue; areBrokerDefaults {
			refuseUnexpectedDefaults(limits, live)
			continue
		}
		t := live.Topic(topicOf(limits[0].Key))
		if t == nil { // The topic does not exist yet, so it has no records.
			continue
		}
		transition := plans.NewConfigTransition(t, lists.Map(limits, (*change).configChange), inheritance)
		for _, c := range limits {
			loss := transition.Loss(c.Item).String()
			override := plans.Override(t, c.Item)
			if loss == "" {
				continue
			}
			isReset := c.target.own == plans.Absent
			dependsOnDefault := override == plans.Absent || isReset // The topic inherits either the old or the new value.
			isFirstDeclaration := !c.before.isDeclared()
			// Example: merge 1 adds a topic with a retention of 7 days, and stays pending. Merge 2 sets 1 day. If the live
			// topic does not have 7 days, it differs from what merge 1 would have created.
			differsFromPendingTopic := changesExistence[c.Address] && !c.Same(override, c.before.own)
			switch {
			case isFirstDeclaration, differsFromPendingTopic:
				c.refuseLoss("the topic already exists, and the config is "+c.showLive(override), loss)
			case dependsOnDefault && hasDefaultDrifted(c.Item, base, head, live):
				c.refuseLoss("its default is not as broker_defaults declares", loss)
			case isReset && isDefaultSetByHand(c.Item, head, inheritance):
				c.refuseLoss("the cluster has a default that broker_defaults does not declare", loss)
			}
		}
	}
}

// refuseUnexpectedDefaults is refuseUnexpectedLosses for the changes of the broker defaults. It refuses a change
// that would delete records by overwriting a live default that git did not declare before.
func refuseUnexpectedDefaults(limits []*change, live *state.Snapshot) {
	for i, edit := range inheritedEdits(limits, live) {
		c := limits[i]
		overwritesUndeclared := edit.Before != nil && !c.before.isDeclared()
		if overwritesUndeclared && len(edit.Losses) > 0 {
			c.refuseLoss("it is "+c.showLive(plans.SetTo(*edit.Before))+", which no commit declares", edit.LossWords())
		}
	}
}

// refuseLoss marks a change as a conflict because it would delete records. The argument found describes the live value.
func (c *change) refuseLoss(found, loss string) {
	c.isUnexpectedLoss = true
	c.refuse(found + ". The new value would delete " + loss)
}

// hasDefaultDrifted reports whether the base declares the default of a topic config, and the cluster's default
// matches neither the base nor the head.
func hasDefaultDrifted(name string, base, head *declarations, live *state.Snapshot) bool {
	key := defaultKey(name)
	now := key.Read(live)
	if now.IsUnknown() || !base.value(key).isDeclared() {
		return false
	}
	return !key.Same(now.Value, base.value(key).own) && !key.Same(now.Value, head.value(key).own)
}

// defaultKey returns the key of the broker default that a topic config inherits.
func defaultKey(name string) plans.Key {
	info, _ := topicconfig.KnownKey(name)
	return plans.ValueKey(state.Entity{Block: state.BrokerDefaults.Block}, info.Broker)
}

// isDefaultSetByHand reports whether somebody has set the cluster's default of a topic config by hand. That
// default may have changed since the review, so a reset could delete more records than the review showed.
func isDefaultSetByHand(name string, head *declarations, inheritance *state.Inheritance) bool {
	inherited, _ := inheritance.Inherited(name)
	// On a hosted cluster, the service sets the defaults.
	isSetByOperator := inherited.Source == state.SourceCluster && !head.Cluster.Hosted
	return isSetByOperator && !head.value(defaultKey(name)).isDeclared()
}

// inheritorHasErrors is the Reason of the changes that deferUnreadableLosses makes wait.
const inheritorHasErrors = "it deletes records of a topic whose declaration, or the folder of its team, has errors"

// deferUnreadableLosses makes the broker defaults wait if they would delete records of a topic whose
// declaration has errors in the head. That declaration could override the default.
func deferUnreadableLosses(changes []*change, head *Version, live *state.Snapshot) {
	isUnreadable := func(lost plans.InheritedLoss) bool {
		return slices.ContainsFunc(lost.Topics, func(name string) bool { return !head.canReadTopic(name) })
	}
	mustWait := func(edit plans.ValueEdit) bool { return slices.ContainsFunc(edit.Losses, isUnreadable) }
	for _, limits := range writtenLimits(changes) {
		areBrokerDefaults := limits[0].Field == plans.FieldValue
		if !areBrokerDefaults || !slices.ContainsFunc(inheritedEdits(limits, live), mustWait) {
			continue
		}
		for _, c := range limits { // All of them wait, because the effect of one limit can depend on another.
			c.wait(inheritorHasErrors)
		}
	}
}

// configChange returns the override that the change of a topic's config writes or removes.
func (c *change) configChange() plans.ConfigChange {
	if after := c.target.own.Text(); after != nil {
		return plans.ConfigChange{Name: c.Item, After: after, AfterSource: state.SourceTopic}
	}
	return plans.ConfigChange{Name: c.Item, AfterSource: state.SourceDefault}
}

// inheritedEdits returns an edit for each change of one block of defaults, with the records that live topics lose.
func inheritedEdits(changes []*change, live *state.Snapshot) []plans.ValueEdit {
	all := plans.ValueChange{Entity: entityOf(changes[0].Key)}
	values, _ := live.ValuesOf(all.Entity)
	for _, c := range changes {
		step := plans.StepConfig{Name: c.Item, Before: plans.ValueIn(values, c.Item), After: c.target.own.Text()}
		all.Values = append(all.Values, plans.ValueEdit{StepConfig: step})
	}
	all.FindInheritingTopics(live, nil)
	return all.Values
}
