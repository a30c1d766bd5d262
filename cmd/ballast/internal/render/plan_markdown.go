package render

import (
	"bytes"
	"cmp"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"ballast/cmd/ballast/internal/render/layout"
	"ballast/config/diag"
	"ballast/plans"
)

// How much a comment has before its details, which is about one screen.
const (
	markdownNotices  = 12
	markdownGroups   = 12
	maxMessageLength = 400 // characters of a message

	markdownDiffBytes = 20_000 // the limit for the diff of changed blocks
	markdownHeadBytes = 40_000 // after which no warning or row is added
)

// Markdown writes a plan as a comment for a pull request. Its first line is the
// same for all plans of a cluster, so that a new comment can replace the last.
// Its last line has the age of the cluster's state; all others are equal for
// equal plans.
func Markdown(w io.Writer, p *plans.Plan, now time.Time) error {
	var b markdown
	b.line("<!-- ballast-plan %s -->", truncateMessage(p.Cluster.ID+" "+p.Cluster.Name)) // two labels can share an id
	b.line("### %s: %s\n", truncateMessage(cmp.Or(p.Cluster.Name, p.Cluster.ID, "ballast")), truncateMessage(planTitle(p)))
	b.review(p)
	if p.Cluster.TakenAt == "" { // the cluster was not read
		b.line("%s.\n", truncateMessage(Summary(p)))
	} else {
		b.line("%s. Cluster %s as of %s.\n",
			truncateMessage(Summary(p)), truncateMessage(clusterWords(p.Cluster)), Timestamp(p.Cluster.TakenAt))
	}
	revocations, grants := accessLists(p)
	grants = b.withoutShownGrants(grants)
	b.access("Revokes from", revocations)
	list := notices(p)
	b.notices(list)
	b.access("Grants to", grants)
	b.values(p)
	b.overview(groupChanges(sortedChanges(withoutReorderings(p.Changes))))
	if words := outsideWords(p); words != "" {
		b.line("%s\n", words)
	}
	foot := layout.FormatEscaped(layout.EscapeMarkdown, "<sub>%s, plan %s, configuration %s of %s</sub>\n", []any{
		p.Tool,
		layout.Code(p.Digest),
		layout.Code(p.Config.Digest),
		truncateMessage(layout.Options{}.List(p.Config.Files)),
	})
	foot += ageLine(p.Cluster.TakenAt, now)
	if !p.Empty() || b.folded {
		rest := *p // without what is shown above
		rest.Review = nil
		rest.Outside = plans.Outside{}
		var details bytes.Buffer
		if err := textWithGrants(&details, &rest, grants, layout.Options{Width: 120}); err != nil {
			return err
		}
		b.WriteString("<details><summary>Details</summary>\n\n")
		b.WriteString(layout.Fenced("text", details.String(), layout.MarkdownLimit-b.Len()-len(foot)-100))
		b.WriteString("\n</details>\n\n")
	}
	_, err := io.WriteString(w, b.String()+foot)
	return err
}

// markdown is a comment that is being written.
type markdown struct {
	strings.Builder
	folded bool // a warning is only in the details
}

// line writes a line, and escapes its arguments.
func (b *markdown) line(format string, args ...any) {
	b.WriteString(layout.FormatEscaped(layout.EscapeMarkdown, format+"\n", args))
}

// review writes what a pull request changes besides the cluster.
func (b *markdown) review(p *plans.Plan) {
	if blocks := changedBlocks(p); len(blocks) > 0 {
		b.line("**This changes how ballast works:**\n")
		b.WriteString(layout.Fenced("diff", strings.Join(blockDiff(blocks), "\n"), markdownDiffBytes) + "\n")
	}
	b.reviewedKeys(p)
}

func (b *markdown) notices(list []diag.Diagnostic) {
	for i, d := range list {
		if i == markdownNotices || b.Len() > markdownHeadBytes {
			b.line("- **%s**", More(len(list)-i, "warning")+" in the details")
			b.folded = true
			break
		}
		b.line("- **%s:** %s", noticeWord(d), truncateMessage(d.Summary+sourceSuffix(d.File, d.Line)+". "+d.Detail))
	}
	if len(list) > 0 {
		b.line("")
	}
}

// overview writes a table with a row for each kind of change.
func (b *markdown) overview(groups [][]plans.Change) {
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
		names := namesWithSizes(g, func(name string) string { return string(layout.Code(shorten(name, 100))) })
		b.line("| %s | %s | %s |", verbs[g[0].Action], layout.Raw(layout.Options{}.List(names)), truncateMessage(changeWords(g...)))
	}
	b.line("")
}

// truncateMessage returns the beginning of a message. It counts characters, not their width,
// which can be zero.
func truncateMessage(message string) string {
	text := []rune(strings.TrimSuffix(strings.TrimSpace(message), "."))
	if len(text) > maxMessageLength {
		return string(text[:maxMessageLength-2]) + " …"
	}
	return string(text)
}

// AgeLine begins the line of a comment that has the age of the cluster's state.
// Leave this line out to compare two comments.
const AgeLine = "<sub>Age of the state: "

func ageLine(takenAt string, now time.Time) string {
	taken, err := time.Parse(time.RFC3339Nano, takenAt)
	if err != nil || taken.IsZero() {
		return ""
	}
	return AgeLine + strings.TrimSpace(humanize.RelTime(taken, now, "", "ahead of this machine's clock")) + "</sub>\n"
}
