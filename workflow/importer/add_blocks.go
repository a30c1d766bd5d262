package importer

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclwrite"

	"ballast/config"
	"ballast/config/diag"
	"ballast/config/hclfile"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/findings"
	"ballast/state"
)

// This file adds blocks for what the configuration does not declare.

// addBlocks adds the missing blocks of all kinds. The blocks of a team go into its folder. With
// Options.Update, a block is added only to replace a shared block that no longer fits the cluster.
func (im *importer) addBlocks() {
	var added []newBlock
	if !im.options.Update {
		added = im.topicBlocks()
	}
	im.change(nil, slices.Concat(added, im.principalBlocks(), im.valueBlocks()))
}

// ownBlock returns a block that exists only in the imported cluster.
func (im *importer) ownBlock(file, kind, label string, comments []string, fill func(*hclwrite.Body)) newBlock {
	return makeBlock(file, kind, label, comments, func(body *hclwrite.Body) {
		if im.hasOtherClusters() {
			body.SetAttributeValue("clusters", stringList([]string{im.inputs.Cluster}))
		}
		fill(body)
	})
}

// sharedFile returns the name of the file for the defaults and unmanaged blocks.
func (im *importer) sharedFile() string {
	if im.options.Separator != "" {
		return "defaults.hcl"
	}
	return "topics.hcl"
}

// addDefaults adds a defaults block with the replication factor that most topics have, unless that could
// change a topic of any cluster. Configs never become defaults, because every future topic would inherit them.
func (im *importer) addDefaults(others []*config.Desired) (added bool) {
	topics, _ := im.undeclaredTopics()
	factor := majorityFactor(topics)
	if im.team != nil || factor == 0 || slices.ContainsFunc(append(others, im.desired()), hasTopicsOrDefaults) {
		return false
	}
	im.change(nil, []newBlock{makeBlock(im.sharedFile(), "defaults", "", []string{"Most topics have this setting."}, func(body *hclwrite.Body) {
		body.SetAttributeValue("replication_factor", number(factor))
	})})
	return true
}

// topicBlocks returns new blocks for the undeclared topics. If applications manage some topics, it also
// returns an unmanaged block that lists these as expected.
func (im *importer) topicBlocks() (added []newBlock) {
	d := im.desired()
	topics, expected := im.undeclaredTopics()
	switch {
	case len(expected) == 0:
	case d.Unmanaged.Source.File == "":
		comments := []string{"Applications such as Kafka Streams and Kafka Connect manage these topics."}
		added = append(added, im.ownBlock(im.sharedFile(), "unmanaged", "", comments, func(body *hclwrite.Body) {
			body.SetAttributeValue("expected", stringList(expected))
		}))
	default:
		im.warn(d.Unmanaged.Source, "Topics that applications manage were not imported",
			"Add them to expected, or drift names them: "+hclfile.ValueText(stringList(expected)))
	}
	for _, t := range topics {
		file := folderOf(d.TeamOf(t.name)) + fileOf(t.name, im.options.Separator)
		added = append(added, im.ownBlock(file, "topic", t.name, t.notes, func(body *hclwrite.Body) { writeAttributes(body, t.attributes(d)) }))
	}
	return added
}

// warnOfLateTeams warns if a team was declared after its topics were imported. The blocks of these topics are
// then in the top folder, while the team's folder is empty. The warning says how to start again.
func (im *importer) warnOfLateTeams() {
	d := im.desired()
	teams, files := map[string]bool{}, map[string]bool{}
	for _, t := range d.Topics {
		team := d.TeamOf(t.Name)
		isOfTeam := func(file string) bool { return strings.HasPrefix(file, folderOf(team)) && !im.created[file] }
		if team != "" && !isOfTeam(t.Source.File) && !im.created[t.Source.File] && !slices.ContainsFunc(d.Files, isOfTeam) {
			teams[team], files[t.Source.File] = true, true
		}
	}
	if len(teams) == 0 {
		return
	}
	for _, p := range d.Principals {
		if p.Folder == "" && slices.ContainsFunc(p.ACLs, func(acl state.ACL) bool { return teams[d.GranteeOf(acl).Team] }) {
			files[p.Source.File] = true
		}
	}
	again := "run import again"
	if im.hasOtherClusters() {
		again += " for each cluster"
	}
	im.warn(diag.Source{}, "The top folder has the topics of "+phrase.NounAndList("team", "%q", slices.Sorted(maps.Keys(teams))),
		fmt.Sprintf("Import moves no blocks into the folders of teams. Move them by hand, or start again: "+
			"delete the topic and principal blocks in %s, and %s.", phrase.List("%s", slices.Sorted(maps.Keys(files))), again))
}

// undeclaredTopics returns the topics to import, sorted by name. It skips the topics that
// applications manage, and returns globs for them. Such a topic is imported anyway if
// Options.Topics has its exact name.
func (im *importer) undeclaredTopics() (topics []*importedTopic, expected []string) {
	d, s, o := im.desired(), im.snapshot, im.options
	describe := im.topicDescriber()
	usage := findings.NewUsage(d, s)
	for i := range s.Topics {
		t := &s.Topics[i]
		glob := usage.ManagerOf(t.Name).Glob
		if t.Name == config.DefaultJournalTopic {
			glob = t.Name
		}
		switch {
		case d.Mentions(t.Name) || !im.selects(t.Name):
		case o.Internal || slices.Contains(o.Topics, t.Name):
			topics = append(topics, describe(t))
		case d.Expects(t):
		case glob != "":
			expected = append(expected, glob)
		default:
			topics = append(topics, describe(t))
		}
	}
	slices.SortFunc(topics, func(a, b *importedTopic) int { return cmp.Compare(a.name, b.name) })
	return topics, lists.SortedUnique(expected)
}

// hasTopicsOrDefaults reports whether a configuration already has a defaults block, or has topics that a new
// defaults block could change.
func hasTopicsOrDefaults(d *config.Desired) bool {
	hasRules := len(d.Topics)+len(d.Broken)+len(d.Patterns) > 0 || d.Unmanaged.Replicas == config.UnmanagedPlace
	return hasRules || d.Defaults.Source.File != ""
}

// majorityFactor returns the replication factor that more than half of the topics share. It returns
// 0 if there is none, or if there is only one topic.
func majorityFactor(topics []*importedTopic) int {
	counts := map[int]int{}
	for _, t := range topics {
		counts[t.replicationFactor]++
		if counts[t.replicationFactor] > max(1, len(topics)/2) {
			return t.replicationFactor
		}
	}
	return 0
}

// folderOf returns the folder of a team, or "" for none.
func folderOf(team string) string {
	if team == "" {
		return ""
	}
	return (&config.Team{Name: team}).Folder()
}

// fileOf returns the name of the file for a topic's block. See Options.Separator.
func fileOf(topic, separator string) string {
	prefix, _, found := strings.Cut(topic, separator)
	if separator == "" || !found || prefix == "" {
		return "topics.hcl"
	}
	return "topics-" + strings.ToLower(prefix) + ".hcl"
}
