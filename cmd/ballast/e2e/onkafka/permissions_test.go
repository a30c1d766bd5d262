package onkafka

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/cmd/ballast/e2e/internal/e2etest"
	"ballast/cmd/ballast/e2e/internal/hcltext"
	"ballast/state"
	"ballast/test/wait"
)

// aclOf returns a permission as an ACL of ballast's user.
func (s *story) aclOf(r e2etest.Permission) *kadm.ACLBuilder {
	s.Helper()
	op, err := kmsg.ParseACLOperation(r.Operation)
	require.NoError(s, err)
	b := kadm.NewACLs().Allow("User:me").AllowHosts("*").Operations(op).ResourcePatternType(kadm.ACLPatternLiteral)
	switch r.Kind {
	case "topic":
		return b.Topics(r.Name)
	case "group":
		return b.Groups(r.Name)
	}
	return b.Clusters()
}

// documentedPermissionsAreEnoughAndNeeded runs plan, apply and drift over TLS and
// SCRAM with exactly the permissions of docs/guides/connect.md, and with each missing in turn.
func documentedPermissionsAreEnoughAndNeeded(t *testing.T, s *story) {
	client, err := kgo.NewClient(kgo.SeedBrokers(s.kafka.Bootstrap()...))
	require.NoError(t, err)
	t.Cleanup(client.Close)
	admin := kadm.NewClient(client)
	grant := func(r e2etest.Permission) {
		t.Helper()
		done, err := admin.CreateACLs(t.Context(), s.aclOf(r))
		require.NoError(t, err, "%+v", r)
		require.NoError(t, done[0].Err, "%+v", r)
	}
	revoke := func(r e2etest.Permission) {
		t.Helper()
		done, err := admin.DeleteACLs(t.Context(), s.aclOf(r))
		require.NoError(t, err, "%+v", r)
		require.Len(t, done, 1, "%+v", r)
		require.Len(t, done[0].Deleted, 1, "%+v", r)
	}
	errs, err := s.client.CreateTopics(t.Context(), []state.NewTopic{
		{Name: "orders", Assignments: [][]state.BrokerID{{1}, {2}}}, {Name: "retired", Assignments: [][]state.BrokerID{{3}}},
	})
	require.NoError(t, err)
	require.NoError(t, errs[0])
	require.NoError(t, errs[1])
	s.fill("orders", 2, 1_000_000)
	offsets := kadm.Offsets{"orders": {0: {Topic: "orders", At: 1, LeaderEpoch: -1}}}
	wait.Until(s, "a group has read the topic", func() bool {
		return admin.CommitAllOffsets(t.Context(), "billing", offsets) == nil
	})
	s.put("main.hcl", secureCluster(s)+`
topic "orders" {
  partitions          = 3
  replication_factor  = 2
  min_insync_replicas = 1
}
topic "payments" {
  partitions         = 2
  replication_factor = 3
}
absent_topic "retired" {}
`)

	// says repeats a command until it has the given exit code and its output contains all words. One try is
	// not enough, because the brokers learn of an ACL change at different times.
	says := func(r e2etest.Permission, exit int, command []string, words ...string) {
		t.Helper()
		var out string
		defer func() { t.Logf("without %v:\n%s", r, out) }()
		wait.Until(s, fmt.Sprintf("%v is missed without %v", command, r), func() bool {
			cmd, text := s.command(command...)
			cmd.Run()
			out = text.String()
			for _, w := range words {
				if !strings.Contains(out, w) {
					return false
				}
			}
			return cmd.ProcessState.ExitCode() == exit
		})
	}
	permissions := e2etest.DocumentedPermissions(t)
	of := func(command string) (list []e2etest.Permission) {
		for _, r := range permissions {
			if r.Command == command {
				list = append(list, r)
			}
		}
		return list
	}
	s.importsNothingWithoutPermissions()
	for _, r := range of("plan") {
		grant(r)
	}
	wait.Until(s, "plan reads everything", func() bool {
		cmd, out := s.command("plan")
		cmd.Run()
		return cmd.ProcessState.ExitCode() == exitDone && !strings.Contains(out.String(), "needs ")
	})
	dir, out := s.importAsUser(exitDone)
	assert.NotContains(t, out+read(dir+"/cluster.hcl"), "place_replicas",
		"with the permissions of plan, import takes the cluster for a hosted one")
	for _, r := range of("plan") {
		revoke(r)
		exit := exitError
		if r.Kind == "group" || (r.Kind == "cluster" && r.Operation == "DescribeConfigs") {
			// Without these permissions, plan only warns.
			exit = exitDone
		}
		says(r, exit, []string{"plan"}, "needs "+r.Operation)
		grant(r)
	}
	for _, command := range []string{"apply", "journal"} {
		for _, r := range of(command) {
			grant(r)
		}
	}
	for _, r := range of("apply") {
		revoke(r)
		says(r, exitError, []string{"apply", "-auto-approve"}, "Nothing was applied", "--operation "+r.Operation+" --"+r.Kind)
		grant(r)
	}
	snap, err := s.client.Snapshot(t.Context())
	require.NoError(t, err)
	// The refused apply has written nothing.
	require.Len(t, snap.Topic("orders").Partitions, 2)
	require.Nil(t, snap.Topic("payments"))
	require.NotNil(t, snap.Topic("retired"))
	for _, r := range of("journal") {
		revoke(r)
		says(r, exitError, []string{"apply", "-auto-approve"},
			"User:me --operation "+r.Operation+" --"+r.Kind+" ballast-journal")
		grant(r)
	}
	wait.Until(s, "apply has all its permissions", func() bool {
		cmd, out := s.command("apply", "-auto-approve")
		cmd.Run()
		t.Log(out)
		return cmd.ProcessState.ExitCode() == exitDone
	})
	s.ballast(exitDone, "drift")
	s.checkNothingLeft()
	s.waitsForTheQuota(admin)
}

// importAsUser imports the cluster into a new directory, over TLS and SCRAM.
func (s *story) importAsUser(wantExit int) (dir, out string) {
	s.Helper()
	dir = s.T.TempDir()
	code, _, out := runner(s.T)("import", "-bootstrap", s.kafka.SecureBootstrap()[0], "-command-config",
		s.clientProperties(), dir)
	require.Equal(s, wantExit, code, out)
	return dir, out
}

// clientProperties writes the file with which Kafka's tools would connect, and returns its path.
func (s *story) clientProperties() string {
	s.put("client.properties", fmt.Sprintf("security.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-512\n"+
		"ssl.truststore.type=PEM\nssl.truststore.location=%s/ca.pem\n"+
		"sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=\"me\" password=%q;\n",
		s.dir, realPassword))
	return s.dir + "/client.properties"
}

func (s *story) importsNothingWithoutPermissions() {
	_, out := s.importAsUser(exitError)
	assert.Contains(s, out, "User:me --operation Describe --topic '*'", "without permissions")
}

// waitsForTheQuota creates more partitions than controller_mutation_rate allows at once, and checks that
// apply reports the wait. The user's permission to create topics comes only from ACLs on topics, so apply checks
// it with a dry run.
func (s *story) waitsForTheQuota(admin *kadm.Client) {
	const topics = 6
	quota := kadm.AlterClientQuotaEntry{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new("me")}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: "controller_mutation_rate", Value: 2}},
	}
	done, err := admin.AlterClientQuotas(s.Context(), []kadm.AlterClientQuotaEntry{quota})
	require.NoError(s, err)
	require.NoError(s, done[0].Err)
	var blocks strings.Builder
	for i := range topics {
		blocks.WriteString(hcltext.Topic(fmt.Sprint("new-", i), "partitions = 6", "replication_factor = 1"))
	}
	s.put("new.hcl", blocks.String())
	out := s.ballast(exitDone, "apply", "-auto-approve")
	s.Log(out)
	assert.Contains(s, out, "Waiting for the quota controller_mutation_rate")
	assert.NotContains(s, out, "to respond to CreateTopics")
}
