package apply

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"

	"ballast/apply/event"
	"ballast/apply/internal/health"
	"ballast/apply/internal/session"
	"ballast/apply/internal/step"
	"ballast/apply/journal"
	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// Run carries out a plan. An error means that the run has not changed the cluster. If the run leaves something
// undone, the error is nil, and the result has ExitStopped and a Reason.
//
// A run can be killed at any moment. Running it again leads to the same final state.
func Run(ctx context.Context, o Options) (Result, error) {
	s, err := startSession(ctx, o.Env)
	if err != nil {
		return Result{Exit: ExitRefused}, err
	}
	defer s.End()
	if o.Plan == nil && !o.Resume {
		return Result{Exit: ExitRefused}, errNoPlan
	}
	s.Began = cmp.Or(o.Began, s.Began)
	s.LockTimeout = LockTimeoutWithin(o.LockTimeout, o.MaxDuration)
	l, err := prepare(s, o)
	if err != nil {
		return Result{Exit: ExitRefused, Elapsed: s.Elapsed().Seconds()}, err
	}
	hasLeftovers := s.Recorded.Outstanding() // An earlier run may have left moves or temporary settings.
	announcesStart := o.Resume || !l.job.Plan.Empty() || hasLeftovers
	if announcesStart {
		s.Emit(event.Event{Kind: event.Started, Steps: len(l.job.Plan.Steps), Message: startMessage(l.job.Plan, l.health)})
	}
	// Even a plan without steps can need the loop, which also watches and cleans up what earlier runs have left.
	needsLoop := len(l.tasks) > 0 || hasLeftovers
	if !needsLoop {
		return finishRun(l, o, nil), nil
	}
	stopReason := s.LimitTo(o.MaxDuration, l.runRounds)
	return finishRun(l, o, stopReason), nil
}

// prepare does everything before the first write to the cluster. It takes the lock, loads the plan of a resumed run,
// reads the cluster and the pause, runs the preflight, and records the start in the journal.
//
// A resumed run gets its plan and its throttle only in prepare's copy of o. So the caller must take the plan from the
// returned loop, and not from its own Options.
func prepare(s *session.Session, o Options) (*loop, error) {
	if err := s.Lock(); err != nil {
		return nil, err
	}
	if o.Resume {
		if err := resume(s, &o); err != nil {
			return nil, err
		}
	}
	snap, err := initialSnapshot(s, o)
	if err != nil {
		return nil, cmp.Or(s.StopReason(), err) // If the run was interrupted, report that instead of the failed read.
	}
	s.SetView(snap)
	obeyPause(s, o.IgnorePause)
	runParts := newParts(s, o)
	kinds := newKinds(runParts, o.Rate)
	checks := preflight{session: s, job: runParts.job, options: o, kinds: kinds}
	if err := checks.check(); err != nil {
		return nil, err
	}
	ceilings := runParts.settings.FindCeilings()
	if err := recordStart(s, runParts.job, o); err != nil {
		return nil, err
	}
	if err := runParts.settings.AdoptCeilings(ceilings, o.Throttle != nil && !o.KeepCeilings); err != nil {
		return nil, err
	}
	// If the plan has its own move for a partition, no task watches the earlier one, or notices its redirect. Only
	// listed moves count here, because late metadata makes a move that has just ended look redirected.
	listed := slices.DeleteFunc(s.Recorded.SortedMoves(), func(m plans.Move) bool {
		p := s.View.Partition(m.Key())
		return p == nil || !p.InFlight()
	})
	if err := s.RecordRedirects(listed); err != nil {
		return nil, err
	}
	return newLoop(runParts, kinds, s.Recorded.Outcomes), nil
}

// maxLiveAge is the age up to which Options.Live is used. A new snapshot of a large cluster would be no
// fresher, because reading it takes about this long.
const maxLiveAge = 10 * time.Second

// initialSnapshot returns the cluster that the preflight checks.
func initialSnapshot(s *session.Session, o Options) (*state.Snapshot, error) {
	if o.Live != nil && time.Since(o.Live.TakenAt) < maxLiveAge {
		return o.Live, nil
	}
	return s.Cluster.Snapshot(s.ReadCtx)
}

// resume sets o.Plan to the unfinished plan in the journal. It can also set o.Throttle; see reuseSlowerThrottle.
func resume(s *session.Session, o *Options) (err error) {
	begin := s.Recorded.Begin
	seeWhatIsLeft := diag.Remedy{Purpose: "To see what is left", Command: phrase.PlanCommand}
	where := []string{"journal: " + s.Journal.Name()}
	if begin == nil {
		return &Refusal{
			Code:     "nothing_to_resume",
			Summary:  "Nothing to resume: no run is recorded in this journal",
			Items:    where,
			Next:     "If the apply ran on another machine, resume it there.",
			Remedies: []diag.Remedy{{Purpose: "To see what is in progress", Command: phrase.StatusCommand}},
		}
	}
	if !s.Recorded.Unfinished() {
		return &Refusal{
			Code:     "nothing_to_resume",
			Summary:  "Nothing to resume: the last apply has finished or was cancelled",
			Items:    where,
			Remedies: []diag.Remedy{seeWhatIsLeft},
		}
	}
	if o.Plan, err = begin.DecodePlan(s.Journal.Name()); err != nil {
		return &Refusal{
			Code:    "journal_plan",
			Summary: err.Error(),
			Remedies: []diag.Remedy{
				{Purpose: "To end that apply, and cancel its moves", Command: phrase.CancelCommand},
				seeWhatIsLeft,
			},
		}
	}
	if o.Settings != nil {
		o.Plan.Apply = *o.Settings
	}
	if o.Throttle == nil && begin.Throttle != nil { // Only the earlier run had the flag -throttle.
		reuseSlowerThrottle(s, o, begin.Throttle)
	}
	return nil
}

// reuseSlowerThrottle sets o.Throttle to the -throttle of the earlier run, if that is slower than the configured
// throttle. A faster value only causes a warning. The value comes from the journal, and somebody who can write to the
// journal must not be able to lift the limit with it.
//
// For example, the configured throttle is 50 MB/s. After -throttle 10MB/s, the resumed run keeps 10 MB/s. After
// -throttle 200MB/s or -throttle none, it returns to 50 MB/s.
func reuseSlowerThrottle(s *session.Session, o *Options, earlierFlag *int64) {
	earlier, configured := *earlierFlag, o.Plan.Apply.BytesPerSecond
	if earlier == configured {
		return
	}
	wasSlower := config.Throttle{BytesPerSecond: earlier}.IsSlowerThan(o.Plan.Apply.Throttle)
	if wasSlower {
		o.Throttle, o.KeepCeilings = earlierFlag, true
		return
	}
	s.Warn("This run uses the configured throttle, %s. "+
		"To keep the throttle of the earlier run, add: -throttle %s",
		throttleFlag(configured), throttleFlag(earlier))
}

// throttleFlag formats a rate in bytes per second as a value of the flag -throttle.
func throttleFlag(rate int64) string {
	if rate <= 0 {
		return "none"
	}
	return strings.ReplaceAll(phrase.Bytes(rate), " ", "") + "/s"
}

// recordStart writes the first record of a run, unless there is nothing to do. A new plan takes over the
// moves and the temporary settings that earlier runs have left.
func recordStart(s *session.Session, job *step.Job, o Options) error {
	if o.Resume {
		return s.Record(journal.Record{Kind: journal.KindResume, Holder: &s.Holder, Throttle: o.Throttle})
	}
	suspended := suspendedPlans(s, job.Plan) // These unfinished plans stay in the journal while this one runs.
	if len(job.Plan.Steps) == 0 && len(suspended) == 0 && !s.Recorded.Outstanding() {
		return nil
	}
	plan, err := journal.EncodePlan(job.Plan)
	if err != nil {
		return err
	}
	gaveUp := lists.Filter(s.Recorded.GaveUp, func(topic string) bool { return !asksForHoldAgain(s, job, topic) })
	err = s.Begin(&journal.Begin{
		Plan:      plan,
		Outline:   journal.OutlineOf(job.Plan),
		Throttle:  o.Throttle,
		Baseline:  health.Baseline(job.Initial),
		Suspended: suspended,
	})
	if err != nil || len(gaveUp) == len(s.Recorded.GaveUp) {
		return err
	}
	return s.Record(journal.Record{Kind: journal.KindGaveUp, GaveUp: gaveUp})
}

// asksForHoldAgain reports whether a new plan can lower the min ISR of a topic whose copies were given up. A plan shows
// its holds, so somebody has usually asked for them. But nobody reads a scheduled balance. And if a person has applied
// a merge before its job, that run had no open change to cancel when it gave up.
func asksForHoldAgain(s *session.Session, job *step.Job, topic string) bool {
	if job.MinISRHolds[topic] == nil || job.OnlyBalances() {
		return false
	}
	return !job.Plan.Scope.IsMerge || !s.Recorded.WasPlannedOutsideOfCI(job.Changes[topic])
}

func startMessage(plan *plans.Plan, h *health.Health) string {
	what := "the plan"
	if len(plan.Steps) == 0 {
		what = "what an earlier run has left"
	}
	s := fmt.Sprintf("Applying %s to cluster %s", what, cmp.Or(plan.Cluster.Name, plan.Cluster.ID))
	if n := len(h.WasOffline) + len(h.WasUnderMin); n > 0 {
		s += fmt.Sprintf(". %s already unhealthy, so the health checks will not wait for %s",
			english.Plural(n, "partition is", "partitions are"), english.PluralWord(n, "it", "them"))
	}
	return s
}
