package render

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize/english"

	"ballast/apply"
	"ballast/config"
	"ballast/internal/phrase"
	"ballast/plans"
	"ballast/state"
)

// Result writes how a run of apply ended. If it stopped early, that is what is left,
// what continues, and what to type next.
func Result(w io.Writer, r apply.Result, o Options) error {
	return write(w, o, func(t *text) {
		switch {
		case r.Exit != apply.ExitDone:
			t.stopped(r)
		case counts(r.Counts) == "" && len(r.Applied) == 0:
			t.line("%s", t.paint(green, "Nothing to do."))
		case r.Applied[plans.MoveLogDir] > 0:
			moved := phrase.Count(r.Applied[plans.MoveLogDir], "replica") + " moved between log dirs"
			t.painted(green, "", "", "Done in "+elapsed(r.Elapsed)+": "+strings.TrimPrefix(counts(r.Counts)+", "+moved, ", ")+".")
		case counts(r.Counts) == "":
			t.line("%s", t.paint(green, "Done."))
		default:
			t.painted(green, "", "", "Done in "+elapsed(r.Elapsed)+": "+counts(r.Counts)+".")
		}
		if already := counts(r.Already); already != "" {
			t.wrapped("", "Already as planned: "+already+".")
		}
	})
}

// counts says what was done, or "" if that is nothing.
func counts(s plans.Summary) string {
	size := ""
	if s.BytesToCopy > 0 {
		size = " (" + phrase.Bytes(s.BytesToCopy) + ")"
	}
	return strings.Join(amounts(
		amount{s.TopicsCreate, "", "topic created", "topics created"},
		amount{s.TopicsUpdate, "", "topic changed", "topics changed"},
		amount{s.TopicsDelete, "", "topic deleted", "topics deleted"},
		amount{s.ReplicasAdded, "", "replica copied" + size, "replicas copied" + size},
		amount{s.ReplicasRemoved, "", "replica removed", "replicas removed"},
		amount{s.PartitionsAdded, "", "partition added", "partitions added"},
		amount{s.LeadersMoved, "", "leader moved", "leaders moved"},
		amount{s.ConfigsChanged, "", "config changed", "configs changed"},
	), ", ")
}

func (t *text) stopped(r apply.Result) {
	t.painted(red, "", "", "Stopped: "+r.Reason)
	if done := counts(r.Counts); done != "" {
		t.wrapped("  ", "Done so far, in "+elapsed(r.Elapsed)+": "+done+".")
	}
	if r.Moves.All > 0 {
		t.line("  %d of %s finished.", r.Moves.Done, phrase.Count(r.Moves.All, "move"))
	}
	longest := 0.0
	shown := map[string]bool{}
	for _, h := range r.Holds {
		longest = max(longest, h.Seconds)
		shown[h.Why] = true
	}
	if longest >= 1 {
		t.line("  Blocked for %s by:", Seconds(int64(longest)))
	} else if len(r.Holds) > 0 {
		t.line("  Blocked by:")
	}
	t.holds("    ", r.Holds)
	if n := t.fold(len(r.InFlight), foldItems); n > 0 {
		t.line("  Moves that continue:")
		for _, m := range r.InFlight[:n] {
			t.line("    %s", MoveWords(m))
		}
		t.folded("    ", len(r.InFlight)-n, "move", "moves")
	}
	if len(r.LogDirMoves) > 0 {
		t.wrapped("  ", "Moves between log dirs that continue: "+phrase.Fold(r.LogDirMoves, t.fold(len(r.LogDirMoves), foldAlike), LogDirMoveWords))
	}
	if n := len(r.Throttles); n > 0 {
		t.line("  %s until the run is resumed or cancelled.", english.Plural(n, "throttle value stays", "throttle values stay"))
	}
	t.heldMinISR(r.HeldMinISR)
	t.left("Not started", r.Left, shown)
	t.left("Postponed", r.Deferred, shown)
	t.left("Failed", r.Failed, shown)
	if r.CanResume || r.CanCancel {
		t.line("")
	}
	if r.CanResume {
		t.advice("", "To continue:         ballast apply -resume")
	}
	if r.CanCancel {
		t.advice("", "To cancel the moves: ballast cancel")
	}
}

// heldMinISR writes the topics whose min.insync.replicas is still lowered.
func (t *text) heldMinISR(holds []apply.HeldMinISR) {
	n := t.fold(len(holds), foldItems)
	for _, h := range holds[:n] {
		why := ""
		if h.Why != "" {
			why = " (" + h.Why + ")"
		}
		t.wrapped("  ", fmt.Sprintf("min.insync.replicas of topic %q stays lowered%s. The next run restores it. To do that by hand, once all replicas are in sync:", h.Topic, why))
		t.advice("    ", h.Undo)
	}
	t.folded("  ", len(holds)-n, "topic", "topics")
}

// left writes parts of a plan that were not done, and why, unless that is already shown.
func (t *text) left(title string, items []apply.Left, shown map[string]bool) {
	if len(items) == 0 {
		return
	}
	t.line("  %s:", title)
	n := t.fold(len(items), foldItems)
	for _, l := range items[:n] {
		line := t.leftWords(l)
		if l.Why != "" && !shown[l.Why] {
			line += ": " + l.Why
		}
		t.wrapped("    - ", line)
	}
	t.folded("    ", len(items)-n, "item", "items")
}

// stepVerbs say what a step does.
var stepVerbs = map[plans.Kind]string{
	plans.Cordon:        "change the cordon of",
	plans.Grant:         "grant access to",
	plans.Revoke:        "revoke access of",
	plans.CreateTopic:   "create",
	plans.SetConfig:     "set configs of",
	plans.MoveLogDir:    "change the log dir of",
	plans.Reassign:      "move",
	plans.AddPartitions: "add partitions to",
	plans.ElectLeaders:  "elect leaders of",
	plans.DeleteTopic:   "delete",
}

func (t *text) leftWords(l apply.Left) string {
	names := make([]string, len(l.Partitions))
	for i, p := range l.Partitions {
		names[i] = partitionName(l.Topic, p)
	}
	what := t.list(names)
	if len(names) == 0 {
		what = "topic " + strconv.Quote(l.Topic)
	}
	if l.Topic == "" {
		what = l.Address.Words()
	}
	return strings.TrimSpace(stepVerbs[l.Kind] + " " + what)
}

// partitionName names a partition as Kafka does: orders-0.
func partitionName(topic string, partition int32) string {
	return word(fmt.Sprintf("%s-%d", topic, partition))
}

func partitionNames(list []state.TopicPartition) []string {
	names := make([]string, len(list))
	for i, tp := range list {
		names[i] = word(tp.String())
	}
	return names
}

// MoveWords describes a move in progress: "orders-0: adds broker 3, removes broker 1".
func MoveWords(m state.OngoingReassignment) string {
	return partitionName(m.Topic, m.Partition) + ": " + moveChange(m.Adding, m.Removing)
}

func moveChange(adding, removing []state.BrokerID) string {
	var parts []string
	if len(adding) > 0 {
		parts = append(parts, "adds "+brokerNames(adding))
	}
	if len(removing) > 0 {
		parts = append(parts, "removes "+brokerNames(removing))
	}
	return cmp.Or(strings.Join(parts, ", "), "reorders its replicas")
}

// brokerNames returns "broker 1" or "brokers 1, 2".
func brokerNames(ids []state.BrokerID) string {
	return english.PluralWord(len(ids), "broker", "") + " " + phrase.List("%d", ids)
}

// By names who started a move or set a throttle.
func By(ours bool) string {
	if ours {
		return "ballast"
	}
	return "another tool"
}

// CancelResult writes which moves were cancelled, and which were not.
func CancelResult(w io.Writer, r apply.CancelResult, o Options) error {
	return write(w, o, func(t *text) {
		names := ""
		if len(r.Canceled) > 0 {
			names = " (" + t.list(partitionNames(r.Canceled)) + ")"
		}
		t.wrapped("", fmt.Sprintf("Cancelled %s%s and restored %s.", phrase.Count(len(r.Canceled), "move"), names, phrase.Count(len(r.Restored), "throttle value")))
		if n := len(r.Throttles); n > 0 {
			t.wrapped("", english.Plural(n, "throttle value stays", "throttle values stay")+", because a move continues or a broker is down. Run `ballast cancel` again afterwards.")
		}
		if n := len(r.Others); n > 0 {
			t.advice("", english.Plural(n, "move of another tool continues", "moves of other tools continue")+". To cancel them, too: ballast cancel -all")
		}
		if n := len(r.Unordered); n > 0 {
			t.wrapped("", english.Plural(n, "partition can have", "partitions can have")+" another preferred leader than before, because another tool started the move.")
		}
		t.heldMinISR(r.HeldMinISR)
		t.left("Not cancelled", r.Refused, nil)
		t.reason(r.Reason)
	})
}

// ElectResult writes how many preferred leaders were elected, and which were not.
func ElectResult(w io.Writer, r apply.ElectResult, o Options) error {
	return write(w, o, func(t *text) {
		t.line("Elected %s.", phrase.Count(len(r.Elected), "preferred leader"))
		t.left("Not elected", r.Left, nil)
		if len(r.Left) > 0 {
			t.wrapped("", "Start the brokers that are down, wait until their replicas are in sync, and run `ballast elect` again.")
		}
		t.reason(r.Reason)
	})
}

func (t *text) reason(reason string) {
	if reason != "" {
		t.painted(red, "", "", "Stopped: "+reason)
	}
}

// Report writes how a run of apply ended as Markdown, for a comment or the summary of
// a job. The plan can be nil. Failed is the error of a run that was refused, wholly or in part.
func Report(w io.Writer, p *plans.Plan, r apply.Result, failed error, o Options) error {
	title := "Applied"
	switch {
	case r.Exit == apply.ExitStopped:
		title = "Stopped part way"
	case r.Exit == apply.ExitDone && failed != nil:
		title = "Applied in part"
	case failed != nil:
		title = "Refused: nothing was written"
	}
	var b, result bytes.Buffer
	fmt.Fprintf(&b, "<!-- ballast-apply -->\n### %s\n\n", title)
	if p != nil && p.Cluster.ID != "" {
		fmt.Fprintf(&b, "Plan %s of cluster %s (%s): %s\n\n", code(p.Digest), escapeMarkdown(p.Cluster.Name), escapeMarkdown(p.Cluster.ID), escapeMarkdown(Changes(p)))
	}
	if failed != nil {
		result.WriteString(config.Safe(failed.Error()) + "\n\n")
	}
	if failed == nil || r.Exit != apply.ExitRefused {
		if err := Result(&result, r, Options{Width: 120, CompleteCommands: o.CompleteCommands}); err != nil {
			return err
		}
	}
	b.WriteString(fenced("text", strings.TrimSpace(result.String()), MarkdownLimit))
	_, err := b.WriteTo(w)
	return err
}
