package planner

import (
	"fmt"
	"maps"
	"slices"

	"ballast/config"
	"ballast/internal/phrase"
	"ballast/state"
)

// nameList is the racks and brokers that one rule of a topic names.
type nameList struct {
	rule        string // such as "replicas.racks"
	source      config.Source
	racks       []string
	brokers     []state.BrokerID
	onlyLeaders bool // the rule does not restrict replicas
}

// checkNames reports racks and brokers in a topic's rules that the cluster does not have. In a rule
// for replicas that is an error, so that a typo cannot move data. It is only a warning if a broker
// block declares the name.
func checkNames(c *cluster, t *topic, r *report) {
	for _, names := range nameLists(c.config, t.want) {
		for _, rack := range names.racks {
			names.checkRack(c, t, rack, r)
		}
		for _, id := range names.brokers {
			names.checkBroker(c, t, id, r)
		}
	}
}

func nameLists(d *config.Desired, want *config.Topic) []nameList {
	perRack := slices.Sorted(maps.Keys(want.Replicas.PerRack))
	perRack = slices.DeleteFunc(perRack, func(rack string) bool { return want.Replicas.PerRack[rack] == 0 })
	lists := []nameList{
		{rule: "replicas.racks", racks: want.Replicas.Racks},
		{rule: "replicas.brokers", brokers: want.Replicas.Brokers},
		{rule: "replicas.per_rack", racks: perRack},
		{rule: "leaders.racks", racks: want.Leaders.Racks, onlyLeaders: true},
		{rule: "leaders.brokers", brokers: want.Leaders.Brokers, onlyLeaders: true},
	}
	for i := range lists {
		lists[i].source = want.At(lists[i].rule)
	}
	if class := classOf(d, want); class != nil {
		rule := fmt.Sprintf("broker_class %q", class.Name)
		lists = append(lists, nameList{rule: rule, source: class.Source, racks: class.Racks, brokers: class.Brokers})
	}
	return lists
}

const unknownNameAdvice = " The plan does not change the topic, since replicas could move to the wrong place. " +
	"If the broker is new or down, declare it with a broker block."

func (n nameList) checkRack(c *cluster, t *topic, rack string, r *report) {
	isDeclared := slices.ContainsFunc(c.config.Brokers, func(b config.Broker) bool { return b.Rack == rack })
	switch {
	case slices.Contains(c.usedRacks(), rack):
	case isDeclared || n.onlyLeaders:
		r.warn("rack_without_brokers", t.name, n.source,
			fmt.Sprintf("%s names rack %q, which the cluster does not have", n.rule, rack),
			listRacks(c.topology, rack))
	case canAwaitRack(c.topology, t):
		t.awaitsRack = true
		r.warn("rack_down", t.name, n.source,
			fmt.Sprintf("%s names rack %q, which no live broker has", n.rule, rack),
			listRacks(c.topology, rack)+" Brokers with an unknown rack are down, so the topic's replicas do not move. "+
				"To move them, declare these racks in broker blocks.")
	default:
		t.reject("no_such_rack", n.source,
			fmt.Sprintf("Unknown rack %q in %s", rack, n.rule),
			listRacks(c.topology, rack)+unknownNameAdvice)
	}
}

func (n nameList) checkBroker(c *cluster, t *topic, id state.BrokerID, r *report) {
	_, exists := c.indexOf[id]
	isDeclared := slices.ContainsFunc(c.config.Brokers, func(b config.Broker) bool { return b.ID == id })
	switch {
	case exists:
	case isDeclared || n.onlyLeaders:
		r.warn("broker_not_registered", t.name, n.source,
			fmt.Sprintf("%s names broker %d, which the cluster does not have", n.rule, id),
			listBrokers(c.topology))
	default:
		t.reject("no_such_broker", n.source, fmt.Sprintf("Unknown broker %d in %s", id, n.rule), listBrokers(c.topology)+unknownNameAdvice)
	}
}

func listBrokers(topo *topology) string {
	return "The cluster has brokers " + phrase.List("%d", topo.ids(topo.where(func(b *broker) bool { return !b.Unregistered }))) + "."
}

// listRacks lists the cluster's racks and suggests one.
func listRacks(topo *topology, given string) string {
	racks := topo.usedRacks()
	if len(racks) == 0 {
		return "No broker has a rack."
	}
	out := "The cluster's racks are " + phrase.List("%q", racks) + "."
	if near := config.Nearest(given, racks); near != "" {
		out += fmt.Sprintf(" Did you mean %q?", near)
	}
	return out
}
