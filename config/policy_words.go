package config

import (
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"ballast/config/diag"
	"ballast/config/internal/budget"
	"ballast/internal/phrase"
)

// A policy that looks for a misspelt code, action or field never finds it, and so allows what it should forbid.
// This file reports such words.

// policyActions are the values of change.action.
var policyActions = []string{"create", "update", "delete", "none"}

// editFields are the values of plan.edits[*].field.
var editFields = []string{
	"exists", "partitions", "replication_factor", "config", "replicas", "leaders", "cordon", "log_dir", "acl", "value",
}

// checkPolicyWords reports unknown warning codes, actions and parts of plan.edits in an expression.
func (l *loader) checkPolicyWords(e hclsyntax.Expression) {
	var loops []*hclsyntax.ForExpr
	_ = hclsyntax.VisitAll(e, func(node hclsyntax.Node) hcl.Diagnostics {
		if loop, isLoop := node.(*hclsyntax.ForExpr); isLoop {
			loops = append(loops, loop)
		}
		if pair := comparedIn(node); pair != nil {
			// The words can be on either side: change.action == "create", or "create" == change.action.
			left, right := pair[0], pair[1]
			leftOrigin, rightOrigin := originOf(left, loops), originOf(right, loops)
			l.checkActionsAndRisks(leftOrigin, rightOrigin)
			l.checkActionsAndRisks(rightOrigin, leftOrigin)
			l.checkFields(editAttribute(left, loops), rightOrigin)
			l.checkFields(editAttribute(right, loops), leftOrigin)
		}
		if reference, isReference := node.(*hclsyntax.ScopeTraversalExpr); isReference && len(reference.Traversal) > 1 {
			if name := editAttribute(reference, loops); name != "" && !editType.HasAttribute(name) {
				l.add(diag.ErrorAt("invalid_expression", "An edit has no attribute "+phrase.Quote(name),
					"Use address, field, item, before or after.", reference.SrcRange))
			}
		}
		return nil
	})
}

// comparedIn returns the two operands of a node that compares values or their elements, or nil.
func comparedIn(node hclsyntax.Node) []hclsyntax.Expression {
	switch e := node.(type) {
	case *hclsyntax.BinaryOpExpr:
		if e.Op == hclsyntax.OpEqual || e.Op == hclsyntax.OpNotEqual {
			return []hclsyntax.Expression{e.LHS, e.RHS}
		}
	case *hclsyntax.FunctionCallExpr:
		if len(e.Args) == 2 && slices.Contains([]string{"contains", "setintersection", "setsubtract"}, e.Name) {
			return e.Args
		}
	}
	return nil
}

// originOf returns the expression that an operand's values come from. For a loop variable, that is the loop's
// collection: in [for r in plan.risks : r == "x"], the origin of r is plan.risks.
// The argument loops must list outer loops before inner ones.
func originOf(operand hclsyntax.Expression, loops []*hclsyntax.ForExpr) hclsyntax.Expression {
	operand = withoutConversions(operand)
	reference, isReference := hcl.UnwrapExpression(operand).(*hclsyntax.ScopeTraversalExpr)
	if !isReference {
		return operand
	}
	isBareName := len(reference.Traversal) == 1
	if i := loopOf(reference, loops); i >= 0 && isBareName {
		outerLoops := loops[:i]
		return originOf(loops[i].CollExpr, outerLoops)
	}
	return reference
}

// withoutConversions removes parentheses, toset() and tolist() from around an expression.
func withoutConversions(expression hclsyntax.Expression) hclsyntax.Expression {
	switch e := hcl.UnwrapExpression(expression).(type) {
	case *hclsyntax.ParenthesesExpr:
		return withoutConversions(e.Expression)
	case *hclsyntax.FunctionCallExpr:
		if len(e.Args) == 1 && (e.Name == "toset" || e.Name == "tolist") {
			return withoutConversions(e.Args[0])
		}
	}
	return expression
}

// loopOf returns the index of the innermost loop that encloses a reference and declares its first name, or -1.
func loopOf(reference *hclsyntax.ScopeTraversalExpr, loops []*hclsyntax.ForExpr) int {
	for i, loop := range slices.Backward(loops) {
		enclosesReference := loop.SrcRange.Overlaps(reference.SrcRange)
		if enclosesReference && loop.ValVar == reference.Traversal.RootName() {
			return i
		}
	}
	return -1
}

// editAttribute returns the attribute that an expression takes from the elements of plan.edits, or "".
// For example, it returns "field" for plan.edits[*].field.
func editAttribute(e hclsyntax.Expression, loops []*hclsyntax.ForExpr) string {
	if path, readsEdits := pathInEdit(e, loops); readsEdits && len(path) > 0 {
		return path[0]
	}
	return ""
}

// pathInEdit reports whether an expression reads from plan.edits, and returns the names that it looks up in an edit:
//
//	plan.edits                        no names
//	plan.edits[0].field               "field"
//	plan.edits[*].field               "field"
//	[for e in plan.edits : e.field]   "field"
func pathInEdit(expression hclsyntax.Expression, loops []*hclsyntax.ForExpr) (path []string, readsEdits bool) {
	switch e := hcl.UnwrapExpression(withoutConversions(expression)).(type) {
	case *hclsyntax.ScopeTraversalExpr:
		if i := loopOf(e, loops); i >= 0 {
			path, readsEdits = pathInEdit(loops[i].CollExpr, loops[:i])
			afterLoopVariable := e.Traversal[1:]
			return append(path, stepNames(afterLoopVariable)...), readsEdits
		}
		names := namesIn(e.Traversal)
		if slices.Equal(names, []string{"plan", "edits"}) {
			return nil, true
		}
		const listIndex = "" // See stepNames.
		oneEdit := []string{"plan", "edits", listIndex}
		if len(names) >= len(oneEdit) && slices.Equal(names[:len(oneEdit)], oneEdit) {
			return names[len(oneEdit):], true
		}
	case *hclsyntax.ForExpr:
		return pathInEdit(e.ValExpr, append(slices.Clip(loops), e))
	case *hclsyntax.SplatExpr:
		if afterSplat, isPath := hcl.UnwrapExpression(e.Each).(*hclsyntax.RelativeTraversalExpr); isPath {
			path, readsEdits = pathInEdit(e.Source, loops)
			return append(path, stepNames(afterSplat.Traversal)...), readsEdits
		}
	}
	return nil, false
}

// checkFields reports unknown field names in a comparison with an edit's attribute "field". It ignores other
// attributes.
func (l *loader) checkFields(attribute string, words hclsyntax.Expression) {
	if attribute != "field" {
		return
	}
	for _, word := range l.wordsOutside(words, editFields) {
		detail := "No edit has this field. `ballast help policy` lists the fields." + phrase.DidYouMean(word, editFields)
		l.add(diag.ErrorAt("invalid_value", "Unknown field "+phrase.Quote(word), detail, words.Range()))
	}
}

// checkActionsAndRisks reports the words that the subject can never have, as in change.action == "remove".
// It ignores subjects other than change.action, change.risks and plan.risks.
func (l *loader) checkActionsAndRisks(subject, words hclsyntax.Expression) {
	reference, isReference := subject.(*hclsyntax.ScopeTraversalExpr)
	isEarlierVersion := l.options.EarlierThan != nil
	if !isReference || isEarlierVersion { // An older ballast may have had other words.
		return
	}
	switch strings.Join(namesIn(reference.Traversal), ".") {
	case "change.action":
		for _, word := range l.wordsOutside(words, policyActions) {
			l.add(diag.ErrorAt("invalid_value", "Unknown action "+phrase.Quote(word),
				`Use "create", "update", "delete" or "none".`+phrase.DidYouMean(word, policyActions), words.Range()))
		}
	case "change.risks", "plan.risks":
		for _, word := range l.wordsOutside(words, diag.WarningCodes()) {
			detail := "No plan has this code. docs/reference/warnings.md lists the codes." +
				phrase.DidYouMean(word, diag.WarningCodes())
			l.add(diag.ErrorAt("unknown_warning", "Unknown warning "+phrase.Quote(word), detail, words.Range()))
		}
	}
}

// maxUnknownWords limits the errors about one list.
const maxUnknownWords = 10

// wordsOutside returns the strings in a constant expression that are not among the valid ones.
func (l *loader) wordsOutside(e hclsyntax.Expression, valid []string) (words []string) {
	for _, v := range cty.DeepValues(l.quietValue(e)) {
		word := budget.TextOf(v)
		isUnknown := word != "" && !slices.Contains(valid, word)
		if isUnknown && len(words) < maxUnknownWords {
			words = append(words, word)
		}
	}
	return words
}
