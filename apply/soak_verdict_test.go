package apply_test

import (
	"time"

	"github.com/stretchr/testify/assert"

	"ballast/apply"
	"ballast/config"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/workflow/report/drift"
)

// expectSameVerdict checks that a finished run and drift name the same topics and brokers. An undone move counts
// for the block that asked for it.
func (s *soak) expectSameVerdict(res apply.Result) {
	if !res.Finished {
		return
	}
	var ofApply, ofDrift []plans.Address
	for _, u := range lists.Filter(res.Remainder, plans.Unmet.Fails) {
		if ofApply = append(ofApply, u.Causes...); u.Causes == nil {
			ofApply = append(ofApply, u.Address)
		}
	}
	s.clock.Advance(time.Second)
	s.letBrokersCatchUp()
	report := drift.Make("test", s.tryPlan(s.desired), s.Snapshot(), s.desired)
	for _, item := range report.Durable {
		switch {
		case item.Kind == drift.FailedLogDir: // No block asks for its repair.
		case item.Broker != nil:
			ofDrift = append(ofDrift, plans.BrokerAddress(*item.Broker))
		default:
			ofDrift = append(ofDrift, plans.TopicAddress(item.Topic))
		}
	}
	assert.Equal(s, lists.Set(ofDrift), lists.Set(ofApply), "apply and drift name the same differences")
	assert.Equal(s, len(ofDrift) == 0, res.Exit == apply.ExitDone, "exit %d, and drift finds %v", res.Exit, ofDrift)
}

// blockedDrain drains a broker of the converged cluster, so that something remains. Either a pin keeps a topic
// there, or another tool moves a partition back.
func (s *soak) blockedDrain() {
	if len(s.Snapshot().Topics) == 0 || s.hasLostADisk() {
		return
	}
	topic := pick(s.random, s.Snapshot().Topics...)
	replicas := topic.Partitions[0].Replicas
	s.desired.Topics, s.desired.Absent, s.desired.Balance = nil, nil, nil
	s.desired.Brokers = []config.Broker{{ID: replicas[0], Drain: true}}
	s.targets = []string{string(plans.BrokerAddress(replicas[0]))}
	if s.random.IntN(2) == 0 {
		s.desired.Topics = []config.Topic{pinnedTopic(topic.Name, replicas)}
	} else {
		s.beforeVerification(func() { s.ForeignReassignment(topic.Name, 0, replicas...) }) // A cordon refuses that.
	}
	s.note("broker %d drains", replicas[0])
	if res, err := s.tryApply(s.tryPlan(s.desired)); err == nil {
		s.expectSameVerdict(res)
	}
}
