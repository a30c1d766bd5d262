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
	"ballast/config/specialtopics"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/findings"
	"ballast/state"
)

// This file adds blocks for what the configuration does not declare.

// addBlocks adds the missing blocks of all kinds. The blocks of a team go into its folder.
// With Options.Update, it adds no topic blocks.
func (im *importer) addBlocks() {
	var added []newBlock
	if !im.options.Update {
		added = im.topicBlocks()
	}
	im.change(nil, slices.Concat(added, im.principalBlocks(), im.valueBlocks()))
}

// ownBlock returns a block that applies only to the imported cluster. If the configuration has other clusters, the
// block gets the attribute "clusters" for that purpose.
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

// topicBlocks returns new blocks for the undeclared topics. If applications manage some topics, it also
// returns an unmanaged block that lists those topics as expected.
func (im *importer) topicBlocks() (added []newBlock) {
	d := im.desired()
	topics, skipped := im.undeclaredTopics()
	// Only a topic that was skipped because an application manages it has a Glob.
	ofApplications := lists.Filter(skipped, func(s Skipped) bool { return s.Glob != "" })
	expected := lists.SortedUnique(lists.Map(ofApplications, func(s Skipped) string { return s.Glob }))
	hasUnmanagedBlock := d.Unmanaged.Source.File != ""
	switch {
	case len(expected) > 0 && !hasUnmanagedBlock:
		comments := []string{"Applications such as Kafka Streams and Kafka Connect manage these topics."}
		added = append(added, im.ownBlock(im.sharedFile(), "unmanaged", "", comments, func(body *hclwrite.Body) {
			body.SetAttributeValue("expected", stringList(expected))
		}))
	case len(expected) > 0 && hasUnmanagedBlock:
		im.warn(d.Unmanaged.Source, "Topics that applications manage were not imported",
			"Drift reports these topics until you add them to unmanaged.expected: "+hclfile.ValueText(stringList(expected)))
	}
	for _, t := range topics {
		file := folderOf(d.TeamOf(t.name)) + fileOf(t.name, im.options.Separator)
		write := func(body *hclwrite.Body) { writeAttributes(body, t.attributes(d)) }
		added = append(added, im.ownBlock(file, "topic", t.name, t.notes, write))
	}
	return added
}

// warnOfLateTeams warns of teams that were declared only after their topics were imported. For example, a first import
// writes the topic shop.orders to topics.hcl. Somebody then declares the team "shop" as the topic's owner. A second
// import does not move the block into the team's folder, so the warning says how to get it there.
func (im *importer) warnOfLateTeams() {
	d := im.desired()
	lateTeams, filesToEdit := map[string]bool{}, map[string]bool{}
	for _, t := range d.Topics {
		team := d.TeamOf(t.Name)
		if team != "" && im.isLateTeam(team, t.Source.File, d.Files) {
			lateTeams[team] = true
			filesToEdit[t.Source.File] = true
		}
	}
	if len(lateTeams) == 0 {
		return
	}
	isOfLateTeam := func(acl state.ACL) bool { return lateTeams[d.GranteeOf(acl).Team] }
	for _, p := range d.Principals {
		if p.Folder == "" && slices.ContainsFunc(p.ACLs, isOfLateTeam) {
			filesToEdit[p.Source.File] = true
		}
	}
	again := "run import again"
	if im.hasOtherClusters() {
		again += " for each cluster that has these topics"
	}
	teamNames := phrase.NounAndList("team", "%q", slices.Sorted(maps.Keys(lateTeams)))
	fileNames := phrase.List("%s", slices.Sorted(maps.Keys(filesToEdit)))
	im.warn(diag.Source{}, "The top folder has the topics of "+teamNames,
		fmt.Sprintf("Import moves no blocks into the folders of teams. Move them by hand, or start again: "+
			"delete the topic and principal blocks in %s, and %s.", fileNames, again))
}

// isLateTeam reports whether a team appears to be newer than the block of one of its topics, which is in topicFile.
// That is so if, before this import, the block was outside the team's folder and that folder had no files.
func (im *importer) isLateTeam(team, topicFile string, allFiles []string) bool {
	folder := folderOf(team)
	if im.created[topicFile] || strings.HasPrefix(topicFile, folder) {
		return false
	}
	for _, file := range allFiles {
		existedBeforeImport := !im.created[file]
		if existedBeforeImport && strings.HasPrefix(file, folder) {
			return false
		}
	}
	return true
}

// undeclaredTopics returns the topics to import, sorted by name, and the topics that it skips. It recognizes
// an application's topics only by name, because ACLs do not show who creates a topic. A topic is imported
// anyway if Options.Internal is set, or if Options.Topics has its exact name.
func (im *importer) undeclaredTopics() (topics []*importedTopic, skipped []Skipped) {
	d, s, o := im.desired(), im.snapshot, im.options
	describe := im.topicDescriber()
	usage := findings.NewUsage(d, s)
	for i := range s.Topics {
		t := &s.Topics[i]
		if d.Mentions(t.Name) || !im.selects(t.Name) {
			continue
		}
		manager := usage.ManagerByName(t.Name)
		if t.Name == config.DefaultJournalTopic { // Ballast manages its journal topic like any other application.
			manager = findings.Manager{Name: "ballast", Glob: t.Name}
		}
		importsAnyway := o.Internal || slices.Contains(o.Topics, t.Name)
		switch {
		case importsAnyway:
			topics = append(topics, describe(t))
		case t.Internal || specialtopics.IsKafkasOwn(t.Name):
			skipped = append(skipped, Skipped{Topic: t.Name, Reason: "internal to Kafka"})
		case d.Expects(t):
			skipped = append(skipped, Skipped{Topic: t.Name, Reason: "expected by the unmanaged block"})
		case manager.Glob != "":
			reason := "apparently managed by " + manager.Name
			skipped = append(skipped, Skipped{Topic: t.Name, Reason: reason, Glob: manager.Glob})
		default:
			topics = append(topics, describe(t))
		}
	}
	slices.SortFunc(topics, func(a, b *importedTopic) int { return cmp.Compare(a.name, b.name) })
	return topics, skipped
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
