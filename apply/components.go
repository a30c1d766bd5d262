package apply

import (
	"cmp"

	"ballast/apply/internal/disks"
	"ballast/apply/internal/health"
	"ballast/apply/internal/kinds"
	"ballast/apply/internal/moves"
	"ballast/apply/internal/session"
	"ballast/apply/internal/settings"
	"ballast/apply/internal/step"
)

// parts holds the objects that the loop and each step.Kind share during one run. Commands without a loop, such as
// pause and cancel, use some of them too.
type components struct {
	session       *session.Session
	spec          *step.Spec
	health        *health.Health
	disks         *disks.Disks
	settings      *settings.Settings
	leaderChanges *step.LeaderBudget
}

// newComponents builds the parts of a run from the session's current view of the cluster. It also sets s.Poll.
func newComponents(s *session.Session, o Options) components {
	spec := step.NewSpec(s, o.Plan, o.Throttle)
	spec.Declared, spec.WindowOfLastJob = cmp.Or(o.Declared, spec.Declared), o.WindowOfLastJob
	if o.IgnorePause || o.IgnoreWindow {
		spec.Limits.Windows = nil
	} else if declared := spec.Declared.Apply.Windows; len(declared) > 0 {
		spec.Limits.Windows = declared // They can be newer than a saved plan.
	}
	s.Poll = session.NewPoller(s.View, o.Plan, o.Foresee)
	h := health.New(s, spec)
	return components{
		session:       s,
		spec:          spec,
		health:        h,
		disks:         disks.New(s, spec),
		settings:      settings.New(s, spec, h),
		leaderChanges: &step.LeaderBudget{Limit: spec.Limits.Elections},
	}
}

// newKinds returns all kinds of step, in the order in which they start within a round.
func newKinds(r components) []step.Kind {
	reassign := moves.NewReassign(r.session, r.spec, r.health, r.disks, r.settings, r.leaderChanges)
	return []step.Kind{
		kinds.NewGrant(r.session, r.spec),
		// Leader changes are limited per interval, and demotions must get them first. See planner/schedule/urgency.go.
		kinds.NewDemote(r.session, r.spec, r.health, r.leaderChanges),
		kinds.NewCordon(r.session, r.disks),
		kinds.NewCreateTopic(r.session, r.health, r.disks, r.settings),
		kinds.NewSetConfig(r.session, r.spec, r.health, r.settings),
		// Elections come before moves, because both use the same limit on leader changes.
		kinds.NewElectLeaders(r.session, r.health, r.leaderChanges),
		reassign,
		moves.NewMoveLogDir(r.session, r.spec, r.health, r.disks, r.settings, reassign),
		kinds.NewAddPartitions(r.session, r.health, r.disks),
		kinds.NewDeleteTopic(r.session, r.spec),
		kinds.NewSetValues(r.session, r.spec, r.health),
		kinds.NewRevoke(r.session, r.spec),
	}
}
