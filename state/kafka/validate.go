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

// DryRun lists changes that the brokers should validate without carrying them out; see Refusals.
type DryRun struct {
	Topics     []state.NewTopic
	Partitions []state.NewPartitions
	// Configs must contain only changes to topics.
	Configs []state.AlterConfigs
}

// Refusals asks the brokers whether they would accept the given changes, without making them
// (validate_only). It returns Kafka's error for each topic whose change is invalid or against the
// cluster's policy, and for each new topic that the controller already has.
//
// A topic that is missing from the result is not proven valid, because validation needs the same
// permissions as the change itself. noResponse is set if a request got no response in time. All
// requests together must end within Options.Timeout.
func (c *Client) Refusals(ctx context.Context, dryRun DryRun) (refusals map[string]error, noResponse error) {
	ctx, cancel := context.WithTimeout(ctx, c.opts.Timeout)
	defer cancel()
	refusals = map[string]error{}
	noteOutcome := func(topic string, err error) {
		// A plan can create a topic that exists, if the brokers are behind or ballast has no permission to describe it.
		topicExists := errors.Is(err, kerr.TopicAlreadyExists)
		if isRefusal(err) || topicExists {
			refusals[topic] = err
		}
		if lacksResponse(err) && noResponse == nil {
			noResponse = err
		}
	}
	// The calls below ignore the error of the whole request, because errs repeats that error for each item.
	errs, _ := c.createTopics(ctx, dryRun.Topics, validateOnly)
	for i, err := range errs {
		noteOutcome(dryRun.Topics[i].Name, err)
	}
	errs, _ = c.addPartitions(ctx, dryRun.Partitions, validateOnly)
	for i, err := range errs {
		noteOutcome(dryRun.Partitions[i].Topic, err)
	}
	errs, _ = configWriter(validateOnly).write(ctx, c, anyBroker, dryRun.Configs)
	for i, err := range errs {
		noteOutcome(dryRun.Configs[i].Resource.Name, err)
	}
	return refusals, noResponse
}

// isRefusal reports whether the cluster refused an item because of its content, and not because of
// a missing permission or a temporary problem. UNKNOWN_SERVER_ERROR counts, because that is Kafka's response
// if a policy throws anything but a PolicyViolationException.
func isRefusal(err error) bool {
	return isAny(err, []error{
		kerr.InvalidConfig, kerr.PolicyViolation, kerr.InvalidTopicException, kerr.InvalidRequest,
		kerr.InvalidReplicationFactor, kerr.InvalidReplicaAssignment, kerr.UnsupportedVersion, kerr.UnknownServerError,
	})
}
