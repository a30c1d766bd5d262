package kafka

import (
	"cmp"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
	"ballast/state/kafka/connection"
)

// directory has the brokers of a cluster, as its latest metadata lists them.
type directory struct {
	dialer    *connection.Dialer
	clusterID string
	bootstrap *connection.Broker // the address that answered first

	mu     sync.Mutex
	byID   map[state.BrokerID]*connection.Broker // includes those that are no longer alive
	live   []*connection.Broker
	closed bool
}

// update takes the live brokers from an answer. It connects to new ones at once, so that a command
// waits for all silent brokers at the same time.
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
		isBack := b != nil && !slices.Contains(d.live, b) && b.Health() == connection.Failing
		if b == nil || b.Address != addressOf(listed) || isBack {
			if b != nil {
				b.Close()
			}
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

// ranked returns the live brokers and the bootstrap address, those that answer first. Equal brokers
// are in random order, so that one stale broker does not answer every read.
func (d *directory) ranked() []*connection.Broker {
	live := d.alive()
	byHealth := map[connection.Health][]*connection.Broker{}
	for _, b := range append(pick(live, rand.Perm(len(live))), d.bootstrap) {
		health := b.Health()
		byHealth[health] = append(byHealth[health], b)
	}
	return slices.Concat(byHealth[connection.Answering], byHealth[connection.Untried], byHealth[connection.Failing])
}

// rankedAlive is ranked without the bootstrap address.
func (d *directory) rankedAlive() []*connection.Broker {
	return slices.DeleteFunc(d.ranked(), func(b *connection.Broker) bool { return b == d.bootstrap })
}

// probe checks all brokers at the same time, after a request has waited for long.
func (d *directory) probe() {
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
