package render

import (
	"cmp"
	"io"
	"slices"
	"strings"
	"time"

	"ballast/cmd/ballast/internal/render/layout"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/workflow/report/status"
)

// StatusHTML writes the state of a live cluster as one web page: its brokers now,
// and after the moves in progress.
func StatusHTML(w io.Writer, tool string, d *status.Report) error {
	v := page{
		Cluster:  cmp.Or(d.ClusterID, "no cluster"),
		Taken:    d.TakenAt.UTC().Format(time.RFC3339),
		Verdict:  "Healthy",
		Summary:  applyWords(d),
		Progress: d.Progress,
		Tiles:    statusFacts(d),
		Notices:  slices.Concat(d.Findings[:d.Causes], statusNotices(d, layout.Options{})),
		Heading:  "The cluster now",
		Brokers:  statusBrokerTable(d.Brokers),
		Tables:   slices.Concat(statusLogDirs(d, layout.Options{Full: true}), statusSiteTable(d), failoverTable(d.Failover), heavyPartitions(d)),
		Footer:   tool + ", cluster " + quoteIfNeeded(d.ClusterID),
	}
	if d.Pause != nil {
		v.Summary = strings.TrimSpace(pauseWords(d.Pause) + "\n" + v.Summary)
	}
	v.BrokersNote = usageNote(statusUsages(d.Brokers))
	if len(d.Moves) > 0 {
		v.Heading = "The cluster now, and after its moves"
	}
	if len(v.Notices) > 0 {
		v.Verdict = v.Notices[0].Summary
		v.Tone = severityClass(v.Notices[0])
	}
	if len(d.Throttles) > 0 {
		v.Tables = append(v.Tables, layout.TitledTable{Title: "Throttles", Table: throttleTable(layout.Options{}, d.Throttles)})
	}
	return v.write(w, statusData(d))
}

// statusData returns the data for the picture on a status page. Moves in progress are drawn like those of a
// plan.
func statusData(r *status.Report) *pageData {
	list := make([]pageBroker, len(r.Brokers))
	for i, b := range r.Brokers {
		load := figures{bytesAt: valueOr(b.Bytes, 0), replicasAt: int64(b.Replicas), leadersAt: int64(b.Leaders)}
		list[i] = pageBroker{ID: b.ID, Rack: b.Rack, Site: b.Site, Before: load, After: load, Peak: load, Usage: usageOf(b.Usage)}
		if !b.Alive {
			list[i].State = "down"
		}
	}
	after := ""
	if len(r.Moves) > 0 {
		after = "after"
	}
	d := newPageData("now", after, list)
	for _, moves := range lists.GroupBy(r.Moves, func(m status.Move) string { return m.Topic }) {
		t := pageTopic{Name: layout.OneLine(moves[0].Topic), Action: plans.Update}
		var copies []status.Copy
		for _, m := range moves {
			t.Partitions = append(t.Partitions, d.addMove(m))
			copies = append(copies, m.Copies...)
		}
		t.Words = copyWords("moves "+phrase.Count(len(moves), "partition"), copies)
		d.Topics = append(d.Topics, t)
	}
	return d
}

// addMove adds a move in progress to the data for the page's picture. The brokers' present load already
// includes the partial copies. So addMove subtracts them for the state before the move, and completes them
// for the state after it.
func (d *pageData) addMove(m status.Move) pagePartition {
	change := func(id state.BrokerID, measure int, before, after int64) {
		if b := d.brokers[id]; b != nil {
			b.Before[measure] += before
			b.After[measure] += after
		}
	}
	_, size, _ := progressOf(m.Copies)
	for _, c := range m.Copies {
		if c.Of != nil && c.Bytes != nil {
			change(c.Broker, bytesAt, -*c.Bytes, *c.Of-*c.Bytes)
		}
	}
	for _, b := range m.Adding {
		change(b, replicasAt, -1, 0)
	}
	for _, b := range m.Removing {
		change(b, replicasAt, 0, -1)
		change(b, bytesAt, 0, -size/int64(max(1, len(m.Adding))))
	}
	before := state.Without(slices.Concat(m.Target, m.Removing), m.Adding)
	if len(before) > 0 {
		d.addAssignment(plans.Assignment{Partition: m.Partition, Before: before, After: m.Target, LeaderBefore: before[0], Bytes: &size})
	}
	return pagePartition{id: m.Partition, before: before, after: m.Target, words: d.intern(copyWords(Initiator(m.Ours), m.Copies))}
}

// progressOf returns the bytes copied so far, the total bytes, and the seconds left for the slowest copy.
func progressOf(copies []status.Copy) (done, size, left int64) {
	for _, c := range copies {
		if c.Of != nil && c.Bytes != nil {
			done += *c.Bytes
			size += *c.Of
		}
		if c.Left != nil {
			left = max(left, int64(*c.Left))
		}
	}
	return done, size, left
}

// copyWords appends the progress of copies to the given text.
func copyWords(first string, copies []status.Copy) string {
	done, size, left := progressOf(copies)
	if size > 0 {
		first += ", " + phrase.Bytes(done) + " of " + phrase.Bytes(size)
	}
	if left > 0 {
		first += ", " + formatSeconds(left) + " left"
	}
	return first
}
