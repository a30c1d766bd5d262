package apply

import (
	"context"
	"slices"
	"strings"

	"ballast/apply/journal"
	"ballast/apply/temporary"
	"ballast/plans"
	"ballast/state"
)

// cordon keeps Kafka from placing new replicas on a broker, or allows that again (KIP-1066).
type cordon struct {
	basicKind
	shown map[temporary.Key]reading
}

// allLogDirs is the value of cordoned.log.dirs for a whole broker.
const allLogDirs = "*"

func (*cordon) info() kindInfo {
	return kindInfo{
		kind:        plans.Cordon,
		noun:        "cordon of",
		done:        "Cordoned",
		whyReverted: "somebody has changed its cordon back",
	}
}

func (*cordon) rights(*plans.Step) []state.Right {
	return []state.Right{{Operation: state.OpAlterConfigs}}
}

func cordonKey(t *task) temporary.Key { return temporary.BrokerKey(*t.step.Broker, state.CordonConfig) }

// uncordoned returns the log dirs of a task's broker that a value of cordoned.log.dirs leaves out.
func (k *cordon) uncordoned(t *task, value string) (paths []string) {
	listed := mapSlice(strings.Split(value, ","), strings.TrimSpace)
	for _, dir := range k.disks.dirs[*t.step.Broker] {
		if !slices.Contains(listed, dir.Path) && value != allLogDirs {
			paths = append(paths, dir.Path)
		}
	}
	return paths
}

// value returns cordoned.log.dirs after a task, or nil if the task deletes it. A drain appends to
// somebody else's list of log dirs, and its end restores that list from the journal. Known is
// false if the journal does not have it.
func (k *cordon) value(t *task) (value *string, known bool) {
	own := k.shown[cordonKey(t)].Own
	namesPaths := own != nil && *own != "" && *own != allLogDirs
	hasList := namesPaths && len(k.disks.dirs[*t.step.Broker]) > 1
	before := k.journalState.Cordons[*t.step.Broker]
	switch {
	case *t.step.Cordon && hasList:
		extended := append([]string{*own}, k.uncordoned(t, *own)...)
		return new(strings.Join(extended, ",")), true
	case *t.step.Cordon:
		return new(allLogDirs), true
	case !hasList:
		return nil, true
	case strings.HasPrefix(*own, before+","):
		return &before, true
	}
	return own, len(k.uncordoned(t, *own)) > 0
}

// admit records the lists that drains are about to extend.
func (k *cordon) admit(ready []*task) ([]*task, error) {
	lists := map[state.BrokerID]string{}
	for _, t := range ready {
		if value, _ := k.value(t); *t.step.Cordon && *value != allLogDirs {
			lists[*t.step.Broker] = *k.shown[cordonKey(t)].Own
		}
	}
	if len(lists) == 0 {
		return ready, nil
	}
	return ready, k.record(journal.Record{Kind: journal.KindCordons, Cordons: lists})
}

func (k *cordon) read(tasks []*task) (err error) {
	k.shown, err = k.readConfigs(mapSlice(tasks, cordonKey), nil)
	return err
}

func (k *cordon) check(t *task) finding {
	shown := k.shown[cordonKey(t)]
	value, known := k.value(t)
	switch {
	case !shown.Known:
		return unreadable("%s cannot be read", cordonKey(t))
	case !known:
		return conflict("%s is %q, and the journal does not say which of these a drain has added. Remove those with kafka-configs",
			state.CordonConfig, *shown.Own)
	case !state.SameOverride(shown.Own, value):
		return notStarted
	case shown.Own == nil && shown.Effective.Value != "" && len(k.uncordoned(t, shown.Effective.Value)) == 0:
		return conflict("its server.properties has %s. Remove it there", state.CordonConfig)
	}
	return completed
}

func (k *cordon) request(ctx context.Context, tasks []*task) ([]error, error) {
	return k.Cluster.AlterConfigs(ctx, mapSlice(tasks, func(t *task) state.AlterConfigs {
		value, _ := k.value(t)
		change := state.ConfigChange{Name: state.CordonConfig, Value: value}
		return state.AlterConfigs{Resource: cordonKey(t).Resource(), Changes: []state.ConfigChange{change}}
	}))
}
