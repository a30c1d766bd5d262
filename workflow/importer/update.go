package importer

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"ballast/config"
	"ballast/config/diag"
	"ballast/config/hclfile"
	"ballast/config/topicconfig"
	"ballast/internal/lists"
	"ballast/internal/wildcard"
)

// This file edits existing topic blocks so that they have the live partitions, replication factors and
// configs. It serves two kinds of import: one with Options.Update, and one that shares blocks between
// several clusters.

// updateTopics edits the topic blocks whose values differ from the cluster. It replaces only literal values,
// and warns of expressions.
func (im *importer) updateTopics() {
	describe := im.topicDescriber()
	im.editTopics(func(want *config.Topic) []edit {
		if live := im.snapshot.Topic(want.Name); live != nil && im.selects(want.Name) {
			return im.topicEdits(want, describe(live))
		}
		return nil
	})
}

// removeDeletedTopics removes the blocks of the topics that the cluster lacks, if Options.Topics has their exact names.
// It warns of the other missing topics. excludeBlocks handles the blocks that other clusters share.
func (im *importer) removeDeletedTopics() {
	removed := map[*block]string{}
	for _, t := range im.desired().Topics {
		if im.snapshot.Topic(t.Name) != nil || !im.selects(t.Name) {
			continue
		}
		b := im.blockAt(t.Source)
		summary := fmt.Sprintf("Topic %q was not found, and stays declared", t.Name)
		switch {
		case !slices.Contains(im.options.Topics, t.Name):
			im.warn(t.Source, summary, "If it was deleted on purpose, repeat this command with -topic "+t.Name+".")
		case im.topicFit(t.Name) != doesNotFit:
			im.warn(t.Source, summary, "ballast cannot read all topics. If it was deleted, remove its block by hand.")
		case b.Body.Attributes["for_each"] != nil || im.isShared(b):
			im.warn(t.Source, summary, "ballast does not change expressions, or blocks with for_each. Remove it by hand.")
		default:
			removed[b] = ""
			continue
		}
		im.declined = append(im.declined, fmt.Sprintf("topic %q", t.Name))
	}
	im.change(removed, nil)
}

// editTopics applies the edits that editsOf returns for each declared topic. If some of them can go into the
// defaults block instead, it edits only that block. The next round of the import finds the edits that are
// left.
func (im *importer) editTopics(editsOf func(*config.Topic) []edit) {
	d := im.desired()
	byTopic := map[string][]edit{}
	for i := range d.Topics {
		byTopic[d.Topics[i].Name] = editsOf(&d.Topics[i])
	}
	if hasEdited := im.editDefaults(byTopic); hasEdited {
		return
	}
	edits := map[*block][]edit{}
	// Each group has the topics of one block. Only a block with for_each has more than one.
	for _, topics := range lists.GroupBy(d.Topics, func(t config.Topic) diag.Source { return t.Source }) {
		b := im.blockAt(topics[0].Source)
		first := byTopic[topics[0].Name]
		needsSameEdits := func(t config.Topic) bool { return slices.EqualFunc(byTopic[t.Name], first, edit.equal) }
		allNeedSameEdits := lists.All(topics, needsSameEdits)
		allSelected := lists.All(topics, func(t config.Topic) bool { return im.selects(t.Name) })
		// An "on" block in a loop would also hide the source's values for the topics that are added later.
		updatesLoop := im.options.Update && b.Body.Attributes["for_each"] != nil
		switch {
		case allNeedSameEdits && !updatesLoop:
			edits[b] = im.forCluster(b, first)
		case im.isShared(b) && allSelected && !im.options.Update: // Options.Update only changes values.
			// Leave the block to the other clusters. The next round gives each topic of this cluster its own block.
			edits[b] = im.exclusionEdits(b)
		default:
			// The topics share a for_each block, and no edit can fit all of them. The edits
			// are passed on only for their warnings: im.edit refuses each one, and tells the user to make it by hand.
			for _, t := range topics {
				edits[b] = append(edits[b], byTopic[t.Name]...)
			}
		}
	}
	im.edit(edits)
}

// forCluster decides whether each edit goes into the outer block, or into the "on" block of the imported cluster.
// For example, if the clusters are dev and prod:
//
//	topic "orders" {
//	  partitions         = 3 # Only dev uses this line, so an import of dev edits it.
//	  replication_factor = 2 # Both use this line, so an import of dev writes into on "dev".
//	  on "prod" { partitions = 12 }
//	}
func (im *importer) forCluster(b *block, edits []edit) []edit {
	if len(edits) == 0 {
		return nil
	}
	own := im.desired().Cluster.Name
	outerValues, overrides := hclfile.StatedValues(b.Block), hclfile.Overrides(b.Block)
	if !im.isShared(b) && overrides[own] == nil {
		return edits
	}
	clusters, _ := im.clustersOf(b) // If the clusters are unknown, the list is empty, and no outer line is edited.
	isOnlyUserOfOuterLine := func(path string) bool {
		users := lists.Filter(clusters, func(name string) bool { return overrides[name][path] == nil })
		return outerValues[path] != nil && slices.Equal(users, []string{own})
	}
	// Two attributes of the cluster's "on" block can hide a config of the outer block. A computed config map may
	// override it, and ignore_config discards it if a pattern matches. With either one, all edits go into the "on" block.
	hasComputedConfig := overrides[own]["config"] != nil // config = local.x; a literal map has paths "config.KEY".
	hasIgnoreConfig := overrides[own]["ignore_config"] != nil
	canEditOuterBlock := !hasComputedConfig && !hasIgnoreConfig
	edits = slices.Clone(edits)
	for i, e := range edits {
		staysInOuterBlock := canEditOuterBlock && isOnlyUserOfOuterLine(e.path) && e.isPossibleIn(b.text)
		if !staysInOuterBlock {
			edits[i].onCluster = own
		}
	}
	slices.SortStableFunc(edits, func(a, b edit) int { return attributeRank(a.path) - attributeRank(b.path) })
	return edits
}

// topicEdits returns the edits that give a declared topic its live values. If a live value cannot be declared,
// an import with Options.Update only warns. Any other import sets the replication factor to null, or adds the
// config to ignore_config.
//
// An edit to null means that the topic must have no such value. See edit.value for how that is written.
func (im *importer) topicEdits(want *config.Topic, live *importedTopic) []edit {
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
	const undeclared = 0
	if want.Partitions != undeclared && want.Partitions != live.partitions {
		add("partitions", number(live.partitions))
	}
	if want.ReplicationFactor != undeclared && want.ReplicationFactor != live.replicationFactor {
		canDeclare := live.replicationFactor != 0 // It is 0 if it is unknown, or differs between partitions.
		switch {
		case canDeclare:
			add("replication_factor", number(live.replicationFactor))
		case !im.options.Update:
			add("replication_factor", null)
		case !d.Cluster.Hosted: // In a hosted cluster, the factor is only unknown, which needs no warning.
			im.decline(want.At("replication_factor"), "replication_factor of "+subject,
				"Its partitions have different numbers of replicas. Apply the declared one, or change it by hand.")
		}
	}
	undeclarable := live.ignored
	all := maps.Clone(live.config)
	maps.Copy(all, want.Config)
	for _, key := range slices.Sorted(maps.Keys(all)) {
		declared, isDeclared := want.Config[key]
		value, isSet := live.config[key]
		switch {
		case wildcard.MatchAny(undeclarable, key):
			continue // After this loop, the key gets a warning or goes into ignore_config.
		case topicconfig.IsVendorKey(key):
			// The block declares this vendor key. If the live value differs, stop declaring the key.
			// That leaves the live value alone. Vendor keys are in live.overrides, but not in live.config.
			if !im.options.Update && live.overrides[key] != declared {
				add("config."+key, null)
			}
		case !isDeclared && wildcard.MatchAny(want.IgnoreConfig, key):
			continue // The block leaves this config alone.
		case !isSet: // Only the block has this config.
			add("config."+key, null)
		case !isDeclared || !topicconfig.SameValue(key, declared, value):
			add("config."+key, configLiteral(key, value))
		}
	}
	stillManaged := lists.Filter(undeclarable, func(keyOrStar string) bool { return managesConfig(want, keyOrStar) })
	if len(stillManaged) == 0 {
		return edits
	}
	if im.options.Update {
		im.decline(want.Source, "all configs of "+subject,
			"These are unreadable, unknown or invalid: "+strings.Join(stillManaged, ", ")+". "+
				"To keep them, add them to ignore_config.")
	} else {
		add("ignore_config", stringList(lists.SortedUnique(slices.Concat(want.IgnoreConfig, stillManaged))))
	}
	return edits
}

// managesConfig reports whether a plan can change a config of a topic. A plan sets each config that the topic declares,
// and resets each other config unless ignore_config matches it.
//
// keyOrStar is an entry of importedTopic.ignored: one key such as "retention.ms", or "*" for all keys. For "*", the
// result says whether a plan can change any config at all.
func managesConfig(t *config.Topic, keyOrStar string) bool {
	for declared := range t.Config {
		if wildcard.Match(keyOrStar, declared) {
			return true
		}
	}
	// Here "*" is treated like the name of a key. So ignore_config = ["*"] covers it, but ["retention.*"] does not.
	return !wildcard.MatchAny(t.IgnoreConfig, keyOrStar)
}
