package findings

import (
	"fmt"
	"maps"
	"slices"

	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// For some work, a broker is an ordinary client of other brokers. It then needs ACLs, unless it is a super user. Kafka
// hides the brokers' principal and super.users, so ballast goes by the ACLs: a super user would not have ClusterAction.

const brokersLackAccess = "brokers_lack_access"

// RemoteLogMetadata is the topic in which the brokers list the segments in tiered storage.
const RemoteLogMetadata = "__remote_log_metadata"

// BrokerPrincipals returns the principals that have been granted ClusterAction by name, sorted.
func BrokerPrincipals(acls *state.Authorizer) []string {
	return lists.SortedUnique(lists.Map(lists.Filter(acls.On(state.WholeCluster), func(acl state.ACL) bool {
		return acl.Operation == state.OpClusterAction && !acl.Deny && acl.Principal != state.AnyUser
	}), func(acl state.ACL) string { return acl.Principal }))
}

// brokerUses returns what the brokers do with a topic as clients. Each dead letter is an ordinary Produce request, and
// so is each entry of tiered storage. For the lag of a share group, they ask for the topic's offsets.
func brokerUses(t *state.Topic) []Use {
	switch {
	case t.TakesDeadLetters() || t.Name == RemoteLogMetadata:
		return []Use{{Topic: t.Name, Need: state.OpWrite}}
	case len(t.ShareGroups) > 0:
		return []Use{{Topic: t.Name, Need: state.OpDescribe}}
	}
	return nil
}

// BrokersMayNeedACLs reports whether the findings about a cluster depend on the brokers' own ACLs.
func BrokersMayNeedACLs(s *state.Snapshot) bool {
	return slices.ContainsFunc(s.Topics, func(t state.Topic) bool { return brokerUses(&t) != nil })
}

// sendsDeadLetters reports whether a plan gives a group a dead-letter topic, or lets a topic take dead letters.
func sendsDeadLetters(p *plans.Plan) bool {
	for e := range p.Edits() {
		if (e.Item == state.DeadLetterConfig && e.After != plans.Absent) ||
			(e.Item == state.TakesDeadLettersConfig && e.After == "true") {
			return true
		}
	}
	return false
}

// deniedBrokers returns those of the brokers' principals that the ACLs do not allow a use.
func (u Use) deniedBrokers(acls *state.Authorizer) []string {
	return lists.Filter(BrokerPrincipals(acls), func(principal string) bool {
		return !hasPermission(acls, principal, u.Need, u.Resources()...)
	})
}

// brokersWithoutAccess names the topics that the brokers need, and that their ACLs lack.
func brokersWithoutAccess(c *cluster) (found []Finding) {
	if !BrokersMayNeedACLs(c.snapshot) {
		return nil
	}
	acls, deadLetterTopics := state.NewAuthorizer(c.snapshot.ACLs()), c.deadLetterTopics()
	for i := range c.snapshot.Topics {
		for _, u := range brokerUses(&c.snapshot.Topics[i]) {
			denied := u.deniedBrokers(acls)
			if len(denied) == 0 || !acls.Protects(u.Resources()[0]) && c.live.Access.MayBeOpen(c.config.Cluster.Hosted) {
				continue
			}
			f := *c.aboutTopic(brokersLackAccess, u.Topic, "",
				fmt.Sprintf("does not allow %s to the brokers' principal %s", u.Need, phrase.List("%q", denied)),
				"Unless that is a super user, "+u.effectOnBrokers()+". Grant it in a principal block in the top folder.")
			for _, group := range slices.Sorted(maps.Keys(deadLetterTopics)) {
				if deadLetterTopics[group] == u.Topic { // Each new group of the topic is a new problem.
					f.subject += " " + group
				}
			}
			found = append(found, f)
		}
	}
	return found
}

func (u Use) effectOnBrokers() string {
	switch {
	case u.Need == state.OpDescribe:
		return "Kafka cannot report the lag of its share groups"
	case u.Topic == RemoteLogMetadata:
		return "no segment reaches tiered storage, and the brokers' disks can fill"
	}
	return "Kafka drops its dead letters, and no client gets an error"
}
