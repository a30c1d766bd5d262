package clustertest_test

import (
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/state"
)

// topicConfigs checks that an override has the topic as its source, however it was set, and that
// the inherited value returns when the override is deleted.
func topicConfigs(s *suite) {
	name := s.create(ids(1, 2))
	was, ok := s.config(topicRes(name), "retention.ms")
	if !ok || was.Source != state.SourceDefault || was.Value != "604800000" {
		s.Errorf("an untouched retention.ms is %+v", was)
	}
	s.set(topicRes(name), "retention.ms", "1234567")
	if got, _ := s.config(topicRes(name), "retention.ms"); got.Source != state.SourceTopic {
		s.Errorf("an override's source is %q", got.Source)
	}
	snap, err := s.Cluster.Snapshot(s.ctx)
	s.must(err)
	in := snap.Topic(name).Config
	if in["retention.ms"] != (state.ConfigValue{Value: "1234567", Source: state.SourceTopic}) || in["cleanup.policy"].Source != state.SourceDefault {
		s.Errorf("in the snapshot, retention.ms is %+v and cleanup.policy %+v", in["retention.ms"], in["cleanup.policy"])
	}
	s.set(topicRes(name), "retention.ms", "")
	if got, _ := s.config(topicRes(name), "retention.ms"); got != was {
		s.Errorf("reset, retention.ms is %+v, not %+v", got, was)
	}
	s.mustAll(s.Cluster.AlterConfigs(s.ctx, []state.AlterConfigs{{Resource: topicRes(name), Changes: []state.ConfigChange{{Name: "retention.ms"}}}}))

	given := name + "-given"
	s.createAs(given, map[string]string{"min.insync.replicas": "2"}, ids(1, 2))
	if got, _ := s.config(topicRes(given), "min.insync.replicas"); got != (state.ConfigValue{Value: "2", Source: state.SourceTopic}) {
		s.Errorf("a config given at creation is %+v", got)
	}
	s.onlyTheKeysAskedFor(given)
	s.set(topicRes(name), "leader.replication.throttled.replicas", strings.Repeat("0:1,", 8191)+"0:2")
	s.set(topicRes(name), "leader.replication.throttled.replicas", "*")
}

func (s *suite) onlyTheKeysAskedFor(name string) {
	s.Helper()
	values, errs, err := s.Cluster.Configs(s.ctx, []state.ConfigResource{topicRes(name), topicRes(name + "-not")}, []string{"cleanup.policy"})
	s.expectErrors("reading configs", []error{nil, kerr.UnknownTopicOrPartition}, errs, err)
	if len(values[0]) != 1 || values[0]["cleanup.policy"].Value != "delete" {
		s.Errorf("got the configs %v, want only cleanup.policy, set to delete", values[0])
	}
}

// configErrors checks that the changes to one resource succeed or fail together, and that the
// client does not send a value that Kafka would not store correctly.
func configErrors(s *suite) {
	name := s.create(ids(1, 2))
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
	alter("a malformed throttle list", kerr.InvalidConfig, topicRes(name), "leader.replication.throttled.replicas", "0:1:2")
	alter("an asterisk and more", kerr.InvalidConfig, topicRes(name), "leader.replication.throttled.replicas", "*,0:1")
	alter("a negative rate", kerr.InvalidRequest, brokerRes(1), "leader.replication.throttled.rate", "-1")
	alter("a rate that is no number", kerr.InvalidRequest, brokerRes(1), "leader.replication.throttled.rate", "abc")
	alter("a broker config that cannot change", kerr.InvalidRequest, brokerRes(1), "broker.rack", "r9")
	alter("min.insync.replicas above the replication factor", nil, topicRes(name), "min.insync.replicas", "5")
	if got, _ := s.config(topicRes(name), "retention.ms"); got.Value == "77" {
		s.Errorf("of a good and a bad key, the good one was set")
	}
	for what, value := range map[string]string{"nothing": "", "32,768 bytes": strings.Repeat("x", 32768), "65,543 bytes": strings.Repeat("x", 65543)} {
		errs, err := s.Cluster.AlterConfigs(s.ctx, []state.AlterConfigs{{Resource: topicRes(name), Changes: []state.ConfigChange{{Name: "follower.replication.throttled.replicas", Value: &value}}}})
		if err != nil || errs[0] == nil {
			s.Errorf("a value of %s was taken: %v %v", what, errs, err)
		}
	}
}

// throttleRates checks that a broker's rate applies only to that broker, that the default applies
// to all, and that a broker's own rate overrides the default.
func throttleRates(s *suite) {
	const key = "follower.replication.throttled.rate"
	s.resetAtEnd(brokerRes(2), key)
	s.resetAtEnd(allBrokers, key)
	s.set(brokerRes(2), key, "1000000")
	if got, _ := s.config(brokerRes(2), key); got.Source != state.SourceBroker {
		s.Errorf("a broker's own rate has the source %q", got.Source)
	}
	if got, ok := s.config(brokerRes(3), key); ok && got.Source != state.SourceDefault {
		s.Errorf("broker 3 has the rate of broker 2: %+v", got)
	}
	s.set(allBrokers, key, "2000000")
	s.await("broker 3 has the default's rate", func() error {
		if got, _ := s.config(brokerRes(3), key); got != (state.ConfigValue{Value: "2000000", Source: state.SourceCluster}) {
			return fmt.Errorf("it is %+v", got)
		}
		return nil
	})
	snap, err := s.Cluster.Snapshot(s.ctx)
	s.must(err)
	if got := snap.Broker(2).Config[key]; got != (state.ConfigValue{Value: "1000000", Source: state.SourceBroker}) {
		s.Errorf("in the snapshot, broker 2 has the rate %+v", got)
	}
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
