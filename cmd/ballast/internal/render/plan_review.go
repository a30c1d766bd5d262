package render

import (
	"maps"
	"slices"
	"strings"

	"github.com/mattn/go-runewidth"
	"github.com/sergi/go-diff/diffmatchpatch"

	"ballast/cmd/ballast/internal/render/layout"
	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
)

// This file has the parts of a plan that a pull request needs: its title, and the diff of blocks that change
// how ballast works.

// changedBlocks returns the changes that a pull request makes to the blocks that control how ballast works, such as
// cluster and policy.
func changedBlocks(p *plans.Plan) []config.BlockChange {
	if p.Review == nil {
		return nil
	}
	return p.Review.Blocks
}

// blockWords describes changes of blocks, such as `change the apply block, remove policy "naming"`.
func blockWords(blocks []config.BlockChange) string {
	var words []string
	for _, b := range blocks {
		verb := "change "
		switch {
		case b.Before == "":
			verb = "add "
		case b.After == "":
			verb = "remove "
		}
		name := shorten(b.Block, 40)
		if hasLabel := strings.Contains(b.Block, " "); !hasLabel {
			name = "the " + name + " block"
		}
		words = append(words, verb+name)
	}
	return phrase.List("%s", words)
}

// maxDiffLine limits the length of a line in a diff, so that one long line cannot push the others out of a
// comment on a pull request.
const maxDiffLine = 1000

// blockDiff returns the lines of changed blocks. Each begins with "+", "-" or a space.
func blockDiff(blocks []config.BlockChange) []string {
	signs := map[diffmatchpatch.Operation]string{
		diffmatchpatch.DiffInsert: "+",
		diffmatchpatch.DiffDelete: "-",
		diffmatchpatch.DiffEqual:  " ",
	}
	differ := diffmatchpatch.New()
	var out []string
	for _, b := range blocks {
		// The library compares characters. To compare lines, it encodes each line as one rune, and decodes the result.
		before, after, lineOfRune := differ.DiffLinesToRunes(b.Before, b.After)
		encodedDiff := differ.DiffMainRunes(before, after, false)
		for _, part := range differ.DiffCharsToLines(encodedDiff, lineOfRune) {
			for line := range strings.Lines(part.Text) {
				line = phrase.OneLine(strings.TrimSuffix(line, "\n"))
				out = append(out, signs[part.Type]+runewidth.Truncate(line, maxDiffLine, " … (cut for length)"))
			}
		}
	}
	return out
}

// outsideWords returns a line that counts the differences and errors outside the scope of a plan, or "" if
// there are none.
func outsideWords(p *plans.Plan, o layout.Options) string {
	found := NonEmpty(CountIfAny("%s", p.Outside.Drifted, "difference"), CountIfAny("%s", p.Outside.Errors, "error"))
	if len(found) == 0 {
		return ""
	}
	command := o.Complete(diag.Remedy{Command: phrase.DriftCommand}).Command
	return "Outside the scope of this plan, and left alone: " + strings.Join(found, " and ") +
		". For details: " + command.String()
}

// writeReview writes the blocks and the settings that a pull request changes. It writes nothing for other
// plans.
func writeReview(t *layout.Writer, p *plans.Plan) {
	if blocks := changedBlocks(p); len(blocks) > 0 {
		t.Line("%s", t.Paint(layout.Bold, "This merge changes ballast's own settings:"))
		t.Blank()
		styleOfSign := map[byte]layout.Style{'+': layout.Green, '-': layout.Red, ' ': layout.Plain}
		for _, line := range blockDiff(blocks) {
			t.Line("  %s", t.Paint(styleOfSign[line[0]], line))
		}
		t.Blank()
	}
	writeReviewedKeys(t, p)
}

// planTitle sums up a plan. It names the risks first, then the causes, and then the cost, as in "fills a disk, drain
// broker 12, 1.5 TB, about 3h35m". Only if the plan has none of these does the title count the keys that a pull
// request edits.
func planTitle(p *plans.Plan) string {
	parts := riskWords(p)
	if blocks := changedBlocks(p); len(blocks) > 0 {
		parts = append(parts, blockWords(blocks))
	}
	parts = append(parts, causeWords(p)...)
	if p.Estimate.Bytes > 0 {
		parts = append(parts, phrase.Bytes(p.Estimate.Bytes), "about "+formatSeconds(p.Estimate.Seconds))
	}
	if len(parts) > 0 {
		return strings.Join(parts, ", ")
	}
	if keys := p.ReviewedKeys(); len(keys) > 0 {
		return keyWords(keys)
	}
	return "no changes"
}

// riskWords returns the errors, dangers and warnings that a title must name, such as "deletes data".
func riskWords(p *plans.Plan) []string {
	var parts []string
	keys := p.ReviewedKeys()
	if p.Errored {
		parts = append(parts, "has errors")
	}
	planDeletesData := slices.ContainsFunc(p.Changes, deletesData) || valuesLoseData(p)
	mergeDeletesData := slices.ContainsFunc(keys, func(k plans.KeyChange) bool { return k.Loss != "" })
	if planDeletesData || mergeDeletesData {
		parts = append(parts, "deletes data")
	}
	if reducesAccess(p) || slices.ContainsFunc(keys, func(k plans.KeyChange) bool { return k.Revokes() }) {
		parts = append(parts, "revokes access")
	}
	if conflicts := lists.Filter(keys, func(k plans.KeyChange) bool { return k.Conflict != "" }); len(conflicts) > 0 {
		parts = append(parts, "has "+phrase.Count(len(conflicts), "likely conflict"))
	}
	fillsDisk := func(b plans.Broker) bool { return b.BytesIn > 0 && valueOr(b.Peak.DiskPercent, 0) >= 100 }
	if slices.ContainsFunc(p.Brokers, fillsDisk) {
		parts = append(parts, "fills a disk")
	}
	if p.LeavesLostReplicas() {
		parts = append(parts, "leaves replicas unrepaired")
	}
	return append(parts, reviewWarningWords(p)...)
}

// keyWords counts what a pull request edits, such as "declare 3 topics, change 1 setting".
func keyWords(keys []plans.KeyChange) string {
	var declared, absent, removed, settings int
	for _, k := range keys {
		if k.Field != plans.FieldExists {
			settings++
			continue
		}
		// The key says whether a topic exists. For such a key, After is the declared value without any rewording.
		switch k.After {
		case plans.Present: // The new files have a topic block.
			declared++
		case plans.Absent: // The new files have an absent_topic block.
			absent++
		default: // The new files have neither block.
			removed++
		}
	}
	return strings.Join(NonEmpty(
		CountIfAny("declare %s", declared, "topic"),
		CountIfAny("declare %s absent", absent, "topic"),
		CountIfAny("stop declaring %s", removed, "topic"),
		CountIfAny("change %s", settings, "setting"),
	), ", ")
}

// reviewWarningWords returns the warnings that belong in a title. Without them, a pull request that causes one
// of these warnings but changes nothing in the cluster could get the title "no changes".
func reviewWarningWords(p *plans.Plan) (words []string) {
	for _, d := range p.Diagnostics {
		switch d.Code {
		case "stops_merges":
			words = append(words, "stops later merges")
		case "file_not_read":
			words = append(words, "has a file that is not read")
		case "unused_edit":
			words = append(words, "has an edit without effect")
		}
	}
	return lists.SortedUnique(words)
}

// causeWords describes the declarations that cause a plan's changes, such as "drain broker 4" and "create 3
// topics".
func causeWords(p *plans.Plan) []string {
	work := p.Work()
	drains := p.Drains()
	var ungrouped []string // These describe blocks that exist only once, so there is nothing to count.
	var causes []cause
	for _, address := range slices.Sorted(maps.Keys(work)) {
		blockType, label, _ := strings.Cut(string(address), ".") // For example, "broker.4" gives "broker" and "4".
		grantee, isAccess := address.Grantee()
		topicChange := work[address].Change // It is set only if the address is a topic that causes its own change.
		switch {
		case address == plans.BalanceAddress:
			ungrouped = append(ungrouped, "balance the cluster")
		case label == "": // An example is broker_defaults.
			ungrouped = append(ungrouped, "change "+blockType)
		case topicChange != nil:
			causes = append(causes, cause{verb: verbOfTopicAction[topicChange.Action], noun: blockType, name: label})
		case isDead(p, address):
			causes = append(causes, cause{verb: "replace", noun: "dead broker", name: label})
		case slices.Contains(drains, address):
			causes = append(causes, cause{verb: "drain", noun: blockType, name: label})
		case isAccess:
			c := cause{verb: "change the access of", noun: "principal", name: grantee.Principal}
			if !slices.Contains(causes, c) { // Several addresses can have the same principal, which counts once.
				causes = append(causes, c)
			}
		default:
			causes = append(causes, cause{verb: "change", noun: blockType, name: label})
		}
	}
	for _, d := range p.Diagnostics {
		if d.Code == "no_longer_declared" && d.Topic != "" {
			causes = append(causes, cause{verb: "stop managing", noun: "topic", name: d.Topic})
		}
	}
	return append(groupCauses(causes, p.Summary.TopicsUpdate), ungrouped...)
}

// cause is a declaration that causes changes, in words such as "drain", "broker" and "4".
type cause struct{ verb, noun, name string }

// verbOfTopicAction has the verb with which a title describes each action on a topic.
var verbOfTopicAction = map[plans.Action]string{plans.Create: "create", plans.Update: "change", plans.Delete: "delete"}

// groupCauses describes the causes with the same verb and noun together. topicsInSummary is the number of changed
// topics that the plan's summary shows.
func groupCauses(causes []cause, topicsInSummary int) (groups []string) {
	for _, alike := range lists.GroupBy(causes, func(c cause) string { return c.verb + c.noun }) {
		first := alike[0]
		var objects string
		switch {
		case len(alike) == 1:
			objects = first.noun + " " + shorten(first.name, 40)
		case countContradictsSummary(alike, topicsInSummary):
			objects = "topics such as " + shorten(first.name, 40)
		default:
			objects = phrase.Count(len(alike), first.noun)
		}
		groups = append(groups, first.verb+" "+objects)
	}
	return groups
}

// countContradictsSummary reports whether counting a group of causes would give fewer changed topics than the plan's
// summary shows. For example, 2 topic blocks are edited, and a drain moves 5 other topics. The summary then shows 7
// changed topics, so the title must not say "change 2 topics".
func countContradictsSummary(alike []cause, topicsInSummary int) bool {
	changesTopics := alike[0].verb == verbOfTopicAction[plans.Update] && alike[0].noun == "topic"
	return changesTopics && len(alike) < topicsInSummary
}

// isDead reports whether an address is that of a dead broker whose replicas the plan rebuilds.
func isDead(p *plans.Plan, address plans.Address) bool {
	id, isBroker := address.Broker()
	return isBroker && slices.ContainsFunc(p.Brokers, func(b plans.Broker) bool { return b.ID == id && b.Dead })
}
