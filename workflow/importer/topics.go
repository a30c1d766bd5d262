package importer

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclwrite"
	"github.com/zclconf/go-cty/cty"

	"ballast/config"
	"ballast/config/topicconfig"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/internal/wildcard"
	"ballast/state"
)

// This file turns live topics into the attributes of topic blocks.

// importedTopic describes a topic of the cluster in the terms of a topic block.
type importedTopic struct {
	name       string
	partitions int
	// replicationFactor is 0 if the partitions have different numbers of replicas, or if it is unknown.
	replicationFactor int
	// overrides has all configs that are set on the topic itself. The next two fields divide them, but omit those
	// that plans leave alone anyway, such as a vendor's configs.
	overrides map[string]string
	// config has the overrides that the block declares, including min.insync.replicas.
	config map[string]string
	// ignored has the keys for the block's ignore_config. Their overrides are invalid in a block, but a plan would reset
	// them if the block just left them out. It is ["*"] if the configs could not be read.
	ignored []string
	spread  config.RackSpread
	// notes become comments above the block.
	notes []string
}

func (t *importedTopic) note(format string, args ...any) {
	t.notes = append(t.notes, fmt.Sprintf(format, args...))
}

// topicDescriber returns a function that describes the topics of the snapshot. It looks up the cluster's racks
// only once.
func (im *importer) topicDescriber() func(*state.Topic) *importedTopic {
	cluster := &im.desired().Cluster
	s := cluster.TreatDenialsAsNotOfferedIfHosted(im.snapshot)
	racks := racksOf(s, im.desired())
	return func(live *state.Topic) *importedTopic {
		t := &importedTopic{name: live.Name, partitions: len(live.Partitions), config: map[string]string{}}
		t.overrides = live.Overrides()
		removable := removableOverrides(live, s)
		if cluster.Hosted {
			t.replicationFactor = s.HostedFactor(live)
			highestMinISR := cmp.Or(t.replicationFactor, math.MaxInt) // An unknown factor sets no limit.
			t.readConfig(removable, highestMinISR)
		} else {
			fewestReplicas := t.readFactor(live)
			t.readSpread(live, racks)
			t.readConfig(removable, fewestReplicas)
		}
		return t
	}
}

// removableOverrides returns a topic's overrides, without those that a hosted cluster sets itself and never removes.
// No plan resets these, so a block need not mention them. The result is nil if the configs could not be read.
func removableOverrides(live *state.Topic, s *state.Snapshot) map[string]string {
	overrides := live.Overrides()
	for _, key := range s.NotOffered.ConfigResets {
		delete(overrides, key)
	}
	return overrides
}

// readFactor sets the replication factor from the live partitions. It returns the lowest number of replicas that any
// partition has.
func (t *importedTopic) readFactor(live *state.Topic) int {
	most := live.ReplicationFactor()
	fewest := most
	for i := range live.Partitions {
		fewest = min(fewest, len(live.Partitions[i].Target()))
	}
	if fewest == most {
		t.replicationFactor = most
	} else {
		t.note("Its partitions have %d to %d replicas. Set replication_factor to change that.", fewest, most)
	}
	return fewest
}

// readSpread sets rack_spread = "keep" if a plan could not leave the topic as it is without that attribute. By default,
// a plan spreads the replicas evenly over the racks.
func (t *importedTopic) readSpread(live *state.Topic, racks racks) {
	if len(racks.live) == 0 {
		return // Without racks, the default moves nothing.
	}
	if racks.hasBrokerWithoutRack {
		t.spread = config.SpreadKeep // The default is an error if only some brokers have a rack.
		return
	}
	uneven := racks.uneven(live)
	if len(uneven) == 0 {
		return
	}
	t.spread = config.SpreadKeep
	over := "racks"
	if len(racks.sites) > 0 {
		over = "sites and their racks"
	}
	t.note("These partitions are not even over the %s: %s. Remove rack_spread to move them.",
		over, phrase.List("%d", uneven))
}

// readConfig divides the result of removableOverrides between t.config and t.ignored. A min ISR above highestMinISR is
// invalid in a block, so it goes into t.ignored.
func (t *importedTopic) readConfig(removable map[string]string, highestMinISR int) {
	if removable == nil {
		t.ignored = []string{"*"}
		t.note("Its configs could not be read.")
	}
	for _, key := range slices.Sorted(maps.Keys(removable)) {
		if topicconfig.IsForeignKey(key, nil) {
			continue // Plans leave such a key alone anyway.
		}
		switch value := removable[key]; {
		case !topicconfig.IsClean(key, value):
			t.note("ballast does not manage %s: Kafka %s does not have it, or not with this value.",
				key, topicconfig.KafkaVersion)
			t.ignored = append(t.ignored, key)
		case key == state.MinISRConfig && topicconfig.IntValue(value) > highestMinISR:
			t.note("ballast does not manage min.insync.replicas: it is %d, above the replication factor.",
				topicconfig.IntValue(value))
			t.ignored = append(t.ignored, key)
		default:
			t.config[key] = value
		}
	}
}

// topicDeclarations returns a declaration for each topic and absent_topic block. An absent_topic block is not compared
// with the cluster. Its fit is unknown, so that import never extends a deletion to another cluster.
func (im *importer) topicDeclarations(d *config.Desired) (all []declaration) {
	for _, t := range d.Topics {
		all = append(all, declaration{at: t.Source, keys: []string{"topic " + t.Name}, fit: im.topicFit(t.Name)})
	}
	for _, t := range d.Absent {
		all = append(all, declaration{at: t.Source, keys: []string{"topic " + t.Name}, fit: unknownFit})
	}
	return all
}

// topicFit says whether the imported cluster has a declared topic. For unknownFit, a cluster keeps the block if it had
// the block before the import, and does not get it otherwise.
func (im *importer) topicFit(name string) fit {
	s := im.snapshot
	_, isUnread := s.FindUnread(state.PartTopic, name)
	switch {
	case !im.selects(name):
		return unknownFit
	case s.Topic(name) != nil:
		return fits
	case im.options.Update && !slices.Contains(im.options.Topics, name):
		return unknownFit // The missing topic can be waiting for an apply, so only its exact name selects it.
	case isUnread || s.IsUnread(state.PartTopicList):
		return unknownFit // The topic may exist, although the snapshot lacks it.
	}
	return doesNotFit
}

// racks describes the racks of a cluster.
type racks struct {
	// byBroker maps each broker to its reported or declared rack. It has "" if the rack is unknown.
	byBroker map[state.BrokerID]string
	// live has the racks with a broker that can hold replicas, now or once it is back.
	live map[string]bool
	// hasBrokerWithoutRack is true if a live broker has no rack.
	hasBrokerWithoutRack bool
	sites                config.Sites
}

func racksOf(s *state.Snapshot, d *config.Desired) racks {
	r := racks{byBroker: map[state.BrokerID]string{}, live: map[string]bool{}, sites: d.Sites}
	for _, b := range s.Brokers {
		block := d.DeclaredBroker(b.ID)
		rack := cmp.Or(b.Rack, block.Rack)
		r.byBroker[b.ID] = rack
		r.hasBrokerWithoutRack = r.hasBrokerWithoutRack || (b.Alive && rack == "")
		isRetired := block.Drain || block.Dead || b.Unregistered || (!b.Alive && b.Cordoned)
		if rack != "" && !isRetired {
			r.live[rack] = true
		}
	}
	return r
}

// uneven returns the partitions that rack_spread = "even" is known to move. It leaves out those with a replica whose
// rack is unknown: before Kafka 4.0, a broker that is down has no rack.
func (r racks) uneven(t *state.Topic) []int32 {
	if len(r.live) == 0 {
		return nil
	}
	var out []int32
	rackOf := func(id state.BrokerID) string { return r.byBroker[id] }
	for i := range t.Partitions {
		replicaRacks := lists.Map(t.Partitions[i].Target(), rackOf)
		if !slices.Contains(replicaRacks, "") && !state.IsEvenSpread(replicaRacks, r.live, r.sites.Of) {
			out = append(out, t.Partitions[i].ID)
		}
	}
	return out
}

// warnOfStoppedBrokers names each stopped broker that can affect the imported topics, and what is unknown without it.
func (im *importer) warnOfStoppedBrokers() {
	d := im.desired()
	racks := racksOf(im.snapshot, d)
	isStopped := func(b state.Broker) bool { return !b.Alive && !d.Cluster.Hosted }
	for _, b := range lists.Filter(im.snapshot.Brokers, isStopped) {
		topics := lists.Filter(im.snapshot.Topics, func(t state.Topic) bool {
			return t.HasReplicasOn(b.ID) && d.Topic(t.Name) != nil && im.selects(t.Name)
		})
		names := phrase.NounAndList("topic", "%q", lists.Map(topics, func(t state.Topic) string { return t.Name }))
		rack := racks.byBroker[b.ID]
		runsInRack := func(other state.Broker) bool { return other.Alive && racks.byBroker[other.ID] == rack }
		var detail string
		switch {
		case len(topics) > 0 && rack == "" && len(racks.live) > 0:
			detail = "Its rack is unknown, so the import could not evaluate the rack spread of " + names + ". " +
				"Their partitions on this broker count as even. When it is back, run `ballast drift`."
		case len(topics) > 0:
			detail = "It has replicas of " + names + ", which a plan may move once it is back. Then run `ballast drift`."
		case racks.live[rack] && !slices.ContainsFunc(im.snapshot.Brokers, runsInRack):
			detail = fmt.Sprintf("It may be restarting, so the import has counted its rack %q. "+
				"If it is retired, unregister it or declare it drained. Then discard this import, and repeat it.", rack)
		default:
			continue
		}
		im.notice(fmt.Sprintf("Broker %d is down", b.ID), detail)
	}
}

// null is the HCL value with which a block undoes a default.
var null = cty.NullVal(cty.DynamicPseudoType)

// attributes returns what the topic's block must state so that the topic stays as it is, given the defaults of
// a configuration. The keys are paths as in config.Topic.Lines. The topic inherits the default of each path that is
// left out.
//
// For example, the defaults have partitions = 6, replication_factor = 3 and a retention.ms. The live topic has 6
// partitions, 2 replicas and no overrides. The result has replication_factor = 2 and config.retention.ms = null.
func (t *importedTopic) attributes(d *config.Desired) map[string]cty.Value {
	// The ambiguous paths are those on which defaults blocks disagree. The topic cannot inherit them.
	defaults, ambiguous := d.DefaultsOf(t.name)
	live := t.liveAttributes(&defaults)
	values := map[string]cty.Value{}
	for path, attribute := range live {
		canInherit := attribute.equalsDefault && !slices.Contains(ambiguous, path)
		if !canInherit {
			values[path] = attribute.value
		}
	}
	pathsWithDefault := slices.Concat(ambiguous, slices.Collect(maps.Keys(defaults.Lines)))
	for _, path := range pathsWithDefault {
		if _, hasLiveValue := live[path]; !hasLiveValue && t.mustUndoDefault(path) {
			values[path] = null
		}
	}
	if slices.Contains(ambiguous, "keyed") {
		values["keyed"] = cty.True // This is the cautious choice: the records may have keys.
	}
	return values
}

// topicAttribute is a value that describes a live topic, such as its number of partitions.
type topicAttribute struct {
	value cty.Value
	// equalsDefault is true if the defaults are known to give the topic the same value.
	equalsDefault bool
}

// liveAttributes returns the attributes that describe the topic, by path.
func (t *importedTopic) liveAttributes(defaults *config.Topic) map[string]topicAttribute {
	live := map[string]topicAttribute{
		"partitions": {number(t.partitions), t.partitions == defaults.Partitions},
		// Without a common factor, the value is null, and each partition keeps its number of replicas.
		"replication_factor": {number(t.replicationFactor), t.replicationFactor == defaults.ReplicationFactor},
	}
	for key, value := range t.config {
		live["config."+key] = topicAttribute{configLiteral(key, value), value == defaults.Config[key]}
	}
	if len(t.ignored) > 0 {
		live["ignore_config"] = topicAttribute{value: stringList(t.ignored)}
	}
	if t.spread != config.SpreadDefault {
		spread := cty.StringVal(string(t.spread))
		live["replicas.rack_spread"] = topicAttribute{spread, t.spread == defaults.Replicas.RackSpread}
	}
	return live
}

// mustUndoDefault reports whether the block needs a null for a path that has a default, but no live value. Usually it
// does, because inheriting the default could change the topic.
func (t *importedTopic) mustUndoDefault(path string) bool {
	if path == "keyed" {
		return false // The cluster does not show whether a topic is keyed, and the attribute moves no data.
	}
	if key, isConfig := strings.CutPrefix(path, "config."); isConfig && wildcard.MatchAny(t.ignored, key) {
		return false // A topic does not inherit the configs that match its ignore_config.
	}
	return true
}

// number returns n as an HCL value, or null if n is 0.
func number(n int) cty.Value {
	if n == 0 {
		return null
	}
	return cty.NumberIntVal(int64(n))
}

// attributeOrder is the order in which the attributes and inner blocks of a topic are written.
var attributeOrder = []string{
	"partitions", "replication_factor", "min_insync_replicas", "keyed", "config", "ignore_config", "replicas", "leaders",
}

// attributeRank returns the place in attributeOrder of a path as in config.Topic.Lines.
func attributeRank(path string) int { return slices.Index(attributeOrder, attributeOf(path)) }

// attributeOf returns the attribute or inner block that holds a path, such as "config" for "config.retention.ms".
func attributeOf(path string) string {
	if path == minISRPath {
		return "min_insync_replicas"
	}
	name, _, _ := strings.Cut(path, ".")
	return name
}

// writeAttributes writes the values that importedTopic.attributes returns into the body of a block.
func writeAttributes(body *hclwrite.Body, values map[string]cty.Value) {
	// The value of the path "replicas.rack_spread" goes into groups["replicas"]["rack_spread"].
	groups := map[string]map[string]cty.Value{"config": {}, "replicas": {}, "leaders": {}}
	topLevel := map[string]cty.Value{}
	for path, value := range values {
		if path == minISRPath {
			topLevel["min_insync_replicas"] = value
		} else if group, name, nested := strings.Cut(path, "."); nested {
			groups[group][name] = value
		} else {
			topLevel[path] = value
		}
	}
	if len(groups["config"]) > 0 {
		topLevel["config"] = cty.ObjectVal(groups["config"])
	}
	for _, name := range attributeOrder {
		if value, ok := topLevel[name]; ok {
			body.SetAttributeValue(name, value)
		}
	}
	for _, block := range []string{"replicas", "leaders"} {
		if len(groups[block]) == 0 {
			continue
		}
		body.AppendNewline()
		inner := body.AppendNewBlock(block, nil).Body()
		for _, name := range slices.Sorted(maps.Keys(groups[block])) {
			inner.SetAttributeValue(name, groups[block][name])
		}
	}
}
