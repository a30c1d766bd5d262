package findings

import (
	"cmp"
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
// TestAccessOnRealKafka tests what clients can do without each permission.
func revokedInUse(c *cluster, changes []plans.AccessChange) (found []Finding) {
	grants, revocations := plans.ChangedACLs(changes)
	if !takesAccess(grants, revocations) {
		return nil
	}
	// c.live is the cluster as it was read, and c.snapshot is the cluster after the plan.
	before, after := state.NewAuthorizer(c.live.ACLs()), state.NewAuthorizer(c.snapshot.ACLs())
	losingTransactions := principalsLosingTransactions(revocations, c.snapshot.ACLs())
	for i := range c.live.Topics {
		t := &c.live.Topics[i]
		if c.snapshot.Topic(t.Name) == nil {
			continue // deletedInUse names the users of a deleted topic.
		}
		u := UsersOf(t)
		losses := slices.Concat(
			lossesOfConsumers(before, after, t, u),
			lossesOfProducers(before, after, t, u),
			lossesOfTransactions(losingTransactions, after, t, u),
		)
		for _, loss := range losses {
			found = append(found, loss.finding(c, changes, t.Name))
		}
	}
	return found
}

// accessLoss is something that the clients of a principal can no longer do with a topic.
type accessLoss struct {
	principal string
	// problem completes a sentence that starts with the principal, such as `can no longer write topic "orders"`.
	problem string
	// detail has further sentences, about the affected clients.
	detail []string
}

// finding returns the finding for a loss of access to a topic. The finding points at the change that causes the loss.
func (l accessLoss) finding(c *cluster, changes []plans.AccessChange, topic string) Finding {
	const advice = "The ACLs suggest that they use this principal. Stop or move them first."
	summary := fmt.Sprintf("Principal %q %s", l.principal, l.problem)
	f := Finding{
		Code:    "revoked_access_in_use",
		Summary: summary,
		Detail:  joinSentences(joinSentences(l.detail...), advice),
		topic:   topic,
		// If one change stops both the consumers and the producers of a topic, the function Warnings joins the two
		// findings, because they have the same edit. The second finding contributes only its addition.
		edit:     "access",
		addition: append([]string{summary + "."}, l.detail...),
	}
	if change := causeOf(c, changes, l.principal, state.Resource{Kind: state.OnTopic, Name: topic}); change != nil {
		f.Address, f.Source = plans.AccessAddress(change.Grantee), change.Source
	}
	return f
}

// lossesOfConsumers returns a loss for each principal whose consumer groups can no longer read a topic. A consumer
// needs the permission to read both the topic and its group.
func lossesOfConsumers(before, after *state.Authorizer, t *state.Topic, u Users) (losses []accessLoss) {
	topic := state.Resource{Kind: state.OnTopic, Name: t.Name}
	lockedOutGroups := map[string][]Group{} // The keys are principals.
	for _, g := range u.Groups {
		group := state.Resource{Kind: state.OnGroup, Name: g.Name}
		if principal := lockedOutPrincipal(before, after, state.OpRead, topic, group); principal != "" {
			lockedOutGroups[principal] = append(lockedOutGroups[principal], g)
		}
	}
	for _, principal := range slices.Sorted(maps.Keys(lockedOutGroups)) {
		losses = append(losses, accessLoss{
			principal: principal,
			problem:   fmt.Sprintf("can no longer consume topic %q, which is in use", t.Name),
			detail:    []string{groupSentence(lockedOutGroups[principal])},
		})
	}
	return losses
}

// lossesOfProducers returns one loss if the likeliest writer of a topic can no longer write it, and otherwise none.
func lossesOfProducers(before, after *state.Authorizer, t *state.Topic, u Users) []accessLoss {
	topic := state.Resource{Kind: state.OnTopic, Name: t.Name}
	writer := lockedOutPrincipal(before, after, state.OpWrite, topic)
	if writer == "" || !u.mayBeWritten(t) {
		return nil
	}
	if u.Writes.BytesPerSecond > 0 {
		problem := fmt.Sprintf("can no longer write topic %q, which is in use", t.Name)
		return []accessLoss{{principal: writer, problem: problem, detail: []string{u.describeProducers()}}}
	}

	// The write rate is unknown, or it is an approximate 0. The only sign of a producer is then an ACL that names the
	// topic. A grant on "*" is no such sign.
	if !slices.Contains(before.On(topic).NamedPrincipals(state.OpWrite), writer) {
		return nil
	}
	problem := fmt.Sprintf("can no longer write topic %q, which may be in use", t.Name)
	detail := []string{
		sentenceIf(!u.Writes.Known, "Its traffic was not measured, so it can have producers."),
		sentenceIf(u.Writes.Known, "No writes were seen, but its producers may only be idle."),
	}
	return []accessLoss{{principal: writer, problem: problem, detail: detail}}
}

// lossesOfTransactions returns a loss for each principal that can still write a topic, but no longer in transactions.
// The argument principals is the result of principalsLosingTransactions.
func lossesOfTransactions(principals []string, after *state.Authorizer, t *state.Topic, u Users) (losses []accessLoss) {
	const why = "It loses its last transactional id, which transactional producers need."
	topic := state.Resource{Kind: state.OnTopic, Name: t.Name}
	for _, principal := range principals {
		if u.mayBeWritten(t) && slices.Contains(after.For(principal, topic).NamedPrincipals(state.OpWrite), principal) {
			losses = append(losses, accessLoss{
				principal: principal,
				problem:   fmt.Sprintf("can no longer write topic %q in transactions", t.Name),
				detail:    []string{why, u.describeProducers()},
			})
		}
	}
	return losses
}

// principalsLosingTransactions returns the principals whose last grant of a transactional id is revoked, sorted. The
// argument remaining has the ACLs after the plan.
func principalsLosingTransactions(revoked, remaining []state.ACL) []string {
	keepsGrant := lists.Set(transactionalPrincipals(remaining))
	if keepsGrant[state.AnyUser] {
		return nil // A grant to "User:*" remains, so every principal can still use some transactional id.
	}
	return lists.Filter(transactionalPrincipals(revoked), func(principal string) bool { return !keepsGrant[principal] })
}

// takesAccess reports whether a change of ACLs can take access away: it removes an ACL, or adds a DENY rule.
func takesAccess(added, removed []state.ACL) bool {
	return len(removed) > 0 || slices.ContainsFunc(added, func(acl state.ACL) bool { return acl.Deny })
}

// transactionalPrincipals returns the principals that the ACLs allow to use some transactional id, sorted.
func transactionalPrincipals(acls []state.ACL) []string {
	grants := lists.Filter(acls, func(acl state.ACL) bool {
		ownIDs := acl.Resource // Any id will do, so each ACL is asked about the ids that it names itself.
		return acl.Kind == state.OnTransactionalID && acl.Allows(state.OpWrite, ownIDs)
	})
	return lists.SortedUnique(lists.Map(grants, func(acl state.ACL) string { return acl.Principal }))
}

// lockedOutPrincipal guesses the principal of a client that needs an operation on all of the given
// resources. It returns that principal if it loses the permission, and "" otherwise. Pass the resource that says most
// about the client last, because later resources weigh more in the guess.
//
// If another principal fits the client equally well and keeps the permission, the client may be using that principal,
// so the result is "".
func lockedOutPrincipal(before, after *state.Authorizer, op state.Operation, resources ...state.Resource) string {
	named := func(r state.Resource) []string { return before.On(r).NamedPrincipals(op) }
	// A prefix can be the client's own or a tool's. So a second guess counts only the exact names.
	exact := func(r state.Resource) []string {
		isExact := func(acl state.ACL) bool { return acl.Resource == r }
		return state.ResourceACLs(lists.Filter(before.On(r), isExact)).Principals(op)
	}
	return cmp.Or(
		lockedOutByFit(fitByPrincipal(before, op, resources, named), before, after, op, resources),
		lockedOutByFit(fitByPrincipal(before, op, resources, exact), before, after, op, resources),
	)
}

// lockedOutByFit is lockedOutPrincipal for one result of fitByPrincipal.
func lockedOutByFit(
	fit map[string]int, before, after *state.Authorizer, op state.Operation, resources []state.Resource,
) string {
	hasPermission := func(acls *state.Authorizer, principal string) bool {
		return lists.All(resources, func(r state.Resource) bool { return acls.For(principal, r).Allow(principal, op) })
	}
	hadPermission := func(principal string) bool { return hasPermission(before, principal) }
	candidates := lists.Filter(slices.Sorted(maps.Keys(fit)), hadPermission)
	if len(candidates) == 0 {
		return ""
	}
	likeliest := slices.MaxFunc(candidates, func(a, b string) int { return fit[a] - fit[b] })
	bestFitting := lists.Filter(candidates, func(principal string) bool { return fit[principal] == fit[likeliest] })
	keepsPermission := func(principal string) bool { return hasPermission(after, principal) }
	if slices.ContainsFunc(bestFitting, keepsPermission) {
		return ""
	}
	return likeliest
}

// fitByPrincipal scores how well each principal fits a client that needs an operation on the given resources.
//
// A principal gets points for each resource for which namedOn lists it. If it only has the permission, it is in the
// result with 0 points. Later resources weigh more: for a topic and a group, naming the group counts more.
func fitByPrincipal(
	acls *state.Authorizer, op state.Operation, resources []state.Resource, namedOn func(state.Resource) []string,
) map[string]int {
	fit := map[string]int{}
	for i, r := range resources {
		isNamed := lists.Set(namedOn(r))
		for _, principal := range acls.On(r).Principals(op) {
			points := 0
			if isNamed[principal] {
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
