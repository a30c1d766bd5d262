package kafka

import (
	"context"
	"slices"

	"ballast/state"
)

// This file finds out what a cluster does not offer. It asks the cluster, and knows no vendor.

// missingRequests returns the names of the optional requests that the brokers do not know.
func (c *Client) missingRequests() (names []string) {
	for _, api := range state.OptionalAPIs {
		if !c.Supports(api) {
			names = append(names, api.Name)
		}
	}
	return names
}

// missingConfigs returns the optional configs that no topic shows, if any shows configs at all.
func missingConfigs(s *state.Snapshot) []string {
	if !slices.ContainsFunc(s.Topics, func(t state.Topic) bool { return len(t.Config) > 0 }) {
		return nil
	}
	var missing []string
	for _, key := range state.OptionalConfigs {
		if !slices.ContainsFunc(s.Topics, func(t state.Topic) bool { return t.Config[key].Source != "" }) {
			missing = append(missing, key)
		}
	}
	return missing
}

// standInForReplicas gives each partition a replica if the metadata lists none at all.
func standInForReplicas(s *state.Snapshot) {
	for _, p := range s.Partitions {
		if len(p.Replicas) > 0 || len(s.Brokers) == 0 {
			return
		}
	}
	for _, p := range s.Partitions {
		s.NotOffered.Replicas = true
		s.MinISRCapped = new(true) // so that no min ISR is compared with the stand-in
		p.Replicas, p.ISR, p.Offline = []state.BrokerID{s.Brokers[0].ID}, nil, nil
		if p.Leader != state.NoLeader {
			p.Replicas, p.ISR = []state.BrokerID{p.Leader}, []state.BrokerID{p.Leader}
		}
	}
}

// inferMoves is for clusters that do not list their moves. If the metadata shows only a move's
// target as its replicas, the brokers that it leaves are still in sync or lead.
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

// ReassignmentDenial returns the refusal of a cluster that denies reassignments regardless of our
// rights, or nil. Kafka cannot validate one, so it sends a request without any. That changes nothing.
// err says why the result is unknown.
func (c *Client) ReassignmentDenial(ctx context.Context) (denial, err error) {
	denial = c.readFromController(ctx, func(from requester) error {
		_, err := c.sendReassignments(ctx, from, nil)
		return err
	})
	if !state.CauseOf(denial).IsDenial() {
		return nil, denial
	}
	if !lacksRight(denial) {
		return denial, nil
	}
	switch allowed, err := c.clusterOperations(ctx); {
	case err != nil && !state.CauseOf(err).IsDenial():
		return nil, err
	case allowed != nil && allowed.has(state.OpAlter): // plain Kafka would accept it
		return denial, nil
	}
	return nil, nil
}

// AddFixedOverrides sets NotOffered.ConfigResets, and reports whether it has found any. These are
// the overrides that all topics have, and whose removal the brokers refuse in a trial. The trial
// needs AlterConfigs on a topic.
func (c *Client) AddFixedOverrides(ctx context.Context, s *state.Snapshot) bool {
	topics := slices.DeleteFunc(slices.Clone(s.Topics), func(t state.Topic) bool { return t.Internal || t.Config == nil })
	if len(topics) == 0 {
		return false
	}
	var fixed []string
	for key := range topics[0].Overrides() {
		if slices.ContainsFunc(topics, func(t state.Topic) bool { return t.Config[key].Source != state.SourceTopic }) {
			continue
		}
		resource := state.ConfigResource{Type: state.TopicResource, Name: topics[0].Name}
		reset := state.AlterConfigs{Resource: resource, Changes: []state.ConfigChange{{Name: key}}}
		// Kafka refuses some resets of retention only because they conflict with other configs.
		_, isKafkas := state.TopicConfigNamed(key)
		if isKafkas && state.IsRetentionKey(key) {
			continue
		}
		refusals, err := c.Refusals(ctx, Trial{Configs: []state.AlterConfigs{reset}})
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
