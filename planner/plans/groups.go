package plans

import (
	"cmp"
	"slices"
	"strings"

	"ballast/internal/lists"
	"ballast/state"
)

// This file orders the steps around a group's configs. In any other order, a share group can lose records without an
// error:
//  1. The dead-letter topic. Kafka drops the dead letters until it exists, and is enabled.
//  2. The configs.
//  3. The grants that let clients join. A share group takes its start when it first reads, and ignores a later one.
//     Also the deletion of the former dead-letter topic, or a config with which it takes no dead letters.

// GroupNotReady is the code of the error for a change that comes without what must precede it in that order.
const GroupNotReady = "group_not_ready"

// GroupsByTeam has the sorted names of some groups, by the team that owns them. The key "" is for no team.
type GroupsByTeam map[string][]string

func byTeam(changes []ValueChange) GroupsByTeam {
	groups := GroupsByTeam{}
	for _, c := range changes {
		groups[c.Team] = append(groups[c.Team], c.Name)
	}
	return groups
}

// JoinedBy returns those of the groups whose configs must precede the change's grants, because it lets a client join
// them. Only groups of the same owner count, so that no team holds up another. Without AwaitsGroups, the grants of a
// group's administrator do not count either, because ballast itself may need them to set the configs.
func (groups GroupsByTeam) JoinedBy(c *AccessChange) []string {
	names := groups[c.Team]
	isAdministered := lists.Set(c.AdministeredGroups(names))
	return lists.Filter(coveredGroups(names, c.Grants, state.OpRead, state.OpAll), func(name string) bool {
		return c.AwaitsGroups || !isAdministered[name]
	})
}

// AdministeredGroups returns those of the sorted groups whose configs the grants let the principal read or set.
func (c *AccessChange) AdministeredGroups(names []string) []string {
	return coveredGroups(names, c.Grants, state.OpDescribeConfigs, state.OpAlterConfigs, state.OpAll)
}

// coveredGroups returns those of the sorted names on which an ACL allows one of the operations. A name can be repeated.
func coveredGroups(names []string, acls []state.ACL, operations ...state.Operation) (covered []string) {
	for _, acl := range acls {
		if acl.Deny || acl.Kind != state.OnGroup || !slices.Contains(operations, acl.Operation) {
			continue
		}
		start, _ := acl.Prefix()
		covered = append(covered, lists.SortedRun(names, func(name string) int {
			if acl.Covers(state.Resource{Kind: state.OnGroup, Name: name}) {
				return 0
			}
			return strings.Compare(name, start)
		})...)
	}
	return covered
}

// DeadLetterTopics returns the dead-letter topics before and after a change that edits that config. "" stands for none.
func (c *ValueChange) DeadLetterTopics() (before, after string) {
	for _, v := range c.Values {
		if v.Name == state.DeadLetterConfig {
			return *cmp.Or(v.Before, new("")), *cmp.Or(v.After, new(""))
		}
	}
	return "", ""
}

func leftTopics(groups []ValueChange) map[string]bool {
	return lists.Set(lists.Map(groups, func(g ValueChange) string { return g.LeftTopic }))
}

// splitRetirements separates the updates that can end the dead letters of a topic which one of the groups leaves.
func splitRetirements(updates []*Change, groups []ValueChange) (retirements, others []*Change) {
	isLeft := leftTopics(groups)
	for _, c := range updates {
		enabled := c.Changed(state.TakesDeadLettersConfig)
		canEnd := enabled == nil && c.Changed(state.CleanupPolicy) != nil ||
			enabled != nil && *cmp.Or(enabled.After, new("")) != "true"
		if isLeft[c.Topic] && canEnd {
			retirements = append(retirements, c)
		} else {
			others = append(others, c)
		}
	}
	return retirements, others
}

// join is a grant, still without an id, that needs the configs of some groups.
type join struct {
	Step
	groups []string
}

// addGroups adds the steps of the groups' configs, and the grants and deletions that need them. It returns the
// steps by which groups leave each dead-letter topic.
func (o *stepBuilder) addGroups(groups []ValueChange, joins []join, deletions []Step) map[string][]int {
	enablers, permissions := o.stepsBeforeGroups(lists.Map(groups, func(g ValueChange) string { return g.Name }))
	ids, leavers := map[string]int{}, map[string][]int{}
	for i := range groups {
		g := &groups[i]
		s := g.step()
		_, topic := g.DeadLetterTopics()
		s.need(enablers[topic])
		ids[g.Name] = o.add(s, permissions[g.Name]...)
		leavers[g.LeftTopic] = append(leavers[g.LeftTopic], ids[g.Name])
	}
	for _, j := range joins {
		j.Needs = append(j.Needs, lists.Map(lists.SortedUnique(j.groups), func(name string) int { return ids[name] })...)
		o.isJoin[o.add(j.Step)] = true
	}
	for _, s := range deletions {
		s.Needs = leavers[s.Topic]
		o.add(s)
	}
	return leavers
}

// stepsBeforeGroups returns the id of the step that creates or enables each dead-letter topic. For each of the sorted
// groups, it also returns the grants that may be what lets ballast set its configs.
func (o *stepBuilder) stepsBeforeGroups(groups []string) (enablers map[string]int, permissions map[string][]int) {
	enablers, permissions = map[string]int{}, map[string][]int{}
	for i := range o.steps {
		s := &o.steps[i]
		if s.Kind == CreateTopic || s.Changed(state.TakesDeadLettersConfig) != nil {
			enablers[s.Topic] = s.ID
		}
		for _, name := range coveredGroups(groups, s.ACLs, state.OpAlterConfigs, state.OpAll) {
			permissions[name] = append(permissions[name], s.ID)
		}
	}
	return enablers, permissions
}

// withoutOthersJoins returns the steps that the revocations of a change can need. A grant that waits for a group of
// another owner is not among them, unless it replaces one of the revoked ACLs.
func (o *stepBuilder) withoutOthersJoins(steps []Step, c *AccessChange) []Step {
	if len(o.isJoin) == 0 {
		return steps
	}
	replaces := func(granted state.ACL) bool { return slices.ContainsFunc(c.Revocations, granted.Overlaps) }
	return lists.Filter(steps, func(s Step) bool {
		grantee, _ := s.Address.Grantee()
		return !o.isJoin[s.ID] || grantee.Team == c.Team || slices.ContainsFunc(s.ACLs, replaces)
	})
}
