package workflow

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/planner"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/workflow/internal/git"
	"ballast/workflow/merge"
)

// Review makes the plan of a pull request (`plan -base`). It plans only the settings that the checked-out
// commit has changed since it branched from the given base revision. If the plan has errors, the pull request
// should not be merged.
func Review(ctx context.Context, o Options, baseRevision string) (result Planned) {
	ws := newWorkspace(o)
	defer ws.close()
	defer ws.nameCluster(&result)
	// Offline keeps the pull request's files from reading secrets. Without -snapshot, connectForReview still
	// evaluates the cluster block with secrets. So an untrusted pull request needs -snapshot; see SECURITY.md.
	ws.Options.Config.Offline = true
	h, options, err := loadHead(ctx, ws)
	if err != nil {
		return failedPlan(ctx, ws, err)
	}
	defer h.Close()
	r := &review{ws: ws, history: h, options: options, request: merge.PullRequest{Head: h.Latest}}
	planned, err := r.plan(ctx, baseRevision)
	if err == nil {
		err = r.readErr
	}
	if err = errors.Join(err, h.Err()); err != nil {
		return failedPlan(ctx, ws, err)
	}
	return planned
}

// review is one run of `plan -base`.
type review struct {
	ws      *workspace
	history *git.History
	options planner.Options
	// request has the versions of the configuration:
	//   - Head is the pull request's version.
	//   - Target is the base branch's version, which can have errors. If the pull request has moved the
	//     configuration, readBase reads Target again from the old directory.
	//   - Base is what Head is compared with. It is Target, but parts with errors come from the last applied commits.
	request merge.PullRequest
	// readErr is the first failure of request.Read. Package merge reads the last applied commits on demand, and
	// continues without them after a failure. The review is then invalid.
	readErr error
}

// reader is like readerOf, but also keeps the first failure in r.readErr.
func (r *review) reader(ctx context.Context) merge.Reader {
	return func(commit, dir string, only config.Part) (*merge.Version, error) {
		v, err := r.history.Read(ctx, commit, dir, only)
		if err != nil && !errors.Is(err, merge.ErrUnusableCommit) {
			r.readErr = cmp.Or(r.readErr, err)
		}
		return v, err
	}
}

func (r *review) warn(code, summary, detail string, args ...any) {
	r.options.ConfigDiagnostics = append(r.options.ConfigDiagnostics, warning(code, summary, detail, args...))
}

// plan reads the base and the cluster, and plans the difference. Only a failure to read the repository is
// returned as an error. Problems with the configuration or the cluster become errors in the plan.
func (r *review) plan(ctx context.Context, baseRevision string) (Planned, error) {
	commit, err := r.resolve(ctx, baseRevision)
	if err != nil {
		return Planned{}, err
	}
	if r.request.Target, err = r.history.Read(ctx, commit, r.history.Dir, config.Part{}); err != nil {
		return Planned{}, err
	}
	isInFile := func(d diag.Diagnostic) bool { return d.File != "" }
	targetHasFileErrors := slices.ContainsFunc(merge.SharedErrors(r.request.Target.Loaded), isInFile)
	if len(merge.SharedErrors(r.ws.Loaded)) > 0 {
		if targetHasFileErrors {
			r.warn("base_unreadable", "The base branch has errors, too",
				"No merge is applied until they are fixed. Merge their fix first.")
		}
		return Planned{Plan: planner.Errored(r.options, nil)}, nil
	}
	if targetHasFileErrors {
		// A CI job on the base branch takes the snapshots, and can fail while that branch has errors. Accept an old
		// snapshot, so that a pull request can fix the branch.
		r.ws.Options.MaxSnapshotAge = 0 // 0 means no limit.
	}
	if r.mayReplaceCluster() {
		r.warnOfOtherCluster(commit)
		if r.ws.saved.snapshot != nil {
			// Discard the snapshot and go on. Failing would block the fix: no job can take a new snapshot until the
			// corrected cluster block is merged.
			r.ws.saved = savedSnapshot{err: errOtherCluster}
		}
	}
	if r.awaitsFirstSnapshot() {
		r.warn("no_snapshot", "This cluster has no snapshot yet",
			"Without one, the review cannot show copies or conflicts, or check policies. "+
				"To compare with the live cluster, run `ballast plan`.")
		return r.planWithoutCluster(ctx)
	}
	lastApplied, err := r.lastApplied(ctx)
	if err != nil {
		return r.planAfterFailedRead(ctx, err)
	}
	if err := r.readBase(ctx, lastApplied); err != nil {
		return Planned{}, err
	}
	r.options.Scope = balanceScope(r.request.Base, r.request.Head, nil)
	neededByBase := extraReads{acls: r.request.Base.HasPrincipals(), values: r.request.Base.ValueKinds()}
	seen, err := observe(ctx, r.ws, r.options, neededByBase)
	if err != nil {
		return r.planAfterFailedRead(ctx, err)
	}
	isBehind := false // True if the base branch has merges that are not applied to the cluster yet.
	if len(lastApplied) > 0 {
		if isBehind, err = r.history.Precedes(ctx, lastApplied[0].Commit, commit); err != nil {
			return Planned{}, err
		}
	}
	p := r.planWith(ctx, &seen, isBehind)
	// The base configuration can be large, so its memory is released before driftPlan runs.
	r.request = merge.PullRequest{}
	p.Outside = merge.Outside(p, driftPlan(r.ws.Loaded, seen.snapshot))
	return seen.result(Planned{Plan: p}), nil
}

// planWith reviews the pull request against an observed cluster. If the cluster is behind the base, planWith
// first simulates the missing merges, and replaces seen.snapshot with the result.
func (r *review) planWith(ctx context.Context, seen *observation, isBehind bool) *plans.Plan {
	observed := seen.snapshot
	planFromObserved := func(d *config.Desired, scope plans.Scope) *plans.Plan {
		return planner.Make(d, observed, planner.Options{Scope: scope})
	}
	r.request.Live = observed
	caughtUp := observed
	if isBehind {
		caughtUp = r.request.CatchUp(planFromObserved)
	}
	seen.snapshot = caughtUp
	isSimulated := caughtUp != observed
	if isSimulated {
		// Without a client, the brokers do not validate the plan. They would refuse requests that depend on the
		// simulated merges, such as a config change of a topic that does not exist yet.
		seen.client = nil
	}
	planFromCaughtUp := func(d *config.Desired, scope plans.Scope) *plans.Plan { return seen.plan(ctx, d, scope).Plan }
	if !isSimulated {
		return r.request.Review(planFromCaughtUp)
	}
	return r.request.ReviewAfterJob(caughtUp, planFromCaughtUp, planFromObserved)
}

// resolve returns the commit to compare with, which is the common ancestor of baseRevision and the head. If the base
// branch has newer commits, the pull request does not undo them, so they must not appear as differences.
func (r *review) resolve(ctx context.Context, baseRevision string) (string, error) {
	commit, err := r.history.Resolve(ctx, baseRevision)
	if err != nil {
		return "", err
	}
	common, err := r.history.CommonAncestor(ctx, commit)
	if err == nil && common != commit {
		r.warn("branch_behind", "The branch is behind its base",
			"This review compares with commit %.12s, the last one that both branches share. "+
				"The merge can have a different result. Update the branch.", common)
	}
	return common, err
}

// awaitsFirstSnapshot reports whether a usable -snapshot file is missing because the base branch cannot take one yet.
// That is the case if the base branch has errors, or does not declare this cluster.
func (r *review) awaitsFirstSnapshot() bool {
	target := r.request.Target
	isBroken := len(merge.SharedErrors(target.Loaded)) > 0
	cannotTakeSnapshots := isBroken || target.IsEmpty() || target.Desired.Cluster.Name != r.ws.Loaded.Desired.Cluster.Name
	return cannotTakeSnapshots && r.isSnapshotUnusable()
}

// isSnapshotUnusable reports whether -snapshot names a file that does not exist, or that has another cluster id.
func (r *review) isSnapshotUnusable() bool {
	_, err := os.Stat(r.ws.Options.Snapshot)
	isMissing := errors.Is(err, fs.ErrNotExist)
	isOfOtherCluster := errors.Is(r.ws.saved.err, errOtherCluster)
	return r.ws.Options.Snapshot != "" && (isMissing || isOfOtherCluster)
}

// errOtherCluster marks a snapshot that review.plan has discarded.
var errOtherCluster = errors.New("the snapshot has another cluster id")

// mayReplaceCluster reports whether the head's cluster_id may belong to another cluster than before, such as a rebuilt
// one. It can return true only if there is no snapshot, or if the snapshot has another id.
func (r *review) mayReplaceCluster() bool {
	target, snap, head := r.request.Target, r.ws.saved.snapshot, r.ws.Loaded.Desired
	declared := head.Identity()
	if declared.ID == "" {
		return false
	}
	snapshotFits := snap != nil && (snap.ClusterID == declared.ID || snap.ClusterID == "")
	if snapshotFits {
		return false
	}
	if snap != nil && head.IsOtherCluster(snap.ClusterName) {
		return false // checkLabel refuses the snapshot.
	}
	// If the pull request adds an id and keeps the addresses, this is still the same cluster. The snapshot is then
	// kept, so that the plan reports a wrong cluster_id as an error.
	targetLacksID := target.Desired != nil && !target.IsEmpty() && target.Desired.Identity().ID == ""
	onlyAddsID := targetLacksID && slices.Equal(target.Desired.Cluster.Bootstrap, head.Cluster.Bootstrap)
	return !onlyAddsID
}

// warnOfOtherCluster warns if the pull request has changed a cluster_id, or else if there is a snapshot.
// Call it only if mayReplaceCluster is true, so that any snapshot is of another cluster.
func (r *review) warnOfOtherCluster(baseCommit string) {
	target, snap := r.request.Target, r.ws.saved.snapshot
	// For example, the id in `cluster "prod"` changes from A to B. The base branch then has no configuration for
	// cluster B, but it does have the label "prod".
	isNewCluster := target.Desired != nil && target.IsEmpty()
	reusesLabel := slices.Contains(target.Clusters, r.ws.Loaded.Desired.Identity().Label)
	switch {
	case isNewCluster && reusesLabel:
		r.warn("stops_merges", "The new cluster_id makes this a new cluster",
			"Merges no longer reach the old one. "+
				"To create everything on the new one, run its first job with -since %.12s.", baseCommit)
	case snap != nil:
		r.warn("no_snapshot", "The snapshot is of another cluster",
			"Its id is %q, so this review does not use it. "+
				"If the addresses still lead to that cluster, every job stops.", snap.ClusterID)
	}
}

// planAfterFailedRead ends a review that could not read its cluster or its snapshot. The review still passes in
// two cases:
//   - The pull request adds this cluster, which need not be running yet.
//   - It changes nothing on this cluster. So an outage of one cluster does not block pull requests for the others.
func (r *review) planAfterFailedRead(ctx context.Context, failure error) (Planned, error) {
	cause := diag.FromError(failure, "")
	code := cause.Code
	if code == codeUnreachable && r.addsConfiguration(ctx) {
		r.warn("no_snapshot", "Cannot read the new cluster, so this review shows only what the files declare",
			"%s. %s\nFix that before you merge, or the first job fails.", cause.Summary, cause.Detail)
		return r.planWithoutCluster(ctx)
	}
	isStateUnavailable := r.isSnapshotUnusable() || code == "snapshot_too_old" || code == codeUnreachable
	if isStateUnavailable {
		planned, err := r.planWithoutCluster(ctx)
		if err != nil {
			return Planned{}, err
		}
		if r.changesNothing(planned.Plan) {
			return planned, nil
		}
		// The pull request may change this cluster, so it fails below.
	}
	if r.isSnapshotUnusable() {
		failure = diag.FailAt(diag.Source{}, "snapshot_unreadable", "This review needs a snapshot of the cluster",
			"The -snapshot file does not exist, or comes from another cluster. "+
				"It may have expired, or its upload may have failed.\n"+newSnapshotAdvice)
	}
	return Planned{Plan: unreadablePlan(r.options, failure)}, nil
}

// addsConfiguration reports whether the base has no configuration of this cluster, in any directory.
func (r *review) addsConfiguration(ctx context.Context) bool {
	target := r.request.Target
	if len(merge.SharedErrors(target.Loaded)) > 0 || !target.IsEmpty() {
		return false
	}
	// Find returns another directory if the pull request has only moved the configuration.
	dir, err := r.history.Find(ctx, target.Commit, "")
	return err == nil && dir == target.Dir
}

// changesNothing reports whether a pull request is known to change nothing but cluster blocks. Those do not count, so
// that a pull request can correct the address of an unreachable cluster.
//
// The plan p was made without the cluster, so it can miss changes. For example, a changed rule for undeclared topics
// shows up only as changes of the live topics that it matches. So changesNothing also compares the declarations.
func (r *review) changesNothing(p *plans.Plan) bool {
	target := r.request.Target.Desired
	if target == nil || !target.DeclaresSameAs(r.request.Head.Desired) {
		return false
	}
	return lists.All(p.Review.Blocks, func(b config.BlockChange) bool { return strings.HasPrefix(b.Block, "cluster ") })
}

// planWithoutCluster returns a plan that only lists the changed settings.
func (r *review) planWithoutCluster(ctx context.Context) (Planned, error) {
	if err := r.readBase(ctx, nil); err != nil {
		return Planned{}, err
	}
	makePlan := func(d *config.Desired, _ plans.Scope) *plans.Plan { return planner.WithoutCluster(d, r.options) }
	return Planned{Plan: r.request.Review(makePlan)}, nil
}

// lastApplied returns the last applied commits, from the snapshot file or else from the journal.
// A snapshot does not know the commits that were applied after it was taken, so the review can miss a change.
func (r *review) lastApplied(ctx context.Context) ([]state.AppliedCommit, error) {
	if r.ws.Options.Snapshot != "" {
		if r.ws.saved.err != nil {
			return nil, diag.WithCode("snapshot_unreadable", r.ws.saved.err)
		}
		snap, target := r.ws.saved.snapshot, r.request.Target
		isTargetEmpty := target.Desired != nil && target.IsEmpty()
		if isTargetEmpty && snap.ClusterName != r.ws.Loaded.Desired.Cluster.Name {
			// The snapshot was taken for a different configuration of the same Kafka cluster, so its last applied
			// commits do not apply here.
			return nil, nil
		}
		return snap.LastApplied, nil
	}
	if err := r.connectForReview(ctx); err != nil {
		return nil, err
	}
	// The error is ignored, because observe warns of an unreadable journal.
	c, _ := r.ws.readCursor(ctx)
	return c.Applied(), nil
}

// connectForReview evaluates the cluster block again, now with its secrets, and connects.
func (r *review) connectForReview(ctx context.Context) error {
	o := r.ws.Options.Config
	o.Offline, o.Blocks = false, []string{"cluster"}
	h, err := r.history.ReadHead(ctx, r.ws.Options.Dir, o)
	if err != nil {
		return err
	}
	if i := slices.IndexFunc(h.Latest.Diagnostics, diag.IsError); i >= 0 {
		return &diag.Failure{Diagnostic: h.Latest.Diagnostics[i]}
	}
	r.ws.Loaded.Desired.Cluster = h.Latest.Desired.Cluster
	return r.ws.openForPlan(ctx)
}

// readBase reads the configuration as it was before the pull request. If parts of it are missing or have
// errors, they are read from the last applied commits instead.
func (r *review) readBase(ctx context.Context, lastApplied []state.AppliedCommit) error {
	var usableTarget *merge.Version
	target, err := r.locateTarget(ctx, lastApplied)
	switch {
	case errors.Is(err, merge.ErrUnusableCommit):
		// Without a usable target, ReadBase takes the last applied commit.
	case err != nil:
		return err
	default:
		r.request.Target = target
		if canBeBase(target, lastApplied) {
			usableTarget = target
		}
	}
	r.request.LastApplied, r.request.Read = lastApplied, r.reader(ctx)
	r.request.Base, err = merge.ReadBase(usableTarget, lastApplied, r.request.Read)
	return err
}

// locateTarget returns the configuration of the base branch, even if the pull request has moved it to another
// directory.
func (r *review) locateTarget(ctx context.Context, lastApplied []state.AppliedCommit) (*merge.Version, error) {
	var lastDir string
	if len(lastApplied) > 0 {
		lastDir = lastApplied[0].Dir
	}
	target := r.request.Target
	dir, err := r.history.Find(ctx, target.Commit, lastDir)
	if err != nil {
		return nil, err
	}
	if dir == target.Dir {
		return target, nil
	}
	return r.history.Read(ctx, target.Commit, dir, config.Part{})
}

// canBeBase reports whether a review can compare the head with a version. An empty version is usable only if the
// configuration is new, which means that no commit was applied yet.
func canBeBase(v *merge.Version, lastApplied []state.AppliedCommit) bool {
	if len(merge.SharedErrors(v.Loaded)) > 0 {
		return false
	}
	return !v.IsEmpty() || len(lastApplied) == 0
}
