package drift

import (
	"fmt"
	"strconv"

	"ballast/plans"
	"ballast/state"
)

// Origin says what changed since an earlier state.
type Origin string

// Origins. The last two occur only in comparisons with a plan.
const (
	FromCluster     Origin = "cluster"
	FromDeclaration Origin = "declaration"
	FromBoth        Origin = "both"
	Pending         Origin = "pending" // unchanged since the plan, which was not applied
	Unknown         Origin = "unknown" // the configuration changed, and the plan does not cover this
)

// setting is one thing that a configuration declares. Its kind is
// Missing for a topic's existence, or Placement for the replicas of a partition.
type setting struct {
	kind      Kind
	topic     string
	name      string // of the config
	partition int32
	acl       state.ACL      // of kind ACLMissing: whether it exists
	broker    state.BrokerID // of kind Cordon or LogDirMove
}

// change has the value of a setting before and after a plan.
type change struct{ before, after string }

// The changes of a setting that is only on or off, such as the existence of a topic.
var (
	turnedOn  = change{before: "off", after: "on"}
	turnedOff = change{before: "on", after: "off"}
)

func turned(on bool) change {
	if on {
		return turnedOn
	}
	return turnedOff
}

// notSet is the value of a config without an override. Other values are quoted.
const notSet = "-"

// CompareWithState sets the origin of all lasting differences since an earlier
// snapshot. Planned is the plan from that snapshot to today's configuration, present
// is today's plan. Settings that planned changes were declared differently, or not
// at all, at that time.
func (r *Report) CompareWithState(file string, present, planned *plans.Plan) {
	now := changesOf(present)
	then := changesOf(planned)
	r.compare(file, planned.Cluster.TakenAt, func(s setting) Origin {
		was, declarationChanged := then[s]
		topicIsNew := s.kind == Config && then[setting{kind: Missing, topic: s.topic}] == turnedOn
		clusterChanged := topicIsNew || was.before != now[s].before
		return originOf(clusterChanged, declarationChanged)
	})
}

// CompareWithPlan sets the origin of all lasting differences since an earlier
// plan. It compares with the state after that plan. Present is today's plan.
func (r *Report) CompareWithPlan(file string, present, earlier *plans.Plan) {
	now := changesOf(present)
	then := changesOf(earlier)
	sameConfig := present.Config.Digest == earlier.Config.Digest
	r.compare(file, earlier.Cluster.TakenAt, func(s setting) Origin {
		today := now[s]
		planned, known := then[s]
		if !known {
			planned.after, known = unchanged(earlier, s)
			planned.before = planned.after
		}
		clusterChanged := today.before != planned.before && today.before != planned.after
		stillAsBefore := today.before == planned.before && today.before != planned.after
		sameGoal := sameConfig || today.after == planned.after
		switch {
		case !known && sameConfig:
			return FromCluster
		case !known:
			return Unknown
		case stillAsBefore && sameGoal:
			return Pending
		}
		return originOf(clusterChanged, !sameGoal)
	})
}

// originOf returns FromCluster if neither changed: then the plan moves this
// because of another change in the cluster.
func originOf(cluster, declaration bool) Origin {
	switch {
	case cluster && declaration:
		return FromBoth
	case declaration:
		return FromDeclaration
	}
	return FromCluster
}

// compare sets the origin of each lasting difference. One about several partitions
// has their common origin, or FromBoth.
func (r *Report) compare(file, takenAt string, origin func(setting) Origin) {
	r.Against = &Against{File: file, TakenAt: takenAt}
	for i := range r.Durable {
		item := &r.Durable[i]
		for _, s := range item.settings() {
			switch o := origin(s); item.Origin {
			case "", o:
				item.Origin = o
			default:
				item.Origin = FromBoth
			}
		}
	}
}

// settings returns the settings that a difference is about.
func (i *Item) settings() []setting {
	switch i.Kind {
	case Missing, Present:
		return []setting{{kind: Missing, topic: i.Topic}}
	case Cordon, LogDirMove:
		return []setting{{kind: i.Kind, broker: *i.Broker}}
	case ACLMissing, ACLSurplus:
		return []setting{{kind: ACLMissing, acl: i.acl}}
	case Placement, Order:
		var all []setting
		for _, p := range i.partitions {
			all = append(all, setting{kind: Placement, topic: i.Topic, partition: p})
		}
		return all
	default:
		return []setting{{kind: i.Kind, topic: i.Topic, name: i.Name}}
	}
}

// changesOf returns all settings that a plan changes.
func changesOf(p *plans.Plan) map[setting]change {
	all := map[setting]change{}
	grants, revocations := plans.ChangedACLs(p.Access)
	for _, acl := range grants {
		all[setting{kind: ACLMissing, acl: acl}] = turnedOn
	}
	for _, acl := range revocations {
		all[setting{kind: ACLMissing, acl: acl}] = turnedOff
	}
	for _, move := range p.LogDirMoves {
		if move.Cause != plans.BalanceAddress {
			all[setting{kind: LogDirMove, broker: move.Broker}] = turnedOn
		}
	}
	for _, b := range p.Brokers {
		if b.Cordons != nil {
			all[setting{kind: Cordon, broker: b.ID}] = turned(*b.Cordons)
		}
	}
	for _, c := range p.Changes {
		if c.Action != plans.Update {
			all[setting{kind: Missing, topic: c.Topic}] = turned(c.Action == plans.Create)
		}
		if n := c.Partitions; n != nil {
			all[setting{kind: Partitions, topic: c.Topic}] = change{before: strconv.Itoa(n.Before), after: strconv.Itoa(n.After)}
		}
		if n := c.ReplicationFactor; n != nil {
			all[setting{kind: ReplicationFactor, topic: c.Topic}] = change{before: strconv.Itoa(n.Before), after: strconv.Itoa(n.After)}
		}
		for _, k := range c.Config {
			all[setting{kind: Config, topic: c.Topic, name: k.Name}] = change{
				before: override(k.Before, k.BeforeSource),
				after:  override(k.After, k.AfterSource),
			}
		}
		for _, a := range c.Assignments {
			all[setting{kind: Placement, topic: c.Topic, partition: a.Partition}] = change{
				before: fmt.Sprint(a.Before),
				after:  fmt.Sprint(a.After),
			}
		}
	}
	return all
}

// unchanged returns the value of a setting that a plan did not change. Plans only
// have it for configs of topics that they cover.
func unchanged(p *plans.Plan, s setting) (value string, known bool) {
	if s.kind != Config {
		return "", false
	}
	for _, c := range p.Changes {
		if c.Topic == s.topic && c.Action == plans.Create {
			return notSet, true
		}
	}
	overrides, known := p.Bound.Overrides[s.topic]
	if v, set := overrides[s.name]; set {
		return strconv.Quote(v), true
	}
	return notSet, known
}

// override returns a config's value if the topic itself sets it.
func override(value *string, source state.ConfigSource) string {
	if value == nil || source != state.SourceTopic {
		return notSet
	}
	return strconv.Quote(*value)
}
