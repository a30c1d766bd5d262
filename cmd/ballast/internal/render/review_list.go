package render

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"ballast/cmd/ballast/internal/render/layout"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
)

// This file writes the list of changes in a pull request comment. Each change appears with the names that the HCL files
// use, and with its cost.

// listedACLs has the keys of the ACLs that the list shows in full.
type listedACLs struct{ grants, revocations map[plans.Key]bool }

// writeReviewedKeys writes the settings that a pull request changes, and returns the ACLs among them.
func (b *markdown) writeReviewedKeys(p *plans.Plan) listedACLs {
	listed := listedACLs{grants: map[plans.Key]bool{}, revocations: map[plans.Key]bool{}}
	lines := withCosts(keyLines(layout.Options{}, shownKeys(p)), p)
	if len(lines) == 0 {
		return listed
	}
	texts := lists.Map(lines, func(line changeLine) string { return line.text })
	block, isComplete := layout.FencedLines("diff", texts, markdownDiffBytes/2, toSeeWholePlan)
	b.line("**This merge changes:**\n")
	b.WriteString(block + "\n")

	for i, line := range lines {
		isShownInFull := isComplete[i] && !line.isCut
		for _, k := range line.keys {
			if k.Field == plans.FieldACL && isShownInFull {
				if k.Revokes() {
					listed.revocations[k.Key] = true
				} else {
					listed.grants[k.Key] = true
				}
			}
		}
	}
	return listed
}

// keysExplainPlan reports whether the list of changes has an entry for each block that causes work. It ignores
// principals, because withoutListed checks their ACLs one by one.
func keysExplainPlan(p *plans.Plan) bool {
	listed := lists.Set(lists.Map(shownKeys(p), func(k plans.KeyChange) plans.Address { return k.Address }))
	for address := range p.Work() {
		if _, isPrincipal := address.Grantee(); !isPrincipal && !listed[address] {
			return false
		}
	}
	return true
}

// withCosts adds the cost of each block below the last line about that block.
func withCosts(lines []changeLine, p *plans.Plan) (out []changeLine) {
	work := p.Work()
	editsByCause := map[plans.Address][]plans.Edit{}
	for e := range p.Edits() {
		cause := e.Causes[0] // An edit with several causes is counted only once.
		editsByCause[cause] = append(editsByCause[cause], e)
	}
	lastLine := map[plans.Address]int{} // This has the index of the last line about each block.
	for i, line := range lines {
		for _, k := range line.keys {
			lastLine[k.Address] = i
		}
	}
	for i, line := range lines {
		var cost plans.Work
		var caused []plans.Edit
		for _, k := range line.keys {
			isLastLineOfBlock := lastLine[k.Address] == i
			if w := work[k.Address]; w != nil && isLastLineOfBlock {
				cost.Copies += w.Copies
				cost.Bytes += w.Bytes
				caused = append(caused, editsByCause[k.Address]...)
			}
		}
		words := costWords(cost, caused)
		// Details such as the settings of a new topic would be ambiguous below a line that several topics share.
		if isAboutOneBlock := len(line.keys) == 1; isAboutOneBlock {
			words = append(words, effectWords(caused)...)
		}
		out = append(out, line)
		if len(words) > 0 {
			out = append(out, changeLine{text: "    " + truncateMessage(phrase.OneLine(strings.Join(words, ", ")))})
		}
	}
	return out
}

// costWords describes copies, removals, leader moves and new partitions. It takes the copies from the argument cost,
// and counts the other work in the edits.
func costWords(cost plans.Work, edits []plans.Edit) []string {
	var counts plans.Summary
	counts.Add(slices.Values(edits))
	if cost.Copies > 0 {
		counts.ReplicasRemoved = 0 // A copy usually replaces a replica, so the removals would count the same moves again.
	}
	return NonEmpty(
		CountIfAny("copies %s"+sizeSuffix(cost.Bytes), cost.Copies, "replica"),
		CountIfAny("removes %s", counts.ReplicasRemoved, "replica"),
		CountIfAny("moves %s", counts.LeadersMoved, "leader"),
		CountIfAny("adds %s (cannot be undone)", counts.PartitionsAdded, "partition"),
	)
}

// effectWords says what the edits of one block do beyond its changed lines, such as the settings of a new topic.
func effectWords(edits []plans.Edit) (words []string) {
	for _, e := range edits {
		isLosslessValueEdit := e.Value != nil && len(e.Value.Losses) == 0
		switch {
		case isLosslessValueEdit:
			words = append(words, valueEffectWords(e.Value))
		case e.Field == plans.FieldExists && e.Change.Action == plans.Create:
			words = append(words, valueWords(*e.Change)...)
		case e.Config != nil && e.Change.InEffect != "":
			words = append(words, inEffectWords(e.Change.InEffect))
		}
	}
	return slices.Compact(NonEmpty(words...))
}

// changedRules describes each changed attribute of a replicas or leaders block, such as
// `leaders.racks: unset -> ["r1"]`. It returns nothing for other keys.
func changedRules(k *plans.KeyChange) (words []string) {
	if k.Field != plans.FieldReplicas && k.Field != plans.FieldLeaders {
		return nil
	}
	before, after := ruleAttributes(k.Before), ruleAttributes(k.After)
	allAttributes := maps.Clone(before)
	maps.Copy(allAttributes, after)
	for _, name := range slices.Sorted(maps.Keys(allAttributes)) {
		if before[name] != after[name] {
			from, to := cmp.Or(before[name], "unset"), cmp.Or(after[name], "unset")
			words = append(words, fmt.Sprintf("%s.%s: %s -> %s", k.Field, name, from, to))
		}
	}
	return words
}

// ruleAttributes returns the attributes of a replicas or leaders block, with their values as HCL. The argument is the
// Before or After of a KeyChange, which has the block as a JSON object. If the block names a broker class, a second
// object follows: `{BLOCK} with {CLASS}`. The attributes of the class get the prefix "class.".
func ruleAttributes(rules string) map[string]string {
	attributes := map[string]string{}
	afterBlock := decodeAttributes(attributes, "", rules)
	decodeAttributes(attributes, "class.", strings.TrimPrefix(afterBlock, " with "))
	return attributes
}

// decodeAttributes decodes the JSON object at the start of a text, and adds its fields to attributes with a prefix.
// It returns the text after the object, or "" if there is no valid object.
func decodeAttributes(attributes map[string]string, prefix, text string) (rest string) {
	var object map[string]any
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	if err := decoder.Decode(&object); err != nil {
		return ""
	}
	for name, value := range object {
		attributes[prefix+name] = asHCL(value)
	}
	return text[decoder.InputOffset():]
}

// asHCL writes a decoded JSON value on one line.
func asHCL(value any) string {
	switch v := value.(type) {
	case string:
		return fmt.Sprintf("%q", v)
	case []any:
		return "[" + strings.Join(lists.Map(v, asHCL), ", ") + "]"
	case map[string]any:
		pair := func(key string) string { return quoteIfNeeded(key) + " = " + asHCL(v[key]) }
		return "{ " + strings.Join(lists.Map(slices.Sorted(maps.Keys(v)), pair), ", ") + " }"
	}
	return fmt.Sprint(value)
}
