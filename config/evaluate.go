package config

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"
	"github.com/zclconf/go-cty/cty/function"

	"ballast/config/diag"
	"ballast/config/hclfile"
	"ballast/config/internal/budget"
	"ballast/internal/phrase"
)

// This file evaluates single expressions. It keeps them within the budget, and turns their errors into
// diagnostics.

// scope says what an expression sees, and how its errors are reported.
type scope struct {
	ctx *hcl.EvalContext
	// topic is the topic that diagnostics are about, or "".
	topic   string
	secrets secretAccess
	// seesOutsideValues allows variables whose values come from flags or the environment instead of
	// the commit. See Options.Commit.
	seesOutsideValues bool
	// allowsUnknown means that an unknown value is expected here, and is not an error.
	allowsUnknown bool
}

// evaluate returns the value of an expression, and reports its errors. It returns false unless the whole value
// is known. If the evaluation fails, the value is cty.NilVal.
func (l *loader) evaluate(e hclsyntax.Expression, in scope) (cty.Value, bool) {
	if l.budget.Err != nil {
		l.reportBudget(e.Range())
		return cty.NilVal, false
	}
	references := e.Variables()
	if !l.checkSecretAccess(e, references, in) {
		return cty.NilVal, false
	}
	if !l.checkReferences(references, in.topic) {
		return cty.NilVal, false
	}
	v, diags := l.budget.Evaluate(e, in.ctx)
	if l.budget.Err != nil {
		l.reportBudget(e.Range())
		return cty.NilVal, false
	}
	for _, d := range diag.FromHCL(l.withoutSecrets(diags, e, in), "invalid_expression") {
		word := hcl.ExprAsKeyword(e)
		isUnquotedText := word != "" && d.Code == "unknown_variable"
		if isUnquotedText && in.secrets != allSecrets { // In a credential, the word could be a password.
			d.Detail = fmt.Sprintf("Text must be in quotes: %q", word)
		}
		l.add(d.About(in.topic))
	}
	if diags.HasErrors() {
		return cty.NilVal, false
	}
	known := v.IsWhollyKnown()
	isUnexpectedlyUnknown := !known && !in.allowsUnknown
	// A variable or local with an error is unknown, and that error is already reported. Without an earlier
	// error, the cause must be a null that was passed to a function.
	if isUnexpectedlyUnknown && !l.HasGeneralError {
		const detail = "It passes null to a function. Give that input a value."
		l.add(diag.ErrorAt("invalid_expression", "The expression has no value", detail, e.Range()).About(in.topic))
	}
	return v, known
}

// checkReferences reports whether all variables and locals in references are declared, and adds an error for
// each that is not. It adds none if a file could not be parsed, because the declaration could be in that file.
func (l *loader) checkReferences(references []hcl.Traversal, topic string) bool {
	ok := true
	for _, t := range references {
		name := hclfile.ReferencedName(t)
		if name == "" {
			continue
		}
		if l.budget.Err != nil {
			return false
		}
		problem := l.referenceError(t, name)
		if problem == nil {
			continue
		}
		ok = false
		// Charge the budget for referenceError's search for a similar name. Comparing two names looks at every
		// pair of their letters. The estimate assumes that both names have the same length.
		candidates := len(l.variables) + len(l.locals)
		letterPairs := len(name) * len(name)
		costPerCandidate := budget.ExpressionCost + letterPairs/budget.LetterPairsPerUnit
		_ = l.budget.Spend(candidates * costPerCandidate) // An error stays in l.budget.Err.
		if !l.isIncomplete {
			l.add(problem.About(topic))
		}
	}
	return ok
}

// referenceError returns the error for a reference such as var.NAME that has nothing to refer to, or else nil.
func (l *loader) referenceError(t hcl.Traversal, name string) *diag.Diagnostic {
	switch t.RootName() {
	case "var":
		if v := l.variables[name]; v != nil && v.unset {
			return new(v.missing())
		}
		return unknownName(l.variables, "variable", "variable", name, t.SourceRange())
	case "local":
		return unknownName(l.locals, "local", "locals", name, t.SourceRange())
	case "cluster":
		if l.cluster == nil {
			return new(diag.ErrorAt("unknown_variable", "The cluster has no name",
				`Declare a block whose label is the name: cluster "NAME" { … }`, t.SourceRange()))
		}
	}
	return nil
}

// unknownName returns the error for a name that is not in names, or else nil. The message uses noun for the thing,
// such as "local", and blockType for the block that declares it, such as "locals".
func unknownName[V any](names map[string]V, noun, blockType, name string, at hcl.Range) *diag.Diagnostic {
	if _, ok := names[name]; ok {
		return nil
	}
	suggestion := phrase.DidYouMean(name, slices.Collect(maps.Keys(names)))
	detail := cmp.Or(suggestion, fmt.Sprintf("Declare it in a %s block.", blockType))
	d := diag.ErrorAt("unknown_variable", fmt.Sprintf("Unknown %s %s", noun, phrase.Quote(name)), detail, at)
	return &d
}

// evaluateCondition evaluates the condition of a policy or validation block. It returns the block's
// error_message if the condition is false, and "" if it is true. If the condition has an error, it
// adds a diagnostic and also returns "".
func (l *loader) evaluateCondition(condition, message hclsyntax.Expression, in scope) string {
	if condition == nil {
		return "" // checkNames has reported the missing attribute.
	}
	if !l.isFalse(condition, in) {
		return ""
	}
	const otherwise = "The condition is false."
	if message == nil {
		return otherwise
	}
	v, ok := l.evaluate(message, in)
	if !ok || v.IsNull() {
		return otherwise
	}
	text, err := asText(v)
	if err != nil || strings.TrimSpace(text) == "" {
		return otherwise
	}
	return text
}

// isFalse reports whether a condition is known to be false. It adds an error if the condition is null or not
// a bool. A value of the wrong type, such as a list, is an error even while the value is unknown.
func (l *loader) isFalse(condition hclsyntax.Expression, in scope) bool {
	v, _ := l.evaluate(condition, in)
	hasFailed := v == cty.NilVal
	if hasFailed {
		return false
	}
	holds, err := convert.Convert(v, cty.Bool)
	if err != nil || holds.IsNull() {
		problem := diag.ErrorAt("invalid_value", "Invalid condition", "A condition must be true or false.", condition.Range())
		l.add(problem.About(in.topic))
		return false
	}
	return holds.RawEquals(cty.False)
}

// inOrder returns attributes in the order of the file.
func inOrder(attributes hclsyntax.Attributes) []*hclsyntax.Attribute {
	return slices.SortedFunc(maps.Values(attributes), func(a, b *hclsyntax.Attribute) int {
		return cmp.Compare(a.SrcRange.Start.Byte, b.SrcRange.Start.Byte)
	})
}

// reportBudget reports that the evaluation budget ran out at a place in the files. Only the first call adds an
// error.
func (l *loader) reportBudget(at hcl.Range) {
	if !l.budget.Reported {
		l.Set.Add(diag.ErrorAt("too_expensive", "The configuration is too large to evaluate",
			phrase.Sentence(l.budget.Err)+" Use smaller values and fewer nested loops.", at))
	}
	l.budget.Reported = true
}

// functions returns all functions of the language except env, which only the cluster block has.
// file() can read only within the given folder.
func (l *loader) functions(folder string) map[string]function.Function {
	out := pureFunctions(l.budget)
	out["file"] = l.fileFunction(folder, noSecrets)
	return out
}

// fileFunction returns the language's file(), which reads a text file. It reads only within the
// given folder, which is "teams/NAME/" for a team and "" for the whole configuration. Paths are
// always relative to the configuration's directory.
//
// The argument access decides the rest:
//   - allSecrets: the file can contain credentials.
//   - environmentOnly: a file with credentials is an error.
//   - noSecrets: a file with credentials is an error, and any other file is noted as an input of the cache.
func (l *loader) fileFunction(folder string, access secretAccess) function.Function {
	dir := l.source
	isForCredential := access == allSecrets
	if isForCredential && !l.options.Offline {
		dir = hclfile.Disk(l.dir) // Credentials come from the disk, because a commit has none, or only encrypted ones.
	}
	return function.New(&function.Spec{
		Params: []function.Parameter{{Name: "path", Type: cty.String}},
		Type:   function.StaticReturnType(cty.String),
		Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
			if err := l.budget.Spend(budget.FileCost); err != nil {
				return cty.NilVal, err
			}
			path := args[0].AsString()
			src, err := hclfile.ReadWithin(dir, folder, path)
			readsCredentialFromCommit := isForCredential && l.options.Offline && l.options.Commit != nil
			if err != nil && readsCredentialFromCommit {
				return cty.UnknownVal(cty.String), nil // The file can still exist on the machine that connects.
			}
			budgetErr := l.budget.Spend(len(src) / budget.FileBytesPerUnit)
			if err = cmp.Or(err, budgetErr); err != nil {
				return cty.NilVal, err
			}
			if !isForCredential && credentialText.Match(src) {
				return cty.NilVal, fmt.Errorf("%s has credentials, which only the cluster block can read",
					phrase.Quote(path))
			}
			if access == noSecrets {
				l.noteInput(path, src) // If this file changes, the cache must not reuse the teams' folders.
			}
			return cty.StringVal(string(src)), budget.CheckText(string(src))
		},
	})
}
