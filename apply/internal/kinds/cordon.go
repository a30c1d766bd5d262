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

func (*Cordon) Rights(*plans.Step) []state.Right {
	return []state.Right{{Operation: state.OpAlterConfigs}}
}

func cordonKey(t *step.Task) temporary.Key {
	return temporary.BrokerKey(*t.Step.Broker, state.CordonConfig)
}

// uncordoned returns the log dirs of a task's broker that are not cordoned by the given value of
// cordoned.log.dirs.
func (k *Cordon) uncordoned(t *step.Task, value string) (paths []string) {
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

// value returns the value that cordoned.log.dirs should have after a task, or nil to delete the config.
//
// Usually a cordon sets "*", and an uncordon deletes the config. But somebody else may have cordoned
// single log dirs, such as "/a". In that case:
//
//   - A cordon appends the other log dirs, which gives "/a,/b".
//   - An uncordon restores "/a" from the journal.
//
// The second result is false if an uncordon cannot tell which list to restore.
func (k *Cordon) value(t *step.Task) (value *string, known bool) {
	own := k.shown[cordonKey(t)].Own
	hasList := k.hasList(t)
	switch {
	case *t.Step.Cordon && hasList:
		extended := append([]string{*own}, k.uncordoned(t, *own)...)
		return new(strings.Join(extended, ",")), true
	case *t.Step.Cordon:
		return new(allLogDirs), true
	case hasList:
		return k.listBeforeDrain(t, *own)
	}
	return nil, true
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

// listBeforeDrain returns the log dirs that were cordoned before a drain extended the list. If the current list has
// all log dirs and the journal does not say which ones the drain has added, it returns the current list and false.
func (k *Cordon) listBeforeDrain(t *step.Task, current string) (list *string, known bool) {
	// If the journal has no list for the broker, recorded is "", and wasExtended is false.
	recorded := k.session.Recorded.Cordons[*t.Step.Broker]
	if wasExtended := strings.HasPrefix(current, recorded+","); wasExtended { // "/a" has become "/a,/b".
		return &recorded, true
	}
	if len(k.uncordoned(t, current)) > 0 {
		return &current, true // A drain lists all log dirs, so this shorter list is somebody else's.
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

// Check compares the broker's config with the result of k.value. If the broker never shows an accepted cordon, the
// task still completes with a warning, because a drain works without its cordon.
func (k *Cordon) Check(t *step.Task) step.Observation {
	shown := k.shown[cordonKey(t)]
	wanted, isWantedKnown := k.value(t)
	areDirsUnknown := len(k.disks.Dirs[*t.Step.Broker]) == 0
	isAsPlanned := state.SameOverride(shown.Own, wanted)
	isAcceptedCordon := *t.Step.Cordon && t.Reply != step.Unconfirmed
	isOverdue := !t.MismatchSince.IsZero() && k.session.View.At.Sub(t.MismatchSince) >= state.LagTimeout
	switch {
	case !shown.Known:
		return step.Unreadable("%s cannot be read", cordonKey(t))
	case namesPaths(shown.Own) && areDirsUnknown:
		return step.Conflict("%s is %q, and ballast cannot keep that list without knowing the broker's log dirs. "+
			"Apply again when the broker reports them", state.CordonConfig, *shown.Own)
	case !isWantedKnown:
		return step.Conflict("%s is %q, and the journal does not say which of these a drain has added. "+
			"Remove those with kafka-configs", state.CordonConfig, *shown.Own)
	case !isAsPlanned && isAcceptedCordon && isOverdue:
		k.session.Warn("Broker %d does not show its cordon. Some operators remove cordons, such as Strimzi's. "+
			"The drain does not need it, but new topics can get replicas there. Plan again before you stop the broker",
			*t.Step.Broker)
		return step.Completed
	case !isAsPlanned: // The broker that has answered does not show the new value yet.
		return step.Observation{Stage: step.StageNotStarted, Answers: &step.Answers{Behind: shown.Brokers}}
	case k.inheritsFullCordon(t, shown): // The override is gone as planned, but the broker is still cordoned.
		return step.Conflict("its server.properties has %s. Remove it there", state.CordonConfig)
	}
	return step.Completed
}

// inheritsFullCordon reports whether all log dirs of a task's broker are cordoned, although the broker has no
// override of cordoned.log.dirs.
func (k *Cordon) inheritsFullCordon(t *step.Task, shown session.Reading) bool {
	return shown.Own == nil && shown.Effective.Value != "" && len(k.uncordoned(t, shown.Effective.Value)) == 0
}

func (k *Cordon) Request(ctx context.Context, tasks []*step.Task) ([]error, error) {
	return k.session.Cluster.AlterConfigs(ctx, lists.Map(tasks, func(t *step.Task) state.AlterConfigs {
		value, _ := k.value(t)
		change := state.ConfigChange{Name: state.CordonConfig, Value: value}
		return state.AlterConfigs{Resource: cordonKey(t).Resource(), Changes: []state.ConfigChange{change}}
	}))
}
