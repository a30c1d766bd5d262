package kafka

import (
	"cmp"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"sync"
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
	// bootstrap is the bootstrap address that answered first.
	bootstrap *connection.Broker

	mu sync.Mutex
	// byID also has the brokers that are no longer alive.
	byID   map[state.BrokerID]*connection.Broker
	live   []*connection.Broker
	closed bool
}

// update replaces the list of live brokers with the one in a metadata answer. It starts to connect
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
		id := state.BrokerID(listed.NodeID)
		b := d.byID[id]
		hasNewAddress := b != nil && b.Address != addressOf(listed)
		isBack := b != nil && !slices.Contains(d.live, b)
		// If b still remembers a failure from the broker's downtime, new requests through b would fail at once.
		hasOldFailure := isBack && b.Health() == connection.Failing
		if hasNewAddress || hasOldFailure {
			b.Close()
			b = nil
		}
		if b == nil {
			b = d.dialer.NewBroker(id, addressOf(listed), d.clusterID)
			b.Probe()
			d.byID[id] = b
		}
		live = append(live, b)
	}
	slices.SortFunc(live, func(a, b *connection.Broker) int { return cmp.Compare(a.ID, b.ID) })
	d.live = live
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
// first those that are known to answer, then untried ones, then failing ones. Within each class the
// brokers are in random order, so that one stale broker does not answer every read.
func (d *directory) ranked() []*connection.Broker {
	live := d.alive()
	byHealth := map[connection.Health][]*connection.Broker{}
	shuffled := pick(live, rand.Perm(len(live)))
	for _, b := range append(shuffled, d.bootstrap) {
		health := b.Health()
		byHealth[health] = append(byHealth[health], b)
	}
	return slices.Concat(byHealth[connection.Answering], byHealth[connection.Untried], byHealth[connection.Failing])
}

// rankedAlive is like the method ranked, but leaves out the bootstrap address.
func (d *directory) rankedAlive() []*connection.Broker {
	return slices.DeleteFunc(d.ranked(), func(b *connection.Broker) bool { return b == d.bootstrap })
}

// checkOutage probes all brokers in the background if several hang, so that their timeouts run in parallel.
// A broker counts as hanging only while a connection to it is being opened. So if the slow broker hangs, checkOutage
// first probes one other broker, and counts the hanging brokers a second later.
func (d *directory) checkOutage(slow *connection.Broker) {
	if !slow.Hangs() {
		return
	}
	isOtherAndAnswers := func(b *connection.Broker) bool { return b != slow && b.Health() == connection.Answering }
	if other := d.find(isOtherAndAnswers); other != nil {
		other.Probe()
	}
	time.AfterFunc(time.Second, d.probeIfSeveralHang)
}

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
	for _, b := range d.byID {
		b.Close()
	}
	d.bootstrap.Close()
}
