package plans

import "ballast/state"

// Request is all that a plan asks for at one address. Approvals compare requests, so a new
// kind of change must add itself in Requests.
type Request struct {
	// Topic is the change of a topic's address, or nil. Some of its assignments can be
	// charged to other addresses.
	Topic *Change
	// Actions each complete the sentence "broker 4 would also …", such as "be cordoned".
	// An action is approved if a reviewed plan has the same text at the same address.
	Actions []string

	Copies  int   // replicas that are copied
	Unsized int   // those of them whose size is unknown
	Bytes   int64 // the size of the others

	InFlight int // moves that already run
}

// Requests has the request of each address that a plan changes, or whose moves it waits for.
type Requests map[Address]*Request

// Requests splits the plan by address.
func (p *Plan) Requests() Requests {
	requests := Requests{}
	for i := range p.Changes {
		requests.addTopic(&p.Changes[i])
	}
	for i := range p.LogDirMoves {
		requests.addLogDirMove(&p.LogDirMoves[i])
	}
	for _, move := range p.InFlight {
		if move.Wanted {
			requests.at(move.Cause).InFlight++
		}
	}
	for i := range p.Brokers {
		requests.addCordon(&p.Brokers[i])
	}
	for i := range p.Access {
		requests.addAccess(&p.Access[i])
	}
	return requests
}

// at returns the request of an address, which it adds if there is none.
func (r Requests) at(a Address) *Request {
	if r[a] == nil {
		r[a] = &Request{}
	}
	return r[a]
}

func (r Requests) addAction(a Address, action string) {
	r.at(a).Actions = append(r.at(a).Actions, action)
}

// addCopy charges the copy of one replica to an address.
func (r Requests) addCopy(a Address, size state.Size) {
	request := r.at(a)
	request.Copies++
	if size.Known {
		request.Bytes += size.Bytes
	} else {
		request.Unsized++
	}
}

// addTopic charges each copy to its cause. The topic's own address gets no request if only a
// drain or the balance moves it.
func (r Requests) addTopic(c *Change) {
	own := TopicAddress(c.Topic)
	for i := range c.Assignments {
		a := &c.Assignments[i]
		copies := a.Copies()
		for _, cause := range a.ChargedTo(c.Topic) {
			r.at(cause) // a new leader is a request, too
			if copies > 0 {
				r.addCopy(cause, a.CopySize())
			}
		}
	}
	changesValues := c.Partitions != nil || c.ReplicationFactor != nil || len(c.Config) > 0
	isCharged := r[own] != nil
	if isCharged || c.Action != Update || changesValues || droppedReplicas(c) > 0 {
		r.at(own).Topic = c
	}
}

const cordonAction = "be cordoned"

func (r Requests) addCordon(b *Broker) {
	switch {
	case b.Cordons == nil:
	case *b.Cordons:
		r.addAction(BrokerAddress(b.ID), cordonAction)
	default:
		r.addAction(BrokerAddress(b.ID), "lose its cordon")
	}
}
