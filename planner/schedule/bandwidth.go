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
	// flows counts the flows that could use more in the current pass.
	flows float64
}

// ShareBandwidth sets the rate of each flow. The two lists have the bytes per second that each broker can
// receive and send.
//
// A broker's rate is divided equally among its flows. A flow cannot use its whole part if its other
// end is slower. The next pass divides what is left among the other flows. A few passes come close
// to max-min fairness.
func ShareBandwidth(flows []*Flow, in, out []float64) {
	const passes = 4
	receivers := make([]link, len(in))
	senders := make([]link, len(out))
	for b := range in {
		receivers[b].unused = in[b]
		senders[b].unused = out[b]
	}
	noLeader := link{unused: math.Inf(1)}
	ends := func(f *Flow) (sender, receiver *link) {
		if f.From == None {
			return &noLeader, &receivers[f.To]
		}
		return &senders[f.From], &receivers[f.To]
	}
	for _, f := range flows {
		f.Rate = 0
	}
	for range passes {
		shareUnused(flows, ends)
	}
}

// shareUnused is one pass of ShareBandwidth. It raises the rate of each flow that has unused
// bandwidth at both ends.
func shareUnused(flows []*Flow, ends func(*Flow) (sender, receiver *link)) {
	claimants := make([]*Flow, 0, len(flows))
	for _, f := range flows {
		if sender, receiver := ends(f); sender.unused > 1 && receiver.unused > 1 {
			claimants = append(claimants, f)
			sender.flows++
			receiver.flows++
		}
	}
	increases := make([]float64, len(claimants))
	for i, f := range claimants {
		sender, receiver := ends(f)
		increases[i] = min(sender.unused/sender.flows, receiver.unused/receiver.flows)
	}
	for i, f := range claimants {
		sender, receiver := ends(f)
		f.Rate += increases[i]
		*sender = link{unused: sender.unused - increases[i]}
		*receiver = link{unused: receiver.unused - increases[i]}
	}
}
