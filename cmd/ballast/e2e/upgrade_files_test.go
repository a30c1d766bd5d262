package e2e

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/apply/journal"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/slow"
	"ballast/test/wait"
	"ballast/workflow"
)

// For each kind of step, testdata/kinds has files that an earlier build has written:
//
//	KIND.N.plan   a saved plan of revision N for cluster.json; KIND.plan is of revision 2
//	KIND.journal  the journal of a run that was killed while it sent the step's request
//	KIND.json     the cluster at that moment
//
// If this test fails, users' files would fail, too. These files never change. After raising plans.Revision, or adding
// a kind of step, add those that are missing:
//
//	BALLAST_TEST_SLOW=1 ADD_OLD_FILES=1 go test ./cmd/ballast/e2e -run TestOldFiles
func TestOldFilesKeepWorking(t *testing.T) {
	slow.Test(t, "runs many commands")
	forEachKind(t, func(k *kindTest) {
		file := kindsDir + string(k.kind)
		plan := k.planOfThisRevision(file)
		if isAdding := os.Getenv("ADD_OLD_FILES") != ""; isAdding && read(plan) == "" {
			k.offline(exitDone, "plan", "-out", plan)
			if read(file+".journal") == "" {
				k.saveInterruptedRun(file, plan)
			}
		}
		_, bootstrap := k.start("cluster.json")
		k.applySaved(bootstrap, plan)
		k.run(exitDone, "plan", "-detailed-exitcode", "-bootstrap", bootstrap, k.dir)

		box, bootstrap := k.start(string(k.kind) + ".json")
		k.put(kindsJournal, read(file+".journal"))
		args := []string{"apply", "-auto-approve", "-bootstrap", bootstrap, k.dir}
		if k.deletesRecords() {
			args = append(args, askingFor(k.key.Target())...)
		}
		k.run(exitDone, args...)
		(&machine{T: k.T, dir: k.dir, box: box}).checkNothingLeft()
	})
}

func (k *kindTest) deletesRecords() bool { return len(k.plan().Losses()) > 0 }

// applySaved applies a saved plan, and types delete if it prompts for that.
func (k *kindTest) applySaved(bootstrap, plan string) {
	if !k.deletesRecords() {
		k.run(exitDone, "apply", "-bootstrap", bootstrap, "-config", k.dir, plan)
		return
	}
	o := workflow.Options{Dir: k.dir, Connect: workflow.ConnectFlags{Bootstrap: []string{bootstrap}}}
	applied, err := workflow.Apply(k.Context(), o, workflow.ApplyRequest{
		PlanFile: plan, ConfirmLoss: func(workflow.LossQuestion) (bool, error) { return true, nil },
	})
	require.NoError(k, err)
	require.EqualValues(k, exitDone, applied.Exit)
}

// planOfThisRevision returns the name of the plan that this build must apply.
func (k *kindTest) planOfThisRevision(file string) string {
	if strings.Contains(read(file+".plan"), fmt.Sprintf(`"revision":%d,`, plans.Revision)) {
		return file + ".plan"
	}
	return fmt.Sprintf("%s.%d.plan", file, plans.Revision)
}

func TestEachSavedPlanCanBeShown(t *testing.T) {
	t.Parallel()
	files, _ := filepath.Glob(kindsDir + "*.plan")
	require.Contains(t, files, kindsDir+"reassign.1.plan")
	for _, file := range files {
		for _, format := range []string{"text", "markdown", "html"} {
			code, _, errOut := ballast("show", "-full", "-format", format, file)
			assert.Equal(t, exitDone, code, "%s: %s", file, errOut)
		}
		_, out, _ := ballast("show", "-json", file)
		assert.Equal(t, read(file)+"\n", out, file)
	}
}

func TestAPlanOfAnEarlierRevisionIsShownWholeUnlessItWasEdited(t *testing.T) {
	t.Parallel()
	saved := read(kindsDir + "reassign.1.plan")
	show := func(text string, flags ...string) (code int, out string) {
		file := filepath.Join(t.TempDir(), "old.plan")
		require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
		code, out, _ = ballast(slices.Concat([]string{"show"}, flags, []string{file})...)
		return code, out
	}
	var indented bytes.Buffer
	require.NoError(t, json.Indent(&indented, []byte(saved), "", "  "))
	_, out := show(indented.String(), "-json")
	assert.Equal(t, saved+"\n", out, "white space is no edit")

	covered := `{"former_field":1,` + saved[1:strings.LastIndex(saved, `"sha256:`)]
	withFormerField := fmt.Sprintf("%s\"sha256:%x\"}\n", covered, sha256.Sum256([]byte(covered)))
	_, out = show(withFormerField, "-json")
	assert.Equal(t, withFormerField, out)

	covered = "{\"note\":\"<a\u200b\\u2028\\u0007é\"," + covered[1:]
	withInvisible := fmt.Sprintf("%s\"sha256:%x\"}\n", covered, sha256.Sum256([]byte(covered)))
	_, printed := show(withInvisible, "-json")
	require.Contains(t, printed, `\u200b`)
	_, out = show(printed, "-json")
	assert.Equal(t, printed, out, "the escapes of -json are no edit")

	for name, edited := range map[string]string{
		"a value":            strings.Replace(saved, `"tool":"`, `"tool":"x`, 1),
		"after the checksum": strings.TrimSuffix(saved, "}") + `,"tool":"x"}`,
		"another document":   saved + "{}",
		"the revision":       strings.Replace(read(kindsDir+"reassign.plan"), `"revision":2`, `"revision":1`, 1),
	} {
		code, _ := show(edited)
		assert.Equal(t, exitError, code, name)
	}
}

func TestAPlanOfAnEarlierRevisionIsNotApplied(t *testing.T) {
	t.Parallel()
	code, _, errOut := ballast("apply", "-sandbox", kindsDir+"cluster.json", kindsDir+"reassign.1.plan")
	assert.Equal(t, exitError, code)
	assert.Contains(t, errOut, "Make another plan")
}

const kindsJournal = journal.LocalDir + "/kinds.journal"

// start starts an embedded cluster from a snapshot in testdata/kinds.
func (k *kindTest) start(snapshot string) (box *sandbox.Sandbox, bootstrap string) {
	box = startChecked(k, sandbox.Options{Snapshot: k.snapshot(snapshot), Speed: 1000})
	return box, box.Bootstrap()[0]
}

// saveInterruptedRun applies the saved plan, and kills the run once it has recorded the step's write.
func (k *kindTest) saveInterruptedRun(file, plan string) {
	box, bootstrap := k.start("cluster.json")
	records := func() string { return read(filepath.Join(k.dir, kindsJournal)) }
	isRecorded := func() bool { return strings.Contains(records(), `"op":"`+string(k.kind)+`"`) }
	box.InjectFault(sandbox.Fault{
		Key: k.request.Int16(), Only: func(kmsg.Request) bool { return isRecorded() }, Delay: 1000 * time.Hour,
	})
	cmd := exec.Command(os.Args[0], "apply", "-bootstrap", bootstrap, "-config", k.dir, plan)
	require.NoError(k, cmd.Start())
	wait.Until(k, "the write is recorded", isRecorded)
	_ = cmd.Process.Kill()
	_ = cmd.Wait()

	var cluster bytes.Buffer
	err := errors.Join(
		state.Encode(&cluster, box.Snapshot()),
		os.WriteFile(file+".json", cluster.Bytes(), 0o644),
		os.WriteFile(file+".journal", k.withoutMachine(records()), 0o644),
		os.RemoveAll(filepath.Join(k.dir, journal.LocalDir)),
	)
	require.NoError(k, err)
}

// withoutMachine replaces the names of the user and the host in a journal.
func (k *kindTest) withoutMachine(records string) (out []byte) {
	for line := range strings.SplitSeq(records, "\n") {
		r, err := journal.Decode([]byte(line))
		require.NoError(k, err)
		if r.Holder != nil {
			r.Holder.User, r.Holder.Host = "user", "host"
		}
		encoded, err := journal.Encode(r)
		require.NoError(k, err)
		out = append(append(out, bytes.TrimSpace(encoded)...), '\n')
	}
	return out
}
