package state

import (
	"slices"
)

// Usage is how full and how busy a broker is, as plans, status and drift show it. A figure
// that is unknown is nil.
type Usage struct {
	DiskPercent *float64 `json:"disk_percent,omitempty"`
	// NetworkIn is the bytes per second that the broker receives from producers and leaders.
	NetworkIn *int64 `json:"network_in_bytes_per_second,omitempty"`
	// NetworkOut is the bytes per second that the broker sends to consumers and followers.
	NetworkOut *int64 `json:"network_out_bytes_per_second,omitempty"`
	// Approximate means that a tenth or more of the traffic comes from approximate rates.
	Approximate bool `json:"network_approximate,omitempty"`
	// Seconds is the period that the rates cover; see Snapshot.TrafficPeriod.
	Seconds int64 `json:"traffic_seconds,omitempty"`
}

// Load counts the replicas, leaders and bytes on a broker. It includes the replicas that moves are adding or removing.
type Load struct {
	Replicas int
	Leaders  int
	// Bytes is the total size of the replicas whose size is known.
	Bytes int64
	// UnknownSizes is the number of replicas whose size is unknown.
	UnknownSizes int
}

// Loads returns the load of each broker that has replicas.
func (s *Snapshot) Loads() map[BrokerID]Load {
	loads := map[BrokerID]Load{}
	for _, t := range s.Topics {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			for _, id := range p.Replicas {
				load := loads[id]
				load.add(p, id)
				loads[id] = load
			}
		}
	}
	return loads
}

// add counts the replica that a broker has of partition p.
func (l *Load) add(p *Partition, broker BrokerID) {
	l.Replicas++
	if p.Leader == broker {
		l.Leaders++
	}
	switch {
	case slices.Contains(p.Adding, broker):
		l.Bytes += p.Copied[broker] // A move is adding the replica, so it holds only what has arrived so far.
	case p.Size.Known:
		missing := p.LeftToCopy(broker) // This is 0 unless the replica is out of sync.
		l.Bytes += p.Size.Bytes - missing
	default:
		l.UnknownSizes++
	}
}

// NetworkUsage returns the traffic of each live broker. The rates come from s, and the replicas and leaders come from
// layout. Pass s as layout for the current traffic, or the snapshot after a plan to predict the traffic.
//
// Every replica receives the writes. The leader sends the writes to each follower, and the reads to consumers. A move
// in flight counts as finished, and its copying is not included. A partition counts only if both snapshots have it:
// a new partition has no rates yet, and a deleted one has no traffic.
//
// A sum is unknown if one of its partitions has an unknown rate. Without any rates, the result is nil.
// NetworkUsage does not set Usage.DiskPercent.
func (s *Snapshot) NetworkUsage(layout *Snapshot) map[BrokerID]Usage {
	if !slices.ContainsFunc(s.Topics, Topic.HasRates) {
		return nil
	}
	sums := networkSums{}
	for _, b := range s.Brokers {
		if b.Alive {
			sums[b.ID] = &networkSum{}
		}
	}
	for _, t := range s.Topics {
		if placed := layout.Topic(t.Name); placed != nil {
			for i := range min(len(t.Partitions), len(placed.Partitions)) {
				sums.add(&t.Partitions[i], &placed.Partitions[i])
			}
		}
	}
	usage := map[BrokerID]Usage{}
	for id, sum := range sums {
		usage[id] = Usage{
			NetworkIn:   sum.in.value(),
			NetworkOut:  sum.out.value(),
			Approximate: sum.in.isApproximate() || sum.out.isApproximate(),
			Seconds:     int64(s.TrafficPeriod.Seconds()),
		}
	}
	return usage
}

// HasRates reports whether the write rate of any partition was measured.
func (t Topic) HasRates() bool {
	return slices.ContainsFunc(t.Partitions, func(p Partition) bool { return p.WriteRate.Known })
}

// networkSums has an entry for each live broker.
type networkSums map[BrokerID]*networkSum

type networkSum struct{ in, out rateSum }

func (sums networkSums) isDown(id BrokerID) bool { return sums[id] == nil }

// add adds the traffic of one partition, with the rates of the measured partition and the brokers of the placed one.
func (sums networkSums) add(measured, placed *Partition) {
	live := slices.DeleteFunc(slices.Clone(placed.Target()), func(id BrokerID) bool {
		return sums.isDown(id) || slices.Contains(placed.Offline, id)
	})
	if placed.Leader == NoLeader || len(live) == 0 {
		return // An offline partition has no traffic.
	}
	leader := placed.Leader
	if !slices.Contains(live, leader) {
		leader = live[0] // The current leader is down, or a move in flight removes it.
	}
	sums[leader].out.add(measured.ReadRate)
	for _, id := range live {
		sums[id].in.add(measured.WriteRate)
		if id != leader {
			sums[leader].out.add(measured.WriteRate)
		}
	}
}

// rateSum is a sum of rates in bytes per second.
type rateSum struct {
	total int64
	// approximate is the part of total that comes from approximate rates.
	approximate int64
	// incomplete means that one of the rates was unknown.
	incomplete bool
}

func (s *rateSum) add(r Rate) {
	s.total += r.BytesPerSecond
	s.incomplete = s.incomplete || !r.Known
	if r.Approximate {
		s.approximate += r.BytesPerSecond
	}
}

func (s *rateSum) isApproximate() bool { return s.approximate > 0 && s.approximate >= s.total/10 }

func (s *rateSum) value() *int64 {
	if s.incomplete {
		return nil
	}
	return &s.total
}
