package importer

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/hashicorp/hcl/v2/hclwrite"
	"github.com/zclconf/go-cty/cty"

	"ballast/config"
	"ballast/internal/lists"
	"ballast/state"
)

// This file writes the allow and deny blocks inside a principal block. They hold the ACLs that
// attributes such as "writes" and "reads" cannot express.

// aclsNeedingRules returns the ACLs that no attribute of a principal block can express.
func aclsNeedingRules(acls []state.ACL) []state.ACL {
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

// rulesOf returns the blocks that declare exactly these ACLs. It starts with one block per ACL, and merges
// blocks as far as it can.
func rulesOf(acls []state.ACL) []aclRule {
	var rules []aclRule
	for _, acl := range state.SortedACLs(acls) {
		resource, pattern := config.SpellResource(acl.Resource)
		entries := [3][]string{hosts: {acl.Host}, operations: {string(acl.Operation)}, resources: {resource}}
		rules = append(rules, aclRule{deny: acl.Deny, pattern: pattern, lists: entries})
	}
	rules = joinRules(rules, hosts)
	rules = joinRules(rules, operations)
	return joinRules(rules, resources)
}

func (r aclRule) blockType() string {
	if r.deny {
		return "deny"
	}
	return "allow"
}

// attributes returns an edit for each attribute of the block. The value is null if the default applies.
func (r aclRule) attributes() []edit {
	hostList, pattern := null, null
	if !slices.Equal(r.lists[hosts], []string{state.Wildcard}) {
		hostList = stringList(r.lists[hosts])
	}
	if r.pattern != "" {
		pattern = cty.StringVal(string(r.pattern))
	}
	return []edit{
		{path: "resources", value: stringList(r.lists[resources])},
		{path: "operations", value: stringList(r.lists[operations])},
		{path: "hosts", value: hostList},
		{path: "pattern_type", value: pattern},
	}
}

// similarity counts the resources, operations and hosts that a block shares with the rule. The block must
// have only literals. The result is 0 if the block has another type, or shares no resource.
func (r aclRule) similarity(b *hclsyntax.Block) int {
	shared := func(attribute string, ofRule []string) (count int) {
		if a := b.Body.Attributes[attribute]; a != nil {
			ofBlock, _ := a.Expr.Value(nil)
			for _, entry := range cty.DeepValues(ofBlock) {
				equalsEntry := func(s string) bool { return entry.RawEquals(cty.StringVal(s)) }
				if slices.ContainsFunc(ofRule, equalsEntry) {
					count++
				}
			}
		}
		return count
	}
	if b.Type != r.blockType() {
		return 0
	}
	sharedResources := shared("resources", r.lists[resources])
	if sharedResources == 0 {
		return 0
	}
	return sharedResources + shared("operations", r.lists[operations]) + shared("hosts", r.lists[hosts])
}

// writeRules adds allow and deny blocks to a body.
func writeRules(body *hclwrite.Body, rules []aclRule) {
	for _, r := range rules {
		block := body.AppendNewBlock(r.blockType(), nil).Body()
		for _, e := range r.attributes() {
			if !e.removes() {
				block.SetAttributeValue(e.path, e.value)
			}
		}
	}
}

// joinRules merges the rules that are equal except for the list with the given index. With the index
// operations, "Read on topic a" and "Write on topic a" become "Read and Write on topic a".
func joinRules(rules []aclRule, list int) (joined []aclRule) {
	positionOf := map[string]int{} // It maps what the merged rules have in common to their position in joined.
	for _, r := range rules {
		rest := r // r.lists is an array, so the next line does not change r.
		rest.lists[list] = nil
		key := fmt.Sprintf("%t %q %q", rest.deny, rest.pattern, rest.lists)
		if i, exists := positionOf[key]; exists {
			joined[i].lists[list] = append(joined[i].lists[list], r.lists[list]...)
		} else {
			positionOf[key] = len(joined)
			joined = append(joined, r)
		}
	}
	return joined
}

// The path of an edit usually names an attribute. These two special paths mark an edit that adds or replaces
// allow and deny blocks. They are English phrases, because warnings print the path.
const (
	addedRules    = "more allow and deny blocks"
	replacedRules = "the allow and deny blocks"
)

// applyRules carries out an edit of allow and deny blocks for applyTo. To replace blocks, it turns each one into
// the most similar new rule, so that its comments keep their places. If any attribute of such a block is an
// expression, applyRules refuses the edit. It then returns the block's "resources" attribute as the obstacle.
func (e edit) applyRules(text string, block *hclsyntax.Block) (edited string, obstacle *hclsyntax.Attribute) {
	rules := rulesOf(e.rules)
	if e.path == addedRules {
		return appendRules(text, rules), nil
	}
	// Go backwards, so that an edit does not shift the offsets of the blocks that are still to do.
	for _, inner := range slices.Backward(block.Body.Blocks) {
		for _, a := range inner.Body.Attributes {
			if !isLiteral(a.Expr) {
				return "", inner.Body.Attributes["resources"] // This attribute stands for the whole block.
			}
		}
		similarities := lists.Map(rules, func(r aclRule) int { return r.similarity(inner) })
		if len(rules) == 0 || slices.Max(similarities) == 0 {
			text = remove(text, inner.TypeRange, inner.Range())
			continue
		}
		best := slices.Index(similarities, slices.Max(similarities))
		start, end := inner.Range().Start.Byte, inner.Range().End.Byte
		innerText := text[start:end]
		for _, change := range rules[best].attributes() {
			isAlreadyAbsent := change.removes() && inner.Body.Attributes[change.path] == nil
			if !isAlreadyAbsent {
				innerText, _ = change.applyTo(innerText) // The block has only literals.
			}
		}
		text = text[:start] + innerText + text[end:]
		rules = slices.Delete(rules, best, best+1)
	}
	return appendRules(text, rules), nil
}

// appendRules adds allow and deny blocks at the end of the text of a principal block.
func appendRules(text string, rules []aclRule) string {
	if len(rules) == 0 {
		return text
	}
	file := hclwrite.NewEmptyFile()
	writeRules(file.Body(), rules)
	return insert(text, bracesOf(parseBlock(text)), strings.TrimSpace(string(file.Bytes())))
}
