package drift

import (
	"cmp"
	"slices"
	"time"

	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/workflow/merge"
)

// OpenChange is a merged change that the cluster does not have yet.
type OpenChange struct {
	plans.Key
	// Cause is "pending", "conflict", "cancelled" or "skipped". Jobs try only a pending change again.
	Cause string `json:"cause"`
	// Opened is when the change was opened, in RFC 3339 format.
	Opened     string `json:"opened_at"`
	AgeSeconds int64  `json:"age_seconds"`
	Reason     string `json:"reason"`
	// Target is the -target for applying the change by hand if no job retries it. Otherwise it is "".
	Target string `json:"target,omitempty"`
}

const causePending = "pending"

// AddOpenChanges adds the open changes to the report. A blocked change counts as drift. A pending change needs no
// action, so the differences that it will fix are removed from the report.
func (r *Report) AddOpenChanges(open []merge.Open, now time.Time) {
	if len(open) == 0 {
		return
	}
	isOpen := map[plans.Key]bool{}
	for _, change := range open {
		isOpen[change.Key] = true
		if change.IsBlocked {
			r.Blocked = append(r.Blocked, describeOpen(change, now))
		} else {
			r.Pending = append(r.Pending, describeOpen(change, now))
		}
	}
	r.dropExplainedErrors(isOpen)
	r.dropFixedDifferences(pendingOf(open))
	r.dropCoveredPrincipals(isOpen)
	r.Drifted = r.hasDrift()
}

func describeOpen(change merge.Open, now time.Time) OpenChange {
	// A run records the reason when it ends, so a change can have none yet.
	const reasonIfUnfinished = "a run has started it, and has not ended"
	return OpenChange{
		Key:        change.Key,
		Cause:      cmp.Or(string(change.Cause), causePending),
		Opened:     change.Opened.UTC().Format(time.RFC3339),
		AgeSeconds: int64(max(0, now.Sub(change.Opened).Seconds())),
		Reason:     cmp.Or(change.Reason, reasonIfUnfinished),
		Target:     change.Target,
	}
}

// dropExplainedErrors drops the errors of the topics whose creation or deletion is open. Such an error only explains
// why the change is open, and hides no other difference.
func (r *Report) dropExplainedErrors(isOpen map[plans.Key]bool) {
	r.Diagnostics = slices.DeleteFunc(r.Diagnostics, func(d diag.Diagnostic) bool {
		return isOpen[plans.TopicKey(d.Topic, plans.FieldExists, "")]
	})
	r.Errored = len(r.Diagnostics) > 0
}

func (r *Report) dropFixedDifferences(pending pendingChanges) {
	durable := []Item{}
	for _, item := range r.Durable {
		if !pending.willFix(&item) {
			durable = append(durable, item)
		}
	}
	r.Durable = durable
}

// dropCoveredPrincipals drops the undeclared principals that have an open change for each of their ACLs.
func (r *Report) dropCoveredPrincipals(isOpen map[plans.Key]bool) {
	hasOpenChange := func(acl state.ACL) bool { return isOpen[plans.ACLKey(acl)] }
	r.Principals = slices.DeleteFunc(r.Principals, func(p UndeclaredPrincipal) bool {
		return lists.All(p.ACLs, hasOpenChange)
	})
}

// pendingChanges are the open changes that are not blocked.
type pendingChanges struct {
	has map[plans.Key]bool
	// movesFor has the addresses of the changes that can move replicas or leaders.
	movesFor map[plans.Address]bool
}

func pendingOf(open []merge.Open) pendingChanges {
	pending := pendingChanges{has: map[plans.Key]bool{}, movesFor: map[plans.Address]bool{}}
	for _, change := range open {
		if change.IsBlocked {
			continue
		}
		pending.has[change.Key] = true
		if change.CanMove() {
			pending.movesFor[change.Address] = true
		}
	}
	return pending
}

// willFix reports whether the pending changes will remove a difference.
func (p pendingChanges) willFix(item *Item) bool {
	switch item.Kind {
	case Missing, Present:
		return p.has[plans.TopicKey(item.Topic, plans.FieldExists, "")]
	case Config:
		return p.has[plans.TopicKey(item.Topic, plans.FieldConfig, item.Name)]
	case Partitions:
		return p.has[plans.TopicKey(item.Topic, plans.FieldPartitions, "")]
	case ReplicationFactor:
		return p.has[plans.TopicKey(item.Topic, plans.FieldReplicationFactor, "")]
	case ACLMissing, ACLSurplus:
		return p.has[plans.ACLKey(item.acl)] || p.has[plans.AbsentKey(item.Principal)]
	case Value:
		ownKey := plans.Key{Address: item.Address, Field: plans.FieldValue, Item: item.Name}
		// A pending absent_principal block also removes the principal's values, such as its quotas.
		hasPendingRemoval := func(cause plans.Address) bool {
			return p.has[plans.Key{Address: cause, Field: plans.FieldAbsent}]
		}
		return p.has[ownKey] || slices.ContainsFunc(item.causes, hasPendingRemoval)
	case Cordon, Drain, LogDirMove:
		return p.movesFor[plans.BrokerAddress(*item.Broker)]
	case Placement, Order:
		// Each block that asks for the moves must have a pending change. Balance needs none, because it is never drift.
		isCovered := func(cause plans.Address) bool { return p.movesFor[cause] || cause == plans.BalanceAddress }
		return len(item.causes) > 0 && lists.All(item.causes, isCovered)
	case Throttle, LowMinISR, FailedLogDir:
		return false // No merge removes these kinds.
	case DeadBroker, Offline, UnderMinISR, UnderReplicated, Applying, Unbalanced, InFlight, Leader:
		return false // These kinds are temporary anyway.
	}
	return false
}
