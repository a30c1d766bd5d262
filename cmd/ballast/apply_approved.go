package main

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"ballast/apply"
	"ballast/cmd/ballast/internal/failure"
	"ballast/cmd/ballast/internal/files"
	"ballast/cmd/ballast/internal/render"
	"ballast/cmd/ballast/internal/review"
	"ballast/config"
	"ballast/internal/phrase"
	"ballast/planner"
	"ballast/plans"
)

// mergeTrafficWindow is how long -approved measures traffic for the balance. It is short,
// since the small changes of the same run wait for it.
const mergeTrafficWindow = 15 * time.Second

// usesApprovals reports whether -approved is set.
func usesApprovals(c *cli.Context) bool {
	return len(c.StringSlice("approved")) > 0
}

// planApproved plans what the files of -approved approve and earlier runs have left open.
func (r *applyRun) planApproved(ctx context.Context) {
	c := r.c
	r.Start()
	r.TrafficWindow = mergeTrafficWindow
	merge := &review.Merge{Desired: r.Loaded.Desired, Drift: &plans.Plan{}}
	r.BeforeRead = func() error { return r.readApprovals(merge) }
	if !r.Observe(ctx) {
		return
	}
	within, unknownTargets := planner.ScopeOf(merge.Desired, r.Snapshot, planner.Options{Targets: targets(c)})
	r.Planner.ConfigDiagnostics = append(r.Planner.ConfigDiagnostics, unknownTargets...)
	merge.Within = within
	merge.Drift = review.DriftPlan(merge.Desired, r.Snapshot, r.Planner)
	merge.Make = func(d *config.Desired, scope plans.Scope) *plans.Plan { return r.PlanWithin(ctx, d, scope) }
	r.decision = merge.Decide()
	r.Plan = r.decision.Plan
	r.Plan.Targets = targets(c)
}

// readApprovals reads the reviewed plans, takes the lock, and reads what the journal says about them.
func (r *applyRun) readApprovals(merge *review.Merge) error {
	for _, file := range r.c.StringSlice("approved") {
		reviewed, err := r.readReviewed(file)
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(merge.Reviews, func(other review.Reviewed) bool { return other.ID == reviewed.ID }) {
			merge.Reviews = append(merge.Reviews, reviewed)
		}
	}
	// The lock comes before the plan, because the previous run can still change the cluster and the journal.
	if !r.IsRehearsal() {
		events := render.NewEvents(r.c.App.ErrWriter, eventOptions(r.c))
		r.began = time.Now()
		timeout := apply.LockTimeoutWithin(r.c.Duration("lock-timeout"), r.c.Duration("max-duration"))
		holder := lockHolder(r.c)
		holder.Commit = r.commit()
		memory, err := apply.Lock(r.c.Context, apply.Env{
			Journal:     r.Journal,
			Events:      events.Event,
			Holder:      holder,
			LockTimeout: timeout,
		})
		if r.c.Err() != nil {
			return failure.Interrupted()
		}
		if err != nil {
			return err
		}
		merge.Recorded = memory.Approvals
	}
	var open []plans.Address
	for _, approval := range merge.Open() {
		open = append(open, approval.Address)
	}
	r.Planner.Scope = plans.Only(open...) // traffic is measured only if balance is in the scope
	return nil
}

// readReviewed reads a file of -approved. One that cannot be opened is an error. One that is
// not a valid plan of this cluster approves nothing, but must not block all later merges.
func (r *applyRun) readReviewed(file string) (review.Reviewed, error) {
	f, err := files.Open(file, "a plan", "ballast plan -out PLAN_FILE")
	if err != nil {
		return review.Reviewed{}, err
	}
	defer f.Close()
	content := sha256.New()
	p, err := plans.Decode(io.TeeReader(f, content), file)
	ignore := func(why string) {
		fmt.Fprintf(r.c.App.ErrWriter, "Ignored %s: %s.\n", strconv.Quote(file), config.Safe(why))
	}
	const idLength = 16
	if err != nil {
		ignore(errors.Unwrap(err).Error()) // without the name and what to do
		return review.Reviewed{ID: hex.EncodeToString(content.Sum(nil))[:idLength]}, nil
	}
	reviewed := review.Reviewed{ID: strings.TrimPrefix(p.Checksum, "sha256:")[:idLength], Scope: p.Scope}
	switch cluster := r.Client.ClusterID(); {
	case p.Errored:
		ignore("the plan has errors")
	case p.Cluster.ID != cluster:
		ignore(fmt.Sprintf("the plan is for cluster %q, not %q", p.Cluster.ID, cluster))
	default:
		reviewed.Plan = p
	}
	if r.Options.Throttle != nil { // -throttle needs no review
		p.Apply.Throttle = *r.Options.Throttle
	}
	return reviewed, nil
}

// checkApproval asks the user to confirm a new plan, unless reviewed plans or a flag approve it.
func (r *applyRun) checkApproval() error {
	switch {
	case r.Plan.Empty():
		return nil
	case r.decision != nil && len(r.decision.Refused) == 0:
		fmt.Fprintln(r.c.App.ErrWriter, "This plan stays within what was approved.")
		return nil
	case r.decision != nil:
		fmt.Fprintln(r.c.App.ErrWriter, "Some changes need another review. This plan has only the approved ones.")
		for _, address := range slices.Sorted(maps.Keys(r.decision.Refused)) { // the run can take hours
			fmt.Fprintf(r.c.App.ErrWriter, "Left out: %s.\n", config.Safe(r.decision.Refused[address][0]))
		}
		return nil
	case r.IsRehearsal(), r.c.Bool("auto-approve"):
		return nil
	}
	return confirm(r.c, "Apply this plan to cluster "+strconv.Quote(r.Plan.Cluster.ID)+"?")
}

// leftOut returns the error for the addresses that -approved has refused or postponed, or nil.
func (r *applyRun) leftOut(wrote bool) error {
	d := r.decision
	if d == nil || len(d.Refused)+len(d.Postponed) == 0 {
		return nil
	}
	var lines []string
	for _, address := range slices.Sorted(maps.Keys(d.Refused)) {
		for _, reason := range d.Refused[address] {
			lines = append(lines, "Not approved: "+reason+".")
		}
	}
	if len(d.Postponed) > 0 {
		lines = append(lines, "Postponed: "+phrase.List("%s", d.Postponed)+
			". They do not fit into one plan with the others. Run this command again.")
	}
	if len(d.Refused) == 0 {
		return fail("Some approved changes need another run", "%s", lines[0])
	}
	if !wrote {
		lines = append(lines, "Nothing was written.")
	}
	first := slices.Min(slices.Collect(maps.Keys(d.Refused)))
	return fail("Some changes ask for more than was approved",
		"%s\nThey count as drift from now on. Have them reviewed again, or apply them deliberately: %s",
		strings.Join(lines, "\n"), r.Suggest("apply", "-target", string(first)))
}
