package connection

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"syscall"

	"github.com/segmentio/kafka-go"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"ballast/state"
)

// DialError says that a connection could not be opened: no request was sent.
type DialError struct {
	explanation error // for the user
	cause       error // franz-go decides by it whether to try another broker
}

func (e *DialError) Error() string   { return e.explanation.Error() }
func (e *DialError) Unwrap() []error { return []error{e.explanation, e.cause} }

// DeniedError says that a broker refuses our credentials.
type DeniedError struct{ why string }

func (e *DeniedError) Error() string { return e.why }

// explainConnect returns why a TCP connection could not be opened.
func explainConnect(ctx context.Context, err error) error {
	if op, ok := errors.AsType[*net.OpError](err); ok && strings.HasPrefix(op.Op, "socks") {
		return fmt.Errorf("no connection through the proxy in ALL_PROXY: %w", op.Err)
	}
	return ExplainFailure(ctx, err)
}

// explainTLS returns why a TLS handshake failed, and what to do.
func explainTLS(ctx context.Context, err error) error {
	var otherName x509.HostnameError
	switch {
	case ctx.Err() != nil:
		return ExplainFailure(ctx, err)
	case errors.As(err, &otherName):
		return fmt.Errorf("its certificate is for another name (%w): use that address, or set server_name in the tls block", otherName)
	case errors.As(err, new(tls.RecordHeaderError)), errors.Is(err, io.EOF), errors.Is(err, syscall.ECONNRESET):
		return errors.New("this listener does not use TLS: remove the tls block, or use the port with TLS")
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return errors.New("its certificate is from an unknown authority: set ca_file in the tls block to the authority's certificate")
	}
	return fmt.Errorf("the TLS handshake failed: %w", socketError(err))
}

// explainSASL returns why authentication failed, and what to do.
func (d *Dialer) explainSASL(ctx context.Context, err error) error {
	authFailed := errors.Is(err, kafka.SASLAuthenticationFailed)
	var denied *DeniedError
	s := d.SASL
	switch {
	case errors.As(err, &denied):
		return denied
	case d.needsCertificate(err):
		return errNoCertificate
	case d.TLS == nil && (errors.Is(err, io.EOF) || errors.Is(err, io.ErrNoProgress)):
		return errors.New("this listener probably needs TLS: add a tls block")
	case !errors.As(err, new(kafka.Error)):
		return ExplainFailure(ctx, err)
	case errors.Is(err, kafka.IllegalSASLState):
		return errors.New("this listener does not use SASL: remove the sasl block, or use the port with SASL")
	case authFailed && s.Mechanism == OAuthBearer:
		return &DeniedError{"it refuses our token (SASL OAUTHBEARER)"}
	case authFailed && s.Mechanism == AWSMSKIAM:
		return &DeniedError{"it refuses the IAM signature for region " + s.Region + " (does the policy allow kafka-cluster:Connect?)"}
	case authFailed:
		return &DeniedError{fmt.Sprintf("authentication failed: it refuses user %q with this password (SASL %s)", s.Username, s.Mechanism)}
	case errors.Is(err, kafka.UnsupportedSASLMechanism):
		return &DeniedError{fmt.Sprintf("this listener does not offer SASL %s", s.Mechanism)}
	}
	return err
}

var errNoCertificate = errors.New("this listener asks for a client certificate: set cert_file and key_file in the tls block")

// needsCertificate reports whether the broker aborted TLS while we have no client certificate.
// With TLS 1.3, that shows only after the handshake.
func (d *Dialer) needsCertificate(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	isTLSAlert := ok && op.Op == "remote error"
	return isTLSAlert && d.TLS != nil && len(d.TLS.Certificates) == 0
}

// ExplainHandshake returns why the first requests to a bootstrap address failed.
func (d *Dialer) ExplainHandshake(ctx context.Context, err error) error {
	var dial *DialError
	switch {
	case errors.As(err, &dial):
		return dial.explanation
	case d.needsCertificate(err):
		return errNoCertificate
	case strings.Contains(err.Error(), "tls alert"): // kgo has no type for this error
		return errors.New("this listener needs TLS: add a tls block")
	case d.SASL == nil && errors.As(err, new(*kgo.ErrFirstReadEOF)):
		return errors.New("it closes the connection: this listener probably needs SASL, so add a sasl block")
	}
	return ExplainFailure(ctx, err)
}

// ErrNoAnswer says that a time limit of ours ended a read.
var ErrNoAnswer = errors.New("no answer in time")

// ErrClosed says that a connection ended before the answer.
var ErrClosed = errors.New("the broker closed the connection")

// ExplainFailure turns the error of a request into a short one for the user. Nil stays nil.
func ExplainFailure(ctx context.Context, err error) error {
	var dial *DialError
	var timeout net.Error
	var code *kerr.Error
	switch {
	case err == nil:
		return nil
	case errors.As(err, &dial):
		return dial
	case errors.As(err, &code):
		return &state.Error{Code: code.Code, Name: code.Message}
	case errors.Is(ctx.Err(), context.Canceled):
		return ctx.Err()
	case ctx.Err() != nil, errors.As(err, &timeout) && timeout.Timeout():
		return ErrNoAnswer
	case kgo.IsRetryableBrokerErr(err), errors.Is(err, io.EOF):
		return ErrClosed
	case errors.Is(err, kgo.ErrClientClosed):
		return errors.New("the connection to the cluster was closed by ballast itself")
	}
	return socketError(err)
}

// socketError removes the operation and the addresses from a network error.
func socketError(err error) error {
	var op *net.OpError
	if errors.As(err, &op) && op.Err != nil {
		var dns *net.DNSError
		if errors.As(op.Err, &dns) {
			return dns
		}
		return op.Err
	}
	return err
}
