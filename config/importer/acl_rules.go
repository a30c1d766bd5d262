package importer

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/hashicorp/hcl/v2/hclwrite"
	"github.com/zclconf/go-cty/cty"

	"ballast/config"
	"ballast/state"
)

// This file writes allow and deny blocks.

// withoutAttribute returns the ACLs that no attribute of a principal block can have.
func withoutAttribute(acls []state.ACL) []state.ACL {
	return slices.DeleteFunc(slices.Clone(acls), func(acl state.ACL) bool { return config.AttributeOf(acl) != "" })
}

// The lists of a rule. It has an ACL for each of their combinations.
const (
	hosts = iota
	operations
	resources
)

// rule is an allow or deny block.
type rule struct {
	deny    bool
	pattern config.PatternType
	lists   [3][]string
}

// writeRules adds few blocks that have exactly these ACLs.
func writeRules(body *hclwrite.Body, acls []state.ACL) {
	var rules []rule
	for _, acl := range state.SortedACLs(acls) {
		resource, pattern := config.SpellResource(acl.Resource)
		lists := [3][]string{hosts: {acl.Host}, operations: {string(acl.Operation)}, resources: {resource}}
		rules = append(rules, rule{deny: acl.Deny, pattern: pattern, lists: lists})
	}
	for _, r := range joinRules(joinRules(joinRules(rules, hosts), operations), resources) {
		kind := "allow"
		if r.deny {
			kind = "deny"
		}
		block := body.AppendNewBlock(kind, nil).Body()
		block.SetAttributeValue("resources", texts(r.lists[resources]))
		block.SetAttributeValue("operations", texts(r.lists[operations]))
		if !slices.Equal(r.lists[hosts], []string{state.Wildcard}) {
			block.SetAttributeValue("hosts", texts(r.lists[hosts]))
		}
		if r.pattern != "" {
			block.SetAttributeValue("pattern_type", cty.StringVal(string(r.pattern)))
		}
	}
}

// joinRules joins the rules that differ only in one of their lists.
func joinRules(rules []rule, list int) (joined []rule) {
	index := map[string]int{}
	for _, r := range rules {
		rest := r
		rest.lists[list] = nil
		key := fmt.Sprintf("%t %q %q", rest.deny, rest.pattern, rest.lists)
		if i, exists := index[key]; exists {
			joined[i].lists[list] = append(joined[i].lists[list], r.lists[list]...)
		} else {
			index[key] = len(joined)
			joined = append(joined, r)
		}
	}
	return joined
}

// The paths of edits of allow and deny blocks.
const (
	addedRules    = "more allow and deny blocks"
	replacedRules = "the allow and deny blocks"
)

// rulesText returns the blocks of an edit as HCL.
func (e edit) rulesText() string {
	file := hclwrite.NewEmptyFile()
	writeRules(file.Body(), e.rules)
	return strings.TrimSpace(string(file.Bytes()))
}

// applyRules is applyTo for allow and deny blocks. It replaces only blocks of literals without comments.
func (e edit) applyRules(text string, block *hclsyntax.Block) (edited string, obstacle *hclsyntax.Attribute) {
	for _, inner := range slices.Backward(block.Body.Blocks) {
		if e.path == addedRules {
			break
		}
		start, end := inner.Range().Start.Byte, inner.Range().End.Byte
		tokens, _ := hclsyntax.LexConfig([]byte(text[start:end]), "", inner.Range().Start) // it has been parsed
		hasComment := slices.ContainsFunc(tokens, func(t hclsyntax.Token) bool { return t.Type == hclsyntax.TokenComment })
		for _, a := range inner.Body.Attributes {
			if hasComment || !isConstant(a.Expr) {
				return "", inner.Body.Attributes["resources"]
			}
		}
		text = strings.TrimRight(text[:start], " \t") + strings.TrimPrefix(text[end:], "\n")
	}
	if len(e.rules) == 0 {
		return text, nil
	}
	return insert(text, bracesOf(parse(text)), e.rulesText()), nil
}

// isConstant reports whether an expression uses no variable and no function.
func isConstant(e hclsyntax.Expression) bool {
	_, diags := e.Value(nil)
	return !diags.HasErrors()
}
