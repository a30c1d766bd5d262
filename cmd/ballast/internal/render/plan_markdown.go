package render

import (
	"bytes"
	"cmp"
	"io"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/dustin/go-humanize"

	"ballast/cmd/ballast/internal/render/layout"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/planner/plans"
)

// A pull request comment has a head, which is always visible, followed by collapsed details. These limits keep the
// head short.
const (
	// markdownNotices is the maximum number of errors and warnings in the head.
	markdownNotices = 12
	// markdownGroups is the maximum number of entries in each of the head's lists of topics, ACLs or values.
	markdownGroups = 12
	// maxMessageLength is counted in characters.
	maxMessageLength = 400

	// markdownDiffBytes limits the diff of changed blocks.
	markdownDiffBytes = 20_000
	// markdownHeadBytes limits the head. Once the comment is this long, its lists get no more entries.
	markdownHeadBytes = 25_000
	// markdownNoticeBytes is extra space for errors and warnings, so that the lists cannot crowd them out.
	markdownNoticeBytes = 15_000
)

// toSeeWholePlan ends a part of the comment that was cut.
const toSeeWholePlan = "The whole plan: ballast show PLAN_FILE"

// Markdown writes a plan as a comment for a pull request. The first line is the same for all plans of a
// cluster, so that CI can find and replace its previous comment. Only the last line, which has the age of the
// cluster's state, depends on the argument now.
func Markdown(w io.Writer, p *plans.Plan, now time.Time) error {
	var b markdown
	// The marker includes the cluster's name, because two cluster blocks can have the same cluster id.
	b.line("<!-- ballast-plan %s -->", truncateMessage(p.Cluster.ID+" "+p.Cluster.Name))
	b.line("### %s: %s\n", truncateMessage(cmp.Or(p.Cluster.Name, p.Cluster.ID, "ballast")), truncateMessage(planTitle(p)))
	b.reviewedBlocks(p)

	// For `plan -base`, writeReviewedKeys lists the declared values that the pull request changes. It returns the ACLs
	// that it has listed, so that they are not shown twice. For any other plan, it writes nothing.
	listed := b.writeReviewedKeys(p)
	revocations, grants := accessLists(p)
	revocations = withoutListed(revocations, listed.revocations)
	grants = withoutListed(grants, listed.grants)
	b.access("Revokes from", revocations)
	b.access("Grants to", grants)
	if !keysExplainPlan(p) {
		b.values(p)
		b.changeTable(p)
	}
	if words := gainWords(p); words != "" {
		// The words contain no untrusted names, so only "~" needs escaping. It marks an estimate, but Markdown strikes
		// out the text between two tildes.
		b.line("**Brokers:** %s\n", layout.Raw(strings.ReplaceAll(words, "~", `\~`)))
	}
	b.notices(diag.Group(allNotices(p)))
	// The summary counts the replica copies and other work only if there is no list of keys that already counts them.
	summaryCountsWork := p.Review == nil
	b.line("%s.\n", truncateMessage(summary(p, summaryCountsWork)))
	if words := outsideWords(p, layout.Options{}); words != "" {
		b.line("%s\n", words)
	}

	b.WriteString("<details><summary>Details</summary>\n\n")
	footer := originLine(p) + "\n</details>\n\n" + ageLine(p.Cluster.TakenAt, now)
	if !p.Empty() || b.hasOmittedNotices {
		bytesLeft := layout.MarkdownLimit - b.Len() - len(footer)
		if err := b.details(p, grants, bytesLeft); err != nil {
			return err
		}
	}
	_, err := io.WriteString(w, b.String()+footer)
	return err
}

// details writes the text form of a plan as a code block, cut to fit into maxBytes. It shows only the given grants.
func (b *markdown) details(p *plans.Plan, grants []accessList, maxBytes int) error {
	// Leave out the parts of the plan that the comment already has.
	rest := *p
	rest.Review = nil
	rest.Outside = plans.Outside{}
	var text bytes.Buffer
	if err := textWithGrants(&text, &rest, grants, layout.Options{Width: 120}); err != nil {
		return err
	}
	const margin = 100 // These bytes are for the word "text" and the line breaks around the code block.
	b.WriteString(layout.Fenced("text", text.String(), maxBytes-margin, toSeeWholePlan) + "\n")
	return nil
}

// originLine identifies the program, the plan, the files and the cluster, as far as they could be read.
func originLine(p *plans.Plan) string {
	escaped := func(format string, args ...any) string {
		return layout.FormatEscaped(layout.EscapeMarkdown, format, args)
	}
	text := escaped("%s", p.Tool)
	if p.Config.Digest != "" {
		files := truncateMessage(layout.Options{}.List(p.Config.Files))
		text += escaped(", plan %s, configuration %s of %s", layout.Code(p.Digest), layout.Code(p.Config.Digest), files)
	}
	if p.Cluster.TakenAt != "" {
		text += escaped(", cluster %s as of %s", truncateMessage(p.Cluster.ID), timestamp(p.Cluster.TakenAt))
	}
	return "<sub>" + text + "</sub>\n"
}

// markdown builds the text of a pull request comment.
type markdown struct {
	strings.Builder
	// hasOmittedNotices is true if the head had no room for some notices. Even an empty plan then gets details.
	hasOmittedNotices bool
}

// line writes a line, and escapes its arguments.
func (b *markdown) line(format string, args ...any) {
	b.WriteString(layout.FormatEscaped(layout.EscapeMarkdown, format+"\n", args))
}

// reviewedBlocks writes the blocks that a pull request changes.
func (b *markdown) reviewedBlocks(p *plans.Plan) {
	if blocks := changedBlocks(p); len(blocks) > 0 {
		b.line("**This merge changes ballast's own settings:**\n")
		diff := strings.Join(blockDiff(blocks), "\n")
		b.WriteString(layout.Fenced("diff", diff, markdownDiffBytes, toSeeWholePlan) + "\n")
	}
}

// notices writes the errors and warnings that fit into the head, and counts the rest.
func (b *markdown) notices(list []diag.Similar) {
	for i, d := range list {
		if i == markdownNotices || b.Len() > markdownHeadBytes+markdownNoticeBytes {
			b.line("- **%s in the details**", moreNotices(list[i:]))
			b.hasOmittedNotices = true
			break
		}
		title := d.Summary + sourceSuffix(d.File, d.Line) + codeSuffix(d.Diagnostic)
		maxLength := maxMessageLength * len(d.Codes()) // A combined notice has one message per code.
		text := truncateTo(maxLength, title+". "+d.FullDetail())
		if len(d.Others) > 0 {
			text += "\n" + truncateMessage(othersSentence(d))
		}
		// Keep the line breaks, because a remedy ends with text for the user to copy.
		lines := lists.Map(strings.Split(text, "\n"), layout.EscapeMarkdown)
		b.line("- **%s:** %s", noticeLabel(d.Diagnostic), layout.Raw(strings.Join(lines, "<br>")))
	}
	if len(list) > 0 {
		b.line("")
	}
}

// moreNotices counts the notices that the head has no room for: "2 more errors and 1 more warning".
func moreNotices(omitted []diag.Similar) string {
	errors := len(lists.Filter(omitted, func(d diag.Similar) bool { return d.Severity == diag.SeverityError }))
	warnings := len(omitted) - errors
	counts := NonEmpty(CountIfAny("%s", errors, "more error"), CountIfAny("%s", warnings, "more warning"))
	return strings.Join(counts, " and ")
}

// changeTable writes a table with a row for each group of similar changes to topics.
func (b *markdown) changeTable(p *plans.Plan) {
	groups := groupChanges(sortedChanges(withoutReorderings(p.Changes)))
	if len(groups) == 0 {
		return
	}
	verbs := map[plans.Action]layout.Raw{plans.Create: "create", plans.Update: "change", plans.Delete: "**delete**"}
	b.line("| | topics | change |\n|---|---|---|")
	for i, g := range groups {
		if i == markdownGroups || b.Len() > markdownHeadBytes {
			b.line("|  | %s | in the details |", moreTopics(slices.Concat(groups[i:]...)))
			break
		}
		const maxNameWidth = 100
		asCode := func(name string) string { return string(layout.Code(shorten(name, maxNameWidth))) }
		names := namesWithSizes(g, asCode)
		topics := layout.Raw(layout.Options{}.List(names))
		b.line("| %s | %s | %s |", verbs[g[0].Action], topics, truncateMessage(changeWords(g...)))
	}
	if n := onlyReorderedTopics(p); n > 0 {
		b.line("| change | %s | only the order of followers |", more(n, "topic"))
	}
	b.line("")
}

// truncateMessage is truncateTo with the usual limit. It is also used for names and ids, which can have any length.
func truncateMessage(message string) string { return truncateTo(maxMessageLength, message) }

// truncateTo cuts a message to a length, and removes its final period. The length counts characters, not columns,
// so that a message full of zero-width characters is cut, too.
func truncateTo(length int, message string) string {
	text := []rune(strings.TrimSuffix(strings.TrimSpace(message), "."))
	if len(text) > length {
		const ellipsis = " …"
		return string(text[:length-utf8.RuneCountInString(ellipsis)]) + ellipsis
	}
	return string(text)
}

// agePrefix is the prefix of the line that shows how long ago the cluster was read. Leave out this line to compare
// two comments.
const agePrefix = "<sub>Age of the cluster data in this plan: "

func ageLine(takenAt string, now time.Time) string {
	taken, err := time.Parse(time.RFC3339Nano, takenAt)
	if err != nil || taken.IsZero() {
		return ""
	}
	if now.Sub(taken).Abs() < time.Minute {
		return agePrefix + "less than a minute</sub>\n"
	}
	return agePrefix + strings.TrimSpace(humanize.RelTime(taken, now, "", "ahead of this machine's clock")) + "</sub>\n"
}
