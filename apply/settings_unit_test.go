package apply

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/apply/temporary"
	"ballast/plans"
	"ballast/state"
)

// wanting returns one setting that brokers 1 and 2 have to show.
func wanting(key temporary.Key, value string) wantedSettings {
	return wantedSettings{key: {value: value, brokers: parseBrokers("1,2")}}
}

func TestASettingIsInPlaceOnceEachBrokerShowsIt(t *testing.T) {
	f := newFixture(t, "1,2")
	key := temporary.TopicKey("orders", state.LeaderList)
	f.must(f.settings.reconcile(wanting(key, "0:1")))
	expect(t, "only written", f.settings.inPlace(key, "0:1", 1), false)
	expect(t, "the gate at first", gateOf(f.settings.gate("late", key, 1)), "open")

	f.setConfig(key.Name, "0:1")
	f.stub.silent = parseBrokers("2")
	f.advance(2 * metadataGracePeriod)
	f.must(f.settings.confirm())
	expect(t, "on the broker that shows it", f.settings.inPlace(key, "0:1", 1), true)
	expect(t, "on both", f.settings.inPlace(key, "0:1", 1, 2), false)
	expect(t, "the gate later", gateOf(f.settings.gate("late", key, 1, 2)), "late")
	expect(t, "another value", f.settings.inPlace(key, "0:2", 1), false)

	f.settings.track(wanting(key, "0:2"))
	expect(t, "a newly wanted value", f.settings.inPlace(key, "0:2", 1), false)
}

func TestAHoldIsWrittenOnlyIfItIsSafe(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*fixture)
		writes int
		gate   string
	}{
		"safe":        {func(*fixture) {}, 1, "open"},
		"out of sync": {func(f *fixture) { f.setPartitions("1,2 isr=1") }, 0, "min_isr_hold"},
		"other brokers show it out of sync": {func(f *fixture) {
			f.stub.live = newFixture(t, "1,2 isr=1").stub.live
		}, 0, "open"},
		"refused": {func(f *fixture) {
			f.stub.answer = &state.Error{Code: kerr.PolicyViolation.Code}
		}, 1, "min_isr_hold, lasting"},
		"changed by somebody": {func(f *fixture) {
			f.journalState.Settings[ordersMinISR] = temporary.Setting{Key: ordersMinISR, Ours: []string{"1"}}
		}, 0, "min_isr_hold, lasting"},
	} {
		f := newFixture(t, "1,2")
		c.change(f)
		for range 2 {
			f.must(f.settings.reconcile(wanting(ordersMinISR, "1")))
		}
		expect(t, name+", writes", f.stub.writes, c.writes)
		expect(t, name, gateOf(f.settings.gate("late", ordersMinISR, 1)), c.gate)
	}
}

func TestARefusedThrottleEndsTheRun(t *testing.T) {
	f := newFixture(t, "1,2")
	f.stub.answer = &state.Error{Code: kerr.PolicyViolation.Code}
	err := f.settings.reconcile(wanting(temporary.BrokerKey(1, state.LeaderRate), "5"))
	expect(t, "it fails", err != nil, true)
}

func TestAHoldIsRestoredOnlyIfItIsSafe(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*fixture)
		writes int
	}{
		"safe":                {func(*fixture) {}, 1},
		"would refuse writes": {func(f *fixture) { f.setPartitions("1,2 isr=1") }, 0},
		"others show a smaller ISR": {func(f *fixture) {
			f.stub.live = newFixture(t, "1,2 isr=1").stub.live
			f.stub.live.Topics[0].Config = f.orders.Config
		}, 0},
		"of another run":      {func(f *fixture) { f.settings.keepAll = true }, 0},
		"changed by somebody": {func(f *fixture) { f.setConfig(state.MinISRConfig, "3") }, 0},
		"unknown default":     {func(f *fixture) { f.view.Broker(1).Config = nil }, 0},
	} {
		f := newFixture(t, "1,2")
		f.setConfig(state.MinISRConfig, "1")
		f.journalState.Settings[ordersMinISR] = temporary.Setting{Key: ordersMinISR, Ours: []string{"1"}}
		c.change(f)
		for range 2 {
			f.must(f.settings.reconcile(nil))
			f.advance(2 * time.Second)
		}
		expect(t, name, f.stub.writes, c.writes)
	}
}

func TestAHoldLastsWhileAMoveNeedsIt(t *testing.T) {
	for name, c := range map[string]struct {
		status                       taskStatus
		blocked, postponed, stopping bool
		want                         bool
	}{
		"about to start":      {want: true},
		"in flight at a stop": {status: submitted, stopping: true, want: true},
		"pending at a stop":   {stopping: true},
		"blocked":             {blocked: true},
		"postponed":           {postponed: true},
		"failed":              {status: failed},
	} {
		f := newFixture(t, "1")
		f.minISRHolds["orders"] = &plans.MinISRHold{Value: 1, Before: 2}
		k, m := f.planMove("1", "2")
		k.writes.prepare(k.moves)
		m.status = c.status
		m.blocked = c.blocked
		m.postponed = c.postponed
		f.stopping = c.stopping
		wanted := wantedSettings{}
		k.writes.temporary(wanted, k.moves)
		_, held := wanted[ordersMinISR]
		expect(t, name, held, c.want)
	}
}

func TestTheLastRestoreNoticesThatAReplicaHasCaughtUp(t *testing.T) {
	f := newFixture(t, "1,2")
	f.setConfig(state.MinISRConfig, "1")
	f.journalState.Settings[ordersMinISR] = temporary.Setting{Key: ordersMinISR, Ours: []string{"1"}}
	f.view = newFixture(t, "1,2 isr=1").view
	f.must(f.settings.releaseAll(nil))
	expect(t, "writes", f.stub.writes, 1)
}

var leaderRate = temporary.BrokerKey(1, state.LeaderRate)

func TestAThrottleIsCorrectedOnce(t *testing.T) {
	f := newFixture(t, "1,2")
	wanted := wantedSettings{leaderRate: {value: "5"}}
	f.stub.effect = func() { f.show(leaderRate, "5") }
	f.must(f.settings.reconcile(wanted))
	f.must(f.settings.confirm())
	expectText(t, "report", f.said(EventThrottleSet), "5 B/s per broker, on broker 1")
	f.advance(time.Minute)
	expect(t, "gate", gateOf(f.settings.gate("late", leaderRate, 1)), "open")
	f.must(f.settings.reconcile(wanted))
	expect(t, "second report", f.said(EventThrottleSet), "")

	f.show(leaderRate, "8")
	f.must(f.settings.reconcile(wanted))
	expect(t, "writes before it is read again", f.stub.writes, 1)
	f.advance(verifyEvery)
	f.must(f.settings.reconcile(wanted))
	expect(t, "writes", f.stub.writes, 2)
	expect(t, "in place", f.settings.inPlace(leaderRate, "5", 1), false)
	expect(t, "gate after the correction", gateOf(f.settings.gate("late", leaderRate, 1)), "open")
	expectText(t, "warning", f.said(EventWarning), "restores it once")

	f.show(leaderRate, "8") // the correction does not show yet
	f.must(f.settings.reconcile(wanted))
	f.show(leaderRate, "9")
	expectText(t, "the second change", f.settings.reconcile(wanted), "twice")
}

func TestEachResourceGetsItsOwnSettings(t *testing.T) {
	f := newFixture(t, "1,2")
	f.view.alive[3] = false
	f.stub.answer = kafkaError(kerr.UnknownTopicOrPartition) // the task reports that
	wanted := wanting(temporary.TopicKey("orders", state.LeaderList), "0:1")
	wanted[leaderRate] = wantedSetting{value: "5"}
	wanted[temporary.BrokerKey(1, state.FollowerRate)] = wantedSetting{value: "5"}
	wanted[temporary.BrokerKey(3, state.FollowerRate)] = wantedSetting{value: "5"}
	wanted.keep(leaderRate)
	wanted.keep(temporary.BrokerKey(2, state.LeaderRate))
	f.must(f.settings.reconcile(wanted))
	counts := mapSlice(f.stub.last.([]state.AlterConfigs), func(a state.AlterConfigs) string {
		return fmt.Sprint(a.Resource.Name, ":", len(a.Changes))
	})
	expectText(t, "changes", counts, "[1:2 orders:1]")
}

func TestAHoldFromItsWriteToItsRestore(t *testing.T) {
	f := newFixture(t, "1,2")
	inherited := state.ConfigValue{Value: "2", Source: state.SourceCluster}
	f.orders.Config[state.MinISRConfig] = inherited
	f.view.Broker(1).Config = nil // so only the topic shows the default
	for _, want := range []string{"--delete-config", ""} {
		f.must(f.settings.reconcile(wanting(ordersMinISR, "1")))
		expectText(t, "how to undo it", f.said(EventMinISRHeld), want)
		f.advance(time.Minute)
	}
	expect(t, "writes until it shows", f.stub.writes, 2)
	f.show(ordersMinISR, "1")
	f.setPartitions("1,2 isr=1")
	began := f.stub.now
	f.must(f.settings.releaseAll(nil))
	_, holds := f.settings.remaining()
	expectText(t, "it stays", holds, "orders-0: it has 1 replica in sync")

	f.setPartitions("1,2")
	f.stub.effect = func() { f.orders.Config[state.MinISRConfig] = inherited }
	f.must(f.settings.releaseAll(nil))
	expectText(t, "report", f.said(EventMinISRRestored), "Restored")
	expect(t, "report of throttles", f.said(EventThrottleRestored), "")
	expect(t, "records", len(f.journalState.Settings), 0)
	expect(t, "timeouts", int(f.stub.now.Sub(began)/restoreTimeout), 1)
}

func TestAHoldThatSomebodyHasChangedStaysTheirs(t *testing.T) {
	f := newFixture(t, "1,2")
	f.leftBehind(ordersMinISR, "1")
	f.show(ordersMinISR, "2")
	for _, wanted := range []wantedSettings{wanting(ordersMinISR, "1"), nil, wanting(ordersMinISR, "1")} {
		f.must(f.settings.reconcile(wanted))
		f.advance(time.Minute)
	}
	expect(t, "writes", f.stub.writes, 0)
	expect(t, "records", len(f.journalState.Settings), 0)
	expect(t, "gate", gateOf(f.settings.gate("late", ordersMinISR, 1)), "min_isr_hold, lasting")
	expectText(t, "report", f.said(EventThrottleLeft), "Kept")
}

func TestThrottlesAreRestoredOnLiveBrokers(t *testing.T) {
	f := newFixture(t, "1,2")
	f.leftBehind(leaderRate, "5")
	f.leftBehind(temporary.BrokerKey(2, state.LeaderRate), "5")
	f.leftBehind(temporary.TopicKey("deleted", state.LeaderList), "0:1")
	f.view.Broker(2).Alive = false
	f.advance(0)
	f.stub.effect = func() { clear(f.view.Broker(1).Config) }
	f.must(f.settings.releaseAll(nil))
	expect(t, "restored", len(f.settings.restored), 1)
	expect(t, "report", f.said(EventThrottleRestored), "Restored 1 throttle value")
	expect(t, "skipped", f.said(EventSkipped), "Broker 2 is down and keeps its throttle. The next run after its return removes it")
	expect(t, "records", len(f.journalState.Settings), 1)
}

func TestALostWriteIsRepeatedAndClosesItsGate(t *testing.T) {
	f := newFixture(t, "1,2")
	f.stub.answer = errors.New("timeout")
	for i, want := range []string{"open", "open", "late"} {
		f.must(f.settings.reconcile(wanting(leaderRate, "5")))
		expect(t, "writes", f.stub.writes, i+1)
		expect(t, "gate", gateOf(f.settings.gate("late", leaderRate, 1)), want)
		f.advance(metadataGracePeriod)
	}
}

func TestASettingCanBeUsedAgainAfterItsRestore(t *testing.T) {
	f := newFixture(t, "1,2")
	key := temporary.TopicKey("orders", state.LeaderList)
	for _, writes := range []int{2, 4} {
		f.must(f.settings.reconcile(wanting(key, "0:1")))
		f.show(key, "0:1")
		f.must(f.settings.confirm())
		expectText(t, "report", f.said(EventThrottleSet), "for orders")
		f.must(f.settings.reconcile(nil))
		expect(t, "in place without being wanted", f.settings.inPlace(key, "0:1", 1), false)
		expect(t, "writes before the restore is due", f.stub.writes, writes-1)
		f.advance(releaseEvery)
		f.must(f.settings.reconcile(nil))
		expect(t, "writes", f.stub.writes, writes)
	}
}

func TestFrequentRoundsStillNoticeAChangedThrottle(t *testing.T) {
	f := newFixture(t, "1,2")
	f.leftBehind(leaderRate, "5")
	for range 3 {
		f.must(f.settings.reconcile(wanting(leaderRate, "5")))
		f.show(leaderRate, "9")
		f.advance(verifyEvery / 2)
	}
	expect(t, "corrections", f.stub.writes, 1)
}

func TestTheGateOfAHoldOpensOnceTheValueShows(t *testing.T) {
	f := newFixture(t, "1,2 isr=1")
	f.must(f.settings.reconcile(wanting(ordersMinISR, "1")))
	f.leftBehind(ordersMinISR, "1")
	f.must(f.settings.confirm())
	expect(t, "gate", gateOf(f.settings.gate("late", ordersMinISR, 1)), "open")
	_, holds := f.settings.remaining()
	expect(t, "why it cannot be restored", holds[0].Why, "")
}

// The view shows broker 1 as down, and other brokers show it as alive.
func TestABrokerThatAnswersDoesNotKeepItsThrottle(t *testing.T) {
	for silent, records := range map[string]int{"": 0, "1": 1} {
		f := newFixture(t, "1,2")
		f.leftBehind(leaderRate, "5")
		f.view.alive[1] = false
		f.stub.silent = parseBrokers(silent)
		f.stub.effect = func() { clear(f.view.Broker(1).Config) }
		f.must(f.settings.releaseAll(nil))
		expect(t, "records, with silent brokers "+silent, len(f.journalState.Settings), records)
		expect(t, "left on live brokers", len(f.settings.unused(nil)), 0)
	}
}
