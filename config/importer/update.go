package importer

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"ballast/config"
	"ballast/config/diag"
	"ballast/config/topicconfig"
	"ballast/internal/lists"
	"ballast/internal/wildcard"
)

// This file gives the blocks of topics their live partitions, replication factors and configs.

// updateTopics writes the values that differ. It replaces only literals.
func (im *importer) updateTopics() {
	declarationOf := im.declarer()
	im.editTopics(func(want *config.Topic) []edit {
		if live := im.snapshot.Topic(want.Name); live != nil && im.selects(want.Name) {
			return im.topicEdits(want, declarationOf(live))
		}
		return nil
	})
}

// editTopics makes the edits that a function returns for each declared topic. If the defaults can take
// some of them, it makes only those: the next call sees which are left.
func (im *importer) editTopics(editsOf func(*config.Topic) []edit) {
	d := im.desired()
	byTopic := map[string][]edit{}
	for i := range d.Topics {
		byTopic[d.Topics[i].Name] = editsOf(&d.Topics[i])
	}
	before := im.loaded
	if im.editDefaults(byTopic); im.loaded != before {
		return
	}
	edits := map[*block][]edit{}
	for _, topics := range lists.GroupBy(d.Topics, func(t config.Topic) diag.Source { return t.Source }) {
		b := im.blockAt(topics[0].Source)
		first := byTopic[topics[0].Name]
		agree := !slices.ContainsFunc(topics, func(t config.Topic) bool { return !slices.EqualFunc(byTopic[t.Name], first, edit.equal) })
		allSelected := !slices.ContainsFunc(topics, func(t config.Topic) bool { return !im.selects(t.Name) })
		switch {
		case agree:
			edits[b] = im.forCluster(b, first)
		case im.isShared(b) && allSelected && !im.options.Update:
			edits[b] = im.exclusion(b) // each topic of the for_each then gets its own block
		default:
			for _, t := range topics {
				edits[b] = append(edits[b], byTopic[t.Name]...) // for_each turns them into warnings
			}
		}
	}
	im.edit(edits)
}

// forCluster directs the edits of a block to its on block, unless the block itself is only for this cluster.
func (im *importer) forCluster(b *block, edits []edit) []edit {
	if len(edits) == 0 || (!im.isShared(b) && innerBlock(b.Block, "on", im.desired().Cluster.Name) == nil) {
		return edits
	}
	edits = slices.Clone(edits)
	for i := range edits {
		edits[i].on = im.desired().Cluster.Name
	}
	slices.SortStableFunc(edits, func(a, b edit) int { return attributeRank(a.path) - attributeRank(b.path) })
	return edits
}

// editDefaults overrides a value of the plain defaults for this cluster, if most of the topics that inherit
// it need the same edit. A cluster with fewer brokers then needs one line, and not one per topic.
func (im *importer) editDefaults(byTopic map[string][]edit) {
	d := im.desired()
	isPartial := im.options.Update || (!im.isAddingCluster() && (im.options.Topics != nil || im.team != nil))
	if d.Defaults.Source.File == "" || !im.hasOtherClusters() || isPartial {
		return
	}
	b := im.blockAt(d.Defaults.Source)
	edits := placementEdits(&d.Defaults, config.SpreadDefault, otherReplicas)
	if len(edits) > 0 && !im.hasGeneralErrorIn(b) {
		edits = nil // otherwise they are wrong even if no topic inherits them, as when they name a site of another cluster
	}
	for _, path := range slices.Sorted(maps.Keys(d.Defaults.Lines)) {
		heirs := lists.Filter(d.Topics, func(t config.Topic) bool { return t.Lines[path] == d.Defaults.Lines[path] })
		votes := map[string]int{}
		for _, t := range heirs {
			for _, e := range lists.Filter(byTopic[t.Name], func(e edit) bool { return e.path == path }) {
				if votes[hclText(e.value)]++; votes[hclText(e.value)] == max(1, len(heirs)/2)+1 {
					e.subject, e.inherited = "the defaults", false
					edits = append(edits, e)
				}
			}
		}
	}
	if len(edits) > 0 {
		im.editIfValid(map[*block][]edit{b: im.forCluster(b, edits)})
	}
}

// topicEdits compares a declaration with the live topic. If a value cannot be declared, an update warns,
// and any other import stops managing it.
func (im *importer) topicEdits(want *config.Topic, live *topic) []edit {
	var edits []edit
	d := im.desired()
	subject := fmt.Sprintf("topic %q", want.Name)
	defaults, ambiguous := d.DefaultsOf(want.Name)
	add := func(path string, value cty.Value) {
		_, inherited := defaults.Lines[path]
		edits = append(edits, edit{
			subject:   subject,
			path:      path,
			value:     value,
			inherited: inherited || slices.Contains(ambiguous, path),
			at:        want.At(path),
		})
	}
	if want.Partitions != 0 && want.Partitions != live.partitions {
		add("partitions", number(live.partitions))
	}
	switch {
	case want.ReplicationFactor == 0 || want.ReplicationFactor == live.factor:
	case live.factor == 0 && !im.options.Update:
		add("replication_factor", null)
	case live.factor == 0 && d.Cluster.Hosted: // unknown
	case live.factor == 0:
		im.warn(want.At("replication_factor"), "Cannot update replication_factor of "+subject,
			"Its partitions have different numbers of replicas. Apply the declared one, or change it by hand.")
	default:
		add("replication_factor", number(live.factor))
	}
	all := maps.Clone(live.config)
	maps.Copy(all, want.Config)
	for _, key := range slices.Sorted(maps.Keys(all)) {
		declared, isDeclared := want.Config[key]
		value, isSet := live.config[key]
		switch {
		case wildcard.MatchAny(live.ignored, key):
		case topicconfig.IsVendorKey(key):
			if !im.options.Update && live.overrides[key] != declared {
				add("config."+key, null)
			}
		case !isDeclared && wildcard.MatchAny(want.IgnoreConfig, key):
		case !isSet:
			add("config."+key, null)
		case !isDeclared || !topicconfig.SameValue(key, declared, value):
			add("config."+key, literal(key, value))
		}
	}
	managed := lists.Filter(live.ignored, func(glob string) bool {
		isDeclared := func(key string) bool { return wildcard.Match(glob, key) }
		return !wildcard.MatchAny(want.IgnoreConfig, glob) || slices.ContainsFunc(slices.Collect(maps.Keys(want.Config)), isDeclared)
	})
	switch {
	case len(managed) == 0:
	case im.options.Update:
		im.warn(want.Source, "Cannot update all configs of "+subject,
			"These are unreadable, unknown or invalid: "+strings.Join(managed, ", ")+". To keep them, add them to ignore_config.")
	default:
		add("ignore_config", texts(lists.SortedUnique(slices.Concat(want.IgnoreConfig, managed))))
	}
	return edits
}
