package journal

import (
	"context"
	"maps"
	"slices"
	"time"

	"ballast/plans"
)

// Cursor is how far `apply -changed` has come in one directory of a repository. Package merge
// has the rules. It trusts a key only as far as git confirms it.
type Cursor struct {
	Commit string    `json:"commit"`         // the last one that was read
	Open   []OpenKey `json:"open,omitempty"` // sorted by key
	Plan   string    `json:"plan,omitempty"` // the digest of the plan whose requests the keys await
}

// OpenKey is a merged change that is not applied yet. It has no target: that comes from git.
type OpenKey struct {
	plans.Key
	Since    string    `json:"since"` // the commit that declared the old value
	Opened   time.Time `json:"opened_at"`
	Expected []string  `json:"expected,omitempty"` // the live values that can be overwritten; none until one is known
	Reason   string    `json:"reason,omitempty"`   // why the last run left it open

	TopicID string  `json:"topic_id,omitempty"` // of a deletion: the only topic that it can delete
	Closed  []int32 `json:"closed,omitempty"`   // of a replication factor: the partitions that are done
	Copied  int64   `json:"copied,omitempty"`   // of the balance: the bytes of the copies that were started
	Sent    []Sent  `json:"sent,omitempty"`     // the requests for the key whose outcome no run has seen

	// The other fields are about the cursor's plan.
	Started bool      `json:"started,omitempty"` // the plan has the key
	Partial bool      `json:"partial,omitempty"` // the key stays open after the plan
	Awaits  []Request `json:"awaits,omitempty"`  // the last of these to succeed closes the key
	Copies  []Copy    `json:"copies,omitempty"`  // that do not count in Copied yet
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

// SaveCursor records the cursor of a directory, given by its path in the repository. The caller
// must hold the lock. s is the journal's present state, and gets the record, too.
func (j *Journal) SaveCursor(ctx context.Context, s *State, dir string, c Cursor, now time.Time) error {
	if err := j.Held(ctx); err != nil {
		return err
	}
	cursors := map[string]Cursor{dir: c}
	r := Record{At: now.UTC(), Kind: KindCursor, Cursors: cursors}
	write := j.Append
	if s.Begin == nil {
		r = Record{At: now.UTC(), Begin: &Begin{Cursors: cursors}}
		write = j.Begin
	}
	r, err := write(ctx, r)
	if err == nil {
		s.Add(r)
	}
	return err
}

// addCursors adds what a record says about open keys. A key closes with the record that shows
// its write has succeeded. So however a run ends, the next one does not repeat that write.
func (s *State) addCursors(r Record) {
	maps.Copy(s.Cursors, r.Cursors)
	if r.Begin != nil {
		maps.Copy(s.Cursors, r.Begin.Cursors)
	}
	for dir, c := range s.Cursors {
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
		s.Cursors[dir] = c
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
	if len(k.Sent) == 0 {
		k.Sent = nil // as it is once it has been read again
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
