package apply

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/apply/journal"
	"ballast/state"
)

// stubCluster answers from a snapshot, and is also the clock. It only counts writes, so that
// a test decides when they show. Other requests panic.
type stubCluster struct {
	Cluster
	live    *state.Snapshot
	now     time.Time
	silent  []state.BrokerID // they return no configs and no log dirs
	offsets map[int32]state.Offsets
	missing []state.Right
	old     bool  // it supports no optional request
	answer  error // to writes
	writes  int

	last   any    // the items of the last write
	effect func() // of each accepted write; can be nil
	logs   []state.ReplicaSize
	access state.Access
}

func (c *stubCluster) Now() time.Time                                    { return c.now }
func (c *stubCluster) Supports(state.API) bool                           { return !c.old }
func (c *stubCluster) Snapshot(context.Context) (*state.Snapshot, error) { return c.live, nil }

func (c *stubCluster) Sleep(_ context.Context, d time.Duration) error {
	c.now = c.now.Add(d)
	return nil
}

func (c *stubCluster) Metadata(context.Context, []string) (*state.Snapshot, error) {
	return c.live, nil
}

func (c *stubCluster) MetadataFromTwo(context.Context, []state.BrokerID, []string) []*state.Snapshot {
	return []*state.Snapshot{c.live, c.live}
}

func (c *stubCluster) MissingRights(context.Context, []state.Right) ([]state.Right, error) {
	return c.missing, nil
}

func (c *stubCluster) LogEnds(context.Context, state.BrokerID, []state.TopicPartition) (map[state.TopicPartition]int64, error) {
	return nil, errors.New("no offsets")
}

func (c *stubCluster) Offsets(context.Context, string) (map[int32]state.Offsets, error) {
	return c.offsets, nil
}

func (c *stubCluster) ConfigsFrom(_ context.Context, id state.BrokerID, resources []state.ConfigResource, _ []string) ([]map[string]state.ConfigValue, []error) {
	configs := make([]map[string]state.ConfigValue, len(resources))
	errs := make([]error, len(resources))
	for i, r := range resources {
		switch {
		case slices.Contains(c.silent, id):
			errs[i] = errors.New("no answer")
		case r.Type == state.BrokerResource:
			configs[i] = maps.Clone(c.live.Broker(id).Config)
		case c.live.Topic(r.Name) == nil:
			errs[i] = kafkaError(kerr.UnknownTopicOrPartition)
		default:
			configs[i] = maps.Clone(c.live.Topic(r.Name).Config)
		}
	}
	return configs, errs
}

func (c *stubCluster) AlterConfigs(_ context.Context, alters []state.AlterConfigs) ([]error, error) {
	return answerWrite(c, alters)
}

func (c *stubCluster) Reassign(_ context.Context, items []state.Reassignment) ([]error, error) {
	return answerWrite(c, items)
}

func (c *stubCluster) AlterLogDirs(_ context.Context, items []state.AlterLogDir) ([]error, error) {
	return answerWrite(c, items)
}

func (c *stubCluster) ElectPreferred(_ context.Context, items []state.TopicPartition) ([]error, error) {
	return answerWrite(c, items)
}

func (c *stubCluster) CreateTopics(_ context.Context, items []state.NewTopic) ([]error, error) {
	return answerWrite(c, items)
}

func (c *stubCluster) DeleteTopics(_ context.Context, items []string) ([]error, error) {
	return answerWrite(c, items)
}

func (c *stubCluster) CreateACLs(_ context.Context, acls []state.ACL) ([]error, error) {
	return answerWrite(c, mapSlice(acls, func(a state.ACL) string { return "+" + a.Principal }))
}

func (c *stubCluster) DeleteACLs(_ context.Context, acls []state.ACL) ([]error, error) {
	return answerWrite(c, mapSlice(acls, func(a state.ACL) string { return "-" + a.Principal }))
}

func answerWrite[T any](c *stubCluster, items []T) ([]error, error) {
	c.writes++
	c.last = items
	if c.effect != nil && c.answer == nil {
		c.effect()
	}
	return slices.Repeat([]error{c.answer}, len(items)), nil
}

func kafkaError(e *kerr.Error) error { return &state.Error{Code: e.Code, Name: e.Message} }

func (c *stubCluster) Access(context.Context) (*state.Access, error) { return &c.access, nil }

func (c *stubCluster) ACLsFrom(context.Context, state.BrokerID) ([]state.ACL, error) {
	return c.access.ACLs, nil
}

func (c *stubCluster) ReplicaSizes(_ context.Context, ask map[state.BrokerID][]state.TopicPartition) map[state.BrokerID]state.BrokerLogDirs {
	answers := map[state.BrokerID]state.BrokerLogDirs{}
	for id := range ask {
		if slices.Contains(c.silent, id) {
			c.now = c.now.Add(time.Second) // until the request times out
			continue
		}
		logs := filter(c.logs, func(r state.ReplicaSize) bool { return r.Broker == id })
		answers[id] = state.BrokerLogDirs{Broker: id, Dirs: c.live.Broker(id).LogDirs, Replicas: logs}
	}
	return answers
}

// discardLog is a journal that keeps nothing.
type discardLog struct{ journal.Log }

func (discardLog) Held(context.Context) error                { return nil }
func (discardLog) Records(context.Context) ([][]byte, error) { return nil, nil }
func (discardLog) Append(context.Context, []byte) error      { return nil }
