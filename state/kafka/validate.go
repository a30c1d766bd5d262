package kafka

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/state"
)

// requestMode says whether brokers carry out a request or only check it.
type requestMode int

const (
	execute requestMode = iota
	validateOnly
)

// Refusals asks the brokers whether they would accept new topics and changes of topic
// configs. It changes nothing (validate_only). It returns Kafka's error by topic for what
// is invalid or against the cluster's policy.
//
// A topic that is missing from the result is not proven valid: validation needs the same
// rights as the change, and an answer within the client's timeout.
func (c *Client) Refusals(ctx context.Context, topics []state.NewTopic, alters []state.AlterConfigs) map[string]string {
	ctx, cancel := context.WithTimeout(ctx, c.opts.Timeout)
	defer cancel()
	refusals := map[string]string{}
	addIfRefused := func(topic string, err error) {
		for _, refusal := range []*kerr.Error{kerr.InvalidConfig, kerr.PolicyViolation, kerr.InvalidTopicException} {
			if errors.Is(err, refusal) {
				refusals[topic] = err.Error()
			}
		}
	}
	errs, _ := c.createTopics(ctx, topics, validateOnly) // each item has the request's error
	for i, err := range errs {
		addIfRefused(topics[i].Name, err)
	}
	errs, _ = configWriter(validateOnly).write(ctx, c, anyBroker, alters)
	for i, err := range errs {
		addIfRefused(alters[i].Resource.Name, err)
	}
	return refusals
}
