package review

import (
	"maps"
	"slices"

	"ballast/apply/journal"
	"ballast/config"
	"ballast/planner"
	"ballast/plans"
)

// Reviewed is a file given with -approved.
type Reviewed struct {
	ID    string      // identifies it in the journal
	Plan  *plans.Plan // nil if it cannot be used: it then approves nothing in its scope
	Scope plans.Scope
}

// Merge is the input of Decide.
type Merge struct {
	Desired  *config.Desired
	Reviews  []Reviewed         // in the order of their merges
	Recorded []journal.Approval // by earlier runs
	Within   plans.Scope        // other addresses stay open for a later run
	Drift    *plans.Plan        // see DriftPlan
	// Make plans from the live cluster. It can be called many times.
	Make func(d *config.Desired, scope plans.Scope) *plans.Plan
}

// Decision is what a run does with the open approvals.
type Decision struct {
	// Plan changes only what is approved. It is errored if the configuration has errors that
	// belong to no address. Nothing else is decided then.
	Plan *plans.Plan
	// Refused has sentences, without full stops, for each address that needs another review.
	Refused map[plans.Address][]string
	// Postponed has addresses that can be applied alone, but not with the rest of the plan.
	// For instance, a policy limits the bytes of one plan. They stay open.
	Postponed []plans.Address
	// Approvals are those that this run continues or closes, for the journal.
	Approvals []journal.Approval
	// Throttle is a new rate that was reviewed, in bytes per second, or nil. Like -throttle,
	// it also holds for the moves in flight.
	Throttle *int64
}

// Open returns the approvals that are neither done nor refused.
func (m *Merge) Open() []journal.Approval {
	type key struct {
		review  string
		address plans.Address
	}
	recorded := map[key]journal.Approval{}
	for _, a := range m.Recorded {
		recorded[key{review: a.Review, address: a.Address}] = a
	}
	var open []journal.Approval
	for _, review := range m.Reviews {
		for _, address := range m.addressesOf(review) {
			a, known := recorded[key{review: review.ID, address: address}]
			if !known {
				a = journal.Approval{Review: review.ID, Address: address, State: journal.ApprovalOpen}
			}
			if a.State == journal.ApprovalOpen && m.Within.Has(address) {
				open = append(open, a)
			}
		}
	}
	return open
}

// addressesOf returns the scope of a review as a list. For a plan of everything, these are
// the addresses that needed a change at the review, or need one now.
func (m *Merge) addressesOf(review Reviewed) []plans.Address {
	if review.Scope.Limited {
		return review.Scope.Addresses
	}
	addresses := slices.Collect(maps.Keys(m.Drift.Requests()))
	addresses = slices.AppendSeq(addresses, maps.Keys(topicErrors(m.Drift)))
	if review.Plan != nil {
		addresses = slices.AppendSeq(addresses, maps.Keys(review.Plan.Requests()))
	}
	return plans.Only(addresses...).Addresses
}

// Decide checks each open address alone, and plans those that stay within their approvals.
func (m *Merge) Decide() *Decision {
	open := m.Open()
	approved := m.approved(open)
	s := &selector{makePlan: m.Make, desired: withApprovedBalance(m.Desired, approved), approved: approved}
	s.Refused = map[plans.Address][]string{}
	var addresses []plans.Address
	for _, a := range open {
		addresses = append(addresses, a.Address)
	}
	s.Plan = s.makePlan(s.desired, plans.Only()) // an empty scope shows the errors that belong to no address
	if s.Plan.Errored {
		return &s.Decision
	}
	s.admit(plans.Only(addresses...).Addresses)
	if s.Plan.Summary.TopicsDelete > 0 {
		s.Plan = s.makePlan(withApprovedDeletions(s.desired, approved), s.Plan.Scope)
	}
	s.Plan.Outside = outside(s.Plan, m.Drift)
	throttle := approved.ChangedThrottle()
	isFixedRate := throttle != nil
	if isFixedRate && *throttle == m.Desired.Apply.Throttle {
		s.Throttle = &throttle.BytesPerSecond
	}

	requests := s.Plan.Requests()
	for _, a := range open {
		switch {
		case s.Refused[a.Address] != nil:
			a.State = journal.ApprovalRefused
		case !s.Plan.Scope.Has(a.Address):
			continue // postponed
		case requests[a.Address] == nil:
			a.State = journal.ApprovalDone
		}
		s.Approvals = append(s.Approvals, a)
	}
	return &s.Decision
}

// approved adds up the open approvals.
func (m *Merge) approved(open []journal.Approval) *plans.Approved {
	approved := plans.NewApproved()
	for _, review := range m.Reviews {
		used := map[plans.Address]int64{}
		for _, a := range open {
			if a.Review == review.ID {
				used[a.Address] = max(0, a.Bytes) // a journal cannot raise a budget
			}
		}
		if review.Plan != nil {
			approved.Add(review.Plan, used)
		}
	}
	type setting struct{ attribute, value string }
	inEffect := map[setting]bool{} // a cache, since each answer reads all topics
	approved.DefaultInEffect = func(attribute, value string) bool {
		key := setting{attribute: attribute, value: value}
		if _, ok := inEffect[key]; !ok {
			inEffect[key] = planner.DefaultInEffect(m.Desired, m.Drift, attribute, value)
		}
		return inEffect[key]
	}
	return approved
}

// withApprovedBalance lowers max_copy to what is left of the reviewed bytes.
func withApprovedBalance(d *config.Desired, approved *plans.Approved) *config.Desired {
	if d.Balance == nil {
		return d
	}
	maxCopy := approved.BytesLeft(plans.BalanceAddress)
	if d.Balance.MaxCopy != nil {
		maxCopy = min(maxCopy, *d.Balance.MaxCopy)
	}
	limited := *d
	limited.Balance = new(*d.Balance)
	limited.Balance.MaxCopy = &maxCopy
	return &limited
}

// withApprovedDeletions lowers each max_bytes to what the review covers. apply checks it
// again right before the deletion, which can be hours later.
func withApprovedDeletions(d *config.Desired, approved *plans.Approved) *config.Desired {
	limited := *d
	limited.Absent = slices.Clone(d.Absent)
	for i := range limited.Absent {
		t := &limited.Absent[i]
		t.MaxBytes = min(t.MaxBytes, approved.DeletionLimit(t.Name))
	}
	return &limited
}
