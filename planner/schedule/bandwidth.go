package schedule

import "math"

// Flow is the stream of one copy, from the leader's broker to the broker of the new replica.
type Flow struct {
	// From is None if the partition has no leader. Then only the receiver limits the flow.
	From, To int32
	// Rate is in bytes per second. [ShareBandwidth] sets it.
	Rate float64
}

// link is one direction of a broker's network: either what it sends or what it receives.
type link struct {
	// unused is the bytes per second that no flow uses yet.
	unused float64
	// flows counts the flows that could use more in the current pass. It is 0 between passes.
	flows float64
}

// ShareBandwidth sets the rate of each flow. in and out have the bytes per second that each broker can
// receive and send. Both have one entry per broker. Flow.To is an index into in, and Flow.From is an index into out.
//
// A broker's rate is divided equally among its flows. A flow cannot use its whole part if its other
// end is slower. The next pass divides what is left among the other flows. A few passes come close
// to max-min fairness.
func ShareBandwidth(flows []*Flow, in, out []float64) { new(network).share(flows, in, out) }

// network is the working memory of ShareBandwidth. A simulation reuses it in each round.
type network struct {
	receivers, senders []link
	// claims has the flows whose rates may still rise.
	claims []claim
}

// claim is a flow with its two ends, and with what it gains in the current pass.
type claim struct {
	flow             *Flow
	sender, receiver *link
	increase         float64
}

func (n *network) share(flows []*Flow, in, out []float64) {
	const passes = 4
	n.receivers, n.senders, n.claims = n.receivers[:0], n.senders[:0], n.claims[:0]
	for b := range in {
		n.receivers = append(n.receivers, link{unused: in[b]})
		n.senders = append(n.senders, link{unused: out[b]})
	}
	// The claims point into n.receivers and n.senders, so these two slices must not grow from here on.
	unlimitedSender := &link{unused: math.Inf(1)} // It stands in if a partition has no leader.
	for _, f := range flows {
		f.Rate = 0
		c := claim{flow: f, sender: unlimitedSender, receiver: &n.receivers[f.To]}
		if f.From != None {
			c.sender = &n.senders[f.From]
		}
		n.claims = append(n.claims, c)
	}
	for range passes {
		n.shareUnused()
	}
}

// shareUnused is one pass of ShareBandwidth. It raises the rate of each flow that has unused
// bandwidth at both ends.
func (n *network) shareUnused() {
	const negligible = 1 // byte per second
	// Keep only the claims that can still grow. The new list reuses the memory of the old one.
	claims := n.claims[:0]
	for _, c := range n.claims {
		if c.sender.unused > negligible && c.receiver.unused > negligible {
			claims = append(claims, c)
			c.sender.flows++
			c.receiver.flows++
		}
	}
	// Compute all increases before applying any, so that the order of the flows does not matter.
	for i, c := range claims {
		claims[i].increase = min(c.sender.unused/c.sender.flows, c.receiver.unused/c.receiver.flows)
	}
	for _, c := range claims {
		c.flow.Rate += c.increase
		c.sender.unused -= c.increase
		c.receiver.unused -= c.increase
		c.sender.flows, c.receiver.flows = 0, 0 // The next pass counts them again.
	}
	n.claims = claims
}
