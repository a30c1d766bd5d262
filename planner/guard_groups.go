package planner

import (
	"fmt"
	"maps"
	"slices"

	"github.com/dustin/go-humanize/english"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// plans.Order puts the steps around a group's configs in a safe order. That is not enough, because a job applies what
// it can, and a target selects a part. These guards hold back the changes that come without what must precede them.

// unreadyDeadLetterTopics holds back a group whose new dead-letter topic the files have yet to create or enable.
func unreadyDeadLetterTopics(cluster *clusterModel, p *plans.Plan, after *state.Snapshot) (holds []plans.Hold) {
	d := cluster.fullConfig
	for _, c := range p.Values {
		_, name := c.DeadLetterTopics()
		if name == "" || after == nil {
			continue
		}
		block, t := d.Topic(name), after.Topic(name)
		hasErrors := slices.Contains(d.Broken, name) || block == nil && d.IsOfBrokenTeam(name)
		mayBeEnabled := hasErrors || block != nil && block.Config[state.TakesDeadLettersConfig] == "true"
		if isUnready := block != nil && t == nil || mayBeEnabled && !t.TakesDeadLetters(); !isUnready {
			continue
		}
		h := plans.Hold{Until: plans.UntilEdit, Why: whyHeld(plans.EntityAddress(c.Entity), plans.GroupNotReady, c.Source,
			fmt.Sprintf("The dead-letter topic %q of %s is not ready", name, c.Entity.Describe()),
			"Kafka would drop the records that the group rejects. Apply the topic's block first, or in the same run.")}
		if key := plans.ConfigKey(name, state.TakesDeadLettersConfig); !hasErrors && !p.Scope.HasKey(key) {
			if t == nil {
				key = plans.Key{Address: key.Address}
			}
			h.Until, h.Why.Remedies = plans.UntilOperator, toApplyFirst(p, key.Target())
		}
		for _, v := range c.Values {
			h.Add(plans.ValueKey(c.Entity, v.Name), h.Why.Summary)
		}
		holds = append(holds, h)
	}
	return holds
}

// declaredGroups returns the group blocks, or none if the groups' configs are unknown, as in an old snapshot file.
func declaredGroups(d *config.Desired, after *state.Snapshot) []config.ValueBlock {
	if after == nil || after.Values[state.GroupConfigs.Block] == nil {
		return nil
	}
	return lists.Filter(d.Values, config.ValueBlock.IsGroup)
}

// retiredDeadLetterTopics holds back the changes that delete, disable or compact a topic which a group of the same
// owner has yet to leave. If a group is unreadable, that can be any topic that takes dead letters.
func retiredDeadLetterTopics(cluster *clusterModel, p *plans.Plan, after *state.Snapshot) (holds []plans.Hold) {
	d, before := cluster.fullConfig, cluster.snapshot
	groups := declaredGroups(d, after)
	if len(groups) == 0 || after.Values[state.GroupConfigs.Block].NotOffered {
		return nil
	}
	retires := func(c plans.Change) bool {
		return c.Action == plans.Delete ||
			before.Topic(c.Topic).KeepsDeadLetters() && !after.Topic(c.Topic).KeepsDeadLetters()
	}
	for _, c := range lists.Filter(p.Changes, retires) {
		i := slices.IndexFunc(groups, func(b config.ValueBlock) bool {
			live, isKnown := after.ValuesOf(b.Entity)
			mayUse := live[state.DeadLetterConfig] == c.Topic || !isKnown && before.Topic(c.Topic).TakesDeadLetters()
			return mayUse && b.Values[state.DeadLetterConfig] != c.Topic && d.TeamOf(c.Topic) == d.TeamOfEntity(b.Entity)
		})
		if i < 0 {
			continue
		}
		b := &groups[i]
		h := holdForGroup(b, p, after, whyHeld(plans.TopicAddress(c.Topic), plans.GroupNotReady, b.Source,
			fmt.Sprintf("Topic %q can still get the dead letters of %s", c.Topic, b.Describe()), "Kafka would drop them."))
		if c.Action == plans.Delete {
			h.Add(plans.TopicKey(c.Topic, plans.FieldExists, ""), h.Why.Summary)
		}
		for _, k := range c.Config {
			if k.Name == state.TakesDeadLettersConfig || decidesRetention(k.Name) {
				h.Add(plans.ConfigKey(c.Topic, k.Name), h.Why.Summary)
			}
		}
		holds = append(holds, h)
	}
	return holds
}

// prematureGrants holds back a principal's new access, if it could join a group before that has its configs. The
// access that this replaces stays, because the client needs it until then.
func prematureGrants(cluster *clusterModel, p *plans.Plan, after *state.Snapshot) (holds []plans.Hold) {
	d, unready := cluster.fullConfig, plans.GroupsByTeam{}
	for _, b := range declaredGroups(d, after) {
		if len(p.Access) > 0 && !b.IsOutdated && lacksConfigs(&b, after) {
			team := d.TeamOfEntity(b.Entity)
			unready[team] = append(unready[team], b.Name)
		}
	}
	joining := lists.Filter(p.Access, func(c plans.AccessChange) bool { return len(unready.JoinedBy(&c)) > 0 })
	// losers has the changes that take access to a resource away. A job decides that order itself.
	losers := map[state.Resource][]*plans.AccessChange{}
	for i, c := range p.Access {
		for _, acl := range c.Revocations {
			if len(joining) > 0 && !p.Scope.IsMerge {
				losers[acl.Resource] = append(losers[acl.Resource], &p.Access[i])
			}
		}
	}
	isAdded := map[*plans.AccessChange]bool{}
	firstGroup := func(c plans.AccessChange) string { return unready.JoinedBy(&c)[0] }
	for _, changes := range lists.GroupBy(joining, firstGroup) {
		b := d.ValueBlock(state.GroupEntity(firstGroup(changes[0])))
		principals := lists.Map(changes, func(c plans.AccessChange) string { return c.Principal })
		summary := fmt.Sprintf("%s %s could join %s before the group has its configs",
			english.PluralWord(len(changes), "Principal", ""), phrase.Few("%q", principals), b.Describe())
		h := holdForGroup(b, p, after, whyHeld(plans.AccessAddress(changes[0].Grantee), plans.GroupNotReady,
			changes[0].Source, summary, "The group could then miss records."))
		h.Why.Detail += " Or remove the group's block."
		for _, c := range changes {
			waiting := slices.Concat(c.Grants, c.Revocations)
			for _, acl := range c.Grants { // The principal can be the successor of another one.
				for _, old := range losers[acl.Resource] {
					if !isAdded[old] {
						isAdded[old], waiting = true, append(waiting, old.Revocations...)
					}
				}
				delete(losers, acl.Resource)
			}
			allowed, _ := plans.SplitDenials(waiting)
			for _, acl := range allowed {
				h.Add(plans.ACLKey(acl), "it waits for the configs of "+b.Describe())
			}
		}
		holds = append(holds, h)
	}
	return holds
}

// lacksConfigs reports whether a new member must wait for a group's block. A value that somebody has changed by hand
// matters only if it decides which records the group gets or keeps.
func lacksConfigs(b *config.ValueBlock, s *state.Snapshot) bool {
	live, _ := s.ValuesOf(b.Entity)
	differs := func(key string) bool {
		return !config.SameValue(b.Kind().Key(key), plans.ValueIn(live, key), plans.ValueIn(b.Values, key))
	}
	decidesRecords := []string{state.ShareStartConfig, state.ShareIsolationConfig, state.DeadLetterConfig}
	isLacking := func(key string) bool { return live[key] == "" || slices.Contains(decidesRecords, key) && differs(key) }
	return slices.ContainsFunc(b.Due, differs) || slices.ContainsFunc(slices.Collect(maps.Keys(b.Values)), isLacking)
}

// holdForGroup returns a hold, still without keys, that waits for a group's block. It adds to why what ends the wait.
func holdForGroup(b *config.ValueBlock, p *plans.Plan, s *state.Snapshot, why diag.Diagnostic) plans.Hold {
	h, address := plans.Hold{Until: plans.UntilEdit, Why: why}, plans.EntityAddress(b.Entity)
	switch set := s.ValueSetOf(b.Entity); {
	case set.NotOffered:
		h.Why.Detail += " The cluster needs Kafka " + b.Kind().Since + " for them."
	case !set.IsKnown():
		h.Until = plans.UntilLater
		h.Why.Detail += " This waits until ballast can read the group's configs (" + set.Unreadable + ")."
	case b.IsOutdated || p.Scope.HasAll(address):
		h.Why.Detail += " This waits until the group's block is applied. If that has errors, correct them."
	default:
		h.Until, h.Why.Remedies = plans.UntilOperator, toApplyFirst(p, address.Target())
		h.Why.Detail += " This waits until the group's block is applied."
	}
	return h
}
