package sandbox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"ballast/state"
)

// DefaultCopyRate is the bytes per second at which a broker copies without a throttle. The
// planner's estimates assume the same rate.
const DefaultCopyRate = 200_000_000

// Options describe the cluster to start. Only Snapshot is required.
type Options struct {
	// Snapshot is the initial state. The sandbox does not change it.
	Snapshot *state.Snapshot

	// Listen is the HOST:PORT of the first broker. The others use the next ports. Port 0
	// chooses free ones. The default is 127.0.0.1:0. With a Network, each broker's port is 9092 plus its id.
	Listen string
	// Network connects clients and brokers in memory. If it is nil, brokers listen on TCP.
	Network *Network

	// Speed is the speed of time relative to the wall clock. The default is 1. It is ignored if
	// Clock is set.
	Speed float64
	// Clock is NewScaled(Speed) by default.
	Clock Clock
	// Observer is told of every change of the cluster. It is optional.
	Observer Observer

	// Link is the speed of each broker's network link, in bytes per second in each direction. Clients and copies
	// share the link. The default is at least 10 Gbit/s, and far above the traffic of clients; see setDefaultLink.
	Link int64

	// CopyRate limits the copies that have no throttle, in bytes per second for each broker and direction.
	// The default is Link if the caller has set Link, and otherwise DefaultCopyRate.
	CopyRate int64

	// SessionTimeout is how long the controller takes to notice a killed broker. The default is Kafka's, 9 s.
	SessionTimeout time.Duration

	// CopyDelay is how long a new replica waits before it copies. After a large request,
	// Kafka can take 20 s.
	CopyDelay time.Duration

	// SizeStep rounds the size of a copy in DescribeLogDirs down to a multiple of this many
	// bytes. In Kafka, a throttled copy grows in bursts.
	SizeStep int64

	// MetadataLag is how late all brokers show a change of topics, partitions, configs, ACLs or quotas. The
	// controller's responses, such as ListPartitionReassignments, are always current. See also DelayMetadata.
	MetadataLag time.Duration

	// MutationRate is the quota controller_mutation_rate for new topics, in partitions per second. 0 means no limit.
	MutationRate float64

	// Before43 ends a move as Kafka 4.0 to 4.2 do: only once all replicas of the target are in
	// sync, including those that the move does not add. The brokers then list cordoned.log.dirs only if it is set.
	Before43 bool
	// ZooKeeper makes the controller treat moves as with ZooKeeper. They end as with Before43. It accepts each cancel,
	// and deletes at once the copies that a new target drops. A change of a config can elect uncleanly at once.
	ZooKeeper bool
	// UncleanController allows unclean elections in the controller's own file, which no broker shows.
	UncleanController bool
	// LateLogDirs keeps the controller from learning the log dirs of moved replicas. If such a log dir fails, the metadata
	// does not list its followers as offline, and they stay in the ISR.
	LateLogDirs bool

	// Behaviors make the cluster differ from Apache Kafka. The cluster also lacks the requests and configs that
	// Snapshot.NotOffered lists.
	Behaviors []Behavior

	// Stalled lists partitions that start as if StallMove had been called. A replica that is out of sync in
	// Snapshot normally catches up by itself. In a stalled partition, it waits for ResumeMove.
	Stalled []state.TopicPartition
}

// Sandbox is a running cluster. It is safe for concurrent use.
type Sandbox struct {
	clock Clock
	// ctx ends when Close is called.
	ctx     context.Context
	stop    context.CancelFunc
	serving sync.WaitGroup

	// mu guards the fields below it.
	mu             sync.Mutex
	cluster        *cluster
	groups         map[string]*group
	requests       []Request
	loads          map[int16]Load
	faults         []*Fault
	configDelays   []configDelay
	hidden         map[hiddenKey]*hiddenConfig
	lastProducerID int64
}

// Start starts the live brokers of a snapshot. The caller must Close the sandbox. It fails if the snapshot is
// invalid or has no broker, if a behavior is unknown, or if a port cannot be opened.
func Start(o Options) (*Sandbox, error) {
	if o.Snapshot == nil || len(o.Snapshot.Brokers) == 0 {
		return nil, errors.New("a sandbox needs a snapshot with at least one broker")
	}
	for _, b := range o.Behaviors {
		if !slices.Contains(Behaviors, b) {
			return nil, fmt.Errorf("there is no behavior %q. Use one of %s", b, Behaviors)
		}
	}
	if o.Clock == nil {
		o.Clock = NewScaled(o.Speed)
	}
	o.CopyRate = cmp.Or(o.CopyRate, o.Link, DefaultCopyRate)
	o.SessionTimeout = cmp.Or(o.SessionTimeout, 9*time.Second)
	o.SizeStep = cmp.Or(o.SizeStep, 1)
	c, err := load(o)
	if err != nil {
		return nil, err
	}
	for _, b := range c.brokers {
		b.lag = o.MetadataLag
	}
	s := &Sandbox{
		clock:   o.Clock,
		cluster: c,
		loads:   map[int16]Load{},
		groups:  map[string]*group{},
		hidden:  map[hiddenKey]*hiddenConfig{},
	}
	s.disableRequests()
	if o.Link == 0 {
		s.setDefaultLink()
	}
	s.loadGroups()
	s.ctx, s.stop = context.WithCancel(context.Background())
	if err := s.listen(cmp.Or(o.Listen, "127.0.0.1:0")); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// setDefaultLink gives all brokers a link that their clients are far from filling. The speed depends on the clients'
// traffic, so the cluster must be loaded first.
func (s *Sandbox) setDefaultLink() {
	const extraRoomForCopies = 0
	s.SetLink(s.WideLink(extraRoomForCopies))
}

// listen opens the ports of all brokers. If a broker is down, listen records its port number for RestartBroker, and
// closes the port again.
func (s *Sandbox) listen(first string) error {
	host, portText, err := net.SplitHostPort(first)
	firstPort, portErr := strconv.Atoi(portText)
	if err != nil || portErr != nil {
		return fmt.Errorf("sandbox: %q is not host:port", first)
	}
	for i, b := range s.cluster.brokers {
		b.host = cmp.Or(host, "127.0.0.1")
		port := int32(firstPort)
		if firstPort > 0 {
			port += int32(i)
		}
		l, err := s.openPort(b, port)
		if err != nil {
			return fmt.Errorf("sandbox: broker %d: %w", b.id, err)
		}
		systemChosePort := firstPort == 0
		usesTCP := s.cluster.Network == nil
		if systemChosePort && usesTCP {
			b.reservation = reservePort(l)
		}
		if !b.running {
			l.Close()
			continue
		}
		s.serve(b, l)
	}
	return nil
}

// openPort opens a broker's port, and records the address that the broker has got. That address has a different port
// than the wanted one if wanted is 0, or if a Network assigns the ports.
func (s *Sandbox) openPort(b *broker, wanted int32) (net.Listener, error) {
	b.port = wanted
	l, err := s.cluster.Network.listen(b) // If Network is nil, this opens b's address with TCP.
	if err != nil {
		return nil, err
	}
	b.port = int32(l.Addr().(*net.TCPAddr).Port)
	b.static["listeners"] = "PLAINTEXT://" + b.address()
	return l, nil
}

// reservePort keeps a listener's port reserved, so that a stopped broker can restart on it. It connects to the port,
// because the operating system does not hand out a port that has an open connection.
// It returns both ends of the connection, or fewer after an error.
//
// Call it before Sandbox.serve, which would otherwise accept that connection first.
func reservePort(l net.Listener) []net.Conn {
	client, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		return nil
	}
	server, err := l.Accept()
	if err != nil {
		return []net.Conn{client}
	}
	return []net.Conn{client, server}
}

// Bootstrap returns the addresses of the running brokers, in the order of their ids.
func (s *Sandbox) Bootstrap() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	var out []string
	for _, b := range s.cluster.brokers {
		if b.running {
			out = append(out, b.address())
		}
	}
	return out
}

// ClusterID returns the cluster's id.
func (s *Sandbox) ClusterID() string { return s.cluster.id }

// Close stops all brokers, and waits for their goroutines to exit. The error is always nil.
func (s *Sandbox) Close() error {
	s.stop()
	s.serving.Wait()
	for _, b := range s.cluster.brokers {
		for _, conn := range b.reservation {
			conn.Close()
		}
	}
	return nil
}

// lock locks the sandbox and advances the cluster to the present. It returns the function that
// unlocks it.
func (s *Sandbox) lock() (*cluster, func()) {
	s.mu.Lock()
	now := s.clock.Now()
	// Behaviors such as MoveReplicas act at fixed times. runAutomation advances the cluster to each such time that has
	// passed, and acts there. Only then can the cluster advance the rest of the way.
	s.cluster.runAutomation(now)
	s.cluster.advance(now)
	return s.cluster, s.mu.Unlock
}
