package e2etest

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
)

// RollingRestart runs the shell loop from docs/guides/brokers.md, which restarts brokers 1 to 4. The loop calls
// restart for each broker, and its checks get wait as the value of -wait. program is the path of ballast.
func RollingRestart(
	t *testing.T, program string, bootstrap []string, wait string, restart func(state.BrokerID) error,
) (exit int, output string) {
	t.Helper()
	page := ReadDoc(t, "guides/brokers.md")
	loop := regexp.MustCompile("(?s)```sh\n(.*?)```").FindStringSubmatch(page)[1]
	const commands = `
		ballast() { echo "$ ballast $*" >&2; "$PROGRAM" "$@" >&2; }
		restart_broker() { echo "$1"; read -r done; }
	`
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
	_ = shell.Wait()
	return shell.ProcessState.ExitCode(), log.String()
}

// RefusesToRestart checks that the documented loop stops before its first restart. The output must match the
// regular expression reason.
func RefusesToRestart(t *testing.T, program string, bootstrap []string, reason string) {
	t.Helper()
	exit, out := RollingRestart(t, program, bootstrap, "1s", func(id state.BrokerID) error {
		return fmt.Errorf("broker %d is restarted", id)
	})
	t.Log(out)
	assert.Equal(t, exitChanges, exit)
	assert.Regexp(t, reason, out)
}

// LeadersOf returns the leader of each partition.
func LeadersOf(t *testing.T, bootstrap []string) map[state.TopicPartition]state.BrokerID {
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
