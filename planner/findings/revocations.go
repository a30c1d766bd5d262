package findings

import (
	"fmt"
	"maps"
	"slices"

	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// This file says what a change of ACLs does to clients.

// revokedInUse names the consumer groups and the producers that lose their access to a topic. Kafka does not say
// which principal a client uses, so the rule assumes the principal whose ACLs fit the client best.
// TestAccessOnRealKafka tests what clients can do without each right.
func revokedInUse(c *cluster, changes []plans.AccessChange) (found []Finding) {
	grants, revocations := plans.ChangedACLs(changes)
	if !takesAccess(grants, revocations) {
		return nil
	}
	// c.live is the cluster as it was read, and c.snapshot is the cluster after the plan.
	before, after := state.NewAuthorizer(c.live.ACLs()), state.NewAuthorizer(c.snapshot.ACLs())
	// Only a principal's own ALLOW rule suggests that it uses transactions. A rule for all users, or a DENY, does not.
	keepsTransactions := lists.Set(transactionalPrincipals(c.snapshot.ACLs()))
	losingTransactions := lists.Filter(transactionalPrincipals(revocations), func(principal string) bool {
		return !keepsTransactions[principal] && !keepsTransactions[state.AnyUser]
	})
	for i := range c.live.Topics {
		t := &c.live.Topics[i]
		if c.snapshot.Topic(t.Name) == nil {
			continue // deletedInUse names the users of a deleted topic.
		}
		topic := state.Resource{Kind: state.OnTopic, Name: t.Name}
		add := func(principal, problem string, detail ...string) {
			const advice = "The ACLs suggest that they use this principal. Stop or move them first."
			f := Finding{
				Code:    "revoked_access_in_use",
				Summary: fmt.Sprintf("Principal %q %s", principal, problem),
				Detail:  joinSentences(joinSentences(detail...), advice),
				topic:   t.Name,
				edit:    "access",
			}
			// Warnings can join several findings into one warning. This finding then adds these sentences.
			f.addition = append([]string{f.Summary + "."}, detail...)
			if change := causeOf(c, changes, principal, topic); change != nil {
				f.Address, f.Source = plans.AccessAddress(change.Grantee), change.Source
			}
			found = append(found, f)
		}
		u := UsersOf(t)
		stopped := map[string][]Group{} // This maps a principal to its groups that can no longer consume the topic.
		for _, g := range u.Groups {
			group := state.Resource{Kind: state.OnGroup, Name: g.Name}
			if principal := lockedOutPrincipal(before, after, state.OpRead, topic, group); principal != "" {
				stopped[principal] = append(stopped[principal], g)
			}
		}
		for _, principal := range slices.Sorted(maps.Keys(stopped)) {
			add(principal, fmt.Sprintf("can no longer consume topic %q, which is in use", t.Name),
				groupSentence(stopped[principal]))
		}
		writer := lockedOutPrincipal(before, after, state.OpWrite, topic)
		if writer != "" && u.mayBeWritten(t) {
			// Without traffic, warn only if the writer's ACLs name the topic. A grant on "*" is no sign of use.
			if u.Writes.BytesPerSecond > 0 {
				add(writer, fmt.Sprintf("can no longer write topic %q, which is in use", t.Name), u.describeProducers())
			} else if slices.Contains(before.On(topic).NamedPrincipals(state.OpWrite), writer) {
				add(writer, fmt.Sprintf("can no longer write topic %q, which may be in use", t.Name),
					sentenceIf(!u.Writes.Known, "Its traffic was not measured, so it can have producers."),
					sentenceIf(u.Writes.Known, "No writes were seen, but its producers may only be idle."))
			}
		}
		// These principals may still write the topic, but no longer in transactions.
		for _, principal := range losingTransactions {
			if u.mayBeWritten(t) && slices.Contains(after.On(topic).NamedPrincipals(state.OpWrite), principal) {
				add(principal, fmt.Sprintf("can no longer write topic %q in transactions", t.Name),
					"It loses its last transactional id, which transactional producers need.", u.describeProducers())
			}
		}
	}
	return found
}

// takesAccess reports whether a change of ACLs can take access away: it removes an ACL, or adds a DENY rule.
func takesAccess(added, removed []state.ACL) bool {
	return len(removed) > 0 || slices.ContainsFunc(added, func(acl state.ACL) bool { return acl.Deny })
}

// transactionalPrincipals returns the principals that the ACLs allow to use some transactional id, sorted.
func transactionalPrincipals(acls []state.ACL) []string {
	acls = lists.Filter(acls, func(acl state.ACL) bool {
		return acl.Kind == state.OnTransactionalID && acl.Allows(state.OpWrite, acl.Resource)
	})
	return lists.SortedUnique(lists.Map(acls, func(acl state.ACL) string { return acl.Principal }))
}

// lockedOutPrincipal guesses the principal of a client that needs an operation on all of the given
// resources. It returns that principal if it loses the right, and "" otherwise.
//
// If another principal fits the client equally well and keeps the right, the client may be using that principal,
// so the result is "".
func lockedOutPrincipal(before, after *state.Authorizer, op state.Operation, resources ...state.Resource) string {
	fit := fitByPrincipal(before, op, resources)
	hasRight := func(acls *state.Authorizer, principal string) bool {
		return lists.All(resources, func(r state.Resource) bool { return acls.On(r).Allow(principal, op) })
	}
	hadRight := func(principal string) bool { return hasRight(before, principal) }
	candidates := lists.Filter(slices.Sorted(maps.Keys(fit)), hadRight)
	if len(candidates) == 0 {
		return ""
	}
	likeliest := slices.MaxFunc(candidates, func(a, b string) int { return fit[a] - fit[b] })
	bestFitting := lists.Filter(candidates, func(principal string) bool { return fit[principal] == fit[likeliest] })
	keepsRight := func(principal string) bool { return hasRight(after, principal) }
	if slices.ContainsFunc(bestFitting, keepsRight) {
		return ""
	}
	return likeliest
}

// fitByPrincipal scores how well each principal fits a client that needs an operation on the given resources.
//
// A principal gets points for each resource that its ACLs name. If they use only the wildcard, it is in the result
// with 0 points. Later resources weigh more: for a topic and a group, naming the group counts more.
func fitByPrincipal(acls *state.Authorizer, op state.Operation, resources []state.Resource) map[string]int {
	fit := map[string]int{}
	for i, r := range resources {
		named := acls.On(r).NamedPrincipals(op)
		for _, principal := range acls.On(r).Principals(op) {
			points := 0
			if slices.Contains(named, principal) {
				points = 1 << i // That is more than all earlier resources together.
			}
			fit[principal] += points
		}
	}
	return fit
}

// causeOf returns the change that takes away a principal's access to a topic, or nil. It prefers the principal's
// change in the topic's team, then the principal's change in any other team, and then a change of "User:*".
func causeOf(c *cluster, changes []plans.AccessChange, principal string, topic state.Resource) *plans.AccessChange {
	var cause *plans.AccessChange
	for i := range changes {
		switch change := &changes[i]; {
		case change.Grantee == c.config.GranteeOf(state.ACL{Principal: principal, Resource: topic}):
			return change
		case change.Principal == principal:
			cause = change
		case change.Principal == state.AnyUser && cause == nil:
			cause = change
		}
	}
	return cause
}
