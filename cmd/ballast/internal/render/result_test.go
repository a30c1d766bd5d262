package render

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"ballast/apply"
	"ballast/plans"
	"ballast/status"
)

func TestReportsSayHowLongTheRunTook(t *testing.T) {
	for exit, want := range map[apply.Exit]string{apply.ExitStopped: "Done so far, in 5m: 1 topic changed.", apply.ExitDone: "Done in 5m: 1 topic changed."} {
		var b strings.Builder
		r := apply.Result{Exit: exit, Reason: "interrupted", Elapsed: 300, Counts: plans.Summary{TopicsUpdate: 1}}
		if err := Report(&b, sample(), r, nil, Options{}); err != nil || !strings.Contains(b.String(), want) {
			t.Errorf("it does not say %q: %v\n%s", want, err, b.String())
		}
	}
}

func TestCommandsToCopyAreNotWrapped(t *testing.T) {
	undo := "kafka-configs --alter --entity-type topics --entity-name orders --delete-config min.insync.replicas"
	r := apply.Result{Exit: apply.ExitStopped, HeldMinISR: []apply.HeldMinISR{{Topic: "orders", Undo: undo}}}
	var b strings.Builder
	if err := Result(&b, r, Options{Width: 60}); err != nil || !strings.Contains(b.String(), undo) {
		t.Errorf("%v\n%s", err, &b)
	}
}

func TestCommandsInWarningsAreCompletedAndNotWrapped(t *testing.T) {
	const command = "ballast cancel -bootstrap kafka-1:9092 -var copies=2 prod"
	complete := strings.NewReplacer("ballast cancel", command).Replace
	var b strings.Builder
	err := Status(&b, &status.Report{Unfinished: true, HeldMinISR: []string{"orders"}}, Options{Width: 40, CompleteCommands: complete})
	if err != nil || strings.Count(b.String(), command) != 2 {
		t.Errorf("%v\n%s", err, &b)
	}
}

func TestAStoppedRunSaysWhatFitsItsEnd(t *testing.T) {
	for want, r := range map[string]apply.Result{
		"ballast apply -resume":         {},
		"ballast plan":                  {Outdated: true},
		"ballast status":                {JournalLost: true},
		"5m (4m of it in earlier runs)": {Elapsed: 300, Earlier: 240, Counts: plans.Summary{TopicsUpdate: 1}},
	} {
		r.Exit = apply.ExitStopped
		r.CanResume = true
		var b strings.Builder
		if err := Result(&b, r, Options{}); err != nil || !strings.Contains(b.String(), want) {
			t.Errorf("it does not say %q: %v\n%s", want, err, &b)
		}
	}
}

func TestStatusExplainsACopyWithoutARate(t *testing.T) {
	for _, alive := range []bool{true, false} {
		move := status.Move{Copies: []status.Copy{{Alive: alive, Rate: new(0.0)}}}
		var b strings.Builder
		err := Status(&b, &status.Report{Moves: []status.Move{move}}, Options{})
		if err != nil || strings.Contains(b.String(), "in bursts") != alive {
			t.Errorf("alive = %v: %v\n%s", alive, err, &b)
		}
	}
}

func TestEveryKindOfStepHasAVerb(t *testing.T) {
	source, err := os.ReadFile("../../../../plans/step.go")
	if err != nil {
		t.Fatal(err)
	}
	kinds := regexp.MustCompile(`Kind = "(\w+)"`).FindAllStringSubmatch(string(source), -1)
	for _, kind := range kinds {
		if stepVerbs[plans.Kind(kind[1])] == "" {
			t.Errorf("stepVerbs lacks %s", kind[1])
		}
	}
	if len(kinds) != len(stepVerbs) {
		t.Errorf("plans/step.go has %d kinds, and stepVerbs has %d", len(kinds), len(stepVerbs))
	}
}
