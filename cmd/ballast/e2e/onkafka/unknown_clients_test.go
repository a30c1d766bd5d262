package onkafka

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"ballast/cmd/ballast/e2e/internal/hcltext"
	"ballast/state"
	"ballast/test/wait"
)

// unseenGroupsHoldADeletion tries to delete an idle topic while a DENY rule hides a group, and while a partition of
// __consumer_offsets is offline. The cluster must keep one replica of each such partition.
func unseenGroupsHoldADeletion(t *testing.T, s *story) {
	forever := map[string]string{state.RetentionMs: "-1"}
	s.createTopic(state.NewTopic{Name: "archive", Assignments: [][]state.BrokerID{{1}}, Config: forever})
	s.createTopic(state.NewTopic{Name: "probe", Assignments: [][]state.BrokerID{{1}}})
	client, err := kgo.NewClient(kgo.SeedBrokers(s.kafka.Bootstrap()...))
	require.NoError(t, err)
	t.Cleanup(client.Close)
	old := &kgo.Record{Topic: "archive", Value: []byte("old"), Timestamp: time.Now().Add(-40 * state.Day)}
	require.NoError(t, client.ProduceSync(t.Context(), old).FirstErr())
	admin := kadm.NewClient(client)
	offsets := kadm.Offsets{"probe": {0: {Topic: "probe", LeaderEpoch: -1}}}
	wait.Until(t, "a group has read the other topic", func() bool {
		return admin.CommitAllOffsets(t.Context(), "secret", offsets) == nil
	})
	everything := kadm.NewACLs().Allow("User:me").AllowHosts("*").Operations(kadm.OpAll).
		ResourcePatternType(kadm.ACLPatternLiteral).Topics("*").Groups("*").Clusters()
	denial := kadm.NewACLs().Deny("User:me").DenyHosts("*").Operations(kadm.OpDescribe).
		ResourcePatternType(kadm.ACLPatternLiteral).Groups("secret")
	for _, rule := range []*kadm.ACLBuilder{denial, everything} {
		_, err := admin.CreateACLs(t.Context(), rule)
		require.NoError(t, err)
	}
	localCluster := strings.Replace(secureCluster(s), `backend = "kafka"`, `backend = "local"`, 1)
	s.put("main.hcl", localCluster+`absent_topic "archive" { max_bytes = "1GB" }`+hcltext.OnlyUnused("[]"))

	s.awaitPlan(exitError, `ballast cannot read the offsets of group "secret"`)
	s.ballast(exitError, "apply", "-auto-approve", "-target", "topic.archive")
	_, err = admin.DeleteACLs(t.Context(), denial)
	require.NoError(t, err)
	s.awaitPlan(exitDone, "archive")

	// The broker is only frozen, because it refused the SCRAM user after a restart on Kafka 4.4.
	require.NoError(t, s.kafka.Pause(3))
	defer s.kafka.Resume(3)
	s.awaitPlan(exitError, "a partition of __consumer_offsets is offline")
	s.ballast(exitError, "apply", "-auto-approve", "-target", "topic.archive")
	require.NoError(t, s.kafka.Resume(3))
	s.awaitPlan(exitDone, "archive")
	assert.Contains(t, s.ballast(exitDone, "apply", "-auto-approve", "-target", "topic.archive"), "1 topic deleted")
}

// awaitPlan repeats a plan until it has an exit code and says something.
func (s *story) awaitPlan(code int, says string) {
	s.Helper()
	var last string
	defer func() { s.Log(last) }()
	wait.Until(s, fmt.Sprintf("the plan exits with %d, and says %q", code, says), func() bool {
		cmd, out := s.command("plan")
		_ = cmd.Run()
		last = out.String()
		return cmd.ProcessState.ExitCode() == code && strings.Contains(strings.Join(strings.Fields(last), " "), says)
	})
}
