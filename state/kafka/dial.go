package kafka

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

// dial opens an encrypted and authenticated connection. Every connection of
// both libraries is opened here.
func (c *Client) dial(ctx context.Context, _, addr string) (_ net.Conn, err error) {
	began := time.Now()
	defer func() { logDebug("connect", began, err, "address", addr) }()
	ctx, cancel := context.WithTimeout(ctx, min(c.opts.Timeout, maxDialTime))
	defer cancel()
	connect := c.opts.Proxy
	if connect == nil {
		connect = direct.DialContext
	}
	socket, err := connect(ctx, "tcp", addr)
	if err != nil {
		return nil, &dialError{explanation: explainConnect(ctx, err), cause: err}
	}
	conn, err := c.encrypt(ctx, socket, addr)
	if err != nil {
		socket.Close()
		return nil, &dialError{explanation: explainTLS(ctx, err), cause: err}
	}
	if slog.Default().Enabled(ctx, slog.LevelDebug) {
		conn = &loggedConn{Conn: conn, address: addr}
	}
	if err := c.authenticate(ctx, conn, addr); err != nil {
		conn.Close()
		return nil, &dialError{explanation: c.explainSASL(ctx, err), cause: err}
	}
	return conn, nil
}

// dialResponsive returns a dial function that also fails if the broker does not answer a request
// in time. A broker that hangs still accepts connections, and kafka-go would keep choosing it.
func (c *Client) dialResponsive(timeout time.Duration) func(context.Context, string, string) (net.Conn, error) {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := c.dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		_ = conn.SetDeadline(time.Now().Add(timeout))
		if _, err := protocol.RoundTrip(conn, 0, 0, clientName, &apiversions.Request{}); err != nil {
			conn.Close()
			return nil, fmt.Errorf("%s does not answer: %w", addr, err)
		}
		return conn, conn.SetDeadline(time.Time{})
	}
}

// encrypt starts TLS on a connection, if the options ask for it.
func (c *Client) encrypt(ctx context.Context, socket net.Conn, addr string) (net.Conn, error) {
	if c.opts.TLS == nil {
		return socket, nil
	}
	config := c.opts.TLS.Clone()
	if config.ServerName == "" {
		config.ServerName, _, _ = net.SplitHostPort(addr)
	}
	conn := tls.Client(socket, config)
	return conn, conn.HandshakeContext(ctx)
}

// authenticate runs the SASL exchange on an open connection. kafka-go offers it only as a part
// of dialing.
func (c *Client) authenticate(ctx context.Context, conn net.Conn, addr string) error {
	mechanism, err := c.opts.SASL.mechanism()
	if err != nil || mechanism == nil {
		return err
	}
	stop := context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) }) // kafka-go waits without a limit
	dialer := kafka.Dialer{
		ClientID:      clientName,
		SASLMechanism: mechanism,
		DialFunc:      func(context.Context, string, string) (net.Conn, error) { return conn, nil },
	}
	_, err = dialer.DialContext(ctx, "tcp", addr)
	if !stop() && err == nil {
		err = ctx.Err()
	}
	return err
}
