package state

import (
	"cmp"
	"iter"
	"slices"
)

// Failover is the busiest broker after the worst failure of each kind.
type Failover struct {
	Broker *Peak `json:"broker_loss"`
	Rack   *Peak `json:"rack_loss,omitempty"` // nil unless live brokers are in two racks or more
	Site   *Peak `json:"site_loss,omitempty"` // the same for sites
}

// Peak is the broker that sends most after a failure.
type Peak struct {
	Failed     []BrokerID `json:"failed"`
	FailedRack string     `json:"failed_rack,omitempty"`
	FailedSite string     `json:"failed_site,omitempty"`
	Broker     BrokerID   `json:"broker"`
	NetworkOut int64      `json:"network_out_bytes_per_second"` // bytes per second to consumers and followers
}

// MaxUnmeasuredPercent is how many partitions can lack a measure that is still used. They count as
// idle: a topic that is newer than the measurement must not make it worthless.
const MaxUnmeasuredPercent = 5

// hasEnoughRates reports whether the traffic of nearly all partitions with a leader is known.
func (s *Snapshot) hasEnoughRates() bool {
	unmeasured, all := 0, 0
	for _, p := range s.Partitions {
		if all++; p.Leader != NoLeader && !(p.WriteRate.Known && p.ReadRate.Known) {
			unmeasured++
		}
	}
	return slices.ContainsFunc(s.Topics, Topic.HasRates) && unmeasured*100 <= all*MaxUnmeasuredPercent
}

// Failover returns the worst failures if the partitions of s are placed as in layout, which can be s
// itself. siteOf returns the site of a rack, or "". The result is nil if too many rates are unknown, or
// fewer than two brokers are alive.
func (s *Snapshot) Failover(layout *Snapshot, siteOf func(rack string) string) *Failover {
	if !s.hasEnoughRates() {
		return nil
	}
	t := newTraffic(s, layout)
	if len(t.brokers) < 2 {
		return nil
	}
	out := &Failover{}
	for _, b := range t.brokers {
		out.Broker = higher(out.Broker, t.peakWithout([]BrokerID{b.ID}))
	}
	if peak, rack := t.worstGroup(func(b *Broker) string { return b.Rack }); peak != nil {
		out.Rack, peak.FailedRack = peak, rack
	}
	if peak, site := t.worstGroup(func(b *Broker) string { return siteOf(b.Rack) }); peak != nil {
		out.Site, peak.FailedSite = peak, site
	}
	return out
}

// worstGroup returns the highest peak after the loss of one rack or site, and its name. nameOf returns
// that of a broker, or "". The peak is nil with fewer than two names.
func (t *traffic) worstGroup(nameOf func(*Broker) string) (worst *Peak, failed string) {
	var names []string
	members := map[string][]BrokerID{}
	for _, b := range t.brokers {
		name := nameOf(b)
		if name != "" && members[name] == nil {
			names = append(names, name)
		}
		members[name] = append(members[name], b.ID)
	}
	if len(names) < 2 {
		return nil, ""
	}
	for _, name := range names {
		if peak := t.peakWithout(members[name]); higher(worst, peak) == peak {
			worst, failed = peak, name
		}
	}
	return worst, failed
}

// MostLeaders is like Failover, but counts partitions. It returns the most that a broker leads after
// the failure of one other, and that one. It returns 0 and NoLeader if fewer than two brokers are alive.
func (s *Snapshot) MostLeaders(layout *Snapshot) (most int, failed BrokerID) {
	live := newLiveBrokers(s)
	leads := make([]int, len(live.brokers))
	heirs := make([][]int32, len(live.brokers)) // by leader
	for stream := range live.streams(s, layout) {
		leader := stream.replicas[0]
		leads[leader]++
		if stream.electable > 1 {
			heirs[leader] = append(heirs[leader], stream.replicas[1])
		}
	}
	most, failed = -1, NoLeader
	for at, b := range live.brokers {
		after := slices.Clone(leads)
		for _, heir := range heirs[at] {
			after[heir]++
		}
		if after[at] = -1; slices.Max(after) > most {
			most, failed = slices.Max(after), b.ID
		}
	}
	return max(0, most), failed
}

func higher(a, b *Peak) *Peak {
	if a == nil || b.NetworkOut > a.NetworkOut {
		return b
	}
	return a
}

// NetworkOutWithout returns the bytes per second that each live broker sends once some others have
// failed. It returns nil if too many rates are unknown.
func (s *Snapshot) NetworkOutWithout(failed []BrokerID) map[BrokerID]int64 {
	if !s.hasEnoughRates() {
		return nil
	}
	t := newTraffic(s, s)
	out := map[BrokerID]int64{}
	for at, rate := range t.without(failed) {
		if id := t.brokers[at].ID; !slices.Contains(failed, id) {
			out[id] = rate
		}
	}
	return out
}

// liveBrokers knows brokers by their index.
type liveBrokers struct {
	brokers  []*Broker
	numberOf ByBroker[int32] // the index, from 1
}

func newLiveBrokers(s *Snapshot) *liveBrokers {
	live := &liveBrokers{}
	for i := range s.Brokers {
		if b := &s.Brokers[i]; b.Alive {
			live.brokers = append(live.brokers, b)
			live.numberOf.Set(b.ID, int32(len(live.brokers)))
		}
	}
	return live
}

// stream is the traffic of one partition.
type stream struct {
	write, read int64
	replicas    []int32 // the live ones: the leader, then those that Kafka can elect in its order, then the rest
	electable   int     // how many of them can lead
}

// streams yields the partitions of layout that have a leader, with the rates in measured. It
// reuses the memory of their replicas.
func (live *liveBrokers) streams(measured, layout *Snapshot) iter.Seq[stream] {
	return func(yield func(stream) bool) {
		var s stream
		unmeasured := &Partition{}
		for _, topic := range layout.Topics {
			existing := cmp.Or(measured.Topic(topic.Name), &Topic{}).Partitions
			for i := range topic.Partitions {
				was, p := unmeasured, &topic.Partitions[i]
				if i < len(existing) {
					was = &existing[i]
				}
				s = stream{write: was.WriteRate.BytesPerSecond, read: was.ReadRate.BytesPerSecond, replicas: s.replicas[:0]}
				live.addReplicas(&s, was, p)
				if p.Leader != NoLeader && s.electable > 0 && !yield(s) {
					return
				}
			}
		}
	}
}

// addReplicas gives a stream the replicas of p, once a move in flight has ended. A follower that lagged
// when it was measured still does: a plan must not claim the gain of its catching up.
func (live *liveBrokers) addReplicas(s *stream, was, p *Partition) {
	for _, id := range p.Target() {
		at := live.numberOf.Get(id) - 1
		if at < 0 {
			continue
		}
		b := live.brokers[at]
		switch state := b.ReplicaState(p); {
		case state.CanLead() && id == p.Leader:
			s.replicas = slices.Insert(s.replicas, 0, at)
			s.electable++
		case state.CanLead() && (was == p || b.ReplicaState(was) != Lagging):
			s.replicas = slices.Insert(s.replicas, s.electable, at)
			s.electable++
		case state.Online():
			s.replicas = append(s.replicas, at)
		}
	}
}

// traffic is what the live brokers send.
type traffic struct {
	*liveBrokers
	sends   []int64     // by broker
	carries [][]*stream // by broker: the streams of its replicas
}

func newTraffic(measured, layout *Snapshot) *traffic {
	live := newLiveBrokers(measured)
	t := &traffic{liveBrokers: live, sends: make([]int64, len(live.brokers)), carries: make([][]*stream, len(live.brokers))}
	for s := range live.streams(measured, layout) {
		s.replicas = slices.Clone(s.replicas)
		t.sends[s.replicas[0]] += s.rate(len(s.replicas))
		for _, at := range s.replicas {
			t.carries[at] = append(t.carries[at], &s)
		}
	}
	return t
}

// rate returns what the leader sends with so many live replicas.
func (s *stream) rate(replicas int) int64 { return s.read + s.write*int64(replicas-1) }

// without returns by broker what it sends once some have failed. Kafka elects the first replica
// of the list that is alive and in sync.
func (t *traffic) without(failed []BrokerID) []int64 {
	sends := slices.Clone(t.sends)
	down := make([]bool, len(t.brokers))
	for _, id := range failed {
		at := t.numberOf.Get(id) - 1
		if at < 0 || down[at] {
			continue
		}
		for _, s := range t.carries[at] {
			s.addTo(sends, down, -1)
		}
		down[at] = true
		for _, s := range t.carries[at] {
			s.addTo(sends, down, 1)
		}
	}
	return sends
}

// addTo adds the stream to what its leader sends while some brokers are down, or with -1 subtracts it.
func (s *stream) addTo(sends []int64, down []bool, sign int64) {
	leader, left := int32(-1), 0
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

// peakWithout returns the busiest broker once some others have failed. At least one must be left.
func (t *traffic) peakWithout(failed []BrokerID) *Peak {
	peak := &Peak{Failed: failed, NetworkOut: -1}
	for at, rate := range t.without(failed) {
		if id := t.brokers[at].ID; rate > peak.NetworkOut && !slices.Contains(failed, id) {
			peak.Broker, peak.NetworkOut = id, rate
		}
	}
	return peak
}
