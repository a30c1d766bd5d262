package workflow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"time"

	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/state"
	"ballast/state/kafka"
	"ballast/workflow/offsets"
)

// Reset is a planned reset or deletion of a group's offsets. It takes no lock, and leaves the journal alone.
type Reset struct {
	Plan *offsets.Plan

	ws       *workspace
	request  offsets.Request
	isDryRun bool
}

// ResetResult says what a reset has done.
type ResetResult struct {
	Plan *offsets.Plan
	// Done has the changes that were read back. Failed says why each of the others is not known to be done.
	Done   []offsets.Change
	Failed map[state.TopicPartition]error
	// Deleted has the partitions whose new offset has already fallen below the start of the log.
	Deleted map[state.TopicPartition]bool
	// GroupErr says why a group that was to be deleted is not known to be gone.
	GroupErr error
	// UndoFile has the old offsets that can be restored, and RestFile the new ones of Failed. Each is "" if there are
	// none. IsInCheckout means that they were saved in a git checkout.
	UndoFile, RestFile string
	IsInCheckout       bool
}

// IsVerified reports whether all offsets are as planned, and can be used.
func (r *ResetResult) IsVerified() bool {
	return len(r.Failed) == 0 && len(r.Deleted) == 0 && r.GroupErr == nil
}

// PlanReset plans a reset, and changes nothing. Except for a dry run, it also refuses members that Kafka would
// refuse, and missing permissions. The caller must close the result.
func PlanReset(ctx context.Context, o Options, request offsets.Request, isDryRun bool) (*Reset, error) {
	o.Connect.Writes = !isDryRun
	r := &Reset{ws: newWorkspace(o), request: request, isDryRun: isDryRun}
	err := r.ws.connectForGroups(ctx, request.Group)
	if err == nil {
		err = r.plan(ctx)
	}
	if err != nil {
		r.Close()
		return nil, err
	}
	return r, nil
}

// Close closes the connections.
func (r *Reset) Close() { r.ws.close() }

// Cluster names the cluster for a confirmation prompt.
func (r *Reset) Cluster() string { return r.ws.describeCluster() }

func (r *Reset) plan(ctx context.Context) error {
	reading, err := r.readAndCheck(ctx)
	if err != nil {
		return err
	}
	s := reading.Cluster
	partitions, err := r.request.Partitions(s, &reading.Groups[0])
	if err = cmp.Or(err, r.checkExists(reading, partitions)); err != nil {
		return err
	}
	isCovered := lists.Set(partitions)
	queries := lists.Filter(s.OffsetQueries(), func(q state.OffsetQuery) bool {
		return isCovered[q.TopicPartition] && s.Partition(q.TopicPartition).Offsets != nil
	})
	if r.Plan, err = offsets.Make(r.request, reading, partitions, r.lookUpTime(ctx, s, queries)); err != nil {
		return err
	}
	r.Plan.Gaps = r.ws.Client.HaveGaps(ctx, queries)
	r.Plan.ListSkipped(func(tp state.TopicPartition, from, to, end int64) ([]state.Record, error) {
		return r.ws.Client.Records(ctx, state.OffsetQuery{TopicPartition: tp, Leader: s.Partition(tp).Leader}, from, to, end)
	})
	return r.checkTopicPermissions(ctx)
}

// lookUpTime returns the first records from the requested time on, or nil for another target.
func (r *Reset) lookUpTime(ctx context.Context, s *state.Snapshot, queries []state.OffsetQuery) state.FirstRecords {
	to, isTime := r.request.To.(offsets.Time)
	if !isTime {
		return nil
	}
	return r.ws.Client.ReplayStarts(ctx, s, lists.Map(queries, func(q state.OffsetQuery) state.OffsetQuery {
		q.Since = time.UnixMilli(max(0, to.UnixMilli())) // Negative timestamps have special meanings.
		return q
	}))
}

func (r *Reset) read(ctx context.Context) (*state.GroupsReading, error) {
	name := r.request.Group
	reading, err := r.ws.Client.ReadGroups(ctx, func(listed []state.GroupListing) []state.GroupListing {
		return withUnlisted([]string{name}, lists.Filter(listed, func(g state.GroupListing) bool { return g.Name == name }))
	}, r.request.Topics())
	if err != nil {
		return nil, err
	}
	return reading, reading.Groups[0].Err
}

// Apply saves the old offsets in a file, writes the change, and reads it back. After an error without a result, no
// offset has changed.
func (r *Reset) Apply(ctx context.Context) (*ResetResult, error) {
	now, err := r.readAndCheck(ctx)
	if err != nil {
		return nil, err
	}
	if err := r.Plan.CheckCurrent(now); err != nil {
		return nil, err
	}
	result := &ResetResult{Plan: r.Plan, Deleted: map[state.TopicPartition]bool{}}
	if result.UndoFile, err = r.save("old-offsets", r.Plan.OldOffsets()); err != nil {
		return nil, diag.Fail("Cannot save the old offsets", "%v\nNothing was written. Use a writable directory.", err)
	}
	ctx = context.WithoutCancel(ctx) // From here on, the user must learn the outcome.
	if err := r.write(ctx, result); err != nil {
		_ = os.Remove(result.UndoFile) // There is nothing to undo, and a file that stays does no harm.
		return nil, err
	}
	r.verify(ctx, result)
	rest := r.Plan.NewOffsets()
	maps.DeleteFunc(rest, func(tp state.TopicPartition, _ int64) bool { return result.Failed[tp] == nil })
	result.RestFile, err = r.save("remaining-offsets", rest)
	result.IsInCheckout = result.UndoFile+result.RestFile != "" && isInCheckout()
	return result, err
}

// write sends the change, and notes its failures in the result. It returns an error if Kafka has refused all of it.
func (r *Reset) write(ctx context.Context, result *ResetResult) error {
	isRefusal := func(err error) bool { return err != nil && !errors.As(err, new(*kafka.UncertainError)) }
	changed := offsets.PartitionsOf(r.Plan.Changed())
	switch {
	case r.request.DeletesGroup():
		result.Failed = map[state.TopicPartition]error{}
		if result.GroupErr = r.ws.Client.DeleteGroup(ctx, r.request.Group); isRefusal(result.GroupErr) {
			return r.explainRefusal(ctx, "", result.GroupErr)
		}
		return nil
	case r.request.Deletes():
		result.Failed = r.ws.Client.DeleteOffsets(ctx, r.request.Group, changed)
	default:
		result.Failed = r.ws.Client.CommitOffsets(ctx, r.request.Group, r.Plan.NewOffsets())
	}
	if len(changed) > 0 && lists.All(changed, func(tp state.TopicPartition) bool { return isRefusal(result.Failed[tp]) }) {
		return r.explainRefusal(ctx, changed[0].Topic, result.Failed[changed[0]])
	}
	return nil
}

// save writes offsets to a new file, if there are any.
func (r *Reset) save(kind string, list map[state.TopicPartition]int64) (string, error) {
	if len(list) == 0 {
		return "", nil
	}
	return offsets.WriteFile(kind, r.request.Group, list, time.Now())
}

// isInCheckout reports whether the current directory is part of a git checkout.
func isInCheckout() bool {
	for dir, _ := os.Getwd(); dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, ".git")); err == nil {
			return true
		}
	}
	return false
}

// verify reads the group again, and completes a result. What it reads counts, and not the response to the write.
func (r *Reset) verify(ctx context.Context, result *ResetResult) {
	now, err := r.read(ctx)
	if err != nil {
		err = fmt.Errorf("accepted, but not read back: %w", err)
	}
	if r.request.DeletesGroup() {
		result.GroupErr = cmp.Or(result.GroupErr, err, errors.New("accepted, but a consumer may have created it again"))
		if err == nil && now.Groups[0].IsMissing {
			result.GroupErr = nil
		}
	}
	for _, c := range r.Plan.Changed() {
		switch tp := c.TopicPartition; {
		case err == nil && now.Groups[0].OffsetOf(tp) == c.New:
			delete(result.Failed, tp)
			result.Done = append(result.Done, c)
			p := now.Cluster.Partition(tp)
			if c.New != offsets.None && p != nil && p.Offsets != nil && c.New < p.Offsets.Earliest {
				result.Deleted[tp] = true
			}
		case result.Failed[tp] != nil:
		case err != nil:
			result.Failed[tp] = err
		default:
			result.Failed[tp] = fmt.Errorf("accepted, but the offset is now %s, so a consumer may be running",
				offsets.Format(now.Groups[0].OffsetOf(tp)))
		}
	}
}
