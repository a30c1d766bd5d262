package drift

import (
	"slices"
	"strings"
	"sync"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/state"
)

// This file finds the unmanaged ACLs that let somebody use a managed topic. A declared topic is managed if some block
// grants access to it, by its name or a prefix. Otherwise its ACLs are another tool's business.

// openings says which managed topics an ACL opens.
type openings struct {
	// managed returns the managed topics, sorted by name. A report without unmanaged ACLs never needs them.
	managed func() []managedTopic
	// isAdmin marks the principals with power over the cluster. They may be brokers, and have their own metric.
	isAdmin map[string]bool
	// isPartial is true if at least half of the topics lack a block. A grant on all topics can then be meant for those.
	isPartial bool
}

func newOpenings(d *config.Desired, s *state.Snapshot) openings {
	powers := lists.Filter(s.ACLs(), func(acl state.ACL) bool { return powerOf(acl) != "" })
	declared, undeclared := 0, 0
	for i := range s.Topics {
		switch t := &s.Topics[i]; {
		case d.Mentions(t.Name), d.IsBrokenTeam(d.TeamOf(t.Name)):
			declared++
		case !d.Expects(t):
			undeclared++
		}
	}
	return openings{
		managed:   sync.OnceValue(func() []managedTopic { return managedTopics(d) }),
		isAdmin:   lists.Set(lists.Map(powers, func(acl state.ACL) string { return acl.Principal })),
		isPartial: undeclared >= declared,
	}
}

type managedTopic struct {
	name, team string
	// isShared is true if the files let another tool grant access to it, too.
	isShared bool
}

func managedTopics(d *config.Desired) (managed []managedTopic) {
	isNamedGrant := func(acl state.ACL) bool {
		return !acl.Deny && acl.Kind == state.OnTopic && acl.Name != state.Wildcard
	}
	var grants []state.ACL
	for i := range d.Principals {
		grants = append(grants, lists.Filter(d.Principals[i].ACLs, isNamedGrant)...)
	}
	declared := state.NewAuthorizer(grants)
	for i := range d.Topics {
		if name := d.Topics[i].Name; declared.Protects(state.Resource{Kind: state.OnTopic, Name: name}) {
			isShared := d.IgnoredWarnings.Has(config.CodeACLUndeclared, name)
			managed = append(managed, managedTopic{name: name, team: d.TeamOf(name), isShared: isShared})
		}
	}
	return managed
}

// usesOfTopics are the operations that count as using a topic. Describing it does not.
var usesOfTopics = []state.Operation{state.OpRead, state.OpWrite, state.OpDelete, state.OpAlter, state.OpAlterConfigs}

// teamsOf returns the sorted teams for which an unmanaged ACL is a difference. The team "" is the top folder. It is
// also among them if the ACL concerns several teams.
func (o openings) teamsOf(acl state.ACL) (teams []string) {
	isForEverybody := acl.Principal == state.AnyUser
	allows := func(op state.Operation) bool { return acl.Allows(op, acl.Resource) }
	var topics []managedTopic
	switch {
	case isForEverybody && powerOf(acl) != "":
		teams, topics = []string{""}, o.managed()
	case acl.Kind != state.OnTopic || !slices.ContainsFunc(usesOfTopics, allows):
	case isForEverybody || !(o.isAdmin[acl.Principal] || (acl.Name == state.Wildcard && o.isPartial)):
		topics = o.coveredBy(acl.Resource)
	}
	for _, topic := range topics {
		if (isForEverybody || !topic.isShared) && !slices.Contains(teams, topic.team) {
			teams = append(teams, topic.team)
		}
	}
	if slices.Sort(teams); len(teams) > 1 && teams[0] != "" {
		return slices.Insert(teams, 0, "")
	}
	return teams
}

// coveredBy returns the managed topics that a name, a prefix or the wildcard covers.
func (o openings) coveredBy(r state.Resource) []managedTopic {
	all := o.managed()
	compareName := func(t managedTopic, name string) int { return strings.Compare(t.name, name) }
	start, _ := r.Prefix()
	first, _ := slices.BinarySearchFunc(all, start, compareName)
	end := first
	for end < len(all) && r.Covers(state.Resource{Kind: state.OnTopic, Name: all[end].name}) {
		end++
	}
	return all[first:end]
}

// leaveToAnotherTool returns the remedy that accepts the differences with HasUndeclaredPrincipal. The files may already
// have its block for some topics.
func leaveToAnotherTool(d *config.Desired) []diag.Remedy {
	if d.IgnoredWarnings[config.CodeACLUndeclared] != nil {
		const note = "If another tool manages these principals, add the topics to ignore_warning \"acl_undeclared\"."
		return []diag.Remedy{{Notes: []string{note}}}
	}
	block := newBlock(d, "ignore_warning", config.CodeACLUndeclared)
	return []diag.Remedy{{Purpose: "If another tool manages some principals", Declare: block}}
}
