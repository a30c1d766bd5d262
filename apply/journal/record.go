package journal

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"time"

	"ballast/apply/temporary"
	"ballast/apply/throttle"
	"ballast/plans"
	"ballast/state"
)

// Version is the version of the journal's records.
const Version = 3

// Kind says what a Record is about.
type Kind string

// The kinds of records.
const (
	KindBegin    Kind = "begin"    // the first: the plan, and what an earlier run has left
	KindResume   Kind = "resume"   // another run continues
	KindWrite    Kind = "write"    // a write to the cluster is about to be sent
	KindAnswer   Kind = "answer"   // what the cluster answered to it
	KindEnded    Kind = "ended"    // moves of ours have ended
	KindLost     Kind = "lost"     // moves of ours are over, but not as planned
	KindReleased Kind = "released" // temporary settings are restored, or no longer ours
	KindCordons  Kind = "cordons"  // a drain is about to extend somebody else's cordons
	KindCursor   Kind = "cursor"   // `apply -changed` has moved a cursor, or has changed its open keys
	KindPace     Kind = "pace"     // how fast the copies are, for status
	KindStop     Kind = "stop"     // a run stopped before its end
	KindEnd      Kind = "end"      // the plan is carried out, or cancelled
)

// Record is one entry of a journal.
type Record struct {
	Seq         int64                     `json:"seq"` // from 1, without gaps
	At          time.Time                 `json:"at"`
	Kind        Kind                      `json:"kind"`
	Begin       *Begin                    `json:"begin,omitempty"`
	Write       *Write                    `json:"write,omitempty"`
	Answer      *Answer                   `json:"answer,omitempty"`
	Moves       []plans.Move              `json:"moves,omitempty"`         // of ended and lost
	LogDirMoves []plans.LogDirMove        `json:"log_dir_moves,omitempty"` // of ended and lost
	Cordons     map[state.BrokerID]string `json:"cordons,omitempty"`       // see State.Cordons
	Released    []temporary.Key           `json:"released,omitempty"`
	Cursors     map[string]Cursor         `json:"cursors,omitempty"` // see State.Cursors
	Pace        *throttle.Pace            `json:"pace,omitempty"`
	Note        string                    `json:"note,omitempty"`      // of stop: why
	Cancelled   bool                      `json:"cancelled,omitempty"` // of end: cancel has ended the plan
	Holder      *Holder                   `json:"holder,omitempty"`
}

// Begin is what a journal begins with: all that another run needs to continue.
type Begin struct {
	Version  int                 `json:"version"`
	Cluster  string              `json:"cluster"`            // its id
	Plan     json.RawMessage     `json:"plan,omitempty"`     // the plan document; none for cancel and elect
	Throttle *int64              `json:"throttle,omitempty"` // as given with -throttle
	Baseline Baseline            `json:"baseline"`
	Moves    []plans.Move        `json:"moves,omitempty"`    // of an earlier run, that may still be in flight
	Settings []temporary.Setting `json:"settings,omitempty"` // of an earlier run, that may still be set

	Outline     *Outline                  `json:"outline,omitempty"`       // of Plan
	History     []Run                     `json:"history,omitempty"`       // the earlier runs, oldest first
	LogDirMoves []plans.LogDirMove        `json:"log_dir_moves,omitempty"` // like Moves
	Cordons     map[state.BrokerID]string `json:"cordons,omitempty"`       // see State.Cordons

	Cursors   map[string]Cursor `json:"cursors,omitempty"`   // see State.Cursors
	Suspended []Suspended       `json:"suspended,omitempty"` // oldest first
	Waiting   bool              `json:"waiting,omitempty"`   // no run begins: the plan was suspended, and waits for -resume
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
	OpCancel   Op = "cancel"    // of moves in flight
	OpReorder  Op = "reorder"   // puts a list back in its order after a cancel
	OpHandOver Op = "hand_over" // elects the planned leader at the start of a copy
	OpSet      Op = "set"       // temporary settings
	OpRestore  Op = "restore"   // temporary settings, as they were before

	OpChooseLogDir Op = "choose_log_dir" // of new replicas
	OpCancelLogDir Op = "cancel_log_dir" // of moves between log dirs
)

// Write is a write to the cluster that is about to be sent.
type Write struct {
	Op       Op                  `json:"op"`
	Items    []Item              `json:"items,omitempty"`    // of a step
	Moves    []plans.Move        `json:"moves,omitempty"`    // of reassign, cancel, reorder and hand_over
	Settings []temporary.Setting `json:"settings,omitempty"` // of set and restore

	LogDirMoves []plans.LogDirMove  `json:"log_dir_moves,omitempty"` // of move_log_dir
	LogDirs     []state.AlterLogDir `json:"log_dirs,omitempty"`      // of choose_log_dir and cancel_log_dir
}

// Item is a part of a plan that succeeds or fails alone.
type Item struct {
	Address plans.Address `json:"address"`
	N       int32         `json:"n"` // the partition, if it is about one; otherwise the step's id

	Partition string `json:"partition,omitempty"` // of a move between log dirs, whose N is the broker
}

// Answer is what the cluster answered to the write whose Seq is Write. The maps have errors
// by the index of the write's item. Items in neither map were accepted.
type Answer struct {
	Write   int64          `json:"write"`
	Refused map[int]string `json:"refused,omitempty"` // and was not carried out
	Unknown map[int]string `json:"unknown,omitempty"` // no answer: it may have been carried out
}

// Holder is who holds the lock, from where and since when.
type Holder struct {
	User    string    `json:"who,omitempty"`
	Host    string    `json:"host,omitempty"`
	PID     int       `json:"pid,omitempty"`
	Command string    `json:"verb,omitempty"`
	Since   time.Time `json:"since"`
	Commit  string    `json:"commit,omitempty"` // of the configuration; ends in "-dirty" if its files differ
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

// A line of the journal is a JSON object whose first member has a fixed width: the CRC-32 of
// the object without that member. The checksum covers the exact bytes, so it is verified
// before anything is parsed.
const (
	headerStart = `{"sum":"`
	headerBytes = len(`{"sum":"01234567",`)
)

// header returns what replaces the opening brace of a record's JSON.
func header(body []byte) []byte {
	return fmt.Appendf(nil, `%s%08x",`, headerStart, crc32.ChecksumIEEE(body))
}

// Encode returns a record as one line with its checksum, without a line break.
func Encode(r Record) ([]byte, error) {
	body, err := json.Marshal(r)
	if err != nil {
		return nil, err
	}
	return append(header(body), body[len("{"):]...), nil
}

// verifiedBody returns the JSON of a line's record, if its checksum is right.
func verifiedBody(line []byte) ([]byte, error) {
	if len(line) == 0 {
		return nil, errors.New("it is empty")
	}
	if len(line) < headerBytes || !bytes.HasPrefix(line, []byte(headerStart)) {
		return nil, errors.New("not a record of a ballast journal")
	}
	body := append([]byte("{"), line[headerBytes:]...)
	if !bytes.HasPrefix(line, header(body)) {
		return nil, fmt.Errorf("its checksum is wrong, not %08x: it was edited or damaged", crc32.ChecksumIEEE(body))
	}
	return body, nil
}

// checkVersion comes before the strict decoding, which would only report an unknown field.
func checkVersion(body []byte) error {
	var r struct{ Begin *struct{ Version int } }
	if json.Unmarshal(body, &r) != nil || r.Begin == nil || r.Begin.Version == Version {
		return nil
	}
	return fmt.Errorf("it has journal version %d, and this ballast reads version %d. The ballast that wrote it can finish its run",
		r.Begin.Version, Version)
}

// Decode reads one line. It returns an error for a wrong checksum, another Version, or a
// record that no run writes.
func Decode(line []byte) (Record, error) {
	var r Record
	body, err := verifiedBody(line)
	if err != nil {
		return r, err
	}
	if err := checkVersion(body); err != nil {
		return r, err
	}
	dec := json.NewDecoder(bytes.NewReader(body))
	dec.DisallowUnknownFields()
	if err := dec.Decode(&r); err != nil {
		return r, err
	}
	return r, r.validate()
}

// validate refuses a record that no run writes: one with the content of another kind, or with
// a config that is not a temporary setting.
func (r Record) validate() error {
	hasContent := map[Kind]bool{KindBegin: r.Begin != nil, KindWrite: r.Write != nil, KindAnswer: r.Answer != nil}
	if has, needed := hasContent[r.Kind]; needed && !has {
		return fmt.Errorf("it is a %s record without its content", r.Kind)
	}
	for kind, has := range hasContent {
		if has && kind != r.Kind {
			return fmt.Errorf("it is a %q record with the content of another kind", r.Kind)
		}
	}
	var settings []temporary.Setting
	if r.Begin != nil {
		settings = append(settings, r.Begin.Settings...)
	}
	if r.Write != nil {
		settings = append(settings, r.Write.Settings...)
	}
	for _, s := range settings {
		if err := s.Validate(); err != nil {
			return err
		}
	}
	return nil
}

// EncodePlan returns a plan in the form of Begin.Plan.
func EncodePlan(p *plans.Plan) (json.RawMessage, error) {
	var out bytes.Buffer
	if err := plans.Encode(&out, p); err != nil {
		return nil, err
	}
	return bytes.TrimSpace(out.Bytes()), nil
}

// DecodePlan reads the plan as a plan file is read: one whose steps do not follow
// from its changes, or that was edited, is refused.
func (b *Begin) DecodePlan(name string) (*plans.Plan, error) {
	return plans.Decode(bytes.NewReader(b.Plan), "the plan in "+name)
}
