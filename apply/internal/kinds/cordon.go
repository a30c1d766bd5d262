package kinds

import (
	"context"
	"slices"
	"strings"

	"ballast/apply/internal/disks"
	"ballast/apply/internal/session"
	"ballast/apply/internal/step"
	"ballast/apply/journal"
	"ballast/apply/temporary"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// Cordon is the kind of step that cordons or uncordons a broker, with the config cordoned.log.dirs
// (KIP-1066). Kafka places no new replicas on a cordoned broker, so a drain cordons it first.
// A task cordons its broker if Step.Cordon is true, and uncordons it otherwise.
type Cordon struct {
	step.Basic
	session *session.Session
	disks   *disks.Disks

	// shown has each broker's cordoned.log.dirs, as of the last call of Read.
	shown map[temporary.Key]session.Reading
}

// NewCordon returns the kind for one run.
func NewCordon(s *session.Session, d *disks.Disks) *Cordon {
	return &Cordon{session: s, disks: d}
}

// allLogDirs is the value of cordoned.log.dirs for a whole broker.
const allLogDirs = "*"

func (*Cordon) Info() step.Info {
	return step.Info{
		Kind: plans.Cordon,
		Noun: "cordon of",
		Done: "Cordoned",
	}
}

func (*Cordon) Permissions(*plans.Step) []state.Permission {
	return []state.Permission{{Operation: state.OpAlterConfigs}}
}

func cordonKey(t *step.Task) temporary.Key {
	return temporary.BrokerKey(*t.Step.Broker, state.CordonConfig)
}

// dirsLeftOpen returns the log dirs of a task's broker that are not cordoned by the given value of
// cordoned.log.dirs.
func (k *Cordon) dirsLeftOpen(t *step.Task, value string) (paths []string) {
	if value == allLogDirs {
		return nil
	}
	listed := lists.Map(strings.Split(value, ","), strings.TrimSpace)
	for _, dir := range k.disks.Dirs[*t.Step.Broker] {
		if !slices.Contains(listed, dir.Path) {
			paths = append(paths, dir.Path)
		}
	}
	return paths
}

// target returns the value that cordoned.log.dirs should have after a task, or nil to delete the config.
// The second result is false if an uncordon cannot tell which list to restore.
//
// Usually a cordon sets "*", and an uncordon deletes the config. But somebody else may have cordoned
// single log dirs, such as "/a". In that case:
//
//   - A cordon appends the other log dirs, which gives "/a,/b".
//   - An uncordon restores "/a" from the journal.
//
// The target is computed from the broker's current value, and Check computes it again after the write. So the write
// must not change the target: a cordon leaves "/a,/b" as it is, and an uncordon leaves "/a" as it is.
func (k *Cordon) target(t *step.Task) (value *string, known bool) {
	isCordon := *t.Step.Cordon
	if !k.hasList(t) {
		if isCordon {
			return new(allLogDirs), true
		}
		return nil, true
	}
	current := *k.shown[cordonKey(t)].Own
	if isCordon {
		extended := append([]string{current}, k.dirsLeftOpen(t, current)...)
		return new(strings.Join(extended, ",")), true
	}
	return k.listBeforeDrain(t, current)
}

// hasList reports whether a task's broker has an override of cordoned.log.dirs that lists single log dirs.
// The path of a broker's only log dir does not count, because it means the same as "*".
func (k *Cordon) hasList(t *step.Task) bool {
	hasSeveralDirs := len(k.disks.Dirs[*t.Step.Broker]) > 1
	return hasSeveralDirs && namesPaths(k.shown[cordonKey(t)].Own)
}

// namesPaths reports whether a value of cordoned.log.dirs lists single log dirs.
func namesPaths(value *string) bool {
	return value != nil && *value != "" && *value != allLogDirs
}

// listBeforeDrain returns the list of cordoned log dirs that an uncordon restores. For a broker with the log dirs
// /a and /b, there are three cases:
//
//	current  journal  result
//	"/a,/b"  "/a"     "/a", because a drain has appended the rest
//	"/a"     any      "/a", because a drain lists all log dirs, so there is nothing to undo
//	"/a,/b"  nothing  "/a,/b" and false, because it is unknown which log dirs a drain has added
func (k *Cordon) listBeforeDrain(t *step.Task, current string) (list *string, known bool) {
	// If the journal has no list, recorded is "". The prefix is then ",", and no list of paths begins with a comma.
	recorded := k.session.Recorded.Cordons[*t.Step.Broker]
	if wasExtended := strings.HasPrefix(current, recorded+","); wasExtended {
		return &recorded, true
	}
	if hasOpenDir := len(k.dirsLeftOpen(t, current)) > 0; hasOpenDir {
		return &current, true
	}
	return &current, false
}

// Admit records in the journal the lists of cordoned log dirs that the tasks are about to extend, so that
// a later uncordon can restore them.
func (k *Cordon) Admit(ready []*step.Task) ([]*step.Task, error) {
	earlier := map[state.BrokerID]string{}
	for _, t := range ready {
		if *t.Step.Cordon && k.hasList(t) {
			earlier[*t.Step.Broker] = *k.shown[cordonKey(t)].Own
		}
	}
	if len(earlier) == 0 {
		return ready, nil
	}
	return ready, k.session.Record(journal.Record{Kind: journal.KindCordons, Cordons: earlier})
}

func (k *Cordon) Read(tasks []*step.Task) (err error) {
	k.shown, err = k.session.ReadConfigs(lists.Map(tasks, cordonKey), nil)
	return err
}

// Check compares the broker's cordoned.log.dirs with the task's target.
func (k *Cordon) Check(t *step.Task) step.Observation {
	shown := k.shown[cordonKey(t)]
	if !shown.Known {
		return step.Unreadable("%s cannot be read", cordonKey(t))
	}
	areDirsUnknown := len(k.disks.Dirs[*t.Step.Broker]) == 0
	if namesPaths(shown.Own) && areDirsUnknown {
		return step.Conflict("%s is %q, and ballast cannot keep that list without knowing the broker's log dirs. "+
			"Apply again when the broker reports them", state.CordonConfig, *shown.Own)
	}
	target, isTargetKnown := k.target(t)
	if !isTargetKnown {
		return step.Conflict("%s is %q, and the journal does not say which of these a drain has added. "+
			"Remove those with kafka-configs", state.CordonConfig, *shown.Own)
	}
	if !state.SameOverride(shown.Own, target) {
		return k.observeMismatch(t, shown)
	}
	if k.inheritsFullCordon(t, shown) { // The override is gone as planned, but the broker is still cordoned.
		return step.Conflict("its server.properties has %s. Remove it there", state.CordonConfig)
	}
	return step.Completed
}

// observeMismatch returns the observation for a task whose broker does not show the target. Either the write is
// still to be made, or Kafka has accepted the write and it is not visible.
func (k *Cordon) observeMismatch(t *step.Task, shown session.Reading) step.Observation {
	if k.isCordonOverdue(t) { // A drain works without its cordon, so the task completes instead of failing.
		k.session.Warn("Broker %d does not show its cordon. Some operators remove cordons, such as Strimzi's. "+
			"The drain does not need it, but new topics can get replicas there. Plan again before you stop the broker",
			*t.Step.Broker)
		return step.Completed
	}
	// The stage is the same before and after the write. The loop of package apply uses Behind only after Kafka has
	// accepted the write. It then waits for these brokers, which returned the old value to Read, to catch up.
	return step.Observation{Stage: step.StageNotStarted, ShownByBrokers: &step.Propagation{Behind: shown.Brokers}}
}

// isCordonOverdue reports whether Kafka has accepted a task's cordon, but the broker has not shown it for
// state.LagTimeout. The loop of package apply sets t.MismatchSince when it first misses the effect of a request.
func (k *Cordon) isCordonOverdue(t *step.Task) bool {
	isCordon := *t.Step.Cordon
	isAccepted := t.Reply == step.Confirmed || t.Reply == step.CarriedOut
	isOverdue := !t.MismatchSince.IsZero() && k.session.View.At.Sub(t.MismatchSince) >= state.LagTimeout
	return isCordon && isAccepted && isOverdue
}

// inheritsFullCordon reports whether all log dirs of a task's broker are cordoned, although the broker has no
// override of cordoned.log.dirs.
func (k *Cordon) inheritsFullCordon(t *step.Task, shown session.Reading) bool {
	return shown.Own == nil && shown.Effective.Value != "" && len(k.dirsLeftOpen(t, shown.Effective.Value)) == 0
}

func (k *Cordon) Request(ctx context.Context, tasks []*step.Task) ([]error, error) {
	return k.session.Cluster.AlterConfigs(ctx, lists.Map(tasks, func(t *step.Task) state.AlterConfigs {
		value, _ := k.target(t) // Check reports an unknown target as a conflict.
		change := state.ConfigChange{Name: state.CordonConfig, Value: value}
		return state.AlterConfigs{Resource: cordonKey(t).Resource(), Changes: []state.ConfigChange{change}}
	}))
}
