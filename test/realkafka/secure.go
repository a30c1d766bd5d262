package realkafka

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// Secure describes a second listener of every broker, with TLS. One user can authenticate with
// SCRAM-SHA-512, and anybody can use OAUTHBEARER with an unsigned token. The certificates and the
// key are PEM texts. Certificate must be valid for 127.0.0.1.
type Secure struct {
	User, Password string
	Certificate    string
	// Key is in PKCS #8, without a passphrase.
	Key string

	// ClientAuthorities, if set, makes the listener require client certificates from these
	// authorities. They must also have signed Certificate, which addUser uses to log in.
	ClientAuthorities string
}

// properties returns the server properties of the listener.
func (s *Secure) properties(n *node) map[string]string {
	line := func(pem string) string { return strings.ReplaceAll(strings.TrimSpace(pem), "\n", `\n`) }
	const prefix = "listener.name.secure."
	const modules = "org.apache.kafka.common.security."
	listeners := fmt.Sprintf("PLAINTEXT://127.0.0.1:%d,SECURE://127.0.0.1:%d", n.port, n.securePort)
	p := map[string]string{
		"listeners":                               listeners,
		prefix + "sasl.enabled.mechanisms":        "SCRAM-SHA-512,OAUTHBEARER",
		prefix + "scram-sha-512.sasl.jaas.config": modules + "scram.ScramLoginModule required;",
		prefix + "oauthbearer.sasl.jaas.config":   modules + "oauthbearer.OAuthBearerLoginModule required;",
		prefix + "ssl.keystore.type":              "PEM",
		prefix + "ssl.keystore.certificate.chain": line(s.Certificate),
		prefix + "ssl.keystore.key":               line(s.Key),
	}
	if s.ClientAuthorities != "" {
		p[prefix+"ssl.client.auth"] = "required"
		p[prefix+"ssl.truststore.type"] = "PEM"
		p[prefix+"ssl.truststore.certificates"] = line(s.ClientAuthorities)
	}
	return p
}

// addUser creates the user of the secure listener, and waits until every broker
// accepts its password.
func (c *Cluster) addUser(ctx context.Context, s *Secure) error {
	user := kadm.UpsertSCRAM{User: s.User, Mechanism: kadm.ScramSha512, Iterations: 4096, Password: s.Password}
	result, err := kadm.NewClient(c.client).AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{user})
	if err := errors.Join(err, result.Error()); err != nil {
		return err
	}
	for _, addr := range c.SecureBootstrap() {
		for err := logIn(ctx, addr, s); err != nil; err = logIn(ctx, addr, s) {
			if ctx.Err() != nil {
				return fmt.Errorf("%s does not accept the user: %w", addr, err)
			}
		}
	}
	return nil
}

// logIn authenticates the user at one address.
func logIn(ctx context.Context, addr string, s *Secure) error {
	pair, err := tls.X509KeyPair([]byte(s.Certificate), []byte(s.Key))
	if err != nil {
		return err
	}
	cl, err := kgo.NewClient(
		kgo.SeedBrokers(addr),
		kgo.DialTLSConfig(&tls.Config{InsecureSkipVerify: true, Certificates: []tls.Certificate{pair}}),
		kgo.SASL(scram.Auth{User: s.User, Pass: s.Password}.AsSha512Mechanism()),
		kgo.RetryTimeout(time.Second),
	)
	if err != nil {
		return err
	}
	defer cl.Close()
	return cl.Ping(ctx)
}

// SecureBootstrap returns the addresses of all brokers' secure listeners.
func (c *Cluster) SecureBootstrap() []string {
	var addrs []string
	for _, id := range c.Brokers() {
		addrs = append(addrs, fmt.Sprintf("127.0.0.1:%d", c.nodes[id].securePort))
	}
	return addrs
}
