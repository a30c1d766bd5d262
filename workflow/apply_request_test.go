package workflow

import (
	"errors"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/apply"
	"ballast/test/snapshotfile"
)

func TestOnlyAnApprovedRequestChangesTheConfiguredCluster(t *testing.T) {
	file := filepath.Join(t.TempDir(), "snapshot.json")
	snapshotfile.Write(t, file, snapshotOf("a"))
	approved := ApplyRequest{AutoApprove: true}
	for name, test := range map[string]struct {
		options   Options
		request   ApplyRequest
		wantError string
		wantWrite bool
	}{
		"approved":  {request: approved, wantWrite: true},
		"confirmed": {request: ApplyRequest{Confirm: func(string) error { return nil }}, wantWrite: true},
		"declined": {
			request: ApplyRequest{Confirm: func(string) error { return errors.New("declined") }}, wantError: "declined",
		},
		"not approved": {wantError: "not approved"},
		"a rehearsal":  {options: Options{Sandbox: file}, request: approved},
		"a rehearsal of a merge": {
			options: Options{Sandbox: file}, request: ApplyRequest{Changed: true}, wantError: "cannot be used together",
		},
		"a speed without a rehearsal": {request: ApplyRequest{AutoApprove: true, Speed: 2}, wantError: "needs -sandbox"},
		"a snapshot file":             {options: Options{Snapshot: file}, request: approved, wantError: "cannot be changed"},
		"brokers that do not exist":   {options: Options{WhatIf: true}, request: approved, wantError: "cannot be applied"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ws := workspaceOf(t, prodBlock+`topic "a" { partitions = 2 }`)
			useCluster(t, ws, snapshotOf("a"))
			test.options.Dir, test.options.Connect = ws.Options.Dir, ws.Options.Connect
			applied, err := Apply(t.Context(), test.options, test.request)
			expectRefusal(t, err, test.wantError)
			assert.Equal(t, err == nil, applied.Exit == apply.ExitDone, "%d", applied.Exit)
			assert.Equal(t, test.wantWrite, Plan(t.Context(), ws.Options).Plan.Empty())
		})
	}
}

func TestACallerWithoutAViewLearnsWhatIsWrongWithTheFiles(t *testing.T) {
	_, err := Apply(t.Context(), Options{Dir: workspaceOf(t, "topic {").Options.Dir}, ApplyRequest{})
	expectRefusal(t, err, "Unclosed configuration block")
}
