package sandbox

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
)

// call is the context of one request, which every handler receives. The cluster is already locked
// and advanced to the present, unless api.waits is true for the request.
type call struct {
	*cluster
	sandbox *Sandbox
	// broker is the broker that received the request.
	broker *broker
	// client is the client id, and host is the client's address.
	client string
	host   string
}

// api describes a kind of request that the sandbox responds. Its handler receives a response that
// responseTo has prepared, with one item for each item of the request, and completes it.
type api struct {
	key kmsg.Key
	// min and max are the supported versions.
	min, max int16
	handle   func(*call, kmsg.Request, kmsg.Response)
	// writes means that the request changes the cluster.
	writes bool
	// waits means that the handler can block. It therefore locks the sandbox itself.
	waits bool
}

// adapt converts a handler with concrete request and response types to the type of api.handle.
func adapt[Request kmsg.Request, Response kmsg.Response](
	f func(*call, Request, Response),
) func(*call, kmsg.Request, kmsg.Response) {
	return func(c *call, req kmsg.Request, resp kmsg.Response) { f(c, req.(Request), resp.(Response)) }
}

// apiOf has every request that the sandbox responds, by API key.
var apiOf = map[int16]*api{}

// init fills apiOf. The versions are those of Apache Kafka 4.3.0, as far as kmsg supports them. Some requests for
// records and groups stop at an older version. For example, Produce and Fetch stop at 12, because later versions
// identify topics by id instead of by name.
func init() {
	for _, a := range append([]api{
		{key: kmsg.Produce, min: 3, max: 12, handle: adapt(produce), writes: true},
		{key: kmsg.Fetch, min: 4, max: 12, handle: adapt(fetch), waits: true},
		{key: kmsg.ListOffsets, min: 1, max: 7, handle: adapt(listOffsets)},
		{key: kmsg.Metadata, min: 0, max: 13, handle: adapt(metadata)},
		{key: kmsg.OffsetCommit, min: 2, max: 9, handle: adapt(commitOffsets), writes: true},
		{key: kmsg.OffsetFetch, min: 1, max: 8, handle: adapt(fetchOffsets)},
		{key: kmsg.FindCoordinator, min: 0, max: 6, handle: adapt(findCoordinator)},
		{key: kmsg.JoinGroup, min: 1, max: 9, handle: adapt(joinGroup), waits: true},
		{key: kmsg.Heartbeat, min: 0, max: 4, handle: adapt(heartbeat)},
		{key: kmsg.LeaveGroup, min: 0, max: 2, handle: adapt(leaveGroup)},
		{key: kmsg.SyncGroup, min: 0, max: 5, handle: adapt(syncGroup), waits: true},
		{key: kmsg.DescribeGroups, min: 0, max: 6, handle: adapt(describeGroups)},
		{key: kmsg.ListGroups, min: 0, max: 5, handle: adapt(listGroups)},
		{key: kmsg.ApiVersions, min: 0, max: 4, handle: adapt(apiVersions)},
		{key: kmsg.CreateTopics, min: 2, max: 7, handle: adapt(createTopics), writes: true},
		{key: kmsg.DeleteTopics, min: 1, max: 6, handle: adapt(deleteTopics), writes: true},
		{key: kmsg.DeleteRecords, min: 0, max: 2, handle: adapt(deleteRecords), writes: true},
		{key: kmsg.InitProducerID, min: 0, max: 5, handle: adapt(initProducer)},
		{key: kmsg.DescribeACLs, min: 1, max: 3, handle: adapt(describeACLs)},
		{key: kmsg.CreateACLs, min: 1, max: 3, handle: adapt(createACLs), writes: true},
		{key: kmsg.DeleteACLs, min: 1, max: 3, handle: adapt(deleteACLs), writes: true},
		{key: kmsg.DescribeConfigs, min: 1, max: 4, handle: adapt(describeConfigs)},
		{key: kmsg.AlterReplicaLogDirs, min: 1, max: 2, handle: adapt(alterLogDirs), writes: true},
		{key: kmsg.DescribeLogDirs, min: 1, max: 5, handle: adapt(describeLogDirs)},
		{key: kmsg.CreatePartitions, min: 0, max: 3, handle: adapt(createPartitions), writes: true},
		{key: kmsg.DeleteGroups, min: 0, max: 2, handle: adapt(deleteGroups), writes: true},
		{key: kmsg.OffsetDelete, min: 0, max: 0, handle: adapt(deleteOffsets), writes: true},
		{key: kmsg.ElectLeaders, min: 0, max: 2, handle: adapt(electLeaders), writes: true},
		{key: kmsg.IncrementalAlterConfigs, min: 0, max: 1, handle: adapt(alterConfigs), writes: true},
		{key: kmsg.AlterPartitionAssignments, min: 0, max: 1, handle: adapt(alterReassignments), writes: true},
		{key: kmsg.ListPartitionReassignments, min: 0, max: 0, handle: adapt(listReassignments)},
		{key: kmsg.DescribeQuorum, min: 0, max: 2, handle: adapt(describeQuorum)},
		{key: kmsg.DescribeCluster, min: 0, max: 2, handle: adapt(describeCluster)},
		{key: kmsg.DescribeProducers, min: 0, max: 0, handle: adapt(describeProducers)},
		{key: kmsg.ConsumerGroupDescribe, min: 0, max: 1, handle: adapt(describeConsumerGroups)},
		{key: kmsg.ShareGroupDescribe, min: 1, max: 1, handle: adapt(describeShareGroups)},
		{key: kmsg.DescribeShareGroupOffsets, min: 0, max: 1, handle: adapt(describeShareGroupOffsets)},
		{key: kmsg.ListConfigResources, min: 0, max: 1, handle: adapt(listConfigResources)},
		{key: kmsg.DescribeTopicPartitions, min: 0, max: 0, handle: adapt(describeTopicPartitions)},
	}, valueAPIs...) {
		a.max = min(a.max, a.key.Request().MaxVersion())
		apiOf[a.key.Int16()] = &a
	}
}

func servedVersions() (list []kmsg.ApiVersionsResponseApiKey) {
	for _, key := range slices.Sorted(maps.Keys(apiOf)) {
		served := apiOf[key]
		list = append(list, kmsg.ApiVersionsResponseApiKey{ApiKey: key, MinVersion: served.min, MaxVersion: served.max})
	}
	return list
}

func apiVersions(c *call, _ *kmsg.ApiVersionsRequest, resp *kmsg.ApiVersionsResponse) {
	resp.FinalizedFeaturesEpoch = c.appliedOffset(c.broker)
	if level := int16(c.metadataVersion); level > 0 {
		resp.FinalizedFeatures = []kmsg.ApiVersionsResponseFinalizedFeature{
			{Name: state.MetadataVersionFeature, MinVersionLevel: level, MaxVersionLevel: level},
		}
		share := kmsg.ApiVersionsResponseFinalizedFeature{Name: state.ShareVersionFeature}
		share.MinVersionLevel, share.MaxVersionLevel = state.ShareVersionWithDeadLetters, state.ShareVersionWithDeadLetters
		if !c.Snapshot.DeadLettersOff {
			resp.FinalizedFeatures = append(resp.FinalizedFeatures, share)
		}
	}
	for _, versions := range servedVersions() {
		if versions.ApiKey == kmsg.Produce.Int16() && !c.Snapshot.CapsMinISR() {
			// Since 3.7, Kafka caps the min ISR at the number of replicas. ballast detects such a cluster by its support
			// for Produce version 10. This cluster has no cap, so it stops at version 9, as Kafka 3.6 does.
			versions.MaxVersion = 9
		}
		if !c.sandbox.isUnsupported(versions.ApiKey) {
			resp.ApiKeys = append(resp.ApiKeys, versions)
		}
	}
}

// unsupportedVersion responds to an ApiVersions request that is too new. The response has version
// 0, which every client can read, and lists the supported versions (KIP-511).
func unsupportedVersion() kmsg.Response {
	resp := kmsg.NewPtrApiVersionsResponse()
	resp.ApiKeys = servedVersions()
	resp.ErrorCode = kerr.UnsupportedVersion.Code
	return resp
}
