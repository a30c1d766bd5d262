package config

import (
	"bytes"
	"regexp"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// These rules keep secrets out of all output. None of them searches the output for a secret:
//
//   - Source lines are printed only if they belong to a block that cannot hold
//     a secret. Lines of variable files are never printed.
//   - A sensitive value carries a mark through all expressions. Attributes that
//     plans show refuse marked values.
//   - A value from the environment carries the name of its variable. Attributes that
//     plans show refuse it if the variable holds credentials.
//   - If an expression in a cluster or variable block fails, or one that uses a
//     marked value, the message does not repeat what hcl says about it.

type mark string

const sensitiveMark mark = "sensitive"

// envMark marks a value that comes from the environment variable of this name.
type envMark string

// credentialText matches files with credentials: keys, and Kafka's client properties.
var credentialText = regexp.MustCompile(`PRIVATE KEY-----|sasl\.jaas\.config|ssl\.\w+\.password|\.client\.secret`)

// credentialName matches the usual names of environment variables with credentials.
var credentialName = regexp.MustCompile(`(?i)(PASSWORD|PASSWD|SECRET|TOKEN|ACCESS_KEY|API_KEY|PRIVATE_KEY)$`)

// credentials records which inputs of a configuration hold secrets.
type credentials struct {
	variables   map[envMark]bool // of the environment
	fileWasRead bool             // by the expression that was evaluated last
}

// isSecret reports whether a plan must not show a value.
func (l *loader) isSecret(v cty.Value) bool {
	if !v.ContainsMarked() {
		return false
	}
	_, marks := v.UnmarkDeep()
	for m := range marks {
		name, fromEnv := m.(envMark)
		if !fromEnv || l.credentials.variables[name] || credentialName.MatchString(string(name)) {
			return true
		}
	}
	return false
}

// noteCredentials records the environment variables that a password or token is made from.
func (l *loader) noteCredentials(secret cty.Value) {
	_, marks := secret.UnmarkDeep()
	for m := range marks {
		if name, fromEnv := m.(envMark); fromEnv {
			l.credentials.variables[name] = true
		}
	}
}

// isPublicBlock reports whether a top-level block cannot hold passwords. One that the
// language does not have can be a cluster block with a typo.
func isPublicBlock(name string) bool {
	return language[name] != nil && name != "cluster" && name != "variable" && name != "locals"
}

// isPrintable reports whether the source line can be printed.
func (f *file) isPrintable(line int) bool {
	if f == nil || line < 1 || line > len(f.lines) {
		return false
	}
	if f.body == nil {
		return f.looksPrintable(line)
	}
	b := f.blockAt(line)
	return b != nil && isPublicBlock(b.Type) && !bytes.Contains(b.Range().SliceBytes(f.src), []byte("sensitive"))
}

var firstWord = regexp.MustCompile(`^\s*([A-Za-z][\w-]*)`)

// looksPrintable is isPrintable for a file with syntax errors, whose blocks are
// not known. It goes up to the line that begins the block, and refuses if it
// meets a word that blocks without secrets do not have.
func (f *file) looksPrintable(line int) bool {
	for ; line > 0; line-- {
		text := f.line(line)
		if bytes.Contains(text, []byte("sensitive")) {
			return false
		}
		m := firstWord.FindSubmatch(text)
		if m == nil {
			continue
		}
		word := string(m[1])
		if isPublicBlock(word) {
			return true
		}
		if !isNameInPublicBlock(word) {
			return false
		}
	}
	return false
}

// isNameInPublicBlock reports whether a block without secrets can contain a name.
func isNameInPublicBlock(name string) bool {
	for path := range language {
		top, _, _ := strings.Cut(path, ".")
		if isPublicBlock(top) && hasName(path, name) {
			return true
		}
	}
	return false
}

const hiddenDetail = "The reason is not shown because it could reveal a secret."

// withoutSecrets removes what a diagnostic of hcl says about the values in an
// expression, if the block is private or a value is marked.
func (l *loader) withoutSecrets(diags hcl.Diagnostics, e hclsyntax.Expression, in scope) hcl.Diagnostics {
	if len(diags) == 0 {
		return nil
	}
	if !in.private && !l.credentials.fileWasRead && !usesMarkedValue(e, in.ctx, nil) {
		return diags
	}
	out := make(hcl.Diagnostics, len(diags))
	for i, d := range diags {
		hidden := *d
		hidden.Expression = nil
		hidden.EvalContext = nil
		if l.credentials.fileWasRead || !namesOnlyItsInput(d, e, in.ctx) {
			hidden.Detail = hiddenDetail
		}
		out[i] = &hidden
	}
	return out
}

// namesOnlyItsInput reports whether d is the error of a call of env or file in e, and
// the name of the variable or file is not a secret itself.
func namesOnlyItsInput(d *hcl.Diagnostic, e hclsyntax.Expression, ctx *hcl.EvalContext) bool {
	call, ok := d.Expression.(*hclsyntax.FunctionCallExpr)
	if !ok || (call.Name != "env" && call.Name != "file") {
		return false
	}
	return len(call.Args) == 0 || isLiteral(call.Args[0]) || !usesMarkedValue(e, ctx, call)
}

// usesMarkedValue reports whether an expression calls sensitive or env, or uses a
// variable or local with a marked value. The call except does not count.
func usesMarkedValue(e hclsyntax.Expression, ctx *hcl.EvalContext, except *hclsyntax.FunctionCallExpr) bool {
	found := false
	_ = hclsyntax.VisitAll(e, func(node hclsyntax.Node) hcl.Diagnostics {
		if call, ok := node.(*hclsyntax.FunctionCallExpr); ok && call != except {
			found = found || call.Name == "sensitive" || call.Name == "env"
		}
		return nil
	})
	for _, t := range e.Variables() {
		for n := len(t); n > 0; n-- { // the longest part of the reference that is valid
			if v, diags := t[:n].TraverseAbs(ctx); !diags.HasErrors() {
				found = found || v.ContainsMarked()
				break
			}
		}
	}
	return found
}

// isLiteral reports whether an expression is a text in quotes without interpolation.
func isLiteral(e hcl.Expression) bool {
	text, ok := hcl.UnwrapExpression(e).(*hclsyntax.TemplateExpr)
	return ok && text.IsStringLiteral()
}
