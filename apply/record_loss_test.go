package apply_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/apply"
	"ballast/apply/journal"
	"ballast/config"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
)

// In these tests, Kafka itself would let a copy, a cancel or an election delete records.

var orders0 = state.TopicPartition{Topic: "orders"}

func withZooKeeper(o *sandbox.Options) { o.ZooKeeper = true }

// halfMoved returns a lab with ZooKeeper in which a stopped run moves orders-0 from [1 2] to [3 4]. Broker 3 is in
// sync, and broker 4 copies very slowly.
func halfMoved(t *testing.T, minISR string) *lab {
	orders := given.WithOverrides(given.SizedTopic("orders", 30*mb, given.On(1, 2)), state.MinISRConfig, minISR)
	l := newLabWith(t, withZooKeeper, orders)
	l.applyInterrupted(l.plan(desiredState(mb, withMinISR(pinnedTopic("orders", given.On(3, 4)), minISR))))
	require.NoError(l, l.StopBroker(4))
	l.passTime(2 * time.Minute)
	l.StallMove("orders", 0)
	require.NoError(l, l.RestartBroker(4))
	l.passTime(5 * time.Second)
	require.Equal(l, given.On(1, 2, 3), l.partition("orders", 0).ISR)
	return l
}

// letLag restarts brokers, which then lack the latest records of orders-0.
func (l *lab) letLag(ids ...state.BrokerID) {
	for _, id := range ids {
		require.NoError(l, l.StopBroker(id))
	}
	require.NoError(l, l.Fill("orders", 0, 10*mb))
	for _, id := range ids {
		require.NoError(l, l.RestartBroker(id))
	}
	l.passTime(time.Minute)
}

func TestNoCancelDropsTheLastReplicaInSync(t *testing.T) {
	t.Parallel()
	l := halfMoved(t, "1")
	l.letLag(1, 2)
	res := l.cancel(false)
	require.Len(t, res.Refused, 1)
	assert.Contains(t, res.Refused[0].Why, "last complete copy")
	assert.Equal(t, state.BrokerID(3), l.partition("orders", 0).Leader)

	l.ResumeMove("orders", 0)
	l.passTime(15 * time.Second)
	assert.Equal(t, apply.ExitDone, l.cancel(false).Exit, "the advice was to wait for an old broker")
}

func TestTheLastReplicaInSyncComesBeforeADisk(t *testing.T) {
	t.Parallel()
	l := halfMoved(t, "1")
	l.setDisks(1000*mb, 4)
	l.letLag(1, 2)
	l.after(10*time.Second, func() { l.setDisks(mb, 4) })
	l.applyFor(time.Minute, l.planAgain())
	l.expectMessage("Free space now")
	assert.NotContains(t, l.eventLog(), "Cancelling")
	l.expectCancels(0)
}

func TestARunSaysToFreeSpaceIfKafkaRefusesItsCancel(t *testing.T) {
	t.Parallel()
	l := halfMoved(t, "1")
	l.setDisks(1000*mb, 4)
	l.after(10*time.Second, func() {
		l.InjectFault(sandbox.Fault{Key: int16(kmsg.AlterPartitionAssignments), Code: kerr.InvalidReplicaAssignment.Code})
		l.setDisks(mb, 4)
	})
	l.applyFor(time.Minute, l.planAgain())
	l.expectMessage("Free space now")
}

func TestNoRedirectDropsTheLastReplicaInSync(t *testing.T) {
	t.Parallel()
	l := halfMoved(t, "1")
	l.letLag(1, 2)
	l.after(time.Minute, func() { l.ResumeMove("orders", 0) })
	l.expectDone(l.plan(desiredState(mb, withMinISR(pinnedTopic("orders", given.On(5, 4)), "1"))))
	assert.Equal(t, int64(40*mb), l.partition("orders", 0).Size.Bytes)
}

func TestARedirectThatMustCancelNamesTheLastReplicaInSync(t *testing.T) {
	t.Parallel()
	l := halfMoved(t, "1")
	for _, id := range given.On(1, 2, 4) {
		require.NoError(t, l.StopBroker(id))
	}
	res := l.expectStopped(l.plan(desiredState(mb, withMinISR(pinnedTopic("orders", given.On(5, 6)), "1"))))
	assert.Contains(t, fmt.Sprint(res.Blockers), "it is in sync only on broker 3")
	assert.Equal(t, given.On(3), l.partition("orders", 0).ISR)
}

func TestARedirectWaitsOnlyForACopyThatWritesNeed(t *testing.T) {
	t.Parallel()
	for minISR, waits := range map[string]bool{"1": false, "2": true} {
		t.Run("min ISR "+minISR, func(t *testing.T) {
			l := halfMoved(t, minISR)
			require.NoError(t, l.StopBroker(2))
			var replicas []state.BrokerID
			l.after(time.Minute, func() {
				replicas = l.partition("orders", 0).Replicas
				l.ResumeMove("orders", 0)
			})
			l.expectDone(l.plan(desiredState(mb, withMinISR(pinnedTopic("orders", given.On(5, 4)), minISR))))
			require.NotEmpty(t, replicas)
			assert.Equal(t, waits, !slices.Contains(replicas, 5), "the replicas were %v", replicas)
		})
	}
}

func TestConfigsAreReadAgainBeforeEachCopyAndElection(t *testing.T) {
	t.Parallel()
	lowerRetention := func(l *lab) error {
		broker3 := state.ConfigResource{Type: state.BrokerResource, Name: "3"}
		return l.ForeignConfig(broker3, state.RetentionMsDefault, new("1000"))
	}
	allowUnclean := func(l *lab) error {
		return l.ForeignConfig(state.ConfigResource{Type: state.BrokerResource}, state.UncleanElection, new("true"))
	}
	trim := func(l *lab) error { return l.TrimReplica(orders0, 3) }
	for name, c := range map[string]struct {
		before, after []state.BrokerID
		spoil         func(*lab) error
		says          string
	}{
		"unclean elections":          {given.On(1, 2), given.On(1, 3), allowUnclean, "unclean elections are allowed"},
		"a receiver's retention":     {given.On(1, 2), given.On(1, 3), lowerRetention, "broker 3 would delete records"},
		"a new leader's retention":   {given.On(1, 3), given.On(3, 1), lowerRetention, "broker 3 would delete records"},
		"a new leader that is short": {given.On(1, 3), given.On(3, 1), trim, "broker 3 lacks older records"},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLab(t, given.WithWriteRate(given.SizedTopic("orders", 30*mb, c.before), 100))
			p := l.plan(ordersOn(c.after...))
			require.NoError(t, c.spoil(l))
			l.expectBlocker(l.expectStopped(p), "keeps_records", c.says)
			assert.Equal(t, c.before, l.partition("orders", 0).Replicas)
		})
	}
}

func TestACopyWaitsForTheConfigsOfItsReceiver(t *testing.T) {
	t.Parallel()
	l := newLab(t, given.SizedTopic("orders", 30*mb, given.On(1, 2)))
	p := l.plan(ordersOn(1, 3))
	asksForRetention := func(r kmsg.Request) bool {
		return slices.Contains(r.(*kmsg.DescribeConfigsRequest).Resources[0].ConfigNames, state.RetentionMs)
	}
	l.once(began, func() {
		l.InjectFault(sandbox.Fault{
			Key: int16(kmsg.DescribeConfigs), Brokers: given.On(3), Only: asksForRetention, Code: kerr.UnknownServerError.Code,
		})
	})
	l.expectBlocker(l.expectStopped(p), "unknown", "broker 3 does not show its retention")
	assert.Equal(t, given.On(1, 2), l.partition("orders", 0).Replicas)
}

func TestUncleanElectionsAreNotTurnedOnDuringACopy(t *testing.T) {
	t.Parallel()
	l := newLab(t, given.SizedTopic("orders", 30*mb, given.On(1, 3)))
	d := desiredState(mb, declaredTopic("orders", 1, 2))
	d.Topics[0].Config[state.UncleanElection] = "true"
	p := l.plan(d)
	l.StallMove("orders", 0)
	l.once(began, func() { require.NoError(t, l.ForeignReassignment("orders", 0, 1, 5)) })
	l.expectBlocker(l.expectStopped(p), "keeps_records", "unfinished copy")
	assert.Empty(t, l.override("orders", state.UncleanElection))
}

func TestARunReportsTheRecordsThatACopyHasCost(t *testing.T) {
	t.Parallel()
	hideUnclean := func(o *sandbox.Options) { o.UncleanController = true }
	l := newLabWith(t, hideUnclean,
		given.SizedTopic("clean", 60*mb, given.On(1, 2)), given.SizedTopic("orders", 60*mb, given.On(1)))
	l.once(copying, func() {
		l.after(5*time.Second, func() { require.NoError(t, l.StopBroker(1)) })
		l.after(10*time.Second, func() {
			l.expectMessage("If broker 1 is down, save its log")
			l.expectHistorySays("orders-0 has lost records") // The run has not ended yet.
			require.NoError(t, l.RestartBroker(1))
		})
	})
	res := l.expectStopped(l.plan(desiredState(mb, pinnedTopic("clean", given.On(4, 2)), pinnedTopic("orders", given.On(3)))))
	require.Len(t, res.LostRecords, 1)
	assert.Contains(t, res.LostRecords[0], "orders-0 has lost records")
	assert.Zero(t, res.Verified)
	assert.Equal(t, given.On(4, 2), l.partition("clean", 0).Replicas, "the rest of the plan goes on")
	l.expectHistorySays("orders-0 has lost records")
}

func (l *lab) expectHistorySays(reason string) {
	l.journal(func(j *journal.Journal) {
		runs, err := j.History(l.Context())
		require.NoError(l, err)
		assert.Contains(l, runs[0].Reason, reason)
	})
}

func TestARetriedRepairLeavesAFailedDiskThatTheMetadataHides(t *testing.T) {
	t.Parallel()
	lateLogDirs := func(o *sandbox.Options) { twoDisks(o); o.LateLogDirs = true }
	l := newLabWith(t, lateLogDirs, given.SizedTopic("orders", 30*mb, given.On(1, 3)))
	require.NoError(t, l.StopBroker(3))
	d := ordersOn(1, 2)
	d.Brokers = []config.Broker{{ID: 3, Weight: 1, Dead: true}}
	l.applyInterrupted(l.plan(d))
	failed := l.partition("orders", 0).LogDirs.On(2)
	require.NoError(t, l.FailLogDir(2, failed))

	metadata, err := l.client.Metadata(t.Context(), nil)
	require.NoError(t, err)
	require.NotContains(t, metadata.Partition(orders0).Offline, state.BrokerID(2))
	snapshot, err := l.client.Snapshot(t.Context())
	require.NoError(t, err)
	require.Contains(t, snapshot.Partition(orders0).Offline, state.BrokerID(2))
	d.Topics[0].Replicas.Pin = nil
	d.Brokers = slices.Insert(d.Brokers, 0, config.Broker{ID: 2, Weight: 1, LogDirs: []config.LogDir{{Path: failed, Dead: true}}})
	l.expectDone(l.plan(d))
	assert.Len(t, l.partition("orders", 0).ISR, 2)
	assert.NotContains(t, l.partition("orders", 0).Replicas, state.BrokerID(2))
}

func TestARunElectsNoReplicaOnAFailedDiskThatTheMetadataHides(t *testing.T) {
	t.Parallel()
	lateLogDirs := func(o *sandbox.Options) { twoDisks(o); o.LateLogDirs = true }
	l := newLabWith(t, lateLogDirs, given.SizedTopic("orders", 30*mb, given.On(1)))
	l.mustApply(ordersOn(1, 2))
	p := l.plan(ordersOn(2, 1))
	l.ForgetRequests()
	require.NoError(t, l.FailLogDir(2, l.partition("orders", 0).LogDirs.On(2)))
	l.expectStopped(p)
	assert.Empty(t, l.Requests(int16(kmsg.ElectLeaders)))
}

func TestACancelDoesNotCountOnAFailedDiskThatTheMetadataHides(t *testing.T) {
	t.Parallel()
	lateLogDirs := func(o *sandbox.Options) { twoDisks(o); o.LateLogDirs = true }
	l := newLabWith(t, lateLogDirs, given.SizedTopic("orders", 30*mb, given.On(1)))
	l.mustApply(ordersOn(1, 2))
	l.applyInterrupted(l.plan(ordersOn(3, 4, 2)))
	require.NoError(t, l.StopBroker(4))
	l.passTime(2 * time.Minute)
	require.NoError(t, l.StopBroker(1))
	require.NoError(t, l.FailLogDir(2, l.partition("orders", 0).LogDirs.On(2)))
	require.ElementsMatch(t, given.On(2, 3), l.partition("orders", 0).ISR)
	assert.Len(t, l.cancel(true).Refused, 1)
}
