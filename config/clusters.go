package config

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"
	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"ballast/config/diag"
	"ballast/config/schema"
	"ballast/internal/lists"
	"ballast/internal/phrase"
)

// A configuration can describe several clusters, but each load evaluates it for one of them. This file chooses
// that cluster, and decides which blocks apply to it. The remaining blocks are not evaluated.

// ClusterNames returns the labels of the cluster blocks in a directory, in the order of its files.
// It evaluates nothing, and ignores errors.
func ClusterNames(dir string) []string {
	return Load(dir, Options{Offline: true, Blocks: []string{"cluster"}}).Clusters
}

// IsOtherCluster reports whether a label is that of a declared cluster other than the chosen one.
func (d *Desired) IsOtherCluster(name string) bool {
	return name != d.Cluster.Name && slices.Contains(d.Clusters, name)
}

// chooseCluster decides which cluster the files are evaluated for, and reports whether loading can continue. It sets
// l.clusters and l.identities. If it chooses a block, it also sets l.cluster and the HCL variable cluster.name.
func (l *loader) chooseCluster() bool {
	blocks := l.uniqueBlocks("cluster")
	l.clusters = lists.Map(blocks, func(b *hcl.Block) string { return b.Labels[0] })
	l.identities = l.readIdentities(blocks)
	wanted, ok := l.wantedClusterLabel()
	if !ok {
		return false // This is no error: an old commit can be from before the cluster was declared.
	}
	if wanted == "" && len(blocks) == 0 {
		return true
	}
	l.cluster = l.selectClusterBlock(blocks, wanted)
	if l.cluster == nil {
		return false
	}
	l.ctx.Variables["cluster"] = cty.ObjectVal(map[string]cty.Value{"name": cty.StringVal(l.clusterName())})
	return true
}

// wantedClusterLabel returns the label that the options ask for, or "" if they ask for none.
//
// If Options.LaterVersion is set, the files are an old commit, and the wanted cluster is that of the later version. Its
// block can have been renamed since, so the result is its old label. ok is false if the old commit lacks the cluster.
func (l *loader) wantedClusterLabel() (label string, ok bool) {
	later := l.options.LaterVersion
	if later == nil {
		return l.options.Cluster, true
	}
	earlier, ok := later.Identities.Match(later.Identity(), l.identities)
	return earlier.Label, ok
}

// selectClusterBlock returns the block with the wanted label. If no label is wanted, it returns the only block.
// Otherwise it returns nil, and the loader has an error that says why. The labels of the blocks must be in l.clusters.
func (l *loader) selectClusterBlock(blocks []*hcl.Block, wanted string) *hcl.Block {
	wantsLabel := wanted != ""
	if !wantsLabel && len(blocks) == 1 {
		return blocks[0] // This block needs no name, so even cluster "" { … } is accepted.
	}
	// From here on, the choice is by label. The flag -cluster cannot choose a block whose label is empty.
	if unnamed := slices.Index(l.clusters, ""); unnamed >= 0 {
		l.add(diag.ErrorAt("invalid_name", "Empty name of a cluster",
			"With several clusters, each needs a name for -cluster.", blocks[unnamed].DefRange))
		return nil
	}
	if i := slices.Index(l.clusters, wanted); i >= 0 {
		return blocks[i]
	}
	if l.isIncomplete {
		return nil // The block could be in a file that could not be parsed. That file's error is already reported.
	}
	if wantsLabel {
		l.reportUnknownCluster(wanted, "", hcl.Range{})
		return nil
	}
	flags := lists.Map(l.clusters, func(name string) string { return "-cluster " + phrase.ShellWord(name) })
	l.add(diag.ErrorAt("cluster_not_chosen", "The configuration has several clusters",
		"Choose one with "+english.WordSeries(flags, "or")+".", hcl.Range{}))
	return nil
}

// clusterName returns the label of the chosen cluster, or "" if there is no cluster block.
func (l *loader) clusterName() string {
	if l.cluster == nil {
		return ""
	}
	return l.cluster.Labels[0]
}

// reportUnknownCluster reports a name that no cluster block has. It reports nothing if a file could not be
// parsed, because the block could be in that file. The argument ifRemoved says what to do if the cluster no longer
// exists. It is "" for the flag -cluster, for which any other cluster is a choice.
func (l *loader) reportUnknownCluster(name, ifRemoved string, at hcl.Range) {
	if l.isIncomplete {
		return
	}
	detail := "The configuration has no cluster block. Declare one: cluster " + phrase.Quote(name) + " { … }"
	if len(l.clusters) > 0 && ifRemoved != "" {
		detail = "No cluster block has that name." + phrase.DidYouMean(name, l.clusters) +
			" If you have removed the cluster, " + ifRemoved + "."
	} else if len(l.clusters) > 0 {
		quoted := lists.Map(l.clusters, phrase.Quote)
		detail = "Use " + english.WordSeries(quoted, "or") + "." + phrase.DidYouMean(name, l.clusters)
	}
	l.add(diag.ErrorAt("unknown_cluster", "Unknown cluster "+phrase.Quote(name), detail, at))
}

// dropOtherClusters removes the blocks whose clusters attribute excludes the chosen cluster. It
// keeps a block whose attribute refers to each.key or each.value, because expandForEach decides
// about every element separately.
func (l *loader) dropOtherClusters() {
	for _, kind := range slices.Sorted(maps.Keys(l.blocks)) {
		var kept []*hcl.Block
		for _, syntax := range l.blocks[kind] {
			canHaveClusters := schema.HasName(syntax.Type, "clusters")
			if !canHaveClusters || hasClustersPerElement(syntax) || l.existsInCluster(syntax, l.ctx) {
				kept = append(kept, syntax)
			}
		}
		l.blocks[kind] = kept
	}
}

// hasClustersPerElement reports whether each element of a block's for_each can exist in different
// clusters.
func hasClustersPerElement(syntax *hcl.Block) bool {
	attributes := syntax.Body.(*hclsyntax.Body).Attributes
	hasForEach := attributes["for_each"] != nil && schema.HasName(syntax.Type, "for_each")
	return hasForEach && attributes["clusters"] != nil && usesVariable(attributes["clusters"].Expr, "each")
}

// existsInCluster checks the clusters attribute of a block, and reports whether the block applies to the chosen
// cluster. A block whose attribute has an error applies to no cluster.
//
// The errors and warnings go to the loader. The errors name no topic or principal, so a plan cannot leave out just
// this block; see diag.IsGeneralError.
func (l *loader) existsInCluster(syntax *hcl.Block, ctx *hcl.EvalContext) bool {
	b := l.openUnchecked(syntax, ctx)
	names, ok := l.readClustersAttribute(b, syntax)
	if !ok {
		return false
	}
	if names == nil {
		return true // Without a list, the block is in all clusters.
	}
	// The elements of a for_each share their "on" blocks. An "on" block that one element does not use can be meant for
	// another element. So warn only if all elements have the same clusters.
	if !hasClustersPerElement(syntax) {
		b.warnOfUnusedOverrides(names)
	}
	return slices.Contains(names, l.clusterName())
}

// readClustersAttribute returns the names in the clusters attribute of b, which was opened from syntax. The list is nil
// if the attribute is absent or null. ok is false if the attribute is invalid, names an unknown cluster, or is missing
// although it is required.
func (l *loader) readClustersAttribute(b *block, syntax *hcl.Block) (names []string, ok bool) {
	read(b, "clusters", &names, asClusterNames)
	if !b.isSet("clusters") && len(l.clusters) > 1 && schema.NeedsClusters(syntax.Type) {
		detail := fmt.Sprintf("With several clusters, each %s block must say which ones it is for. "+
			`Add: clusters = ["NAME"]`, syntax.Type)
		if strings.HasPrefix(syntax.Type, "absent_") {
			detail += "\nIf the block has been applied already, you can just remove it."
		}
		b.fail("missing_attribute", "Missing attribute clusters", detail, syntax.DefRange)
	}
	for _, name := range names {
		if !slices.Contains(l.clusters, name) {
			const ifRemoved = "remove it from this list. If it is the only entry, remove the whole block"
			l.reportUnknownCluster(name, ifRemoved, b.expression("clusters").Range())
			return nil, false
		}
	}
	return names, !*b.failed
}

// warnOfUnusedOverrides warns of each "on" block that names a cluster in which b does not exist. An example is
// on "dev" { … } in a block with clusters = ["prod"].
func (b *block) warnOfUnusedOverrides(clusters []string) {
	for _, on := range b.onBlocks() {
		if name := on.Labels[0]; slices.Contains(b.loader.clusters, name) && !slices.Contains(clusters, name) {
			detail := fmt.Sprintf("The clusters of the %s block do not include %s. Add it there, or remove the on block.",
				b.path, phrase.Quote(name))
			b.loader.add(diag.WarningAt("unused_attribute", "This on block has no effect", detail, on.DefRange()))
		}
	}
}

// onBlocks returns the "on" blocks that have one label. checkNames reports the others.
func (b *block) onBlocks() []*hclsyntax.Block {
	return lists.Filter(b.body.Blocks, func(inner *hclsyntax.Block) bool {
		return inner.Type == "on" && len(inner.Labels) == 1
	})
}

// asClusterNames accepts a list of names that is not empty.
func asClusterNames(v cty.Value) ([]string, error) {
	names, err := asList[string](cty.String, `a list of clusters such as ["prod"]`)(v)
	if err == nil && len(names) == 0 {
		err = errors.New("the list is empty, so the block has no effect. For all clusters, leave out the attribute")
	}
	return names, err
}

// override returns the inner "on" block whose label is the chosen cluster, or nil if there is none. It checks the
// labels of all "on" blocks, because one with a misspelled label would silently apply to no cluster.
func (b *block) override() *block {
	var chosen *block
	first := map[string]hcl.Range{}
	for _, syntax := range b.onBlocks() {
		name := syntax.Labels[0]
		earlier, isRepeated := first[name]
		if !isRepeated {
			first[name] = syntax.DefRange()
		}
		switch {
		case !slices.Contains(b.loader.clusters, name):
			*b.failed = true
			b.loader.reportUnknownCluster(name, "remove this `on` block", syntax.LabelRanges[0])
		case isRepeated:
			*b.failed = true
			b.loader.add(duplicateError("on "+phrase.Quote(name), "duplicate_block", earlier, syntax.DefRange()).About(b.topic))
		case name == b.loader.clusterName():
			chosen = b.openInner(syntax)
			chosen.useOwnLines()
		}
	}
	return chosen
}
