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
//
// A path names an attribute, such as "partitions" or "replicas.racks". "The defaults" are the unnamed defaults block.
// The topics vote on the value of each default. The value null means that there is no default.

const (
	factorPath = "replication_factor"
	minISRPath = "config." + state.MinISRConfig
)

// addablePaths are the attributes that an import can add to the defaults. Any other default is changed only if the
// user has already declared it. For example, an import never adds a retention: every future topic would inherit it,
// and could lose records that nobody meant to delete.
var addablePaths = []string{"partitions", factorPath, minISRPath}

// These thresholds are rough choices.
const (
	// minPlurality is how many topics must share the most common value to make it the default without a majority.
	// Only addablePaths can be decided without a majority.
	minPlurality = 5
	// minForPartitions is how many topics must agree to add a default for partitions. Two topics can agree by chance.
	minForPartitions = 3
)

// tally counts the topics' votes for the value of one default.
type tally struct {
	// current is the vote that leaves the default as it is. See voteToKeep.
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
	hasPlurality := slices.Contains(addablePaths, path) && count >= minPlurality
	if count >= minVotes && (hasMajority || hasPlurality) {
		return value, true
	}
	return t.current, false
}

// isValuePath reports whether a path names the partitions, the replication factor or a config.
func isValuePath(path string) bool {
	return slices.Contains(addablePaths, path) || strings.HasPrefix(path, "config.")
}

// declaredValue returns the partitions, the replication factor or a config, as an import would write it.
// The path must satisfy isValuePath.
func declaredValue(t *config.Topic, path string) cty.Value {
	key := strings.TrimPrefix(path, "config.")
	switch {
	case path == "partitions":
		return number(t.Partitions)
	case path == factorPath:
		return number(t.ReplicationFactor)
	case t.Config[key] == "":
		return null
	default:
		return configLiteral(key, t.Config[key])
	}
}

// voteToKeep returns the vote that leaves a default as it is. For "partitions", that is the declared value, such as 6.
//
// declaredValue cannot read other defaults, such as "replicas.racks". Their vote only has to differ from the value of
// any edit, so the text of the path stands for "keep". If that vote wins, the default is not written.
func voteToKeep(defaults *config.Topic, path string) cty.Value {
	if isValuePath(path) {
		return declaredValue(defaults, path)
	}
	return cty.StringVal(path)
}

// inheritsDefault reports whether a topic takes an attribute from the defaults. That includes an attribute that is
// set nowhere, since the topic would inherit a new default.
func inheritsDefault(d *config.Desired, topic *config.Topic, path string) bool {
	// Lines has the file and line that set each attribute. For an inherited attribute, that is the line of the default.
	return topic.Lines[path] == d.Defaults.Lines[path]
}

// couldInheritDefault reports whether a topic would take an attribute from the defaults if its own block were empty.
// That is false if a named defaults block sets the attribute for the topic.
func couldInheritDefault(d *config.Desired, name, path string) bool {
	topicWithEmptyBlock, _ := d.DefaultsOf(name)
	return inheritsDefault(d, &topicWithEmptyBlock, path)
}

// voteOfDeclared returns the vote of a declared topic that needs the given edits. The topic votes for the value of its
// edit of path. Without such an edit, the topic votes to keep the default.
func voteOfDeclared(edits []edit, path string, keep cty.Value) cty.Value {
	for _, e := range edits {
		if e.path == path {
			return e.value
		}
	}
	return keep
}

// tallyOf collects the votes on one default. edits has the edits that each declared topic needs, by topic name.
// added has the topics that the import adds.
//
// The declared topics that inherit the default always vote. On addablePaths, all topics that could inherit it vote.
func (im *importer) tallyOf(path string, edits map[string][]edit, added []*importedTopic) tally {
	d := im.desired()
	t := tally{current: voteToKeep(&d.Defaults, path)}
	isAddable := slices.Contains(addablePaths, path)
	for _, topic := range d.Topics {
		inherits := inheritsDefault(d, &topic, path)
		if !inherits && (!isAddable || !couldInheritDefault(d, topic.Name, path)) {
			continue
		}
		vote := voteOfDeclared(edits[topic.Name], path, t.current)
		if live := im.snapshot.Topic(topic.Name); live != nil && !im.selects(topic.Name) { // Its block gets no edits.
			if isAddable {
				vote = liveValue(live, path)
			}
			if inherits && vote.RawEquals(t.current) {
				return tally{current: t.current} // Any other default would change this topic.
			}
		}
		t.votes = append(t.votes, vote)
	}
	if !isAddable {
		return t
	}
	for _, topic := range added { // An added topic votes for its live value.
		isIgnoredMinISR := path == minISRPath && wildcard.MatchAny(topic.ignored, state.MinISRConfig)
		if couldInheritDefault(d, topic.name, path) && !isIgnoredMinISR {
			live := config.Topic{Partitions: topic.partitions, ReplicationFactor: topic.replicationFactor, Config: topic.config}
			t.votes = append(t.votes, declaredValue(&live, path))
		}
	}
	return t
}

// liveValue is declaredValue for a topic of the cluster.
func liveValue(t *state.Topic, path string) cty.Value {
	live := config.Topic{Partitions: len(t.Partitions), ReplicationFactor: t.UsualFactor(), Config: t.Overrides()}
	return declaredValue(&live, path)
}

// defaultsToChange returns the defaults that should change for the imported cluster, by path. A null value removes
// the default. edits is as for tallyOf.
func (im *importer) defaultsToChange(edits map[string][]edit) map[string]cty.Value {
	changes := map[string]cty.Value{}
	for path, value := range im.chooseDefaults(edits) {
		if !value.RawEquals(voteToKeep(&im.desired().Defaults, path)) {
			changes[path] = value
		}
	}
	return changes
}

// chooseDefaults returns a value for every declared or addable default, by path. edits is as for tallyOf.
// The topics vote first. The later steps can overrule the vote on the replication factor and on the min ISR.
func (im *importer) chooseDefaults(edits map[string][]edit) map[string]cty.Value {
	whole := *im // A few selected topics must not decide the defaults of the whole cluster.
	whole.options.Topics, whole.team = nil, nil
	added, _ := whole.undeclaredTopics()
	values, isDecided := map[string]cty.Value{}, map[string]bool{}
	paths := slices.AppendSeq(slices.Clone(addablePaths), maps.Keys(im.desired().Defaults.Lines))
	for _, path := range lists.SortedUnique(paths) {
		values[path], isDecided[path] = im.tallyOf(path, edits, added).usual(path)
	}
	if !isDecided[factorPath] && im.needsNewFactor() {
		im.setStarterReplication(values, added)
	}
	im.capFactor(values, edits, added)
	im.correctRedundancy(values, added)
	im.keepSaferDefaults(values)
	return values
}

// keepSaferDefaults keeps values from lowering the declared replication factor or min ISR of a cluster that has an id,
// and enough brokers. Somebody can have typed these as the standard for new topics.
func (im *importer) keepSaferDefaults(values map[string]cty.Value) {
	d := im.desired()
	if im.kept == nil || d.Cluster.Hosted || im.isDeclaredFactorTooHigh() {
		return
	}
	for _, path := range []string{factorPath, minISRPath} {
		if declared := declaredValue(&d.Defaults, path); intOf(values[path]) < intOf(declared) {
			values[path] = declared
		}
	}
}

// needsNewFactor reports whether the import must choose a default replication factor, even if the vote decides none.
func (im *importer) needsNewFactor() bool {
	d := im.desired()
	if !hasDefaultsBlock(d) {
		return true // Future topics need a replication factor.
	}
	// If prod is added to the configuration of a dev cluster with one broker, prod must not simply inherit the factor 1.
	return im.isNewToFiles && d.Defaults.ReplicationFactor == 1
}

// hasDefaultsBlock reports whether a configuration has an unnamed defaults block.
func hasDefaultsBlock(d *config.Desired) bool { return d.Defaults.Source.File != "" }

// setStarterReplication puts the replication factor of config.StarterReplication into values. Only an empty cluster
// also gets the min ISR. If topics exist without a min ISR, the reason can be that the cluster refuses that config.
func (im *importer) setStarterReplication(values map[string]cty.Value, added []*importedTopic) {
	d := im.desired()
	factor, minISR := config.StarterReplication(d.Cluster, len(im.snapshot.Brokers))
	values[factorPath] = number(factor)
	hasNoTopics := len(added)+len(d.Topics) == 0
	if minISR > 0 && hasNoTopics {
		values[minISRPath] = number(minISR)
	}
}

// isDeclaredFactorTooHigh reports whether the declared defaults ask for more replicas than the cluster has brokers.
func (im *importer) isDeclaredFactorTooHigh() bool {
	d, brokers := im.desired(), len(im.snapshot.Brokers)
	knowsBrokers := brokers > 0 && !d.Cluster.Hosted // Some hosted services list one broker in place of many.
	return knowsBrokers && d.Defaults.ReplicationFactor > brokers
}

// capFactor lowers the replication factor in values if the declared factor is too high, and the vote has not corrected
// that. It takes the most common factor, even if only one topic has it. edits and added are as for tallyOf.
func (im *importer) capFactor(values map[string]cty.Value, edits map[string][]edit, added []*importedTopic) {
	brokers := len(im.snapshot.Brokers)
	if im.isDeclaredFactorTooHigh() && intOf(values[factorPath]) > brokers {
		mostCommon, _ := im.tallyOf(factorPath, edits, added).mostCommon()
		values[factorPath] = number(min(brokers, intOf(mostCommon)))
	}
}

// correctRedundancy makes the replication factor and the min ISR in values suit each other.
func (im *importer) correctRedundancy(values map[string]cty.Value, added []*importedTopic) {
	factor := intOf(values[factorPath])
	if factor <= 0 {
		return // There is no default replication factor to compare the min ISR with.
	}
	// A min ISR above the replication factor can never be met.
	if intOf(values[minISRPath]) > factor && im.mayDropMinISR() {
		values[minISRPath] = null
	}
	// A cluster's first defaults should allow writes while one broker is down. A factor of 2 with a min ISR of 2
	// does not, so look for a better pair among the topics.
	if im.choosesFirstDefaults() && !im.survivesBrokerStop(values) {
		if better := im.usualRedundancy(added); better != nil {
			maps.Copy(values, better)
		}
	}
}

// choosesFirstDefaults reports whether nobody has chosen defaults for the imported cluster yet.
func (im *importer) choosesFirstDefaults() bool {
	return !hasDefaultsBlock(im.desired()) || im.isNewToFiles
}

// mayDropMinISR reports whether the import may remove a default min ISR that is above the new replication factor.
// For example, the defaults have the factor 3 and the min ISR 2, and the topics vote for the factor 1:
//   - If the defaults were chosen for another cluster, the min ISR is dropped.
//   - If the cluster has only one broker, the factor 3 cannot stay, so the min ISR is dropped too.
//   - Otherwise, the defaults were chosen for this cluster and still fit it, so the min ISR stays. editIfValid then
//     refuses the new factor, and the topics get that factor in their own blocks.
func (im *importer) mayDropMinISR() bool {
	return im.choosesFirstDefaults() || im.isDeclaredFactorTooHigh()
}

// intOf returns a value as a whole number, or 0 if it is null or anything else.
func intOf(v cty.Value) int { return topicconfig.IntValue(hclfile.ValueText(v)) }

// survivesBrokerStop reports whether a topic with the given values accepts writes while one broker is down.
func (im *importer) survivesBrokerStop(values map[string]cty.Value) bool {
	factor := intOf(values[factorPath])
	minISR := hclfile.ValueText(values[minISRPath])
	if values[minISRPath].IsNull() {
		withoutOverrides := &state.Topic{Config: map[string]state.ConfigValue{}}
		minISR = state.NewInheritance(im.snapshot).Assumed(withoutOverrides, state.MinISRConfig)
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
	var surviving, topicsWithUsual int
	for _, same := range lists.GroupBy(topics, pairOf) {
		values := map[string]cty.Value{factorPath: liveValue(same[0], factorPath), minISRPath: liveValue(same[0], minISRPath)}
		if !im.survivesBrokerStop(values) {
			continue
		}
		surviving += len(same)
		if len(same) > topicsWithUsual {
			usual, topicsWithUsual = values, len(same)
		}
	}
	if failing := len(topics) - surviving; failing > surviving {
		return nil
	}
	return usual
}

// addDefaults adds a defaults block with the usual values, unless that could change a topic of any cluster.
func (im *importer) addDefaults(others []*config.Desired) (hasAdded bool) {
	if im.team != nil || slices.ContainsFunc(append(others, im.desired()), hasTopicsOrDefaults) {
		return false
	}
	values := im.defaultsToChange(nil)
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
// fewer brokers then needs one line for its replication factor, instead of one per topic. editDefaults reports
// whether it has changed the block.
func (im *importer) editDefaults(byTopic map[string][]edit) (hasChanged bool) {
	if !im.mayEditDefaults() {
		return false
	}
	d := im.desired()
	b := im.blockAt(d.Defaults.Source)
	edits := im.turnOffInvalidDefaultRules(b)
	values := im.defaultsToChange(byTopic)
	for _, path := range slices.Sorted(maps.Keys(values)) {
		edits = append(edits, edit{subject: "the defaults", path: path, value: values[path], at: d.Defaults.At(path)})
	}
	if len(edits) == 0 {
		return false
	}
	loadedBefore := im.loaded
	im.editIfValid(map[*block][]edit{b: im.forCluster(b, edits)})
	return im.loaded != loadedBefore // Only an edit that changes the text reloads the configuration.
}

// mayEditDefaults reports whether this import may change existing defaults for the imported cluster.
func (im *importer) mayEditDefaults() bool {
	if !hasDefaultsBlock(im.desired()) || im.options.Update || !im.hasOtherClusters() {
		return false
	}
	return im.kept == nil || im.isNewToFiles
}

// seemsUnmanaged reports whether nothing shows that the imported cluster was adopted: it has no declared topic, no
// replication factor of its own, and no journal. A cluster_id shows nothing, because somebody can have typed it.
func (im *importer) seemsUnmanaged() bool {
	d := im.desired()
	return len(d.Topics) == 0 && !im.hasOwnDefaultFactor() && im.snapshot.Topic(d.Journal.Topic) == nil
}

// hasOwnDefaultFactor reports whether the defaults have a replication factor that no other cluster shares.
func (im *importer) hasOwnDefaultFactor() bool {
	d := im.desired()
	if !hasDefaultsBlock(d) {
		return false
	}
	b := im.blockAt(d.Defaults.Source)
	return !im.isShared(b) || hclfile.Overrides(b.Block)[d.Cluster.Name][factorPath] != nil
}

// warnOfWeakDefaults warns if the cluster keeps shared defaults with fewer replicas than most of its topics have.
func (im *importer) warnOfWeakDefaults() {
	defaults := &im.desired().Defaults
	if defaults.ReplicationFactor == 0 || im.hasOwnDefaultFactor() {
		return
	}
	if usual := im.usualRedundancy(nil); usual != nil && intOf(usual[factorPath]) > defaults.ReplicationFactor {
		im.warn(defaults.At(factorPath), "The shared defaults give new topics fewer replicas than this cluster usually has",
			fmt.Sprintf("To change that, add: on %q { replication_factor = %d }. Check min_insync_replicas, too.",
				im.inputs.Cluster, intOf(usual[factorPath])))
	}
}

// turnOffInvalidDefaultRules returns the edits that turn off the placement rules of the defaults, whose block is b.
// It returns edits only if the block itself has an error in the imported cluster. For example, a rule that names
// another cluster's site is an error even if no topic inherits the rule.
func (im *importer) turnOffInvalidDefaultRules(b *block) []edit {
	// With replicasDiffer, placementEdits turns off the rules for both leaders and replicas.
	edits := placementEdits(&im.desired().Defaults, config.SpreadDefault, replicasDiffer)
	if len(edits) > 0 && im.hasGeneralErrorIn(b) {
		return edits
	}
	return nil
}

// changedDefaults returns a line for each of addablePaths that differs. The user must see these lines, because
// old topics can outvote a replication factor or a min ISR that was chosen for new topics.
func changedDefaults(before, after *config.Topic) (lines []string) {
	for _, path := range addablePaths {
		if value := declaredValue(after, path); !value.RawEquals(declaredValue(before, path)) {
			lines = append(lines, attributeOf(path)+" = "+hclfile.ValueText(value))
		}
	}
	return lines
}
