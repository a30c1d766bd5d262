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
	majority := len(t.votes)/2 + 1
	needed := max(2, majority) // A single topic does not set a default.
	if slices.Contains(usualPaths, path) {
		needed = min(needed, minPlurality)
	}
	if path == "partitions" && t.current.IsNull() {
		needed = max(needed, minForPartitions)
	}
	if count < needed {
		return t.current, false
	}
	return value, true
}

// declaredValue returns the partitions, the replication factor or a config, as an import would write it.
//
// For other paths, such as "replicas.racks", a vote only needs a value that means "keep what is declared".
// declaredValue returns the text of the path for that purpose.
func declaredValue(t *config.Topic, path string) cty.Value {
	key, isConfig := strings.CutPrefix(path, "config.")
	switch {
	case path == "partitions":
		return number(t.Partitions)
	case path == "replication_factor":
		return number(t.ReplicationFactor)
	case !isConfig:
		return cty.StringVal(path)
	case t.Config[key] == "":
		return null
	default:
		return configLiteral(key, t.Config[key])
	}
}

// tallyOf collects the votes on one value of the unnamed defaults block. The keys of edits are topic names.
//
// Each topic that inherits the value votes. For usualPaths, new topics and topics with their own value vote, too,
// unless a named defaults block sets the value for them. A new topic votes for its live value. A declared topic
// votes for the value of its edit, or for the current default if it needs no edit.
func (im *importer) tallyOf(path string, edits map[string][]edit, added []*importedTopic) tally {
	d := im.desired()
	t := tally{current: declaredValue(&d.Defaults, path)}
	// Lines says where a value is declared, so a value that is inherited from this default has the same line.
	defaultLine := d.Defaults.Lines[path]
	canInherit := func(topic string) bool {
		defaults, _ := d.DefaultsOf(topic)
		return slices.Contains(usualPaths, path) && defaults.Lines[path] == defaultLine
	}
	voteOf := func(topic string) cty.Value {
		for _, e := range edits[topic] {
			if e.path == path {
				return e.value
			}
		}
		return t.current
	}
	for _, topic := range d.Topics {
		inherits := topic.Lines[path] == defaultLine
		if inherits || canInherit(topic.Name) {
			t.votes = append(t.votes, voteOf(topic.Name))
		}
	}
	for _, topic := range added {
		isIgnoredMinISR := path == minISRPath && wildcard.MatchAny(topic.ignored, state.MinISRConfig)
		if canInherit(topic.name) && !isIgnoredMinISR {
			live := config.Topic{Partitions: topic.partitions, ReplicationFactor: topic.replicationFactor, Config: topic.config}
			t.votes = append(t.votes, declaredValue(&live, path))
		}
	}
	return t
}

// usualValues returns the defaults that should change for the imported cluster, by path. The argument has the
// edits that each declared topic would otherwise need.
func (im *importer) usualValues(edits map[string][]edit) map[string]cty.Value {
	d := im.desired()
	added, _ := im.undeclaredTopics()
	values, isDecided := map[string]cty.Value{}, map[string]bool{}
	paths := slices.AppendSeq(slices.Clone(usualPaths), maps.Keys(d.Defaults.Lines))
	for _, path := range lists.SortedUnique(paths) {
		values[path], isDecided[path] = im.tallyOf(path, edits, added).usual(path)
	}

	// New topics need a replication factor, even if the cluster has too few topics for a vote.
	lacksDefaults := d.Defaults.Source.File == ""
	// A cluster that is added later should not simply inherit a default replication factor of 1.
	inheritsFactorOne := im.isAddingCluster() && d.Defaults.ReplicationFactor == 1
	needsFactor := lacksDefaults || inheritsFactorOne
	if needsFactor && !isDecided["replication_factor"] {
		im.setStarterReplication(values, added)
	}
	im.correctReplication(values, edits, added)

	isUnchanged := func(path string, v cty.Value) bool { return v.RawEquals(declaredValue(&d.Defaults, path)) }
	maps.DeleteFunc(values, isUnchanged)
	return values
}

// setStarterReplication puts the replication factor of config.StarterReplication into values. Only an empty cluster
// also gets the min ISR. If topics exist and set none, the cluster may not accept one.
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

	// A topic cannot have more replicas than the cluster has brokers. Lower such a default, unless the vote already has.
	knowsBrokers := brokers > 0 && !d.Cluster.Hosted
	isDeclaredFactorTooHigh := knowsBrokers && d.Defaults.ReplicationFactor > brokers
	if isDeclaredFactorTooHigh && intOf(values["replication_factor"]) > brokers {
		mostCommon, _ := im.tallyOf("replication_factor", edits, added).mostCommon()
		values["replication_factor"] = number(min(brokers, intOf(mostCommon)))
	}
	factor := intOf(values["replication_factor"])
	if factor <= 0 {
		return // There is no default replication factor to compare the min ISR with.
	}

	// If this import chooses the replication factor, drop a min ISR that is higher than that factor.
	lacksDefaults := d.Defaults.Source.File == ""
	areFirstDefaults := lacksDefaults || im.isAddingCluster() // No defaults were chosen for this cluster yet.
	choosesFactor := areFirstDefaults || isDeclaredFactorTooHigh
	if choosesFactor && intOf(values[minISRPath]) > factor {
		values[minISRPath] = null
	}

	// A cluster's first defaults should allow writes while one broker is down. A factor of 2 with a min ISR of 2
	// does not, so look for a better pair among the topics.
	if areFirstDefaults && !im.survivesAStop(values) {
		maps.Copy(values, im.usualRedundancy(added))
	}
}

// intOf returns a value as a whole number, or 0 if it is null or anything else.
func intOf(v cty.Value) int { return topicconfig.IntValue(hclfile.ValueText(v)) }

// survivesAStop reports whether a topic with the given values accepts writes while one broker is down.
func (im *importer) survivesAStop(values map[string]cty.Value) bool {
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
		if !im.survivesAStop(values) {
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
	// An import that finds no topic still writes defaults, as a start for an empty cluster. But if its globs match
	// nothing, or it has no cluster block, a new file would hide from the user that nothing was imported.
	topics, _ := im.undeclaredTopics()
	coversWholeNamedCluster := im.options.Topics == nil && im.desired().Cluster.Name != ""
	isPointless := len(topics) == 0 && !coversWholeNamedCluster
	if len(values) == 0 || isPointless {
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
	return len(d.Topics)+len(d.Broken) > 0 || d.Defaults.Source.File != ""
}

// editDefaults overrides the unnamed defaults block with the usual values of this cluster. A cluster with
// fewer brokers then needs one line for its replication factor, instead of one per topic.
func (im *importer) editDefaults(byTopic map[string][]edit) {
	d := im.desired()
	// An update leaves the defaults alone. So does an import of only some topics, unless it adds the cluster.
	selectsSome := im.options.Topics != nil || im.team != nil
	isPartial := im.options.Update || (selectsSome && !im.isAddingCluster())
	lacksDefaults := d.Defaults.Source.File == ""
	if lacksDefaults || !im.hasOtherClusters() || isPartial {
		return
	}
	b := im.blockAt(d.Defaults.Source)
	// Turn off the placement rules of the defaults, but only if the block has an error in this cluster. For instance,
	// a rule that names another cluster's site is an error even if no topic inherits it.
	edits := placementEdits(&d.Defaults, config.SpreadDefault, replicasDiffer)
	if len(edits) > 0 && !im.hasGeneralErrorIn(b) {
		edits = nil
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

// shortenOverrides rewrites the edited topic blocks so that they need fewer overrides. It changes no declared value.
//
// For example, a block has partitions = 12 for prod, and its "on" blocks for dev and test only repeat their
// defaults. Afterwards, the block has only on "prod" { partitions = 12 }.
func (im *importer) shortenOverrides(others []*config.Desired) {
	clusters := append(slices.Clone(others), im.desired())
	edits := map[*block][]edit{}
	for _, b := range im.blocks() {
		if !im.isEditedLiteralTopic(b) || commentsIn(b.text) != "" {
			continue
		}
		names, _ := im.clustersOf(b)
		hasBlock := func(d *config.Desired) bool { return slices.Contains(names, d.Cluster.Name) }
		clustersWithBlock := lists.Filter(clusters, hasBlock)
		paths := slices.Sorted(maps.Keys(hclfile.StatedValues(b.Block)))
		slices.SortStableFunc(paths, func(x, y string) int { return attributeRank(x) - attributeRank(y) })
		for _, path := range paths {
			if isValuePath(path) {
				edits[b] = append(edits[b], exceptionEdits(b, path, clustersWithBlock)...)
			}
		}
	}
	im.edit(edits)
}

// removeNeedlessNulls cleans up the "on" blocks of edited topics. It removes each null that has no value to undo.
func (im *importer) removeNeedlessNulls(others []*config.Desired) {
	edits := map[*block][]edit{}
	for _, b := range im.blocks() {
		if !im.isEditedLiteralTopic(b) {
			continue
		}
		stated, overrides := hclfile.StatedValues(b.Block), hclfile.Overrides(b.Block)
		for _, d := range append(slices.Clone(others), im.desired()) {
			defaults, ambiguous := d.DefaultsOf(b.label())
			for path, e := range overrides[d.Cluster.Name] {
				value, _ := e.Value(nil) // It is a literal.
				_, isInherited := defaults.Lines[path]
				hasValueToUndo := stated[path] != nil || isInherited || slices.Contains(ambiguous, path)
				if value.IsNull() && isValuePath(path) && !hasValueToUndo {
					removal := edit{onCluster: d.Cluster.Name, path: path, value: null} // An edit to null deletes the line.
					edits[b] = append(edits[b], removal)
				}
			}
		}
	}
	im.edit(edits)
}

// isValuePath reports whether a path names the partitions, the replication factor or a config.
func isValuePath(path string) bool {
	return slices.Contains(usualPaths, path) || strings.HasPrefix(path, "config.")
}

func (im *importer) isEditedLiteralTopic(b *block) bool {
	return b.Type == "topic" && im.changed["topic"][b.label()] && isLiteralTopic(b.text)
}

// isLiteralTopic reports whether a topic block has only literal values, and no attribute that changes the meaning
// of others.
func isLiteralTopic(text string) bool {
	b := parseBlock(text)
	ofOnBlocks := slices.Collect(maps.Values(hclfile.Overrides(b)))
	for _, values := range append(ofOnBlocks, hclfile.StatedValues(b)) {
		for path, e := range values {
			if !isLiteral(e) || slices.Contains([]string{"name", "for_each", "config", "ignore_config"}, path) {
				return false
			}
		}
	}
	return true
}

// exceptionEdits moves a value of a topic into the "on" blocks of the clusters that use it, so that the other
// clusters inherit their defaults. It returns edits only if the block then has fewer overrides.
func exceptionEdits(b *block, path string, clusters []*config.Desired) []edit {
	value, _ := hclfile.StatedValues(b.Block)[path].Value(nil) // It is a literal.
	overrides := hclfile.Overrides(b.Block)
	var added, removed []edit
	for _, d := range clusters {
		topic := d.Topic(b.label())
		defaults, ambiguous := d.DefaultsOf(b.label())
		if topic == nil || slices.Contains(ambiguous, path) {
			return nil
		}
		isDefault := declaredValue(topic, path).RawEquals(declaredValue(&defaults, path))
		isOverridden := overrides[d.Cluster.Name][path] != nil
		switch {
		case isOverridden && isDefault:
			removed = append(removed, edit{onCluster: d.Cluster.Name, path: path, value: null})
		case !isOverridden && !isDefault:
			added = append(added, edit{onCluster: d.Cluster.Name, path: path, value: value})
		}
	}
	if len(removed) <= len(added) {
		return nil
	}
	outerRemoval := edit{path: path, value: null}
	return slices.Concat([]edit{outerRemoval}, removed, added)
}
