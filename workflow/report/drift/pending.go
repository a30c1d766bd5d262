package drift

import (
	"cmp"
	"slices"
	"time"

	"ballast/config/diag"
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

// AddOpenChanges lists the open changes. Blocked changes count as drift. The other changes need no action, so
// it removes the differences that they will fix.
func (r *Report) AddOpenChanges(open []merge.Open, now time.Time) {
	if len(open) == 0 {
		return
	}
	isOpen, isPending := map[plans.Key]bool{}, map[plans.Key]bool{}
	for _, key := range open {
		c := OpenChange{
			Key:        key.Key,
			Cause:      cmp.Or(string(key.Cause), causePending),
			Opened:     key.Opened.UTC().Format(time.RFC3339),
			AgeSeconds: int64(max(0, now.Sub(key.Opened).Seconds())),
			Reason:     cmp.Or(key.Reason, "a run has started it, and has not ended"),
			Target:     key.Target,
		}
		isOpen[key.Key] = true
		if key.IsBlocked {
			r.Blocked = append(r.Blocked, c)
			continue
		}
		r.Pending = append(r.Pending, c)
		isPending[key.Key] = true
		if key.CanMove() {
			isPending[plans.Key{Address: key.Address}] = true
		}
	}
	// If the creation or deletion of a topic is open, the topic's error only explains why.
	// Such an error hides no other difference, so it is dropped.
	r.Diagnostics = slices.DeleteFunc(r.Diagnostics, func(d diag.Diagnostic) bool {
		return isOpen[plans.TopicKey(d.Topic, plans.FieldExists, "")]
	})
	r.Errored = len(r.Diagnostics) > 0
	durable := []Item{}
	for _, item := range r.Durable {
		if !item.isRemovedBy(isPending) {
			durable = append(durable, item)
		}
	}
	r.Durable = durable
	r.Principals = slices.DeleteFunc(r.Principals, func(p UndeclaredPrincipal) bool {
		return !slices.ContainsFunc(p.ACLs, func(acl state.ACL) bool { return !isOpen[plans.ACLKey(acl)] })
	})
	r.Drifted = r.hasDrift()
}

// isRemovedBy reports whether pending changes will fix a difference. isPending has their keys. For a change
// that moves replicas or leaders, it also has a key with only the address.
func (item *Item) isRemovedBy(isPending map[plans.Key]bool) bool {
	switch item.Kind {
	case Missing, Present:
		return isPending[plans.TopicKey(item.Topic, plans.FieldExists, "")]
	case Config:
		return isPending[plans.TopicKey(item.Topic, plans.FieldConfig, item.Name)]
	case Partitions:
		return isPending[plans.TopicKey(item.Topic, plans.FieldPartitions, "")]
	case ReplicationFactor:
		return isPending[plans.TopicKey(item.Topic, plans.FieldReplicationFactor, "")]
	case ACLMissing, ACLSurplus:
		return isPending[plans.ACLKey(item.acl)] || isPending[plans.AbsentKey(item.Principal)]
	case Value:
		return isPending[plans.Key{Address: item.Address, Field: plans.FieldValue, Item: item.Name}] ||
			isPending[plans.Key{Address: item.causes[0], Field: plans.FieldAbsent}]
	case Cordon, Drain, LogDirMove:
		return isPending[plans.Key{Address: plans.BrokerAddress(*item.Broker)}]
	case Placement, Order:
		for _, cause := range item.causes {
			if !isPending[plans.Key{Address: cause}] && cause != plans.BalanceAddress {
				return false
			}
		}
		return len(item.causes) > 0
	// No merge removes these kinds.
	case Throttle, LowMinISR, FailedLogDir:
	// These kinds are temporary anyway.
	case DeadBroker, Offline, UnderMinISR, UnderReplicated, Applying, Unbalanced, InFlight, Leader:
	}
	return false
}
