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

// The behaviors. They can be combined.
const (
	RefuseAssignments Behavior = "refuse-assignments" // applies to new topics and partitions
	IgnoreAssignments Behavior = "ignore-assignments" // accept them, and choose other brokers
	RefuseFactor      Behavior = "refuse-factor"      // any replication factor but FixedFactor
	ReplaceFactor     Behavior = "replace-factor"     // accept any, and use FixedFactor
	LackReassignments Behavior = "lack-reassignments" // also lacks elections
	DenyReassignments Behavior = "deny-reassignments" // also denies elections
	MoveReplicas      Behavior = "move-replicas"      // start a move every two minutes, if none is in flight
	ListTargets       Behavior = "list-targets"       // a moving partition shows only its target as its replicas
	HideReplicas      Behavior = "hide-replicas"      // metadata has only leaders
	LackLogDirs       Behavior = "lack-log-dirs"      // also lacks DescribeQuorum
	DenyLogDirs       Behavior = "deny-log-dirs"      // also denies DescribeQuorum
	LackConfigs       Behavior = "lack-configs"       // accept min ISR and throttle lists, drop them, and never show them
	DropConfigs       Behavior = "drop-configs"       // the same, but show their defaults
	RefuseMinISR      Behavior = "refuse-min-isr"     // as an override of a topic
	FixSegmentBytes   Behavior = "fix-segment-bytes"  // each topic has an override that nobody can change
	RemoteLogDir      Behavior = "remote-log-dir"     // report tiered data as a log dir
	NumberPrincipals  Behavior = "number-principals"  // show User:sa-… as User:NUMBER, unless the filter is UserV2:*
	RemoveThrottles   Behavior = "remove-throttles"   // remove all throttle lists every two minutes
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

// withholdRequests makes the brokers lack or deny requests.
func (s *Sandbox) withholdRequests() {
	c := s.cluster
	withhold := func(api state.API, lacks, denies bool) {
		if lacks || c.Snapshot.Lacks(api) {
			s.Order(Fault{Key: api.Key, Unknown: true, permanent: true})
		} else if denies {
			s.Order(Fault{Key: api.Key, Code: kerr.ClusterAuthorizationFailed.Code, permanent: true})
		}
	}
	for _, api := range []state.API{state.AlterReassignmentsAPI, state.ListReassignmentsAPI, state.ElectLeadersAPI} {
		withhold(api, c.behaves(LackReassignments), c.behaves(DenyReassignments))
	}
	for _, api := range []state.API{state.DescribeLogDirsAPI, state.DescribeQuorumAPI} {
		withhold(api, c.behaves(LackLogDirs), c.behaves(DenyLogDirs))
	}
	withhold(state.AlterLogDirsAPI, c.Snapshot.FixedLogDirs, false)
}

var errNoAssignments = refuse(kerr.InvalidRequest, "Manual partition assignment is not supported.")

// hostedTopic returns the request for a new topic as the cluster takes it, or why it refuses it.
func (c *cluster) hostedTopic(t kmsg.CreateTopicsRequestTopic) (kmsg.CreateTopicsRequestTopic, error) {
	counts := t
	if len(t.ReplicaAssignment) > 0 {
		counts.NumPartitions = int32(len(t.ReplicaAssignment))
		counts.ReplicationFactor = int16(len(t.ReplicaAssignment[0].Replicas))
		counts.ReplicaAssignment = nil
	}
	switch otherFactor := counts.ReplicationFactor != FixedFactor; {
	case len(t.ReplicaAssignment) > 0 && c.behaves(RefuseAssignments):
		return t, errNoAssignments
	case otherFactor && counts.ReplicationFactor != -1 && c.behaves(RefuseFactor):
		return t, refuse(kerr.PolicyViolation, "Topic replication factor must be %d", FixedFactor)
	case otherFactor && (c.behaves(RefuseFactor) || c.behaves(ReplaceFactor)):
		counts.ReplicationFactor = FixedFactor
		return counts, nil
	case c.behaves(IgnoreAssignments):
		return counts, nil
	}
	return t, nil
}

// hides reports whether the cluster never shows a topic config.
func (c *cluster) hides(key string) bool {
	return c.Snapshot.LacksConfig(key) || (c.behaves(LackConfigs) && slices.Contains(state.OptionalConfigs, key))
}

// drops reports whether the cluster accepts a topic config, and does not store it.
func (c *cluster) drops(key string) bool {
	return c.hides(key) || (c.behaves(DropConfigs) && slices.Contains(state.OptionalConfigs, key))
}

// The override of FixSegmentBytes.
const fixedKey, fixedValue = "segment.bytes", "134217728"

func (c *cluster) addFixedOverride(t *topic) {
	if c.behaves(FixSegmentBytes) {
		t.overrides[fixedKey] = fixedValue
	}
}

// refusesConfig reports whether a behavior refuses a value of a topic config. Nil removes it.
func (c *cluster) refusesConfig(key string, value *string) bool {
	if value == nil && slices.Contains(c.Snapshot.NotOffered.ConfigResets, key) {
		return true
	}
	return (key == fixedKey && c.behaves(FixSegmentBytes)) || (key == state.MinISRConfig && value != nil && c.behaves(RefuseMinISR))
}

// listedReplicas returns the replicas of a partition as answers list them.
func (c *cluster) listedReplicas(p *partition, replicas []int32) []int32 {
	if c.behaves(ListTargets) && len(p.removing) > 0 && slices.Equal(replicas, p.replicas) {
		return without(replicas, p.removing)
	}
	return replicas
}

// hideReplicas takes those replicas out of a partition's metadata that the cluster does not list.
func (c *cluster) hideReplicas(p *partition, m *kmsg.MetadataResponseTopicPartition) {
	m.Replicas = c.listedReplicas(p, m.Replicas)
	if c.behaves(HideReplicas) {
		m.Replicas, m.ISR, m.OfflineReplicas = nil, nil, nil
	}
}

// remoteLogDir returns a log dir in which each partition has a hundred times its local size.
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

// shownPrincipal returns a principal as DescribeAcls shows it.
func (c *cluster) shownPrincipal(principal string, byName bool) string {
	switch {
	case byName:
		return strings.Replace(principal, "User:", "UserV2:", 1)
	case c.behaves(NumberPrincipals) && strings.HasPrefix(principal, "User:sa-"):
		return fmt.Sprint("User:", crc32.ChecksumIEEE([]byte(principal)))
	}
	return principal
}

// choreInterval is how often a cluster acts by itself.
const choreInterval = 2 * time.Minute

// doChores lets the cluster act by itself at each moment that is due until now.
func (c *cluster) doChores(now time.Time) {
	moves, removes := c.behaves(MoveReplicas), c.behaves(RemoveThrottles)
	for ; (moves || removes) && !c.choresAt.After(now); c.choresAt = c.choresAt.Add(choreInterval) {
		c.advance(c.choresAt)
		if moves && len(c.movesInFlight()) == 0 && len(c.names) > 0 {
			c.moveOneReplica(c.topics[c.names[c.chores%len(c.names)]])
		}
		if removes {
			c.removeThrottleLists()
		}
		c.chores++
	}
}

// moveOneReplica moves the last replica of a topic's last partition to another live broker.
func (c *cluster) moveOneReplica(t *topic) {
	p := t.partitions[len(t.partitions)-1]
	for _, b := range c.live() {
		if !slices.Contains(p.replicas, b.id) {
			c.reportDisturbance(Disturbance{Topic: t.name})
			_ = c.reassign(p, with(p.replicas[:len(p.replicas)-1], b.id)) // refused if it keeps an unregistered broker
			return
		}
	}
}

func (c *cluster) removeThrottleLists() {
	for _, name := range c.names {
		for _, key := range []string{state.LeaderList, state.FollowerList} {
			if t := c.topics[name]; t.overrides[key] != "" {
				c.reportDisturbance(Disturbance{Topic: name, Config: key})
				delete(t.overrides, key)
				t.readThrottles()
				c.ratesStale = true
			}
		}
	}
}
