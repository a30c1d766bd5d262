package sandbox

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
)

// outdatedMetadata is what a broker that is cut off answers.
type outdatedMetadata struct {
	answer kmsg.MetadataResponse // about all topics
	left   int                   // answers; 0: any number
}

// answerTo fills in an answer about all topics, or about those that it lists.
func (old *outdatedMetadata) answerTo(all bool, resp *kmsg.MetadataResponse) {
	version := resp.Version
	wanted := resp.Topics
	*resp = old.answer
	resp.Version = version
	if all {
		return
	}
	resp.Topics = wanted
	for i := range wanted {
		wanted[i].ErrorCode = kerr.UnknownTopicOrPartition.Code
		for _, t := range old.answer.Topics {
			sameName := wanted[i].Topic != nil && *t.Topic == *wanted[i].Topic
			sameID := wanted[i].Topic == nil && t.TopicID == wanted[i].TopicID
			if sameName || sameID {
				wanted[i] = t
			}
		}
	}
}

// CutOff freezes the metadata that a broker returns, as if it had lost its connection
// to the controller, for its next n responses, or for good if n is 0.
func (s *Sandbox) CutOff(id state.BrokerID, n int) error {
	c, unlock := s.lock()
	defer unlock()
	b := c.byID[int32(id)]
	if b == nil {
		return fmt.Errorf("sandbox: unknown broker %d", id)
	}
	old := &outdatedMetadata{answer: kmsg.NewMetadataResponse(), left: n}
	metadata(&call{cluster: c, sandbox: s, broker: b}, &kmsg.MetadataRequest{Version: 1}, &old.answer)
	b.outdated = old
	return nil
}

// Reconnect ends CutOff.
func (s *Sandbox) Reconnect(id state.BrokerID) {
	c, unlock := s.lock()
	defer unlock()
	c.byID[int32(id)].outdated = nil
}

// view is a partition as a broker's metadata shows it.
type view struct {
	leader, epoch      int32
	replicas, isr, elr []int32
}

func (p *partition) view() view {
	return view{leader: p.leader, epoch: p.epoch, replicas: p.replicas, isr: p.isr, elr: p.elr}
}

// past is a partition before a change that metadata does not show yet.
type past struct {
	view
	until time.Time
}

// laggingView returns a partition as metadata shows it, MetadataLag ago.
func (c *cluster) laggingView(p *partition) view {
	for len(p.past) > 0 && !c.now.Before(p.past[0].until) {
		p.past = p.past[1:]
	}
	if len(p.past) > 0 {
		return p.past[0].view
	}
	return p.view()
}

// saveView keeps the present view of a partition for MetadataLag. Call it before a change.
func (c *cluster) saveView(p *partition) {
	until := c.now.Add(c.MetadataLag)
	if c.MetadataLag > 0 && (len(p.past) == 0 || p.past[len(p.past)-1].until.Before(until)) {
		p.past = append(p.past, past{view: p.view(), until: until})
	}
}
