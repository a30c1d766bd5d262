package e2e

import (
	"encoding/json"
	"os"
	"regexp"
	"strings"
	"testing"

	"ballast/apply/journal"
)

// history returns the command and result of each run, newest first.
func (s *machine) history() string {
	s.Helper()
	out := s.ballast(exitDone, "history", "-json")
	checkSchema(s.T, schemaOf(s.T, "history"), "history", out)
	var d struct{ Runs []journal.Run }
	if err := json.Unmarshal([]byte(out), &d); err != nil {
		s.Fatal(err)
	}
	var runs []string
	for _, r := range d.Runs {
		runs = append(runs, r.Command+" "+string(r.Result))
	}
	return strings.Join(runs, ", ")
}

func TestHistoryAndStatusFollowARunThatDies(t *testing.T) {
	s := newQuickstart(t)
	s.beforeSignal = func(int) {
		if got := s.history(); got != "apply running" {
			t.Errorf("during the run: %s", got)
		}
		if out := s.ballast(exitDone, "status"); !regexp.MustCompile(`An apply is running.*\n(.*\n)?Progress: 6 moves left, .* still to copy`).MatchString(out) {
			t.Errorf("no progress:\n%s", out)
		}
	}
	s.applyAndSignal(os.Kill)
	s.ballast(exitDone, "cancel", "-auto-approve")
	s.beforeSignal = nil
	s.applyAndSignal(os.Interrupt)
	s.ballast(exitDone, "apply", "-auto-approve", "-throttle", "none")
	if got, want := s.history(), "apply done, apply stopped, cancel cancelled, apply aborted"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
