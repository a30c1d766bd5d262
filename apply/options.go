package apply

import (
	"time"

	"ballast/apply/event"
	"ballast/apply/session"
	"ballast/apply/settings"
	"ballast/apply/step"
	"ballast/apply/throttle"
	"ballast/config"
	"ballast/plans"
	"ballast/state"
)

// Options is what Run needs.
type Options struct {
	Env
	Plan        *plans.Plan     // nil with Resume: the journal holds it
	LeftOut     []plans.Address // whose keys conflict or stay open, for the history
	Resume      bool            // continue with the journal's plan
	Settings    *config.Apply   // with Resume: the limits that hold instead of the plan's; nil: the plan's
	Principal   string          // "User:NAME", quoted for a shell; shown in the command that grants a missing right
	Rate        <-chan float64  // factors that change the throttle of a run at work; nil: never
	Throttle    *int64          // bytes per second instead of the plan's; 0: none
	MaxDuration time.Duration   // the run ends by then, and starts no move that would not; 0: no limit
	Began       time.Time       // from when MaxDuration counts, if the caller has waited for the lock; zero: now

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
	Elapsed float64       `json:"elapsed_seconds"` // the seconds that this plan's runs have worked
	Earlier float64       `json:"-"`               // the seconds of Elapsed before this run
	Wrote   bool          `json:"-"`               // this run has sent a write to the cluster
	Moves   MoveCounts    `json:"moves"`
	Plan    *plans.Plan   `json:"-"` // with Resume the journal's

	WriteDelay *throttle.Report `json:"write_delay,omitempty"` // nil if no producers were measured during copies

	Applied  map[plans.Kind]int `json:"applied,omitempty"`  // how many parts of each kind were carried out
	Cordoned []state.BrokerID   `json:"cordoned,omitempty"` // brokers whose cordon was set or removed

	Reason      string                      `json:"reason,omitempty"`        // why it stopped
	Blockers    []event.Blocker             `json:"holds,omitempty"`         // what could not be waited for any longer
	Left        []Left                      `json:"left,omitempty"`          // parts of the plan that did not begin
	InFlight    []state.OngoingReassignment `json:"in_flight,omitempty"`     // moves of ours that continue
	LogDirMoves []plans.LogDirMove          `json:"log_dir_moves,omitempty"` // the same between log dirs
	Deferred    []Left                      `json:"deferred,omitempty"`      // parts that Blockers kept from being done
	Failed      []Left                      `json:"failed,omitempty"`        // parts that cannot be done any more
	Throttles   []event.ThrottleChange      `json:"throttles,omitempty"`     // ours that stay on, with what was Before
	HeldMinISR  []HeldMinISR                `json:"held_min_isr,omitempty"`  // holds that stay
	CanResume   bool                        `json:"can_resume,omitempty"`    // `apply -resume` continues
	CanCancel   bool                        `json:"can_cancel,omitempty"`    // `cancel` undoes what is in flight

	Outdated    bool `json:"-"` // a part has failed because the cluster is not as the plan assumes
	JournalLost bool `json:"-"` // the journal or its lock was lost, so another run can be at work
}

// MoveCounts are the moves of existing partitions in a plan, and those taken over from earlier runs.
type MoveCounts struct {
	All  int `json:"all"`
	Done int `json:"done"`
}

// The types of the packages below that appear in this package's functions and results.
type (
	Env        = session.Env
	Cluster    = session.Cluster
	Clock      = session.Clock
	WallClock  = session.WallClock
	Refusal    = session.Refusal
	Left       = step.Left
	HeldMinISR = settings.HeldMinISR
)
