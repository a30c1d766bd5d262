package render

import (
	"cmp"
	"io"
	"slices"

	"ballast/config/diag"
	"ballast/internal/phrase"
	"ballast/planner/plans"
)

// HTML writes a plan as one web page.
func HTML(w io.Writer, p *plans.Plan) error {
	const isFull = true // A page has room for all facts.
	v := page{
		Verdict: heading(p),
		Summary: summary(p, includingWork),
		Cluster: cmp.Or(p.Cluster.Name, p.Cluster.ID, "no cluster"),
		Taken:   timestamp(p.Cluster.TakenAt),
		Footer:  p.Tool + ", plan " + p.Digest + ", cluster " + quoteIfNeeded(p.Cluster.ID),
		Facts:   costFacts(p, isFull),
		Notices: notices(p),
		Access:  accessTable(p),
	}
	if p.Review != nil { // The summary of a review is its verdict.
		v.Summary = "Plan: " + Changes(p) + sideEffects(p)
	}
	v.Tone = verdictTone(p, v.Notices)
	v.Tables = slices.Concat(reviewTable(p), valueTable(p), planLogDirs(p), planSiteTable(p))
	if p.MovesReplicasOrLeaders() {
		v.Brokers = brokerTable(p.Brokers)
		v.BrokersNote = usageNote(planUsages(p.Brokers))
	}
	return v.write(w, planData(p))
}

// verdictTone returns the CSS class that colours the verdict of a plan, or "" for none. The plan's notices must be
// sorted with the most severe first. A loss of access or data decides the colour, unless the plan has failed.
func verdictTone(p *plans.Plan, sortedNotices []diag.Diagnostic) string {
	losesAccessOrData := reducesAccess(p) || valuesLoseData(p)
	switch {
	case losesAccessOrData && !p.Errored:
		return "loss"
	case len(sortedNotices) > 0:
		return severityClass(sortedNotices[0])
	}
	return ""
}

// planData returns the brokers, topics and partitions that a plan's page shows.
func planData(p *plans.Plan) *pageData {
	list := make([]pageBroker, len(p.Brokers))
	for i, b := range p.Brokers {
		list[i] = pageBroker{
			ID:     b.ID,
			Rack:   b.Rack,
			Site:   b.Site,
			Before: loadOf(b.Before),
			Peak:   loadOf(b.Peak),
			After:  loadOf(b.After),
			Usage:  usageOf(b.Before.Usage, b.After.Usage),
		}
	}
	d := newPageData(list)
	byTopic := noticesByTopic(p)
	for _, c := range sortedChanges(withoutReorderings(p.Changes)) {
		t := pageTopic{
			Name:   phrase.OneLine(c.Topic),
			Action: c.Action,
			Words:  changeWords(c),
			Loss:   deletesData(c),
			Values: changedSettings(c),
		}
		for _, n := range byTopic[c.Topic] {
			t.Notices = append(t.Notices, topicNotice{Loss: n.Kind() == diag.Loss, Text: n.Message()})
		}
		if c.Action != plans.Delete {
			for _, a := range c.Assignments {
				d.addAssignment(a)
				wordsIndex := d.intern(assignmentWords(c, a))
				partition := pagePartition{id: a.Partition, before: a.Before, after: a.After, words: wordsIndex}
				t.Partitions = append(t.Partitions, partition)
			}
		}
		d.Topics = append(d.Topics, t)
	}
	return d
}
