package kafka_test

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"math/big"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"ballast/state"
	"ballast/state/kafka"
	"ballast/state/kafka/connection"
)

// secure runs a server that requires TLS and a password.
func secure(t *testing.T, mechanism string, opts ...kfake.Opt) ([]string, *tls.Config) {
	t.Helper()
	certificate, pool := certify(t)
	opts = append(opts, kfake.NumBrokers(2), kfake.TLS(&tls.Config{Certificates: []tls.Certificate{certificate}}),
		kfake.EnableSASL(), kfake.Superuser(mechanism, "me", "s3cret"))
	c, err := kfake.NewCluster(opts...)
	require.NoError(t, err)
	t.Cleanup(c.Close)
	return c.ListenAddrs(), &tls.Config{RootCAs: pool}
}

// certify makes a self-signed certificate for loopback.
func certify(t *testing.T) (tls.Certificate, *x509.CertPool) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	template := &x509.Certificate{
		SerialNumber:          big.NewInt(1),
		NotAfter:              time.Now().Add(time.Hour),
		IPAddresses:           []net.IP{net.IPv4(127, 0, 0, 1)},
		IsCA:                  true,
		BasicConstraintsValid: true,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	require.NoError(t, err)
	leaf, err := x509.ParseCertificate(der)
	require.NoError(t, err)
	pool := x509.NewCertPool()
	pool.AddCert(leaf)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, pool
}

func TestConnectionsAreEncryptedAndAuthenticated(t *testing.T) {
	for _, mechanism := range []string{connection.Plain, connection.ScramSHA256, connection.ScramSHA512} {
		t.Run(mechanism, func(t *testing.T) {
			addrs, config := secure(t, mechanism)
			who := &connection.SASL{Mechanism: mechanism, Username: "me", Password: "s3cret"}
			c := dial(t, kafka.Options{Bootstrap: addrs, TLS: config, SASL: who})
			s, err := c.Snapshot(t.Context())
			require.NoError(t, err)
			assert.Len(t, s.Brokers, 2)
			// The second write reuses a connection.
			for _, name := range []string{"a", "b"} {
				errs, err := c.CreateTopics(t.Context(), []state.NewTopic{{Name: name, Assignments: [][]state.BrokerID{{0}}}})
				require.NoError(t, err)
				require.NoError(t, errs[0])
			}
		})
	}
}

func TestWrongCredentialsAreReportedButNotPrinted(t *testing.T) {
	for _, mechanism := range []string{connection.Plain, connection.ScramSHA512} {
		t.Run(mechanism, func(t *testing.T) {
			addrs, config := secure(t, mechanism)
			who := &connection.SASL{Mechanism: mechanism, Username: "me", Password: "wr0ng"}
			_, err := kafka.Dial(t.Context(), kafka.Options{Bootstrap: addrs, TLS: config, SASL: who})
			var unreachable *kafka.UnreachableError
			require.ErrorAs(t, err, &unreachable)
			assert.True(t, unreachable.Denied)
			require.ErrorContains(t, err, addrs[0]+": authentication failed: it refuses user \"me\"")
			assert.NotContains(t, err.Error(), "wr0ng")
			assert.NotContains(t, fmt.Sprintf("%v %+v %#v %s", who, who, kafka.Options{SASL: who}.SASL, who), "wr0ng")
		})
	}
}

func TestAnUntrustedCertificateIsRefused(t *testing.T) {
	addrs, _ := secure(t, connection.Plain)
	_, other := certify(t)
	for name, config := range map[string]*tls.Config{"another authority": {RootCAs: other}, "none": nil} {
		t.Run(name, func(t *testing.T) {
			_, err := kafka.Dial(t.Context(), kafka.Options{Bootstrap: addrs[:1], TLS: config, Timeout: time.Second})
			require.ErrorContains(t, err, addrs[0])
		})
	}
}

func TestAListenerWithAnotherProtocolIsExplained(t *testing.T) {
	s := start(t, nil)
	_, err := kafka.Dial(t.Context(), kafka.Options{Bootstrap: s.Bootstrap()[:1], TLS: &tls.Config{}})
	require.ErrorContains(t, err, "remove the tls block")
	addrs, config := secure(t, connection.Plain)
	_, err = kafka.Dial(t.Context(), kafka.Options{
		Bootstrap: addrs[:1], TLS: config, SASL: &connection.SASL{Mechanism: "SCRAM-SHA-999", Username: "me"},
	})
	require.Error(t, err, "no such mechanism")
}

func TestASilentServerDoesNotHoldUpAuthentication(t *testing.T) {
	silent := serve(t, func(c net.Conn) { c.Read(make([]byte, 1000)) })
	began := time.Now()
	_, err := kafka.Dial(t.Context(), kafka.Options{
		Bootstrap: []string{silent},
		SASL:      &connection.SASL{Mechanism: connection.Plain, Username: "me"},
		Timeout:   time.Second,
	})
	require.Error(t, err)
	assert.LessOrEqual(t, time.Since(began), time.Minute)
}

func TestCredentialsThatCannotBeUsedAreRefused(t *testing.T) {
	token := func(context.Context) (string, error) { return "t", nil }
	for _, bad := range []*connection.SASL{
		{}, {Mechanism: "GSSAPI", Username: "me"}, {Mechanism: connection.Plain}, {Mechanism: connection.OAuthBearer},
		{Mechanism: "oauthbearer", Token: token},
	} {
		_, err := kafka.Dial(t.Context(), kafka.Options{Bootstrap: []string{"127.0.0.1:1"}, SASL: bad})
		require.Error(t, err, "%+v", bad)
		assert.NotContains(t, err.Error(), "127.0.0.1", "%+v", bad)
	}
}

func TestOlderBrokersAreReadInTheirVersions(t *testing.T) {
	c, err := kfake.NewCluster(kfake.NumBrokers(3), kfake.MaxVersions(kversion.V2_8_0()), kfake.SeedTopics(2, "a"))
	require.NoError(t, err)
	t.Cleanup(c.Close)
	s, err := dial(t, kafka.Options{Bootstrap: c.ListenAddrs()}).Snapshot(t.Context())
	require.NoError(t, err)
	require.Len(t, s.Brokers, 3)
	require.Len(t, s.Topic("a").Partitions, 2)
}

func TestAClientThatHasAuthenticatedIsNotToldToAddSASL(t *testing.T) {
	c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.EnableSASL(), kfake.Superuser(connection.Plain, "me", "s3cret"))
	require.NoError(t, err)
	t.Cleanup(c.Close)
	c.ControlKey(metadataKey, func(kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		return nil, errors.New("this closes the connection"), true
	})
	who := &connection.SASL{Mechanism: connection.Plain, Username: "me", Password: "s3cret"}
	_, err = kafka.Dial(t.Context(), kafka.Options{Bootstrap: c.ListenAddrs(), SASL: who})
	require.Error(t, err)
	assert.Regexp(t, ": it closes the connection$", err.Error())
}

func TestASCRAMPasswordIsHashedAsItIsWritten(t *testing.T) {
	const password = "µ² pa´ss"
	addrs, config := secure(t, connection.ScramSHA512, kfake.Superuser(connection.ScramSHA512, "other", password))
	who := &connection.SASL{Mechanism: connection.ScramSHA512, Username: "other", Password: password}
	_, err := dial(t, kafka.Options{Bootstrap: addrs, TLS: config, SASL: who}).Snapshot(t.Context())
	assert.NoError(t, err)
}

func TestOnlyALoginThatIsRefusedForNowIsRepeated(t *testing.T) {
	for message, works := range map[string]bool{"[7]: Too many connects": true, "[7]: Access denied": false} {
		t.Run(message, func(t *testing.T) {
			c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.EnableSASL(), kfake.Superuser(connection.Plain, "me", "pw"))
			require.NoError(t, err)
			defer c.Close()
			c.ControlKey(kmsg.SASLAuthenticate.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
				refusal := r.ResponseKind().(*kmsg.SASLAuthenticateResponse)
				refusal.ErrorCode, refusal.ErrorMessage = kerr.SaslAuthenticationFailed.Code, &message
				return refusal, nil, true // This refuses only the first login.
			})
			who := &connection.SASL{Mechanism: connection.Plain, Username: "me", Password: "pw"}
			client, err := kafka.Dial(t.Context(), kafka.Options{Bootstrap: c.ListenAddrs(), SASL: who})
			if err == nil {
				defer client.Close()
			}
			assert.Equal(t, works, err == nil, "%v", err)
		})
	}
}
