package journal

import (
	"slices"

	"ballast/plans"
)

// Approval records the progress of one address in a reviewed plan. It can only limit what that
// plan approves: a run that is not given the plan does nothing for it.
type Approval struct {
	Review  string        `json:"review"` // identifies the reviewed plan
	Address plans.Address `json:"address"`
	State   ApprovalState `json:"state"`
	Bytes   int64         `json:"bytes,omitempty"` // of the copies that were started for it
}

// ApprovalState is the state of an Approval. Only an open one changes.
type ApprovalState string

// The states of an approval.
const (
	ApprovalOpen    ApprovalState = "open"
	ApprovalDone    ApprovalState = "done"
	ApprovalRefused ApprovalState = "refused"
)

// keptReviews is how many reviewed plans the journal remembers.
const keptReviews = 500

// WithUpdates returns a list of approvals with newer versions of some, and new ones at its end.
func WithUpdates(approvals, updates []Approval) []Approval {
	type key struct {
		review  string
		address plans.Address
	}
	var merged []Approval
	index := map[key]int{}
	for _, a := range slices.Concat(approvals, updates) {
		if i, known := index[key{a.Review, a.Address}]; known {
			merged[i] = a
			continue
		}
		index[key{a.Review, a.Address}] = len(merged)
		merged = append(merged, a)
	}
	return merged
}

// Recent returns the approvals of the latest reviewed plans.
func Recent(approvals []Approval) []Approval {
	kept := map[string]bool{}
	for _, a := range slices.Backward(approvals) {
		if len(kept) < keptReviews {
			kept[a.Review] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(approvals), func(a Approval) bool { return !kept[a.Review] })
}
