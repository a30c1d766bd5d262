package plans

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/state"
)

// This file has the remedies that both a plan and a run can advise.

// ReplaceBroker returns the remedy that rebuilds the replicas of a broker that is down, and changes nothing else.
func ReplaceBroker(id state.BrokerID) diag.Remedy {
	return diag.Remedy{
		Purpose: "If it never comes back",
		Declare: fmt.Sprintf(`broker "%d" { dead = true }`, id),
		Command: phrase.ApplyBrokersCommand(id),
		Repairs: true,
	}
}

// ReplaceLostBrokers is like ReplaceBroker, but also covers the other brokers that are down and have replicas.
//
// The remedy repairs all these brokers in one run, because a run can order only its own moves by urgency. Suppose that
// brokers 4 and 5 are down. A run for broker 4 alone could spend time and disk space on partitions that still accept
// writes, while a partition of broker 5 refuses them.
func ReplaceLostBrokers(id state.BrokerID, s *state.Snapshot) diag.Remedy {
	lost := []state.BrokerID{id}
	live := lists.Set(s.LiveBrokers())
	for _, p := range s.Partitions {
		for _, replica := range p.Replicas {
			// In the predicted result of a plan, a negative id stands for a broker that the cluster has yet to choose.
			isPlaceholder := replica < 0
			if !live[replica] && !isPlaceholder {
				lost = state.Union(lost, replica)
			}
		}
	}
	if len(lost) == 1 {
		return ReplaceBroker(id)
	}
	slices.Sort(lost)
	return diag.Remedy{
		Purpose: "For those brokers that never come back",
		Declare: strings.Join(lists.Map(lost, func(id state.BrokerID) string { return ReplaceBroker(id).Declare }), "\n"),
		Command: phrase.ApplyBrokersCommand(lost...),
		Repairs: true,
	}
}

// HostedAdvice is the remedy of an error if the likely cause is that the cluster does not let ballast choose
// brokers.
var HostedAdvice = diag.Remedy{
	Purpose: "If the cluster places replicas itself",
	In:      "the cluster block",
	Declare: "place_replicas = false",
}

// FormerReplicaReason and FormerReplicaAdvice explain a copy that waits because of state.Partition.FormerReplicas. The
// reason is a format for the broker's id.
const (
	FormerReplicaReason = "broker %d is still an eligible leader, so Kafka could elect an unfinished copy there"
	FormerReplicaAdvice = "Start or add another broker that the topic can use, and plan again. " + LowerMinISRAdvice
)

// LowerMinISRAdvice is the other way to start a copy that waits for eligible leader replicas. It names the files, since
// only apply checks that the change erases none that are needed.
const LowerMinISRAdvice = "If all of the topic's partitions have a leader, you can also lower min.insync.replicas " +
	"in your files, to the number of replicas in sync. " + ErasedELRAdvice

// ErasedELRAdvice follows the advice to lower a min ISR, if that erases eligible leader replicas. Kafka's controller
// keeps them in an index, and fails on it once their topic is deleted. This was seen on Kafka 4.1 and 4.4.
const ErasedELRAdvice = "If you ever delete such a topic, a broker can fail to start, " +
	"unless you first restart all controllers, an hour or more after this change."

// UseReserve is the remedy for copies that fit only into the space that disks keep free.
var UseReserve = diag.Remedy{Purpose: "To fill the disks anyway", Declare: "apply { disk_headroom = 1 }"}

// CancelForeignMoves returns the remedy that cancels only the given moves of another tool, and keeps all throttles.
// It leaves out a move whose old replicas are all out of sync, because its cancel could lose records. If that leaves
// no move, the result is nil. The partitions of all moves must exist in s.
func CancelForeignMoves(s *state.Snapshot, moves ...state.TopicPartition) []diag.Remedy {
	file := ReassignmentFile{Version: 1}
	for _, tp := range moves {
		p := s.Partition(tp)
		oldReplicasInSync := state.CountWithout(p.ISR, p.Adding)
		if oldReplicasInSync > 0 {
			move := ReassignedPartition{Topic: tp.Topic, Partition: tp.Partition, Replicas: p.Target()}
			file.Partitions = append(file.Partitions, move)
		}
	}
	input, err := json.Marshal(file)
	if err != nil || len(file.Partitions) == 0 {
		return nil
	}
	return []diag.Remedy{{
		Purpose: "To cancel only that",
		Command: phrase.KafkaTool("kafka-reassign-partitions",
			"--cancel", "--preserve-throttles", "--reassignment-json-file", "/dev/stdin"),
		Input: string(input),
	}}
}

// ReplaceForeignMoves returns the remedy that submits the given moves while another tool still moves their partitions.
// That keeps the data which is already copied. The command has no --throttle, because Kafka's tool fails with that flag
// if a replica's broker is down.
func ReplaceForeignMoves(moves []Move) diag.Remedy {
	return WithReassignment(diag.Remedy{Purpose: "To replace those moves, without a throttle"}, moves)
}

// WithReassignment gives a remedy the command with which Kafka's tool submits moves, beside any that are running.
func WithReassignment(r diag.Remedy, moves []Move) diag.Remedy {
	file := ReassignmentFile{Version: 1}
	for _, m := range moves {
		moved := ReassignedPartition{Topic: m.Topic, Partition: m.Partition, Replicas: m.After}
		file.Partitions = append(file.Partitions, moved)
	}
	input, _ := json.Marshal(file) // Strings and numbers always encode.
	args := []string{"--execute", "--additional", "--reassignment-json-file", "/dev/stdin"}
	r.Command, r.Input = phrase.KafkaTool("kafka-reassign-partitions", args...), string(input)
	return r
}

// RemoveACLCommand returns the kafka-acls command that removes exactly one ACL.
func RemoveACLCommand(acl state.ACL) phrase.Command {
	flag, pattern, permission := "--"+strings.ReplaceAll(string(acl.Kind), "_", "-"), "literal", "--allow"
	if acl.Kind == state.OnUser {
		flag = "--user-principal"
	}
	if acl.Prefixed {
		pattern = "prefixed"
	}
	if acl.Deny {
		permission = "--deny"
	}
	command := phrase.KafkaTool("kafka-acls", "--force", "--remove", flag)
	if acl.Kind != state.OnCluster {
		command = command.With(acl.Name, "--resource-pattern-type", pattern)
	}
	return command.With(permission+"-principal", acl.Principal, permission+"-host", acl.Host,
		"--operation", string(acl.Operation))
}

// RevokeClusterPermission returns the remedy that takes a permission on the cluster from a principal that may be a
// broker.
func RevokeClusterPermission(acl state.ACL) diag.Remedy {
	remedy := diag.Remedy{Purpose: "To undo it if no broker or job logs in as this principal"}
	remedy.Command = RemoveACLCommand(acl)
	if acl.Principal == state.AnyUser {
		remedy.Notes = []string{"They may all depend on this rule. First give them their own, or make them super users."}
	}
	return remedy
}
