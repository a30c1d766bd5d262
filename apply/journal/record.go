package journal

import (
	"encoding/json"
	"fmt"
	"time"

	"ballast/apply/temporary"
	"ballast/apply/throttle"
	"ballast/plans"
	"ballast/state"
)

// Kind says what a Record is about.
type Kind string

// The kinds of records.
const (
	KindCheckpoint Kind = "checkpoint" // the first: what all earlier records added up to
	KindBegin      Kind = "begin"      // a new plan begins, and takes over what earlier runs have left
	KindResume     Kind = "resume"     // another run continues
	KindWrite      Kind = "write"      // a write to the cluster is about to be sent
	KindAnswer     Kind = "answer"     // what the cluster answered to it
	KindEnded      Kind = "ended"      // moves of ours have ended
	KindLost       Kind = "lost"       // moves of ours are over, but not as planned
	KindReleased   Kind = "released"   // temporary settings are restored, or no longer ours
	KindCordons    Kind = "cordons"    // a drain is about to extend somebody else's cordons
	KindCursor     Kind = "cursor"     // `apply -changed` has moved a cursor, or has changed its open keys
	KindPace       Kind = "pace"       // how fast the copies are, for status
	KindStop       Kind = "stop"       // a run stopped before its end
	KindEnd        Kind = "end"        // the plan is carried out, or cancelled
)

// Record is one entry of a journal.
type Record struct {
	Seq    int64     `json:"seq"` // from 1 at the checkpoint, without gaps
	At     time.Time `json:"at"`
	Kind   Kind      `json:"kind"`
	Holder *Holder   `json:"holder,omitempty"` // in records that begin or end a run

	// Each of these is set in records of the kind with its name.
	Checkpoint *Checkpoint               `json:"checkpoint,omitempty"`
	Begin      *Begin                    `json:"begin,omitempty"`
	Write      *Write                    `json:"write,omitempty"`
	Answer     *Answer                   `json:"answer,omitempty"`
	Released   []temporary.Key           `json:"released,omitempty"`
	Cordons    map[state.BrokerID]string `json:"cordons,omitempty"` // see State.Cordons
	Cursor     *cursorChange             `json:"cursor,omitempty"`
	Pace       *throttle.Pace            `json:"pace,omitempty"`

	Moves       []plans.Move       `json:"moves,omitempty"`         // in the kinds ended and lost
	LogDirMoves []plans.LogDirMove `json:"log_dir_moves,omitempty"` // in the kinds ended and lost
	Note        string             `json:"note,omitempty"`          // in the kind stop: why the run stopped
	Cancelled   bool               `json:"cancelled,omitempty"`     // in the kind end: cancel has ended the plan
	Cursors     map[string]Cursor  `json:"cursors,omitempty"`       // in the kind cursor up to version 3: whole cursors

	// The next checkpoint record has the last value of each unknown field.
	Unknown UnknownFields `json:",embed"`
}

// Begin is all that another run needs to continue a plan.
type Begin struct {
	Plan      json.RawMessage `json:"plan,omitempty"`     // the plan document; none for cancel and elect
	Outline   *Outline        `json:"outline,omitempty"`  // sums up Plan
	Throttle  *int64          `json:"throttle,omitempty"` // as given with -throttle
	Baseline  Baseline        `json:"baseline"`
	Suspended []Suspended     `json:"suspended,omitempty"` // oldest first
	Waiting   bool            `json:"waiting,omitempty"`   // no run begins: the plan was suspended, and waits for -resume

	Unknown UnknownFields `json:",embed"`
}

// Baseline is what was unhealthy before the first write. No gate waits for it.
type Baseline struct {
	Dead        []state.BrokerID       `json:"dead,omitempty"`
	Offline     []state.TopicPartition `json:"offline,omitempty"` // without a leader
	UnderMinISR []state.TopicPartition `json:"under_min_isr,omitempty"`
}

// Op is a kind of write to the cluster: a plans.Kind, or one of those below.
type Op string

// The writes that are not steps.
const (
	OpCancel   Op = "cancel"    // cancels moves in flight
	OpReorder  Op = "reorder"   // puts a list back in its order after a cancel
	OpHandOver Op = "hand_over" // elects the planned leader at the start of a copy
	OpSet      Op = "set"       // temporary settings
	OpRestore  Op = "restore"   // temporary settings, as they were before

	OpChooseLogDir Op = "choose_log_dir" // chooses the log dirs of new replicas
	OpCancelLogDir Op = "cancel_log_dir" // cancels moves between log dirs
)

// Write is a write to the cluster that is about to be sent.
type Write struct {
	Op       Op                  `json:"op"`
	Items    []Item              `json:"items,omitempty"`    // the parts of a step
	Moves    []plans.Move        `json:"moves,omitempty"`    // set for reassign, cancel, reorder and hand_over
	Settings []temporary.Setting `json:"settings,omitempty"` // set for set and restore

	LogDirMoves []plans.LogDirMove  `json:"log_dir_moves,omitempty"` // set for move_log_dir
	LogDirs     []state.AlterLogDir `json:"log_dirs,omitempty"`      // set for choose_log_dir and cancel_log_dir
}

// Item is a part of a plan that succeeds or fails alone.
type Item struct {
	Address plans.Address `json:"address"`
	N       int32         `json:"n"` // the partition, if it is about one; otherwise the step's id

	Partition string `json:"partition,omitempty"` // set for a move between log dirs; N is then the broker
}

// Answer is what the cluster answered to the write whose Seq is Write. The maps have errors
// by the index of the write's item. Items in neither map were accepted.
type Answer struct {
	Write   int64          `json:"write"`
	Refused map[int]string `json:"refused,omitempty"` // these were not carried out
	Unknown map[int]string `json:"unknown,omitempty"` // no answer: it may have been carried out
}

// Holder is who holds the lock, from where and since when.
type Holder struct {
	User    string    `json:"who,omitempty"`
	Host    string    `json:"host,omitempty"`
	PID     int       `json:"pid,omitempty"`
	Command string    `json:"verb,omitempty"`
	Since   time.Time `json:"since"`
	Commit  string    `json:"commit,omitempty"` // the configuration's commit; ends in "-dirty" if its files differ
}

func (h Holder) String() string {
	s := h.Command
	if s == "" {
		s = "a run"
	}
	if h.User != "" {
		s += " by " + h.User
	}
	if h.Host != "" {
		s += " on " + h.Host
	}
	if h.PID > 0 {
		s += fmt.Sprintf(" (process %d)", h.PID)
	}
	if !h.Since.IsZero() {
		s += " since " + h.Since.UTC().Format(time.RFC3339)
	}
	return s
}
