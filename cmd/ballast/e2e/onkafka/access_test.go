package onkafka

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"software.sslmate.com/src/go-pkcs12"

	"ballast/cmd/ballast/e2e/internal/e2etest"
	"ballast/state"
	"ballast/test/realkafka"
	"ballast/test/wait"
)

// accessStory is a story on a real cluster that requires a client certificate, a login and ACLs.
type accessStory struct {
	*story
	// stores is the directory with the key stores and trust stores.
	stores string
	// tls is the configuration for the clients that play applications.
	tls *tls.Config
}

// storePassword starts with realPassword, so that one search for a leaked secret finds both.
const storePassword = realPassword + "-store"

// TestAccessOnRealKafka connects with the files of Kafka's own tools, and lets real clients
// try what was granted and revoked.
func TestAccessOnRealKafka(t *testing.T) {
	realkafka.Require(t)
	s := newAccessStory(t)
	own := s.createOwnACLs()
	s.connectsWithEachStore()
	s.connectsWithAFileOfKcat()
	s.connectsWithOAuth()

	s.declare(`principal "User:app" {
  writes            = ["payments.events"]
  reads             = ["payments.*"]
  groups            = ["app"]
  transactional_ids = ["app-*"]
  owns              = ["app-*"]
}`)
	s.run(exitDone, "apply", "-auto-approve")
	declared := map[string]func() error{
		"write":          s.produces("payments.events"),
		"transaction":    s.produces("payments.events", kgo.TransactionalID("app-1")),
		"read":           s.consumes("payments.events", "app"),
		"internal topic": s.creates("app-store-changelog"),
	}
	for _, name := range []string{"write", "transaction", "read", "internal topic"} {
		require.NoError(t, declared[name](), "%s is declared, but", name)
	}
	s.checkDenied(map[string]func() error{
		"write to a topic that it reads": s.produces("payments.refunds"),
		"another transactional id":       s.produces("payments.events", kgo.TransactionalID("other")),
		"another topic":                  s.consumes("salaries", "app"),
		"another group":                  s.consumes("payments.events", "other"),
		"creating another topic":         s.creates("payments.new"),
	})
	s.run(exitDone, "drift")
	s.importPlansEmpty()

	s.declare(`principal "User:me" {}`)
	assert.Contains(t, s.run(exitError, "apply", "-auto-approve"), "lock ballast out")
	s.declare(`principal "User:app" {}`)
	s.run(exitChanges, "drift")
	s.run(exitDone, "apply", "-auto-approve")
	s.checkDenied(declared)
	left, err := s.client.ACLsFrom(t.Context(), 1)
	require.NoError(t, err)
	assert.Equal(t, own, left)
}

func TestEveryACLOnRealKafka(t *testing.T) {
	realkafka.Require(t)
	s := &accessStory{story: newStoryOn(t, realkafka.Options{Brokers: 1, Authorizer: true})}
	s.createACLs(e2etest.RandomACLs(rand.New(rand.NewPCG(1, 0)), 300))
	assert.NotContains(t, s.ballast(exitDone, "import", "-bootstrap", s.kafka.Bootstrap()[0]), "Not imported")
	s.ballast(exitDone, "plan", "-detailed-exitcode")
	e2etest.EmptyPrincipals(t, s.dir)
	s.ballast(exitDone, "apply", "-auto-approve")
	left, err := s.client.ACLsFrom(t.Context(), 1)
	require.NoError(t, err)
	assert.Empty(t, left)
	s.checksRangesOfHostsAsKafkaDoes()
}

// checksRangesOfHostsAsKafkaDoes plans a grant for each range, and then sends that grant to Kafka.
func (s *accessStory) checksRangesOfHostsAsKafkaDoes() {
	for host, exit := range map[string]int{
		"10.0.0.0/8": exitDone, "10.0.0.1/8": exitDone, "0.0.0.0/0": exitDone, "2001:db8::/32": exitDone,
		"10.0.0.0/255.0.0.0": exitError, "10.0.0.0/33": exitError, "10.0/8": exitError, "::ffff:10.0.0.0/104": exitError,
	} {
		require.NoError(s, os.WriteFile(filepath.Join(s.dir, "range.hcl"), fmt.Appendf(nil, `
			principal "User:ranged" {
				allow {
					resources  = ["topic:a"]
					operations = ["Read"]
					hosts      = [%q]
				}
			}`, host), 0o644))
		s.ballast(exit, "plan")
		acl := readACL("User:probe", "a")
		acl.Host = host
		errs, err := s.client.CreateACLs(s.Context(), []state.ACL{acl})
		require.NoError(s, err)
		assert.Equal(s, exit == exitDone, errs[0] == nil, "Kafka accepts %s: %v", host, errs[0])
	}
}

func newAccessStory(t *testing.T) *accessStory {
	a := e2etest.NewAuthority(t)
	stores := t.TempDir()
	require.NoError(a, os.WriteFile(filepath.Join(stores, "trust.PEM"), a.PEM, 0o600))
	for _, args := range []string{
		"-genkeypair -keyalg RSA -dname CN=client -alias client -keystore key.PKCS12",
		"-importkeystore -srckeystore key.PKCS12 -srcstorepass " + storePassword +
			" -destkeystore key.JKS -deststoretype JKS",
		"-importcert -file trust.PEM -alias ca -keystore key.PKCS12",
		"-importcert -file trust.PEM -keystore trust.PKCS12",
		"-importcert -file trust.PEM -keystore trust.JKS -storetype JKS",
	} {
		cmd := exec.Command("keytool",
			strings.Fields(args+" -J-XX:TieredStopAtLevel=1 -noprompt -storepass "+storePassword)...)
		cmd.Dir = stores
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "keytool %s\n%s", args, out)
	}
	store, err := os.ReadFile(filepath.Join(stores, "key.PKCS12"))
	require.NoError(a, err)
	key, leaf, _, err := pkcs12.DecodeChain(store, storePassword)
	require.NoError(a, err)
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	require.NoError(a, err)
	leafPEM := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: leaf.Raw})
	require.NoError(a, os.WriteFile(filepath.Join(stores, "key.PEM"),
		append(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER}), leafPEM...), 0o600))

	_, _, brokerCertificate, brokerKey := a.Issue(false)
	secure := &realkafka.Secure{
		User: "me", Password: realPassword, Certificate: string(brokerCertificate), Key: string(brokerKey),
		ClientAuthorities: string(a.PEM) + string(leafPEM),
	}
	config := map[string]string{"transaction.state.log.num.partitions": "1"}
	s := &accessStory{
		story: newStoryOn(t, realkafka.Options{Brokers: 2, Authorizer: true, Secure: secure, Config: config}), stores: stores,
	}
	s.tls = &tls.Config{
		RootCAs: x509.NewCertPool(), Certificates: []tls.Certificate{{Certificate: [][]byte{leaf.Raw}, PrivateKey: key}},
	}
	s.tls.RootCAs.AddCert(a.Cert)
	return s
}

// createOwnACLs grants ballast its permissions, and returns them. It also adds rules that the first
// apply must revoke.
func (s *accessStory) createOwnACLs() []state.ACL {
	topic := func(name string) state.Resource { return state.Resource{Kind: state.OnTopic, Name: name} }
	acls := state.SortedACLs([]state.ACL{
		{Principal: "User:me", Resource: state.WholeCluster, Operation: state.OpAlter, Host: "*"},
		{Principal: "User:me", Resource: state.WholeCluster, Operation: state.OpDescribeConfigs, Host: "*"},
		{Principal: "User:me", Resource: topic("*"), Operation: state.OpAll, Host: "*"},
		{Principal: "User:app", Resource: topic("payments.events"), Operation: state.OpWrite, Host: "192.0.2.1"},
		{Principal: "User:app", Resource: topic("payments.secret"), Operation: state.OpRead, Host: "*", Deny: true},
	})
	s.createACLs(acls)
	return slices.DeleteFunc(acls, func(acl state.ACL) bool { return acl.Principal != "User:me" })
}

// createACLs adds sorted ACLs to a cluster without any.
func (s *accessStory) createACLs(acls []state.ACL) {
	errs, err := s.client.CreateACLs(s.Context(), acls)
	require.NoError(s, errors.Join(append(errs, err)...))
	for _, id := range s.kafka.Brokers() {
		wait.Until(s, "the broker has the ACLs", func() bool {
			shown, _ := s.client.ACLsFrom(s.Context(), id)
			return slices.Equal(shown, acls)
		})
	}
}

// properties writes client.properties for a type of key store, and returns its path. The lines in more
// override the standard ones.
func (s *accessStory) properties(kind string, more ...string) string {
	lines := []string{
		"bootstrap.servers=" + s.kafka.SecureBootstrap()[0],
		"security.protocol=SASL_SSL",
		"sasl.mechanism=SCRAM-SHA-512",
		scramLogin(realPassword),
	}
	for _, store := range []string{"key", "trust"} {
		lines = append(lines, "ssl."+store+"store.type="+kind,
			"ssl."+store+"store.location="+filepath.Join(s.stores, store+"."+kind))
		if kind != "PEM" {
			lines = append(lines, "ssl."+store+"store.password="+storePassword)
		}
	}
	s.put("client.properties", strings.Join(append(lines, more...), "\n"))
	return filepath.Join(s.dir, "client.properties")
}

func scramLogin(password string) string {
	return `sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="me" password="` +
		password + `";`
}

// run runs ballast, and checks that it shows no secret.
func (s *accessStory) run(exit int, args ...string) string {
	s.Helper()
	out := s.ballast(exit, args...)
	assert.NotContains(s, out, realPassword, "a secret is shown")
	assert.NotContains(s, out, "PRIVATE KEY", "a secret is shown")
	s.Logf("ballast %s:\n%.1500s", args[0], out)
	return out
}

func (s *accessStory) connectsWithEachStore() {
	for _, kind := range []string{"PKCS12", "JKS", "PEM"} {
		file := s.properties(kind)
		out, err := s.kafka.Tool(realkafka.TopicCommand, "--bootstrap-server", s.kafka.SecureBootstrap()[0],
			"--command-config", file, "--list")
		require.NoError(s, err, "kafka-topics with %s\n%s", kind, out)
		s.run(exitDone, "status", "-command-config", file)
	}
	for _, mistake := range []string{
		scramLogin(realPassword + "-wrong"),
		"ssl.keystore.password=" + realPassword,
		"ssl.keystore.location=client.properties",
		"ssl.keystore.location=",
	} {
		s.run(exitError, "status", "-command-config", s.properties("JKS", mistake))
	}
}

func (s *accessStory) connectsWithAFileOfKcat() {
	for password, exit := range map[string]int{realPassword: exitDone, realPassword + "-wrong": exitError} {
		s.put("kcat.conf", strings.Join([]string{
			"metadata.broker.list=" + s.kafka.SecureBootstrap()[0],
			"security.protocol=sasl_ssl",
			"sasl.mechanisms=SCRAM-SHA-512",
			"sasl.username=me",
			"sasl.password=" + password,
			"ssl.ca.location=" + filepath.Join(s.stores, "trust.PEM"),
			"ssl.certificate.location=" + filepath.Join(s.stores, "key.PEM"),
			"ssl.key.location=" + filepath.Join(s.stores, "key.PEM"),
			"session.timeout.ms=45000",
		}, "\n"))
		s.run(exit, "status", "-command-config", filepath.Join(s.dir, "kcat.conf"))
	}
}

func (s *accessStory) connectsWithOAuth() {
	endpoint := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"access_token": %q}`, unsignedToken("me", time.Now().Add(time.Hour)))
	}))
	defer endpoint.Close()
	file := s.properties("JKS", "sasl.mechanism=OAUTHBEARER", "sasl.oauthbearer.token.endpoint.url="+endpoint.URL,
		`sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required `+
			`extension_pool="a" clientId="id" clientSecret="`+realPassword+`";`)
	out := s.run(exitDone, "snapshot", "-command-config", file)
	assert.Contains(s, out, `"reader":["User:me"]`, "ballast does not know its principal")
}

func (s *accessStory) declare(principals string) {
	s.properties("PKCS12")
	s.put("main.hcl", `cluster "real" { properties_file = "client.properties" }
topic "all" {
  for_each           = ["payments.events", "payments.refunds", "salaries"]
  name               = each.key
  partitions         = 1
  replication_factor = 2
}
`+localJournalBlock+principals)
}

// importPlansEmpty imports the cluster into a new directory, and checks that its plan is empty.
func (s *accessStory) importPlansEmpty() {
	file := s.properties("JKS")
	defer func(dir string) { s.dir = dir }(s.dir)
	s.dir = s.TempDir()
	out := s.run(exitDone, "import", "-command-config", file)
	assert.Regexp(s, `3 topics(,| and) 1 principal`, out)
	s.run(exitDone, "plan", "-detailed-exitcode")
}

// asApp returns a function that connects a new client as User:app and calls try with it.
func (s *accessStory) asApp(try func(context.Context, *kgo.Client) error, options ...kgo.Opt) func() error {
	return func() error {
		login := oauth.Auth{Token: unsignedToken("app", time.Now().Add(time.Hour))}.AsMechanism()
		client, err := kgo.NewClient(append(options, kgo.SeedBrokers(s.kafka.SecureBootstrap()...), kgo.DialTLSConfig(s.tls),
			kgo.SASL(login),
			kgo.MetadataMinAge(100*time.Millisecond), kgo.UnknownTopicRetries(-1))...)
		if err != nil {
			return err
		}
		defer client.Close()
		ctx, cancel := context.WithTimeout(s.Context(), 2*time.Minute)
		defer cancel()
		return try(ctx, client)
	}
}

// produces returns a function that writes a record as User:app. It uses a transaction if any option is given.
func (s *accessStory) produces(topic string, transaction ...kgo.Opt) func() error {
	return s.asApp(func(ctx context.Context, client *kgo.Client) error {
		record := &kgo.Record{Topic: topic, Value: []byte("x")}
		if transaction == nil {
			return client.ProduceSync(ctx, record).FirstErr()
		}
		if err := client.BeginTransaction(); err != nil {
			return err
		}
		if err := client.ProduceSync(ctx, record).FirstErr(); err != nil {
			return err
		}
		return client.EndTransaction(ctx, kgo.TryCommit)
	}, transaction...)
}

// consumes returns a function that reads records in a group as User:app, and commits their offsets.
func (s *accessStory) consumes(topic, group string) func() error {
	return s.asApp(func(ctx context.Context, client *kgo.Client) error {
		if err := client.PollFetches(ctx).Err(); err != nil {
			return err
		}
		return client.CommitUncommittedOffsets(ctx)
	}, kgo.ConsumeTopics(topic), kgo.ConsumerGroup(group))
}

func (s *accessStory) creates(topic string) func() error {
	return s.asApp(func(ctx context.Context, client *kgo.Client) error {
		_, err := kadm.NewClient(client).CreateTopic(ctx, 1, 1, nil, topic)
		return err
	})
}

// checkDenied checks that each attempt fails with an authorization error.
func (s *accessStory) checkDenied(attempts map[string]func() error) {
	s.Helper()
	for name, attempt := range attempts {
		require.ErrorContains(s, attempt(), "_AUTHORIZATION_FAILED", "%s must be denied", name)
	}
}

func readACL(principal, topic string) state.ACL {
	return state.ACL{
		Principal: principal, Kind: state.OnTopic, Name: topic, Operation: state.OpRead, Host: "*",
	}
}
