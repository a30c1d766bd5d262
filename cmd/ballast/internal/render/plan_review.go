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

// changedBlocks returns the blocks that a pull request changes, such as cluster and policy.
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

// planTitle sums up the causes of a plan and their cost, such as "drain broker 12, 1.5 TB, about 3h35m".
func planTitle(p *plans.Plan) string {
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
	if revokesAccess(p) || slices.ContainsFunc(keys, func(k plans.KeyChange) bool { return k.Revokes() }) {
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
	parts = append(parts, reviewWarningWords(p)...)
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
	if len(keys) > 0 {
		return keyWords(keys)
	}
	return "no changes"
}

// keyWords counts what a pull request edits, such as "declare 3 topics, change 1 setting".
func keyWords(keys []plans.KeyChange) string {
	var declared, absent, removed, settings int
	for _, k := range keys {
		switch {
		case k.Field != plans.FieldExists:
			settings++
		case k.After == plans.Present:
			declared++
		case k.After == plans.Absent:
			absent++
		default:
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
	topicVerbs := map[plans.Action]string{plans.Create: "create", plans.Update: "change", plans.Delete: "delete"}
	work := p.Work()
	drains := p.Drains()
	var ungrouped []string // These describe blocks that exist only once, so there is nothing to count.
	var causes []cause
	for _, address := range slices.Sorted(maps.Keys(work)) {
		noun, name, _ := strings.Cut(string(address), ".") // For example, "broker.4" gives "broker" and "4".
		grantee, isAccess := address.Grantee()
		topicChange := work[address].Change
		switch {
		case address == plans.BalanceAddress:
			ungrouped = append(ungrouped, "balance the cluster")
		case name == "": // This is a block without a label, such as broker_defaults.
			ungrouped = append(ungrouped, "change "+noun)
		case topicChange != nil:
			causes = append(causes, cause{verb: topicVerbs[topicChange.Action], noun: noun, name: name})
		case isDead(p, address):
			causes = append(causes, cause{verb: "replace", noun: "dead broker", name: name})
		case slices.Contains(drains, address):
			causes = append(causes, cause{verb: "drain", noun: noun, name: name})
		case isAccess:
			c := cause{verb: "change the access of", noun: "principal", name: grantee.Principal}
			if !slices.Contains(causes, c) { // Several addresses can have the same principal, which counts once.
				causes = append(causes, c)
			}
		default:
			causes = append(causes, cause{verb: "change", noun: noun, name: name})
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

// groupCauses describes the causes with the same verb and noun together. changedTopics is the number of topics that
// the whole plan changes.
func groupCauses(causes []cause, changedTopics int) (groups []string) {
	for _, alike := range lists.GroupBy(causes, func(c cause) string { return c.verb + c.noun }) {
		first := alike[0]
		changesTopics := first.verb == "change" && first.noun == "topic"
		objects := phrase.Count(len(alike), first.noun)
		if len(alike) == 1 {
			objects = first.noun + " " + shorten(first.name, 40)
		} else if changesTopics && len(alike) < changedTopics {
			// Leave out the count. If 2 topics are edited and a drain moves 5 others, the plan's summary counts 7
			// changed topics. "change 2 topics" would seem to contradict the summary.
			objects = "topics such as " + shorten(first.name, 40)
		}
		groups = append(groups, first.verb+" "+objects)
	}
	return groups
}

// isDead reports whether an address is that of a dead broker whose replicas the plan rebuilds.
func isDead(p *plans.Plan, address plans.Address) bool {
	id, isBroker := address.Broker()
	return isBroker && slices.ContainsFunc(p.Brokers, func(b plans.Broker) bool { return b.ID == id && b.Dead })
}
