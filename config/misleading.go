package config

import (
	"fmt"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"

	"ballast/config/internal/budget"
	"ballast/internal/phrase"
	"ballast/internal/textfile"
)

// This file finds values that can be evaluated, but not as their author meant them, such as an object that has a key
// twice. The checks change no value and raise no error of HCL, which try() would replace by a fallback. They only leave
// a note, and the loader reports it after the evaluation. With Options.Lenient, it does not.

// misleading notes the first such value in one evaluation.
type misleading struct {
	first *hcl.Diagnostic
	// fileOf maps each text that file() has returned to its path.
	fileOf map[string]string
}

// namingFile wraps a function that decodes a text. If that text is a whole file, its errors and notes name the file.
func (m *misleading) namingFile(decode function.Function) function.Function {
	return function.New(&function.Spec{
		Params: decode.Params(),
		Type:   function.StaticReturnType(cty.DynamicPseudoType),
		Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
			earlier := m.first
			v, err := decode.Call(args)
			path, isFile := m.fileOf[budget.TextOf(args[0])]
			if isFile && m.first != earlier {
				m.first.Detail = "In " + phrase.Quote(path) + ": " + m.first.Detail
			}
			if isFile && err != nil {
				err = fmt.Errorf("in %s: %w", phrase.Quote(path), err)
			}
			return v, err
		},
	})
}

// note takes a nil place for the whole expression. The summary must not quote a value, which can be a secret.
func (m *misleading) note(summary, detail string, at *hcl.Range) {
	if m.first == nil {
		m.first = &hcl.Diagnostic{Severity: hcl.DiagError, Summary: summary, Detail: detail, Subject: at}
	}
}

func (m *misleading) noteDuplicate(key, firstPlace, secondPlace string, at *hcl.Range) {
	m.note("Duplicate key", fmt.Sprintf("The key %s is at %s, and again at %s. Join the two entries.",
		phrase.Quote(key), firstPlace, secondPlace), at)
}

// evaluateChecked is like budget.Evaluate. If the expression is misleading, that is its only error.
func (l *loader) evaluateChecked(
	e hclsyntax.Expression, ctx *hcl.EvalContext,
) (v cty.Value, diags hcl.Diagnostics, isMisleading bool) {
	l.misleading.first = nil
	v, diags = l.budget.Evaluate(e, ctx)
	found := l.misleading.first
	if found == nil || l.options.Lenient {
		return v, diags, false
	}
	if found.Subject == nil {
		found.Subject = e.Range().Ptr()
	}
	return v, hcl.Diagnostics{found}, true
}

// instrument changes a syntax tree, so that evaluating it spends from the budget, and notes duplicate keys.
func (l *loader) instrument(root hclsyntax.Node) {
	l.budget.Meter(root)
	isConfig := map[hclsyntax.Node]bool{} // keyPlaces checks these.
	_ = hclsyntax.VisitAll(root, func(node hclsyntax.Node) hcl.Diagnostics {
		if b, ok := node.(*hclsyntax.Block); ok && b.Type != "locals" && b.Body.Attributes["config"] != nil {
			isConfig[b.Body.Attributes["config"].Expr] = true
		}
		if object, ok := node.(*hclsyntax.ObjectConsExpr); ok && len(object.Items) > 1 && !isConfig[object] {
			places := map[string]*hcl.Range{}
			for i, item := range object.Items {
				key := hclsyntax.ParenthesesExpr{Expression: item.KeyExpr, SrcRange: item.KeyExpr.Range()}
				object.Items[i].KeyExpr = &watchedKey{key, l.misleading, places, i == 0}
			}
		}
		return nil
	})
}

// undoInstrument takes back what instrument has done to one node.
func undoInstrument(node hclsyntax.Node) hcl.Diagnostics {
	budget.Unwrap(node)
	if object, ok := node.(*hclsyntax.ObjectConsExpr); ok {
		for i, item := range object.Items {
			if key, isWatched := item.KeyExpr.(*watchedKey); isWatched {
				object.Items[i].KeyExpr = key.Expression
			}
		}
	}
	return nil
}

// watchedKey wraps a key of an object. It compares values, since a key can be computed.
type watchedKey struct {
	hclsyntax.ParenthesesExpr
	found *misleading
	// places has the keys so far in this evaluation of the object.
	places  map[string]*hcl.Range
	isFirst bool
}

// UnwrapExpression lets hcl read the key as a keyword, as in the type object({ a = string }).
func (e *watchedKey) UnwrapExpression() hcl.Expression { return e.Expression }

// Value implements hcl.Expression.
func (e *watchedKey) Value(ctx *hcl.EvalContext) (cty.Value, hcl.Diagnostics) {
	if e.isFirst {
		clear(e.places)
	}
	v, diags := e.Expression.Value(ctx)
	if key, err := asText(v); err == nil {
		if first := e.places[key]; first != nil {
			e.found.noteDuplicate(key, place(*first), place(e.SrcRange), &e.SrcRange)
		}
		e.places[key] = &e.SrcRange
	}
	return v, diags
}

// checkJSONKeys notes a key that an object has twice. checkJSON must have limited the depth.
func (m *misleading) checkJSONKeys(args []cty.Value) error {
	if twice := textfile.FindRepeatedKey([]byte(budget.TextOf(args[0]))); twice != nil {
		m.noteDuplicate(twice.Key, twice.First+" of the JSON", twice.Second, nil)
	}
	return nil
}

// checkCSVHeader notes a table that csvdecode would read as a single column.
func (m *misleading) checkCSVHeader(args []cty.Value) error {
	header, _, _ := strings.Cut(strings.TrimLeft(budget.TextOf(args[0]), "\n"), "\n")
	if strings.ContainsAny(header, ";\t") && !strings.Contains(header, ",") {
		m.note("The CSV has semicolons or tabs between its columns", "Save it with commas as separators.", nil)
	}
	return nil
}

// misleadingError is the error for a value that is valid with Options.Lenient.
type misleadingError struct{ error }
