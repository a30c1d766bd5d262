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
func Review(ctx context.Context, o Options, base string) (result Planned) {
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
	planned, err := r.plan(ctx, base)
	if err = errors.Join(cmp.Or(err, r.readErr), h.Err()); err != nil {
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
	//   - Target is the base branch's version, which can have errors.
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
		if !errors.Is(err, merge.ErrUnusableCommit) {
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
func (r *review) plan(ctx context.Context, base string) (Planned, error) {
	commit, err := r.resolve(ctx, base)
	if err != nil {
		return Planned{}, err
	}
	if r.request.Target, err = r.history.Read(ctx, commit, r.history.Dir, config.Part{}); err != nil {
		return Planned{}, err
	}
	isInFile := func(d diag.Diagnostic) bool { return d.File != "" }
	isBaseBroken := slices.ContainsFunc(merge.SharedErrors(r.request.Target.Loaded), isInFile)
	if len(merge.SharedErrors(r.ws.Loaded)) > 0 {
		if isBaseBroken {
			r.warn("base_unreadable", "The base branch has errors, too",
				"No merge is applied until they are fixed. Merge their fix first.")
		}
		return Planned{Plan: planner.Errored(r.options, nil)}, nil
	}
	if isBaseBroken {
		// A CI job on the base branch takes the snapshots, and can fail while that branch has errors. Accept an old
		// snapshot, so that a pull request can fix the branch.
		r.ws.Options.MaxSnapshotAge = 0 // 0 means no limit.
	}
	r.checkClusterID(commit)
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
	planFromCaughtUp := func(d *config.Desired, scope plans.Scope) *plans.Plan { return seen.plan(ctx, d, scope).Plan }
	if caughtUp == observed { // There was nothing to catch up with.
		return r.request.Review(planFromCaughtUp)
	}
	// Without a client, the brokers do not validate the plan. They would refuse requests that depend on the simulated
	// merges, such as a config change of a topic that does not exist yet.
	seen.client = nil
	return r.request.ReviewAfterJob(caughtUp, planFromCaughtUp, planFromObserved)
}

// resolve returns the commit to compare with, which is the common ancestor of base and the head. If base has
// newer commits, the pull request does not undo them, so they must not appear as differences.
func (r *review) resolve(ctx context.Context, base string) (string, error) {
	commit, err := r.history.Resolve(ctx, base)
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

// awaitsFirstSnapshot reports whether the file of -snapshot is unusable, and the base branch could not have produced
// it: the base has errors, or does not declare this cluster. The review then goes on without the cluster's state.
func (r *review) awaitsFirstSnapshot() bool {
	base := r.request.Target
	isBroken := len(merge.SharedErrors(base.Loaded)) > 0
	cannotTakeSnapshots := isBroken || base.IsEmpty() || base.Desired.Cluster.Name != r.ws.Loaded.Desired.Cluster.Name
	return cannotTakeSnapshots && r.isSnapshotUnusable()
}

// isSnapshotUnusable reports whether -snapshot names a file that does not exist, or that has another cluster id.
func (r *review) isSnapshotUnusable() bool {
	_, err := os.Stat(r.ws.Options.Snapshot)
	isMissing := errors.Is(err, fs.ErrNotExist)
	isOfOtherCluster := errors.Is(r.ws.saved.err, errOtherCluster)
	return r.ws.Options.Snapshot != "" && (isMissing || isOfOtherCluster)
}

var errOtherCluster = errors.New("the snapshot has another cluster id")

// checkClusterID warns if the pull request points a cluster block at another cluster, such as a rebuilt one. It
// discards a snapshot that has another id, so that the review can go on without one. Failing would block the fix:
// no job can take a new snapshot until the corrected cluster block is merged.
func (r *review) checkClusterID(baseCommit string) {
	base, snap, head := r.request.Target, r.ws.saved.snapshot, r.ws.Loaded.Desired
	declared := head.Identity()
	if declared.ID == "" {
		return
	}
	snapshotFits := snap != nil && (snap.ClusterID == declared.ID || snap.ClusterID == "")
	if snapshotFits {
		return
	}
	if snap != nil && head.IsOtherCluster(snap.ClusterName) {
		return // checkLabel refuses the snapshot.
	}
	isBaseReadable := base.Desired != nil
	baseLacksID := isBaseReadable && !base.IsEmpty() && base.Desired.Identity().ID == ""
	onlyAddsID := baseLacksID && slices.Equal(base.Desired.Cluster.Bootstrap, head.Cluster.Bootstrap)
	if onlyAddsID {
		// The addresses are the same, so this is still the same cluster. Keep the snapshot, so that the plan reports
		// a wrong cluster_id as an error.
		return
	}
	// The base loads as empty if none of its cluster blocks matches this cluster. If it has a block with the same
	// label anyway, the pull request has changed that block's cluster_id.
	replacesCluster := isBaseReadable && base.IsEmpty() && slices.Contains(base.Clusters, declared.Label)
	switch {
	case replacesCluster:
		r.warn("stops_merges", "The new cluster_id makes this a new cluster",
			"Merges no longer reach the old one. "+
				"To create everything on the new one, run its first job with -since %.12s.", baseCommit)
	case snap != nil:
		r.warn("no_snapshot", "The snapshot is of another cluster",
			"Its id is %q, so this review does not use it. "+
				"If the addresses still lead to that cluster, every job stops.", snap.ClusterID)
	}
	if snap != nil {
		r.ws.saved = savedSnapshot{err: errOtherCluster}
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
	if r.isSnapshotUnusable() || code == "snapshot_too_old" || code == codeUnreachable {
		if planned, err := r.planWithoutCluster(ctx); err != nil || r.changesNothing(planned.Plan) {
			return planned, err
		}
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
	base := r.request.Target
	if len(merge.SharedErrors(base.Loaded)) > 0 || !base.IsEmpty() {
		return false
	}
	// Find returns another directory if the pull request has only moved the configuration.
	dir, err := r.history.Find(ctx, base.Commit, "")
	return err == nil && dir == base.Dir
}

// changesNothing reports whether a pull request is known to change nothing but cluster blocks. Those do not count, so
// that a pull request can correct the address of an unreachable cluster.
//
// The plan p was made without the cluster, so it can miss changes. For example, a changed rule for undeclared topics
// shows up only as changes of the live topics that it matches. So changesNothing also compares the declarations.
func (r *review) changesNothing(p *plans.Plan) bool {
	base := r.request.Target.Desired
	if base == nil || !base.DeclaresSameAs(r.request.Head.Desired) {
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
		snap, base := r.ws.saved.snapshot, r.request.Target
		isBaseEmpty := base.Desired != nil && base.IsEmpty()
		if isBaseEmpty && snap.ClusterName != r.ws.Loaded.Desired.Cluster.Name {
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
	target, err := r.locateTarget(ctx, lastApplied)
	if err != nil && !errors.Is(err, merge.ErrUnusableCommit) {
		return err
	}
	var usableTarget *merge.Version // Without one, ReadBase takes the last applied commit.
	if err == nil {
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
