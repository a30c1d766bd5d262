package sandbox

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
)

// This file simulates stale metadata in two ways: one broker that is cut off from the controller,
// and a delay with which all brokers show changes (Options.MetadataLag).

// outdatedMetadata is the frozen metadata of a broker that is cut off.
type outdatedMetadata struct {
	// The field answer is the frozen response, with all topics.
	answer kmsg.MetadataResponse
	// The field left is how many more times the broker gives this answer. If it is not positive,
	// there is no limit.
	left int
}

// answerTo fills a response from the frozen metadata, with all topics or with those that resp
// already lists.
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

// CutOff freezes the metadata that a broker returns, as if it had lost its connection to the
// controller. This lasts for the broker's next n answers, or until Reconnect if n is 0. It fails if the
// broker is unknown.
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

// partitionMetadata is a partition as a broker's metadata shows it.
type partitionMetadata struct {
	leader, epoch      int32
	replicas, isr, elr []int32
}

func (p *partition) metadata() partitionMetadata {
	return partitionMetadata{leader: p.leader, epoch: p.epoch, replicas: p.replicas, isr: p.isr, elr: p.elr}
}

// pastMetadata is an earlier state of a partition, which the metadata shows until the given time.
type pastMetadata struct {
	partitionMetadata
	until time.Time
}

// laggingMetadata returns a partition as metadata shows it, MetadataLag ago.
func (c *cluster) laggingMetadata(p *partition) partitionMetadata {
	for len(p.past) > 0 && !c.now.Before(p.past[0].until) {
		p.past = p.past[1:]
	}
	if len(p.past) > 0 {
		return p.past[0].partitionMetadata
	}
	return p.metadata()
}

// saveMetadata keeps the present metadata of a partition for MetadataLag. Call it before a change.
func (c *cluster) saveMetadata(p *partition) {
	until := c.now.Add(c.MetadataLag)
	if c.MetadataLag > 0 && (len(p.past) == 0 || p.past[len(p.past)-1].until.Before(until)) {
		p.past = append(p.past, pastMetadata{partitionMetadata: p.metadata(), until: until})
	}
}
