package workflow

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"ballast/config/diag"
	"ballast/planner/plans"
)

func TestAPredictionForConsumersShowsThatItsPlanHasErrors(t *testing.T) {
	for hcl, fails := range map[string]bool{`topic "a" {}`: false, `topic "a" { replication_factor = 2 }`: true} {
		ws := workspaceOf(t, hcl)
		useCluster(t, ws, snapshotOf("a"))
		reporter := record(ws)
		p, _, err := planForConsumers(t.Context(), ws, "")
		if err != nil || p.Errored != fails || (reporter.shown != "") != fails {
			t.Fatalf("%s: got %q, %v, want errors in the plan and in the reporter: %t", hcl, reporter.shown, err, fails)
		}

		var text bytes.Buffer
		must(t, plans.Encode(&text, p))
		file := filepath.Join(t.TempDir(), "plan.json")
		must(t, os.WriteFile(file, text.Bytes(), 0o644))
		ws = workspaceIn(t, t.TempDir())
		useCluster(t, ws, snapshotOf("a"))
		reporter = record(ws)
		if _, _, err = planForConsumers(t.Context(), ws, file); err != nil || strings.Contains(reporter.shown, "the plan has errors") != fails {
			t.Errorf("%s, from a file: got %q, %v", hcl, reporter.shown, err)
		}
	}
}

func TestConsumersNeedNoConfigurationOnlyIfTheFlagsNameTheCluster(t *testing.T) {
	ws := workspaceIn(t, t.TempDir())
	useCluster(t, ws, snapshotOf("a"))
	if p, snap, err := planForConsumers(t.Context(), ws, ""); err != nil || p != nil || snap.Topic("a") == nil {
		t.Errorf("got %+v, %+v, %v, want no error, p = nil and snap.Topic(a) other than nil", p, snap, err)
	}
	ws = workspaceIn(t, t.TempDir())
	reporter := record(ws)
	_, _, err := planForConsumers(t.Context(), ws, "")
	if !errors.Is(err, diag.ErrShown) || !errors.As(err, new(*diag.Failure)) || reporter.shown == "" {
		t.Errorf("without the flags: got %q, %v", reporter.shown, err)
	}
}
