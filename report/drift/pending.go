package drift

import (
	"cmp"
	"slices"
	"time"

	"ballast/apply/journal"
	"ballast/config/diag"
	"ballast/plans"
)

// Pending is a merged change that `apply -changed` has not applied yet.
type Pending struct {
	plans.Key
	Opened     string `json:"opened_at"` // RFC 3339
	AgeSeconds int64  `json:"age_seconds"`
	Reason     string `json:"reason"`
}

// MarkPending lists open keys as pending. The differences that they remove are not drift.
func (r *Report) MarkPending(open []journal.OpenKey, now time.Time) {
	if len(open) == 0 {
		return
	}
	isOpen := map[plans.Key]bool{}
	for _, key := range open {
		r.Pending = append(r.Pending, Pending{
			Key:        key.Key,
			Opened:     key.Opened.UTC().Format(time.RFC3339),
			AgeSeconds: int64(max(0, now.Sub(key.Opened).Seconds())),
			Reason:     cmp.Or(key.Reason, "a run has started it, and has not ended"),
		})
		isOpen[key.Key] = true
		isOpen[causeKey(key.Address, key.Field)] = true
	}
	// An error that keeps a topic from being created or deleted is the reason of its key, and hides nothing.
	r.Diagnostics = slices.DeleteFunc(r.Diagnostics, func(d diag.Diagnostic) bool {
		return isOpen[plans.TopicKey(d.Topic, plans.FieldExists, "")]
	})
	r.Errored = len(r.Diagnostics) > 0
	durable := []Item{}
	for _, item := range r.Durable {
		if !item.isRemovedBy(isOpen) {
			durable = append(durable, item)
		}
	}
	r.Durable = durable
	r.Drifted = r.hasDrift()
}

// causeKey stands for all keys of an address that move replicas or leaders. For other fields it
// is the zero key.
func causeKey(address plans.Address, field plans.Field) plans.Key {
	switch field {
	case plans.FieldReplicationFactor, plans.FieldReplicas, plans.FieldLeaders, plans.FieldDrain, plans.FieldDead:
		return plans.Key{Address: address}
	default:
		return plans.Key{}
	}
}

func (item *Item) isRemovedBy(isOpen map[plans.Key]bool) bool {
	switch item.Kind {
	case Missing, Present:
		return isOpen[plans.TopicKey(item.Topic, plans.FieldExists, "")]
	case Config:
		return isOpen[plans.TopicKey(item.Topic, plans.FieldConfig, item.Name)]
	case Partitions:
		return isOpen[plans.TopicKey(item.Topic, plans.FieldPartitions, "")]
	case ReplicationFactor:
		return isOpen[plans.TopicKey(item.Topic, plans.FieldReplicationFactor, "")]
	case ACLMissing, ACLSurplus:
		return isOpen[plans.ACLKey(item.acl)] || isOpen[plans.AbsentKey(item.Principal)]
	case Value:
		return isOpen[plans.Key{Address: item.Address, Field: plans.FieldValue, Item: item.Name}] ||
			isOpen[plans.Key{Address: item.causes[0], Field: plans.FieldAbsent}]
	case Cordon, Drain, LogDirMove:
		return isOpen[plans.Key{Address: plans.BrokerAddress(*item.Broker)}]
	case Placement, Order:
		for _, cause := range item.causes {
			if !isOpen[plans.Key{Address: cause}] && cause != plans.BalanceAddress {
				return false
			}
		}
		return len(item.causes) > 0
	case Throttle, LowMinISR, FailedLogDir: // no merge removes them
	case DeadBroker, Offline, UnderMinISR, UnderReplicated, Applying, Unbalanced, InFlight, Leader: // they do not last
	}
	return false
}
