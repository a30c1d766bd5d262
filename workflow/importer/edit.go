package importer

import (
	"regexp"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"ballast/config/diag"
	"ballast/config/hclfile"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/state"
)

// This file edits the source text of one block. It works on byte offsets instead of using hclwrite, which can
// only replace an object as a whole and would lose the comments in it. The edited text is not indented or aligned.
// The draft formats each file that it changes.

// edit gives an attribute or a config of a block another value.
type edit struct {
	// subject names the block in warnings, such as `topic "orders"`.
	subject string
	// onCluster is the label of the "on" block to edit, which is added if it is missing. With "", the outer
	// block itself is edited.
	onCluster string
	// path names the attribute, like a key of config.Topic.Lines. It can also be addedRules or replacedRules.
	path string
	// value is the new value. What a null does depends on the block:
	//   - If the block lacks the attribute, NAME = null is added.
	//   - If the block has the attribute and inherited is true, the attribute becomes NAME = null.
	//   - If the block has the attribute and inherited is false, the attribute is removed.
	value cty.Value
	// rules has the ACLs to write. It is used instead of the field value for the paths addedRules
	// and replacedRules.
	rules []state.ACL
	// inherited is true if a default may apply to the attribute. Removing the attribute would then bring the default
	// into effect, whereas NAME = null turns the default off. An edit of an "on" block ignores this field.
	inherited bool
	// at is where the current value is declared.
	at diag.Source

	// keepsMinISRInMap is set for a block such as broker_defaults. Unlike a topic, such a block has no
	// attribute min_insync_replicas, so the min ISR stays in its map of configs.
	keepsMinISRInMap bool
}

// equal reports whether two edits have the same path and value. It compares no other fields.
func (e edit) equal(other edit) bool { return e.path == other.path && e.value.RawEquals(other.value) }

// describeValue returns a sentence for a warning that says what the edit would have written.
func (e edit) describeValue() string {
	switch {
	case e.path == "clusters":
		return "It should be " + hclfile.ValueText(e.value) + "."
	case len(e.rules) > 0:
		return "The cluster has " + phrase.List("%s", e.rules) + "."
	case e.value.IsNull():
		return "It is not set in the cluster."
	}
	return "The cluster has " + hclfile.ValueText(e.value) + "."
}

// parseBlock parses a text that consists of one block.
func parseBlock(text string) *hclsyntax.Block {
	// Syntax errors are reported when the draft is loaded.
	file, _ := hclsyntax.ParseConfig([]byte(text), "", hcl.InitialPos)
	return file.Body.(*hclsyntax.Body).Blocks[0]
}

// applyTo returns the text of one block after the edit. If the edit is not possible, it returns the attribute
// that prevents it, such as for_each or an attribute whose value is an expression.
func (e edit) applyTo(text string) (edited string, cause *hclsyntax.Attribute) {
	block := parseBlock(text)
	attributes := block.Body.Attributes
	group, name, _ := strings.Cut(e.path, ".")
	switch {
	case e.path == "clusters": // It belongs to the block as a whole, so neither onCluster nor for_each matters.
		return e.setAttribute(text, block, e.path)
	case e.onCluster != "":
		return e.applyToOverride(text, block)
	case attributes["for_each"] != nil:
		return "", attributes["for_each"]
	case e.path == addedRules || e.path == replacedRules:
		return e.applyRules(text, block)
	case name != "" && (group == "replicas" || group == "leaders"):
		inner := e
		inner.path = name // For example, "replicas.pin" is "pin" within the replicas block.
		return inner.applyWithin(text, block, group)
	}
	if key, isConfig := strings.CutPrefix(e.path, "config."); isConfig {
		return e.setConfig(text, block, key)
	}
	return e.setAttribute(text, block, e.path)
}

// setConfig carries out the edit of a config for applyTo. Most configs are entries of the map config = { ... }.
func (e edit) setConfig(
	text string, block *hclsyntax.Block, key string,
) (edited string, cause *hclsyntax.Attribute) {
	if e.usesMinISRAttribute(block, key) {
		return e.setAttribute(text, block, "min_insync_replicas")
	}
	newEntry := hclfile.ValueText(cty.StringVal(key)) + " = " + hclfile.ValueText(e.value)
	configs := block.Body.Attributes["config"]
	if configs == nil {
		return insertAttribute(text, block, "config = { "+newEntry+" }"), nil
	}
	entry, isSearchable := findEntry(configs.Expr, key)
	if !isSearchable {
		return "", configs
	}
	object := configs.Expr.(*hclsyntax.ObjectConsExpr) // Only an object is searchable.
	switch {
	case entry == nil:
		return insert(text, object.Range(), newEntry), nil
	case !isLiteral(entry.ValueExpr):
		return "", configs
	case e.removes() && len(object.Items) == 1: // The map would be empty, so remove the whole attribute.
		return remove(text, configs.NameRange, object.Range()), nil
	}
	return e.replace(text, entry.KeyExpr.Range(), entry.ValueExpr)
}

// usesMinISRAttribute reports whether a config is written as the attribute min_insync_replicas. That is the usual place
// for the min ISR of a topic. But if the block lacks the attribute, and its map of configs may have the min ISR, the
// edit goes to the map.
func (e edit) usesMinISRAttribute(block *hclsyntax.Block, key string) bool {
	if key != state.MinISRConfig || e.keepsMinISRInMap {
		return false
	}
	configs := block.Body.Attributes["config"]
	if configs == nil || block.Body.Attributes["min_insync_replicas"] != nil {
		return true
	}
	entry, isSearchable := findEntry(configs.Expr, key)
	return isSearchable && entry == nil
}

// findEntry returns the entry of a map with the given key, or nil. isSearchable is false if an expression may hide the
// key: either the whole map is computed, as in config = local.x, or the search meets a computed key.
func findEntry(configs hclsyntax.Expression, key string) (entry *hclsyntax.ObjectConsItem, isSearchable bool) {
	object, isObject := configs.(*hclsyntax.ObjectConsExpr)
	if !isObject {
		return nil, false
	}
	for i, item := range object.Items {
		name, diags := item.KeyExpr.Value(nil)
		if diags.HasErrors() {
			return nil, false
		}
		if name.RawEquals(cty.StringVal(key)) {
			return &object.Items[i], true
		}
	}
	return nil, true
}

// isPossibleIn reports whether nothing in the text of a block prevents the edit.
func (e edit) isPossibleIn(text string) bool {
	_, cause := e.applyTo(text)
	return cause == nil
}

// applyToOverride carries out an edit of an "on" block for applyTo. An override is an assignment in such a block.
// The examples edit the cluster prod in a topic whose outer block has partitions = 6:
//
//	override before   new value   override after
//	none              12          on "prod" { partitions = 12 }
//	partitions = 9    12          on "prod" { partitions = 12 }
//	partitions = 9    6           none, because the outer block already says 6
//	partitions = 9    null        none
//	none              null        on "prod" { partitions = null }
//
// The last two rows mean that turning a value off can take two rounds of the import. The first round removes the
// override. If the cluster then inherits a value, the second round finds that difference and writes the null.
func (e edit) applyToOverride(text string, block *hclsyntax.Block) (edited string, cause *hclsyntax.Attribute) {
	if e.outerBlockHasValue(text) {
		if withoutOverride, wasRemoved := e.removeOverride(text, block); wasRemoved {
			return withoutOverride, nil
		}
	}
	return e.plainEdit(e.value).applyWithin(text, block, "on", e.onCluster)
}

// plainEdit returns an edit of the same attribute to the given value. That edit changes the very block that it is
// applied to, and not an "on" block inside it. With a null, it always removes an existing attribute.
func (e edit) plainEdit(value cty.Value) edit {
	e.value = value
	e.onCluster = ""
	e.inherited = false
	return e
}

// outerBlockHasValue reports whether a block has the edit's value outside of its "on" blocks. That is so if writing
// the value there would change nothing.
func (e edit) outerBlockHasValue(text string) bool {
	edited, cause := e.plainEdit(e.value).applyTo(text)
	return cause == nil && edited == text
}

// removeOverride removes the edit's attribute from the "on" block of e.onCluster. It fails if that block lacks the
// attribute, or if a cause prevents the removal.
func (e edit) removeOverride(text string, block *hclsyntax.Block) (edited string, wasRemoved bool) {
	edited, cause := e.plainEdit(null).applyWithin(text, block, "on", e.onCluster)
	if cause != nil {
		return "", false
	}
	// An edit to null has two possible results. If the override existed, it is gone, and the text is shorter.
	// If there was no override, the edit has added NAME = null, and that result is of no use here.
	if len(edited) >= len(text) {
		return "", false
	}
	return edited, true
}

// applyWithin applies the edit to an inner block, such as replicas. It adds that block if it is missing, and
// removes it if the edit leaves it without values and comments.
func (e edit) applyWithin(
	text string, outer *hclsyntax.Block, kind string, labels ...string,
) (edited string, cause *hclsyntax.Attribute) {
	existing := innerBlock(outer, kind, labels...)
	if existing == nil {
		return addInnerBlock(text, outer, kind, e.newBlockText(kind, labels)), nil
	}
	start, end := existing.Range().Start.Byte, existing.Range().End.Byte
	edited, cause = e.applyTo(text[start:end])
	if cause != nil {
		return "", cause
	}
	commentAfter := trailingComment.FindString(text[end:])
	if emptyBlock.MatchString(edited) && commentsIn(edited+commentAfter) == "" {
		return strings.TrimRight(text[:start], " \t\r\n") + text[end:], nil
	}
	return text[:start] + edited + text[end:], nil
}

// newBlockText returns the text of a new block that has only the edit's value. A block with one attribute takes one
// line, as in on "prod" { partitions = 12 }.
func (e edit) newBlockText(kind string, labels []string) string {
	header := kind
	for _, label := range labels {
		header += " " + hclfile.ValueText(cty.StringVal(label))
	}
	text, _ := e.applyTo(header + " {}") // Nothing in an empty block can prevent an edit.
	lines := strings.Split(text, "\n")
	hasOneLineInBraces := len(lines) == 3 // The other two lines are the header and the closing brace.

	// HCL does not allow an inner block in a block on one line.
	if hasOneLineInBraces && len(parseBlock(text).Body.Blocks) == 0 {
		return strings.Join(lines, " ")
	}
	return text
}

// addInnerBlock adds the text of a block of the given kind at the end of outer. If outer has attributes, a blank line
// comes first. Blocks of the same kind follow each other without a blank line.
func addInnerBlock(text string, outer *hclsyntax.Block, kind, innerText string) string {
	siblings := outer.Body.Blocks
	followsSameKind := len(siblings) > 0 && siblings[len(siblings)-1].Type == kind
	if len(outer.Body.Attributes) > 0 && !followsSameKind {
		return insert(text, bracesOf(outer), "\n"+innerText)
	}
	return insert(text, bracesOf(outer), innerText)
}

// emptyBlock matches a block that has no content, or only config = {}.
var emptyBlock = regexp.MustCompile(`^[^{]*\{\s*(config\s*=\s*\{\s*\}\s*)?\}$`)

// innerBlock returns the inner block with the given type and labels, or nil.
func innerBlock(outer *hclsyntax.Block, kind string, labels ...string) *hclsyntax.Block {
	for _, b := range outer.Body.Blocks {
		if b.Type == kind && slices.Equal(b.Labels, labels) {
			return b
		}
	}
	return nil
}

// setAttribute rewrites or removes an existing attribute. It adds a missing attribute, even if the value is null.
func (e edit) setAttribute(
	text string, block *hclsyntax.Block, name string,
) (edited string, cause *hclsyntax.Attribute) {
	a := block.Body.Attributes[name]
	if a == nil && name == "clusters" {
		return insertFirst(text, block, name+" = "+hclfile.ValueText(e.value)), nil
	}
	if a == nil {
		return insertAttribute(text, block, name+" = "+hclfile.ValueText(e.value)), nil
	}
	if !isLiteral(a.Expr) {
		return "", a
	}
	return e.replace(text, a.NameRange, a.Expr)
}

func bracesOf(b *hclsyntax.Block) hcl.Range {
	return hcl.RangeBetween(b.OpenBraceRange, b.CloseBraceRange)
}

// isLiteral reports whether an expression is a constant such as "7d" or -1, or a list of constants.
func isLiteral(e hclsyntax.Expression) bool {
	switch e := e.(type) {
	case *hclsyntax.LiteralValueExpr:
		return true
	case *hclsyntax.TemplateExpr:
		return e.IsStringLiteral()
	case *hclsyntax.UnaryOpExpr:
		return isLiteral(e.Val)
	case *hclsyntax.TupleConsExpr:
		return lists.All(e.Exprs, isLiteral)
	}
	return false
}

// commentsIn returns the comments of a text, each followed by a space.
func commentsIn(text string) (comments string) {
	tokens, _ := hclsyntax.LexConfig([]byte(text), "", hcl.InitialPos) // The text is part of a valid file.
	for _, token := range tokens {
		if token.Type == hclsyntax.TokenComment {
			comments += string(token.Bytes) + " "
		}
	}
	return comments
}

// removes reports whether the edit removes its assignment: the new value is null, and no default must be undone.
func (e edit) removes() bool { return e.value.IsNull() && !e.inherited }

// replace rewrites or removes the assignment NAME = VALUE. Comments inside it stay.
func (e edit) replace(
	text string, name hcl.Range, value hclsyntax.Expression,
) (edited string, cause *hclsyntax.Attribute) {
	start, end := value.Range().Start.Byte, value.Range().End.Byte
	list, isList := value.(*hclsyntax.TupleConsExpr)
	switch {
	case e.removes():
		return remove(text, name, value.Range()), nil
	case commentsIn(text[start:end]) == "":
		return text[:start] + hclfile.ValueText(e.value) + text[end:], nil
	case isList && e.value.Type().IsTupleType():
		return text[:start] + editList(text, list, e.value.AsValueSlice()) + text[end:], nil
	}
	// The old value has comments inside, which the new one cannot hold. So remove the assignment, and keep its
	// comments. applyTo then finds the assignment missing, and adds it on a new line.
	withoutAssignment := remove(text, name, value.Range())
	return e.applyTo(withoutAssignment)
}

// editList returns the text of a literal list with the wanted elements. Elements that stay keep their places,
// and new ones follow them. All comments stay.
func editList(text string, list *hclsyntax.TupleConsExpr, wanted []cty.Value) string {
	closingBracket := list.SrcRange.End.Byte - 1
	// Element i, with the comma and the comments after it, is text[starts[i]:starts[i+1]].
	starts := lists.Map(list.Exprs, func(e hclsyntax.Expression) int { return e.Range().Start.Byte })
	starts = append(starts, closingBracket)
	isMultiline := endsLine(text[:closingBracket])
	// unwritten has the wanted elements that are not in the new list yet. Each of them is written later, either in its
	// old place or at the end. So an element is the last one of the new list if it leaves unwritten empty.
	unwritten := slices.Clone(wanted)
	edited := text[list.SrcRange.Start.Byte:starts[0]]
	for i, element := range list.Exprs {
		elementText := text[starts[i]:element.Range().End.Byte]
		gap := text[element.Range().End.Byte:starts[i+1]] // It has white space, comments, and at most one comma.
		beforeComma, afterComma := cutComma(gap)
		value, _ := element.Value(nil) // It is a literal.
		if at := slices.IndexFunc(unwritten, value.RawEquals); at >= 0 {
			unwritten = slices.Delete(unwritten, at, at+1)
			edited += elementText + beforeComma + commaAfter(len(unwritten) == 0, isMultiline) + afterComma
			continue
		}
		// The element is removed, and the comments around it stay.
		rest := commentsIn(elementText) + beforeComma + afterComma
		if endsLine(edited) { // Leave no empty line.
			rest = strings.TrimPrefix(strings.TrimLeft(rest, " \t\r"), "\n")
		}
		edited += rest
	}
	for i, value := range unwritten {
		edited += hclfile.ValueText(value) + commaAfter(i == len(unwritten)-1, isMultiline)
		if isMultiline {
			edited += "\n"
		}
	}
	return edited + "]"
}

// commaAfter returns the comma after an element of a list. The last element gets one only in a list of several lines.
func commaAfter(isLast, isMultiline bool) string {
	if isLast && !isMultiline {
		return ""
	}
	return ","
}

// endsLine reports whether a text ends with a line break, apart from any indentation after it.
func endsLine(text string) bool { return strings.HasSuffix(strings.TrimRight(text, " \t"), "\n") }

// cutComma splits the text after an element of a list at its comma. Without a comma, the second result has
// the whole text.
func cutComma(text string) (before, after string) {
	tokens, _ := hclsyntax.LexConfig([]byte(text), "", hcl.InitialPos) // The text is part of a valid file.
	for _, token := range tokens {
		if token.Type == hclsyntax.TokenComma {
			return text[:token.Range.Start.Byte], text[token.Range.End.Byte:]
		}
	}
	return "", text
}

// remove removes an assignment or a block, which reaches from the start of first to the end of last. Comments inside
// stay. The line is removed if nothing is left on it.
func remove(text string, first, last hcl.Range) string {
	start, end := first.Start.Byte, last.End.Byte
	// In a map such as { a = 1, b = 2 }, the comma after the value is removed too.
	afterComments := end + len(trailingComment.FindString(text[end:]))
	hasComma := strings.HasPrefix(strings.TrimLeft(text[afterComments:], " \t"), ",")
	if hasComma {
		end = afterComments + strings.Index(text[afterComments:], ",") + 1
	}
	before := strings.TrimRight(text[:start], " \t") + commentsIn(text[start:end])
	after := strings.TrimLeft(text[end:], " \t\r")
	// If comments stay, before ends with the space that commentsIn adds. The line then stays too.
	if strings.HasSuffix(before, "\n") { // Leave no empty line.
		after = strings.TrimPrefix(after, "\n")
	}
	if strings.HasSuffix(before, "{\n") { // A block must not begin with empty lines.
		after = strings.TrimLeft(after, "\r\n")
	}
	return before + after
}

// insertAttribute adds a line after the attributes of a block, and before the blocks inside of it.
func insertAttribute(text string, block *hclsyntax.Block, line string) string {
	if len(block.Body.Blocks) == 0 {
		return insert(text, bracesOf(block), line)
	}
	// end is the offset after the last attribute that comes before the first inner block.
	end := 0
	for _, a := range block.Body.Attributes {
		if a.SrcRange.End.Byte < block.Body.Blocks[0].TypeRange.Start.Byte {
			end = max(end, a.SrcRange.End.Byte)
		}
	}
	if startsWithInnerBlock := end == 0; startsWithInnerBlock {
		return insertFirst(text, block, line)
	}
	end += len(trailingComment.FindString(text[end:]))
	return text[:end] + "\n" + line + text[end:]
}

// insertFirst adds a first line to a block.
func insertFirst(text string, block *hclsyntax.Block, line string) string {
	head, content, tail := splitAtBraces(text, bracesOf(block))
	if len(block.Body.Attributes) == 0 && len(block.Body.Blocks) > 0 {
		line += "\n" // A blank line separates the new attribute from the inner blocks.
	}
	return head + "\n" + line + content + "\n" + tail
}

// insert adds a last line between two braces.
func insert(text string, braces hcl.Range, line string) string {
	head, content, tail := splitAtBraces(text, braces)
	return head + content + "\n" + line + "\n" + tail
}

// splitAtBraces cuts a text into three parts. The head ends after the opening brace and any comment
// on its line. The tail begins with the closing brace. The content is what lies between them.
//
// If the content starts on the line of the opening brace, as in { a = 1 }, a line break is put before it. The
// callers add a line, and HCL allows only one attribute in a block on one line.
func splitAtBraces(text string, braces hcl.Range) (head, content, tail string) {
	start, end := braces.Start.Byte+1, braces.End.Byte-1
	start += len(trailingComment.FindString(text[start:end]))
	content = strings.TrimRight(text[start:end], " \t\r\n")
	if firstLine, _, _ := strings.Cut(content, "\n"); strings.TrimSpace(firstLine) != "" {
		content = "\n" + content
	}
	return text[:start], content, text[end:]
}
