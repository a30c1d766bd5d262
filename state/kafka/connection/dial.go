package connection

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"time"

	"github.com/segmentio/kafka-go"
	"github.com/segmentio/kafka-go/protocol"
	"github.com/segmentio/kafka-go/protocol/apiversions"
)

// maxDialTime limits how long it takes to open a connection, so that there is time left to try
// another broker.
const maxDialTime = 15 * time.Second

// ClientID is the client id in the brokers' logs and metrics.
const ClientID = "ballast"

// Dialer opens connections to brokers.
type Dialer struct {
	Timeout time.Duration // for one connection
	TLS     *tls.Config   // nil: no encryption; without a ServerName, the address's host is used
	SASL    *SASL         // nil: no authentication
	Proxy   DialFunc      // nil: connect directly
}

// Check reports what is wrong with the credentials, without connecting.
func (d *Dialer) Check() error {
	_, err := d.SASL.mechanism()
	return err
}

// Dial opens an encrypted and authenticated connection. Every connection of
// kafka-go and franz-go is opened here.
func (d *Dialer) Dial(ctx context.Context, _, addr string) (_ net.Conn, err error) {
	began := time.Now()
	defer func() { logDebug("connect", began, err, "address", addr) }()
	ctx, cancel := context.WithTimeout(ctx, min(d.Timeout, maxDialTime))
	defer cancel()
	connect := d.Proxy
	if connect == nil {
		connect = direct.DialContext
	}
	socket, err := connect(ctx, "tcp", addr)
	if err != nil {
		return nil, &DialError{explanation: explainConnect(ctx, err), cause: err}
	}
	conn, err := d.encrypt(ctx, socket, addr)
	if err != nil {
		socket.Close()
		return nil, &DialError{explanation: explainTLS(ctx, err), cause: err}
	}
	if slog.Default().Enabled(ctx, slog.LevelDebug) {
		conn = &loggedConn{Conn: conn, address: addr}
	}
	if err := d.authenticate(ctx, conn, addr); err != nil {
		conn.Close()
		return nil, &DialError{explanation: d.explainSASL(ctx, err), cause: err}
	}
	return conn, nil
}

// DialResponsive returns a dial function that also fails if the broker does not answer a request
// in time. A broker that hangs still accepts connections, and kafka-go would keep choosing it.
func (d *Dialer) DialResponsive(timeout time.Duration) func(context.Context, string, string) (net.Conn, error) {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := d.Dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		_ = conn.SetDeadline(time.Now().Add(timeout))
		if _, err := protocol.RoundTrip(conn, 0, 0, ClientID, &apiversions.Request{}); err != nil {
			conn.Close()
			return nil, fmt.Errorf("%s does not answer: %w", addr, err)
		}
		return conn, conn.SetDeadline(time.Time{})
	}
}

// encrypt starts TLS on a connection, if d.TLS is set.
func (d *Dialer) encrypt(ctx context.Context, socket net.Conn, addr string) (net.Conn, error) {
	if d.TLS == nil {
		return socket, nil
	}
	config := d.TLS.Clone()
	if config.ServerName == "" {
		config.ServerName, _, _ = net.SplitHostPort(addr)
	}
	conn := tls.Client(socket, config)
	return conn, conn.HandshakeContext(ctx)
}

// authenticate runs the SASL exchange on an open connection. kafka-go offers it only as a part
// of dialing.
func (d *Dialer) authenticate(ctx context.Context, conn net.Conn, addr string) error {
	mechanism, err := d.SASL.mechanism()
	if err != nil || mechanism == nil {
		return err
	}
	stop := context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) }) // kafka-go waits without a limit
	dialer := kafka.Dialer{
		ClientID:      ClientID,
		SASLMechanism: mechanism,
		DialFunc:      func(context.Context, string, string) (net.Conn, error) { return conn, nil },
	}
	_, err = dialer.DialContext(ctx, "tcp", addr)
	if !stop() && err == nil {
		err = ctx.Err()
	}
	return err
}
