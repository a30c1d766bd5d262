package findings

import (
	"fmt"
	"slices"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// On an open cluster, clients use topics and groups that have no ACL. Any ACL on such a resource closes it: also a
// DENY, a Describe, or one for another principal. This file finds the clients that this can lock out.

// OpenUse is a use that works only as long as a resource has no ACL.
type OpenUse struct {
	// Use has state.Wildcard for a topic or a group that is unknown.
	Use
	// Open has the resources of the use that have no ACL, unless ignore_warning accepts their first one.
	Open []state.Resource
	// Missing is set if the use is only possible. It has a sentence for each fact that would decide that.
	Missing []string
	// Hosts has the addresses of the group's running members, as far as they are known.
	Hosts []string
}

// ClosedBy returns the resources that the clients can no longer use without a grant, once there are these ACLs.
func (u OpenUse) ClosedBy(acls *state.Authorizer) []state.Resource {
	return lists.Filter(u.Open, acls.Protects)
}

// Grantees returns the principals whose ACLs fit the use best. It returns none if the ACLs let nobody continue it.
func (u OpenUse) Grantees(acls *state.Authorizer) []string {
	if grantees := u.granteesOnAnyHost(acls); len(u.hostsDeniedTo(grantees, acls)) == 0 {
		return grantees
	}
	return nil
}

// DeniedHosts returns those of the Hosts that the grants for the use leave out. It returns none without such grants.
func (u OpenUse) DeniedHosts(acls *state.Authorizer) []string {
	return u.hostsDeniedTo(u.granteesOnAnyHost(acls), acls)
}

func (u OpenUse) hostsDeniedTo(grantees []string, acls *state.Authorizer) []string {
	return lists.Filter(u.Hosts, func(host string) bool {
		return len(grantees) > 0 && !slices.ContainsFunc(grantees, func(principal string) bool {
			return worksFrom(host, rulesFor(acls, principal, u.Resources()), principal, u.Operation())
		})
	})
}

func (u Use) granteesOnAnyHost(acls *state.Authorizer) []string {
	switch group := GroupResource(u.Group); {
	case u.IsOfBrokers() && len(u.deniedBrokers(acls)) > 0:
		return nil
	case u.IsOfBrokers():
		return BrokerPrincipals(acls)
	case u.IsOfStreams() && acls.Protects(group): // An administrator's grant on the topic does not help the application.
		return lists.Filter(likelyPrincipals(acls, state.OpRead, []state.Resource{group}), func(principal string) bool {
			return hasPermission(acls, principal, u.Need, u.Resources()...)
		})
	}
	return likelyPrincipals(acls, u.Operation(), u.Resources())
}

// OpenUses returns the uses that the grants of a plan could lock out, whether or not they do. It returns none for a
// cluster that is not open. It leaves out the journal, which plans.Lockouts protects, and the topics that the plan
// deletes.
func OpenUses(d *config.Desired, live *state.Snapshot, p *plans.Plan) (uses []OpenUse) {
	if !live.Access.MayBeOpen(d.Cluster.Hosted) {
		return nil
	}
	acls := state.NewAuthorizer(live.ACLs())
	isOpen := func(r state.Resource) bool {
		return !acls.Protects(r) && !d.IgnoredWarnings.Has(plans.FirstACL, plans.TopicIn(r))
	}
	grants, _ := plans.ChangedACLs(p.Access)
	if !slices.ContainsFunc(grants, func(acl state.ACL) bool { return !acls.Protects(acl.Resource) }) {
		return nil
	}
	for _, u := range possibleUses(liveCluster(d, live), p, grants) {
		// If a resource is shut already, these clients are super users, or have stopped.
		if u.Open = lists.Filter(u.knownResources(), isOpen); len(u.Open) > 0 && !u.isShutOut(acls) {
			u.Hosts = live.MemberHosts[u.Group]
			uses = append(uses, u)
		}
	}
	return uses
}

// knownResources leaves out a topic or a group that is unknown. Another use stands for it.
func (u Use) knownResources() []state.Resource {
	switch resources := u.Resources(); state.Wildcard {
	case u.Topic:
		return resources[1:]
	case u.Group:
		return resources[:1]
	default:
		return resources
	}
}

// isShutOut reports whether a resource that the clients need has ACLs, and none of them allows the use.
func (u Use) isShutOut(acls *state.Authorizer) bool {
	isShut := func(r state.Resource, op state.Operation) bool {
		return r.Name != state.Wildcard && acls.Protects(r) && len(acls.On(r).Principals(op)) == 0
	}
	return u.IsOfStreams() && isShut(GroupResource(u.Group), state.OpRead) ||
		slices.ContainsFunc(u.knownResources(), func(r state.Resource) bool { return isShut(r, u.Operation()) })
}

// possibleUses returns the uses that a cluster has or may have, still without Open and Hosts.
func possibleUses(c *cluster, p *plans.Plan, grants []state.ACL) (uses []OpenUse) {
	isSkipped := map[string]bool{p.Journal.Topic: true}
	for _, change := range p.Changes {
		isSkipped[change.Topic] = change.Action == plans.Delete || isSkipped[change.Topic]
	}
	brokersHaveACLs := len(BrokerPrincipals(state.NewAuthorizer(slices.Concat(c.live.ACLs(), grants)))) > 0
	ofStreams := streamsUses(c.live)
	var whyGroupsAreUnknown []string
	for i := range c.live.Topics {
		if t := &c.live.Topics[i]; !isSkipped[t.Name] {
			uses = append(uses, c.usesOf(t, ofStreams[t.Name], brokersHaveACLs)...)
			if last := len(uses) - 1; last >= 0 && uses[last].Group == state.Wildcard {
				whyGroupsAreUnknown = uses[last].Missing
			}
		}
	}
	for _, group := range possibleGroups(c.live, grants) {
		if whyGroupsAreUnknown != nil && group.Name != p.Journal.Topic {
			uses = append(uses, OpenUse{Use: Use{Topic: state.Wildcard, Group: group.Name}, Missing: whyGroupsAreUnknown})
		}
	}
	return uses
}

// usesOf returns the uses of one topic. That of unknown groups comes last. The argument ofStreams is empty, unless this
// is an internal topic of Kafka Streams.
func (c *cluster) usesOf(t *state.Topic, ofStreams []Use, brokersHaveACLs bool) []OpenUse {
	certain := seenUses(t)
	ofWrites, ofGroups := c.whyUsesAreUnknown(t)
	if len(ofStreams) > 0 { // The application is the producer.
		certain, ofWrites = append(lists.Filter(certain, func(u Use) bool { return u.Group != "" }), ofStreams...), nil
	}
	if brokersHaveACLs {
		certain = append(certain, brokerUses(t)...)
	}
	uses := lists.Map(certain, func(u Use) OpenUse { return OpenUse{Use: u} })
	if ofWrites != nil {
		uses = append(uses, OpenUse{Use: Use{Topic: t.Name}, Missing: ofWrites})
	}
	if ofGroups != nil {
		uses = append(uses, OpenUse{Use: Use{Topic: t.Name, Group: state.Wildcard}, Missing: ofGroups})
	}
	return uses
}

// whyUsesAreUnknown says why a topic can have producers, and why it can have groups, that seenUses lacks.
func (c *cluster) whyUsesAreUnknown(t *state.Topic) (ofWrites, ofGroups []string) {
	users := UsersOf(t)
	if users.Writes.BytesPerSecond == 0 && !isWrittenByBrokers(t) {
		ofWrites = c.whyMissing(t, diag.Traffic)
		if ofWrites == nil && !users.Writes.Known && users.Groups == nil && users.mayBeWritten(t) {
			ofWrites = []string{"The traffic was not measured."}
		}
	}
	ofGroups = c.whyMissing(t, diag.Groups)
	if ofGroups == nil && users.Groups == nil && !wasNeverWritten(t) && !t.Internal {
		ofGroups = []string{"The offsets of the groups were not read."}
	}
	return ofWrites, ofGroups
}

// possibleGroups returns the groups that exist. If they could not be listed, it adds those that the grants name.
func possibleGroups(live *state.Snapshot, grants []state.ACL) []state.Resource {
	groups := lists.Map(live.Access.Groups, GroupResource)
	for _, acl := range grants {
		if acl.Kind == state.OnGroup && live.IsUnread(state.PartGroups) {
			groups = append(groups, acl.Resource)
		}
	}
	return groups
}

// closedUses returns the open uses whose resources a plan closes.
func closedUses(d *config.Desired, live *state.Snapshot, p *plans.Plan) []OpenUse {
	grants, _ := plans.ChangedACLs(p.Access)
	added := state.NewAuthorizer(grants)
	return lists.Filter(OpenUses(d, live, p), func(u OpenUse) bool { return len(u.ClosedBy(added)) > 0 })
}

// closedInUse names the clients of each topic that need a grant from now on. The planner holds back the ACLs that leave
// them without one, but nothing shows that the grants are for the right principals.
func closedInUse(c *cluster, t *plans.AccessTransition, p *plans.Plan) (found []Finding) {
	type topicAndCertainty struct {
		topic     string
		isCertain bool
	}
	keyOf := func(u OpenUse) topicAndCertainty { return topicAndCertainty{u.Topic, u.Missing == nil} }
	for _, alike := range lists.GroupBy(closedUses(c.config, c.live, p), keyOf) {
		var uses []Use
		var principals, missing []string
		for _, u := range alike {
			uses, missing = append(uses, u.Use), append(missing, u.Missing...)
			principals = append(principals, u.Grantees(t.After)...)
		}
		first, clients := alike[0], "its clients"
		if missing != nil {
			clients = unseenClients
		}
		closed := first.ClosedBy(t.After)[0]
		f := aboutAccess("revoked_access_in_use", t.Cause(closed),
			fmt.Sprintf("The first ACL of %s can lock out %s", closed.Describe(), clients),
			fmt.Sprintf("These clients need a grant from now on: %s.", DescribeUses(uses)),
			sentenceIf(principals != nil, "Check that they log in as %s.", phrase.List("%q", lists.SortedUnique(principals))))[0]
		f.topic, f.missing = first.Topic, missing
		found = append(found, f)
	}
	return found
}
