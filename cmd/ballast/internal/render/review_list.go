package render

import (
	"slices"
	"strings"

	"ballast/cmd/ballast/internal/render/layout"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
)

// This file writes the list of changes in a pull request comment, below "This merge changes". Each change appears with
// the names that the HCL files use, and with its cost. The file uses these terms:
//   - A block is a block of the HCL files, such as that of the topic "orders". A plans.Address identifies it.
//   - A key is one value that a block declares, such as the topic's retention.ms. The pull request changes keys.
//   - An edit is one value that the plan changes in the cluster. Its causes are the blocks that ask for it.

// changeListBytes limits the list of changes. It is well below markdownHeadBytes.
const changeListBytes = markdownDiffBytes / 2

// listedACLs has the keys of the ACLs that the list shows in full. The later sections of the comment can omit these
// ACLs. An ACL whose line was cut is not among them, so that the comment still shows it somewhere.
type listedACLs struct{ grants, revocations map[plans.Key]bool }

// add notes the ACLs among the given changes.
func (l listedACLs) add(keys []plans.KeyChange) {
	for _, k := range keys {
		if k.Field != plans.FieldACL {
			continue
		}
		if k.Revokes() {
			l.revocations[k.Key] = true
		} else {
			l.grants[k.Key] = true
		}
	}
}

// writeReviewedKeys writes the list of changes, and returns the ACLs that the list shows in full.
func (b *markdown) writeReviewedKeys(p *plans.Plan) listedACLs {
	listed := listedACLs{grants: map[plans.Key]bool{}, revocations: map[plans.Key]bool{}}
	lines := withCosts(keyLines(layout.Options{}, shownKeys(p)), p)
	if len(lines) == 0 {
		return listed
	}
	texts := lists.Map(lines, func(line changeLine) string { return line.text })
	fenced, isIntactInFence := layout.FencedLines("diff", texts, changeListBytes, toSeeWholePlan)
	b.line("**This merge changes:**\n")
	b.WriteString(fenced + "\n")

	for i, line := range lines {
		// keyLines shortens a long line. FencedLines drops the end of a long list, and shortens long runs of backticks.
		if !line.isCut && isIntactInFence[i] {
			listed.add(line.keys)
		}
	}
	return listed
}

// keysExplainPlan reports whether each block that causes work has a key in the list of changes. If so, the comment
// needs no further lists of the topics and values that the plan changes. The blocks of principals do not count here,
// because withoutListed checks their ACLs one by one.
func keysExplainPlan(p *plans.Plan) bool {
	hasKey := lists.Set(lists.Map(shownKeys(p), func(k plans.KeyChange) plans.Address { return k.Address }))
	for block := range p.Work() {
		if _, isPrincipal := block.Grantee(); !isPrincipal && !hasKey[block] {
			return false
		}
	}
	return true
}

// withCosts adds the cost of each block below the last line about that block. For example, if two lines are about the
// topic "orders", a line such as "copies 12 replicas, moves 4 leaders" follows the second one.
func withCosts(lines []changeLine, p *plans.Plan) (out []changeLine) {
	costs := costsByBlock(p)
	lastLineOf := map[plans.Address]int{}
	for i, line := range lines {
		for _, k := range line.keys {
			lastLineOf[k.Address] = i
		}
	}
	for i, line := range lines {
		// A line has several keys only if several topics share it. The cost below such a line is their sum.
		var cost blockCost
		for _, k := range line.keys {
			if lastLineOf[k.Address] == i {
				cost.add(costs[k.Address])
			}
		}
		words := costWords(cost)
		// Details such as the settings of a new topic would be ambiguous below a line that several topics share.
		if isAboutOneBlock := len(line.keys) == 1; isAboutOneBlock {
			words = append(words, effectWords(cost.edits)...)
		}
		out = append(out, line)
		if len(words) > 0 {
			out = append(out, changeLine{text: "    " + truncateMessage(phrase.OneLine(strings.Join(words, ", ")))})
		}
	}
	return out
}

// blockCost is the part of a plan that is charged to a block.
//
// One edit can have several causes. For example, a move has one copy for the drain of a broker, and one for the balance
// block. Each copy is then charged to its own cause. The rest of the edit, such as the replicas that it removes, is
// charged only to the first cause, so that nothing is counted twice.
type blockCost struct {
	// copies counts the replicas that are copied because of the block, and bytes is their size.
	copies int
	bytes  int64
	// edits are the edits whose first cause is the block. They can include copies that are charged to other blocks.
	edits []plans.Edit
}

func (c *blockCost) add(other blockCost) {
	c.copies += other.copies
	c.bytes += other.bytes
	c.edits = append(c.edits, other.edits...)
}

// costsByBlock returns the cost of each block that causes work.
func costsByBlock(p *plans.Plan) map[plans.Address]blockCost {
	editsByFirstCause := map[plans.Address][]plans.Edit{}
	for e := range p.Edits() {
		first := e.Causes[0]
		editsByFirstCause[first] = append(editsByFirstCause[first], e)
	}
	costs := map[plans.Address]blockCost{}
	for block, work := range p.Work() {
		costs[block] = blockCost{copies: work.Copies, bytes: work.Bytes, edits: editsByFirstCause[block]}
	}
	return costs
}

// costWords describes the copies, removals, leader moves and new partitions of a cost.
func costWords(cost blockCost) []string {
	var counts plans.Summary
	counts.Add(slices.Values(cost.edits))
	if cost.copies > 0 {
		counts.ReplicasRemoved = 0 // A copy usually replaces a replica, so the removals would count the same moves again.
	}
	return NonEmpty(
		CountIfAny("copies %s"+sizeSuffix(cost.bytes), cost.copies, "replica"),
		CountIfAny("removes %s", counts.ReplicasRemoved, "replica"),
		CountIfAny("moves %s", counts.LeadersMoved, "leader"),
		CountIfAny("adds %s (cannot be undone)", counts.PartitionsAdded, "partition"),
	)
}

// effectWords says what the edits of one block do beyond its changed lines, such as the settings of a new topic.
func effectWords(edits []plans.Edit) (words []string) {
	for _, e := range edits {
		// If a changed broker default deletes records, keyLines reports that in the line of the key itself.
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
