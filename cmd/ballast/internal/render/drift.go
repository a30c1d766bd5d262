package render

import (
	"io"
	"slices"
	"strconv"

	"github.com/dustin/go-humanize/english"

	"ballast/cmd/ballast/internal/drift"
	"ballast/internal/phrase"
	"ballast/state"
)

// Drift writes a drift report: lasting differences first, then temporary ones.
func Drift(w io.Writer, r *drift.Report, o Options) error {
	return write(w, o, func(t *text) {
		t.line("Cluster %s as of %s", clusterWords(r.Cluster), timestamp(r.Cluster.TakenAt))
		t.blank()
		t.briefNotices(r.Warnings)
		t.differences("Lasting differences", r.Durable, yellow)
		t.pending(r.Pending)
		for _, same := range groupBy(r.Leftovers, func(i drift.Item) drift.Kind { return i.Kind }) {
			t.differences(leftoverTitles[same[0].Kind], same, yellow)
		}
		t.differences("Temporary differences", drift.SumUp(r.Transient, t.shownCount(len(r.Transient), foldItems)), dim)
		t.undeclared(r.Undeclared)
		t.undeclaredPrincipals(r.Principals)
		t.paragraph(bold, driftSummary(r))
	})
}

func (t *text) differences(title string, items []drift.Item, colour style) {
	if len(items) == 0 {
		return
	}
	t.line("%s:", t.complete(title))
	n := t.shownCount(len(items), foldTopics)
	for _, item := range items[:n] {
		name := raw("")
		if item.Principal != "" {
			name = t.paint(colour, "principal "+strconv.Quote(item.Principal)+teamWords(item.Team)+": ")
		}
		if item.Topic != "" {
			name = t.paint(colour, "topic "+strconv.Quote(item.Topic)+teamWords(item.Team)+": ")
		}
		t.line("  %s%s", name, t.complete(item.Detail))
		if item.Fix != "" {
			t.advice("    ", "To finish: "+item.Fix)
		}
	}
	t.folded("  ", len(items)-n, "item")
	t.blank()
}

var leftoverTitles = map[drift.Kind]string{
	drift.Cordon:    "Leftover cordons (for a whole broker, declare drain = false)",
	drift.Throttle:  "Leftover throttles (to remove them, run `ballast throttle clear`)",
	drift.LowMinISR: "Undeclared topics with a low min ISR (declare them, or delete the config with kafka-configs)",
}

func (t *text) undeclared(topics []drift.UndeclaredTopic) {
	if len(topics) == 0 {
		return
	}
	t.line("Undeclared topics (import them, or add them to unmanaged.expected):")
	n := t.shownCount(len(topics), foldTopics)
	for _, u := range topics[:n] {
		t.line("  topic %s%s", strconv.Quote(u.Topic), teamWords(u.Team))
	}
	t.folded("  ", len(topics)-n, "topic")
	t.blank()
}

// undeclaredPrincipals writes those with the widest access first.
func (t *text) undeclaredPrincipals(list []drift.UndeclaredPrincipal) {
	if len(list) == 0 {
		return
	}
	t.line("Undeclared principals (import them, or revoke their ACLs with an empty block):")
	list = slices.Clone(list)
	for i := range list {
		list[i].ACLs = slices.SortedStableFunc(slices.Values(list[i].ACLs), widestFirst)
	}
	slices.SortStableFunc(list, func(a, b drift.UndeclaredPrincipal) int { return widestFirst(a.ACLs[0], b.ACLs[0]) })
	n := t.shownCount(len(list), foldTopics)
	for _, p := range list[:n] {
		acls := phrase.Fold(p.ACLs, t.shownCount(len(p.ACLs), foldSimilar), state.ACL.String)
		t.line("  principal %s%s: %s", strconv.Quote(p.Principal), teamWords(p.Team), acls)
	}
	t.folded("  ", len(list)-n, "principal")
	t.blank()
}

// widestFirst puts rules for the cluster or for all names before the others.
func widestFirst(a, b state.ACL) int {
	rank := func(acl state.ACL) int {
		if !acl.Deny && (acl.Kind == state.OnCluster || acl.Name == state.Wildcard) {
			return 0
		}
		return 1
	}
	return rank(a) - rank(b)
}

// teamWords returns " (team NAME)", or "" for no team.
func teamWords(team string) string {
	if team == "" {
		return ""
	}
	return " (team " + team + ")"
}

func (t *text) pending(keys []drift.Pending) {
	if len(keys) == 0 {
		return
	}
	t.line("%s:", t.complete("Merged, but pending (`ballast apply -changed` continues)"))
	n := t.shownCount(len(keys), foldTopics)
	for _, key := range keys[:n] {
		t.line("  %s, open for %s: %s", t.paint(yellow, key.Words()), Seconds(max(1, key.AgeSeconds)), oneLine(key.Reason))
	}
	t.folded("  ", len(keys)-n, "key")
	t.blank()
}

func driftSummary(r *drift.Report) string {
	teams := english.PluralWord(len(r.BrokenTeams), "team", "") + " " + phrase.List("%s", r.BrokenTeams)
	line := "No drift"
	if r.Failed() {
		line = "Drift is unknown"
	} else if r.Errored {
		line = "No drift found"
	}
	if r.Drifted {
		line = "Drift: " + phrase.Count(len(r.Durable), "lasting difference")
	}
	if n := len(r.Pending); n > 0 {
		line += ", " + phrase.Count(n, "pending change")
	}
	if n := len(r.Transient); n > 0 {
		line += ", " + phrase.Count(n, "temporary difference")
	}
	if n := len(r.Leftovers); n > 0 {
		line += ", " + phrase.Count(n, "leftover")
	}
	line += ". " + english.Plural(r.Unmanaged, "topic is", "topics are") + " not declared."
	names := groupBy(r.Principals, func(p drift.UndeclaredPrincipal) string { return p.Principal })
	if len(names) > 0 {
		line += " " + english.Plural(len(names), "principal has", "principals have") + " undeclared ACLs."
	}
	if r.Failed() {
		line += " The errors can hide differences."
	} else if r.Errored {
		line += " The errors of " + teams + " can hide differences."
	}
	return line
}
