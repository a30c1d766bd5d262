package apply

import (
	"fmt"
	"strings"
	"time"

	"ballast/apply/journal"
	"ballast/apply/throttle"
	"ballast/config"
	"ballast/plans"
	"ballast/state"
)

// Env is what every command works with.
type Env struct {
	Cluster Cluster
	Journal *journal.Journal // not locked yet; a command that writes locks it and leaves it locked
	Clock   Clock            // nil: WallClock
	Stop    <-chan struct{}  // closed at the first signal; nil: never
	Events  func(Event)      // nil: nobody listens. Called from one goroutine
	Holder  journal.Holder   // who runs, for the lock

	LockTimeout time.Duration // how long to wait for another run's lock
}

// Options is what Run needs.
type Options struct {
	Env
	Plan        *plans.Plan        // nil with Resume: the journal holds it
	Approvals   []journal.Approval // that the plan carries out or closes, for the journal
	LeftOut     []plans.Address    // that were refused or postponed, for the history
	Resume      bool               // continue with the journal's plan
	Settings    *config.Apply      // with Resume: the limits that hold instead of the plan's; nil: the plan's
	Principal   string             // for the command that grants a missing right: "User:NAME", quoted for a shell
	Rate        <-chan float64     // factors that change the throttle of a run at work; nil: never
	Throttle    *int64             // bytes per second instead of the plan's; 0: none
	MaxDuration time.Duration      // the run ends by then, and starts no move that would not; 0: no limit
	Began       time.Time          // from when MaxDuration counts, if the caller has waited for the lock; zero: now

	// Foresee is set in a rehearsal whose clock only advances in Sleep. It returns the time until the
	// cluster next changes by itself, or 0 if it does not. The run skips most rounds until then.
	Foresee func() time.Duration

	// Approve is the part of the preflight that needs the configuration. It gets the plan and the
	// live cluster, and its error refuses the plan. Nil approves.
	Approve func(*plans.Plan, *state.Snapshot) error
}

// Exit is a run's exit status.
type Exit int

// The exit statuses of a run.
const (
	ExitDone    Exit = 0 // the cluster is as planned
	ExitRefused Exit = 1 // nothing of this run was written
	ExitStopped Exit = 3 // something of the plan is left to do
)

// Result is how a run ended.
type Result struct {
	Exit    Exit          `json:"exit"`
	Counts  plans.Summary `json:"counts"`          // what this plan's runs have carried out
	Already plans.Summary `json:"already"`         // what was as planned before
	Elapsed float64       `json:"elapsed_seconds"` // that this plan's runs have worked
	Earlier float64       `json:"-"`               // the seconds of Elapsed before this run
	Wrote   bool          `json:"-"`               // this run has sent a write to the cluster
	Moves   MoveCounts    `json:"moves"`
	Plan    *plans.Plan   `json:"-"` // with Resume the journal's

	WriteDelay *throttle.Report `json:"write_delay,omitempty"` // nil if no producers were measured during copies

	Applied  map[plans.Kind]int `json:"applied,omitempty"`  // how many parts of each kind were carried out
	Cordoned []state.BrokerID   `json:"cordoned,omitempty"` // brokers whose cordon was set or removed

	Reason      string                      `json:"reason,omitempty"`        // why it stopped
	Holds       []Hold                      `json:"holds,omitempty"`         // what could not be waited for any longer
	Left        []Left                      `json:"left,omitempty"`          // parts of the plan that did not begin
	InFlight    []state.OngoingReassignment `json:"in_flight,omitempty"`     // moves of ours that continue
	LogDirMoves []plans.LogDirMove          `json:"log_dir_moves,omitempty"` // the same between log dirs
	Deferred    []Left                      `json:"deferred,omitempty"`      // parts that Holds kept from being done
	Failed      []Left                      `json:"failed,omitempty"`        // parts that cannot be done any more
	Throttles   []ThrottleChange            `json:"throttles,omitempty"`     // ours that stay on, with what was Before
	HeldMinISR  []HeldMinISR                `json:"held_min_isr,omitempty"`  // holds that stay
	CanResume   bool                        `json:"can_resume,omitempty"`    // `apply -resume` continues
	CanCancel   bool                        `json:"can_cancel,omitempty"`    // `cancel` undoes what is in flight

	Outdated    bool `json:"-"` // a part has failed because somebody else has changed the cluster
	JournalLost bool `json:"-"` // the journal or its lock was lost, so another run can be at work
}

// HeldMinISR is a topic whose min.insync.replicas is still lowered at the end of a run.
type HeldMinISR struct {
	Topic string `json:"topic"`
	Why   string `json:"why,omitempty"` // a gate that keeps it from being restored; "" if a copy needs it
	Undo  string `json:"undo"`          // the command that restores it by hand
}

// MoveCounts are the moves of existing partitions in a plan, and those taken over from earlier runs.
type MoveCounts struct {
	All  int `json:"all"`
	Done int `json:"done"`
}

// Left is a part of the plan that was not carried out.
type Left struct {
	Step       int           `json:"step"`
	Kind       plans.Kind    `json:"kind"`
	Address    plans.Address `json:"address,omitempty"`
	Topic      string        `json:"topic,omitempty"`
	Partitions []int32       `json:"partitions,omitempty"`
	Why        string        `json:"why,omitempty"`
}

// Refusal is the error of a command that has written nothing. Its exit status is 1.
type Refusal struct {
	Code    string   // stable, e.g. "stale_plan", "locked", "other_cluster"
	Summary string   // one line, what is wrong
	Items   []string // one line each, what exactly
	Next    string   // what to do, or to type
}

func (r *Refusal) Error() string {
	var b strings.Builder
	b.WriteString(r.Summary)
	for _, item := range r.Items {
		fmt.Fprintf(&b, "\n  %s", item)
	}
	if r.Next != "" {
		fmt.Fprintf(&b, "\n%s", r.Next)
	}
	return b.String()
}
