package importer

import (
	"maps"
	"slices"

	"ballast/config"
	"ballast/config/hclfile"
	"ballast/internal/lists"
)

// This file shortens the "on" blocks of the topics that an import has edited.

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
