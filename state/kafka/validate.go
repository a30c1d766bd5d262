package kafka

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/state"
)

// requestMode says whether brokers carry out a request or only check it.
type requestMode int

const (
	execute requestMode = iota
	validateOnly
)

// Trial has the changes that Refusals asks about.
type Trial struct {
	Topics     []state.NewTopic
	Partitions []state.NewPartitions
	Configs    []state.AlterConfigs // changes of topics' configs
}

// Refusals asks the brokers whether they would accept some changes. It changes nothing
// (validate_only). It returns Kafka's error by topic for what is invalid or against the
// cluster's policy.
//
// A topic that is missing from the result is not proven valid: validation needs the same
// rights as the change. The error is set if a request got no answer within the client's timeout.
func (c *Client) Refusals(ctx context.Context, trial Trial) (refusals map[string]error, noAnswer error) {
	ctx, cancel := context.WithTimeout(ctx, c.opts.Timeout)
	defer cancel()
	refusals = map[string]error{}
	addIfRefused := func(topic string, err error) {
		if isRefusal(err) {
			refusals[topic] = err
		}
		if isUnanswered(err) && noAnswer == nil {
			noAnswer = err
		}
	}
	errs, _ := c.createTopics(ctx, trial.Topics, validateOnly) // each item has the request's error
	for i, err := range errs {
		addIfRefused(trial.Topics[i].Name, err)
	}
	errs, _ = c.addPartitions(ctx, trial.Partitions, validateOnly)
	for i, err := range errs {
		addIfRefused(trial.Partitions[i].Topic, err)
	}
	errs, _ = configWriter(validateOnly).write(ctx, c, anyBroker, trial.Configs)
	for i, err := range errs {
		addIfRefused(trial.Configs[i].Resource.Name, err)
	}
	return refusals, noAnswer
}

// isRefusal reports whether a cluster has refused an item because of what it asks for.
func isRefusal(err error) bool {
	return isAny(err, []error{
		kerr.InvalidConfig, kerr.PolicyViolation, kerr.InvalidTopicException, kerr.InvalidRequest,
		kerr.InvalidReplicationFactor, kerr.InvalidReplicaAssignment, kerr.UnsupportedVersion,
	})
}
