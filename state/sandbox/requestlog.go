package sandbox

import (
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
)

// The sandbox keeps a log of the requests that it receives, so that tests can check what a client
// has sent.

// Request is one request that a broker has received, responded or not.
type Request struct {
	// At is the time on the cluster's clock.
	At     time.Time
	Broker state.BrokerID
	Key    int16
	// Writes means that the request asks for a change. A request that only validates does not.
	Writes bool
	// InFlight is set for a write. It lists the topics that were being reassigned when the write
	// arrived.
	InFlight []string
	// Message is the decoded request. It is nil for Produce.
	Message kmsg.Request
}

// maxLogged is how many of the latest requests the log always keeps. At twice that number, it drops the older half.
const maxLogged = 20_000

// logRequest adds a request to those that Requests returns. The caller must hold the sandbox's lock.
func (s *Sandbox) logRequest(c *cluster, broker int32, r received) {
	entry := Request{At: c.now, Broker: state.BrokerID(broker), Key: r.key, Writes: IsWrite(r.request), Message: r.request}
	if r.key == kmsg.Produce.Int16() {
		entry.Message = nil
	}
	if entry.Writes {
		for _, p := range c.movesInFlight() {
			entry.InFlight = append(entry.InFlight, p.topic.name)
		}
		entry.InFlight = slices.Compact(entry.InFlight) // movesInFlight is sorted, so equal names are adjacent.
	}
	if len(s.requests) == 2*maxLogged {
		s.requests = slices.Clone(s.requests[maxLogged:])
	}
	s.requests = append(s.requests, entry)
}

// IsWrite reports whether a request asks for a change of the cluster. A request that only validates does not.
func IsWrite(request kmsg.Request) bool {
	switch m := request.(type) {
	case *kmsg.CreateTopicsRequest:
		return !m.ValidateOnly
	case *kmsg.CreatePartitionsRequest:
		return !m.ValidateOnly
	case *kmsg.AlterClientQuotasRequest:
		return !m.ValidateOnly
	case *kmsg.IncrementalAlterConfigsRequest:
		return !m.ValidateOnly
	}
	return apiOf[request.Key()].writes
}

// Requests returns the requests received so far, oldest first. If API keys are given, it returns
// only the requests with those keys. After very many requests, the oldest are missing: see maxLogged.
func (s *Sandbox) Requests(keys ...int16) []Request {
	return s.logged(func(r Request) bool { return len(keys) == 0 || slices.Contains(keys, r.Key) })
}

// Writes returns the requests received so far that ask for a change.
func (s *Sandbox) Writes() []Request { return s.logged(func(r Request) bool { return r.Writes }) }

func (s *Sandbox) logged(wanted func(Request) bool) []Request {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(s.requests), func(r Request) bool { return !wanted(r) })
}

// ForgetRequests empties the log of requests, and resets Loads.
func (s *Sandbox) ForgetRequests() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.requests = nil
	clear(s.loads)
}

// Load counts responded to requests, and the bytes of the responses.
type Load struct{ Requests, Bytes int64 }

// Loads returns the number of responded to requests and the size of the responses, by API key.
func (s *Sandbox) Loads() map[int16]Load {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.loads)
}

func (s *Sandbox) countResponse(key int16, bytes int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	load := s.loads[key]
	load.Requests++
	load.Bytes += int64(bytes)
	s.loads[key] = load
}
