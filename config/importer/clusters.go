package importer

import (
	"fmt"
	"slices"

	"github.com/zclconf/go-cty/cty"

	"ballast/config"
	"ballast/config/diag"
	"ballast/config/internal/schema"
	"ballast/internal/lists"
	"ballast/internal/phrase"
)

// This file writes the clusters attribute. A cluster shares each block that fits it, and is left out of
// those that do not. addBlocks then writes blocks of its own for anything that is no longer declared.

// declaration is one instance of a block, compared with the imported cluster.
type declaration struct {
	at   diag.Source // where its block is
	keys []string    // what it declares, such as "topic orders"; unique among all kinds
	fit  fit
}

// fit says whether a cluster can share a declaration.
type fit int

const (
	unknownFit fit = iota // the options do not select it, or the snapshot cannot say
	fits                  // the cluster has it, apart from values that an on block can override
	doesNotFit
)

// declarations compares what a configuration declares with the imported cluster. A kind of block that
// import writes must be listed here, and in addBlocks.
func (im *importer) declarations(d *config.Desired) []declaration {
	return slices.Concat(im.topicDeclarations(d), im.principalDeclarations(d), im.valueDeclarations(d))
}

// addCluster adds a cluster block. The blocks that act on brokers or delete something stay with the
// clusters that they were written for.
func (im *importer) addCluster(c config.Cluster) {
	existing := im.loaded.Clusters
	added := []newBlock{clusterBlock(c, im.snapshot)}
	if len(existing) == 0 {
		im.loaded = im.load("", true)
		if im.desired().Journal.Source.File == "" {
			added = append(added, journalBlock())
		}
	} else {
		im.loaded = im.load(existing[0], true)
	}
	if im.loaded.Desired == nil {
		return // the files cannot be edited, and their errors end the import
	}
	edited := map[*block]string{}
	for _, b := range im.blocks() {
		mustStay := b.Type == "balance" || (schema.NeedsClusters(b.Type) && len(existing) == 1)
		if len(existing) > 0 && mustStay && b.Body.Attributes["clusters"] == nil {
			edited[b] = im.editedText(b, []edit{{path: "clusters", value: texts(existing)}})
		}
		if b.Type == "cluster" {
			added[0].after = b
		}
	}
	im.change(edited, added)
}

// shareBlocksOf adds the imported cluster to the blocks of other clusters that fit it, and that declare
// something new for it.
func (im *importer) shareBlocksOf(others []*config.Desired) {
	isDeclared := map[string]bool{}
	for _, own := range im.declarations(im.desired()) {
		for _, key := range own.keys {
			isDeclared[key] = isDeclared[key] || own.fit != doesNotFit
		}
	}
	edits := map[*block][]edit{}
	for _, other := range others {
		for _, theirs := range im.declarations(other) {
			b := im.blockAt(theirs.at)
			if b == nil || b.Body.Attributes["for_each"] != nil || theirs.fit != fits {
				continue
			}
			names, isKnown := im.clustersOf(b)
			addsSomething := slices.ContainsFunc(theirs.keys, func(key string) bool { return !isDeclared[key] })
			if !isKnown || !addsSomething || slices.Contains(names, im.inputs.Cluster) {
				continue
			}
			edits[b] = []edit{im.setClusters(b, append(names, im.inputs.Cluster))}
			for _, key := range theirs.keys {
				isDeclared[key] = true
			}
		}
	}
	im.edit(edits)
}

// excludeBlocks takes the imported cluster out of the shared blocks that do not fit it. A new cluster also
// leaves those that were not compared with it. Any other keeps them.
func (im *importer) excludeBlocks() {
	edits := map[*block][]edit{}
	for _, instances := range lists.GroupBy(im.declarations(im.desired()), func(d declaration) diag.Source { return d.at }) {
		has := func(f fit) bool {
			return slices.ContainsFunc(instances, func(d declaration) bool { return d.fit == f })
		}
		leaves := has(doesNotFit)
		if has(unknownFit) {
			leaves = im.isAddingCluster()
		}
		if b := im.blockAt(instances[0].at); leaves {
			edits[b] = im.exclusion(b)
		}
	}
	im.edit(edits)
}

// exclusion returns the edit that takes the imported cluster out of a block. It returns none if the block is
// for this cluster alone: it then declares something that is not applied yet.
func (im *importer) exclusion(b *block) []edit {
	names, isKnown := im.clustersOf(b)
	if !isKnown {
		im.warn(b.source(), "Cannot update the clusters of "+b.header(),
			fmt.Sprintf("It does not match cluster %s. ballast does not change expressions. Edit it by hand.", phrase.Quote(im.inputs.Cluster)))
		return nil
	}
	if names = without(names, im.inputs.Cluster); len(names) == 0 {
		return nil
	}
	return []edit{im.setClusters(b, names)}
}

// clustersOf returns the clusters that a block exists in. It returns false if an expression decides that.
func (im *importer) clustersOf(b *block) (names []string, isKnown bool) {
	a := b.Body.Attributes["clusters"]
	if a == nil {
		return slices.Clone(im.loaded.Clusters), true
	}
	v, diags := a.Expr.Value(nil)
	switch {
	case diags.HasErrors():
		return nil, false
	case v.IsNull():
		return slices.Clone(im.loaded.Clusters), true
	}
	return lists.Filter(im.loaded.Clusters, func(name string) bool {
		return slices.ContainsFunc(v.AsValueSlice(), cty.StringVal(name).RawEquals)
	}), true
}

// isShared reports whether a block can exist in another cluster, too.
func (im *importer) isShared(b *block) bool {
	names, isKnown := im.clustersOf(b)
	return im.hasOtherClusters() && (!isKnown || len(names) > 1)
}

// setClusters returns the edit after which a block exists in some clusters. A block for all needs no list.
func (im *importer) setClusters(b *block, names []string) edit {
	ordered := lists.Filter(im.loaded.Clusters, func(name string) bool { return slices.Contains(names, name) })
	e := edit{subject: b.header(), path: "clusters", value: texts(ordered), at: b.source()}
	if len(ordered) == len(im.loaded.Clusters) && !schema.NeedsClusters(b.Type) {
		e.value = null
	}
	return e
}
