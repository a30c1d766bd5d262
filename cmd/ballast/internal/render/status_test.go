package render

import (
	"errors"
	"strings"
	"testing"

	"ballast/apply/temporary"
	"ballast/apply/throttle"
	"ballast/cmd/ballast/internal/render/layout"
	"ballast/config/diag"
	"ballast/internal/phrase"
	"ballast/state"
	"ballast/workflow/report/status"
)

// statusText renders a status report as text for a terminal.
func statusText(t *testing.T, r *status.Report) string {
	t.Helper()
	var b strings.Builder
	if err := Status(&b, r, layout.Options{}); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func TestCommandsInWarningsAreCompletedAndNotWrapped(t *testing.T) {
	const command = "ballast cancel -bootstrap kafka-1:9092 -var copies=2 prod"
	complete := adding(strings.Fields(command)[2:]...)
	var b strings.Builder
	err := Status(&b, &status.Report{Unfinished: true, Next: phrase.ApplyChangedCommand}, layout.Options{Width: 40, CompleteRemedy: complete})
	if err != nil || strings.Count(b.String(), command) != 1 {
		t.Errorf("want no error and strings.Count(b, command) = 1, got %v\n%s", err, &b)
	}
}

func TestStatusExplainsACopyWithoutARate(t *testing.T) {
	for _, alive := range []bool{true, false} {
		move := status.Move{Copies: []status.Copy{{Alive: alive, Rate: new(0.0)}}}
		var b strings.Builder
		err := Status(&b, &status.Report{Moves: []status.Move{move}}, layout.Options{})
		if err != nil || strings.Contains(b.String(), "in bursts") != alive {
			t.Errorf("alive = %v: %v\n%s", alive, err, &b)
		}
	}
}

func TestProgressComesFirstUnlessTheScreenIsRedrawn(t *testing.T) {
	r := &status.Report{Unfinished: true, Progress: &status.Progress{Moves: 3}}
	var once, redrawn strings.Builder
	if err := errors.Join(Status(&once, r, layout.Options{}), StatusScreen(&redrawn, r, layout.Options{})); err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]bool{once.String(): true, redrawn.String(): false} {
		before, _, found := strings.Cut(text, "Progress:")
		if isFirst := !strings.Contains(before, "An apply stopped"); !found || isFirst != want || strings.Count(text, "Progress:") != 1 {
			t.Errorf("got %v, want found = true, isFirst = %v and strings.Count(text, Progress:) = 1", text, want)
		}
	}
}

func TestStatusNamesABrokerAtTheLowestRate(t *testing.T) {
	var b strings.Builder
	r := &status.Report{Progress: &status.Progress{Pace: &throttle.Pace{AtLowestRate: []state.BrokerID{4}}}}
	if err := Status(&b, r, layout.Options{}); err != nil || !strings.Contains(b.String(), "broker 4 keeps copies at the lowest rate") {
		t.Errorf("want no error and %q in it, got %v\n%s", "broker 4 keeps copies at the lowest rate", err, &b)
	}
}

func TestStatusNamesCopiesThatFallBehind(t *testing.T) {
	for _, behind := range [][]state.TopicPartition{nil, parts("orders", 3)} {
		text := statusText(t, &status.Report{Progress: &status.Progress{Pace: &throttle.Pace{Behind: behind}}})
		checkShown(t, text, behind != nil, "not catching up with the leader", "orders-3")
		checkShown(t, text, false, "lowest rate")
	}
}

func TestStatusClaimsNothingThatItCouldNotRead(t *testing.T) {
	unread := func(part state.Part) []status.Unread { return []status.Unread{{What: part}} }
	for want, r := range map[string]*status.Report{
		"An apply stopped before it finished":                 {Unfinished: true, Next: phrase.ApplyChangedCommand},
		"An apply has not finished, and may still be running": {Unfinished: true, Unread: unread(state.PartLock)},
		", 0 moves in progress":                               {},
		", unknown moves in progress":                         {Unread: unread(state.PartReassignments)},
		", at least 1 move in progress":                       {Unread: unread(state.PartReassignments), Moves: []status.Move{{}}},
	} {
		checkShown(t, statusText(t, r), true, want)
	}
}

func TestStatusExplainsTheTrafficOfBrokers(t *testing.T) {
	for _, u := range []state.Usage{{}, {Seconds: 3600}, {Seconds: 3600, Approximate: true}} {
		u.NetworkIn = new(int64(1e6))
		text := statusText(t, &status.Report{Brokers: []status.Broker{{ID: 1, Alive: true, Usage: u}}})
		checkShown(t, text, u.Seconds > 0, "Traffic is averaged over the last")
		checkShown(t, text, u.Approximate, "with ~ are estimates", "~1.0")
	}
}

func TestStatusHasARowForEachCopy(t *testing.T) {
	move := status.Move{TopicPartition: state.TopicPartition{Topic: "orders"}, Adding: []state.BrokerID{3, 4}, Ours: true, Copies: []status.Copy{
		{Broker: 3, Alive: true, Bytes: new(int64(40)), Of: new(int64(100)), Rate: new(5.0), Left: new(12.0)}, {Broker: 4},
	}}
	checkShown(t, statusText(t, &status.Report{Moves: []status.Move{move}}), true,
		"orders-0 adds brokers 3, 4 3 40 B of 100 B 5 B/s 12s ballast 4 broker is down ballast")
}

func TestHeavyPartitionsHaveRatesOnlyIfTheyWereMeasured(t *testing.T) {
	load := status.PartitionLoad{TopicPartition: state.TopicPartition{Topic: "orders"}, Leader: 1, Bytes: new(int64(100))}
	for _, want := range []string{"partition size leader orders-0 100 B 1", "partition size writes reads leader orders-0 100 B 2 B/s 3 B/s 1"} {
		var b strings.Builder
		if err := Status(&b, &status.Report{Largest: []status.PartitionLoad{load}}, layout.Options{Full: true}); err != nil {
			t.Fatal(err)
		}
		checkShown(t, b.String(), true, want)
		load.WriteRate, load.ReadRate = new(int64(2)), new(int64(3))
	}
}

func TestACommandStaysWithTheWordBeforeItsColon(t *testing.T) {
	var b strings.Builder
	warning := diag.Diagnostic{Severity: diag.SeverityWarning, Remedies: []diag.Remedy{
		{Purpose: "To undo this, run", Command: phrase.CancelCommand.With("-bootstrap", "kafka-1:9092")},
	}}
	r := &status.Report{Findings: []diag.Diagnostic{warning}}
	if err := Status(&b, r, layout.Options{Width: 40}); err != nil || !strings.Contains(b.String(), "run: ballast cancel -bootstrap kafka-1:9092") {
		t.Errorf("want no error and %q in it, got %v\n%s", "run: ballast cancel -bootstrap kafka-1:9092", err, &b)
	}
}

func TestStatusCountsMovesOfBothKindsAndThrottles(t *testing.T) {
	r := &status.Report{Moves: []status.Move{{}}, LogDirMoves: []status.LogDirMove{{}, {}}, Throttles: []temporary.Throttle{{}}}
	checkShown(t, statusText(t, r), true, "3 moves in progress, 1 throttle set.")
	r.Unread = []status.Unread{{What: state.PartBrokerConfig, Name: "1"}}
	checkShown(t, statusText(t, r), true, "3 moves in progress, at least 1 throttle set.")
	r.Unread = []status.Unread{{What: state.PartLogDirs, Name: "1"}}
	checkShown(t, statusText(t, r), true, "at least 3 moves in progress")
}
