package journal

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"ballast/plans"
	"ballast/state"
)

// MaxHistory is how many runs a journal remembers.
const MaxHistory = 100

// Every checkpoint repeats the history, so a run's entry must stay small.
const (
	maxAddresses = 50
	maxReason    = 500 // characters
)

// Run is one run of apply, or a cancel that ended one. It only informs people: nothing is
// decided by it.
type Run struct {
	Started time.Time `json:"started_at"`
	Ended   time.Time `json:"ended_at,omitzero"` // unknown if it is Running or Aborted
	Command string    `json:"command"`
	User    string    `json:"user,omitempty"`
	Host    string    `json:"host,omitempty"`
	Commit  string    `json:"commit,omitempty"` // see Holder
	Plan    Outline   `json:"plan"`
	Result  Result    `json:"result"`
	Reason  string    `json:"reason,omitempty"` // why it stopped
}

// Result is how a run ended.
type Result string

// The results.
const (
	Done       Result = "done"
	Incomplete Result = "incomplete" // the plan was applied, but merged changes conflict or stay open
	Stopped    Result = "stopped"    // part of the plan is left
	Cancelled  Result = "cancelled"
	Aborted    Result = "aborted" // it recorded no end: it was killed, or lost its journal
	Running    Result = "running"
)

// Outline is what the history keeps of a plan.
type Outline struct {
	Digest       string          `json:"digest"`
	Summary      plans.Summary   `json:"summary"`
	Addresses    []plans.Address `json:"addresses"` // the first that it changes, sorted
	AddressCount int             `json:"address_count"`
	LeftOut      []plans.Address `json:"left_out,omitempty"` // the first with errors, conflicts or open keys, sorted

	text []byte // the JSON that it was read from, or nil
}

// outlineFields is an Outline without its methods.
type outlineFields Outline

// UnmarshalJSON keeps the text, which can have the counts of a newer version's steps.
func (o *Outline) UnmarshalJSON(text []byte) error {
	o.text = slices.Clone(text)
	return unmarshal(text, (*outlineFields)(o))
}

// MarshalJSON returns an outline that was read as it was.
func (o Outline) MarshalJSON() ([]byte, error) {
	if o.text != nil {
		return o.text, nil
	}
	return marshal(outlineFields(o))
}

// OutlineOf returns the outline of a plan, with the addresses that were left out of it.
func OutlineOf(p *plans.Plan, leftOut ...plans.Address) *Outline {
	all := state.NotNil(slices.Sorted(maps.Keys(p.Work())))
	leftOut = slices.Sorted(slices.Values(slices.Concat(leftOut, p.LeftOut)))
	return &Outline{
		Digest:       p.Digest,
		Summary:      p.Summary,
		Addresses:    all[:min(len(all), maxAddresses)],
		AddressCount: len(all),
		LeftOut:      leftOut[:min(len(leftOut), maxAddresses)],
	}
}

// historyEntry is a run as a checkpoint has it.
type historyEntry struct {
	Run
	Unknown UnknownFields `json:",embed"`
}

// history adds records up to runs. Elections are not listed: one rolling restart would
// otherwise push all applies out.
type history struct {
	runs   []historyEntry // oldest first
	plan   *Outline       // the plan of the apply that has not ended, or nil
	holder Holder         // who ran the last run
}

func (h *history) add(r Record) {
	if r.Kind == KindBegin {
		h.plan = r.Begin.Outline
	}
	if h.plan == nil {
		return
	}
	waits := r.Kind == KindBegin && r.Begin.Waiting && len(h.runs) > 0
	starts := (r.Kind == KindBegin && !waits) || r.Kind == KindResume
	ends := r.Kind == KindStop || r.Kind == KindEnd
	// A cancel, or an apply that finds nothing left to do, writes only the end.
	endsForAnother := ends && r.Holder != nil && !r.Holder.isSame(h.holder)
	if starts || endsForAnother {
		h.start(r)
	}
	if ends {
		h.end(r)
	}
}

func (h *history) start(r Record) {
	h.holder = *cmp.Or(r.Holder, &Holder{})
	run := Run{
		Started: r.At,
		Command: h.holder.Command,
		User:    h.holder.User,
		Host:    h.holder.Host,
		Commit:  h.holder.Commit,
		Plan:    *h.plan,
		Result:  Aborted,
	}
	if r.Kind == KindResume {
		run.Command += " -resume"
	}
	h.runs = append(h.runs, historyEntry{Run: run})
	h.runs = h.runs[max(0, len(h.runs)-MaxHistory):]
}

func (h *history) end(r Record) {
	run := &h.runs[len(h.runs)-1]
	run.Ended = r.At
	if r.Kind == KindStop {
		run.Result = Stopped
		run.Reason = fmt.Sprintf("%.*s", maxReason, r.Note)
		return
	}
	switch {
	case r.Cancelled:
		run.Result = Cancelled
	case len(run.Plan.LeftOut) > 0:
		run.Result = Incomplete
	default:
		run.Result = Done
	}
	h.plan = nil
}

func (h Holder) isSame(other Holder) bool {
	return h.Host == other.Host && h.PID == other.PID && h.Command == other.Command && h.Since.Equal(other.Since)
}

// History reads the last MaxHistory runs, newest first. It does not take the lock. Its errors
// are those of Read and HeldBy.
func (j *Journal) History(ctx context.Context) ([]Run, error) {
	s, err := j.Read(ctx)
	if err != nil {
		return nil, err
	}
	var runs []Run
	for _, entry := range slices.Backward(s.history.runs) {
		entry.Plan.text = nil // reports have only the fields of their schema
		runs = append(runs, entry.Run)
	}
	if s.history.plan == nil || runs[0].Result != Aborted {
		return runs, nil
	}
	holder, err := j.HeldBy(ctx)
	if holder != nil && holder.isSame(s.history.holder) {
		runs[0].Result = Running
	}
	return runs, err
}
