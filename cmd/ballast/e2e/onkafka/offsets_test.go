package onkafka

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"ballast/cmd/ballast/e2e/internal/e2etest"
	"ballast/test/realkafka"
	"ballast/test/wait"
	"ballast/workflow/report/groups"
)

// stoppedApplicationsAreReset needs the groups of streamsApplicationsStop. They have read the one record of "orders".
func (s *clientStory) stoppedApplicationsAreReset() {
	l := s.newOffsetsLab()
	out := l.run(exitDone, "groups")
	for _, row := range []string{"totals streams", "joins classic", "packers share"} {
		assert.Contains(s, out, row)
	}
	assert.Contains(s, l.reset(exitError, "packers", "-to earliest"), "kafka-share-groups")
	assert.Contains(s, l.run(exitDone, "reset-offsets -group joins -to latest -dry-run"), "kafka-streams-application-reset")
	wait.Until(s.T, "the streams group is empty", func() bool { return *l.report("-group totals").Groups[0].Members == 0 })
	assert.Contains(s, e2etest.Unwrapped(l.reset(exitDone, "totals", "-topic orders -to earliest")),
		"reads 1 record again")
}

func (s *clientStory) transactionsAndKafkasFilesAreUnderstood() {
	l := s.newOffsetsLab()
	s.create("paid", 1, nil)
	l.reset(exitDone, "audit", "-topic paid -to earliest")
	producer, err := kgo.NewClient(kgo.SeedBrokers(l.bootstrap...), kgo.TransactionalID("payer"),
		kgo.TransactionTimeout(10*time.Minute))
	require.NoError(s, err)
	defer producer.Close()
	require.NoError(s, producer.BeginTransaction())
	require.NoError(s, producer.ProduceSync(s.Context(), &kgo.Record{Topic: "paid"}).FirstErr())
	assert.Contains(s, l.run(exitDone, "groups -group audit"), "open transaction at 0")
	require.NoError(s, producer.EndTransaction(s.Context(), kgo.TryCommit))
	offset := func() int64 { return *l.report("-group audit").Groups[0].Partitions[0].Offset }
	wait.Until(s.T, "the marker is written", func() bool { return *l.report("-group audit").Groups[0].Lag == 2 })

	script := func(flags ...string) string {
		common := []string{"--bootstrap-server", s.kafka.Address(1), "--group", "audit", "--reset-offsets"}
		out, err := s.kafka.Tool(realkafka.GroupCommand, append(common, flags...)...)
		require.NoError(s, err, out)
		return out
	}
	export := script("--topic", "paid", "--to-latest", "--export", "--dry-run")
	require.NoError(s, os.WriteFile(filepath.Join(l.dir, "export.csv"), []byte(export), 0o644))
	out := l.reset(exitDone, "audit", "-from-file export.csv")
	assert.Contains(s, out, "skips 1 record in 1 partition", "the marker does not count")
	assert.EqualValues(s, 2, offset())
	script("--execute", "--from-file", filepath.Join(l.dir, regexp.MustCompile(`old-offsets\S+`).FindString(out)))
	assert.Zero(s, offset())
}

// offsetsLab runs the commands for groups in a directory without a configuration.
type offsetsLab struct {
	*testing.T
	binary, dir string
	bootstrap   []string
}

func (s *story) newOffsetsLab() *offsetsLab {
	return &offsetsLab{T: s.T, binary: s.binary, dir: s.TempDir(), bootstrap: s.kafka.Bootstrap()}
}

// run runs a command in the lab's directory, and returns its output without line wraps.
func (l *offsetsLab) run(code int, line string) string {
	l.Helper()
	return e2etest.Unwrapped(l.output(code, line))
}

func (l *offsetsLab) output(code int, line string) string {
	l.Helper()
	cmd := exec.Command(l.binary, append(strings.Fields(line), "-bootstrap", strings.Join(l.bootstrap, ","))...)
	cmd.Dir = l.dir
	out, _ := cmd.CombinedOutput()
	require.Equal(l, code, cmd.ProcessState.ExitCode(), "%s\n%s", line, out)
	return string(out)
}

// reset resets a group without asking, and returns the output as it was printed.
func (l *offsetsLab) reset(code int, group, flags string) string {
	l.Helper()
	return l.output(code, "reset-offsets -auto-approve -group "+group+" "+flags)
}

func (l *offsetsLab) report(flags string) (r groups.Report) {
	l.Helper()
	args := append(strings.Fields("groups -json "+flags), "-bootstrap", l.bootstrap[0], l.dir)
	code, out, errOut := runner(l.T)(args...)
	require.Equal(l, exitDone, code, errOut)
	e2etest.CheckSchema(l.T, e2etest.SchemaOf(l.T, "groups"), "groups", out)
	require.NoError(l, json.Unmarshal([]byte(out), &r))
	return r
}
