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
	// config has the overrides that can be declared, including min.insync.replicas.
	config map[string]string
	// overrides has all overrides, including those that cannot be declared.
	overrides map[string]string
	spread    config.RackSpread
	// ignored has the config keys that cannot be declared. It is ["*"] if the configs could not be read.
	ignored []string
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
	s := cluster.EffectiveSnapshot(im.snapshot)
	racks := racksOf(s, im.desired().Sites)
	return func(live *state.Topic) *importedTopic {
		t := &importedTopic{name: live.Name, partitions: len(live.Partitions), config: map[string]string{}}
		t.overrides = live.Overrides()
		removable := maps.Clone(t.overrides) // Both maps are nil if the configs could not be read.
		for _, key := range s.NotOffered.ConfigResets {
			delete(removable, key) // The cluster sets this override itself, and never removes it.
		}
		if cluster.Hosted {
			t.replicationFactor = s.HostedFactor(live)
			highestMinISR := cmp.Or(t.replicationFactor, math.MaxInt) // An unknown factor sets no limit.
			t.readConfig(removable, highestMinISR)
		} else {
			fewestReplicas := t.readReplicas(live, racks)
			t.readConfig(removable, fewestReplicas)
		}
		return t
	}
}

// topicDeclarations compares the topic and absent_topic blocks with the imported cluster. With Options.Update,
// a topic that the cluster lacks stays declared, because it can be waiting for an apply.
func (im *importer) topicDeclarations(d *config.Desired) (all []declaration) {
	s := im.snapshot
	for _, t := range d.Topics {
		found := declaration{at: t.Source, keys: []string{"topic " + t.Name}}
		_, isUnread := s.FindUnread(state.PartTopic, t.Name)
		mayExistUnseen := isUnread || s.IsUnread(state.PartTopicList)
		switch {
		case !im.selects(t.Name):
			found.fit = unknownFit
		case s.Topic(t.Name) != nil:
			found.fit = fits
		case im.options.Update, mayExistUnseen:
			found.fit = unknownFit
		default:
			found.fit = doesNotFit
		}
		all = append(all, found)
	}
	for _, t := range d.Absent {
		all = append(all, declaration{at: t.Source, keys: []string{"topic " + t.Name}, fit: unknownFit})
	}
	return all
}

// readReplicas sets the replication factor and the rack spread from the live partitions. It returns the lowest
// number of replicas that any partition has.
func (t *importedTopic) readReplicas(live *state.Topic, racks racks) int {
	most := live.ReplicationFactor()
	fewest := most
	for i := range live.Partitions {
		fewest = min(fewest, len(live.Partitions[i].Target()))
	}
	t.replicationFactor = most
	if fewest != most {
		t.note("Its partitions have %d to %d replicas. Set replication_factor to change that.", fewest, most)
		t.replicationFactor = 0
	}
	if len(racks.live) == 0 {
		return fewest
	}
	uneven := racks.uneven(live)
	switch {
	case racks.hasBrokerWithoutRack:
		t.spread = config.SpreadKeep
	case len(uneven) > 0:
		t.spread = config.SpreadKeep
		over := "racks"
		if len(racks.sites) > 0 {
			over = "sites and their racks"
		}
		t.note("These partitions are not even over the %s: %s. Remove rack_spread to move them.",
			over, phrase.List("%d", uneven))
	}
	return fewest
}

// readConfig puts the overrides that can be declared into t.config, and the invalid ones into t.ignored. A min ISR
// above highestMinISR is invalid. The argument overrides is nil if the configs could not be read.
func (t *importedTopic) readConfig(overrides map[string]string, highestMinISR int) {
	if overrides == nil {
		t.ignored = []string{"*"}
		t.note("Its configs could not be read.")
	}
	for _, key := range slices.Sorted(maps.Keys(overrides)) {
		if topicconfig.IsForeignKey(key, nil) {
			continue // Plans leave such a key alone anyway.
		}
		switch value := overrides[key]; {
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

// racks describes the racks of a cluster.
type racks struct {
	// byBroker maps each broker to its rack, or to "" if it has none.
	byBroker map[state.BrokerID]string
	// live has the racks that have a live broker.
	live map[string]bool
	// hasBrokerWithoutRack is true if a live broker has no rack.
	hasBrokerWithoutRack bool
	sites                config.Sites
}

func racksOf(s *state.Snapshot, sites config.Sites) racks {
	r := racks{byBroker: map[state.BrokerID]string{}, live: map[string]bool{}, sites: sites}
	for _, b := range s.Brokers {
		r.byBroker[b.ID] = b.Rack
		if b.Alive {
			r.live[b.Rack] = true
		}
	}
	r.hasBrokerWithoutRack = r.live[""]
	delete(r.live, "")
	return r
}

// uneven returns the partitions that rack_spread = "even" would move.
func (r racks) uneven(t *state.Topic) []int32 {
	if len(r.live) == 0 {
		return nil
	}
	var out []int32
	rackOf := func(id state.BrokerID) string { return r.byBroker[id] }
	for i := range t.Partitions {
		if !state.IsEvenSpread(lists.Map(t.Partitions[i].Target(), rackOf), r.live, r.sites.Of) {
			out = append(out, t.Partitions[i].ID)
		}
	}
	return out
}

var null = cty.NullVal(cty.DynamicPseudoType)

// attributes returns what the topic's block must state so that the topic stays as it is, given the defaults of
// a configuration. The keys are paths as in config.Topic.Lines.
func (t *importedTopic) attributes(d *config.Desired) map[string]cty.Value {
	// The ambiguous paths are those on which defaults blocks disagree. The topic's block must state them.
	defaults, ambiguous := d.DefaultsOf(t.name)
	values := map[string]cty.Value{}
	// First set each path that has a default to null, which keeps the topic from inheriting the default.
	pathsWithDefault := slices.Concat(ambiguous, slices.Collect(maps.Keys(defaults.Lines)))
	for _, path := range pathsWithDefault {
		key, isConfig := strings.CutPrefix(path, "config.")
		isIgnored := isConfig && wildcard.MatchAny(t.ignored, key)
		if !isIgnored {
			values[path] = null
		}
	}
	// Then state the live values. If a live value equals its default, leave the path out, so that the topic inherits it.
	setUnlessDefault := func(path string, value cty.Value, isDefault bool) {
		if isDefault && !slices.Contains(ambiguous, path) {
			delete(values, path)
		} else {
			values[path] = value
		}
	}
	setUnlessDefault("partitions", number(t.partitions), t.partitions == defaults.Partitions)
	setUnlessDefault("replication_factor", number(t.replicationFactor), t.replicationFactor == defaults.ReplicationFactor)
	// The cluster does not show whether a topic is keyed, and the attribute moves no data. So the block inherits
	// whatever the defaults say. Only if they disagree does it state keyed = true.
	if slices.Contains(ambiguous, "keyed") {
		values["keyed"] = cty.True // This is the cautious choice: the records may have keys.
	} else {
		delete(values, "keyed")
	}
	for key, value := range t.config {
		setUnlessDefault("config."+key, configLiteral(key, value), value == defaults.Config[key])
	}
	if len(t.ignored) > 0 {
		values["ignore_config"] = stringList(t.ignored)
	}
	if t.spread != config.SpreadDefault {
		setUnlessDefault("replicas.rack_spread", cty.StringVal(string(t.spread)), t.spread == defaults.Replicas.RackSpread)
	}
	return values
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
