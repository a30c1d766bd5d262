package apply

import (
	"cmp"
	"context"
	"fmt"

	"github.com/dustin/go-humanize/english"

	"ballast/apply/journal"
	"ballast/apply/temporary"
	"ballast/apply/throttle"
	"ballast/config"
	"ballast/internal/phrase"
	"ballast/plans"
	"ballast/state"
)

// run is what the loop and the kinds of step share while a plan is carried out.
type run struct {
	*session
	plan        *plans.Plan
	limits      config.Apply                 // the plan's, unless flags or -resume replace them
	changes     map[string]*plans.Change     // by topic
	minISRHolds map[string]*plans.MinISRHold // by topic: those that the live cluster needs

	initial *view // the whole cluster before the first write, with configs and sizes
	withELR *view // a later one, read if a gate needs eligible leader replicas

	health        *health
	disks         *disks
	settings      *settings
	poll          *poller
	leaderChanges leaderBudget

	writeDelay    *throttle.Report // nil until producers were measured during a copy
	throttleGiven bool             // by a flag, so it also holds for the moves of earlier runs
	rateFactors   <-chan float64   // from signals
	stopping      bool             // no task starts any more
}

// newRun begins a run on the session's view of the cluster.
func newRun(s *session, o Options) *run {
	r := &run{
		session:       s,
		plan:          o.Plan,
		limits:        o.Plan.Apply,
		changes:       map[string]*plans.Change{},
		minISRHolds:   map[string]*plans.MinISRHold{},
		initial:       newView(temporary.WithoutHolds(s.view.Snapshot, s.journalState.SortedSettings()), s.view.at),
		withELR:       &view{},
		poll:          newPoller(s.view, o.Plan, o.Foresee),
		leaderChanges: leaderBudget{limit: o.Plan.Apply.Elections},
		throttleGiven: o.Throttle != nil,
		rateFactors:   o.Rate,
	}
	if r.throttleGiven {
		r.limits.Throttle = config.Throttle{BytesPerSecond: *o.Throttle}
	}
	unhealthy := baseline(r.initial)
	if o.Resume {
		unhealthy = s.journalState.Begin.Baseline
	}
	r.health = newHealth(r.initial, unhealthy, r.limits)
	r.disks = newDisks(r)
	r.settings = newSettings(r)
	for i := range r.plan.Changes {
		c := &r.plan.Changes[i]
		r.changes[c.Topic] = c
		if h := plans.MinISRHoldFor(c, r.initial.Snapshot, r.health.minISR[c.Topic]); h != nil {
			r.minISRHolds[c.Topic] = h
		}
	}
	return r
}

// Run carries a plan out. An error means that nothing was written (exit 1). A run that
// leaves something undone has exit 3, no error, and a Reason. If it is killed at any moment
// and run again, it ends in the same state.
func Run(ctx context.Context, o Options) (Result, error) {
	s := newSession(ctx, o.Env)
	defer s.end()
	s.began = cmp.Or(o.Began, s.began)
	s.LockTimeout = LockTimeoutWithin(o.LockTimeout, o.MaxDuration)
	l, err := prepare(s, o)
	if err != nil {
		return Result{Exit: ExitRefused, Elapsed: s.elapsed().Seconds()}, err
	}
	if o.Resume || !l.plan.Empty() || s.journalState.Outstanding() {
		s.emit(Event{Kind: EventStarted, Steps: len(l.plan.Steps), Message: l.startMessage()})
	}
	return conclude(l, s.limitTo(o.MaxDuration, l.carryOut)), nil
}

// prepare does all that comes before the first write to the cluster.
func prepare(s *session, o Options) (*loop, error) {
	if err := s.lock(); err != nil {
		return nil, err
	}
	if o.Resume {
		if err := s.resume(&o); err != nil {
			return nil, err
		}
	}
	snap, err := s.Cluster.Snapshot(s.readCtx)
	if err != nil {
		return nil, cmp.Or(s.stopReason(), err)
	}
	s.view = newView(snap, s.Clock.Now())
	r := newRun(s, o)
	kinds := newKinds(r)
	checks := preflight{run: r, options: o, kinds: kinds}
	if err := checks.check(); err != nil {
		return nil, err
	}
	if err := r.recordStart(o); err != nil {
		return nil, err
	}
	return newLoop(r, kinds, s.journalState.Outcomes), nil
}

// resume takes the plan from the journal. It also takes the journal's throttle, if that is
// lower than the configuration's and no other one is given.
func (s *session) resume(o *Options) (err error) {
	begin := s.journalState.Begin
	where := []string{"journal: " + s.Journal.Name()}
	if begin == nil {
		return &Refusal{
			Code:    "nothing_to_resume",
			Summary: "Nothing to resume: this journal has no apply",
			Items:   where,
			Next:    "If it ran elsewhere, resume it there. To see what is in progress: ballast status",
		}
	}
	if !s.journalState.Unfinished() {
		return &Refusal{
			Code:    "nothing_to_resume",
			Summary: "Nothing to resume: the last apply has finished or was cancelled",
			Items:   where,
			Next:    "To see what is left: ballast plan",
		}
	}
	if o.Plan, err = begin.DecodePlan(s.Journal.Name()); err != nil {
		return &Refusal{
			Code:    "journal_plan",
			Summary: err.Error(),
			Next:    "To cancel the moves in progress: ballast cancel\nTo plan again: ballast apply",
		}
	}
	if o.Settings != nil {
		o.Plan.Apply = *o.Settings
	}
	if o.Throttle != nil || begin.Throttle == nil || *begin.Throttle <= 0 {
		return nil
	}
	if configured := o.Plan.Apply.BytesPerSecond; configured == 0 || *begin.Throttle < configured {
		o.Throttle = begin.Throttle
	}
	return nil
}

// recordStart writes the first record of a run. A new plan takes over the moves and the
// temporary settings that an earlier run has left.
func (r *run) recordStart(o Options) error {
	if o.Resume {
		return r.record(journal.Record{Kind: journal.KindResume, Holder: &r.Holder})
	}
	approved := len(o.Approvals) > 0
	suspended := r.suspendedPlans(approved)
	if len(r.plan.Steps)+len(suspended) == 0 && !approved && !r.journalState.Outstanding() {
		return nil
	}
	plan, err := journal.EncodePlan(r.plan)
	if err != nil {
		return err
	}
	return r.begin(&journal.Begin{
		Plan:      plan,
		Outline:   journal.OutlineOf(r.plan, o.LeftOut...),
		Throttle:  o.Throttle,
		Baseline:  baseline(r.initial),
		Approvals: o.Approvals,
		Approved:  approved,
		Suspended: suspended,
	})
}

func (r *run) startMessage() string {
	what := phrase.Count(len(r.plan.Steps), "step")
	if len(r.plan.Steps) == 0 {
		what = "what an earlier run has left"
	}
	s := fmt.Sprintf("Applying %s to cluster %s", what, r.plan.Cluster.ID)
	if n := len(r.health.wasOffline) + len(r.health.wasUnderMin); n > 0 {
		s += fmt.Sprintf(". %s already unhealthy, so apply does not wait for %s",
			english.Plural(n, "partition is", "partitions are"), english.PluralWord(n, "it", "them"))
	}
	return s
}

// stepsOf returns the plan's steps of a kind.
func (r *run) stepsOf(kind plans.Kind) (steps []*plans.Step) {
	for i := range r.plan.Steps {
		if r.plan.Steps[i].Kind == kind {
			steps = append(steps, &r.plan.Steps[i])
		}
	}
	return steps
}

// willRun reports whether a task is in progress, or is expected to start in this run.
func (r *run) willRun(t *task) bool { return t.status == submitted || (t.active() && !r.stopping) }

var recreated = conflict("it was deleted and created again")

// isRecreated reports whether a topic is another one than in the plan or at the start, by its
// id (KIP-516).
func (r *run) isRecreated(t *state.Topic) bool {
	if c := r.changes[t.Name]; c != nil && c.TopicID != "" && t.ID != "" {
		return c.TopicID != t.ID
	}
	was := r.initial.Topic(t.Name)
	return was != nil && haveDifferentIDs(was, t)
}

// haveDifferentIDs reports whether both topics have an id, and not the same.
func haveDifferentIDs(a, b *state.Topic) bool { return a.ID != "" && b.ID != "" && a.ID != b.ID }
