package connection

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"regexp"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/state"
)

func TestNetworkErrorsSayWhatToChange(t *testing.T) {
	ctx := t.Context()
	plain := &Dialer{Timeout: time.Second}
	anonymous := &Dialer{TLS: &tls.Config{}}
	certified := &Dialer{TLS: &tls.Config{Certificates: make([]tls.Certificate, 1)}}
	during := func(op, text string) error { return &net.OpError{Op: op, Err: errors.New(text)} }
	timeout := &net.OpError{Op: "read", Err: os.ErrDeadlineExceeded}
	explained := func(cause state.Cause, err error) string { return fmt.Sprintf("%s: %v", cause, err) }
	encrypting := func(err error) string { return explained(plain.explainTLS(ctx, err)) }
	first := func(d *Dialer, err error) string { return explained(d.explainFirstExchange(ctx, err, time.Second)) }
	later := func(err error) string { return explained(explainExchange(ctx, err, time.Second)) }
	for _, c := range []struct{ got, want string }{
		{
			explained(plain.explainConnect(during("socks connect", "refused"))),
			"unreachable: no connection through the proxy in ALL_PROXY: refused",
		},
		{explained(plain.explainConnect(during("dial", "refused"))), "unreachable: refused"},
		{
			explained(plain.explainConnect(&net.DNSError{Name: "k", Err: "no such host"})),
			"dns: DNS lookup of k failed: no such host",
		},
		{explained(plain.explainConnect(timeout)), "unreachable: the connection timed out after 1s"},

		{encrypting(timeout), "silent: it accepts the connection, but does not respond within 1s"},
		{encrypting(tls.RecordHeaderError{}), "handshake: this listener does not use TLS"},
		{encrypting(io.EOF), "handshake: it closes the connection during the TLS handshake"},
		{encrypting(during("read", "reset")), "handshake: it closes the connection during the TLS handshake"},
		{encrypting(during("remote error", "no cipher")), "handshake: the TLS handshake failed: no cipher"},
		{
			explained(plain.explainSASL(ctx, fmt.Errorf("SASL: %w", &loginError{"a token", io.EOF}))),
			"handshake: getting a token: EOF",
		},

		{
			first(anonymous, during("remote error", "bad certificate")),
			"handshake: this listener asks for a client certificate",
		},
		{first(certified, during("remote error", "bad certificate")), "handshake: bad certificate"},
		{first(anonymous, during("read", "reset")), "silent: it closes the connection"},
		{first(plain, kerr.RebootstrapRequired), "misrouted: this address leads to another broker"},

		{later(timeout), "timeout: no response to this request within 1s"},
		{later(during("write", "broken pipe")), "silent: it closes the connection"},
		{later(io.ErrUnexpectedEOF), "silent: it closes the connection"},
		{later(io.ErrClosedPipe), "silent: it closes the connection"},
		{later(during("remote error", "bad record")), "silent: bad record"},

		{ExplainFailure(ctx, context.DeadlineExceeded).Error(), "no response in time"},
		{ExplainFailure(ctx, io.EOF).Error(), "the broker closed the connection"},
		{ExplainFailure(ctx, during("dial", "refused")).Error(), "refused"},
	} {
		t.Run(c.want, func(t *testing.T) {
			assert.Regexp(t, "^"+regexp.QuoteMeta(c.want), c.got)
		})
	}
}

func TestAResponseInAnotherProtocolIsNamed(t *testing.T) {
	for response, want := range map[string]string{
		"\x15\x03\x03\x00":   "needs TLS",
		"HTTP/1.1 400":       "responds in HTTP",
		"\x15\x00\x00\x00":   "not in Kafka's protocol, or larger than 200 MiB",
		"\x7f\x03\x00\x00":   "not in Kafka's protocol, or larger than 200 MiB",
		"\x00\x00\x00\x02\a": "ended in the middle of the response",
	} {
		t.Run(response, func(t *testing.T) {
			_, err := readFrame(bytes.NewBufferString(response))
			require.ErrorContains(t, err, want)
		})
	}
}

func TestAResponseThatStallsIsATimeoutAndNotCutOff(t *testing.T) {
	stalled := iotest.ErrReader(&net.OpError{Op: "read", Err: os.ErrDeadlineExceeded})
	_, err := readFrame(io.MultiReader(strings.NewReader("\x00\x00\x00\x02\a"), stalled))
	require.ErrorIs(t, err, os.ErrDeadlineExceeded)
}
