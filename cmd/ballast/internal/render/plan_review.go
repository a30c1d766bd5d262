package render

import (
	"strings"

	"github.com/sergi/go-diff/diffmatchpatch"

	"ballast/cmd/ballast/internal/render/layout"
	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/phrase"
	"ballast/planner/plans"
)

// This file shows the changes of the blocks that control how ballast works, and what is outside of a plan's scope.

const ownSettingsTitle = "This merge changes ballast's own settings:"

// changedBlocks returns the changes that a pull request makes to the blocks that control how ballast works, such as
// cluster and policy.
func changedBlocks(p *plans.Plan) []config.BlockChange {
	if p.Review == nil {
		return nil
	}
	return p.Review.Blocks
}

// describeBlocks describes changes of blocks, such as `changes the apply block, removes policy "naming"`.
func describeBlocks(blocks []config.BlockChange) string {
	if len(blocks) > 2 {
		return "changes ballast's own settings"
	}
	var words []string
	for _, b := range blocks {
		verb := "changes "
		switch {
		case b.Before == "":
			verb = "adds "
		case b.After == "":
			verb = "removes "
		}
		name := shorten(b.Block, 40)
		if hasLabel := b.Block != b.Type; !hasLabel {
			name = "the " + name + " block"
		}
		words = append(words, verb+name)
	}
	return phrase.List("%s", words)
}

// blockDiff returns the lines of changed blocks. Each begins with "+", "-" or a space. A width of 0 does not wrap.
func blockDiff(blocks []config.BlockChange, width int) []string {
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
				out = append(out, wrapDiffLine(signs[part.Type], strings.TrimSuffix(line, "\n"), width)...)
			}
		}
	}
	return out
}

// describeOutsideScope returns a line that counts the differences and errors outside the scope of a plan, or "" if
// there are none.
func describeOutsideScope(p *plans.Plan, o layout.Options) string {
	outside := p.OutsideScope
	found := NonEmpty(CountIfAny("%s", outside.Drifted, "difference"), CountIfAny("%s", outside.Errors, "error"))
	if len(found) == 0 {
		return ""
	}
	command := o.Complete(diag.Remedy{Command: phrase.DriftCommand}).Command
	return "Outside the scope of this plan, and left alone: " + strings.Join(found, " and ") +
		". For details: " + command.String()
}
