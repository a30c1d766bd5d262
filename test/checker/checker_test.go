package checker_test

import (
	"slices"
	"testing"
	"time"

	"ballast/state"
	"ballast/state/kafka"
	"ballast/state/sandbox"
	"ballast/test/checker"
)

// rogue plays a run of apply that breaks safety promises on purpose, to show that the checker notices. Its
// cluster has the topic "t", with 10 GB on broker 1. broken collects the promises that the checker reports.
type rogue struct {
	*testing.T
	*checker.Run
	box    *sandbox.Sandbox
	clock  *sandbox.Virtual
	client *kafka.Client
	broken []checker.Promise
}

// newRogue begins a run with an approved plan. plan has the fields of the plan's JSON, without the outer
// braces.
func newRogue(t *testing.T, plan string) *rogue {
	r := &rogue{T: t, clock: sandbox.NewVirtual(time.Now())}
	cluster := sandbox.Empty(3, 1)
	one := []state.BrokerID{1}
	cluster.Topics = []state.Topic{{Name: "t", Partitions: []state.Partition{{Replicas: one, ISR: one, Leader: 1, Size: state.KnownSize(1e10)}}}}
	two := []state.BrokerID{2, 3}
	cluster.Topics = append(cluster.Topics, state.Topic{Name: "busy", Partitions: []state.Partition{{Replicas: two, ISR: two, Leader: 2}}})
	c, err := checker.Start(sandbox.Options{Snapshot: cluster, Clock: r.clock}, func(v checker.Violation) { r.broken = append(r.broken, v.Promise) })
	r.must(nil, err)
	r.box = c.Sandbox
	t.Cleanup(func() { r.box.Close() })
	r.client, err = kafka.Dial(t.Context(), kafka.Options{Bootstrap: r.box.Bootstrap()})
	r.must(nil, err)
	t.Cleanup(func() { r.client.Close() })
	r.Run = c.Begin(checker.RunOptions{Abort: func() {}})
	r.must(nil, r.Approve([]byte("{"+plan+"}")))
	return r
}

func (r *rogue) must(errs []error, err error) {
	for _, err := range append(errs, err) {
		if err != nil {
			r.Fatal(err)
		}
	}
}

func (r *rogue) set(key, value string) {
	topic := state.ConfigResource{Type: state.TopicResource, Name: "t"}
	r.must(r.client.AlterConfigs(r.Context(), []state.AlterConfigs{{Resource: topic, Changes: []state.ConfigChange{{Name: key, Value: &value}}}}))
}

// setValue returns a function that sets a quota or a broker default.
func setValue(block, name, key, value string) func(*rogue) {
	return func(r *rogue) {
		alter := state.AlterValues{Entity: state.Entity{Block: block, Name: name}, Changes: []state.ConfigChange{{Name: key, Value: &value}}}
		r.must(r.client.AlterValues(r.Context(), []state.AlterValues{alter}))
	}
}

// move reassigns topic "t" to broker 2, and lets a minute pass.
func (r *rogue) move() {
	r.must(r.client.Reassign(r.Context(), []state.Reassignment{{TopicPartition: state.TopicPartition{Topic: "t"}, Replicas: []state.BrokerID{2}}}))
	r.clock.Advance(time.Minute)
}

// replaceMove returns a function that starts a move of "t" to [1 2 3], of which only broker 2 arrives. It then
// submits the given replicas, or a cancel if there are none.
func replaceMove(replicas ...state.BrokerID) func(*rogue) {
	return func(r *rogue) {
		r.must(nil, r.box.StopBroker(3))
		for _, list := range [][]state.BrokerID{{1, 2, 3}, replicas} {
			r.must(r.client.Reassign(r.Context(), []state.Reassignment{{TopicPartition: state.TopicPartition{Topic: "t"}, Replicas: list}}))
			r.clock.Advance(time.Minute)
		}
	}
}

// waitForFault sends a request that an injected fault delays for as long as the slow run of
// TestEachPromiseCanFail takes.
func (r *rogue) waitForFault() {
	r.box.InjectFault(sandbox.Fault{Key: sandbox.AnyKey, Delay: 191 * time.Second, Times: 1})
	r.set(state.FollowerList, "0:2")
}

// throttleAndRestart puts the topic "busy" on a throttle list, and makes its follower catch up.
func (r *rogue) throttleAndRestart() {
	r.must(nil, r.box.ForeignConfig(state.ConfigResource{Type: state.BrokerResource}, state.LeaderRate, new("1000")))
	list := state.ConfigChange{Name: state.LeaderList, Value: new("0:2")}
	busy := state.ConfigResource{Type: state.TopicResource, Name: "busy"}
	r.must(r.client.AlterConfigs(r.Context(), []state.AlterConfigs{{Resource: busy, Changes: []state.ConfigChange{list}}}))
	r.must(nil, r.box.StopBroker(3))
	r.must(nil, r.box.Fill("busy", 0, 1e9))
	r.must(nil, r.box.RestartBroker(3))
	r.clock.Advance(time.Minute)
}

// moveAfterPostponing postpones the move of "t" because "busy" is offline, and then starts it.
func (r *rogue) moveAfterPostponing() {
	r.must(nil, r.box.StopBroker(2))
	r.must(nil, r.box.StopBroker(3))
	r.must(nil, r.Event([]byte(`{"event": "deferred", "partitions": [{"topic": "t"}], "holds": [{"gate": "offline", "topic": "busy"}]}`)))
	r.move()
}

func TestEachPromiseCanFail(t *testing.T) {
	const steps = `"steps": [
		{"kind": "reassign", "topic": "t", "moves": [{"after": [2]}, {"after": [1, 2, 3]}]},
		{"kind": "delete_topic", "topic": "t"},
		{"kind": "set_config", "topic": "t", "config": [
			{"name": "min.insync.replicas", "after": "2"},
			{"name": "retention.ms", "after": "1"},
			{"name": "cleanup.policy", "after": "compact"}]}]`
	const defaults = `"steps": [{"kind": "set_values", "address": "broker_defaults", "config": [{"name": "log.retention.ms", "after": "1"}]}]`
	const quota = `"steps": [{"kind": "set_values", "address": "quota.User:a", "config": [{"name": "producer_byte_rate", "after": "1"}]}]`
	const moved = `"changes": [{"topic": "t", "assignments": [{"after": [2]}]}]`
	for name, c := range map[string]struct {
		plan   string
		act    func(*rogue)
		exit   int
		broken checker.Promise
	}{
		"a sound run":              {steps + "," + moved, (*rogue).move, 0, ""},
		"a copy under min ISR 2":   {steps, func(r *rogue) { r.set(state.MinISRConfig, "2"); r.move() }, 3, checker.Writable},
		"a shorter retention":      {steps, func(r *rogue) { r.set("retention.ms", "1") }, 3, checker.Consent},
		"compaction":               {steps, func(r *rogue) { r.set("cleanup.policy", "compact") }, 3, checker.Consent},
		"a large deletion":         {steps, func(r *rogue) { r.must(r.client.DeleteTopics(r.Context(), []string{"t"})) }, 3, checker.Consent},
		"a move without a step":    {"", (*rogue).move, 3, checker.Shown},
		"a shorter default":        {defaults, setValue("broker_defaults", "", "log.retention.ms", "1"), 3, checker.Consent},
		"a sound quota":            {quota, setValue("quota", "User:a", "producer_byte_rate", "1"), 0, ""},
		"the quota of another":     {quota, setValue("quota", "User:b", "producer_byte_rate", "1"), 3, checker.Shown},
		"exit 0 without its quota": {quota, func(*rogue) {}, 0, checker.ExitCode},
		"another value":            {steps, func(r *rogue) { r.set("retention.ms", "-1") }, 3, checker.Shown},
		"no throttle":              {steps + `, "apply": {"throttle_bytes_per_second": 100000000}`, (*rogue).move, 3, checker.Throttled},
		"a copy that overflows":    {steps, func(r *rogue) { r.must(nil, r.box.SetDisk(2, 9e9)); r.move() }, 3, checker.DiskSpace},
		"exit 0 too early":         {moved, func(*rogue) {}, 0, checker.ExitCode},
		"exit 0 with a throttle":   {"", func(r *rogue) { r.set(state.FollowerList, "0:2") }, 0, checker.ExitCode},
		"exit 1 after a write":     {steps, (*rogue).move, 1, checker.ExitCode},
		"a slow run":               {`"estimate": {"seconds": 100}`, func(r *rogue) { r.clock.Advance(191 * time.Second) }, 3, checker.Estimate},
		"a slow run under a fault": {`"estimate": {"seconds": 100}`, (*rogue).waitForFault, 3, ""},
		"a list that is too early": {"", (*rogue).throttleAndRestart, 3, checker.Bystander},
		"a cancel of a kept copy":  {steps + "," + moved, replaceMove(), 3, checker.Takeover},
		"a retarget that hangs":    {steps, replaceMove(2), 3, checker.Shown},
		"a move through a gate":    {steps + "," + moved, (*rogue).moveAfterPostponing, 3, checker.Gates},
		"an endless wait":          {"", func(r *rogue) { r.clock.Advance(time.Hour) }, 3, checker.Timely},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRogue(t, c.plan)
			c.act(r)
			r.End(c.exit)
			var want []checker.Promise
			if c.broken != "" {
				want = append(want, c.broken)
			}
			if !slices.Equal(r.broken, want) {
				t.Errorf("broken promises: %q, want %q", r.broken, want)
			}
		})
	}
}
