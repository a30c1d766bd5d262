package sandbox

import (
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
)

// Behavior is one way in which hosted clusters are reported to differ from Apache Kafka.
type Behavior string

// These are the behaviors. They can be combined.
const (
	// RefuseAssignments refuses new topics and partitions that name their brokers.
	RefuseAssignments Behavior = "refuse-assignments"
	// IgnoreAssignments accepts manual replica assignments, but chooses the brokers itself.
	IgnoreAssignments Behavior = "ignore-assignments"
	// RefuseFactor refuses any replication factor but FixedFactor.
	RefuseFactor Behavior = "refuse-factor"
	// ReplaceFactor accepts any replication factor, but uses FixedFactor. It ignores a manual assignment with another
	// factor.
	ReplaceFactor Behavior = "replace-factor"
	// LackReassignments does not support the requests for reassignments and elections.
	LackReassignments Behavior = "lack-reassignments"
	// DenyReassignments responds reassignment and election requests with an authorization error.
	DenyReassignments Behavior = "deny-reassignments"
	// MoveReplicas starts a move every two minutes, unless one is in flight.
	MoveReplicas Behavior = "move-replicas"
	// ListTargets shows only the target of a moving partition as its replicas.
	ListTargets Behavior = "list-targets"
	// HideReplicas shows only the leaders in the metadata.
	HideReplicas Behavior = "hide-replicas"
	// LackLogDirs does not support DescribeLogDirs and DescribeQuorum.
	LackLogDirs Behavior = "lack-log-dirs"
	// DenyLogDirs responds to DescribeLogDirs and DescribeQuorum with an authorization error.
	DenyLogDirs Behavior = "deny-log-dirs"
	// LackConfigs accepts min ISR and throttle lists, but neither stores nor shows these configs.
	LackConfigs Behavior = "lack-configs"
	// DropConfigs is like LackConfigs, but shows the configs with their defaults.
	DropConfigs Behavior = "drop-configs"
	// RefuseMinISR refuses min.insync.replicas as an override of a topic.
	RefuseMinISR Behavior = "refuse-min-isr"
	// FixSegmentBytes gives each topic an override of segment.bytes that nobody can change.
	FixSegmentBytes Behavior = "fix-segment-bytes"
	// RemoteLogDir reports tiered data as an extra log dir.
	RemoteLogDir Behavior = "remote-log-dir"
	// NumberPrincipals shows User:sa-… as User:NUMBER in ACLs, unless the filter is UserV2:*.
	NumberPrincipals Behavior = "number-principals"
	// RemoveThrottles removes all throttle lists every two minutes.
	RemoveThrottles Behavior = "remove-throttles"
)

// Behaviors are all behaviors.
var Behaviors = []Behavior{
	RefuseAssignments, IgnoreAssignments, RefuseFactor, ReplaceFactor, LackReassignments, DenyReassignments,
	MoveReplicas, ListTargets, HideReplicas, LackLogDirs, DenyLogDirs, LackConfigs, DropConfigs, RefuseMinISR,
	FixSegmentBytes, RemoteLogDir, NumberPrincipals, RemoveThrottles,
}

// FixedFactor is the replication factor of new topics with RefuseFactor and ReplaceFactor.
const FixedFactor = 3

func (c *cluster) behaves(b Behavior) bool { return slices.Contains(c.Behaviors, b) }

// disableRequests injects permanent faults for the requests that the snapshot or a behavior says
// the cluster lacks or denies.
func (s *Sandbox) disableRequests() {
	c := s.cluster
	withhold := func(api state.API, lacks, denies bool) {
		if lacks || c.Snapshot.Lacks(api) {
			s.InjectFault(Fault{Key: api.Key, Unknown: true, permanent: true})
		} else if denies {
			s.InjectFault(Fault{Key: api.Key, Code: kerr.ClusterAuthorizationFailed.Code, permanent: true})
		}
	}
	for _, api := range []state.API{state.AlterReassignmentsAPI, state.ListReassignmentsAPI, state.ElectLeadersAPI} {
		withhold(api, c.behaves(LackReassignments), c.behaves(DenyReassignments))
	}
	for _, api := range []state.API{state.DescribeLogDirsAPI, state.DescribeQuorumAPI} {
		withhold(api, c.behaves(LackLogDirs), c.behaves(DenyLogDirs))
	}
	if c.Snapshot.FixedLogDirs || c.Snapshot.Lacks(state.AlterLogDirsAPI) {
		s.InjectFault(Fault{Key: state.AlterLogDirsAPI.Key, Unknown: true, permanent: true})
	}
}

var errNoAssignments = refuse(kerr.InvalidRequest, "Manual partition assignment is not supported.")

// applyBehaviors applies the behaviors to the request for a new topic. It returns the request that the
// cluster carries out instead, or the cluster's refusal.
func (c *cluster) applyBehaviors(t kmsg.CreateTopicsRequestTopic) (kmsg.CreateTopicsRequestTopic, error) {
	if len(t.ReplicaAssignment) > 0 && c.behaves(RefuseAssignments) {
		return t, errNoAssignments
	}
	unassigned := leaveBrokersToCluster(t)
	const defaultFactor = -1 // With this factor, a request asks for the cluster's default.
	factor := unassigned.ReplicationFactor
	if c.behaves(RefuseFactor) && factor != FixedFactor && factor != defaultFactor {
		return t, refuse(kerr.PolicyViolation, "Topic replication factor must be %d", FixedFactor)
	}
	// The cluster has not refused the request. So if it allows only FixedFactor, the topic gets that factor.
	allowsOnlyFixedFactor := c.behaves(RefuseFactor) || c.behaves(ReplaceFactor)
	if allowsOnlyFixedFactor && factor != FixedFactor {
		unassigned.ReplicationFactor = FixedFactor
		return unassigned, nil
	}
	if c.behaves(IgnoreAssignments) {
		return unassigned, nil
	}
	return t, nil
}

// leaveBrokersToCluster returns a request for the same topic without a manual assignment. For example, the assignment
// [1 2], [2 3], [3 1] becomes three partitions with the replication factor 2.
func leaveBrokersToCluster(t kmsg.CreateTopicsRequestTopic) kmsg.CreateTopicsRequestTopic {
	if len(t.ReplicaAssignment) > 0 {
		t.NumPartitions = int32(len(t.ReplicaAssignment))
		t.ReplicationFactor = int16(len(t.ReplicaAssignment[0].Replicas))
		t.ReplicaAssignment = nil
	}
	return t
}

// lacksConfig reports whether the cluster never shows a topic config.
func (c *cluster) lacksConfig(key string) bool {
	return c.Snapshot.LacksConfig(key) || (c.behaves(LackConfigs) && slices.Contains(state.OptionalConfigs, key))
}

// drops reports whether the cluster accepts a topic config, and does not store it.
func (c *cluster) drops(key string) bool {
	return c.lacksConfig(key) || (c.behaves(DropConfigs) && slices.Contains(state.OptionalConfigs, key))
}

// fixedKey and fixedValue are the override that FixSegmentBytes sets on every topic.
const fixedKey, fixedValue = "segment.bytes", "134217728"

func (c *cluster) addFixedOverride(t *topic) {
	if c.behaves(FixSegmentBytes) {
		t.overrides[fixedKey] = fixedValue
	}
}

// refusesConfig reports whether a behavior or the snapshot refuses a change of a topic config. A
// nil value stands for removing the override.
func (c *cluster) refusesConfig(key string, value *string) bool {
	if value == nil && slices.Contains(c.Snapshot.NotOffered.ConfigResets, key) {
		return true
	}
	isFixed := key == fixedKey && c.behaves(FixSegmentBytes)
	setsMinISR := key == state.MinISRConfig && value != nil
	return isFixed || (setsMinISR && c.behaves(RefuseMinISR))
}

// listedReplicas returns the replicas of a partition as a response lists them. With ListTargets, the response leaves
// out the replicas that a move removes.
//
// known is the replica list that the responding broker knows. If that broker lags, the list is older than p.replicas.
// An older list stays as it is, because p.removing describes only the current list.
func (c *cluster) listedReplicas(p *partition, known []int32) []int32 {
	if c.behaves(ListTargets) && len(p.removing) > 0 && slices.Equal(known, p.replicas) {
		return without(known, p.removing)
	}
	return known
}

// applyListingBehaviors applies ListTargets and HideReplicas to a partition's metadata.
func (c *cluster) applyListingBehaviors(p *partition, m *kmsg.MetadataResponseTopicPartition) {
	m.Replicas = c.listedReplicas(p, m.Replicas)
	if c.behaves(HideReplicas) {
		m.Replicas, m.ISR, m.OfflineReplicas = nil, nil, nil
	}
}

// remoteLogDir returns the extra log dir of RemoteLogDir, in which each partition has a hundred
// times its local size.
func remoteLogDir(local []kmsg.DescribeLogDirsResponseDir) kmsg.DescribeLogDirsResponseDir {
	remote := kmsg.NewDescribeLogDirsResponseDir()
	remote.Dir = "remote://bucket"
	for _, dir := range local {
		for _, t := range dir.Topics {
			t.Partitions = slices.Clone(t.Partitions)
			for i := range t.Partitions {
				t.Partitions[i].Size *= 100
			}
			remote.Topics = append(remote.Topics, t)
		}
	}
	return remote
}

// shownPrincipal returns a principal as DescribeAcls shows it. NumberPrincipals shows the service account User:sa-1 as
// User:NUMBER. wantsAccountNames means that the request avoids these numbers with the filter UserV2:*. The account is
// then shown as UserV2:sa-1.
func (c *cluster) shownPrincipal(principal string, wantsAccountNames bool) string {
	switch {
	case wantsAccountNames:
		return strings.Replace(principal, "User:", "UserV2:", 1)
	case c.behaves(NumberPrincipals) && strings.HasPrefix(principal, "User:sa-"):
		return fmt.Sprint("User:", crc32.ChecksumIEEE([]byte(principal)))
	}
	return principal
}

// automationInterval is how often a cluster with MoveReplicas or RemoveThrottles acts by itself.
const automationInterval = 2 * time.Minute

// runAutomation carries out MoveReplicas and RemoveThrottles for each interval that has begun by
// now.
func (c *cluster) runAutomation(now time.Time) {
	moves, removes := c.behaves(MoveReplicas), c.behaves(RemoveThrottles)
	if !moves && !removes {
		return
	}
	for !c.nextAutomation.After(now) {
		c.advance(c.nextAutomation)
		if moves && len(c.movesInFlight()) == 0 && len(c.names) > 0 {
			name := c.names[c.automationRuns%len(c.names)] // The topics take turns.
			c.moveOneReplica(c.topics[name])
		}
		if removes {
			c.removeThrottleLists()
		}
		c.automationRuns++
		c.nextAutomation = c.nextAutomation.Add(automationInterval)
	}
}

// moveOneReplica moves the last replica of a topic's last partition to another live broker.
func (c *cluster) moveOneReplica(t *topic) {
	p := t.partitions[len(t.partitions)-1]
	for _, b := range c.live() {
		if !slices.Contains(p.replicas, b.id) {
			c.reportDisturbance(Disturbance{Topic: t.name})
			allButLast := p.replicas[:len(p.replicas)-1]
			// reassign fails if one of the remaining replicas is on an unregistered broker. Nothing moves then.
			_ = c.reassign(p, with(allButLast, b.id))
			return
		}
	}
}

func (c *cluster) removeThrottleLists() {
	for _, name := range c.names {
		for _, key := range []string{state.LeaderList, state.FollowerList} {
			if t := c.topics[name]; t.overrides[key] != "" {
				c.reportDisturbance(Disturbance{Topic: name, Config: key})
				c.saveCatalog()
				delete(t.overrides, key)
				t.readThrottles()
				c.ratesStale = true
			}
		}
	}
}
