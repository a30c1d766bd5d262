package plans

import (
	"fmt"
	"slices"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/state"
)

// This file finds out whether a change of ACLs takes a right from the brokers, or from ballast itself.
//
// A cluster is called open if it allows access by default (allow.everyone.if.no.acl.found=true). Everyone can then use
// a resource until it gets its first ACL. Brokers do not show that setting, so ballast has to infer it:
//   - provesOpen is the strong evidence.
//   - SeemsOpen is the weak evidence. mayRelyOnOpenAccess adds that the cluster resource has no ACL yet.

// ClusterLockout is the code for a change that can take ClusterAction from the brokers.
const ClusterLockout = "cluster_lockout"

// Lockouts returns a diagnostic for each change of a plan that takes a right from the brokers or from ballast.
// live.Access must not be nil.
//
// The loss of ClusterAction is an error, unless the change has AllowClusterLockout. It is also an error if ballast
// loses a right that it needs to plan, to use its journal, or to apply and undo this plan. The loss of any other right
// of ballast is a warning, unless isByTeam reports that a team's files cause it.
func Lockouts(p *Plan, live *state.Snapshot, isByTeam func(config.Grantee) bool) (found []diag.Diagnostic) {
	t := NewAccessTransition(p, live)
	all := slices.Concat(t.ballastLockouts(isByTeam), t.brokerLockouts(), t.firstClusterACLLockouts())
	haveSameCode := func(a, b diag.Diagnostic) bool { return a.Code == b.Code }
	// One change can take many rights, so shorten its report. If it has errors, drop its warnings. Of consecutive
	// diagnostics with the same code, keep the first.
	for _, ofChange := range lists.GroupBy(all, func(d diag.Diagnostic) string { return d.Address }) {
		if diag.HasErrors(ofChange) {
			ofChange = lists.Filter(ofChange, diag.IsError)
		}
		found = append(found, slices.CompactFunc(ofChange, haveSameCode)...)
	}
	return found
}

// brokerLockouts protects every principal that has ClusterAction, because Kafka does not say which principal the
// brokers use.
func (t *AccessTransition) brokerLockouts() (found []diag.Diagnostic) {
	acls := slices.Concat(t.Before.On(state.WholeCluster), t.After.On(state.WholeCluster))
	var all []lostRight
	for _, principal := range lists.SortedUnique(lists.Map(acls, func(acl state.ACL) string { return acl.Principal })) {
		const isOpen = false // firstClusterACLLockouts covers a cluster that allows access by default.
		all = append(all, t.lostRights(principal, state.WholeCluster, isOpen, state.OpClusterAction)...)
	}
	for _, lostToACL := range lists.GroupBy(all, func(l lostRight) state.ACL { return l.cause }) {
		names := slices.Compact(lists.Map(lostToACL, func(l lostRight) string { return l.Principal }))
		why := lostToACL[0].sentence(fmt.Sprintf("%q", names[0])) +
			". Brokers that log in as this principal need that permission, unless they are super users."
		if len(names) > 1 {
			why += " The same goes for " + phrase.List("%q", names[1:]) + "."
		}
		found = append(found, clusterLockout(t.changeOf[lostToACL[0].cause], why))
	}
	return found
}

// firstClusterACLLockouts protects a cluster whose brokers seem to work without any ACL. Its first ACLs must give both
// the brokers and ballast their rights at once. Apply creates DENY rules before ALLOW rules, and a DENY rule could
// end the open access too early. So the plan must add no DENY rule.
func (t *AccessTransition) firstClusterACLLockouts() (found []diag.Diagnostic) {
	if !t.mayRelyOnOpenAccess() {
		return nil
	}
	after := t.After.On(state.WholeCluster)
	ballastPrincipals := t.live.Access.Reader
	canAlter := func(principal string) bool { return after.Allow(principal, state.OpAlter) }
	servesBrokers := slices.ContainsFunc(after, func(acl state.ACL) bool { return acl.Operation == state.OpClusterAction })
	servesBallast := slices.ContainsFunc(ballastPrincipals, canAlter)
	newACLs, _ := ChangedACLs(t.plan.Access)
	_, denials := SplitDenials(newACLs)
	if servesBrokers && servesBallast && len(denials) == 0 {
		return nil
	}
	const why = "It adds the cluster's first ACL, and allow.everyone.if.no.acl.found seems to be true. " +
		"Unless they are super users, this plan must also grant ClusterAction to the brokers and Alter to ballast, " +
		"and add no DENY."
	for _, acl := range after {
		found = append(found, clusterLockout(t.changeOf[acl], why))
	}
	return found
}

// clusterLockout returns the diagnostic for a change that can take the brokers' ClusterAction. The effect was seen on
// Kafka 4.4.
func clusterLockout(c *AccessChange, why string) diag.Diagnostic {
	const code, summary = ClusterLockout, "This plan can lock the brokers out"
	why += " Without ClusterAction, all partitions go offline, and you cannot restore the ACL through any broker."
	if c.AllowClusterLockout {
		return c.diagnostic(diag.SeverityWarning, code, summary, why+" allow_cluster_lockout permits this.")
	}
	return c.diagnostic(diag.SeverityError, code, summary, why+" Remove that change.", diag.Remedy{
		Purpose: "If no broker needs this permission",
		In:      fmt.Sprintf("principal %q (not in a team's folder)", c.Principal),
		Declare: "allow_cluster_lockout = true",
	})
}

func (t *AccessTransition) ballastLockouts(isByTeam func(config.Grantee) bool) (found []diag.Diagnostic) {
	needed := t.neededRights()
	for _, lost := range t.lostByBallast() {
		c := t.changeOf[lost.cause]
		why := lost.sentence(fmt.Sprintf("ballast's own principal %q", lost.Principal)) + ". "
		isNeeded := slices.Contains(needed[lost.resource], lost.Operation)
		switch {
		case t.bansUnknownHost(lost):
			found = append(found, c.limitsBallast(why+"Check that ballast never runs on that host."))
		case isNeeded || isByTeam(c.Grantee):
			const advice = "Remove that change, or first grant ballast this permission through another ACL."
			found = append(found, c.locksOutBallast(why+advice))
		default:
			const effect = "Later plans that need this permission will fail, unless ballast is a super user."
			found = append(found, c.limitsBallast(why+effect))
		}
	}
	return found
}

func (c *AccessChange) limitsBallast(detail string) diag.Diagnostic {
	return c.diagnostic(diag.SeverityWarning, "limits_ballast", "This plan limits ballast itself", detail)
}

func (c *AccessChange) locksOutBallast(detail string) diag.Diagnostic {
	return c.diagnostic(diag.SeverityError, "locks_out_ballast", "This plan would lock ballast out", detail)
}

// bansUnknownHost reports whether a right is lost to a DENY rule for everybody on one host, and no ACL suggests that
// ballast runs there. An existing ACL suggests that if it names a host and matches ballast's attempt.
func (t *AccessTransition) bansUnknownHost(lost lostRight) bool {
	namesAttemptsHost := func(acl state.ACL) bool { return acl.Host != state.Wildcard && acl.Matches(lost.Attempt) }
	bansOneHost := lost.cause.Deny && lost.cause.Principal == state.AnyUser && lost.cause.Host != state.Wildcard
	return bansOneHost && !slices.ContainsFunc(t.Before.On(lost.resource), namesAttemptsHost)
}

// usedOperations are the operations that ballast uses outside of its journal. docs/guides/connect.md lists them.
var usedOperations = map[state.ResourceKind][]state.Operation{
	state.OnCluster: {state.OpAlter, state.OpDescribe, state.OpDescribeConfigs, state.OpAlterConfigs},
	state.OnGroup:   {state.OpDescribe},
	state.OnTopic: {
		state.OpDescribe, state.OpDescribeConfigs, state.OpAlterConfigs, state.OpAlter, state.OpCreate, state.OpDelete,
	},
}

// lostByBallast returns the rights that ballast uses and loses, also on topics and groups that do not exist yet.
func (t *AccessTransition) lostByBallast() (lost []lostRight) {
	resources := slices.Clone(t.Resources)
	grants, revocations := ChangedACLs(t.plan.Access)
	for _, acl := range slices.Concat(grants, revocations) {
		if acl.Kind != state.OnCluster {
			resources = append(resources, acl.Resource)
		}
	}
	for _, principal := range t.live.Access.OwnPrincipals() {
		isOpen := t.provesOpen(principal)
		isRealLoss := t.realLossFilter(principal)
		for _, r := range resources {
			onResource := t.lostRights(principal, r, isOpen, usedOperations[r.Kind]...)
			lost = append(lost, lists.Filter(onResource, isRealLoss)...)
		}
		mayBeOpen := isOpen || t.mayRelyOnOpenAccess() // For the journal, weaker evidence is enough.
		for _, right := range journalRights(t.plan.Journal) {
			onJournal := t.lostRights(principal, right.Resource, mayBeOpen, right.Operation)
			lost = append(lost, lists.Filter(onJournal, isRealLoss)...)
		}
	}
	return lost
}

// isAdminByACL reports whether an ACL gives a principal Alter on the cluster before the plan. Such a principal is
// probably not a super user, who would need no ACL.
func (t *AccessTransition) isAdminByACL(principal string) bool {
	return t.Before.On(state.WholeCluster).Allow(principal, state.OpAlter)
}

// provesOpen reports whether the snapshot proves that the cluster is open. It does if the principal that took it is
// probably no super user, and could still see a topic that has no ACL.
func (t *AccessTransition) provesOpen(principal string) bool {
	tookSnapshot := slices.Contains(t.live.Access.Reader, principal)
	return t.isAdminByACL(principal) && tookSnapshot && t.showsUnprotected
}

// mayRelyOnOpenAccess reports whether the cluster seems to be open, and has no ACL on the cluster resource yet.
// The brokers and ballast may then have their rights only by default.
func (t *AccessTransition) mayRelyOnOpenAccess() bool {
	return t.SeemsOpen && len(t.Before.On(state.WholeCluster)) == 0
}

// realLossFilter returns a test of whether a principal really loses a right. A super user loses nothing, so a loss
// counts only if something suggests that the principal depends on ACLs.
func (t *AccessTransition) realLossFilter(principal string) func(lostRight) bool {
	isAdmin := t.isAdminByACL(principal)
	mayRelyOnOpen := t.mayRelyOnOpenAccess()
	return func(l lostRight) bool {
		if isAdmin || l.cause.Principal == principal {
			return true // Somebody wrote an ACL for this principal, so it is probably no super user.
		}
		// The principal may have the right only because the cluster is open. A DENY rule or a first ACL then ends it.
		return mayRelyOnOpen && (l.cause.Deny || l.isSideEffectOfFirstACL())
	}
}

// journalRights returns the resources and operations that a journal uses.
func journalRights(j config.Journal) (rights []state.ACL) {
	if j.Backend != config.KafkaJournal {
		return nil
	}
	for _, op := range []state.Operation{state.OpRead, state.OpWrite, state.OpDescribe} {
		rights = append(rights, state.ACL{Resource: state.Resource{Kind: state.OnTopic, Name: j.Topic}, Operation: op})
	}
	for _, op := range []state.Operation{state.OpRead, state.OpDescribe} {
		rights = append(rights, state.ACL{Resource: state.Resource{Kind: state.OnGroup, Name: j.Topic}, Operation: op})
	}
	return rights
}

// neededRights returns the operations that ballast needs to plan, to use its journal, to change ACLs back, and to
// apply the rest of the plan.
func (t *AccessTransition) neededRights() map[state.Resource][]state.Operation {
	needed := map[state.Resource][]state.Operation{state.WholeCluster: {state.OpAlter}}
	needIf := func(holds bool, r state.Resource, operations ...state.Operation) {
		if holds {
			needed[r] = append(needed[r], operations...)
		}
	}
	allTopics := state.Resource{Kind: state.OnTopic, Name: state.Wildcard}
	for _, r := range slices.Concat(t.Resources, []state.Resource{allTopics}) {
		needIf(r.Kind != state.OnGroup, r, state.OpDescribe, state.OpDescribeConfigs)
	}
	for _, right := range journalRights(t.plan.Journal) {
		needed[right.Resource] = append(needed[right.Resource], right.Operation)
	}
	configuresBrokers := len(t.plan.Values)+len(t.plan.LogDirMoves) > 0 ||
		slices.ContainsFunc(t.plan.Brokers, func(b Broker) bool { return b.Cordons != nil })
	for _, c := range t.plan.Changes {
		topic := state.Resource{Kind: state.OnTopic, Name: c.Topic}
		// Apply throttles copies through the configs of both the topic and the brokers.
		throttles := slices.ContainsFunc(c.Assignments, func(a Assignment) bool { return a.Copies() > 0 })
		configuresBrokers = configuresBrokers || throttles
		needIf(c.Action == Create, topic, state.OpCreate)
		needIf(c.Action == Delete, topic, state.OpDelete)
		addsPartitions := c.Action == Update && c.Partitions != nil
		needIf(addsPartitions, topic, state.OpAlter)
		needIf(c.Action == Update && (throttles || len(c.Config) > 0), topic, state.OpAlterConfigs)
	}
	needIf(configuresBrokers, state.WholeCluster, state.OpAlterConfigs)
	return needed
}

func (c *AccessChange) diagnostic(
	severity diag.Severity, code, summary, detail string, remedies ...diag.Remedy,
) diag.Diagnostic {
	return diag.Diagnostic{
		Severity: severity,
		Code:     code,
		Summary:  summary,
		Detail:   detail,
		Remedies: remedies,
		Address:  string(AccessAddress(c.Grantee)),
		File:     c.Source.File,
		Line:     c.Source.Line,
	}
}
