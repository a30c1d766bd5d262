package sandbox

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
)

// This file simulates a broker that is cut off from the controller. For brokers that are only late, see lag.go.

// outdatedMetadata is the frozen metadata of a broker that is cut off.
type outdatedMetadata struct {
	// The field response is the frozen response, with all topics.
	response kmsg.MetadataResponse
	// The field offset is the last offset of the metadata log that the broker has applied.
	offset int64
	// The field left is how many more times the broker gives this response. If it is not positive,
	// there is no limit. giveOutdatedResponse counts it down.
	left int
}

// responseTo replaces resp with the frozen metadata. On entry, resp has the version of the request, and an item with
// the name or id of each requested topic. The response keeps that version. Unless all is true, it has only those
// topics.
func (old *outdatedMetadata) responseTo(all bool, resp *kmsg.MetadataResponse) {
	response := old.response
	response.Version = resp.Version
	if !all {
		old.fillTopics(resp.Topics)
		response.Topics = resp.Topics
	}
	*resp = response
}

// fillTopics replaces each wanted topic with its frozen metadata. An unknown topic gets an error code instead.
func (old *outdatedMetadata) fillTopics(wanted []kmsg.MetadataResponseTopic) {
	for i := range wanted {
		wanted[i].ErrorCode = kerr.UnknownTopicOrPartition.Code // A matching topic overwrites this error.
		for _, t := range old.response.Topics {
			sameName := wanted[i].Topic != nil && *t.Topic == *wanted[i].Topic
			sameID := wanted[i].Topic == nil && t.TopicID == wanted[i].TopicID
			if sameName || sameID {
				wanted[i] = t
			}
		}
	}
}

// CutOff freezes the metadata that a broker returns, as if it had lost its connection to the
// controller. This lasts for the broker's next n responses, or until Reconnect if n is 0. It fails if the
// broker is unknown.
func (s *Sandbox) CutOff(id state.BrokerID, n int) error {
	c, unlock := s.lock()
	defer unlock()
	b := c.byID[int32(id)]
	if b == nil {
		return fmt.Errorf("sandbox: unknown broker %d", id)
	}
	old := &outdatedMetadata{response: kmsg.NewMetadataResponse(), offset: c.metadataOffset, left: n}
	allTopics := &kmsg.MetadataRequest{Version: 1} // A nil list of topics asks for all of them.
	metadata(&call{cluster: c, sandbox: s, broker: b}, allTopics, &old.response)
	b.outdated = old
	return nil
}

// Reconnect ends CutOff. It fails if the broker is unknown.
func (s *Sandbox) Reconnect(id state.BrokerID) error {
	c, unlock := s.lock()
	defer unlock()
	b := c.byID[int32(id)]
	if b == nil {
		return fmt.Errorf("sandbox: unknown broker %d", id)
	}
	b.outdated = nil
	return nil
}
