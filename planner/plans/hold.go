package plans

import (
	"cmp"
	"slices"
	"strconv"

	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/state"
)

// Hold is a valid change that a plan holds back, because it would do harm now. The rest of the plan goes on.
//
// Reviews, jobs and drift reports read only these fields, so they need no code for a new kind of hold.
type Hold struct {
	// Changes has the keys that wait, each with its reason.
	Changes []Unmet `json:"changes,omitempty"`
	// Partitions limits some keys of Changes to the partitions that must stay as they are. Other keys wait as a whole.
	// Only the planner reads it. For users, the reasons name these partitions.
	Partitions map[Key][]state.TopicPartition `json:"-"`
	Until      Until                          `json:"until"`
	// Needs has the broker defaults that must be set first. If a job is about to set them, only time is missing.
	Needs []Key `json:"needs,omitempty"`
	// Why names the cause. Its remedies are the way out.
	Why diag.Diagnostic `json:"why"`
	// IsAlone is true if the other changes that were merged with these must go on, as other revocations must. Otherwise a
	// job leaves out those that can depend on them, such as the other values of a quota.
	IsAlone bool `json:"alone,omitempty"`
	// IsUrgent is true if a repair, a drain or a demotion waits.
	IsUrgent bool `json:"urgent,omitempty"`
}

// These are the reasons of new partitions that wait with their topic's replication factor, and of their pins.
const (
	PartitionsWaitReason = "they wait until the topic has its declared replication factor"
	PinsWaitReason       = "the pins of its new partitions wait with those partitions"
)

// Until says what ends the wait of a Hold.
type Until string

// These are the ends of a wait.
const (
	// UntilLater needs only time: a broker must return, a copy must end, or a read must succeed.
	UntilLater Until = "time"
	// UntilEdit needs one edit of the files, which accepts no loss.
	UntilEdit Until = "edit"
	// UntilOperator needs somebody who acts on the cluster, or more than one merge.
	UntilOperator Until = "operator"
)

// Add adds a key to the hold. The reason is a sentence without a full stop.
//
// The key of a topic's factor, replicas or leaders can have a partition as its item, as in an Edit. Only that partition
// then waits. Such keys share one entry in Changes, which has the first reason.
func (h *Hold) Add(key Key, reason string) {
	topic, isTopic := key.Address.Topic()
	if !isTopic || !key.CanMove() {
		h.Changes = append(h.Changes, Unmet{Key: key, Reason: reason})
		return
	}
	whole := TopicKey(topic, key.Field, "")
	isListed := h.Partitions[whole] != nil || slices.ContainsFunc(h.Changes, func(u Unmet) bool { return u.Key == whole })
	if !isListed {
		h.Changes = append(h.Changes, Unmet{Key: whole, Reason: reason})
	}
	if id, err := strconv.ParseInt(key.Item, 10, 32); err != nil {
		delete(h.Partitions, whole)
	} else if !isListed || h.Partitions[whole] != nil {
		if h.Partitions == nil {
			h.Partitions = map[Key][]state.TopicPartition{}
		}
		h.Partitions[whole] = append(h.Partitions[whole], state.TopicPartition{Topic: topic, Partition: int32(id)})
	}
}

// KeysOf returns one of the hold's keys in the form that Scope.Keys has. If it waits only for some partitions of its
// topic, the result has a key for each.
func (h Hold) KeysOf(key Key) []Key {
	partitions, isLimited := h.Partitions[key]
	if _, isTopic := key.Address.Topic(); !isLimited || !isTopic {
		return []Key{key}
	}
	return lists.Map(partitions, func(tp state.TopicPartition) Key {
		return TopicKey(tp.Topic, key.Field, strconv.Itoa(int(tp.Partition)))
	})
}

// IsError reports whether the hold is an error in a plan that a person makes. Otherwise it is only a warning there.
// That depends on whether its code has a diag.Class.
func (h Hold) IsError() bool { return h.Why.Class() != 0 && h.Until != UntilLater }

// Hold records a hold, whose changes the plan must lack. It returns the diagnostic that the caller must add.
//
// No hold stops a plan. Its severity is:
//
//	                       UntilLater  UntilEdit                    UntilOperator
//	plan and apply         warning     see Hold.IsError             see Hold.IsError
//	a job                  warning     warning                      warning
//	a review (FailReview)  warning     error, if the review adds it warning
//
// The severity decides exit codes. Views call a hold "Waiting", unless it fails a review.
func (p *Plan) Hold(h Hold) diag.Diagnostic {
	usual := Blocked
	if h.Until == UntilLater {
		usual = Waiting
	}
	h.Changes = slices.Clone(h.Changes)
	for i := range h.Changes {
		h.Changes[i].State, h.Changes[i].Code = cmp.Or(h.Changes[i].State, usual), h.Why.Code
	}
	h.Why.Severity = diag.SeverityWarning
	if h.IsError() && !p.Scope.IsMerge {
		h.Why.Severity, p.Errored = diag.SeverityError, true
		if len(h.Changes) > 0 {
			h.Why.LeftOut = h.Why.Address
		}
	}
	h.Why.Waits = !StopsPlan(h.Why)
	p.Holds, p.Unmet = append(p.Holds, h), append(p.Unmet, h.Changes...)
	return h.Why
}

// FailReview makes an error of each hold that an edit in the pull request would end. isEdited reports whether the pull
// request asks for the change of a key. No review fails for an urgent hold.
func (p *Plan) FailReview(isEdited func(Key) bool) {
	fails := map[string]bool{}
	for i, h := range p.Holds {
		isOwn := h.IsError() || slices.ContainsFunc(h.Changes, func(u Unmet) bool { return isEdited(u.Key) })
		if h.Until == UntilEdit && isOwn && !h.IsUrgent {
			p.Holds[i].Why.Severity, p.Holds[i].Why.Waits = diag.SeverityError, false
			fails[h.Why.Key()], p.Errored = true, true
		}
	}
	for i, d := range p.Diagnostics {
		if len(fails) > 0 && fails[d.Key()] {
			p.Diagnostics[i].Severity, p.Diagnostics[i].Waits = diag.SeverityError, false
		}
	}
}

// markWaiting restores diag.Diagnostic.Waits, which a plan document does not have.
func (p *Plan) markWaiting() {
	waits := map[string]bool{}
	for i := range p.Holds {
		why := &p.Holds[i].Why
		why.Waits = !StopsPlan(*why)
		waits[why.Key()] = why.Waits
	}
	for i, d := range p.Diagnostics {
		p.Diagnostics[i].Waits = d.Code == WindowCode || (len(waits) > 0 && waits[d.Key()])
	}
}

// WaitingAddresses returns the sorted addresses whose changes are held back, without those that fail a review.
func (p *Plan) WaitingAddresses() (addresses []Address) {
	for _, h := range lists.Filter(p.Holds, func(h Hold) bool { return h.Why.Waits }) {
		for _, u := range h.Changes {
			addresses = append(addresses, u.Address)
		}
	}
	return lists.SortedUnique(addresses)
}

// AwaitingDefaults returns the keys that wait for a broker default. See Hold.Needs.
func (p *Plan) AwaitingDefaults() map[Key]bool {
	keys := map[Key]bool{}
	for _, h := range p.Holds {
		for _, u := range h.Changes {
			if len(h.Needs) > 0 {
				keys[u.Key] = true
			}
		}
	}
	return keys
}

// HoldsOfWholeChanges returns the holds that are not IsAlone.
func (p *Plan) HoldsOfWholeChanges() []Hold {
	return lists.Filter(p.Holds, func(h Hold) bool { return !h.IsAlone })
}

// HeldAddresses marks the addresses at which a hold takes a change out of the plan altogether.
func (p *Plan) HeldAddresses() map[Address]bool {
	return lists.Set(lists.Map(p.HoldsOfWholeChanges(), func(h Hold) Address { return Address(h.Why.Address) }))
}

// BeforeGuards returns the plan together with the changes that guards have taken out. That is p itself if there are
// none. The result shows what the files ask for, and must never run.
func (p *Plan) BeforeGuards() *Plan { return cmp.Or(p.Unguarded, p) }
