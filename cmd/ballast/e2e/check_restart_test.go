package e2e

import (
	"bufio"
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/state"
	"ballast/state/kafka"
	"ballast/state/sandbox"
	"ballast/test/slow"
	"ballast/test/snapshotfile"
)

// rollingRestart runs the shell loop from docs/guides/brokers.md, which restarts brokers 1 to 4. The loop calls
// restart for each broker, and its checks get wait as the value of -wait.
func rollingRestart(
	t *testing.T, bootstrap []string, wait string, restart func(state.BrokerID) error,
) (exit int, output string) {
	t.Helper()
	page, err := os.ReadFile("../../../docs/guides/brokers.md")
	require.NoError(t, err)
	loop := regexp.MustCompile("(?s)```sh\n(.*?)```").FindStringSubmatch(string(page))[1]
	const commands = `
		ballast() { echo "$ ballast $*" >&2; "$PROGRAM" "$@" >&2; }
		restart_broker() { echo "$1"; read -r done; }
	`
	program, err := os.Executable()
	require.NoError(t, err)
	var log bytes.Buffer
	shell := exec.CommandContext(t.Context(), "sh", "-c", commands+strings.ReplaceAll(loop, "-wait 30m", "-wait "+wait))
	shell.Dir = t.TempDir()
	shell.Env = append(os.Environ(), "PROGRAM="+program, "BALLAST_BOOTSTRAP="+strings.Join(bootstrap, ","))
	shell.Stderr = &log
	responses, _ := shell.StdinPipe()
	requests, _ := shell.StdoutPipe()
	require.NoError(t, shell.Start())
	for lines := bufio.NewScanner(requests); lines.Scan(); {
		id, _ := strconv.Atoi(lines.Text())
		require.NoError(t, restart(state.BrokerID(id)))
		fmt.Fprintln(responses)
	}
	shell.Wait()
	return shell.ProcessState.ExitCode(), log.String()
}

// refusesToRestart checks that the documented loop stops before its first restart. The output must match the
// regular expression reason.
func refusesToRestart(t *testing.T, bootstrap []string, reason string) {
	t.Helper()
	exit, out := rollingRestart(t, bootstrap, "1s", func(id state.BrokerID) error {
		return fmt.Errorf("broker %d is restarted", id)
	})
	t.Log(out)
	assert.Equal(t, exitChanges, exit)
	assert.Regexp(t, reason, out)
}

// leadersOf returns the leader of each partition.
func leadersOf(t *testing.T, bootstrap []string) map[state.TopicPartition]state.BrokerID {
	t.Helper()
	client, err := kafka.Dial(t.Context(), kafka.Options{Bootstrap: bootstrap})
	require.NoError(t, err)
	defer client.Close()
	client.AwaitAgreement(t.Context(), nil)
	snap, err := client.Metadata(t.Context(), nil)
	require.NoError(t, err)
	leaders := map[state.TopicPartition]state.BrokerID{}
	for _, topic := range snap.Topics {
		for _, p := range topic.Partitions {
			leaders[state.TopicPartition{Topic: topic.Name, Partition: p.ID}] = p.Leader
		}
	}
	return leaders
}

func TestRollingRestart(t *testing.T) {
	slow.Test(t, "runs many commands")
	t.Parallel()
	snap := snapshotfile.Read(t, "../../../examples/quickstart/snapshot.json")
	box := startChecked(t, sandbox.Options{Snapshot: snap, Speed: 1})
	bootstrap := box.Bootstrap()
	before := leadersOf(t, bootstrap)
	exit, out := rollingRestart(t, bootstrap, "2m", func(id state.BrokerID) error {
		if err := box.StopBroker(id); err != nil {
			return err
		}
		return box.RestartBroker(id)
	})
	require.Equal(t, exitDone, exit, out)
	require.Equal(t, 4, strings.Count(out, "Safe to restart"))
	require.Equal(t, before, leadersOf(t, bootstrap))

	require.NoError(t, box.KillBroker(6))
	refusesToRestart(t, bootstrap, "Broker 6 (does not respond|is down)")
	_, document, _ := ballast("check", "-json", "-without-rack", "r1", "-bootstrap", bootstrap[0])
	checkSchema(t, schemaOf(t, "check"), "check", document)
}

func TestCheckAcceptsTheOutageOnlyOfTheNamedTopics(t *testing.T) {
	file := snapshotOfSingleReplicas(t, "tmp-1")
	for glob, want := range map[string]int{"tmp-*": exitDone, "orders": exitChanges} {
		t.Run(glob, func(t *testing.T) {
			code, out, errOut := ballast("check", "-snapshot", file, "-without-broker", "1", "-accept", glob)
			assert.Equal(t, want, code, "%s\n%s", out, errOut)
		})
	}
}
