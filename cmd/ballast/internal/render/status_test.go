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
