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
	"ballast/cmd/ballast/e2e/internal/hcltext"
	"ballast/test/realkafka"
	"ballast/test/wait"
)

const bothMechanisms = `mechanisms = ["SCRAM-SHA-256", "SCRAM-SHA-512"]`

// anApplicationLogsIn takes a login through its life, and tries its passwords with Kafka's Java client.
func anApplicationLogsIn(t *testing.T, s *story) {
	passwords := filepath.Join(t.TempDir(), "passwords.json")
	require.NoError(t, os.WriteFile(passwords, []byte(e2etest.PasswordsFor("app.1", "app.2", "me.1")), 0o600))
	// The plain listener's user is a super user.
	asAdmin := fmt.Sprintf("cluster \"real\" { bootstrap = [%q] }\n", s.kafka.Bootstrap()[0])
	apply := func(hcl string) {
		s.put("main.hcl", asAdmin+hcl)
		s.ballast(exitDone, "apply", "-auto-approve", "-scram-passwords", passwords)
	}

	apply(hcltext.Login("app", "1", bothMechanisms))
	s.awaitLogin("app.1", true)
	apply(hcltext.Login("app", "2"))
	s.awaitLogin("app.2", true)
	s.awaitLogin("app.1", false)
	described := s.tool(realkafka.ConfigCommand, "--describe", "--entity-type", "users", "--entity-name", "app")
	assert.Contains(t, described, "SCRAM-SHA-512=iterations=8194")
	assert.NotContains(t, described, "SCRAM-SHA-256")
	apply(`absent_principal "User:app" {}`)
	s.awaitLogin("app.2", false)

	apply(hcltext.Block(`principal "User:me"`, hcltext.Block("allow", `resources = ["cluster"]`, `operations = ["All"]`),
		"allow_cluster_lockout = true"))
	s.put("main.hcl", strings.Replace(secureCluster(s), `"kafka"`, `"local"`, 1)+
		hcltext.Login("me", "1", "allow_cluster_lockout = true"))
	assert.Contains(t, s.ballast(exitError, "apply", "-auto-approve", "-scram-passwords", passwords), "ballast's own")
}

// awaitLogin waits until the Java client can log in with a password, or until the brokers reject it.
func (s *story) awaitLogin(key string, works bool) {
	s.Helper()
	var escaped strings.Builder // Java reads a properties file as Latin-1.
	for _, r := range e2etest.PasswordOf(key) {
		fmt.Fprintf(&escaped, `\u%04x`, r)
	}
	user, _, _ := strings.Cut(key, ".")
	properties := filepath.Join(s.T.TempDir(), "client.properties")
	require.NoError(s, os.WriteFile(properties, fmt.Appendf(nil, `security.protocol=SASL_SSL
ssl.truststore.type=PEM
ssl.truststore.location=%s
sasl.mechanism=SCRAM-SHA-512
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="%s" password="%s";
`, filepath.Join(s.dir, "ca.pem"), user, &escaped), 0o600))
	wait.UntilNil(s.T, fmt.Sprintf("the password %s works: %t", key, works), func() error {
		out, err := s.kafka.Tool(realkafka.TopicCommand,
			"--bootstrap-server", s.kafka.SecureBootstrap()[0], "--command-config", properties, "--list")
		if (works && err == nil) || (!works && strings.Contains(out, "invalid credentials")) {
			return nil
		}
		return fmt.Errorf("the client says: %s", out)
	})
}
