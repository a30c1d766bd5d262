package clustertest_test

import (
	"fmt"
	"strings"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/state"
	"ballast/test/given"
)

// topicConfigs checks that an override has the topic as its source, however it was set, and that
// the inherited value returns when the override is deleted.
func topicConfigs(s *suite) {
	name := s.create(given.On(1, 2))
	was, ok := s.config(topicRes(name), "retention.ms")
	require.True(s, ok)
	assert.Equal(s, state.SourceDefault, was.Source)
	assert.Equal(s, "604800000", was.Value)
	s.set(topicRes(name), "retention.ms", "1234567")
	got, _ := s.config(topicRes(name), "retention.ms")
	assert.Equal(s, state.SourceTopic, got.Source)
	snap, err := s.Cluster.Snapshot(s.ctx)
	require.NoError(s, err)
	in := snap.Topic(name).Config
	assert.Equal(s, state.ConfigValue{Value: "1234567", Source: state.SourceTopic}, in["retention.ms"], "in the snapshot")
	assert.Equal(s, state.SourceDefault, in["cleanup.policy"].Source, "in the snapshot")
	s.set(topicRes(name), "retention.ms", "")
	got, _ = s.config(topicRes(name), "retention.ms")
	assert.Equal(s, was, got)
	s.expectAccepted(s.Cluster.AlterConfigs(s.ctx, []state.AlterConfigs{
		{Resource: topicRes(name), Changes: []state.ConfigChange{{Name: "retention.ms"}}},
	}))

	configured := name + "-given"
	s.createAs(configured, map[string]string{"min.insync.replicas": "2"}, given.On(1, 2))
	got, _ = s.config(topicRes(configured), "min.insync.replicas")
	assert.Equal(s, state.ConfigValue{Value: "2", Source: state.SourceTopic}, got)
	s.onlyTheKeysAskedFor(configured)
	s.set(topicRes(name), "leader.replication.throttled.replicas", strings.Repeat("0:1,", 8191)+"0:2")
	s.set(topicRes(name), "leader.replication.throttled.replicas", "*")
}

func (s *suite) onlyTheKeysAskedFor(name string) {
	s.Helper()
	values, errs, err := s.Cluster.Configs(s.ctx, []state.ConfigResource{topicRes(name), topicRes(name + "-not")},
		[]string{"cleanup.policy"})
	s.expectErrors("reading configs", []error{nil, kerr.UnknownTopicOrPartition}, errs, err)
	require.Len(s, values[0], 1)
	assert.Equal(s, "delete", values[0]["cleanup.policy"].Value, "want only cleanup.policy, set to delete")
}

// configErrors checks that the changes to one resource succeed or fail together, and that the
// client does not send a value that Kafka would not store correctly.
func configErrors(s *suite) {
	name := s.create(given.On(1, 2))
	alter := func(what string, want error, res state.ConfigResource, keysAndValues ...string) {
		s.Helper()
		a := state.AlterConfigs{Resource: res}
		for i := 0; i < len(keysAndValues); i += 2 {
			a.Changes = append(a.Changes, state.ConfigChange{Name: keysAndValues[i], Value: &keysAndValues[i+1]})
		}
		errs, err := s.Cluster.AlterConfigs(s.ctx, []state.AlterConfigs{a})
		s.expectErrors(what, []error{want}, errs, err)
	}
	alter("an unknown key", kerr.InvalidConfig, topicRes(name), "no.such.key", "1")
	alter("a bad value", kerr.InvalidConfig, topicRes(name), "retention.ms", "abc")
	alter("a value out of range", kerr.InvalidConfig, topicRes(name), "min.insync.replicas", "0")
	alter("a topic that is not there", kerr.UnknownTopicOrPartition, topicRes(name+"-not"), "retention.ms", "1")
	alter("a good and a bad key", kerr.InvalidConfig, topicRes(name), "retention.ms", "77", "no.such.key", "1")
	alter("a malformed throttle list", kerr.InvalidConfig, topicRes(name),
		"leader.replication.throttled.replicas", "0:1:2")
	alter("an asterisk and more", kerr.InvalidConfig, topicRes(name), "leader.replication.throttled.replicas", "*,0:1")
	alter("a negative rate", kerr.InvalidRequest, brokerRes(1), "leader.replication.throttled.rate", "-1")
	alter("a rate that is no number", kerr.InvalidRequest, brokerRes(1), "leader.replication.throttled.rate", "abc")
	alter("a broker config that cannot change", kerr.InvalidRequest, brokerRes(1), "broker.rack", "r9")
	alter("min.insync.replicas above the replication factor", nil, topicRes(name), "min.insync.replicas", "5")
	got, _ := s.config(topicRes(name), "retention.ms")
	assert.NotEqual(s, "77", got.Value, "of a good and a bad key, the good one was set")
	for what, value := range map[string]string{
		"nothing": "", "32,768 bytes": strings.Repeat("x", 32768), "65,543 bytes": strings.Repeat("x", 65543),
	} {
		errs, err := s.Cluster.AlterConfigs(s.ctx, []state.AlterConfigs{
			{
				Resource: topicRes(name),
				Changes:  []state.ConfigChange{{Name: "follower.replication.throttled.replicas", Value: &value}},
			},
		})
		require.NoError(s, err, "a value of %s", what)
		require.Error(s, errs[0], "a value of %s was taken", what)
	}
}

// throttleRates checks that a broker's rate applies only to that broker, that the default applies
// to all, and that a broker's own rate overrides the default.
func throttleRates(s *suite) {
	const key = "follower.replication.throttled.rate"
	s.resetAtEnd(brokerRes(2), key)
	s.resetAtEnd(allBrokers, key)
	s.set(brokerRes(2), key, "1000000")
	got, _ := s.config(brokerRes(2), key)
	assert.Equal(s, state.SourceBroker, got.Source)
	if got, ok := s.config(brokerRes(3), key); ok {
		assert.Equal(s, state.SourceDefault, got.Source, "broker 3 has the rate of broker 2")
	}
	s.set(allBrokers, key, "2000000")
	s.await("broker 3 has the default's rate", func() error {
		if got, _ := s.config(brokerRes(3), key); got != (state.ConfigValue{Value: "2000000", Source: state.SourceCluster}) {
			return fmt.Errorf("it is %+v", got)
		}
		return nil
	})
	snap, err := s.Cluster.Snapshot(s.ctx)
	require.NoError(s, err)
	got = snap.Broker(2).Config[key]
	assert.Equal(s, state.ConfigValue{Value: "1000000", Source: state.SourceBroker}, got, "in the snapshot")
	value := "3000000"
	errs, err := s.Cluster.AlterConfigs(s.ctx, []state.AlterConfigs{
		{Resource: brokerRes(4), Changes: []state.ConfigChange{{Name: key, Value: &value}}},
		{Resource: brokerRes(99), Changes: []state.ConfigChange{{Name: key, Value: &value}}},
		{Resource: brokerRes(5), Changes: []state.ConfigChange{{Name: key, Value: &value}}},
	})
	s.resetAtEnd(brokerRes(4), key)
	s.resetAtEnd(brokerRes(5), key)
	s.expectErrors("rates of several brokers", []error{nil, kerr.BrokerNotAvailable, nil}, errs, err)
}
