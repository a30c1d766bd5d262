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
	"strings"
	"testing"
	"time"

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
	opts = append(opts, kfake.NumBrokers(2), kfake.TLS(&tls.Config{Certificates: []tls.Certificate{certificate}}), kfake.EnableSASL(), kfake.Superuser(mechanism, "me", "s3cret"))
	c, err := kfake.NewCluster(opts...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c.ListenAddrs(), &tls.Config{RootCAs: pool}
}

// certify makes a self-signed certificate for loopback.
func certify(t *testing.T) (tls.Certificate, *x509.CertPool) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, IsCA: true, BasicConstraintsValid: true}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	must(t, err)
	leaf, err := x509.ParseCertificate(der)
	must(t, err)
	pool := x509.NewCertPool()
	pool.AddCert(leaf)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, pool
}

func TestConnectionsAreEncryptedAndAuthenticated(t *testing.T) {
	for _, mechanism := range []string{connection.Plain, connection.ScramSHA256, connection.ScramSHA512} {
		addrs, config := secure(t, mechanism)
		who := &connection.SASL{Mechanism: mechanism, Username: "me", Password: "s3cret"}
		c := dial(t, kafka.Options{Bootstrap: addrs, TLS: config, SASL: who})
		if s, err := c.Snapshot(t.Context()); err != nil || len(s.Brokers) != 2 {
			t.Errorf("%s: got %v, want no error and len(Brokers) = 2", mechanism, err)
		}
		// The second write reuses a connection.
		for _, name := range []string{"a", "b"} {
			errs, err := c.CreateTopics(t.Context(), []state.NewTopic{{Name: name, Assignments: [][]state.BrokerID{{0}}}})
			if err != nil || errs[0] != nil {
				t.Errorf("%s: got %v %v, want no error and errs[0] = nil", mechanism, errs, err)
			}
		}
	}
}

func TestWrongCredentialsAreReportedButNotPrinted(t *testing.T) {
	for _, mechanism := range []string{connection.Plain, connection.ScramSHA512} {
		addrs, config := secure(t, mechanism)
		who := &connection.SASL{Mechanism: mechanism, Username: "me", Password: "wr0ng"}
		_, err := kafka.Dial(t.Context(), kafka.Options{Bootstrap: addrs, TLS: config, SASL: who})
		var unreachable *kafka.UnreachableError
		if !errors.As(err, &unreachable) || !unreachable.Denied || !strings.Contains(err.Error(), addrs[0]+": authentication failed: it refuses user \"me\"") || strings.Contains(err.Error(), "wr0ng") {
			t.Errorf("%s: got %v, want a denial that names the address and the user, but not the password", mechanism, err)
		}
		if text := fmt.Sprintf("%v %+v %#v %s", who, who, kafka.Options{SASL: who}.SASL, who); strings.Contains(text, "wr0ng") {
			t.Errorf("got %v, want no %q in it", text, "wr0ng")
		}
	}
}

func TestAnUntrustedCertificateIsRefused(t *testing.T) {
	addrs, _ := secure(t, connection.Plain)
	_, other := certify(t)
	for name, config := range map[string]*tls.Config{"another authority": {RootCAs: other}, "none": nil} {
		_, err := kafka.Dial(t.Context(), kafka.Options{Bootstrap: addrs[:1], TLS: config, Timeout: time.Second})
		if err == nil || !strings.Contains(err.Error(), addrs[0]) {
			t.Errorf("%s: got %v, want an error that names %s", name, err, addrs[0])
		}
	}
}

func TestAListenerWithAnotherProtocolIsExplained(t *testing.T) {
	s := start(t, nil)
	_, err := kafka.Dial(t.Context(), kafka.Options{Bootstrap: s.Bootstrap()[:1], TLS: &tls.Config{}})
	if err == nil || !strings.Contains(err.Error(), "remove the tls block") {
		t.Errorf("got %v, want an error and %q in the error", err, "remove the tls block")
	}
	addrs, config := secure(t, connection.Plain)
	_, err = kafka.Dial(t.Context(), kafka.Options{Bootstrap: addrs[:1], TLS: config, SASL: &connection.SASL{Mechanism: "SCRAM-SHA-999", Username: "me"}})
	if err == nil {
		t.Error("no such mechanism")
	}
}

func TestASilentServerDoesNotHoldUpAuthentication(t *testing.T) {
	silent := serve(t, func(c net.Conn) { c.Read(make([]byte, 1000)) })
	began := time.Now()
	_, err := kafka.Dial(t.Context(), kafka.Options{Bootstrap: []string{silent}, SASL: &connection.SASL{Mechanism: connection.Plain, Username: "me"}, Timeout: time.Second})
	if err == nil || time.Since(began) > time.Minute {
		t.Errorf("after %v: %v", time.Since(began), err)
	}
}

func TestCredentialsThatCannotBeUsedAreRefused(t *testing.T) {
	token := func(context.Context) (string, error) { return "t", nil }
	for _, bad := range []*connection.SASL{
		{}, {Mechanism: "GSSAPI", Username: "me"}, {Mechanism: connection.Plain}, {Mechanism: connection.OAuthBearer}, {Mechanism: "oauthbearer", Token: token},
	} {
		if _, err := kafka.Dial(t.Context(), kafka.Options{Bootstrap: []string{"127.0.0.1:1"}, SASL: bad}); err == nil || strings.Contains(err.Error(), "127.0.0.1") {
			t.Errorf("%+v: got %v, want an error and no %q in the error", bad, err, "127.0.0.1")
		}
	}
}

func TestOlderBrokersAreReadInTheirVersions(t *testing.T) {
	c, err := kfake.NewCluster(kfake.NumBrokers(3), kfake.MaxVersions(kversion.V2_8_0()), kfake.SeedTopics(2, "a"))
	must(t, err)
	t.Cleanup(c.Close)
	s, err := dial(t, kafka.Options{Bootstrap: c.ListenAddrs()}).Snapshot(t.Context())
	if err != nil || len(s.Brokers) != 3 || len(s.Topic("a").Partitions) != 2 {
		t.Fatalf("got %+v, %v, want no error, len(Brokers) = 3 and len(Topic(a).Partitions) = 2", s, err)
	}
}

func TestAClientThatHasAuthenticatedIsNotToldToAddSASL(t *testing.T) {
	c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.EnableSASL(), kfake.Superuser(connection.Plain, "me", "s3cret"))
	must(t, err)
	t.Cleanup(c.Close)
	c.ControlKey(metadataKey, func(kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		return nil, errors.New("this closes the connection"), true
	})
	who := &connection.SASL{Mechanism: connection.Plain, Username: "me", Password: "s3cret"}
	_, err = kafka.Dial(t.Context(), kafka.Options{Bootstrap: c.ListenAddrs(), SASL: who})
	if err == nil || !strings.HasSuffix(err.Error(), ": it closes the connection") {
		t.Errorf("got %v, want an error and %q at the end of the error", err, ": it closes the connection")
	}
}
