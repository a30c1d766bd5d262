package sandbox

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
)

// AnyKey is the key of faults that affect all requests.
const AnyKey int16 = -1

// Fault makes requests fail. Its first four fields select the requests, and the others say what
// happens to them. Several faults can affect the same request. Their delays then add up, and the
// longest Throttle applies. For Code and Rewrite, the fault that was injected last wins.
type Fault struct {
	// Key is the API key of the affected requests, or AnyKey.
	Key int16
	// Brokers limits the fault to requests that these brokers receive. Nil means all brokers.
	Brokers []state.BrokerID
	// The function Only limits the fault to the requests for which it returns true. Nil means all
	// requests.
	Only func(kmsg.Request) bool
	// Times is how many requests the fault affects. 0 means no limit.
	Times int

	// Delay postpones the handling of the request, by the cluster's clock.
	Delay time.Duration
	// Code is an error code for every item of the response. The request is not carried out.
	Code int16
	// NoRequest cuts the connection before the request is carried out.
	NoRequest bool
	// NoResponse cuts the connection after the request is carried out.
	NoResponse bool
	// Unknown makes the brokers not support the request, as with some hosted services.
	Unknown bool
	// Throttle is the throttle time in the response, as if a quota were exceeded.
	Throttle time.Duration
	// Outage is a network failure that starts when a request matches. It affects all brokers that
	// the field Brokers selects. It needs Options.Network.
	Outage Outage

	// Rewrite changes the response, as a broker with a stale or partial view would. It must not
	// change the lists in a metadata response in place, because the cluster shares them.
	Rewrite func(kmsg.Response)

	// hits counts the requests that the fault has affected.
	hits int
	// permanent marks a fault that models how the cluster always behaves. View.LastFault ignores
	// it.
	permanent bool
}

// InjectFault adds a fault, and returns a function that removes it.
func (s *Sandbox) InjectFault(f Fault) (remove func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.faults = append(s.faults, &f)
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.faults = slices.DeleteFunc(s.faults, func(x *Fault) bool { return x == &f })
	}
}

// DropConnections cuts all connections to a broker, which still accepts new ones.
func (s *Sandbox) DropConnections(id state.BrokerID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if b := s.cluster.byID[int32(id)]; b != nil && b.running {
		b.disconnect()
		b.connected, b.disconnect = context.WithCancel(s.ctx)
	}
}

// matchFaults logs a request, and finds the faults that match it. It starts their outages at once. It returns their
// other effects as one Fault, for the caller to carry out.
func (s *Sandbox) matchFaults(broker int32, r received) (effect Fault) {
	c, unlock := s.lock()
	defer unlock()
	s.logRequest(c, broker, r)
	for _, f := range s.faults {
		if !f.matches(state.BrokerID(broker), r) {
			continue
		}
		f.hits++
		if !f.permanent {
			c.lastFault = c.now
		}
		if f.Outage != NoOutage {
			c.startOutage(f)
		}
		effect.addEffect(f)
	}
	return effect
}

// startOutage applies a fault's Outage to all brokers that the fault selects.
func (c *cluster) startOutage(f *Fault) {
	for _, b := range c.brokers {
		if f.selectsBroker(state.BrokerID(b.id)) {
			c.Network.Fail(b.address(), f.Outage)
		}
	}
}

// addEffect merges the effects of a later fault into f.
func (f *Fault) addEffect(later *Fault) {
	f.Delay += later.Delay
	f.Code = cmp.Or(later.Code, f.Code)
	// A broker cuts the connection if it gets a request that it does not support.
	f.NoRequest = f.NoRequest || later.NoRequest || later.Unknown
	f.NoResponse = f.NoResponse || later.NoResponse
	if later.Rewrite != nil {
		f.Rewrite = later.Rewrite
	}
	f.Throttle = max(f.Throttle, later.Throttle)
}

func (f *Fault) matches(broker state.BrokerID, r received) bool {
	matchesKey := f.Key == r.key || f.Key == AnyKey
	usedUp := f.Times > 0 && f.hits >= f.Times
	if !matchesKey || !f.selectsBroker(broker) || usedUp {
		return false
	}
	return f.Only == nil || f.Only(r.request)
}

func (f *Fault) selectsBroker(id state.BrokerID) bool {
	return f.Brokers == nil || slices.Contains(f.Brokers, id)
}

// isUnsupported reports whether a fault removes an API key from the responses to ApiVersions. Only the fields Key and
// Unknown count, so all brokers give the same response. s.mu must be locked.
func (s *Sandbox) isUnsupported(key int16) bool {
	return slices.ContainsFunc(s.faults, func(f *Fault) bool { return f.Key == key && f.Unknown })
}

// configDelay holds the arguments of one call of HideConfig.
type configDelay struct {
	key   string
	delay time.Duration
	reads int
}

// hiddenKey names one config of one resource.
type hiddenKey struct {
	kind kmsg.ConfigResourceType
	name string // the resource, such as a topic's name
	key  string // the config, such as retention.ms
}

// hiddenConfig is a config whose new value DescribeConfigs does not show yet.
type hiddenConfig struct {
	// old is the entry that readers still see, or nil if the config was not set.
	old *configEntry
	// until is the earliest time at which the new value appears.
	until time.Time
	// readsLeft is how many more reads must see the old value, even after that time.
	readsLeft int
}

func (h *hiddenConfig) expired(now time.Time) bool { return h.readsLeft <= 0 && !now.Before(h.until) }

// HideConfig makes DescribeConfigs show new values of a key late. A new value appears only after
// the delay has passed and the old value was read the given number of times. In Kafka, the delay is
// about 60 ms.
func (s *Sandbox) HideConfig(key string, delay time.Duration, reads int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.configDelays = append(s.configDelays, configDelay{key: key, delay: delay, reads: reads})
}

// saveOldConfig must be called before a config changes. If HideConfig applies to the key, it saves
// the value that readers see now.
func (c *call) saveOldConfig(kind kmsg.ConfigResourceType, name, key string) {
	id := hiddenKey{kind: kind, name: name, key: key}
	for _, rule := range c.sandbox.configDelays {
		if rule.key != key {
			continue
		}
		hidden := c.sandbox.hidden[id]
		// If an earlier change is still hidden, readers keep seeing the value from before that change.
		if hidden == nil || hidden.expired(c.now) {
			hidden = &hiddenConfig{}
			c.sandbox.hidden[id] = hidden
			entries, _ := c.configsOf(kind, name, []string{key})
			if at := slices.IndexFunc(entries, func(e configEntry) bool { return e.Name == key }); at >= 0 {
				hidden.old = &entries[at]
			}
		}
		hidden.until = c.now.Add(rule.delay)
		hidden.readsLeft = rule.reads
	}
}

// readWithHiddenConfigs returns a resource's configs as clients see them. A config that HideConfig still hides has its
// old value. Each call counts as one read of that old value, and as a fault for View.LastFault.
func (c *call) readWithHiddenConfigs(r *kmsg.DescribeConfigsRequestResource, entries []configEntry) []configEntry {
	for k, h := range c.sandbox.hidden {
		sameResource := k.kind == r.ResourceType && k.name == r.ResourceName
		requested := r.ConfigNames == nil || slices.Contains(r.ConfigNames, k.key)
		if !sameResource || !requested {
			continue
		}
		if h.expired(c.now) {
			delete(c.sandbox.hidden, k)
			continue
		}
		h.readsLeft--
		c.lastFault = c.now
		entries = slices.DeleteFunc(entries, func(e configEntry) bool { return e.Name == k.key })
		if h.old != nil {
			entries = append(entries, *h.old)
		}
	}
	return entries
}

// DenyConfigs refuses DescribeConfigs of a topic with an authorization error.
func (s *Sandbox) DenyConfigs(topic string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if t := s.cluster.topics[topic]; t != nil {
		t.denied = true
	}
}

// StallMove stops all copying of a partition until ResumeMove.
func (s *Sandbox) StallMove(topic string, partition int32) { s.setStalled(topic, partition, true) }

// ResumeMove lets a stalled partition copy again.
func (s *Sandbox) ResumeMove(topic string, partition int32) { s.setStalled(topic, partition, false) }

func (s *Sandbox) setStalled(topic string, id int32, stalled bool) {
	c, unlock := s.lock()
	defer unlock()
	if p := c.partition(topic, id); p != nil {
		p.stalled = stalled
		c.ratesStale = true
	}
}
