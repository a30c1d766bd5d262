package importer

import (
	"maps"
	"slices"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"ballast/config"
	"ballast/config/hclfile"
	"ballast/internal/lists"
)

// This file shortens the "on" blocks of the topics that an import has edited. An override is a value in
// an "on" block. An outer value is in the topic block itself, and applies to each cluster that does not override it.
// The argument others has the configurations of all clusters except the imported one.

// shortenOverrides rewrites the edited topic blocks so that they need fewer overrides. It changes no declared value,
// and leaves blocks with comments alone.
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
		names, _ := im.clustersOf(b) // The clusters of a literal block are always known.
		hasBlock := func(d *config.Desired) bool { return slices.Contains(names, d.Cluster.Name) }
		clustersWithBlock := lists.Filter(clusters, hasBlock)
		// Sort the paths in the usual order of attributes, and by name within each attribute.
		paths := slices.Sorted(maps.Keys(hclfile.StatedValues(b.Block)))
		slices.SortStableFunc(paths, func(x, y string) int { return attributeRank(x) - attributeRank(y) })
		for _, path := range paths {
			if isValuePath(path) {
				edits[b] = append(edits[b], moveToOverrides(b, path, clustersWithBlock)...)
			}
		}
	}
	im.edit(edits)
}

// removeNeedlessNulls deletes the overrides NAME = null that have no effect from the edited topic blocks.
func (im *importer) removeNeedlessNulls(others []*config.Desired) {
	edits := map[*block][]edit{}
	for _, b := range im.blocks() {
		overrides := hclfile.Overrides(b.Block)
		if len(overrides) == 0 || !im.isEditedLiteralTopic(b) {
			continue
		}
		outerValues := hclfile.StatedValues(b.Block)
		for _, d := range append(slices.Clone(others), im.desired()) {
			defaults, ambiguous := d.DefaultsOf(b.label())
			for path, e := range overrides[d.Cluster.Name] {
				value, _ := e.Value(nil) // It is a literal.
				if !value.IsNull() || !isValuePath(path) {
					continue
				}
				// A null turns off an outer value or a default. That includes defaults that disagree with each other.
				_, hasDefault := defaults.Lines[path]
				hasEffect := outerValues[path] != nil || hasDefault || slices.Contains(ambiguous, path)
				if !hasEffect {
					edits[b] = append(edits[b], deleteOverride(d.Cluster.Name, path))
				}
			}
		}
	}
	im.edit(edits)
}

// deleteOverride returns the edit that deletes an existing line from the "on" block of a cluster.
func deleteOverride(cluster, path string) edit {
	return edit{onCluster: cluster, path: path, value: null}
}

// deleteOuterValue returns the edit that deletes an existing line from the topic block itself.
func deleteOuterValue(path string) edit { return edit{path: path, value: null} }

func (im *importer) isEditedLiteralTopic(b *block) bool {
	return b.Type == "topic" && im.changed["topic"][b.label()] && isLiteralTopic(b.Block)
}

// isLiteralTopic reports whether a topic block has only literal values, and no attribute that changes the meaning
// of others. The path "config" occurs only if the map of configs is computed. A literal map gives paths such as
// "config.retention.ms".
func isLiteralTopic(b *hclsyntax.Block) bool {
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

// moveToOverrides returns the edits that delete an outer value, and keep what each cluster declares. Afterwards, a
// cluster has an override only if its value differs from its default. The result is nil unless the block then has
// fewer overrides.
func moveToOverrides(b *block, path string, clusters []*config.Desired) []edit {
	outerValue, _ := hclfile.StatedValues(b.Block)[path].Value(nil) // It is a literal.
	overrides := hclfile.Overrides(b.Block)
	var additions, deletions []edit
	for _, d := range clusters {
		topic := d.Topic(b.label())
		defaults, ambiguous := d.DefaultsOf(b.label())
		if topic == nil || slices.Contains(ambiguous, path) {
			return nil
		}
		isDefault := declaredValue(topic, path).RawEquals(declaredValue(&defaults, path))
		isOverridden := overrides[d.Cluster.Name][path] != nil
		switch {
		case isOverridden && isDefault: // The override only undid the outer value.
			deletions = append(deletions, deleteOverride(d.Cluster.Name, path))
		case !isOverridden && !isDefault: // The cluster relied on the outer value.
			additions = append(additions, edit{onCluster: d.Cluster.Name, path: path, value: outerValue})
		default: // The cluster keeps its value through its override or through its default.
		}
	}
	if len(deletions) <= len(additions) {
		return nil
	}
	return slices.Concat([]edit{deleteOuterValue(path)}, deletions, additions)
}
