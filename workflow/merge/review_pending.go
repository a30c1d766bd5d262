package merge

import (
	"maps"
	"slices"

	"ballast/apply/journal"
	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// This file finds the records that a pull request deletes although its diff does not show that. For example:
//
//  1. An earlier merge lowers retention.ms, with consent.
//  2. An error, such as a failed policy or a broken folder, keeps that change pending.
//  3. The pull request corrects the error, so its merge applies the change. The pull request "releases" the loss.

// releasedLosses returns the losses that the pull request can release. It takes the result of outstandingLosses, and
// keeps each loss for which the pull request corrects a broken declaration or removes an obstacle.
func (r *reviewer) releasedLosses(pr *PullRequest, changes []*change, makePlan Planner) []*change {
	isShown := map[plans.Address]bool{} // The review already lists the losses of a changed consent.
	for _, c := range changes {
		if c.Field == plans.FieldConsent && r.lossOf(c) != "" {
			isShown[c.Address] = true
		}
	}
	outstanding := slices.DeleteFunc(r.outstandingLosses(pr), func(c *change) bool { return isShown[c.Address] })
	hasEarlierVersion := len(pr.Base) > 0
	if len(outstanding) == 0 || !hasEarlierVersion {
		return nil
	}
	scope := plans.Only(lists.Map(outstanding, func(c *change) plans.Address { return c.Address })...)
	removedObstacles := r.removedObstacles(makePlan, scope)
	// These topics have errors in the commit that the pull request is merged into, and none in the head.
	newlyReadable := lists.Filter(r.live.Topics, func(t state.Topic) bool {
		return !pr.Target.canReadTopic(t.Name) && pr.Head.canReadTopic(t.Name)
	})
	return lists.Filter(outstanding, func(c *change) bool {
		name := topicOf(c.Key)
		// An outstanding loss belongs to a topic or to the broker defaults, which any topic can inherit.
		isOfBrokerDefaults := name == ""
		isAffected := func(t state.Topic) bool { return isOfBrokerDefaults || name == t.Name }
		blocksChange := func(o obstacle) bool { return o.address == "" || o.address == c.Address } // "" is the whole plan.
		repairsDeclaration := slices.ContainsFunc(newlyReadable, isAffected)
		removesObstacle := slices.ContainsFunc(removedObstacles, blocksChange)
		return repairsDeclaration || removesObstacle
	})
}

// removedObstacles returns the obstacles in a scope that the base has, and the head does not.
func (r *reviewer) removedObstacles(makePlan Planner, scope plans.Scope) []obstacle {
	inBase := r.base.obstacles(makePlan, scope)
	if len(inBase) == 0 {
		return nil // There is no need to plan the head.
	}
	isInHead := lists.Set(r.head.obstacles(makePlan, scope))
	return lists.Filter(inBase, func(o obstacle) bool { return !isInHead[o] })
}

// obstacle is a reason why a merge leaves changes pending. Its address is "" if it concerns the whole plan.
type obstacle struct {
	address plans.Address
	why     string
}

// obstacles returns what keeps the declarations in a scope from being applied, in any order.
func (d *declarations) obstacles(makePlan Planner, scope plans.Scope) (found []obstacle) {
	p := makePlan(&d.Desired, scope)
	addMissingConsent := func(address plans.Address, needed config.Consent) {
		for key, value := range needed.Values {
			if !d.consentAt(address).Allows(key, value) {
				found = append(found, obstacle{address, key + " lacks consent"})
			}
		}
	}
	for _, c := range plans.ChangesWithoutConsent(p) {
		addMissingConsent(plans.TopicAddress(c.Topic), c.NeededConsent())
	}
	for _, c := range plans.ValueChangesWithoutConsent(p) {
		addMissingConsent(plans.EntityAddress(c.Entity), c.NeededConsent())
	}
	for _, problem := range p.Diagnostics {
		if problem.Severity == diag.SeverityError {
			found = append(found, obstacle{plans.Address(problem.Address), problem.Summary})
		}
	}
	return found
}

// outstandingLosses returns the losses that earlier merges have declared, and that are still to come according to the
// snapshot. It checks these keys, unless the pull request changes them:
//
//   - the consent of the broker defaults
//   - the consent of each topic that has one
//   - the existence of each live topic that is declared absent
//
// Each loss has the form of a change to the key's value in the head, so that the review can list it like the others.
func (r *reviewer) outstandingLosses(pr *PullRequest) (outstanding []*change) {
	keys := []plans.Key{consentKey(plans.Address(state.BrokerDefaults.Block))}
	for i := range r.head.Topics {
		if t := &r.head.Topics[i]; t.AllowDataLoss.Any || len(t.AllowDataLoss.Values) > 0 {
			keys = append(keys, consentKey(plans.TopicAddress(t.Name)))
		}
	}
	for _, t := range r.head.Absent {
		if r.live.Topic(t.Name) != nil {
			keys = append(keys, plans.TopicKey(t.Name, plans.FieldExists, ""))
		}
	}
	for _, key := range keys {
		c := &change{OpenChange: journal.OpenChange{Key: key}, target: r.head.value(key), oldVersion: pr.Target}
		isFromEarlierMerge := !differs(key, r.base, r.head)
		if isFromEarlierMerge && r.lossOf(c) != "" {
			outstanding = append(outstanding, c)
		}
	}
	return outstanding
}

// warnOfClients warns of the clients that a pending change affects by deleting records.
//
// The review's plan covers only the pull request's own changes, so it lacks these warnings. For each topic with a
// listed loss, warnOfClients takes the keys that can delete records and are outside of that plan's scope. It makes a
// second plan for those keys, and copies that plan's warnings about clients.
func (r *reviewer) warnOfClients(makePlan Planner) {
	var keys []plans.Key
	var addresses []plans.Address
	for _, k := range r.plan.Review.Keys {
		topic := r.live.Topic(topicOf(k.Key))
		if k.Loss == "" || topic == nil {
			continue
		}
		if k.Field == plans.FieldConfig {
			continue // The pull request itself changes this config, so the review's plan covers the loss.
		}
		outsideScope := slices.DeleteFunc(r.keysThatDelete(topic), r.plan.Scope.HasKey)
		keys = append(keys, outsideScope...)
		addresses = append(addresses, k.Address)
	}
	if len(keys) == 0 {
		return
	}
	for _, d := range makePlan(&r.head.Desired, plans.OnlyKeys(keys, addresses...)).Diagnostics {
		if d.Kind() == diag.Clients && d.Severity == diag.SeverityWarning {
			r.plan.Diagnostics = append(r.plan.Diagnostics, d)
		}
	}
}

// keysThatDelete returns the keys whose change can delete records of a live topic: its limits if the head has a topic
// block for it, and otherwise its existence.
func (r *reviewer) keysThatDelete(topic *state.Topic) []plans.Key {
	if r.head.Topic(topic.Name) == nil {
		return []plans.Key{plans.TopicKey(topic.Name, plans.FieldExists, "")}
	}
	limits := lists.Filter(slices.Sorted(maps.Keys(topic.Config)), plans.CanDeleteRecords)
	return lists.Map(limits, func(limit string) plans.Key { return plans.ConfigKey(topic.Name, limit) })
}
