package journal

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// Cursor records how far `apply -changed` has come for one cluster block: the last applied commit, and the
// merged changes that are still open. The journal only stores cursors. Package merge has the rules for
// them, and trusts a cursor only as far as git confirms it.
type Cursor struct {
	// Cluster is the label of the cluster block.
	Cluster string `json:"cluster,omitempty"`
	// Dir is the path of the configuration in its repository.
	Dir string `json:"directory,omitempty"`
	// FirstCommit identifies the repository by its first commit. It is empty if that commit is unknown.
	FirstCommit string `json:"first_commit,omitempty"`

	// Commit is the last applied commit. Each of its changes is either in the cluster or in Open.
	Commit string `json:"commit"`
	// Behind lists older commits, latest first. Parts of the configuration that have errors in Commit were last
	// applied from these commits. It is empty if there are no such parts.
	Behind []state.AppliedCommit `json:"behind,omitempty"`
	// Earlier lists the last few values of Commit, latest first. After a force push, they help to suggest
	// a commit for -since.
	Earlier []string `json:"earlier,omitempty"`

	// Trees maps Commit, and each commit in Behind, to git's tree id of the configuration's directory. The tree ids
	// identify these commits after a force push, or in another repository.
	Trees map[string]string `json:"trees,omitempty"`

	// Open lists the open changes, sorted by key.
	Open []OpenChange `json:"open,omitempty"`
	// Plan is the digest of the plan that applies the pending changes. OpenChange.Awaits refers to its requests.
	Plan string `json:"plan,omitempty"`
	// Stale is true if another plan has written since the open changes were checked, and may have resolved some.
	Stale bool `json:"stale,omitempty"`

	// Unknown is carried over by SaveCursor, so callers can ignore it.
	Unknown UnknownFields `json:",embed"`
}

// Applied returns Commit and Behind in the form of state.Snapshot.LastApplied.
func (c Cursor) Applied() []state.AppliedCommit {
	if c.Commit == "" {
		return nil
	}
	return slices.Concat([]state.AppliedCommit{{Commit: c.Commit, Dir: c.Dir}}, c.Behind)
}

// Cause says why a merged change is open.
type Cause string

// Only a pending change is tried again. The others stay open until somebody changes the cluster or git.
const (
	CausePending   Cause = ""
	CauseConflict  Cause = "conflict"  // The write would undo a change by hand, or do more than was reviewed.
	CauseCancelled Cause = "cancelled" // `ballast cancel` has stopped its copies.
	CauseSkipped   Cause = "skipped"   // It removes access, and appears only in commits that had no job.
)

// OpenChange is a change that was merged, and that the cluster does not have yet. It does not store the new
// value, which always comes from git.
type OpenChange struct {
	plans.Key
	Cause Cause `json:"cause,omitempty"`
	// Since is the commit that declared the old value.
	Since string `json:"since"`
	// SinceDir is the path of the configuration in that commit.
	SinceDir string `json:"since_directory,omitempty"`
	// SinceTree is git's tree id of that directory. See Cursor.Trees.
	SinceTree string `json:"since_tree,omitempty"`
	// Opened is when a job first saw the change.
	Opened time.Time `json:"opened_at"`
	// Expected lists the live values that the change is allowed to overwrite. It is empty until such a
	// value is known.
	Expected []plans.OwnValue `json:"expected,omitempty"`
	// Reason says why the last run did not apply the change.
	Reason string `json:"reason,omitempty"`

	// TopicID is set for a deletion. The change deletes the topic only if it still has this id.
	TopicID string `json:"topic_id,omitempty"`
	// Closed is set for a change of the replication factor. It lists the partitions that no run writes for this
	// change: those that are done, are pinned, or conflict.
	Closed []int32 `json:"closed,omitempty"`
	// Copied is set for a rebalance. It is the total size in bytes of the copies that were started.
	Copied int64 `json:"copied,omitempty"`
	// Copying is true if an unfinished plan copies replicas for the change.
	Copying bool `json:"copying,omitempty"`
	// Postponed is true if a job has already failed because a gate of apply postponed the change.
	Postponed bool `json:"postponed,omitempty"`
	// Refused is true if Kafka refused the change in the last job. It is stored for commands without write
	// access, which cannot ask Kafka themselves.
	Refused bool `json:"refused,omitempty"`
	// Sent lists the requests for the change whose outcome no run has seen.
	Sent []Sent `json:"sent,omitempty"`

	// The remaining fields refer to the plan that Cursor.Plan names. Started is true if that plan includes
	// the change.
	Started bool `json:"started,omitempty"`
	// Partial is true if the plan applies only a part of the change. The change then stays pending.
	Partial bool `json:"partial,omitempty"`
	// Awaits lists the plan's requests for the change that have not succeeded yet. The change is done when
	// the last of them succeeds, unless it is Partial.
	Awaits []Request `json:"awaits,omitempty"`
	// Copies lists the plan's copies that have not started, and are therefore not counted in Copied.
	Copies []Copy `json:"copies,omitempty"`

	// Unknown is carried over by SaveCursor, so callers can ignore it.
	Unknown UnknownFields `json:",embed"`
}

// IsPending reports whether the next job tries the change again.
func (k OpenChange) IsPending() bool { return k.Cause == CausePending }

// Sent is a request whose outcome is unknown: it got no answer, or it started a move that has not ended.
// At is when it was sent.
type Sent struct {
	Request
	At time.Time
}

// Copy is a request that copies a replica, with the size of that copy.
type Copy struct {
	Request
	Bytes int64
}

// cursorChange is the content of a cursor record: the difference between the old and the new cursor. A
// cursor can have many open changes, so the unchanged ones are not written again.
type cursorChange struct {
	// Name is the cursor's key in State.Cursors.
	Name string `json:"name"`
	// To is the new cursor, with only those open changes that are new or modified.
	To Cursor `json:"to"`
	// Closed lists the keys that are no longer open.
	Closed []plans.Key `json:"closed,omitempty"`
}

// applyTo returns the cursor that results from applying c to the given cursor.
func (c *cursorChange) applyTo(before Cursor) Cursor {
	closedOrReplaced := lists.Set(c.Closed)
	for _, open := range c.To.Open {
		closedOrReplaced[open.Key] = true
	}
	after := c.To
	after.Open = lists.Filter(before.Open, func(k OpenChange) bool { return !closedOrReplaced[k.Key] })
	after.Open = append(after.Open, c.To.Open...)
	slices.SortFunc(after.Open, func(a, b OpenChange) int { return a.Compare(b.Key) })
	return after
}

// Cursors returns copies of the cursors by name. A name only identifies a cursor, and has no other
// meaning. Open changes of kinds that only a newer version knows are left out. They stay in the journal
// until that version applies them.
func (s *State) Cursors() map[string]Cursor {
	cursors := deepCopy(s.cursors)
	for name, c := range cursors {
		c.Open = lists.Filter(c.Open, func(k OpenChange) bool { return k.IsKnown() })
		cursors[name] = c
	}
	return cursors
}

// deepCopy copies a part of a record by encoding and decoding it. The copy is therefore exactly what the
// next run would read.
func deepCopy[T any](v T) (copied T) {
	text, err := marshal(v)
	if err == nil {
		err = unmarshal(text, &copied)
	}
	if err != nil {
		panic(err) // Every value of a record's types can be encoded as JSON.
	}
	return copied
}

// SaveCursor stores c under a name. It records only how c differs from the stored cursor, and writes
// nothing if they are equal. The caller must hold the lock. It fails if the lock is lost, if the journal
// cannot be written, or if an open change is of an unknown kind.
func (j *Journal) SaveCursor(ctx context.Context, name string, c Cursor, now time.Time) error {
	if i := slices.IndexFunc(c.Open, func(k OpenChange) bool { return !k.IsKnown() }); i >= 0 {
		return fmt.Errorf("%s is not a kind of change that can be open", c.Open[i].Words())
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

// changeBetween returns the difference between two cursors, or nil if they are equal. The result keeps the
// unknown fields of the old cursor and of its open changes.
func changeBetween(before, after Cursor) *cursorChange {
	unmatched := map[plans.Key]OpenChange{} // the old open changes that were not found in the new cursor so far
	for _, open := range before.Open {
		unmatched[open.Key] = open
	}
	var newOrModified []OpenChange
	for _, open := range after.Open {
		old := unmatched[open.Key]
		open.Unknown = old.Unknown
		if !reflect.DeepEqual(open, old) {
			newOrModified = append(newOrModified, open)
		}
		delete(unmatched, open.Key)
	}
	change := &cursorChange{To: after, Closed: slices.SortedFunc(maps.Keys(unmatched), plans.Key.Compare)}
	change.To.Open = newOrModified
	change.To.Unknown = before.Unknown

	hasSameOpenChanges := len(change.Closed) == 0 && len(newOrModified) == 0
	if hasSameOpenChanges && equalExceptOpen(before, change.To) {
		return nil
	}
	return change
}

// equalExceptOpen reports whether two cursors are equal in all fields but Open.
func equalExceptOpen(a, b Cursor) bool {
	a.Open, b.Open = nil, nil
	return reflect.DeepEqual(a, b)
}

// addCursors updates the cursors with a record. If the record shows that the last request of a pending change has
// succeeded, the change is closed at once, without a cursor record. So even if a run is killed right afterwards, the
// next run does not apply the change again.
func (s *State) addCursors(r Record) {
	if r.Cursor != nil {
		s.cursors[r.Cursor.Name] = r.Cursor.applyTo(s.cursors[r.Cursor.Name])
	}
	for name, c := range s.cursors {
		awaitsCurrentPlan := s.Begin != nil && s.Begin.Outline != nil && s.Begin.Outline.Digest == c.Plan
		if !awaitsCurrentPlan {
			// The cursor does not track this plan's requests, so any write may have resolved some of its open changes.
			mayResolveChanges := r.Kind == KindWrite && len(c.Open) > 0
			c.Stale = c.Stale || mayResolveChanges
			s.cursors[name] = c
			continue
		}
		sent, over, succeeded := s.requestsIn(r)
		if len(sent)+len(over) == 0 {
			continue
		}
		stillOpen := make([]OpenChange, 0, len(c.Open))
		for _, open := range c.Open {
			open.countCopies(sent)
			open.noteSent(sent, over, r.At)
			if isDone := open.advance(succeeded); !isDone {
				stillOpen = append(stillOpen, open)
			}
		}
		c.Open = stillOpen
		s.cursors[name] = c
	}
}

// requestsIn returns three sets of requests from a record: those that are about to be sent, those that are now over,
// and those that are over and have succeeded. A request without an answer is not over, and an accepted move is over
// only when it has ended.
func (s *State) requestsIn(r Record) (sent, over, succeeded map[Request]bool) {
	sent, over, succeeded = map[Request]bool{}, map[Request]bool{}, map[Request]bool{}
	w := s.Last.Write // If r is an answer, it belongs to this write.
	switch {
	case r.Write != nil:
		for _, item := range r.Write.Items {
			sent[Request{r.Write.Op, item}] = true
		}
	case r.Answer != nil && w != nil:
		for i, item := range w.Items {
			outcome := r.Answer.of(i)
			hasSucceeded := outcome == Accepted && w.Op != opReassign // An accepted move has only started.
			isOver := hasSucceeded || outcome == Refused
			if isOver {
				request := Request{w.Op, item}
				over[request] = true
				succeeded[request] = hasSucceeded
			}
		}
	case r.Kind == KindEnded, r.Kind == KindLost:
		for _, move := range r.Moves {
			request := MoveRequest(plans.Reassign, move.Topic, move.Partition)
			over[request] = true
			succeeded[request] = r.Kind == KindEnded
		}
	}
	return sent, over, succeeded
}

// countCopies removes each copy whose request is being sent from k.Copies, and adds its size to k.Copied.
func (k *OpenChange) countCopies(sent map[Request]bool) {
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

// noteSent updates k.Sent: it adds the awaited requests that are being sent, and removes the requests that are over.
//
// The list helps a later run to avoid undoing a change by hand. For example, a run sends a request to change a value
// from 1 to 2, and is killed. The next run finds 1. The request may have failed, or somebody may have set the value
// back. So that run repeats the request only if it is recent, and otherwise reports a conflict.
//
// If k.Expected is empty, no old value is known that a later run could find again, so nothing is added.
func (k *OpenChange) noteSent(sent, over map[Request]bool, at time.Time) {
	k.Sent = slices.DeleteFunc(slices.Clone(k.Sent), func(s Sent) bool {
		return over[s.Request] || sent[s.Request] // A request that is sent again is added below, with the new time.
	})
	for _, request := range k.Awaits {
		if sent[request] && len(k.Expected) > 0 {
			k.Sent = append(k.Sent, Sent{Request: request, At: at})
		}
	}
}

// advance removes the requests that have succeeded from Awaits. For a change of the replication factor, it adds
// the partitions of finished moves to Closed. It reports whether the whole change is now done.
func (k *OpenChange) advance(succeeded map[Request]bool) (isDone bool) {
	if !slices.ContainsFunc(k.Awaits, func(r Request) bool { return succeeded[r] }) {
		return false
	}
	var left []Request
	for _, request := range k.Awaits {
		if !succeeded[request] {
			left = append(left, request)
		} else if k.Field == plans.FieldReplicationFactor && request.Op == opReassign {
			k.Closed = append(slices.Clip(k.Closed), request.Partition)
		}
	}
	k.Awaits = left
	return len(left) == 0 && !k.Partial
}
