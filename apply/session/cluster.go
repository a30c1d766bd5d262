package session

import (
	"context"

	"ballast/apply/delay"
	"ballast/state"
)

// Cluster is what apply needs of a Kafka cluster; state/kafka implements it. Every answer is
// fresh, never from a client's cache. Methods that take several items return one error
// per item, in the items' order (nil: done; a *state.Error: what Kafka answered), and a
// second error only if the whole request got no answer. A write without an answer
// may have been carried out.
type Cluster interface {
	delay.Cluster

	// Snapshot reads the whole cluster.
	Snapshot(ctx context.Context) (*state.Snapshot, error)
	// Metadata reads brokers and the named topics' partitions (nil: all topics), with the
	// moves in flight and without configs and sizes. Topics that do not exist are missing.
	Metadata(ctx context.Context, topics []string) (*state.Snapshot, error)
	// MetadataFromTwo reads topics from two of the brokers, without the moves in flight. It
	// returns nothing if too few answer.
	MetadataFromTwo(ctx context.Context, brokers []state.BrokerID, topics []string) []*state.Snapshot
	// ConfigsFrom reads the named configs of resources as one broker shows them.
	ConfigsFrom(ctx context.Context, broker state.BrokerID, resources []state.ConfigResource, keys []string) ([]map[string]state.ConfigValue, []error)
	// ReplicaSizes reads the disks of brokers, with the sizes of the given partitions there.
	// A broker that does not answer is missing from the result.
	ReplicaSizes(ctx context.Context, partitions map[state.BrokerID][]state.TopicPartition) map[state.BrokerID]state.BrokerLogDirs
	// PartitionOffsets reads offsets from leaders. Those that cannot be read are missing.
	PartitionOffsets(ctx context.Context, queries []state.OffsetQuery) (map[state.TopicPartition]state.Offsets, error)
	// Supports reports whether the brokers know a request.
	Supports(api state.API) bool
	// MissingRights returns those of some rights that ballast's principal does not have.
	MissingRights(ctx context.Context, needed []state.Right) ([]state.Right, error)
	// LogDirs reads replica sizes and disks of the named brokers, each from itself.
	LogDirs(ctx context.Context, brokers []state.BrokerID) ([]state.BrokerLogDirs, []error, error)
	// Offsets reads the earliest and latest offset of every partition of a topic.
	Offsets(ctx context.Context, topic string) (map[int32]state.Offsets, error)
	// Access reads the ACLs, or why that is not possible.
	Access(ctx context.Context) (*state.Access, error)
	// ACLsFrom reads the ACLs that one broker enforces, sorted.
	ACLsFrom(ctx context.Context, broker state.BrokerID) ([]state.ACL, error)
	// AddValues reads the plain values of some kinds into a snapshot, or why that is not possible.
	AddValues(ctx context.Context, s *state.Snapshot, kinds []*state.ValueKind) error
	// ValuesFrom reads the plain values of a kind as one broker shows them, by entity and key. They are nil
	// only with an error.
	ValuesFrom(ctx context.Context, broker state.BrokerID, kind *state.ValueKind) (map[string]map[string]string, error)
	// Voters lists the nodes that vote in the KRaft metadata quorum; none without such a
	// quorum.
	Voters(ctx context.Context) ([]state.Voter, error)

	// CreateTopics creates topics.
	CreateTopics(ctx context.Context, topics []state.NewTopic) ([]error, error)
	// AddPartitions adds partitions (KIP-195).
	AddPartitions(ctx context.Context, adds []state.NewPartitions) ([]error, error)
	// AlterConfigs changes only the named configs (KIP-339).
	AlterConfigs(ctx context.Context, alters []state.AlterConfigs) ([]error, error)
	// AlterValues changes only the named plain values.
	AlterValues(ctx context.Context, alters []state.AlterValues) ([]error, error)
	// Reassign submits reassignments, and cancels those with nil Replicas.
	Reassign(ctx context.Context, moves []state.Reassignment) ([]error, error)
	// AlterLogDirs chooses the log dirs of replicas, and moves those that exist.
	AlterLogDirs(ctx context.Context, alters []state.AlterLogDir) ([]error, error)
	// ElectPreferred elects the preferred leaders; ELECTION_NOT_NEEDED is nil.
	ElectPreferred(ctx context.Context, partitions []state.TopicPartition) ([]error, error)
	// CreateACLs creates ACLs. One that already exists is not an error.
	CreateACLs(ctx context.Context, acls []state.ACL) ([]error, error)
	// DeleteACLs deletes exactly these ACLs. One that does not exist is not an error.
	DeleteACLs(ctx context.Context, acls []state.ACL) ([]error, error)
	// DeleteTopics deletes topics by name.
	DeleteTopics(ctx context.Context, topics []string) ([]error, error)
}
