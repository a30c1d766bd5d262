package sandbox

import (
	"context"
	"net"
	"sync"
	"syscall"
)

// Network connects clients and brokers in memory. Without sockets, a test can run under testing/synctest, where client
// timeouts also use simulated time. The zero value is ready for use.
type Network struct {
	// listeners maps an address to its *pipeListener.
	listeners sync.Map
	// forwards maps a forwarded address to the address of a listener.
	forwards sync.Map
	// outages maps an address to its Outage.
	outages sync.Map
}

// Outage is a way in which clients fail to reach an address. The cluster does not notice it. On a connection
// that is already open, requests still reach the broker. Only the responses are affected.
type Outage int

const (
	NoOutage Outage = iota
	// Refused refuses new connections. An open connection is reset when the broker responds.
	Refused
	// Dropped makes new connections hang, as a firewall does. On an open connection, the responses are lost.
	Dropped
	// NoDNS makes the lookup of the name fail. An open connection is reset when the broker responds.
	NoDNS
)

// Fail sets the outage of an address. NoOutage ends it.
func (n *Network) Fail(address string, o Outage) { n.outages.Store(address, o) }

func (n *Network) outage(address string) Outage {
	found, _ := n.outages.Load(address)
	o, _ := found.(Outage)
	return o
}

// Forward makes the first address lead to the broker that listens on the second, like a forwarded
// port. An outage of the second address does not affect connections to the first.
func (n *Network) Forward(address, to string) { n.forwards.Store(address, to) }

// Dial connects to a broker, like net.Dialer's DialContext. It fails if no broker listens at the address, or
// if the address has an outage.
func (n *Network) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	failure := func(err error) error { return &net.OpError{Op: "dial", Net: network, Err: err} }
	refused := failure(syscall.ECONNREFUSED)
	switch n.outage(address) {
	case Refused:
		return nil, refused
	case Dropped:
		<-ctx.Done()
		return nil, failure(ctx.Err())
	case NoDNS:
		host, _, _ := net.SplitHostPort(address)
		return nil, failure(&net.DNSError{Name: host, Err: "no such host", IsNotFound: true})
	case NoOutage:
	}
	target := address
	if to, ok := n.forwards.Load(address); ok {
		target = to.(string)
	}
	found, ok := n.listeners.Load(target)
	if !ok {
		return nil, refused
	}
	listener := found.(*pipeListener)
	client, server := net.Pipe()
	select {
	case listener.incoming <- &brokerConn{Conn: server, network: n, dialed: address}:
		return client, nil
	case <-listener.closed:
		return nil, refused
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// brokerConn is a broker's end of a connection in memory. During an outage, no response arrives.
type brokerConn struct {
	net.Conn
	network *Network
	// dialed is the address that the client used.
	dialed string
}

func (c *brokerConn) Write(p []byte) (int, error) {
	switch c.network.outage(c.dialed) {
	case NoOutage:
		return c.Conn.Write(p)
	case Dropped:
		return len(p), nil
	default: // Refused or NoDNS
		return 0, syscall.ECONNRESET
	}
}

// listen opens a broker's port. If n is nil, the sandbox uses the real network, and listen opens a TCP port at the
// broker's address. Otherwise the port is in memory, and its number is 9092 plus the broker's id, whatever b.port is.
// In both cases, the listener's Addr has the port that was opened.
func (n *Network) listen(b *broker) (net.Listener, error) {
	if n == nil {
		return net.Listen("tcp", b.address())
	}
	listener := &pipeListener{
		address:  &net.TCPAddr{IP: net.ParseIP(b.host), Port: 9092 + int(b.id)},
		incoming: make(chan net.Conn),
		closed:   make(chan struct{}),
	}
	n.listeners.Store(listener.address.String(), listener)
	return listener, nil
}

// pipeListener is the net.Listener of a broker on a Network.
type pipeListener struct {
	address  net.Addr
	incoming chan net.Conn
	closed   chan struct{}
	closing  sync.Once
}

func (l *pipeListener) Addr() net.Addr { return l.address }

func (l *pipeListener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.incoming:
		return conn, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *pipeListener) Close() error {
	l.closing.Do(func() { close(l.closed) })
	return nil
}
