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

// A policy that looks for a misspelt code or action never finds it, and so allows what it should forbid. This
// file reports such words.

// policyActions are the values of change.action.
var policyActions = []string{"create", "update", "delete", "none"}

// checkPolicyWords reports the codes and actions in a condition that do not exist.
func (l *loader) checkPolicyWords(condition hclsyntax.Expression) {
	var loops []*hclsyntax.ForExpr
	_ = hclsyntax.VisitAll(condition, func(node hclsyntax.Node) hcl.Diagnostics {
		if loop, isLoop := node.(*hclsyntax.ForExpr); isLoop {
			loops = append(loops, loop)
		}
		if pair := comparedIn(node); pair != nil {
			first, second := originOf(pair[0], loops), originOf(pair[1], loops)
			l.checkWords(first, second)
			l.checkWords(second, first)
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

// originOf returns the expression that an operand takes its words from. For the variable of a loop, that is
// the loop's collection. Inner loops must follow outer ones.
func originOf(operand hclsyntax.Expression, loops []*hclsyntax.ForExpr) hclsyntax.Expression {
	switch e := hcl.UnwrapExpression(operand).(type) {
	case *hclsyntax.ParenthesesExpr:
		return originOf(e.Expression, loops)
	case *hclsyntax.FunctionCallExpr:
		if len(e.Args) == 1 && (e.Name == "toset" || e.Name == "tolist") {
			return originOf(e.Args[0], loops)
		}
	case *hclsyntax.ScopeTraversalExpr:
		for i, loop := range slices.Backward(loops) {
			if len(e.Traversal) == 1 && loop.ValVar == e.Traversal.RootName() && loop.SrcRange.Overlaps(e.SrcRange) {
				return originOf(loop.CollExpr, loops[:i])
			}
		}
		return e
	}
	return operand
}

// checkWords reports the constant words that a subject, such as change.action, can never have.
func (l *loader) checkWords(subject, words hclsyntax.Expression) {
	reference, isReference := subject.(*hclsyntax.ScopeTraversalExpr)
	if !isReference {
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
			l.add(diag.ErrorAt("unknown_warning", "Unknown warning "+phrase.Quote(word),
				"No plan has this code. docs/monitoring.md lists the codes."+phrase.DidYouMean(word, diag.WarningCodes()), words.Range()))
		}
	}
}

// maxUnknownWords limits the errors about one list.
const maxUnknownWords = 10

// wordsOutside returns the strings in a constant expression that are not among the valid ones.
func (l *loader) wordsOutside(e hclsyntax.Expression, valid []string) (words []string) {
	for _, v := range cty.DeepValues(l.quietValue(e)) {
		if word := budget.TextOf(v); word != "" && !slices.Contains(valid, word) && len(words) < maxUnknownWords {
			words = append(words, word)
		}
	}
	return words
}
