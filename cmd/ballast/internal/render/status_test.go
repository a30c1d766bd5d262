package render

import (
	"strings"
	"testing"

	"ballast/cmd/ballast/internal/render/layout"
	"ballast/report/status"
)

func TestCommandsInWarningsAreCompletedAndNotWrapped(t *testing.T) {
	const command = "ballast cancel -bootstrap kafka-1:9092 -var copies=2 prod"
	complete := strings.NewReplacer("ballast cancel", command).Replace
	var b strings.Builder
	err := Status(&b, &status.Report{Unfinished: true, HeldMinISR: []string{"orders"}}, layout.Options{Width: 40, CompleteCommands: complete})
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
