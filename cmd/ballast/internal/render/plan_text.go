package render

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"ballast/config/diag"
	"ballast/internal/phrase"
	"ballast/plans"
	"ballast/state"
)

// How much of a long plan is shown, unless Options.Full is set.
const (
	foldTopics     = 25 // topics in detail
	foldSimilar    = 3  // topics in detail that change alike, if there are more than foldTopics
	foldKinds      = 50 // kinds of change of further topics
	foldNames      = 10 // names in a sentence or a cell
	foldPartitions = 12 // partitions of a topic
	foldBrokers    = 20
	foldItems      = 10 // lines of other lists
)

// Text writes a plan for a terminal: what deletes data, warnings, changes to
// existing topics, new topics, brokers, cost, and the summary.
func Text(w io.Writer, p *plans.Plan, o Options) error {
	return write(w, o, func(t *text) {
		t.review(p)
		list := p.Changes
		if !o.Full {
			list = withoutReorderings(list)
		}
		list = sortedChanges(list)
		destructive := 0 // these come first
		for destructive < len(list) && deletesData(list[destructive]) {
			destructive++
		}
		if !o.Quiet && !p.Empty() {
			t.line("Plan for cluster %s as of %s", clusterWords(p.Cluster), timestamp(p.Cluster.TakenAt))
			t.blank()
		}
		t.revocations(p)
		if destructive > 0 {
			t.line("%s", t.paint(boldRed, "This plan deletes data:"))
			t.blank()
		}
		for _, c := range list[:destructive] {
			t.change(c, false)
		}
		t.planNotices(p)
		if !o.Quiet {
			t.grants(p)
			t.changes(list[destructive:])
			t.inFlight(p.InFlight)
			t.brokers(p)
			t.tables(planLogDirs(p))
			t.facts(facts(p))
		}
		if words := outsideWords(p); words != "" {
			t.advice("", words)
		}
		style := bold
		if p.Errored {
			style = red
		}
		t.line("%s", t.paint(style, Summary(p)))
	})
}

// planNotices writes the errors and warnings. A loss of data is shown with its change instead.
func (t *text) planNotices(p *plans.Plan) {
	list := allNotices(p)
	if !t.Full {
		list = MergeSimilar(list)
	}
	for _, d := range list {
		printedByCaller := t.ErrorsElsewhere && d.Severity == diag.SeverityError
		if !isLossCode(d.Code) && !printedByCaller {
			t.notice(d)
		}
	}
}

// changes writes changes in detail until there are too many, and then one entry for each
// kind. New topics are the first to be folded: they put nothing at risk.
func (t *text) changes(list []plans.Change) {
	var rest []plans.Change
	alike := map[string]int{}
	shown := 0
	folds := len(list) > foldTopics
	for _, c := range list {
		kind := kindOf(c)
		alike[kind]++
		isExample := alike[kind] <= foldSimilar && shown < foldTopics
		isLargest := shown < largestTopics && copiedBytes(c.Assignments) > 0
		if t.Full || (c.Action == plans.Update && (!folds || isExample || isLargest)) {
			shown++
			t.change(c, folds)
		} else {
			rest = append(rest, c)
		}
	}
	groups := groupBy(rest, kindOf)
	for i, g := range groups {
		if i == foldKinds {
			t.line("  … %s; -full shows all", moreTopics(slices.Concat(groups[i:]...)))
			t.blank()
			return
		}
		t.heading("", g...)
		t.wrapped("      ", changeWords(g...))
		if len(g) > 1 {
			t.wrapped("      ", t.list(namesWithSizes(g, func(name string) string { return name })))
		}
		t.blank()
	}
}

// heading says what happens to a topic, or to several that change alike.
func (t *text) heading(place string, alike ...plans.Change) {
	s := symbols[alike[0].Action]
	topics := "topic " + strconv.Quote(alike[0].Topic)
	if len(alike) > 1 {
		topics = phrase.Count(len(alike), "topic")
	}
	t.line("  %s %s %s%s", t.paint(s.colour, s.sign), t.paint(bold, topics), s.verb, t.paint(dim, place))
}

// change writes all that changes of a topic. In a large plan, that includes the sum of its copies.
func (t *text) change(c plans.Change, isLargePlan bool) {
	place := ""
	if c.Source != nil {
		place = sourceSuffix(c.Source.File, c.Source.Line)
	}
	t.heading(place, c)
	for _, r := range c.Risks {
		if isLossCode(r.Code) {
			first, rest, _ := strings.Cut(r.Message, ". ")
			t.painted(boldRed, "      ", "      ", strings.TrimSpace(strings.TrimSuffix(first, ".")+". No way back. "+rest))
		}
	}
	if c.Action == plans.Delete {
		t.wrapped("      ", changeWords(c))
		t.blank()
		return
	}
	values := newTable(left(""), left(""))
	for _, s := range settings(c) {
		values.add(s[0], s[1])
	}
	t.table("      ", values)
	if bytes := copiedBytes(c.Assignments); bytes > 0 && len(c.Assignments) > 1 && (isLargePlan || len(c.Assignments) > foldPartitions) {
		t.line("      copies %s in all", phrase.Bytes(bytes))
	}
	t.assignments(c)
	t.blank()
}

func (t *text) assignments(c plans.Change) {
	n := t.shownCount(len(c.Assignments), foldPartitions)
	shown := highest(c.Assignments, n, func(a plans.Assignment) float64 { return float64(valueOr(a.Bytes, 0)) })
	before := make([]raw, n)
	longest := 0
	for i, a := range shown {
		before[i] = t.replicas(a.Before, a.After, "-", red)
		longest = max(longest, width(string(before[i])))
	}
	rows := newTable(right(""), left(""), left(""))
	for i, a := range shown {
		lists := "new " + t.replicas(a.After, nil, "", plain)
		if len(a.Before) > 0 {
			padding := strings.Repeat(" ", longest-width(string(before[i])))
			lists = before[i] + raw(padding) + " -> " + t.replicas(a.After, a.Before, "+", green)
		}
		rows.add(a.Partition, lists, t.paint(dim, assignmentWords(c, a)))
	}
	t.table("      ", rows)
	if rest := len(c.Assignments) - n; rest > 0 {
		t.line("      … %s%s; -full shows all", more(rest, "partition"), sizeSuffix(copiedBytes(c.Assignments)-copiedBytes(shown)))
	}
}

// replicas writes a list with a sign before each broker that the other lacks.
func (t *text) replicas(list, other []state.BrokerID, sign string, colour style) raw {
	parts := make([]string, len(list))
	for i, id := range list {
		parts[i] = strconv.Itoa(int(id))
		if !slices.Contains(other, id) && len(other) > 0 {
			parts[i] = string(t.paint(colour, sign+parts[i]))
		}
	}
	return raw("[" + strings.Join(parts, " ") + "]")
}

func (t *text) inFlight(moves []plans.InFlight) {
	if len(moves) == 0 {
		return
	}
	t.line("Moves already in progress:")
	n := t.shownCount(len(moves), foldItems)
	for _, m := range moves[:n] {
		t.line("  %s: %s (started by %s)", partitionName(m.Topic, m.Partition), moveChange(m.Adding, m.Removing), Initiator(m.Ours))
	}
	t.folded("  ", len(moves)-n, "move")
	t.blank()
}

func (t *text) facts(list []fact) {
	for _, f := range list {
		t.wrapped(fmt.Sprintf("%-10s", f.Label+":"), f.Text)
	}
	if len(list) > 0 {
		t.blank()
	}
}
