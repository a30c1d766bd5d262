package onkafka

import (
	"encoding/json"
	"fmt"
	"html"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/internal/lists"
	"ballast/test/realkafka"
	"ballast/test/wait"
	"ballast/workflow/report/drift"
)

// reviewedDeployedWatched plays a team's day. The team reviews a plan from a snapshot, applies exactly that
// plan, and finds no drift. Then somebody changes the cluster by hand, and the team repairs it.
func (s *story) reviewedDeployedWatched(c storyConfig) {
	s.Helper()
	snapshot, plan := filepath.Join(s.dir, "prod.json"), filepath.Join(s.dir, "reviewed.plan")
	s.ballast(exitDone, "snapshot", "-out", snapshot)
	c.auditMinISR = 2
	s.write(c)
	comment := s.ballast(exitDone, "plan", "-snapshot", snapshot, "-out", plan, "-format", "markdown")
	// With ZooKeeper the cluster id is random, and can have characters that Markdown escapes.
	assert.Regexp(s, "^<!-- ballast-plan "+s.kafka.ID()+" real -->\n### real: 1 to change", html.UnescapeString(comment))
	s.applySavedPlan(exitDone, plan)
	s.ballast(exitDone, "drift")

	s.tool(realkafka.ConfigCommand, "--alter", "--entity-type", "topics", "--entity-name", "payments", "--add-config",
		"retention.ms=60000")
	s.moveByHand("audit", 0)
	var report drift.Report
	require.NoError(s, json.Unmarshal([]byte(s.ballast(exitChanges, "drift", "-json")), &report))
	named := lists.Map(report.Durable, func(i drift.Item) drift.Item {
		return drift.Item{Kind: i.Kind, Topic: i.Topic, Name: i.Name}
	})
	assert.Contains(s, named, drift.Item{Kind: drift.Config, Topic: "payments", Name: "retention.ms"})
	assert.Contains(s, named, drift.Item{Kind: drift.Placement, Topic: "audit"})
	s.ballast(exitDone, "apply", "-auto-approve")
	s.ballast(exitDone, "drift")
	s.checkNothingLeft()
	s.checkShape("audit", 2, 3)
	out := s.tool(realkafka.ConfigCommand, "--describe", "--entity-type", "topics", "--entity-name", "payments")
	assert.NotContains(s, out, "retention.ms=60000", "apply has not repaired what was altered by hand")

	s.moveByHand("audit", 0)
	s.repairedWithKafkasTool()
	s.checkShape("audit", 2, 3)
}

// repairedWithKafkasTool gives the plan's moves to kafka-reassign-partitions,
// after which nothing is left to repair.
func (s *story) repairedWithKafkasTool() {
	s.Helper()
	plan, moves := filepath.Join(s.T.TempDir(), "repair.plan"), filepath.Join(s.T.TempDir(), "moves.json")
	s.ballast(exitDone, "plan", "-out", plan)
	out, err := exec.Command(s.binary, "reassignment", plan).Output()
	if err == nil {
		err = os.WriteFile(moves, out, 0o644)
	}
	require.NoError(s, err)
	s.tool(realkafka.ReassignCommand, "--reassignment-json-file", moves, "--execute")
	wait.Until(s, "Kafka's tool has moved what the plan moves", func() bool {
		cmd, text := s.command("drift", "-include", "transient")
		cmd.Run()
		return cmd.ProcessState.ExitCode() == exitDone && strings.Contains(text.String(), "No drift.")
	})
}

// applySavedPlan applies a saved plan and checks the exit code.
func (s *story) applySavedPlan(wantExit int, file string, flags ...string) {
	s.Helper()
	cmd, out := s.command(append([]string{"apply", "-config"}, s.dir)...)
	cmd.Args = append(append(cmd.Args[:len(cmd.Args)-1], flags...), file)
	cmd.Run()
	require.Equal(s, wantExit, cmd.ProcessState.ExitCode(), "%s", out)
}

// moveByHand uses Kafka's own tool to put two replicas of a partition into one rack, which the configuration
// does not allow.
func (s *story) moveByHand(topic string, partition int) {
	s.Helper()
	file := filepath.Join(s.T.TempDir(), "by-hand.json")
	doc := fmt.Sprintf(`{"version":1,"partitions":[{"topic":%q,"partition":%d,"replicas":[1,2,3]}]}`, topic, partition)
	require.NoError(s, os.WriteFile(file, []byte(doc), 0o644))
	s.tool(realkafka.ReassignCommand, "--reassignment-json-file", file, "--execute")
	wait.Until(s, "the move by hand has ended", func() bool {
		moves, err := s.client.Reassignments(s.Context())
		return err == nil && len(moves) == 0 && slices.Equal(s.rows(topic)[partition].replicas, []int{1, 2, 3})
	})
}
