package kafka

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/internal/lists"
	"ballast/state"
)

// This file finds out which features of Kafka a hosted cluster does not offer. It does so by asking
// the cluster, and has no rules for particular vendors. It also fills the gaps that such a cluster leaves in a
// snapshot.

// missingRequests returns the names of the optional requests that the brokers do not know.
func (c *Client) missingRequests() (names []string) {
	for _, api := range state.OptionalAPIs {
		if !c.Supports(api) {
			names = append(names, api.Name)
		}
	}
	return names
}

// missingConfigs returns the state.OptionalConfigs that no topic shows. If no topic shows any
// configs at all, nothing can be concluded, and it returns nil.
func missingConfigs(s *state.Snapshot) []string {
	if !slices.ContainsFunc(s.Topics, func(t state.Topic) bool { return len(t.Config) > 0 }) {
		return nil
	}
	var missing []string
	for _, key := range state.OptionalConfigs {
		lacksKey := func(t state.Topic) bool { return t.Config[key].Source == "" }
		if lists.All(s.Topics, lacksKey) {
			missing = append(missing, key)
		}
	}
	return missing
}

// addPlaceholderReplicas handles clusters whose metadata lists no replicas at all. A snapshot needs
// at least one replica per partition, so each partition gets its leader, or else the first broker.
func addPlaceholderReplicas(s *state.Snapshot) {
	if len(s.Brokers) == 0 {
		return
	}
	for _, p := range s.Partitions {
		if len(p.Replicas) > 0 {
			return // This cluster does list replicas.
		}
	}
	for _, p := range s.Partitions {
		s.NotOffered.Replicas = true
		// Cap the min ISR at the number of replicas, so that a partition with only the placeholder
		// never counts as below its min ISR.
		s.MinISRCapped = new(true)
		p.Offline = nil
		if p.Leader == state.NoLeader {
			p.Replicas = []state.BrokerID{s.Brokers[0].ID}
			p.ISR = nil
		} else {
			p.Replicas = []state.BrokerID{p.Leader}
			p.ISR = []state.BrokerID{p.Leader}
		}
	}
}

// inferMoves finds moves in flight on clusters that do not list them. Some of these clusters show
// only the target of a move as the replicas. For example, replicas [1 2 4] with the ISR [1 2 3] mean
// that a move is adding broker 4 and removing broker 3. During such a move, an old replica that is out of sync looks
// like a new one, so it also counts as being added.
func inferMoves(s *state.Snapshot) {
	for _, p := range s.Partitions {
		serving := p.ISR
		if p.Leader != state.NoLeader && !slices.Contains(serving, p.Leader) {
			serving = append(slices.Clone(serving), p.Leader)
		}
		if leaving := state.Without(serving, p.Replicas); len(leaving) > 0 && len(p.Replicas) > 0 {
			p.Adding = state.Without(p.Replicas, serving)
			p.Removing = leaving
			p.Replicas = append(p.Replicas, leaving...)
		}
	}
}

// ReassignmentDenial finds out whether the cluster denies reassignments regardless of the client's
// permissions. There are three outcomes:
//   - denial is set: the cluster does deny them, and denial is its refusal.
//   - err is set: the check itself has failed.
//   - Both are nil: the cluster accepts reassignments, or the client may really lack the permission.
//
// Kafka cannot validate a reassignment without starting it, so ReassignmentDenial
// sends an empty request, which changes nothing.
func (c *Client) ReassignmentDenial(ctx context.Context) (denial, err error) {
	failure := c.readFromController(ctx, func(from requester) error {
		_, err := c.sendReassignments(ctx, from, nil)
		return err
	})
	if failure == nil {
		return nil, nil // The cluster has accepted the request.
	}
	if !state.CauseOf(failure).IsDenial() {
		return nil, failure // The check itself has failed.
	}
	if !lacksPermission(failure) {
		return failure, nil // The denial has nothing to do with permissions.
	}
	// The cluster claims that a permission is missing. Apache Kafka needs only Alter on the cluster. If the client has
	// that permission, the cluster denies reassignments regardless of permissions.
	hasAlter, err := c.isKnownToHaveClusterAlter(ctx)
	if err != nil {
		return nil, err
	}
	if hasAlter {
		return failure, nil
	}
	return nil, nil // The permission may really be missing.
}

// isKnownToHaveClusterAlter reports whether the cluster lists Alter among the client's permissions on the cluster. If
// the cluster refuses or omits that list, the result is false, without an error.
func (c *Client) isKnownToHaveClusterAlter(ctx context.Context) (bool, error) {
	allowed, err := c.clusterOperations(ctx)
	if err != nil && !state.CauseOf(err).IsDenial() {
		return false, err
	}
	return allowed != nil && allowed.has(state.OpAlter), nil
}

// AddFixedOverrides finds the overrides that a hosted cluster sets on every topic and does not let
// anybody remove. It stores them in s.NotOffered.ConfigResets, and reports whether there are any.
// For each override that all topics have, it asks the brokers to validate the removal from the first topic. Without
// AlterConfigs on that topic, it finds nothing.
func (c *Client) AddFixedOverrides(ctx context.Context, s *state.Snapshot) bool {
	topics := slices.DeleteFunc(slices.Clone(s.Topics), func(t state.Topic) bool { return t.Internal || t.Config == nil })
	if len(topics) == 0 {
		return false
	}
	var fixed []string
	for key := range topics[0].Overrides() {
		overridesKey := func(t state.Topic) bool { return t.Config[key].Source == state.SourceTopic }
		if !lists.All(topics, overridesKey) || apacheKafkaMayRefuseRemoval(key) {
			continue
		}
		resource := state.ConfigResource{Type: state.TopicResource, Name: topics[0].Name}
		removal := state.ConfigChange{Name: key} // A change without a value deletes the override.
		reset := state.AlterConfigs{Resource: resource, Changes: []state.ConfigChange{removal}}
		refusals, err := c.Refusals(ctx, DryRun{Configs: []state.AlterConfigs{reset}})
		if refusal := refusals[resource.Name]; errors.Is(refusal, kerr.UnknownServerError) {
			err = refusal // It does not show that the override is fixed.
		}
		if err != nil {
			s.AddUnread(state.NewUnread(state.PartValidation, "", err))
			break
		}
		if len(refusals) > 0 {
			fixed = append(fixed, key)
		}
	}
	slices.Sort(fixed)
	s.NotOffered.ConfigResets = fixed
	return len(fixed) > 0
}

// apacheKafkaMayRefuseRemoval reports whether even Apache Kafka can refuse to remove an override, so that a refusal
// does not prove the override fixed. That is so for Kafka's own retention configs, which depend on each other. For
// example, removing retention.ms can make the retention shorter than local.retention.ms.
//
// IsRetentionKey also matches the configs of vendors, such as retention.local.target.ms. For those, a refusal counts.
func apacheKafkaMayRefuseRemoval(key string) bool {
	_, isApacheConfig := state.TopicConfigNamed(key)
	return isApacheConfig && state.IsRetentionKey(key)
}
