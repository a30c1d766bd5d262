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

// This file writes the allow and deny blocks inside a principal block. They hold the ACLs that
// attributes such as "writes" and "reads" cannot express.

// withoutAttribute returns the ACLs that no attribute of a principal block can express.
func withoutAttribute(acls []state.ACL) []state.ACL {
	return slices.DeleteFunc(slices.Clone(acls), func(acl state.ACL) bool { return config.AttributeOf(acl) != "" })
}

// These constants are the indexes of aclRule.lists.
const (
	hosts = iota
	operations
	resources
)

// aclRule is an allow or deny block. It declares one ACL for each combination of a host, an operation and a
// resource from its lists.
type aclRule struct {
	deny    bool
	pattern config.PatternType
	lists   [3][]string
}

// writeRules adds allow and deny blocks that declare exactly these ACLs. It starts with one block per ACL, and
// merges blocks as far as it can.
func writeRules(body *hclwrite.Body, acls []state.ACL) {
	var rules []aclRule
	for _, acl := range state.SortedACLs(acls) {
		resource, pattern := config.SpellResource(acl.Resource)
		lists := [3][]string{hosts: {acl.Host}, operations: {string(acl.Operation)}, resources: {resource}}
		rules = append(rules, aclRule{deny: acl.Deny, pattern: pattern, lists: lists})
	}
	for _, r := range joinRules(joinRules(joinRules(rules, hosts), operations), resources) {
		kind := "allow"
		if r.deny {
			kind = "deny"
		}
		block := body.AppendNewBlock(kind, nil).Body()
		block.SetAttributeValue("resources", stringList(r.lists[resources]))
		block.SetAttributeValue("operations", stringList(r.lists[operations]))
		if !slices.Equal(r.lists[hosts], []string{state.Wildcard}) {
			block.SetAttributeValue("hosts", stringList(r.lists[hosts]))
		}
		if r.pattern != "" {
			block.SetAttributeValue("pattern_type", cty.StringVal(string(r.pattern)))
		}
	}
}

// joinRules merges the rules that are equal except for the list with the given index.
func joinRules(rules []aclRule, list int) (joined []aclRule) {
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

// An edit with one of these paths changes allow and deny blocks instead of an attribute. The paths
// are phrases because warnings quote them.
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

// applyRules carries out an edit of allow and deny blocks for applyTo. It refuses to replace blocks that have
// comments or expressions, because these would be lost.
func (e edit) applyRules(text string, block *hclsyntax.Block) (edited string, obstacle *hclsyntax.Attribute) {
	for _, inner := range slices.Backward(block.Body.Blocks) {
		if e.path == addedRules {
			break
		}
		start, end := inner.Range().Start.Byte, inner.Range().End.Byte
		for _, a := range inner.Body.Attributes {
			if commentsIn(text[start:end]) != "" || !isLiteral(a.Expr, text) {
				return "", inner.Body.Attributes["resources"]
			}
		}
		text = strings.TrimRight(text[:start], " \t") + strings.TrimPrefix(text[end:], "\n")
	}
	if len(e.rules) == 0 {
		return text, nil
	}
	return insert(text, bracesOf(parseBlock(text)), e.rulesText()), nil
}
