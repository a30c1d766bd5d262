package render

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"

	"ballast/apply"
	"ballast/config"
	"ballast/internal/phrase"
	"ballast/state"
)

// Status writes the state of a live cluster for a terminal: problems first.
func Status(w io.Writer, d *apply.Report, o Options) error {
	return write(w, o, func(t *text) {
		t.line("Cluster %s at %s", word(d.ClusterID), d.TakenAt.UTC().Format(time.RFC3339))
		t.line("")
		for _, n := range statusNotices(d, o) {
			t.notice(n)
		}
		t.moves(d.Moves)
		t.throttles(d.Throttles)
		t.statusBrokers(d.Brokers)
		t.tables(statusLogDirs(d, o))
		t.tables(heavyPartitions(d))
		if words := applyWords(d); words != "" { // last, so that -watch keeps it on the screen
			t.wrapped("", words)
			t.line("")
		}
		line := "Status:"
		for _, f := range statusFacts(d) {
			line += " " + f.Text + " " + f.Label + ","
		}
		t.line("%s", t.paint(bold, strings.TrimSuffix(line, ",")+"."))
	})
}

// statusNotices returns what an operator should know first. The text lists
// partitions, as many as it shows.
func statusNotices(d *apply.Report, o Options) []config.Diagnostic {
	var down []state.BrokerID
	for _, b := range d.Brokers {
		if !b.Alive {
			down = append(down, b.ID)
		}
	}
	return slices.Concat(downNotices(down), logDirNotices(d, o), partitionNotices(d, o), journalNotices(d, o), unreadNotices(d.Unread, down, o))
}

func newNotice(severity config.Severity, summary string, detail ...string) config.Diagnostic {
	return config.Diagnostic{Severity: severity, Summary: summary, Detail: strings.Join(detail, "\n")}
}

// downNotices returns one error for all brokers that are down.
func downNotices(down []state.BrokerID) []config.Diagnostic {
	switch len(down) {
	case 0:
		return nil
	case 1:
		return []config.Diagnostic{newNotice(config.SeverityError, fmt.Sprintf("Broker %d is down", down[0]))}
	}
	return []config.Diagnostic{newNotice(config.SeverityError, fmt.Sprintf("%d brokers are down", len(down)), phrase.List("%d", down))}
}

func partitionNotices(d *apply.Report, o Options) (out []config.Diagnostic) {
	for _, h := range []struct {
		severity  config.Severity
		one, many string
		list      []state.TopicPartition
	}{
		{config.SeverityError, "partition has no leader", "partitions have no leader", d.Offline},
		{config.SeverityError, "partition is below min.insync.replicas", "partitions are below min.insync.replicas", d.UnderMinISR},
		{config.SeverityWarning, "partition is one failure from min.insync.replicas", "partitions are one failure from min.insync.replicas", d.AtMinISR},
		{config.SeverityWarning, "partition is under-replicated", "partitions are under-replicated", d.UnderReplicated},
		{config.SeverityWarning, "partition is not led by its preferred leader", "partitions are not led by their preferred leaders", d.NotPreferred},
	} {
		if n := len(h.list); n > 0 {
			out = append(out, newNotice(h.severity, english.Plural(n, h.one, h.many), o.list(partitionNames(h.list))))
		}
	}
	return out
}

// codeUnfinished marks the notice of an apply that has stopped. Its detail is a list of commands.
const codeUnfinished = "unfinished_apply"

// journalNotices warns of what an apply has left unfinished.
func journalNotices(d *apply.Report, o Options) (out []config.Diagnostic) {
	warn := func(summary string, detail ...string) {
		out = append(out, newNotice(config.SeverityWarning, summary, detail...))
	}
	if d.Unfinished && d.Holder == nil {
		summary := "An apply stopped before its end" + strings.TrimSuffix(": "+d.Note, ": ")
		stopped := newNotice(config.SeverityWarning, summary, "To continue: ballast apply -resume", "To cancel its moves: ballast cancel")
		stopped.Code = codeUnfinished
		out = append(out, stopped)
	}
	if n := len(d.HeldMinISR); n > 0 {
		warn("An apply has lowered min.insync.replicas of "+phrase.Count(n, "topic")+" for a copy", o.list(d.HeldMinISR), "It restores the value when the copy has ended. `ballast cancel` does so, too.")
	}
	if d.JournalError != "" {
		warn("Cannot read the journal, so all moves and throttles count as another tool's", d.JournalError)
	}
	return out
}

// unreadNotices returns one warning for all that could not be read for the same reason. It
// leaves out brokers that are down.
func unreadNotices(all []apply.Unread, down []state.BrokerID, o Options) (out []config.Diagnostic) {
	unexpected := slices.DeleteFunc(slices.Clone(all), func(u apply.Unread) bool {
		id, err := strconv.Atoi(u.Name)
		return err == nil && slices.Contains(down, state.BrokerID(id))
	})
	for _, same := range groupBy(unexpected, func(u apply.Unread) string { return u.What + u.Reason }) {
		parts := phrase.Fold(same, o.fold(len(same), 1), func(u apply.Unread) string { return Unread(state.Unread(u)) })
		out = append(out, config.Diagnostic{Severity: config.SeverityWarning, Summary: "Cannot read " + parts, Detail: same[0].Reason})
	}
	return out
}

// applyWords says who runs an unfinished apply and how far it has come, or returns "".
func applyWords(d *apply.Report) string {
	var lines []string
	if d.Unfinished && d.Holder != nil {
		lines = append(lines, "An apply is running: "+d.Holder.String()+".")
	}
	if p := d.Progress; p != nil && p.Moves > 0 {
		line := fmt.Sprintf("Progress: %d of %s done", p.MovesDone, phrase.Count(p.Moves, "move"))
		if p.Bytes > 0 {
			line += fmt.Sprintf(", %s of %s (%d %%)", phrase.Bytes(p.BytesDone), phrase.Bytes(p.Bytes), 100*p.BytesDone/p.Bytes)
		}
		if p.Rate != nil && d.Holder != nil {
			line += ", " + secondsLeft(p.Left) + " left at the present " + rate(p.Rate)
		}
		lines = append(lines, line+".")
	}
	return strings.Join(lines, "\n")
}

// titledTable is a table with a heading.
type titledTable struct {
	Title string
	Table table
}

// heavyPartitions returns the largest and the busiest partitions, as far as they are known.
func heavyPartitions(d *apply.Report) (out []titledTable) {
	if len(d.Largest) > 0 {
		out = append(out, titledTable{"Largest partitions", partitionLoads(d.Largest)})
	}
	if len(d.Busiest) > 0 {
		out = append(out, titledTable{"Busiest partitions", partitionLoads(d.Busiest)})
	}
	return out
}

func partitionLoads(list []apply.PartitionLoad) (t table) {
	type row = apply.PartitionLoad
	rateWords := func(p row, rate *int64) string {
		if rate == nil {
			return "unknown"
		}
		return approximately(p.Approximate) + phrase.Bytes(*rate) + "/s"
	}
	addColumn(&t, list, column{Head: "partition", Left: true}, func(p row) any { return partitionName(p.Topic, p.Partition) })
	addColumn(&t, list, column{Head: "size"}, func(p row) any { return sizeWords(p.Bytes) })
	if slices.ContainsFunc(list, func(p row) bool { return p.WriteRate != nil }) {
		addColumn(&t, list, column{Head: "writes"}, func(p row) any { return rateWords(p, p.WriteRate) })
		addColumn(&t, list, column{Head: "reads"}, func(p row) any { return rateWords(p, p.ReadRate) })
	}
	addColumn(&t, list, column{Head: "leader", Drop: 1}, func(p row) any { return leader(p.Leader) })
	return t
}

// statusFacts returns the figures that sum a cluster up.
func statusFacts(d *apply.Report) []fact {
	alive := 0
	for _, b := range d.Brokers {
		if b.Alive {
			alive++
		}
	}
	return []fact{{"alive", phrase.Count(alive, "broker")}, {"in progress", phrase.Count(len(d.Moves)+len(d.LogDirMoves), "move")}, {"set", phrase.Count(len(d.Throttles), "throttle")}}
}

// moves writes the moves in progress, with a row for each copy.
func (t *text) moves(moves []apply.MoveStatus) {
	if len(moves) == 0 {
		return
	}
	t.line("Moves in progress:")
	x := table{Columns: []column{
		{Head: "partition", Left: true},
		{Head: "change", Left: true, Drop: 3},
		{Head: "copied to"},
		{Head: "copied", Left: true},
		{Head: "rate", Drop: 2},
		{Head: "left"},
		{Head: "started by", Left: true, Drop: 1},
	}}
	n := t.fold(len(moves), foldItems)
	for _, m := range moves[:n] {
		name := partitionName(m.Topic, m.Partition)
		change := moveChange(m.Adding, m.Removing)
		for _, c := range m.Copies {
			x.add(name, change, int32(c.Broker), copied(c), rate(c.Rate), secondsLeft(c.Left), By(m.Ours))
			name = ""
			change = ""
		}
		if len(m.Copies) == 0 {
			x.add(name, change, "", "", "", "", By(m.Ours))
		}
	}
	t.table("  ", x)
	t.folded("  ", len(moves)-n, "move", "moves")
	t.line("")
}

func copied(c apply.CopyStatus) string {
	switch {
	case !c.Alive:
		return "broker is down"
	case c.InSync:
		return "in sync"
	case c.Bytes == nil || c.Of == nil:
		return "unknown"
	}
	return phrase.Bytes(*c.Bytes) + " of " + phrase.Bytes(*c.Of)
}

func rate(bytes *float64) string {
	if bytes == nil {
		return ""
	}
	return phrase.Bytes(int64(*bytes)) + "/s"
}

func secondsLeft(seconds *float64) string {
	if seconds == nil {
		return ""
	}
	return Seconds(int64(*seconds))
}

// Throttles writes all replication throttles of a cluster, and who set them.
func Throttles(w io.Writer, list []apply.ThrottleStatus, o Options) error {
	return write(w, o, func(t *text) {
		t.throttles(list)
		if len(list) == 0 {
			t.line("No replication throttles are set.")
		}
	})
}

func (t *text) throttles(list []apply.ThrottleStatus) {
	if len(list) == 0 {
		return
	}
	t.line("Throttles:")
	rows := t.throttleTable(list)
	t.table("  ", rows)
	if !t.Full && len(rows.Rows) < len(list) {
		t.line("  %s", t.paint(dim, "-full shows all"))
	}
	t.line("")
}

// throttleTable has a row for each value of each kind of throttle. A kind with many values,
// such as the replica lists of a drain, is summed up in one.
func (o Options) throttleTable(list []apply.ThrottleStatus) table {
	out := table{Columns: []column{{Head: "throttle", Left: true}, {Head: "value", Left: true}, {Head: "set by", Left: true}, {Head: "on", Left: true}}}
	describe := func(value string, same []apply.ThrottleStatus) {
		out.add(word(same[0].Name), value, By(same[0].Ours), o.throttled(same))
	}
	for _, kind := range groupBy(list, func(t apply.ThrottleStatus) string { return t.Name + By(t.Ours) }) {
		values := groupBy(kind, func(t apply.ThrottleStatus) string { return t.Value })
		if o.fold(len(values), foldAlike) < len(values) {
			describe(valueRange(kind), kind)
			continue
		}
		for _, same := range values {
			describe(ThrottleValue(same[0].Name, same[0].Value), same)
		}
	}
	return out
}

// throttled names the brokers or topics that have a throttle, or counts them.
func (o Options) throttled(same []apply.ThrottleStatus) string {
	switch {
	case o.fold(len(same), 1) == len(same):
		return phrase.Fold(same, len(same), func(t apply.ThrottleStatus) string { return Resource(t.Resource) })
	case same[0].Resource.Type == state.TopicResource:
		return phrase.Count(len(same), "topic")
	}
	return phrase.Count(len(same), "broker")
}

// valueRange sums up the values of throttles with the same name.
func valueRange(kind []apply.ThrottleStatus) string {
	var rates []int64
	for _, t := range kind {
		rate, err := strconv.ParseInt(t.Value, 10, 64)
		if err != nil {
			return "various"
		}
		rates = append(rates, rate)
	}
	return phrase.Bytes(slices.Min(rates)) + "/s to " + phrase.Bytes(slices.Max(rates)) + "/s"
}

// ThrottleValue returns the value of a throttle, with rates in readable units.
func ThrottleValue(name, text string) string {
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && !strings.HasSuffix(name, ".replicas") {
		return phrase.Bytes(n) + "/s" // 0 stops all copies
	}
	return value(&text)
}

// Resource names what a config belongs to.
func Resource(r state.ConfigResource) string {
	switch {
	case r.Type == state.TopicResource:
		return "topic " + strconv.Quote(r.Name)
	case r.Name == "":
		return "all brokers"
	}
	return "broker " + word(r.Name)
}

// unreadWords name parts of a cluster that could not be read, before the topic or broker.
var unreadWords = map[string]string{
	"topic":          "topic",
	"topic_config":   "the configs of topic",
	"broker_config":  "the configs of broker",
	"log_dirs":       "the log dirs of broker",
	"metadata":       "the current metadata of broker",
	"replicas":       "all replicas of broker",
	"reassignments":  "the moves in progress",
	"fenced_brokers": "the fenced brokers",
	"plan":           "the plan of the unfinished apply",
	"elr":            "the eligible leader replicas",
}

// Unread names a part of a cluster that could not be read.
func Unread(u state.Unread) string {
	words := cmp.Or(unreadWords[u.What], word(u.What))
	switch {
	case u.Name == "":
		return words
	case strings.HasSuffix(words, "topic"):
		return words + " " + strconv.Quote(u.Name)
	}
	return words + " " + word(u.Name)
}
