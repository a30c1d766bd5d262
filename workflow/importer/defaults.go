package importer

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclwrite"
	"github.com/zclconf/go-cty/cty"

	"ballast/config"
	"ballast/config/hclfile"
	"ballast/config/topicconfig"
	"ballast/internal/lists"
	"ballast/internal/wildcard"
	"ballast/state"
)

// This file writes the usual (most common) values of each cluster into the defaults block, so that topic
// blocks state only their exceptions.

const minISRPath = "config." + state.MinISRConfig

// usualPaths are the values that can become defaults. Other configs cannot: a retention that every future
// topic inherits could delete records that nobody meant to lose.
var usualPaths = []string{"partitions", "replication_factor", minISRPath}

const (
	// minPlurality is how many topics must share the most common value to make it the default without a majority.
	minPlurality = 5
	// minForPartitions is how many topics must agree to add a default for partitions. Two topics can agree by chance.
	minForPartitions = 3
)

// tally counts the topics' votes for the value of one default.
type tally struct {
	// current is the value of the default, or null.
	current cty.Value
	// votes has a value for each topic. A topic that needs no edit votes for the current value.
	votes []cty.Value
}

// mostCommon returns the value with the most votes, and their number. In a tie, the current value stays.
func (t tally) mostCommon() (value cty.Value, count int) {
	byText := lists.GroupBy(t.votes, hclfile.ValueText)
	value = t.current
	for _, same := range byText {
		winsTie := len(same) == count && same[0].RawEquals(t.current)
		if len(same) > count || winsTie {
			value, count = same[0], len(same)
		}
	}
	return value, count
}

// usual returns the value that the default should have. If too few topics agree, it returns the current value
// and false.
func (t tally) usual(path string) (value cty.Value, isDecided bool) {
	value, count := t.mostCommon()
	minVotes := 2 // A single topic does not set a default.
	if path == "partitions" && t.current.IsNull() {
		minVotes = minForPartitions
	}
	hasMajority := count > len(t.votes)/2
	hasPlurality := slices.Contains(usualPaths, path) && count >= minPlurality
	if count >= minVotes && (hasMajority || hasPlurality) {
		return value, true
	}
	return t.current, false
}

// isValuePath reports whether a path names the partitions, the replication factor or a config.
func isValuePath(path string) bool {
	return slices.Contains(usualPaths, path) || strings.HasPrefix(path, "config.")
}

// declaredValue returns the partitions, the replication factor or a config, as an import would write it.
// The path must satisfy isValuePath.
func declaredValue(t *config.Topic, path string) cty.Value {
	key := strings.TrimPrefix(path, "config.")
	switch {
	case path == "partitions":
		return number(t.Partitions)
	case path == "replication_factor":
		return number(t.ReplicationFactor)
	case t.Config[key] == "":
		return null
	default:
		return configLiteral(key, t.Config[key])
	}
}

// voteToKeep returns the vote that leaves a default as it is. For a value path, that is the declared value.
// Other defaults, such as "replicas.racks", get a placeholder. usualValues drops it, so it never reaches a file.
func voteToKeep(defaults *config.Topic, path string) cty.Value {
	if isValuePath(path) {
		return declaredValue(defaults, path)
	}
	return cty.StringVal(path)
}

// tallyOf collects the votes on one value of the unnamed defaults block. The keys of edits are topic names.
//
// A declared topic votes for the value of its edit, or for the current default if it needs no edit. An added topic
// votes for its live value.
func (im *importer) tallyOf(path string, edits map[string][]edit, added []*importedTopic) tally {
	d := im.desired()
	t := tally{current: voteToKeep(&d.Defaults, path)}
	// An inherited value keeps the source line of its default. If neither is set, both lines are zero.
	inheritsDefault := func(topic *config.Topic) bool { return topic.Lines[path] == d.Defaults.Lines[path] }
	// couldInherit is false if a named defaults block sets the value for the topic.
	couldInherit := func(topic string) bool {
		defaults, _ := d.DefaultsOf(topic)
		return inheritsDefault(&defaults)
	}
	// On a usual path, all topics that could inherit the default vote. On other paths, only those that do inherit it.
	isUsualPath := slices.Contains(usualPaths, path)
	voteOf := func(topic string) cty.Value {
		for _, e := range edits[topic] {
			if e.path == path {
				return e.value
			}
		}
		return t.current
	}
	for _, topic := range d.Topics {
		if inheritsDefault(&topic) || (isUsualPath && couldInherit(topic.Name)) {
			t.votes = append(t.votes, voteOf(topic.Name))
		}
	}
	for _, topic := range added {
		isIgnoredMinISR := path == minISRPath && wildcard.MatchAny(topic.ignored, state.MinISRConfig)
		if isUsualPath && couldInherit(topic.name) && !isIgnoredMinISR {
			live := config.Topic{Partitions: topic.partitions, ReplicationFactor: topic.replicationFactor, Config: topic.config}
			t.votes = append(t.votes, declaredValue(&live, path))
		}
	}
	return t
}

// usualValues returns the defaults that should change for the imported cluster, by path. The argument has the
// edits that each declared topic would otherwise need.
//
// Each step can overrule the steps before it:
//  1. The topics vote on each value.
//  2. If a replication factor is needed and the vote has decided none, the starter factor is used.
//  3. correctReplication makes the replication factor and the min ISR suit the cluster.
func (im *importer) usualValues(edits map[string][]edit) map[string]cty.Value {
	d := im.desired()
	added, _ := im.undeclaredTopics()
	values, isDecided := map[string]cty.Value{}, map[string]bool{}
	paths := slices.AppendSeq(slices.Clone(usualPaths), maps.Keys(d.Defaults.Lines))
	for _, path := range lists.SortedUnique(paths) {
		values[path], isDecided[path] = im.tallyOf(path, edits, added).usual(path)
	}

	// A cluster that is added later should not simply inherit a default replication factor of 1.
	inheritsFactorOne := im.isAddingCluster() && d.Defaults.ReplicationFactor == 1
	// New topics need a replication factor, even if the cluster has too few topics for a vote.
	needsFactor := !hasDefaultsBlock(d) || inheritsFactorOne
	if needsFactor && !isDecided["replication_factor"] {
		im.setStarterReplication(values, added)
	}
	im.correctReplication(values, edits, added)

	isUnchanged := func(path string, v cty.Value) bool { return v.RawEquals(voteToKeep(&d.Defaults, path)) }
	maps.DeleteFunc(values, isUnchanged)
	return values
}

// hasDefaultsBlock reports whether a configuration has an unnamed defaults block.
func hasDefaultsBlock(d *config.Desired) bool { return d.Defaults.Source.File != "" }

// setStarterReplication puts the replication factor of config.StarterReplication into values. Only an empty cluster
// also gets the min ISR. If topics exist without a min ISR, the reason can be that the cluster refuses that config.
func (im *importer) setStarterReplication(values map[string]cty.Value, added []*importedTopic) {
	d := im.desired()
	factor, minISR := config.StarterReplication(d.Cluster, len(im.snapshot.Brokers))
	values["replication_factor"] = number(factor)
	hasNoTopics := len(added)+len(d.Topics) == 0
	if minISR > 0 && hasNoTopics {
		values[minISRPath] = number(minISR)
	}
}

// correctReplication changes the replication factor and the min ISR in values so that they suit the cluster and
// each other. The arguments edits and added are as for tallyOf.
func (im *importer) correctReplication(values map[string]cty.Value, edits map[string][]edit, added []*importedTopic) {
	d, brokers := im.desired(), len(im.snapshot.Brokers)

	// A topic cannot have more replicas than the cluster has brokers.
	knowsBrokers := brokers > 0 && !d.Cluster.Hosted
	isDeclaredFactorTooHigh := knowsBrokers && d.Defaults.ReplicationFactor > brokers
	isStillTooHighAfterVote := isDeclaredFactorTooHigh && intOf(values["replication_factor"]) > brokers
	if isStillTooHighAfterVote {
		mostCommon, _ := im.tallyOf("replication_factor", edits, added).mostCommon()
		values["replication_factor"] = number(min(brokers, intOf(mostCommon)))
	}
	factor := intOf(values["replication_factor"])
	if factor <= 0 {
		return // There is no default replication factor to compare the min ISR with.
	}

	areFirstDefaults := !hasDefaultsBlock(d) || im.isAddingCluster() // No defaults were chosen for this cluster yet.

	// A min ISR above the replication factor can never be met. Drop it if this import chooses the factor.
	isMinISRTooHigh := intOf(values[minISRPath]) > factor
	if isMinISRTooHigh && (areFirstDefaults || isDeclaredFactorTooHigh) {
		values[minISRPath] = null
	}

	// A cluster's first defaults should allow writes while one broker is down. A factor of 2 with a min ISR of 2
	// does not, so look for a better pair among the topics.
	if areFirstDefaults && !im.survivesBrokerStop(values) {
		maps.Copy(values, im.usualRedundancy(added))
	}
}

// intOf returns a value as a whole number, or 0 if it is null or anything else.
func intOf(v cty.Value) int { return topicconfig.IntValue(hclfile.ValueText(v)) }

// survivesBrokerStop reports whether a topic with the given values accepts writes while one broker is down.
func (im *importer) survivesBrokerStop(values map[string]cty.Value) bool {
	factor := intOf(values["replication_factor"])
	minISR := hclfile.ValueText(values[minISRPath])
	if values[minISRPath].IsNull() {
		minISR = state.NewInheritance(im.snapshot).Assumed(&state.Topic{}, state.MinISRConfig)
	}
	return factor > max(1, topicconfig.IntValue(minISR))
}

// usualRedundancy returns the most common pair of replication factor and min ISR that survives the stop of a
// broker. Voting on each value separately can give a pair that no topic has. It returns nil if most topics
// would not survive the stop.
func (im *importer) usualRedundancy(added []*importedTopic) (usual map[string]cty.Value) {
	addedNames := lists.Map(added, func(t *importedTopic) string { return t.name })
	declaredNames := lists.Map(im.desired().Topics, func(t config.Topic) string { return t.Name })
	names := slices.Concat(addedNames, declaredNames)
	topics := lists.Filter(lists.Map(names, im.snapshot.Topic), func(t *state.Topic) bool { return t != nil })
	pairOf := func(t *state.Topic) string {
		return fmt.Sprint(t.UsualFactor(), " ", t.Overrides()[state.MinISRConfig])
	}
	var surviving, most int
	for _, same := range lists.GroupBy(topics, pairOf) {
		live := &config.Topic{Config: same[0].Overrides()}
		values := map[string]cty.Value{
			"replication_factor": number(same[0].UsualFactor()),
			minISRPath:           declaredValue(live, minISRPath),
		}
		if !im.survivesBrokerStop(values) {
			continue
		}
		surviving += len(same)
		if len(same) > most {
			usual, most = values, len(same)
		}
	}
	if failing := len(topics) - surviving; failing > surviving {
		return nil
	}
	return usual
}

// addDefaults adds a defaults block with the usual values, unless that could change a topic of any cluster.
func (im *importer) addDefaults(others []*config.Desired) (added bool) {
	if im.team != nil || slices.ContainsFunc(append(others, im.desired()), hasTopicsOrDefaults) {
		return false
	}
	values := im.usualValues(nil)
	topics, _ := im.undeclaredTopics()
	coversWholeNamedCluster := im.options.Topics == nil && im.desired().Cluster.Name != ""
	// Without topics, only the import of a whole cluster writes defaults, as a start for that empty cluster.
	// In other cases, a new file would hide that nothing was imported.
	wantsDefaults := len(topics) > 0 || coversWholeNamedCluster
	if len(values) == 0 || !wantsDefaults {
		return false
	}
	comments := []string{"The usual settings. An edit here changes every topic that does not state its own."}
	if _, has := values[minISRPath]; has {
		comments = append(comments, "With min_insync_replicas = null, a topic follows the brokers' setting.")
	}
	write := func(body *hclwrite.Body) { writeAttributes(body, values) }
	im.change(nil, []newBlock{makeBlock(im.sharedFile(), "defaults", "", comments, write)})
	return true
}

// hasTopicsOrDefaults reports whether a configuration already has a defaults block, or has topics that a new
// defaults block could change.
func hasTopicsOrDefaults(d *config.Desired) bool {
	return len(d.Topics)+len(d.Broken) > 0 || hasDefaultsBlock(d)
}

// editDefaults overrides the unnamed defaults block with the usual values of this cluster. A cluster with
// fewer brokers then needs one line for its replication factor, instead of one per topic.
func (im *importer) editDefaults(byTopic map[string][]edit) {
	d := im.desired()
	// An update leaves the defaults alone. So does an import of only some topics, unless it adds the cluster.
	selectsSome := im.options.Topics != nil || im.team != nil
	isPartial := im.options.Update || (selectsSome && !im.isAddingCluster())
	if !hasDefaultsBlock(d) || !im.hasOtherClusters() || isPartial {
		return
	}
	b := im.blockAt(d.Defaults.Source)
	// Turn off the placement rules of the defaults, but only if the block has an error in this cluster. For instance,
	// a rule that names another cluster's site is an error even if no topic inherits it.
	var edits []edit
	turnOffRules := placementEdits(&d.Defaults, config.SpreadDefault, replicasDiffer)
	if len(turnOffRules) > 0 && im.hasGeneralErrorIn(b) {
		edits = turnOffRules
	}
	values := im.usualValues(byTopic)
	for _, path := range slices.Sorted(maps.Keys(values)) {
		edits = append(edits, edit{subject: "the defaults", path: path, value: values[path], at: d.Defaults.At(path)})
	}
	if len(edits) > 0 {
		im.editIfValid(map[*block][]edit{b: im.forCluster(b, edits)})
	}
}

// changedDefaults returns a line for each usual value that differs. The user must see these lines, because
// old topics can outvote a replication factor or a min ISR that was chosen for new topics.
func changedDefaults(before, after *config.Topic) (lines []string) {
	for _, path := range usualPaths {
		if value := declaredValue(after, path); !value.RawEquals(declaredValue(before, path)) {
			lines = append(lines, attributeOf(path)+" = "+hclfile.ValueText(value))
		}
	}
	return lines
}
