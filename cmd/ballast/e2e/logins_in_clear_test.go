package e2e

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/state"
)

const mayUseClear = `ignore_warning "password_in_clear" {}`

func TestNoPasswordCrossesANetworkInTheClear(t *testing.T) {
	t.Parallel()
	onRemote(t, scene{}, func(r *remote) {
		const elsewhere = "192.0.2.1:9092" // This address exists only on the in-memory network.
		r.network.Forward(elsewhere, r.address(1))
		file := filepath.Join(r.dir, "passwords.json")
		require.NoError(t, os.WriteFile(file, []byte(passwordsFor("app.1", "old.1")), 0o600))
		apply := applyAll + " -scram-passwords " + file
		hasLogin := func(user string) bool {
			values, _ := r.Snapshot().ValuesOf(state.LoginOf("User:" + user))
			return len(values) > 0
		}
		r.declareOnly(loginOf("old", "1"))
		assert.NotContains(t, r.succeed(apply).String(), "TLS", "loopback needs none")

		changes := loginOf("app", "1") + `absent_principal "User:old" {}` + "\n"
		r.declareOnly(changes)
		saved := filepath.Join(r.dir, "saved.plan")
		r.expect(exitDone, "plan -bootstrap "+elsewhere+" -out "+saved, mayUseClear)
		r.expect(exitError, "apply -scram-passwords "+file+" -bootstrap "+elsewhere+" -config "+r.dir+" "+saved, "TLS")
		r.expect(exitPartWay, apply+" -bootstrap "+elsewhere, mayUseClear)
		assert.False(t, hasLogin("app"))
		assert.False(t, hasLogin("old"), "a login is still deleted")

		r.declareOnly(changes + mayUseClear)
		r.succeed(apply + " -bootstrap " + elsewhere)
		assert.True(t, hasLogin("app"))
	})
}

func TestAReviewSaysThatAPasswordNeedsTLS(t *testing.T) {
	b := newBranch(t, "")
	b.takeSnapshot()
	for connection, isExposed := range map[string]bool{
		`bootstrap = ["kafka-1:9092"]`:           true,
		"bootstrap = [\"kafka-1:9092\"]\ntls {}": false,
		`bootstrap = ["localhost:9092"]`:         false,
	} {
		b.write("cluster.hcl", blockWith(`cluster "lab"`, connection))
		b.commit("")
		b.commit(loginOf("app", "1"))
		if out := b.review(exitDone, ""); isExposed {
			assert.Contains(t, out, mayUseClear)
		} else {
			assert.NotContains(t, out, mayUseClear, connection)
		}
	}
}

func TestAPropertiesFileWithoutTLSGetsTheWarningOfABlock(t *testing.T) {
	b := newBranch(t, "")
	b.write("client.properties", "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n"+
		`sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="a" password="b";`)
	_, _, errOut := ballast("status", "-command-config", filepath.Join(b.dir, "client.properties"), b.dir)
	assert.Contains(t, errOut, "Credentials are sent without encryption")
}
