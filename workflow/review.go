package workflow

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/phrase"
	"ballast/merge"
	"ballast/merge/git"
	"ballast/planner"
	"ballast/plans"
	"ballast/state"
)

// Review is Plan for a pull request: it plans the keys that differ between a commit and the one that is
// checked out. The plan is errored if the merge must not happen.
func Review(ctx context.Context, ws *Workspace, base string) Planned {
	ws.Options.Config.Offline = true // see connectForReview
	h, options, err := loadHead(ctx, ws)
	if err != nil {
		return failedPlan(ctx, ws, err)
	}
	defer h.Close()
	r := &review{ws: ws, history: h, options: options, request: merge.PullRequest{Head: h.Latest}}
	planned, err := r.plan(ctx, base)
	if err = errors.Join(err, h.Err()); err != nil {
		return failedPlan(ctx, ws, err)
	}
	return planned
}

// review is one run of `plan -base`.
type review struct {
	ws      *Workspace
	history *git.History
	options planner.Options
	request merge.PullRequest
}

func (r *review) warn(code, summary, detail string, args ...any) {
	r.options.ConfigDiagnostics = append(r.options.ConfigDiagnostics, warning(code, summary, detail, args...))
}

func (r *review) plan(ctx context.Context, base string) (Planned, error) {
	commit, err := r.resolve(ctx, base)
	if err != nil {
		return Planned{}, err
	}
	if r.request.Target, err = r.history.Read(ctx, commit, r.history.Dir, config.Part{}); err != nil {
		return Planned{}, err
	}
	isBaseBroken := slices.ContainsFunc(merge.SharedErrors(r.request.Target.Loaded), func(d diag.Diagnostic) bool { return d.File != "" })
	if len(merge.SharedErrors(r.ws.Loaded)) > 0 {
		if isBaseBroken {
			r.warn("base_unreadable", "The base has errors, too", "No merge is applied until they are fixed. Merge their fix first.")
		}
		return Planned{Plan: planner.Errored(r.options, nil)}, nil
	}
	if isBaseBroken {
		r.ws.Options.MaxSnapshotAge = 0 // the errors can have stopped the job that takes snapshots
	}
	if r.lacksCluster(ctx) {
		return r.planWithoutCluster(ctx)
	}
	lastApplied, err := r.lastApplied(ctx)
	if err != nil {
		return Planned{Plan: unreadablePlan(r.options, err)}, nil
	}
	if err := r.readBase(ctx, lastApplied); err != nil {
		return Planned{}, err
	}
	r.options.Scope = balanceScope(r.request.Base, r.request.Head, nil)
	seen, err := observe(ctx, r.ws, r.options, extraReads{acls: r.request.Base.HasPrincipals(), values: r.request.Base.ValueKinds()})
	if err != nil {
		return Planned{Plan: unreadablePlan(r.options, err)}, nil
	}
	r.request.Live = seen.snapshot
	p := r.request.Review(func(d *config.Desired, scope plans.Scope) *plans.Plan { return seen.plan(ctx, d, scope) })
	r.request = merge.PullRequest{} // frees the base before the next plan
	p.Outside = merge.Outside(p, driftPlan(r.ws.Loaded, seen.snapshot))
	return seen.result(p), nil
}

// resolve returns the commit to compare with. If the base has gone on since the head has left it, that
// is their common ancestor: the pull request does not undo the later commits.
func (r *review) resolve(ctx context.Context, base string) (string, error) {
	commit, err := r.history.Resolve(ctx, base)
	if err != nil {
		return "", err
	}
	common, err := r.history.CommonAncestor(ctx, commit)
	if err == nil && common != commit {
		r.warn("branch_behind", "The branch is behind its base",
			"This review compares with commit %.12s, which both have. The merge can differ from it. Update the branch.", common)
	}
	return common, err
}

// lacksCluster reports whether the review must do without the state of the cluster. Jobs on the main branch
// take the snapshots, so there is none before they can read the configuration, in its directory and by its label.
func (r *review) lacksCluster(ctx context.Context) bool {
	base := r.request.Target
	isBroken := len(merge.SharedErrors(base.Loaded)) > 0
	if file := r.ws.Options.Snapshot; file != "" {
		_, err := os.Stat(file)
		return errors.Is(err, fs.ErrNotExist) && (isBroken || base.IsEmpty() || base.Desired.Cluster.Name != r.ws.Loaded.Desired.Cluster.Name)
	}
	if isBroken || !base.IsEmpty() || r.ws.Options.Connect.SpecifiesCluster() {
		return false
	}
	dir, err := r.history.Find(ctx, base.Commit, "")
	return err == nil && dir == base.Dir
}

// planWithoutCluster returns a plan that only lists the keys.
func (r *review) planWithoutCluster(ctx context.Context) (Planned, error) {
	r.warn("no_snapshot", "This cluster has no snapshot yet",
		"So this review shows no costs and no conflicts, and checks no policies. To compare with the cluster: "+phrase.PlanCommand)
	if err := r.readBase(ctx, nil); err != nil {
		return Planned{}, err
	}
	return Planned{Plan: r.request.Review(func(d *config.Desired, _ plans.Scope) *plans.Plan { return planner.WithoutCluster(d, r.options) })}, nil
}

// lastApplied returns how far merges have come, as the snapshot file or the journal says.
func (r *review) lastApplied(ctx context.Context) ([]state.AppliedCommit, error) {
	if r.ws.Options.Snapshot != "" {
		if r.ws.saved.err != nil {
			return nil, diag.WithCode("snapshot_unreadable", r.ws.saved.err)
		}
		snap := r.ws.saved.snapshot
		if base := r.request.Target; base.Desired != nil && base.IsEmpty() && snap.ClusterName != r.ws.Loaded.Desired.Cluster.Name {
			return nil, nil // a new configuration shares the Kafka cluster of another one
		}
		return snap.LastApplied, nil
	}
	if err := r.connectForReview(ctx); err != nil {
		return nil, err
	}
	c, _ := r.ws.readCursor(ctx) // the plan warns if this fails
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
	if i := slices.IndexFunc(h.Latest.Diagnostics, isError); i >= 0 {
		return &diag.Failure{Diagnostic: h.Latest.Diagnostics[i]}
	}
	r.ws.Loaded.Desired.Cluster = h.Latest.Desired.Cluster
	return r.ws.openForPlan(ctx)
}

// readBase reads the configuration before the pull request. For what it cannot find or read there, it
// reads the last applied commits.
func (r *review) readBase(ctx context.Context, lastApplied []state.AppliedCommit) error {
	var lastDir string
	if len(lastApplied) > 0 {
		lastDir = lastApplied[0].Dir
	}
	first := r.request.Target
	dir, err := r.history.Find(ctx, first.Commit, lastDir)
	if err == nil && dir != first.Dir {
		first, err = r.history.Read(ctx, first.Commit, dir, config.Part{})
	}
	switch {
	case errors.Is(err, merge.ErrUnusableCommit):
		first = nil
	case err != nil:
		return err
	default:
		r.request.Target = first
		if len(merge.SharedErrors(first.Loaded)) > 0 || (first.IsEmpty() && len(lastApplied) > 0) {
			first = nil
		}
	}
	r.request.Base, err = merge.ReadBase(first, lastApplied, readerOf(ctx, r.history))
	return err
}
