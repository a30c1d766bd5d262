package sandbox

import (
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
)

// Request is one request that a broker has received, answered or not.
type Request struct {
	At       time.Time // by the cluster's clock
	Broker   state.BrokerID
	Key      int16
	Writes   bool         // it asks for a change of the cluster (validate-only ones do not)
	InFlight []string     // set for a write: the topics that were being reassigned when it came
	Message  kmsg.Request // as decoded; nil for Produce
}

// maxLogged is how many requests the log keeps at least; then the oldest go.
const maxLogged = 20_000

// log adds a request to those that Requests returns.
func (s *Sandbox) log(c *cluster, broker int32, r received) {
	entry := Request{At: c.now, Broker: state.BrokerID(broker), Key: r.key, Writes: isWrite(r.request), Message: r.request}
	if r.key == kmsg.Produce.Int16() {
		entry.Message = nil
	}
	if entry.Writes {
		for _, p := range c.movesInFlight() {
			entry.InFlight = append(entry.InFlight, p.topic.name)
		}
		entry.InFlight = slices.Compact(entry.InFlight)
	}
	if len(s.requests) == 2*maxLogged {
		s.requests = slices.Clone(s.requests[maxLogged:])
	}
	s.requests = append(s.requests, entry)
}

// isWrite reports whether a request asks for a change of the cluster.
func isWrite(request kmsg.Request) bool {
	switch m := request.(type) {
	case *kmsg.CreateTopicsRequest:
		return !m.ValidateOnly
	case *kmsg.CreatePartitionsRequest:
		return !m.ValidateOnly
	case *kmsg.IncrementalAlterConfigsRequest:
		return !m.ValidateOnly
	}
	return apiOf[request.Key()].writes
}

// Requests returns the requests received so far, oldest first, of the keys
// that are given or of all.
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

// Load counts answered requests, and the bytes of the answers.
type Load struct{ Requests, Bytes int64 }

// Loads returns what clients have asked of the cluster, by API key.
func (s *Sandbox) Loads() map[int16]Load {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.loads)
}

func (s *Sandbox) countAnswer(key int16, bytes int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	load := s.loads[key]
	load.Requests++
	load.Bytes += int64(bytes)
	s.loads[key] = load
}
