package sandbox

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
)

// This file responds to the requests that create and delete topics and add partitions, with the checks
// and error messages of Kafka's controller.

// notSpecified is the protocol's value for a number of partitions or a replication factor that is left out.
const notSpecified = -1

// createTopics creates each topic that passes its checks. Like every handler, it gets a response that responseTo has
// filled from the request: resp.Topics[i] belongs to req.Topics[i].
func createTopics(c *call, req *kmsg.CreateTopicsRequest, resp *kmsg.CreateTopicsResponse) {
	partitionsInRequest := 0
	for i := range req.Topics {
		t := &req.Topics[i]
		out := &resp.Topics[i]
		// responseTo has filled these fields from the request. A refused topic must not report them.
		out.NumPartitions = notSpecified
		out.ReplicationFactor = notSpecified
		out.Configs = nil
		assignments, err := c.assignNewTopic(t, &partitionsInRequest)
		if err == nil {
			err = c.spendQuota(len(assignments))
		}
		out.ErrorCode, out.ErrorMessage = encodeError(err)
		if err == nil {
			c.create(t, assignments, req.ValidateOnly, out)
		}
	}
}

// spendQuota charges the partitions of a new topic to Options.MutationRate, even if the request
// only validates. Like Kafka, it accepts a topic of any size unless the quota is already overdrawn,
// and saves up at most 11 seconds of unused quota (KIP-599).
//
// The cost is kept as time. At 10 partitions per second, a topic with 50 partitions adds 5 s to c.quotaSpentUntil. The
// quota is overdrawn while that time is in the future.
func (c *cluster) spendQuota(partitions int) error {
	if c.MutationRate == 0 {
		return nil
	}
	if c.quotaSpentUntil.After(c.now) {
		c.lastFault = c.now // For View.LastFault, a refusal by the quota counts as a fault.
		return refuse(kerr.ThrottlingQuotaExceeded, "The throttling quota has been exceeded.")
	}
	// A quotaSpentUntil in the past is saved quota: if it is 3 s ago, a cost of 3 s does not overdraw the quota.
	const maxSavedQuota = 11 * time.Second // By default, Kafka measures the rate over 11 windows of one second.
	if earliest := c.now.Add(-maxSavedQuota); c.quotaSpentUntil.Before(earliest) {
		c.quotaSpentUntil = earliest
	}
	cost := time.Duration(float64(partitions) / c.MutationRate * float64(time.Second))
	c.quotaSpentUntil = c.quotaSpentUntil.Add(cost)
	return nil
}

// assignNewTopic checks a new topic, and returns the replicas of its partitions. It does not create the topic.
// It adds the number of partitions to *partitionsInRequest, because Kafka limits that total. The partitions stay
// in the total even if a later check refuses the topic.
func (c *call) assignNewTopic(t *kmsg.CreateTopicsRequestTopic, partitionsInRequest *int) ([][]int32, error) {
	if problem := nameProblem(t.Topic); problem != "" {
		return nil, refuse(kerr.InvalidTopicException, "Topic name is invalid: %s", problem)
	}
	if c.topics[t.Topic] != nil {
		return nil, refuse(kerr.TopicAlreadyExists, "Topic '%s' already exists.", t.Topic)
	}
	if other := c.collision(t.Topic); other != "" {
		return nil, refuse(kerr.InvalidTopicException, "Topic '%s' collides with existing topic: %s", t.Topic, other)
	}
	overrides := map[string]*string{}
	for _, config := range t.Configs {
		overrides[config.Name] = config.Value
		if config.Value == nil {
			return nil, refuse(kerr.InvalidConfig, "Null value not supported for topic configs: %s", config.Name)
		}
		if err := c.checkTopicConfig(config.Name, config.Value); err != nil {
			return nil, err
		}
	}
	withoutOverrides := &topic{}
	if err := c.checkCombination(withoutOverrides, overrides); err != nil {
		return nil, err
	}
	*partitionsInRequest += requestedPartitions(t)
	if *partitionsInRequest > maxEntries {
		return nil, refuse(kerr.PolicyViolation, "Excessively large number of partitions per request.")
	}
	effective, err := c.applyBehaviors(*t) // Options.Behaviors can drop the assignment, or change the replication factor.
	switch {
	case err != nil:
		return nil, err
	case len(effective.ReplicaAssignment) > 0:
		return c.manualReplicas(&effective)
	}
	return c.autoReplicas(&effective)
}

// requestedPartitions returns how many partitions the request for a new topic asks for. A valid request has either a
// number of partitions, or an assignment with an entry for each partition. With neither, it gets one partition.
func requestedPartitions(t *kmsg.CreateTopicsRequestTopic) int {
	return max(int(t.NumPartitions), len(t.ReplicaAssignment), 1)
}

// autoReplicas chooses the replicas of a new topic whose request has no assignment.
func (c *call) autoReplicas(t *kmsg.CreateTopicsRequestTopic) ([][]int32, error) {
	n := int(t.NumPartitions)
	rf := int(t.ReplicationFactor)
	switch {
	case n == notSpecified:
		n = 1
	case n <= 0:
		return nil, refuse(kerr.InvalidPartitions, "Number of partitions was set to an invalid non-positive value.")
	}
	if rf == notSpecified {
		rf = 1
	}
	withoutPartitions := &topic{}
	return c.autoAssign(withoutPartitions, n, rf)
}

// manualReplicas checks the assignment in the request for a new topic, and returns it in the order of the partitions.
func (c *call) manualReplicas(t *kmsg.CreateTopicsRequestTopic) ([][]int32, error) {
	if t.ReplicationFactor != notSpecified {
		return nil, refuse(kerr.InvalidRequest,
			"A manual partition assignment was specified, but replication factor was not set to -1.")
	}
	if t.NumPartitions != notSpecified {
		return nil, refuse(kerr.InvalidRequest,
			"A manual partition assignment was specified, but numPartitions was not set to -1.")
	}
	assignments := map[int32][]int32{}
	rf := anyRF // The first partition sets the replication factor that the others must have.
	for _, a := range t.ReplicaAssignment {
		if _, twice := assignments[a.Partition]; twice {
			return nil, refuse(kerr.InvalidReplicaAssignment,
				"Found multiple manual partition assignments for partition %d", a.Partition)
		}
		if err := c.checkNewPartition(a.Partition, a.Replicas, rf); err != nil {
			return nil, err
		}
		rf = len(a.Replicas)
		assignments[a.Partition] = slices.Clone(a.Replicas)
	}
	out := make([][]int32, len(assignments))
	for i := range out {
		list, ok := assignments[int32(i)]
		if !ok {
			return nil, refuse(kerr.InvalidReplicaAssignment, "partitions should be a consecutive 0-based integer sequence")
		}
		out[i] = list
	}
	return out, nil
}

// checkNewPartition checks the replicas of a new partition. They must pass checkTarget, and one of them must be alive.
func (c *cluster) checkNewPartition(id int32, list []int32, rf int) error {
	if err := c.checkTarget(list, rf); err != nil {
		return err
	}
	if !slices.ContainsFunc(list, c.alive) {
		return refuse(kerr.InvalidReplicaAssignment,
			"All brokers specified in the manual partition assignment for partition %d "+
				"are fenced or in controlled shutdown.", id)
	}
	return nil
}

// create creates a topic that has passed its checks, and fills in out, the topic's entry in the response.
// With validateOnly, it only fills in out.
func (c *call) create(
	t *kmsg.CreateTopicsRequestTopic, assignments [][]int32, validateOnly bool, out *kmsg.CreateTopicsResponseTopic,
) {
	var made *topic
	if validateOnly {
		// The response lists the configs that the topic would have. They come from a topic that is not in the cluster.
		made = &topic{overrides: map[string]string{}}
		c.setInitialOverrides(made, t.Configs)
	} else {
		made = c.addTopic(t.Topic)
		c.setInitialOverrides(made, t.Configs)
		for _, list := range assignments {
			c.addPartition(made, list)
		}
	}
	out.TopicID = made.id
	out.NumPartitions = int32(len(assignments))
	out.ReplicationFactor = int16(len(assignments[0]))
	for _, e := range c.topicEntries(made, nil) {
		out.Configs = append(out.Configs, kmsg.CreateTopicsResponseTopicConfig{
			Name:   e.Name,
			Value:  e.Value,
			Source: int8(e.Source),
		})
	}
}

// setInitialOverrides gives a new topic the requested configs. Options.Behaviors can drop some of them, or add one.
func (c *cluster) setInitialOverrides(t *topic, requested []kmsg.CreateTopicsRequestTopicConfig) {
	for _, config := range requested {
		if !c.drops(config.Name) {
			t.overrides[config.Name] = *config.Value
		}
	}
	c.addFixedOverride(t)
	t.readThrottles()
}

func createPartitions(c *call, req *kmsg.CreatePartitionsRequest, resp *kmsg.CreatePartitionsResponse) {
	for i := range req.Topics {
		resp.Topics[i].ErrorCode, resp.Topics[i].ErrorMessage = encodeError(c.addPartitions(&req.Topics[i], req.ValidateOnly))
	}
}

// addPartitions adds partitions to a topic. As with ZooKeeper, their replication factor is the current
// length of partition 0's replica list, including the replicas that a move in flight adds or
// removes.
func (c *call) addPartitions(r *kmsg.CreatePartitionsRequestTopic, validateOnly bool) error {
	t := c.topics[r.Topic]
	if t == nil {
		return refuse(kerr.UnknownTopicOrPartition, "")
	}
	have := int32(len(t.partitions))
	switch {
	case r.Count == have:
		return refuse(kerr.InvalidPartitions, "Topic already has %d partition(s).", have)
	case r.Count < have:
		return refuse(kerr.InvalidPartitions,
			"The topic %s currently has %d partition(s); %d would not be an increase.", r.Topic, have, r.Count)
	case r.Count-have > maxEntries:
		return refuse(kerr.UnknownServerError, "")
	}
	assignments, err := c.assignNewPartitions(t, r)
	if err != nil || validateOnly {
		return err
	}
	for _, list := range assignments {
		c.addPartition(t, list)
	}
	return nil
}

// assignNewPartitions returns the replicas of new partitions, from the request or else from
// autoAssign.
func (c *call) assignNewPartitions(t *topic, r *kmsg.CreatePartitionsRequestTopic) ([][]int32, error) {
	have := len(t.partitions)
	rf := len(t.partitions[0].replicas)
	added := int(r.Count) - have
	if r.Assignment != nil && c.behaves(RefuseAssignments) {
		return nil, errNoAssignments
	}
	if r.Assignment == nil || c.behaves(IgnoreAssignments) {
		return c.autoAssign(t, added, rf)
	}
	if len(r.Assignment) != added {
		return nil, refuse(kerr.InvalidReplicaAssignment,
			"Attempted to add %d additional partition(s), but only %d assignment(s) were specified.", added, len(r.Assignment))
	}
	var assignments [][]int32
	for i, a := range r.Assignment {
		if err := c.checkNewPartition(int32(have+i), a.Replicas, rf); err != nil {
			return nil, err
		}
		assignments = append(assignments, slices.Clone(a.Replicas))
	}
	return assignments, nil
}

// deleteTopics deletes topics by name or by id. It takes them from resp, which already lists the requested topics.
func deleteTopics(c *call, _ *kmsg.DeleteTopicsRequest, resp *kmsg.DeleteTopicsResponse) {
	for i := range resp.Topics {
		out := &resp.Topics[i]
		t, notFound := c.topicIDs[out.TopicID], kerr.UnknownTopicID
		if out.Topic != nil {
			t, notFound = c.topics[*out.Topic], kerr.UnknownTopicOrPartition
		}
		if t == nil {
			out.ErrorCode = notFound.Code
			continue
		}
		out.Topic = &t.name
		out.TopicID = t.id
		out.ErrorCode = 0
		c.sandbox.deleteTopic(t)
	}
}

// deleteTopic deletes a topic, and the offsets that groups have committed for it.
func (s *Sandbox) deleteTopic(t *topic) {
	s.cluster.removeTopic(t)
	for _, g := range s.groups {
		maps.DeleteFunc(g.offsets, func(k state.TopicPartition, _ offset) bool { return k.Topic == t.name })
	}
}

// autoAssign chooses the replicas for the given number of new partitions of a topic. Like Kafka, it
// takes the brokers round-robin, alternating between racks. Kafka starts at a random broker, but
// autoAssign always starts at the same one.
func (c *cluster) autoAssign(t *topic, count, rf int) ([][]int32, error) {
	live := c.live()
	switch {
	case rf <= 0:
		return nil, refuse(kerr.InvalidReplicationFactor,
			"Replication factor must be larger than 0, or -1 to use the default value.")
	case len(c.brokers) < rf:
		return nil, refuse(kerr.InvalidReplicationFactor,
			"Unable to replicate the partition %d time(s): The target replication factor of %d cannot be reached because only"+
				" %d broker(s) are registered or some brokers have all their log directories cordoned.", rf, rf, len(c.brokers))
	case len(live) == 0:
		return nil, refuse(kerr.InvalidReplicationFactor,
			"Unable to replicate the partition %d time(s): All brokers are currently fenced.", rf)
	}
	order := c.assignmentOrder()
	assignments := make([][]int32, count)
	for i := range assignments {
		partitionID := len(t.partitions) + i
		for replica := range rf {
			var at int
			if rf <= len(live) {
				at = (partitionID + replica) % len(live) // Rotate through the live brokers, which come first in order.
			} else {
				at = replica // Too few brokers are live. Every partition gets them all, and then the same fenced ones.
			}
			assignments[i] = append(assignments[i], order[at].id)
		}
	}
	return assignments, nil
}

// assignmentOrder returns the live brokers in an order that alternates between racks, followed by the fenced brokers.
//
// The first broker of each rack comes first, then the second of each rack, and so on. With brokers 1 and 2 in rack a,
// and 3 and 4 in rack b, the order is 1, 3, 2, 4. If broker 3 is fenced, the others keep their order: 1, 2, 4, 3.
func (c *cluster) assignmentOrder() []*broker {
	seenInRack := map[string]int{}
	indexInRack := map[*broker]int{}
	for _, b := range c.brokers {
		indexInRack[b] = seenInRack[b.rack]
		seenInRack[b.rack]++
	}
	order := c.live()
	slices.SortStableFunc(order, func(a, b *broker) int {
		return cmp.Or(indexInRack[a]-indexInRack[b], strings.Compare(a.rack, b.rack))
	})
	for _, b := range c.brokers {
		if b.fenced {
			order = append(order, b)
		}
	}
	return order
}

var legalName = regexp.MustCompile(`^[a-zA-Z0-9._-]+$`)

// nameProblem returns what is wrong with a topic's name, in Kafka's words, or "".
func nameProblem(name string) string {
	switch {
	case name == "":
		return "the empty string is not allowed"
	case name == ".":
		return "'.' is not allowed"
	case name == "..":
		return "'..' is not allowed"
	case len(name) > 249:
		return fmt.Sprintf("the length of '%s' is longer than the max allowed length 249", name)
	case !legalName.MatchString(name):
		return fmt.Sprintf("'%s' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'", name)
	}
	return ""
}

// collision returns an existing topic whose name differs from the given one only in "." and "_", or
// "". Kafka refuses such a pair, because their metric names would be equal.
func (c *cluster) collision(name string) string {
	if !strings.ContainsAny(name, "._") {
		return ""
	}
	same := strings.ReplaceAll(name, ".", "_")
	for _, other := range c.names {
		if strings.ReplaceAll(other, ".", "_") == same {
			return other
		}
	}
	return ""
}
