package render

import (
	"errors"
	"strings"
	"testing"

	"ballast/apply/throttle"
	"ballast/cmd/ballast/internal/render/layout"
	"ballast/report/status"
	"ballast/state"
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
	complete := strings.NewReplacer("ballast cancel", command).Replace
	var b strings.Builder
	err := Status(&b, &status.Report{Unfinished: true, HeldMinISR: []string{"orders"}}, layout.Options{Width: 40, CompleteCommand: complete})
	if err != nil || strings.Count(b.String(), command) != 2 {
		t.Errorf("%v\n%s", err, &b)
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
		if isFirst := !strings.Contains(before, "An apply stopped"); !found || isFirst != want {
			t.Error(text)
		}
	}
}

func TestStatusNamesABrokerAtTheLowestRate(t *testing.T) {
	var b strings.Builder
	r := &status.Report{Progress: &status.Progress{Pace: &throttle.Pace{AtLowestRate: []state.BrokerID{4}}}}
	if err := Status(&b, r, layout.Options{}); err != nil || !strings.Contains(b.String(), "broker 4 keeps copies at the lowest rate") {
		t.Errorf("%v\n%s", err, &b)
	}
}

func TestStatusNamesCopiesThatFallBehind(t *testing.T) {
	for _, behind := range [][]state.TopicPartition{nil, parts("orders", 3)} {
		text := statusText(t, &status.Report{Progress: &status.Progress{Pace: &throttle.Pace{Behind: behind}}})
		checkShown(t, text, behind != nil, "not catching up with the leader", "orders-3")
	}
}

func TestStatusClaimsNothingThatItCouldNotRead(t *testing.T) {
	unread := func(part state.Part) []status.Unread { return []status.Unread{{What: part}} }
	for want, r := range map[string]*status.Report{
		"An apply stopped before its end":                     {Unfinished: true},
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
		checkShown(t, text, u.Seconds > 0, "Traffic is the mean of the last")
		checkShown(t, text, u.Approximate, "~ marks an estimate", "~1.0")
	}
}
