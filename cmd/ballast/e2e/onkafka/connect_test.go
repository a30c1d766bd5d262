package onkafka

import (
	"encoding/base64"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"ballast/cmd/ballast/e2e/internal/e2etest"
)

// unsignedToken returns a token that Kafka's test login accepts until it expires.
func unsignedToken(user string, expires time.Time) string {
	part := func(text string) string { return base64.RawURLEncoding.EncodeToString([]byte(text)) }
	return part(`{"alg":"none"}`) + "." + part(fmt.Sprintf(`{"sub":%q,"iat":%d,"exp":%d}`,
		user, time.Now().Add(-2*time.Hour).Unix(), expires.Unix())) + "."
}

// connectionErrorsSayWhatToAdd connects to a real cluster with wrong TLS and SASL settings, and checks that
// each error names the fix.
func connectionErrorsSayWhatToAdd(t *testing.T, s *story) {
	otherCA := e2etest.NewAuthority(t)
	s.put("stranger.pem", string(otherCA.PEM))
	s.put("valid.jwt", unsignedToken("me", time.Now().Add(time.Hour)))
	s.put("expired.jwt", unsignedToken("me", time.Now().Add(-time.Hour)))
	const scram = `sasl { 
    mechanism = "SCRAM-SHA-512"
    username = "me"
    password = env("KAFKA_PASSWORD")
  }`
	token := func(file string) string {
		return `sasl { 
    mechanism = "OAUTHBEARER"
    token_file = "` + file + `"
  }`
	}
	const encrypted = `tls { ca_file = "ca.pem" }`
	secure, plain := s.kafka.SecureBootstrap()[0], s.kafka.Bootstrap()[0]
	for _, c := range []struct{ name, address, tls, sasl, want string }{
		{name: "as it should be", address: secure, tls: encrypted, sasl: scram},
		{name: "with a token", address: secure, tls: encrypted, sasl: token("valid.jwt")},
		{name: "TLS port without tls", address: secure, sasl: scram, want: "add a tls block"},
		{name: "TLS port without anything", address: secure, want: "add a tls block"},
		{name: "SASL port without sasl", address: secure, tls: encrypted, want: "add a sasl block"},
		{name: "another authority", address: secure, tls: `tls { ca_file = "stranger.pem" }`, sasl: scram, want: "ca_file"},
		{name: "no authority", address: secure, tls: `tls {}`, sasl: scram, want: "ca_file"},
		{name: "plain port with tls", address: plain, tls: encrypted, want: "remove the tls block"},
		{name: "plain port with sasl", address: plain, sasl: scram, want: "remove the sasl block"},
		{name: "an expired token", address: secure, tls: encrypted, sasl: token("expired.jwt"), want: "expired"},
		{name: "the controller's port", address: s.kafka.ControllerAddress(), want: "controller"},
	} {
		if c.name == "the controller's port" && s.kafka.Options.ZooKeeper() {
			continue
		}
		s.put("main.hcl", fmt.Sprintf(`
			cluster "c" {
				bootstrap = [%q]
				%s
				%s
			}
		`, c.address, c.tls, c.sasl))
		t.Run(c.name, func(t *testing.T) {
			cmd, out := s.command("status")
			began := time.Now()
			cmd.Run()
			exit := exitError
			if c.want == "" {
				exit = exitDone
			}
			t.Logf("after %s:\n%s", time.Since(began).Round(time.Millisecond), out)
			assert.Equal(t, exit, cmd.ProcessState.ExitCode())
			assert.Contains(t, out.String(), c.want)
		})
	}
}
