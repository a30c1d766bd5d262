package onkafka

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/cmd/ballast/e2e/internal/e2etest"
	"ballast/test/realkafka"
)

const realPassword = "s3same-open"

// anotherMachineFinishes kills a run in a batch, over TLS and SCRAM and with the journal in the cluster.
// A run from another directory then adopts the moves in progress, and finishes them.
func anotherMachineFinishes(t *testing.T, s *story) {
	s.declareFactor(1)
	s.ballast(exitDone, "apply", "-auto-approve")
	s.fill("orders", 4, 5_000_000)
	text := s.tool(realkafka.TopicCommand, "--describe", "--topic", "ballast-journal")
	assert.Contains(t, text, "cleanup.policy=compact")
	assert.Contains(t, text, "min.insync.replicas=2")
	assert.Contains(t, text, "ReplicationFactor: 3")

	s.declareFactor(2)
	cmd, out := s.command("apply", "-auto-approve", "-throttle", "200kB/s")
	require.NoError(t, cmd.Start())
	s.awaitMoves()
	cmd.Process.Kill()
	cmd.Wait()
	s.switchMachine()
	refused := s.ballast(exitError, "apply", "-auto-approve")
	host, _ := os.Hostname()
	assert.Contains(t, refused, "Another run holds the lock")
	assert.Contains(t, refused, " on "+host+" ")
	// The dead run holds the lock until its session has expired.
	status := s.ballast(exitDone, "status")
	assert.Regexp(t, "An apply (is running|stopped before it finished)", status)
	assert.Contains(t, status, " ballast\n")
	again := s.ballast(exitDone, "apply", "-auto-approve", "-lock-timeout", "2m")
	s.Logf("killed:\n%s\nrefused:\n%s\nand finished elsewhere:\n%s", out, refused, again)
	s.checkNothingLeft()
	for id, list := range s.describe("orders") {
		assert.Len(t, list, 2, "orders-%d", id)
	}
	s.refusesCredentials()
}

// newSecureStory starts three real brokers with listeners for TLS and SCRAM, which ballast uses in these
// stories.
func newSecureStory(t *testing.T, authorizer bool) *story {
	realkafka.Require(t)
	a := e2etest.NewAuthority(t)
	_, _, certificate, key := a.Issue(false)
	secure := &realkafka.Secure{User: "me", Password: realPassword, Certificate: string(certificate), Key: string(key)}
	s := newStoryOn(t, realkafka.Options{Brokers: 3, Authorizer: authorizer, Secure: secure})
	s.put("ca.pem", string(a.PEM))
	t.Setenv("KAFKA_PASSWORD", realPassword)
	return s
}

func (s *story) put(name, text string) {
	s.Helper()
	require.NoError(s, os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o644))
}

// declareFactor writes a configuration with the given replication factor for the topic "orders".
func (s *story) declareFactor(copies int) {
	s.Helper()
	s.put("main.hcl", secureCluster(s)+fmt.Sprintf(`topic "orders" {
  partitions         = 4
  replication_factor = %d
}
`, copies))
}

// secureCluster returns the cluster, journal and apply blocks for a cluster from newSecureStory.
func secureCluster(s *story) string {
	return fmt.Sprintf(`cluster "secure" {
  bootstrap = ["%s"]
  tls { ca_file = "ca.pem" }
  sasl {
    mechanism = "SCRAM-SHA-512"
    username  = "me"
    password  = env("KAFKA_PASSWORD")
  }
}
journal { backend = "kafka" }
apply {
  throttle    = "50MB/s"
  gate_settle = "2s"
}
`, strings.Join(s.kafka.SecureBootstrap(), `", "`))
}

// switchMachine continues in another directory that has only the configuration.
func (s *story) switchMachine() {
	s.Helper()
	from := s.dir
	s.dir = s.T.TempDir()
	for _, name := range []string{"main.hcl", "ca.pem"} {
		text, err := os.ReadFile(filepath.Join(from, name))
		require.NoError(s, err)
		s.put(name, string(text))
	}
	assert.NoDirExists(s, filepath.Join(from, ".ballast"), "there is a journal beside the configuration too")
}

func (s *story) refusesCredentials() {
	s.Helper()
	s.T.Setenv("KAFKA_PASSWORD", "wr0ng-word")
	out := s.ballast(exitError, "status")
	assert.Contains(s, out, "The cluster rejected the credentials")
	assert.NotContains(s, out, "wr0ng-word")
}
