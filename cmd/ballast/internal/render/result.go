package render

import (
	"bytes"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize/english"

	"ballast/apply"
	"ballast/internal/phrase"
	"ballast/plans"
)

// Result writes how a run of apply ended. If it stopped early, that is what is left,
// what continues, and what to type next.
func Result(w io.Writer, r apply.Result, o Options) error {
	return write(w, o, func(t *text) {
		done := countWords(r.Counts)
		switch {
		case r.Exit != apply.ExitDone:
			t.stopped(r)
		case done != "":
			t.paragraph(green, "Done in "+runTime(r)+": "+done+".")
		case len(r.Applied) > 0:
			t.paragraph(green, "Done.")
		default:
			t.paragraph(green, "Nothing to do.")
		}
		if r.WriteDelay != nil && r.Exit == apply.ExitDone {
			t.wrapped("", r.WriteDelay.String())
		}
		if already := countWords(r.Already); already != "" {
			t.wrapped("", "Already as planned: "+already+".")
		}
	})
}

// runTime says how long the runs of a plan have worked.
func runTime(r apply.Result) string {
	if r.Earlier < 1 {
		return elapsed(r.Elapsed)
	}
	return elapsed(r.Elapsed) + " (" + elapsed(r.Earlier) + " of it in earlier runs)"
}

// countWords says what was done, or "" if that is nothing.
func countWords(s plans.Summary) string {
	size := ""
	if s.BytesToCopy > 0 {
		size = " (" + phrase.Bytes(s.BytesToCopy) + ")"
	}
	return strings.Join(nonEmpty(
		countIfAny("%s created", s.TopicsCreate, "topic"),
		countIfAny("%s changed", s.TopicsUpdate, "topic"),
		countIfAny("%s deleted", s.TopicsDelete, "topic"),
		countIfAny("%s copied"+size, s.ReplicasAdded, "replica"),
		countIfAny("%s removed", s.ReplicasRemoved, "replica"),
		countIfAny("%s added", s.PartitionsAdded, "partition"),
		countIfAny("%s moved", s.LeadersMoved, "leader"),
		countIfAny("%s changed", s.ConfigsChanged, "config"),
		countIfAny("%s moved between log dirs", s.LogDirMoves, "replica"),
		countIfAny("%s changed", s.CordonsChanged, "cordon"),
		countIfAny("%s granted", s.ACLsGranted, "ACL"),
		countIfAny("%s revoked", s.ACLsRevoked, "ACL"),
	), ", ")
}

func (t *text) stopped(r apply.Result) {
	t.paragraph(red, "Stopped: "+r.Reason)
	if done := countWords(r.Counts); done != "" {
		t.wrapped("  ", "Done so far, in "+runTime(r)+": "+done+".")
	}
	if r.Moves.All > 0 {
		t.line("  %d of %s finished.", r.Moves.Done, phrase.Count(r.Moves.All, "move"))
	}
	if r.WriteDelay != nil {
		t.wrapped("  ", r.WriteDelay.String())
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
	if n := t.shownCount(len(r.InFlight), foldItems); n > 0 {
		t.line("  Moves that continue:")
		for _, m := range r.InFlight[:n] {
			t.line("    %s", MoveWords(m))
		}
		t.folded("    ", len(r.InFlight)-n, "move")
	}
	if len(r.LogDirMoves) > 0 {
		moves := phrase.Fold(r.LogDirMoves, t.shownCount(len(r.LogDirMoves), foldSimilar), LogDirMoveWords)
		t.wrapped("  ", "Moves between log dirs that continue: "+moves)
	}
	if n := len(r.Throttles); n > 0 {
		t.line("  %s until the run is resumed or cancelled.", english.Plural(n, "throttle value stays", "throttle values stay"))
	}
	t.heldMinISR(r.HeldMinISR)
	t.undone("Not started", r.Left, shown)
	t.undone("Postponed", r.Deferred, shown)
	t.undone("Failed", r.Failed, shown)
	t.nextCommands(r)
}

// nextCommands writes what to type after a run has stopped.
func (t *text) nextCommands(r apply.Result) {
	if r.CanResume || r.CanCancel {
		t.blank()
	}
	switch {
	case !r.CanResume:
	case r.JournalLost:
		t.advice("", "To check the lock:   ballast status")
		t.advice("", "If nobody has it:    ballast apply -resume")
	case r.Outdated:
		t.advice("", "To plan again:       ballast plan")
	default:
		t.advice("", "To continue:         ballast apply -resume")
	}
	if r.CanCancel {
		t.advice("", "To cancel the moves: ballast cancel")
	}
}

// heldMinISR writes the topics whose min.insync.replicas is still lowered.
func (t *text) heldMinISR(holds []apply.HeldMinISR) {
	n := t.shownCount(len(holds), foldItems)
	for _, h := range holds[:n] {
		why := ""
		if h.Why != "" {
			why = " (" + h.Why + ")"
		}
		t.wrapped("  ", fmt.Sprintf("min.insync.replicas of topic %q stays lowered%s. "+
			"The next run restores it. To do that by hand, once all replicas are in sync:", h.Topic, why))
		t.advice("    ", h.Undo)
	}
	t.folded("  ", len(holds)-n, "topic")
}

// undone writes parts of a plan that were not done, and why, unless that is already shown.
func (t *text) undone(title string, items []apply.Left, shown map[string]bool) {
	if len(items) == 0 {
		return
	}
	t.line("  %s:", title)
	n := t.shownCount(len(items), foldItems)
	for _, l := range items[:n] {
		line := t.undoneWords(l)
		if l.Why != "" && !shown[l.Why] {
			line += ": " + t.complete(l.Why)
		}
		t.wrapped("    - ", line)
	}
	t.folded("    ", len(items)-n, "item")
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

func (t *text) undoneWords(l apply.Left) string {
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

// CancelResult writes which moves were cancelled, and which were not.
func CancelResult(w io.Writer, r apply.CancelResult, o Options) error {
	return write(w, o, func(t *text) {
		names := ""
		if len(r.Canceled) > 0 {
			names = " (" + t.list(partitionNames(r.Canceled)) + ")"
		}
		t.wrapped("", fmt.Sprintf("Cancelled %s%s and restored %s.",
			phrase.Count(len(r.Canceled), "move"), names, phrase.Count(len(r.Restored), "throttle value")))
		if n := len(r.Throttles); n > 0 {
			t.wrapped("", english.Plural(n, "throttle value stays", "throttle values stay")+
				t.complete(", because a move continues or a broker is down. Run `ballast cancel` again afterwards."))
		}
		if n := len(r.Others); n > 0 {
			t.advice("", english.Plural(n, "move of another tool continues", "moves of other tools continue")+
				". To cancel them, too: ballast cancel -all")
		}
		if n := len(r.Unordered); n > 0 {
			t.wrapped("", english.Plural(n, "partition can have", "partitions can have")+
				" another preferred leader than before, because another tool started the move.")
		}
		t.heldMinISR(r.HeldMinISR)
		t.undone("Not cancelled", r.Refused, nil)
		t.reason(r.Reason)
	})
}

// ElectResult writes how many preferred leaders were elected, and which were not.
func ElectResult(w io.Writer, r apply.ElectResult, o Options) error {
	return write(w, o, func(t *text) {
		t.line("Elected %s.", phrase.Count(len(r.Elected), "preferred leader"))
		t.undone("Not elected", r.Left, nil)
		if len(r.Left) > 0 {
			t.wrapped("", t.complete("Start the brokers that are down, wait until their replicas are in sync, and run `ballast elect` again."))
		}
		t.reason(r.Reason)
	})
}

func (t *text) reason(reason string) {
	if reason != "" {
		t.paragraph(red, "Stopped: "+reason)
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
		fmt.Fprintf(&b, "Plan %s of cluster %s (%s): %s\n\n",
			code(p.Digest), escapeMarkdown(p.Cluster.Name), escapeMarkdown(p.Cluster.ID), escapeMarkdown(Changes(p)))
	}
	if failed != nil {
		result.WriteString(phrase.Safe(o.complete(failed.Error())) + "\n\n")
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

// RehearsalSummary says what a rehearsal means for the real cluster.
func RehearsalSummary(result apply.Result) string {
	what := "take"
	length := "less than a second"
	if result.Exit != apply.ExitDone {
		what = "stop like this after"
	}
	if n := int64(result.Elapsed + 0.5); n > 0 {
		length = "about " + Seconds(n)
	}
	return fmt.Sprintf("This was a rehearsal. On your cluster, apply would %s %s.", what, length)
}
