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
	hostsIndex = iota
	operationsIndex
	resourcesIndex
)

// aclRule is an allow or deny block. It declares one ACL for each combination of a host, an operation and a
// resource from its lists.
type aclRule struct {
	deny    bool
	pattern config.PatternType
	lists   [3][]string
}

// rulesOf returns the blocks that declare exactly these ACLs. It starts with one block per ACL. Then it merges the
// blocks that differ only in their hosts, then only in their operations, and then only in their resources.
func rulesOf(acls []state.ACL) []aclRule {
	var rules []aclRule
	// Sort the ACLs, so that the merged lists are sorted too. joinRules takes [Read Write] and [Write Read] as different.
	for _, acl := range state.SortedACLs(acls) {
		resource, pattern := config.SpellResource(acl.Resource)
		entries := [3][]string{hostsIndex: {acl.Host}, operationsIndex: {string(acl.Operation)}, resourcesIndex: {resource}}
		rules = append(rules, aclRule{deny: acl.Deny, pattern: pattern, lists: entries})
	}
	rules = joinRules(rules, hostsIndex)
	rules = joinRules(rules, operationsIndex)
	return joinRules(rules, resourcesIndex)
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
	if !slices.Equal(r.lists[hostsIndex], []string{state.Wildcard}) {
		hostList = stringList(r.lists[hostsIndex])
	}
	if r.pattern != "" {
		pattern = cty.StringVal(string(r.pattern))
	}
	return []edit{
		{path: "resources", value: stringList(r.lists[resourcesIndex])},
		{path: "operations", value: stringList(r.lists[operationsIndex])},
		{path: "hosts", value: hostList},
		{path: "pattern_type", value: pattern},
	}
}

// similarity counts the resources, operations and hosts that a block shares with the rule. The block must
// have only literals. The result is 0 if the block has another type, or shares no resource.
func (r aclRule) similarity(b *hclsyntax.Block) int {
	if b.Type != r.blockType() {
		return 0
	}
	sharedResources := countShared(b, "resources", r.lists[resourcesIndex])
	if sharedResources == 0 {
		return 0
	}
	sharedOperations := countShared(b, "operations", r.lists[operationsIndex])
	sharedHosts := countShared(b, "hosts", r.lists[hostsIndex])
	return sharedResources + sharedOperations + sharedHosts
}

// countShared counts the strings in a literal attribute of a block that are also in names. It returns 0 if the block
// lacks the attribute.
func countShared(b *hclsyntax.Block, attribute string, names []string) (count int) {
	a := b.Body.Attributes[attribute]
	if a == nil {
		return 0
	}
	list, _ := a.Expr.Value(nil)
	for _, value := range cty.DeepValues(list) { // This yields the list itself, which equals no name, and its elements.
		equalsValue := func(name string) bool { return value.RawEquals(cty.StringVal(name)) }
		if slices.ContainsFunc(names, equalsValue) {
			count++
		}
	}
	return count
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

// joinRules merges the rules that are equal except for the list with the given index. With operationsIndex,
// "Read on topic a" and "Write on topic a" become "Read and Write on topic a".
func joinRules(rules []aclRule, index int) (joined []aclRule) {
	positionOf := map[string]int{} // It maps what the merged rules have in common to their position in joined.
	for _, r := range rules {
		rest := r // r.lists is an array, so the next line does not change r.
		rest.lists[index] = nil
		key := fmt.Sprintf("%t %q %q", rest.deny, rest.pattern, rest.lists)
		if i, exists := positionOf[key]; exists {
			joined[i].lists[index] = append(joined[i].lists[index], r.lists[index]...)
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

// applyRules adds or replaces the allow and deny blocks in the text of a principal block. Its results are those of
// applyTo.
func (e edit) applyRules(text string, principal *hclsyntax.Block) (edited string, cause *hclsyntax.Attribute) {
	rules := rulesOf(e.rules)
	if e.path == addedRules {
		return appendRules(text, rules), nil
	}
	return replaceRules(text, principal, rules)
}

// replaceRules replaces the allow and deny blocks in the text of a principal block with the given rules. It reuses the
// old blocks where it can, so that their comments keep their places:
//   - An old block is rewritten as the most similar rule that is not written yet.
//   - An old block is removed if no such rule is similar to it.
//   - The rules that are left over become new blocks at the end.
//
// If an old block has an expression, the edit is not possible. The cause is then the "resources" attribute of that
// block, which every allow and deny block has.
func replaceRules(
	text string, principal *hclsyntax.Block, rules []aclRule,
) (edited string, cause *hclsyntax.Attribute) {
	unwritten := slices.Clone(rules)
	// Go backwards, so that an edit does not shift the offsets of the blocks that are still to do.
	for _, old := range slices.Backward(principal.Body.Blocks) {
		if !hasOnlyLiterals(old) {
			return "", old.Body.Attributes["resources"]
		}
		best, isFound := mostSimilarRule(unwritten, old)
		if !isFound {
			text = remove(text, old.TypeRange, old.Range())
			continue
		}
		text = rewriteAsRule(text, old, unwritten[best])
		unwritten = slices.Delete(unwritten, best, best+1)
	}
	return appendRules(text, unwritten), nil
}

func hasOnlyLiterals(b *hclsyntax.Block) bool {
	for _, a := range b.Body.Attributes {
		if !isLiteral(a.Expr) {
			return false
		}
	}
	return true
}

// mostSimilarRule returns the index of the first rule with the highest similarity to a block. It returns false if no
// rule has a similarity above 0.
func mostSimilarRule(rules []aclRule, b *hclsyntax.Block) (index int, isFound bool) {
	similarities := lists.Map(rules, func(r aclRule) int { return r.similarity(b) })
	if len(rules) == 0 || slices.Max(similarities) == 0 {
		return 0, false
	}
	return slices.Index(similarities, slices.Max(similarities)), true
}

// rewriteAsRule gives the allow or deny block b the attributes of a rule. The text is that of the principal block
// around b.
func rewriteAsRule(text string, b *hclsyntax.Block, rule aclRule) string {
	start, end := b.Range().Start.Byte, b.Range().End.Byte
	blockText := text[start:end]
	for _, change := range rule.attributes() {
		if change.removes() && b.Body.Attributes[change.path] == nil {
			continue // There is nothing to remove, and applyTo would add a line such as hosts = null.
		}
		blockText, _ = change.applyTo(blockText) // There is no cause, because b has only literals.
	}
	return text[:start] + blockText + text[end:]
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
