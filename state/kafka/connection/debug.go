package connection

import (
	"encoding/binary"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// loggedConn writes the name and duration of each request to the debug log. Requests come from two senders: ballast's
// own code, and the library kafka-go, which does the SASL exchange for example. To see both, loggedConn finds the
// requests in the bytes that pass through it. It looks only at the headers: the content can hold secrets.
type loggedConn struct {
	net.Conn
	address string

	mu        sync.Mutex
	requests  frameScanner
	responses frameScanner
	// pending has the requests that await a response, oldest first. Kafka responds in that order.
	pending []pendingRequest
}

type pendingRequest struct {
	api  string
	sent time.Time
}

func (c *loggedConn) Write(p []byte) (int, error) {
	c.mu.Lock()
	c.requests.scan(p, func(h frameHeader) {
		c.pending = append(c.pending, pendingRequest{api: kmsg.NameForKey(h.apiKey()), sent: time.Now()})
	})
	c.mu.Unlock()
	return c.Conn.Write(p)
}

func (c *loggedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.responses.scan(p[:n], func(h frameHeader) { c.logOldest(h.frameSize(), nil) })
	if err != nil {
		c.logPending(err)
	}
	return n, err
}

func (c *loggedConn) Close() error {
	c.mu.Lock()
	c.logPending(net.ErrClosed)
	c.mu.Unlock()
	return c.Conn.Close()
}

func (c *loggedConn) logPending(err error) {
	for len(c.pending) > 0 {
		c.logOldest(0, err)
	}
}

func (c *loggedConn) logOldest(bytesRead int64, err error) {
	if len(c.pending) == 0 {
		return // A response without a request means that the other side is not Kafka.
	}
	request := c.pending[0]
	c.pending = c.pending[1:]
	logDebug("request", request.sent, err, "api", request.api, "address", c.address, "bytes_read", bytesRead)
}

// frameHeader is the start of a request or response. The first four bytes are the size of the rest.
// In a request, the next two are the API key.
type frameHeader [6]byte

func (h frameHeader) frameSize() int64 { return 4 + int64(binary.BigEndian.Uint32(h[:4])) }
func (h frameHeader) apiKey() int16    { return int16(binary.BigEndian.Uint16(h[4:])) }

// frameScanner finds the requests or responses in a stream that arrives in pieces of any size.
type frameScanner struct {
	header frameHeader
	// seen counts the bytes of the current frame that have been scanned.
	seen int64
}

// scan takes the next piece, and calls the given function for each frame that ends in it.
func (s *frameScanner) scan(piece []byte, complete func(frameHeader)) {
	const headerSize = int64(len(frameHeader{}))
	for len(piece) > 0 {
		var taken int64
		if s.seen < headerSize {
			// Collect the header. The bytes seen so far are all in it, so s.seen is also the next index to fill.
			taken = int64(copy(s.header[s.seen:], piece))
		} else {
			// Skip the content, up to the end of the frame or of the piece.
			taken = min(int64(len(piece)), s.header.frameSize()-s.seen)
		}
		piece = piece[taken:]
		s.seen += taken
		// Trust frameSize only once the header is complete. Before that, it can have bytes of the previous frame.
		if s.seen >= headerSize && s.seen >= s.header.frameSize() {
			complete(s.header)
			s.seen = 0
		}
	}
}

func logDebug(message string, began time.Time, err error, attributes ...any) {
	attributes = append(attributes, "duration", time.Since(began))
	if err != nil {
		attributes = append(attributes, "error", err)
	}
	slog.Debug(message, attributes...)
}
