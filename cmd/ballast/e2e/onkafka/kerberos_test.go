package onkafka

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/state/kafka"
	"ballast/state/kafka/credentials"
	"ballast/test/realkafka"
	"ballast/test/wait"
)

func TestKerberosOnRealKafka(t *testing.T) {
	realkafka.Require(t)
	kdc := realkafka.StartKDC(t)
	kdc.AddPrincipal("deploy/ci", "old.keytab")
	// The new key has a type that the keys of the KDC and the broker lack.
	kdc.Run("kadmin.local", "ktadd", "-e", "aes256-sha2:normal", "-k", "deploy.keytab", "deploy/ci")
	kdc.Run("kinit", "-k", "-t", "deploy.keytab", "-c", "cache", "deploy/ci")
	t.Setenv("KRB5_CONFIG", kdc.Path("krb5.conf"))
	t.Setenv("KRB5CCNAME", "FILE:"+kdc.Path("cache"))
	t.Setenv("KEYTAB", kdc.Path("deploy.keytab"))
	s := newStoryOn(t, realkafka.Options{
		Brokers: 1, KDC: kdc, Authorizer: true,
		Config: map[string]string{"super.users": "User:ANONYMOUS;User:deploy"},
	})
	address := strings.Replace(s.kafka.SecureBootstrap()[0], "127.0.0.1", "localhost", 1)

	// A new user has one broker, and the file that Kafka's tools use.
	s.put("client.properties", "security.protocol=SASL_PLAINTEXT\nsasl.jaas.config="+
		`com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true keyTab="${env:KEYTAB}";`)
	s.ballast(exitDone, "init", "-bootstrap", address, "-command-config", s.dir+"/client.properties")
	s.put("topics.hcl", `topic "orders" { partitions = 2 }`)
	s.ballast(exitDone, "apply", "-auto-approve")

	logIn := func(attribute string, exit int, want string) {
		t.Helper()
		s.put("cluster.hcl", fmt.Sprintf(`
			cluster "c" {
				bootstrap = [%q]
				sasl {
					mechanism = "GSSAPI"
					%s
				}
			}`, address, attribute))
		assert.Contains(t, s.ballast(exit, "topics"), want, "with %q", attribute)
	}
	logIn("", exitDone, "orders")
	logIn(`keytab_file = env("KEYTAB")`, exitDone, "orders")
	logIn(fmt.Sprintf("keytab_file = %q", kdc.Path("old.keytab")), exitError, "get a new keytab")
	logIn(`service_name = "other"`, exitError, `does not know "other/localhost"`)
	kerberosOutlastsItsKeytabAndKDC(t, kdc, address)
	logIn("", exitError, "cannot reach a KDC")
}

// kerberosOutlastsItsKeytabAndKDC opens connections as one long run does. It stops the KDC.
func kerberosOutlastsItsKeytabAndKDC(t *testing.T, kdc *realkafka.KDC, address string) {
	sasl, err := credentials.Kerberos{Keytab: credentials.Input{File: kdc.Path("old.keytab")}}.SASL()
	require.NoError(t, err)
	connect := func() error {
		client, err := kafka.Dial(t.Context(), kafka.Options{Bootstrap: []string{address}, SASL: sasl})
		if err != nil {
			return err
		}
		defer client.Close()
		assert.Equal(t, "User:deploy", client.Principals(t.Context())[0])
		return nil
	}
	require.Error(t, connect(), "an old keytab logs in, want an error")
	require.NoError(t, os.Rename(kdc.Path("deploy.keytab"), kdc.Path("old.keytab")))
	wait.UntilNil(t, "the replaced keytab logs in", connect)
	kdc.Stop()
	require.NoError(t, connect(), "with a ticket but without the KDC")
}
