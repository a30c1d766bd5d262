package schedule

import "math"

// link is one direction of a broker's network in a simulation. Rates are bytes per second.
type link struct {
	rate      float64 // that its throttles deliver
	unused    float64 // the part of rate that no copy has got yet
	claimants float64 // copies that can use more of it
}

// shareBandwidth sets the rate of each copy in flight. A broker's rate is divided equally among its
// copies. If the other end of a copy is slower, the rest goes to the other copies in the next
// pass. A few passes come close to max-min fairness.
func (s *simulator) shareBandwidth() {
	const passes = 3
	for b := range s.brokers {
		s.in[b].unused = s.in[b].rate
		s.out[b].unused = s.out[b].rate
	}
	for c := range s.activeCopies {
		c.rate = 0
	}
	for range passes {
		s.shareUnusedBandwidth()
	}
	for c := range s.activeCopies {
		c.rate = max(1, catchUpRate(c.rate, c.writeRate, s.window.Rate > 0))
	}
}

// shareUnusedBandwidth is one pass of shareBandwidth.
func (s *simulator) shareUnusedBandwidth() {
	for b := range s.brokers {
		s.in[b].claimants = 0
		s.out[b].claimants = 0
	}
	var claimants []*activeCopy
	for c := range s.activeCopies {
		if c.receiver.unused > 1 && c.sender.unused > 1 {
			claimants = append(claimants, c)
			c.receiver.claimants++
			c.sender.claimants++
		}
	}
	increases := make([]float64, len(claimants))
	for i, c := range claimants {
		increases[i] = min(c.receiver.unused/c.receiver.claimants, c.sender.unused/c.sender.claimants)
	}
	for i, c := range claimants {
		c.rate += increases[i]
		c.receiver.unused -= increases[i]
		c.sender.unused -= increases[i]
	}
}

// senderOf returns the link over which a move's leader sends. Without a leader, only the
// receivers limit the rate.
func (s *simulator) senderOf(m *Move) *link {
	if m.Source == None {
		return &link{unused: math.Inf(1)}
	}
	return &s.out[m.Source]
}
