package sandbox

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file reads requests from the brokers' connections, applies faults, and passes each request
// to its handler in api.go.

// maxRequest is the longest request that is read, Kafka's socket.request.max.bytes.
const maxRequest = 100 << 20

// serve starts to serve a broker's port in the background, and returns at once. It changes b, so the caller must hold
// s.mu unless the sandbox is still starting.
func (s *Sandbox) serve(b *broker, l net.Listener) {
	b.listener = l
	b.connected, b.disconnect = context.WithCancel(s.ctx)
	context.AfterFunc(s.ctx, func() { l.Close() })
	s.serving.Go(func() { s.acceptConnections(b, l) })
}

// acceptConnections serves each new connection to a broker in its own goroutine, until l is closed.
func (s *Sandbox) acceptConnections(b *broker, l net.Listener) {
	for {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		// Cutting the broker's connections cancels b.connected and replaces it, so read it again for each connection.
		s.mu.Lock()
		untilCut := b.connected
		s.mu.Unlock()
		s.serving.Go(func() { s.serveUntilCut(untilCut, b.id, conn) })
	}
}

// serveUntilCut serves a connection, and then closes it. If ctx ends first, it closes the connection at once.
func (s *Sandbox) serveUntilCut(ctx context.Context, broker int32, conn net.Conn) {
	defer conn.Close()
	stopWatching := context.AfterFunc(ctx, func() { conn.Close() })
	defer stopWatching()
	s.serveConnection(broker, conn)
}

// serveConnection responds to the requests of one connection one after another, as Kafka does. It stops
// when the connection is cut or a request cannot be parsed.
func (s *Sandbox) serveConnection(broker int32, conn net.Conn) {
	host, _, _ := net.SplitHostPort(conn.RemoteAddr().String())
	for {
		raw, err := readFrame(conn)
		if err != nil {
			return
		}
		response, keepOpen := s.respond(broker, host, raw)
		if !keepOpen {
			return
		}
		if _, err := conn.Write(response); err != nil {
			return
		}
	}
}

func readFrame(r io.Reader) ([]byte, error) {
	var size [4]byte
	if _, err := io.ReadFull(r, size[:]); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(size[:])
	if n > maxRequest {
		return nil, fmt.Errorf("a request of %d bytes", n)
	}
	raw := make([]byte, n)
	_, err := io.ReadFull(r, raw)
	return raw, err
}

// received is a request as it came over the wire.
type received struct {
	key, version int16
	correlation  int32
	client       string
	// request is nil if the sandbox does not support this version.
	request kmsg.Request
}

// parse decodes a request with its header. For an unsupported version, it decodes only the header.
// An unknown API key is an error.
func parse(raw []byte) (received, error) {
	b := kbin.Reader{Src: raw}
	r := received{key: b.Int16(), version: b.Int16(), correlation: b.Int32()}
	if client := b.NullableString(); client != nil {
		r.client = *client
	}
	a := apiOf[r.key]
	if a == nil {
		return r, fmt.Errorf("key %d is not served", r.key)
	}
	if r.version < a.min || r.version > a.max {
		return r, b.Complete() // Complete fails if the header was too short.
	}
	r.request = kmsg.RequestForKey(r.key)
	r.request.SetVersion(r.version)
	if r.request.IsFlexible() {
		kmsg.SkipTags(&b)
	}
	if err := b.Complete(); err != nil {
		return r, err
	}
	defer dropSaltedPasswords(r.request)
	return r, r.request.ReadFrom(b.Src)
}

// frame encodes a response with its header.
func frame(correlation int32, resp kmsg.Response) []byte {
	const sizeBytes, correlationBytes = 4, 4
	out := make([]byte, sizeBytes+correlationBytes, 512)
	// ApiVersions always has the old header, because the client does not know the broker's versions yet.
	if resp.IsFlexible() && resp.Key() != kmsg.ApiVersions.Int16() {
		out = append(out, 0) // The header has no tagged fields.
	}
	out = resp.AppendTo(out)
	binary.BigEndian.PutUint32(out, uint32(len(out)-sizeBytes))
	binary.BigEndian.PutUint32(out[sizeBytes:], uint32(correlation))
	return out
}

// respond handles one request, and returns the bytes to send back. If keepOpen is false, the caller must close the
// connection without sending them. The response is empty if the client expects none.
//
// A fault can cut the connection at two points. NoRequest cuts it before the request is carried out. NoResponse cuts it
// afterwards, so that the client cannot know whether the request has had an effect.
func (s *Sandbox) respond(broker int32, host string, raw []byte) (response []byte, keepOpen bool) {
	r, err := parse(raw)
	if err != nil {
		return nil, false
	}
	if r.request == nil {
		// Only ApiVersions has a response for an unsupported version. Any other request ends the connection.
		if r.key != kmsg.ApiVersions.Int16() {
			return nil, false
		}
		return frame(r.correlation, unsupportedVersion()), true
	}
	fault := s.matchFaults(broker, r)
	if fault.Delay > 0 && s.clock.Sleep(s.ctx, fault.Delay) != nil {
		return nil, false
	}
	if fault.NoRequest {
		return nil, false
	}
	// The response starts with one item for each item of the request. If the fault has an error code, every item gets
	// that code. Otherwise the handler fills in the items.
	resp := responseTo(r.request, fault.Code)
	if fault.Code == 0 {
		c := &call{cluster: s.cluster, sandbox: s, broker: s.cluster.byID[broker], client: r.client, host: host}
		s.handle(c, r.request, resp)
	}
	if fault.Rewrite != nil {
		fault.Rewrite(resp)
	}
	if p, ok := r.request.(*kmsg.ProduceRequest); ok && p.Acks == 0 {
		return nil, !fault.NoResponse // With acks=0, the producer expects no response.
	}
	if t, ok := resp.(kmsg.SetThrottleResponse); ok {
		t.SetThrottle(int32(fault.Throttle.Milliseconds()))
	}
	response = frame(r.correlation, resp)
	s.countResponse(r.key, len(response))
	return response, !fault.NoResponse
}

// handle carries out a request, and fills in resp. It calls the observer before and after a write. Both calls happen
// while the cluster is locked, because the APIs that wait are not writes.
func (s *Sandbox) handle(c *call, req kmsg.Request, resp kmsg.Response) {
	a := apiOf[req.Key()]
	if !a.waits { // A handler that can block takes the lock itself.
		_, unlock := s.lock()
		defer unlock()
	}
	if c.Observer != nil && IsWrite(req) {
		afterWrite := c.Observer.Write(View{c.cluster}, c.client, req)
		defer afterWrite()
	}
	a.handle(c, req, resp)
}
