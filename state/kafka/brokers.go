package kafka

import (
	"cmp"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/internal/lists"
	"ballast/state"
	"ballast/state/kafka/connection"
)

// directory keeps a connection.Broker for each broker of a cluster, and follows the latest metadata
// as brokers come and go. Requests use it to find the broker to send to.
type directory struct {
	dialer    *connection.Dialer
	clusterID string
	// bootstrap connects to the bootstrap address that responded first. It is separate from the brokers in byID.
	bootstrap *connection.Broker
	// barrier is nil unless Client.SetBarrier has set one.
	barrier atomic.Pointer[barrier]

	mu sync.Mutex
	// byID also has the brokers that are no longer alive.
	byID   map[state.BrokerID]*connection.Broker
	live   []*connection.Broker
	closed bool
}

// update replaces the list of live brokers with the one in a metadata response. It starts to connect
// to each new broker at once. If several brokers are silent, a command then waits for all of them
// at the same time instead of one after another.
func (d *directory) update(m *kmsg.MetadataResponse) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closed {
		return
	}
	var live []*connection.Broker
	for _, listed := range m.Brokers {
		b := d.byID[state.BrokerID(listed.NodeID)]
		if b == nil {
			b = d.connect(listed)
		} else if b.Address != addressOf(listed) || d.hasFailureFromDowntime(b) {
			b.Close()
			b = d.connect(listed)
		}
		live = append(live, b)
	}
	slices.SortFunc(live, func(a, b *connection.Broker) int { return cmp.Compare(a.ID, b.ID) })
	d.live = live
}

// connect creates the connection.Broker of a listed broker, stores it in byID, and starts to connect in the background.
// d.mu must be locked.
func (d *directory) connect(listed kmsg.MetadataResponseBroker) *connection.Broker {
	id := state.BrokerID(listed.NodeID)
	b := d.dialer.NewBroker(id, addressOf(listed), d.clusterID)
	b.Probe()
	d.byID[id] = b
	return b
}

// hasFailureFromDowntime reports whether a broker was missing from the previous metadata, and b still remembers a
// failure. The broker is back now, but new requests through b would fail at once. d.mu must be locked, and d.live must
// still be the previous list.
func (d *directory) hasFailureFromDowntime(b *connection.Broker) bool {
	wasDown := !slices.Contains(d.live, b)
	return wasDown && b.Health() == connection.Failing
}

func addressOf(b kmsg.MetadataResponseBroker) string {
	return net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
}

// alive returns the live brokers, sorted by id. The caller must not change the list.
func (d *directory) alive() []*connection.Broker {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.live
}

// find returns the first live broker that matches, or nil.
func (d *directory) find(matches func(*connection.Broker) bool) *connection.Broker {
	live := d.alive()
	if i := slices.IndexFunc(live, matches); i >= 0 {
		return live[i]
	}
	return nil
}

// withID returns a live broker, or nil.
func (d *directory) withID(id state.BrokerID) *connection.Broker {
	return d.find(func(b *connection.Broker) bool { return b.ID == id })
}

// ranked returns the live brokers and the bootstrap address in the order in which to ask them:
// first those that are known to respond, then untried ones, then failing ones. Within each class the
// brokers are in random order, so that one stale broker does not respond to every read.
func (d *directory) ranked() []*connection.Broker {
	live := d.alive()
	byHealth := map[connection.Health][]*connection.Broker{}
	shuffled := pick(live, rand.Perm(len(live)))
	for _, b := range append(shuffled, d.bootstrap) {
		health := b.Health()
		byHealth[health] = append(byHealth[health], b)
	}
	return slices.Concat(byHealth[connection.Responding], byHealth[connection.Untried], byHealth[connection.Failing])
}

// withoutBootstrap removes the bootstrap address from a result of the methods ranked or readable.
func (d *directory) withoutBootstrap(brokers []*connection.Broker) []*connection.Broker {
	return slices.DeleteFunc(brokers, func(b *connection.Broker) bool { return b == d.bootstrap })
}

// sampleProbeWait is how long checkOutage gives a healthy broker to respond to a probe. It is a rough choice.
const sampleProbeWait = time.Second

// checkOutage finds out whether a slow broker is part of a wider outage.
//
// If that broker hangs, others may hang too. But a broker that nobody contacts shows no sign of that. So checkOutage
// probes one other broker as a sample. If the sample does not respond either, two brokers hang, and probeIfSeveralHang
// probes all the rest.
func (d *directory) checkOutage(slow *connection.Broker) {
	if !slow.Hangs() {
		return
	}
	isOtherAndResponds := func(b *connection.Broker) bool { return b != slow && b.Health() == connection.Responding }
	if sample := d.find(isOtherAndResponds); sample != nil {
		sample.Probe()
	}
	time.AfterFunc(sampleProbeWait, d.probeIfSeveralHang)
}

// probeIfSeveralHang probes all brokers in the background if at least two hang. Their timeouts then run in parallel,
// instead of one after another as later requests reach each broker.
func (d *directory) probeIfSeveralHang() {
	if len(lists.Filter(d.alive(), (*connection.Broker).Hangs)) < 2 {
		return
	}
	for _, b := range d.ranked() {
		b.Probe()
	}
}

// close closes all connections.
func (d *directory) close() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.closed = true
	if b := d.barrier.Load(); b != nil {
		b.stop()
	}
	for _, b := range d.byID {
		b.Close()
	}
	d.bootstrap.Close()
}
