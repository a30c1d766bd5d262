package config

import (
	"bytes"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"ballast/config/diag"
	"ballast/config/hclfile"
	"ballast/internal/lists"
	"ballast/internal/phrase"
)

// UnusedEdits warns if a pull request edits a value in an existing block, but every cluster of that block overrides
// the value in an "on" block. Without the warning, each cluster's review would say only that nothing changes.
// head.Desired must not be nil.
func UnusedEdits(base, head *Loaded) (warnings []diag.Diagnostic) {
	for _, file := range head.Desired.Files {
		before, after := base.Text(file), head.Text(file)
		if before == nil || bytes.Equal(before, after) || !wordOn.Match(after) {
			continue
		}
		oldTextsByHeader := valuesByHeader(base, file)
		for _, b := range head.Blocks(file) {
			oldTexts, existed := oldTextsByHeader[headerOf(b)]
			if !existed {
				continue
			}
			unused := overriddenEverywhere(b, head.Desired)
			for _, path := range slices.Sorted(maps.Keys(unused)) {
				at := unused[path].Range()
				current := statedText{path: path, text: string(at.SliceBytes(after))}
				if oldTexts[current] {
					continue // The base has the same text at this path, so the value was not edited.
				}
				name := phrase.OneLine(strings.TrimPrefix(path, "config."))
				summary := fmt.Sprintf("No cluster uses the new %s of %s", name, headerOf(b))
				detail := fmt.Sprintf("Each cluster overrides it. To change it for this cluster, edit its line inside `on %q`.",
					head.Desired.Cluster.Name)
				warnings = append(warnings, diag.WarningAt("unused_edit", summary, detail, at))
			}
		}
	}
	return warnings
}

// wordOn matches the word "on". A file without that word has no "on" block, and need not be parsed.
var wordOn = regexp.MustCompile(`\bon\b`)

// overriddenEverywhere returns the values of a block that none of its clusters uses, by path. It returns none
// if the block does not exist in d.Cluster, which is the cluster under review.
func overriddenEverywhere(b *hclsyntax.Block, d *Desired) map[string]hclsyntax.Expression {
	values, overrides := hclfile.StatedValues(b), hclfile.Overrides(b)
	clusters := clustersOfBlock(values["clusters"], d.Clusters)
	if !slices.Contains(clusters, d.Cluster.Name) {
		return nil
	}
	// A computed map, as in `config = local.x`, has the path "config". Its keys are unknown here, so skip it.
	delete(values, "config")
	allClustersOverride := func(path string) bool {
		for _, cluster := range clusters {
			if overrides[cluster][path] == nil {
				return false
			}
		}
		return true
	}
	overridden := map[string]hclsyntax.Expression{}
	for path, value := range values {
		if allClustersOverride(path) {
			overridden[path] = value
		}
	}
	return overridden
}

// clustersOfBlock returns the clusters in which a block exists, without evaluating anything. attribute is the
// expression of the block's attribute "clusters", or nil if the block has none.
//
// A computed list, as in `clusters = local.x`, counts as all clusters. A computed element becomes the name "", which is
// no cluster's name. So an unknown cluster never makes a value look overridden everywhere.
func clustersOfBlock(attribute hclsyntax.Expression, all []string) []string {
	list, isList := attribute.(*hclsyntax.TupleConsExpr)
	if !isList {
		return all
	}
	return lists.SortedUnique(lists.Map(list.Exprs, hclfile.LiteralText))
}

// statedText is a value as it is written in a block. For `partitions = 2 * 6`, the path is "partitions" and the
// text is "2 * 6".
type statedText struct{ path, text string }

// statedTextSet has the values that a block states outside of its "on" blocks.
type statedTextSet map[statedText]bool

// valuesByHeader returns the values of each block in a file. The keys are headers, such as `topic "orders"`.
// Blocks with the same header share one set.
func valuesByHeader(l *Loaded, file string) map[string]statedTextSet {
	values := map[string]statedTextSet{}
	for _, b := range l.Blocks(file) {
		header := headerOf(b)
		if values[header] == nil {
			values[header] = statedTextSet{}
		}
		for path, e := range hclfile.StatedValues(b) {
			stated := statedText{path: path, text: string(e.Range().SliceBytes(l.Text(file)))}
			values[header][stated] = true
		}
	}
	return values
}

// ConsentTexts returns the source text of each allow_data_loss in a file, by the line on which it begins.
func (l *Loaded) ConsentTexts(file string) map[int]string {
	texts := map[int]string{}
	for _, b := range l.Blocks(file) {
		for _, inner := range append(hclsyntax.Blocks{b}, b.Body.Blocks...) {
			if a := inner.Body.Attributes["allow_data_loss"]; a != nil {
				texts[a.SrcRange.Start.Line] = string(a.Expr.Range().SliceBytes(l.Text(file)))
			}
		}
	}
	return texts
}

// headerOf returns the type and the labels of a block, such as `topic "orders"`.
func headerOf(b *hclsyntax.Block) string {
	return strings.Join(append([]string{b.Type}, lists.Map(b.Labels, phrase.Quote)...), " ")
}
