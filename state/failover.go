package state

import "slices"

// Failover is the busiest broker after the worst failure of each kind.
type Failover struct {
	Broker *Peak `json:"broker_loss"`
	Rack   *Peak `json:"rack_loss,omitempty"` // nil unless live brokers are in two racks or more
}

// Peak is the broker that sends most after a failure.
type Peak struct {
	Failed     []BrokerID `json:"failed"`
	FailedRack string     `json:"failed_rack,omitempty"`
	Broker     BrokerID   `json:"broker"`
	NetworkOut int64      `json:"network_out_bytes_per_second"` // to consumers and followers
}

// Failover returns the worst failures if the partitions of s are placed as in layout, which can
// be s itself. It returns nil if a rate is unknown, or fewer than two brokers are alive.
func (s *Snapshot) Failover(layout *Snapshot) *Failover {
	t := newTraffic(s, layout)
	if t == nil || len(t.brokers) < 2 {
		return nil
	}
	out := &Failover{}
	var racks []string
	inRack := map[string][]BrokerID{}
	for _, b := range t.brokers {
		out.Broker = higher(out.Broker, t.peakWithout([]BrokerID{b.ID}, ""))
		if b.Rack != "" && inRack[b.Rack] == nil {
			racks = append(racks, b.Rack)
		}
		inRack[b.Rack] = append(inRack[b.Rack], b.ID)
	}
	for _, rack := range racks {
		if len(racks) > 1 {
			out.Rack = higher(out.Rack, t.peakWithout(inRack[rack], rack))
		}
	}
	return out
}

func higher(a, b *Peak) *Peak {
	if a == nil || b.NetworkOut > a.NetworkOut {
		return b
	}
	return a
}

// NetworkOutWithout returns the bytes per second that each live broker sends once some others have
// failed. It returns nil if a rate is unknown.
func (s *Snapshot) NetworkOutWithout(failed []BrokerID) map[BrokerID]int64 {
	t := newTraffic(s, s)
	if t == nil {
		return nil
	}
	out := map[BrokerID]int64{}
	for at, rate := range t.without(failed) {
		if id := t.brokers[at].ID; !slices.Contains(failed, id) {
			out[id] = rate
		}
	}
	return out
}

// traffic is what the live brokers send. They are known by their index in brokers.
type traffic struct {
	brokers []*Broker
	indexOf map[BrokerID]int
	sends   []int64     // by broker
	streams [][]*stream // by broker: those of its replicas
}

// stream is the traffic of one partition.
type stream struct {
	write, read int64
	replicas    []int // the live ones: the leader, then those that Kafka can elect in its order, then the rest
	electable   int   // how many of them can lead
}

// newTraffic returns nil if the traffic of a partition with a leader is unknown.
func newTraffic(measured, layout *Snapshot) *traffic {
	if !slices.ContainsFunc(measured.Topics, Topic.HasRates) {
		return nil
	}
	t := &traffic{indexOf: map[BrokerID]int{}}
	for i := range measured.Brokers {
		if b := &measured.Brokers[i]; b.Alive {
			t.indexOf[b.ID] = len(t.brokers)
			t.brokers = append(t.brokers, b)
		}
	}
	t.sends = make([]int64, len(t.brokers))
	t.streams = make([][]*stream, len(t.brokers))
	for _, topic := range measured.Topics {
		placed := layout.Topic(topic.Name)
		for i := 0; placed != nil && i < min(len(topic.Partitions), len(placed.Partitions)); i++ {
			rates, p := &topic.Partitions[i], &placed.Partitions[i]
			switch {
			case p.Leader == NoLeader:
			case !rates.WriteRate.Known || !rates.ReadRate.Known:
				return nil
			default:
				t.add(&stream{write: rates.WriteRate.BytesPerSecond, read: rates.ReadRate.BytesPerSecond}, p)
			}
		}
	}
	return t
}

// add adds a stream with the replicas of a partition, once a move in flight has ended.
func (t *traffic) add(s *stream, p *Partition) {
	s.replicas = make([]int, 0, len(p.Replicas))
	for _, id := range p.Target() {
		at, alive := t.indexOf[id]
		if !alive || !t.brokers[at].ReplicaState(p).Online() {
			continue
		}
		place := len(s.replicas)
		if t.brokers[at].ReplicaState(p).CanLead() {
			place = s.electable
			s.electable++
			if id == p.Leader {
				place = 0
			}
		}
		s.replicas = slices.Insert(s.replicas, place, at)
		t.streams[at] = append(t.streams[at], s)
	}
	if s.electable > 0 {
		t.sends[s.replicas[0]] += s.rate(len(s.replicas))
	}
}

// rate returns what the leader sends with so many live replicas.
func (s *stream) rate(replicas int) int64 { return s.read + s.write*int64(replicas-1) }

// without returns by broker what it sends once some have failed. Kafka elects the first replica
// of the list that is alive and in sync.
func (t *traffic) without(failed []BrokerID) []int64 {
	sends := slices.Clone(t.sends)
	down := make([]bool, len(t.brokers))
	for _, id := range failed {
		at, alive := t.indexOf[id]
		if !alive || down[at] {
			continue
		}
		for _, s := range t.streams[at] {
			s.addTo(sends, down, -1)
		}
		down[at] = true
		for _, s := range t.streams[at] {
			s.addTo(sends, down, 1)
		}
	}
	return sends
}

// addTo adds the stream to what its leader sends while some brokers are down, or with -1 subtracts it.
func (s *stream) addTo(sends []int64, down []bool, sign int64) {
	leader, left := -1, 0
	for i, at := range s.replicas {
		if down[at] {
			continue
		}
		if left++; left == 1 && i < s.electable {
			leader = at
		}
	}
	if leader >= 0 {
		sends[leader] += sign * s.rate(left)
	}
}

// peakWithout needs a broker that does not fail.
func (t *traffic) peakWithout(failed []BrokerID, rack string) *Peak {
	peak := &Peak{Failed: failed, FailedRack: rack, NetworkOut: -1}
	for at, rate := range t.without(failed) {
		if id := t.brokers[at].ID; rate > peak.NetworkOut && !slices.Contains(failed, id) {
			peak.Broker, peak.NetworkOut = id, rate
		}
	}
	return peak
}
