package config

import (
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// credentialAttributes are the attributes of the tls and sasl blocks that hold credentials.
var credentialAttributes = []string{"username", "password", "token", "cert_pem", "key_pem", "key_password"}

// CanShowVariable reports whether a message can show the value of a variable. It cannot if the
// variable is sensitive, is named like a password, or goes into credentials. Nor can it if the
// configuration has errors, because its uses are then unknown.
func (l *Loaded) CanShowVariable(name string) bool {
	if l.loader == nil || HasErrors(l.Diagnostics) {
		return false
	}
	v := l.loader.variables[name]
	if v == nil || v.sensitive || credentialName.MatchString(name) {
		return false
	}
	return !l.loader.credentialsUse(name)
}

// credentialsUse reports whether credentials can depend on a variable. If they use any local, all
// variables of locals count.
func (l *loader) credentialsUse(variable string) bool {
	references := l.referencesIn("cluster", func(attribute string) bool { return slices.Contains(credentialAttributes, attribute) })
	if slices.ContainsFunc(references, func(t hcl.Traversal) bool { return t.RootName() == "local" }) {
		references = append(references, l.referencesIn("locals", func(string) bool { return true })...)
	}
	return slices.ContainsFunc(references, func(t hcl.Traversal) bool { return canReadVariable(t, variable) })
}

// referencesIn returns the references in the chosen attributes of all blocks of a type.
func (l *loader) referencesIn(blockType string, chosen func(attribute string) bool) (references []hcl.Traversal) {
	for _, b := range l.blocks[blockType] {
		_ = hclsyntax.VisitAll(b.Body.(*hclsyntax.Body), func(node hclsyntax.Node) hcl.Diagnostics {
			if a, ok := node.(*hclsyntax.Attribute); ok && chosen(a.Name) {
				references = append(references, a.Expr.Variables()...)
			}
			return nil
		})
	}
	return references
}

// canReadVariable reports whether a reference is var.NAME, or uses var as a whole.
func canReadVariable(reference hcl.Traversal, name string) bool {
	referenced := referencedName(reference)
	return reference.RootName() == "var" && (referenced == "" || referenced == name)
}
