package config

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"ballast/config/hclfile"
	"ballast/config/units"
	"ballast/internal/lists"
	"ballast/state"
)

// Some edits in a pull request change no topic, but a reviewer must still see them: for instance, a
// removed policy or a changed bootstrap address. This file finds such edits, and describes them
// without secrets.

// reviewedBlocks are the types of blocks that decide where and how changes are applied, or which changes are
// allowed.
var reviewedBlocks = []string{
	"cluster", "journal", "apply", "policy", "ignore_warning", "team", "unmanaged", "balance", "site",
}

// BlockChange is a block before and after a pull request, as HCL with evaluated values and
// without secrets.
type BlockChange struct {
	// Block is the header of the block, such as `apply` or `policy "naming"`.
	Block string `json:"block"`
	// Type is the header without its labels, such as "apply" or "policy".
	Type string `json:"type,omitempty"`
	// Before is "" for a new block, and After is "" for a removed block.
	Before string `json:"before"`
	After  string `json:"after"`
}

// ChangedBlocks compares the blocks that control how ballast works, such as cluster and
// policy. A change through a variable, a local or a file counts, too.
func ChangedBlocks(base, head *Loaded) []BlockChange {
	var changes []BlockChange
	for _, kind := range reviewedBlocks {
		before := base.loader.describeBlocks(kind)
		after := head.loader.describeBlocks(kind)
		inEither := maps.Clone(before)
		maps.Copy(inEither, after)
		for _, name := range slices.Sorted(maps.Keys(inEither)) {
			if !slices.Equal(before[name], after[name]) {
				changes = append(changes, BlockChange{
					Block:  name,
					Type:   kind,
					Before: joinLines(before[name], nil),
					After:  joinLines(after[name], before[name]),
				})
			}
		}
	}
	return append(changes, changedShares(base.Desired, head.Desired)...)
}

// changedShares compares the weights and disk sizes of brokers. No value in the cluster shows them. Either argument can
// be nil.
func changedShares(base, head *Desired) (changes []BlockChange) {
	if base == nil || head == nil || len(base.Files) == 0 {
		return nil
	}
	ids := lists.Map(slices.Concat(base.Brokers, head.Brokers), func(b Broker) state.BrokerID { return b.ID })
	for _, id := range slices.Compact(slices.Sorted(slices.Values(ids))) {
		header := fmt.Sprintf(`broker "%d"`, id)
		describe := func(b Broker) string {
			text := fmt.Sprintf("%s {\n  weight = %v\n", header, b.Weight)
			if b.Disk > 0 {
				text += fmt.Sprintf("  disk = %q\n", units.FormatBytes(b.Disk, 0))
			}
			return text + "}\n"
		}
		if before, after := describe(base.DeclaredBroker(id)), describe(head.DeclaredBroker(id)); before != after {
			changes = append(changes, BlockChange{Block: header, Type: "broker", Before: before, After: after})
		}
	}
	return changes
}

// reviewLine is a line of a block. Its hidden part is compared, but never shown.
type reviewLine struct{ shown, hidden string }

// joinLines returns the text of a block. It marks the lines that differ from an earlier
// version only in their hidden part.
func joinLines(lines, earlier []reviewLine) string {
	earlierHidden := map[string]string{}
	for _, line := range earlier {
		earlierHidden[line.shown] = line.hidden
	}
	var text strings.Builder
	for _, line := range lines {
		text.WriteString(line.shown)
		if was, ok := earlierHidden[line.shown]; ok && was != line.hidden {
			text.WriteString(" # changed")
		}
		text.WriteString("\n")
	}
	return text.String()
}

// describeBlocks returns the lines of each block of a kind, by its header. The receiver is
// nil if there is no configuration.
func (l *loader) describeBlocks(kind string) map[string][]reviewLine {
	blocks := map[string][]reviewLine{}
	if l == nil {
		return blocks
	}
	for _, b := range l.blocks[kind] {
		isOtherCluster := kind == "cluster" && b != l.cluster
		if isOtherCluster {
			continue
		}
		header := kind
		for _, label := range b.Labels {
			header += " " + strconv.Quote(label)
		}
		blocks[header] = l.describeBody(header, b.Body.(*hclsyntax.Body), "", kind == "cluster")
	}
	return blocks
}

// describeBody returns the lines of a block, with its attributes sorted by name.
func (l *loader) describeBody(header string, body *hclsyntax.Body, indent string, inCluster bool) []reviewLine {
	lines := []reviewLine{{shown: indent + header + " {"}}
	for _, name := range slices.Sorted(maps.Keys(body.Attributes)) {
		// dropOtherClusters has removed the blocks that are not for the chosen cluster. So if an edit of this attribute
		// affects the chosen cluster, the whole block appears as new or as removed.
		if name == "clusters" {
			continue
		}
		e := body.Attributes[name].Expr
		described := l.describeExpression(e)
		if inCluster {
			described = l.hideCredentials(name, e, described)
		}
		described[0].shown = name + " = " + described[0].shown
		for _, line := range described {
			line.shown = indent + "  " + strings.ReplaceAll(line.shown, "\n", "\n  "+indent)
			lines = append(lines, line)
		}
	}
	for _, inner := range body.Blocks {
		lines = append(lines, l.describeBody(inner.Type, inner.Body, indent+"  ", inCluster)...)
	}
	return append(lines, reviewLine{shown: indent + "}"})
}

// publicAttributes are the attributes of the cluster block that are neither secrets nor files.
var publicAttributes = []string{
	"bootstrap", "cluster_id", "place_replicas",
	"mechanism", "username", "principal", "service_name", "region", "server_name",
}

// maxShownPath is the longest path that a review shows. A longer one could be a key that was pasted by
// mistake.
const maxShownPath = 120

// hideCredentials takes the lines that describe an attribute of the cluster block, and returns lines without secrets:
//   - A public attribute, or a call such as env("KAFKA_PASSWORD"), is shown as it is.
//   - For an attribute such as key_file, the path is shown. The file's content is compared too, so that a replaced
//     file counts as a change.
//   - Any other attribute is compared, but not shown.
func (l *loader) hideCredentials(name string, e hclsyntax.Expression, lines []reviewLine) []reviewLine {
	if isEnvWithoutDefault(e) || slices.Contains(publicAttributes, name) {
		return lines
	}
	value, isText := l.plainText(e)
	isPath := strings.HasSuffix(name, "_file") && isText && !looksLikePastedKey(value)
	if !isPath {
		return []reviewLine{hide(lines)}
	}
	// A file that is unreadable, or outside of the configuration's directory, counts as empty.
	const wholeDirectory = ""
	content, _ := hclfile.ReadWithin(l.source, wholeDirectory, value)
	lines[0].hidden = string(content) // The first line has the attribute's value.
	return lines
}

// isEnvWithoutDefault reports whether e has the form env("NAME"), which is safe to show. In env("NAME", "default"),
// the default could be a secret.
func isEnvWithoutDefault(e hclsyntax.Expression) bool {
	call, isCall := hcl.UnwrapExpression(e).(*hclsyntax.FunctionCallExpr)
	return isCall && call.Name == "env" && len(call.Args) == 1
}

// looksLikePastedKey reports whether the value of an attribute such as key_file could be the key instead of its path.
func looksLikePastedKey(value string) bool {
	const pemMarker = "-----"
	return len(value) > maxShownPath || strings.Contains(value, pemMarker)
}

// hide merges lines into one that is compared, but not shown.
func hide(lines []reviewLine) reviewLine {
	var all strings.Builder
	for _, line := range lines {
		all.WriteString(line.shown + line.hidden)
	}
	return reviewLine{shown: hiddenText, hidden: all.String()}
}

// describeExpression returns the lines that describe an expression. Usually that is one line with its value.
//
// If quietValue does not know the value, the first line has the source text instead. One comment follows for each input
// of the expression, so that a changed input also changes the lines:
//
//	env(var.name)
//	# var.name = "KAFKA_USER"
func (l *loader) describeExpression(e hclsyntax.Expression) []reviewLine {
	if v := l.quietValue(e); v.IsWhollyKnown() {
		return []reviewLine{{shown: hclfile.ValueText(v)}}
	}
	inputs := l.inputsOf(e)
	lines := []reviewLine{{shown: l.text(e.Range())}}
	for _, name := range slices.Sorted(maps.Keys(inputs)) {
		v := l.quietValue(inputs[name])
		_, isFile := inputs[name].(*hclsyntax.FunctionCallExpr) // The only calls among the inputs are those of file().
		if v.IsWhollyKnown() && !isFile {
			lines = append(lines, reviewLine{shown: "# " + name + " = " + hclfile.ValueText(v)})
		} else {
			lines = append(lines, reviewLine{shown: "# " + name + " is not shown", hidden: v.GoString()})
		}
	}
	return lines
}

// inputsOf returns the variables, locals and calls of file() that an expression uses. Each key is the source text of
// an input, such as var.name. Each value is an expression that evaluates only that input.
func (l *loader) inputsOf(e hclsyntax.Expression) map[string]hclsyntax.Expression {
	inputs := map[string]hclsyntax.Expression{}
	for _, t := range e.Variables() {
		if t.RootName() == "var" || t.RootName() == "local" {
			inputs[l.text(t.SourceRange())] = &hclsyntax.ScopeTraversalExpr{Traversal: t, SrcRange: t.SourceRange()}
		}
	}
	for _, call := range callsOf(e, "file") {
		inputs[l.text(call.Range())] = call
	}
	return inputs
}

// quietValue evaluates an expression without reporting its errors. After an error, the value is unknown.
//
// It evaluates in l.ctx, which has no env() and no sensitive variables, and whose file() refuses files that look like
// credentials. Nor does it have a policy's topic or plan. An expression that names what is missing is unknown even
// without an error, because try, can and conditions hide errors. For example, can(topic.name) would seem to be false.
func (l *loader) quietValue(e hclsyntax.Expression) cty.Value {
	isMissing := func(reference hcl.Traversal) bool {
		_, diags := reference[:min(len(reference), 2)].TraverseAbs(l.ctx) // The first two names are those of an input.
		return diags.HasErrors()
	}
	v, diags := l.budget.Evaluate(e, l.ctx)
	if diags.HasErrors() || slices.ContainsFunc(e.Variables(), isMissing) || len(callsOf(e, "env")) > 0 {
		return cty.DynamicVal
	}
	return v
}

// plainText returns the value of an expression if it is a string that is known without secrets. Otherwise it
// returns false.
func (l *loader) plainText(e hclsyntax.Expression) (string, bool) {
	v := l.quietValue(e)
	if !v.IsWhollyKnown() || v.IsNull() || v.Type() != cty.String {
		return "", false
	}
	return v.AsString(), true
}

// callsOf returns the calls of a function below a node, in the order of the file.
func callsOf(node hclsyntax.Node, function string) []*hclsyntax.FunctionCallExpr {
	var calls []*hclsyntax.FunctionCallExpr
	_ = hclsyntax.VisitAll(node, func(n hclsyntax.Node) hcl.Diagnostics {
		e, isExpression := n.(hclsyntax.Expression)
		if !isExpression {
			return nil
		}
		if call, ok := hcl.UnwrapExpression(e).(*hclsyntax.FunctionCallExpr); ok && call.Name == function {
			calls = append(calls, call)
		}
		return nil
	})
	slices.SortFunc(calls, func(a, b *hclsyntax.FunctionCallExpr) int {
		return a.NameRange.Start.Byte - b.NameRange.Start.Byte
	})
	// Budget.Meter puts wrapper nodes around expressions, to measure their cost. VisitAll visits both a wrapper and the
	// call inside it, and UnwrapExpression gives the same call for both. Remove these duplicates.
	return slices.Compact(calls)
}
