package journal

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"ballast/internal/lists"
	"ballast/plans"
	"ballast/state"
)

// Cursor is how far `apply -changed` has come for one label of a cluster block. Package merge
// has the rules. It trusts a cursor only as far as git confirms it.
type Cursor struct {
	Cluster     string `json:"cluster,omitempty"`      // the label
	Dir         string `json:"directory,omitempty"`    // the configuration's path in its repository; earlier versions wrote none
	FirstCommit string `json:"first_commit,omitempty"` // identifies the repository; "" if it is unknown

	Commit  string                `json:"commit"`            // the last one that was read
	Behind  []state.AppliedCommit `json:"behind,omitempty"`  // stand in for the parts of Commit with errors, the latest first
	Earlier []string              `json:"earlier,omitempty"` // the last few values of Commit, the latest first, for advice after a force push

	Open []OpenKey `json:"open,omitempty"` // sorted by key
	Plan string    `json:"plan,omitempty"` // the digest of the plan whose requests the keys await

	Unknown UnknownFields `json:",embed"` // SaveCursor keeps these by itself
}

// Applied returns the commits of a cursor for state.Snapshot.LastApplied.
func (c Cursor) Applied() []state.AppliedCommit {
	if c.Commit == "" {
		return nil
	}
	return slices.Concat([]state.AppliedCommit{{Commit: c.Commit, Dir: c.Dir}}, c.Behind)
}

// OpenKey is a merged change that is not applied yet. It has no target: that comes from git.
type OpenKey struct {
	plans.Key
	Since    string    `json:"since"`                     // the commit that declared the old value
	SinceDir string    `json:"since_directory,omitempty"` // the configuration's path in that commit; earlier versions wrote none
	Opened   time.Time `json:"opened_at"`
	Expected []string  `json:"expected,omitempty"` // the live values that can be overwritten; none until one is known
	Reason   string    `json:"reason,omitempty"`   // why the last run left it open

	TopicID string  `json:"topic_id,omitempty"` // set for a deletion: the only topic that it can delete
	Closed  []int32 `json:"closed,omitempty"`   // set for a replication factor: the partitions that are done
	Copied  int64   `json:"copied,omitempty"`   // set for the balance: the bytes of the copies that were started
	Copying bool    `json:"copying,omitempty"`  // a plan that has not ended copies replicas for the key
	Sent    []Sent  `json:"sent,omitempty"`     // the requests for the key whose outcome no run has seen

	// The other fields are about the cursor's plan.
	Started bool      `json:"started,omitempty"` // the plan has the key
	Partial bool      `json:"partial,omitempty"` // the key stays open after the plan
	Awaits  []Request `json:"awaits,omitempty"`  // the last of these to succeed closes the key
	Copies  []Copy    `json:"copies,omitempty"`  // the copies that Copied does not count yet

	Unknown UnknownFields `json:",embed"` // SaveCursor keeps these by itself
}

// Sent is a request without an answer, or a move that has not ended.
type Sent struct {
	Request
	At time.Time `json:"at"`
}

// Copy is a request with the bytes that it copies.
type Copy struct {
	Request
	Bytes int64 `json:"bytes"`
}

// cursorChange is the difference between two values of a cursor. Keys that stay as they are can be
// many, and are not written again.
type cursorChange struct {
	Name   string      `json:"name"`             // see State.Cursors
	To     Cursor      `json:"to"`               // with only the keys that are new or have changed
	Closed []plans.Key `json:"closed,omitempty"` // the keys that it no longer has
}

// applyTo returns a cursor after the change.
func (c *cursorChange) applyTo(before Cursor) Cursor {
	removed := lists.Set(c.Closed)
	for _, key := range c.To.Open {
		removed[key.Key] = true
	}
	after := c.To
	after.Open = append(lists.Filter(before.Open, func(k OpenKey) bool { return !removed[k.Key] }), c.To.Open...)
	slices.SortFunc(after.Open, func(a, b OpenKey) int { return a.Compare(b.Key) })
	return after
}

// Cursors returns the cursors by their names, which mean nothing else. They are copies, which
// the caller can change. Open keys of kinds that only a newer version knows are left out. They stay in the
// journal until that version closes them.
func (s *State) Cursors() map[string]Cursor {
	cursors := deepCopy(s.cursors)
	for name, c := range cursors {
		c.Open = lists.Filter(c.Open, func(k OpenKey) bool { return k.IsKnown() })
		cursors[name] = c
	}
	return cursors
}

// deepCopy returns a part of a record as the next run would read it.
func deepCopy[T any](v T) (copied T) {
	text, err := marshal(v)
	if err == nil {
		err = unmarshal(text, &copied)
	}
	if err != nil {
		panic(err) // the types of records have no values that JSON lacks
	}
	return copied
}

// SaveCursor records how a cursor differs from the one with its name in State.Cursors. If it does not,
// nothing is written. The caller must hold the lock.
func (j *Journal) SaveCursor(ctx context.Context, name string, c Cursor, now time.Time) error {
	if i := slices.IndexFunc(c.Open, func(k OpenKey) bool { return !k.IsKnown() }); i >= 0 {
		return fmt.Errorf("%s is not a kind of change that can be pending", c.Open[i].Words())
	}
	if err := j.refresh(ctx); err != nil {
		return err
	}
	change := changeBetween(j.state.Cursors()[name], deepCopy(c))
	if change == nil {
		return nil
	}
	change.Name = name
	if err := j.Held(ctx); err != nil {
		return err
	}
	return j.Append(ctx, Record{At: now.UTC(), Kind: KindCursor, Cursor: change})
}

// changeBetween returns the change from one cursor to another, or nil if they are the same. It keeps
// the unknown fields of the first, and of its keys.
func changeBetween(before, after Cursor) *cursorChange {
	left := map[plans.Key]OpenKey{}
	for _, key := range before.Open {
		left[key.Key] = key
	}
	change := &cursorChange{To: after}
	change.To.Open = nil
	change.To.Unknown = before.Unknown
	for _, key := range after.Open {
		key.Unknown = left[key.Key].Unknown
		if !reflect.DeepEqual(key, left[key.Key]) {
			change.To.Open = append(change.To.Open, key)
		}
		delete(left, key.Key)
	}
	change.Closed = slices.SortedFunc(maps.Keys(left), plans.Key.Compare)
	before.Open = nil
	if len(change.Closed) == 0 && reflect.DeepEqual(change.To, before) {
		return nil
	}
	return change
}

// addCursors adds what a record says about open keys. A key closes with the record that shows
// its write has succeeded. So however a run ends, the next one does not repeat that write.
func (s *State) addCursors(r Record) {
	maps.Copy(s.cursors, r.Cursors)
	if r.Cursor != nil {
		s.cursors[r.Cursor.Name] = r.Cursor.applyTo(s.cursors[r.Cursor.Name])
	}
	for name, c := range s.cursors {
		if s.Begin == nil || s.Begin.Outline == nil || s.Begin.Outline.Digest != c.Plan {
			continue
		}
		sent, succeeded := s.requestsIn(r)
		if len(sent)+len(succeeded) == 0 {
			continue
		}
		open := make([]OpenKey, 0, len(c.Open))
		for _, key := range c.Open {
			key.countCopies(sent)
			key.noteSent(sent, succeeded, r.At)
			if closed := key.advance(succeeded); !closed {
				open = append(open, key)
			}
		}
		c.Open = open
		s.cursors[name] = c
	}
}

// requestsIn returns the requests that a record sends, and for those that it shows to be over,
// whether they have succeeded. A move that was accepted is over only when it has ended,
// and a request without an answer is not over.
func (s *State) requestsIn(r Record) (sent, succeeded map[Request]bool) {
	sent, succeeded = map[Request]bool{}, map[Request]bool{}
	switch w := s.Last.Write; {
	case r.Write != nil:
		for _, item := range r.Write.Items {
			sent[Request{r.Write.Op, item}] = true
		}
	case r.Answer != nil && w != nil:
		for i, item := range w.Items {
			if outcome := r.Answer.of(i); outcome == Refused || (outcome == Accepted && w.Op != opReassign) {
				succeeded[Request{w.Op, item}] = outcome == Accepted
			}
		}
	case r.Kind == KindEnded, r.Kind == KindLost:
		for _, move := range r.Moves {
			succeeded[MoveRequest(plans.Reassign, move.Topic, move.Partition)] = r.Kind == KindEnded
		}
	}
	return sent, succeeded
}

// MoveRequest names the reassignment or the election of a partition.
func MoveRequest(kind plans.Kind, topic string, partition int32) Request {
	return Request{Op(kind), Item{Address: plans.TopicAddress(topic), N: partition}}
}

// StepRequest names a step that succeeds or fails as a whole.
func StepRequest(s *plans.Step) Request {
	return Request{Op(s.Kind), Item{Address: s.Address, N: int32(s.ID)}}
}

func (k *OpenKey) countCopies(sent map[Request]bool) {
	var left []Copy
	for _, c := range k.Copies {
		if sent[c.Request] {
			k.Copied += c.Bytes
		} else {
			left = append(left, c)
		}
	}
	k.Copies = left
}

// noteSent updates Sent. Keys without a live value do not need it.
func (k *OpenKey) noteSent(sent, over map[Request]bool, at time.Time) {
	k.Sent = slices.DeleteFunc(slices.Clone(k.Sent), func(s Sent) bool {
		_, isOver := over[s.Request]
		return isOver || sent[s.Request]
	})
	for _, request := range k.Awaits {
		if sent[request] && len(k.Expected) > 0 {
			k.Sent = append(k.Sent, Sent{Request: request, At: at})
		}
	}
}

// advance notes the requests that have succeeded, and reports whether they close the key.
func (k *OpenKey) advance(succeeded map[Request]bool) (closed bool) {
	if !slices.ContainsFunc(k.Awaits, func(r Request) bool { return succeeded[r] }) {
		return false
	}
	var left []Request
	for _, request := range k.Awaits {
		if !succeeded[request] {
			left = append(left, request)
		} else if k.Field == plans.FieldReplicationFactor && request.Op == opReassign {
			k.Closed = append(slices.Clip(k.Closed), request.N)
		}
	}
	k.Awaits = left
	return len(left) == 0 && !k.Partial
}
