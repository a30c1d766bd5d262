package e2e

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/apply/journal"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/slow"
	"ballast/test/wait"
)

// For each kind of step, testdata/kinds has files that an earlier build has written:
//
//	KIND.plan     a saved plan for cluster.json
//	KIND.journal  the journal of a run that was killed while it sent the step's request
//	KIND.json     the cluster at that moment
//
// If this test fails, users' files would fail, too. To change the format of plans on purpose,
// raise plans.Revision, so that old plans get a clear error. Then run:
//
//	BALLAST_TEST_SLOW=1 UPDATE_OLD_FILES=1 go test ./cmd/ballast/e2e -run TestOldFiles
func TestOldFilesKeepWorking(t *testing.T) {
	slow.Test(t, "runs many commands")
	forEachKind(t, func(k *kindTest) {
		file := kindsDir + string(k.kind)
		if os.Getenv("UPDATE_OLD_FILES") != "" {
			k.offline(exitDone, "plan", "-out", file+".plan")
			k.saveInterruptedRun(file)
		}
		_, bootstrap := k.start("cluster.json")
		k.run(exitDone, "apply", "-bootstrap", bootstrap, "-config", k.dir, file+".plan")
		k.run(exitDone, "plan", "-detailed-exitcode", "-bootstrap", bootstrap, k.dir)

		box, bootstrap := k.start(string(k.kind) + ".json")
		k.put(kindsJournal, read(file+".journal"))
		k.run(exitDone, "apply", "-auto-approve", "-bootstrap", bootstrap, k.dir)
		(&machine{T: k.T, dir: k.dir, box: box}).checkNothingLeft()
	})
}

const kindsJournal = journal.LocalDir + "/kinds.journal"

// start starts an embedded cluster from a snapshot in testdata/kinds.
func (k *kindTest) start(snapshot string) (box *sandbox.Sandbox, bootstrap string) {
	box = startChecked(k, sandbox.Options{Snapshot: k.snapshot(snapshot), Speed: 1000})
	return box, box.Bootstrap()[0]
}

// saveInterruptedRun applies the saved plan, and kills the run once it has recorded the step's write.
func (k *kindTest) saveInterruptedRun(file string) {
	box, bootstrap := k.start("cluster.json")
	records := func() string { return read(filepath.Join(k.dir, kindsJournal)) }
	isRecorded := func() bool { return strings.Contains(records(), `"op":"`+string(k.kind)+`"`) }
	box.InjectFault(sandbox.Fault{
		Key: k.request.Int16(), Only: func(kmsg.Request) bool { return isRecorded() }, Delay: 1000 * time.Hour,
	})
	cmd := exec.Command(os.Args[0], "apply", "-bootstrap", bootstrap, "-config", k.dir, file+".plan")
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
