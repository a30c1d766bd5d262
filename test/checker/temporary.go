package checker

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"ballast/state"
	"ballast/state/sandbox"
)

// This file tracks the temporary settings that runs write, to check that a successful run has restored them
// all.

func isThrottle(key string) bool {
	return strings.Contains(key, ".replication.throttled.") || key == state.LogDirRate
}

// temporarySettings has the throttles and temporary min ISRs that runs have set and not yet restored.
type temporarySettings map[setting]temporaryValue

// temporaryValue has the override that a setting had before ballast changed it, and the one that ballast
// wrote. "" stands for no override.
type temporaryValue struct{ prior, ours string }

// isRestore reports whether a write replaces ballast's temporary value by the prior one.
func (t temporarySettings) isRestore(w write) bool {
	return t[w.setting] == temporaryValue{prior: w.value, ours: w.previous}
}

// record notes the effect of a config write that the cluster has handled. A run that sees late metadata can
// replace the throttle of another client, and put it back later. See Checker.overwritten.
func (t temporarySettings) record(v sandbox.View, w write, p *plan, overwritten map[setting]string) {
	if refused := v.Override(w.setting.resource, w.setting.key) != w.value; refused {
		return
	}
	prior := w.previous
	if known, ok := t[w.setting]; ok && known.ours == w.previous {
		prior = known.prior
	} else if ok && isThrottle(w.setting.key) {
		theirs := slices.DeleteFunc(strings.Split(w.previous, ","), func(e string) bool { return !addsTo(known.ours, e) })
		overwritten[w.setting] = strings.Join(theirs, ",")
	}
	isTemporary := isThrottle(w.setting.key) || (p.hasTemporaryMinISR(w) && !p.hasStep(w))
	if isTemporary && addsTo(prior, w.value) && w.value != overwritten[w.setting] {
		t[w.setting] = temporaryValue{prior, w.value}
	} else {
		delete(t, w.setting)
	}
}

// addsTo reports whether a value, which can be a list, has an entry that the prior value lacks.
func addsTo(prior, value string) bool {
	known := strings.Split(prior, ",")
	for entry := range strings.SplitSeq(value, ",") {
		if entry != "" && !slices.Contains(known, entry) {
			return true
		}
	}
	return false
}

// dropDeclared forgets each temporary value that a plan declares as the topic's permanent value. The value
// then stays without any write, so record would not notice.
func (t temporarySettings) dropDeclared(p *plan) {
	for _, c := range p.Changes {
		for _, config := range c.Config {
			s := setting{resource: state.ConfigResource{Type: state.TopicResource, Name: c.Topic}, key: config.Name}
			if config.AfterSource == "topic" && config.After == t[s].ours {
				delete(t, s)
			}
		}
	}
}

// movesBetweenLogDirs reports whether a broker is moving one of the given partitions to another log
// dir.
func movesBetweenLogDirs(v sandbox.View, id state.BrokerID, moving map[state.TopicPartition]bool) bool {
	for tp := range moving {
		r, _ := v.Replication(tp)
		if _, moves := r.Futures[id]; moves {
			return true
		}
	}
	return false
}

// withoutRedirected returns the settings, except the throttles of copies that continue in another client's move. Such a
// copy is a follower that a run has throttled, and that is out of sync. See Checker.redirected.
func (t temporarySettings) withoutRedirected(v sandbox.View, redirected map[replica]bool) temporarySettings {
	rest := maps.Clone(t)
	for _, f := range v.Followers() {
		if r := (replica{f.TopicPartition, f.Broker}); !redirected[r] || !t.hasAdded(state.FollowerList, r) {
			continue
		}
		replicas := v.Topic(f.Topic).Partitions[f.Partition].Replicas
		maps.DeleteFunc(rest, func(s setting, _ temporaryValue) bool {
			id, _ := strconv.Atoi(s.resource.Name)
			hasReplica := s.resource.Type == state.BrokerResource && slices.Contains(replicas, state.BrokerID(id))
			return isThrottle(s.key) && (hasReplica || s.resource.Name == f.Topic)
		})
	}
	return rest
}

// checkRestored returns an error if a temporary value is still set on a topic or a reachable
// broker. The argument targeted means that the run used -target. Moves that the run left in flight
// can then keep their settings.
func (t temporarySettings) checkRestored(v sandbox.View, targeted bool, moving map[state.TopicPartition]bool) error {
	inUse := map[state.ConfigResource]bool{}
	for s := range t {
		topic := v.Topic(s.resource.Name)
		if !targeted || topic == nil {
			continue
		}
		for _, p := range topic.Partitions {
			if !p.InFlight() {
				continue
			}
			inUse[s.resource] = true
			for _, id := range p.Replicas {
				inUse[state.ConfigResource{Type: state.BrokerResource, Name: strconv.Itoa(int(id))}] = true
			}
		}
	}
	for s, value := range t {
		if inUse[s.resource] || v.Override(s.resource, s.key) != value.ours {
			continue
		}
		id, err := strconv.Atoi(s.resource.Name)
		isBroker := err == nil && s.resource.Type == state.BrokerResource
		if targeted && s.key == state.LogDirRate && movesBetweenLogDirs(v, state.BrokerID(id), moving) {
			continue
		}
		if !isBroker || isReachable(v.Broker(state.BrokerID(id))) {
			return fmt.Errorf("%s = %q is left on %q", s.key, value.ours, s.resource.Name)
		}
	}
	return nil
}

// isReachable reports whether a broker is running and is in the metadata. After a restart, a broker is fenced
// for a moment, and clients do not have its address.
func isReachable(b state.Broker) bool { return b.Alive && b.LogDirs != nil }
