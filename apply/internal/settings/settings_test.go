package settings_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/apply/event"
	. "ballast/apply/internal/fixture"
	"ballast/apply/internal/session"
	"ballast/apply/internal/settings"
	"ballast/apply/temporary"
	"ballast/internal/lists"
	"ballast/state"
)

// wanting returns a set of one wanted setting, which brokers 1 and 2 must show.
func wanting(key temporary.Key, value string) temporary.Wanted {
	return temporary.Wanted{key: {Value: value, Brokers: ParseBrokers("1,2")}}
}

func TestASettingIsInPlaceOnceEachBrokerShowsIt(t *testing.T) {
	f := NewFixture(t, "1,2")
	key := temporary.TopicKey("orders", state.LeaderList)
	f.Must(f.Settings.Reconcile(wanting(key, "0:1")))
	Expect(t, "only written", f.Settings.InPlace(key, "0:1", 1), false)
	Expect(t, "the gate at first", GateOf(f.Settings.Gate("late", key, 1)), "open")

	f.SetConfig(key.Name, "0:1")
	f.Stub.Silent = ParseBrokers("2")
	f.Advance(2 * session.MetadataGracePeriod)
	f.Must(f.Settings.Confirm())
	Expect(t, "on the broker that shows it", f.Settings.InPlace(key, "0:1", 1), true)
	Expect(t, "on both", f.Settings.InPlace(key, "0:1", 1, 2), false)
	Expect(t, "the gate later", GateOf(f.Settings.Gate("late", key, 1, 2)), "late")
	Expect(t, "another value", f.Settings.InPlace(key, "0:2", 1), false)

	f.Settings.Track(wanting(key, "0:2"))
	Expect(t, "a newly wanted value", f.Settings.InPlace(key, "0:2", 1), false)
}

func TestAHoldIsWrittenOnlyIfItIsSafe(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Fixture)
		writes int
		gate   string
	}{
		"safe":        {func(*Fixture) {}, 1, "open"},
		"out of sync": {func(f *Fixture) { f.SetPartitions("1,2 isr=1") }, 0, "min_isr_hold"},
		"other brokers show it out of sync": {func(f *Fixture) {
			f.Stub.Live = NewFixture(t, "1,2 isr=1").Stub.Live
		}, 0, "open"},
		"refused": {func(f *Fixture) {
			f.Stub.Answer = &state.Error{Code: kerr.PolicyViolation.Code}
		}, 1, "min_isr_hold, lasting"},
		"changed by somebody": {func(f *Fixture) {
			f.Recorded.Settings[OrdersMinISR] = temporary.Setting{Key: OrdersMinISR, Ours: []string{"1"}}
		}, 0, "min_isr_hold, lasting"},
	} {
		f := NewFixture(t, "1,2")
		c.change(f)
		for range 2 {
			f.Must(f.Settings.Reconcile(wanting(OrdersMinISR, "1")))
		}
		Expect(t, name+", writes", f.Stub.Writes, c.writes)
		Expect(t, name, GateOf(f.Settings.Gate("late", OrdersMinISR, 1)), c.gate)
	}
}

func TestARefusedThrottleEndsTheRun(t *testing.T) {
	f := NewFixture(t, "1,2")
	f.Stub.Answer = &state.Error{Code: kerr.PolicyViolation.Code}
	err := f.Settings.Reconcile(wanting(temporary.BrokerKey(1, state.LeaderRate), "5"))
	Expect(t, "it fails", err != nil, true)
}

func TestARefusedListEndsTheRunIfCopiesCanRunWithoutIt(t *testing.T) {
	key := temporary.TopicKey("orders", state.LeaderList)
	for name, c := range map[string]struct{ awaited, wasInPlace, removed, ends bool }{
		"its move waits for it":         {awaited: true},
		"its move is running":           {ends: true},
		"an earlier list is in place":   {wasInPlace: true},
		"somebody has removed the list": {awaited: true, wasInPlace: true, removed: true, ends: true},
	} {
		f := NewFixture(t, "1,2")
		want := temporary.Want{Value: "0:1", Brokers: ParseBrokers("1,2"), Awaited: c.awaited}
		if c.wasInPlace {
			f.Must(f.Settings.Reconcile(temporary.Wanted{key: want}))
			f.Show(key, want.Value)
			f.Must(f.Settings.Confirm())
		}
		if c.removed {
			delete(f.Orders.Config, key.Name)
		} else {
			want.Value = "0:1,0:2"
		}
		f.Stub.Answer = KafkaError(kerr.PolicyViolation)
		var err error
		for round := 0; round < 3 && err == nil; round++ {
			f.Advance(time.Minute)
			f.Must(f.Settings.Confirm())
			err = f.Settings.Reconcile(temporary.Wanted{key: want})
		}
		Expect(t, name, err != nil, c.ends)
	}
}

func TestAHoldIsRestoredOnlyIfItIsSafe(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Fixture)
		writes int
	}{
		"safe":                {func(*Fixture) {}, 1},
		"would refuse writes": {func(f *Fixture) { f.SetPartitions("1,2 isr=1") }, 0},
		"others show a smaller ISR": {func(f *Fixture) {
			f.Stub.Live = NewFixture(t, "1,2 isr=1").Stub.Live
			f.Stub.Live.Topics[0].Config = f.Orders.Config
		}, 0},
		"of another run":      {func(f *Fixture) { f.Settings.KeepAll = true }, 0},
		"changed by somebody": {func(f *Fixture) { f.SetConfig(state.MinISRConfig, "3") }, 0},
		"unknown default":     {func(f *Fixture) { f.View.Broker(1).Config = nil }, 0},
	} {
		f := NewFixture(t, "1,2")
		f.SetConfig(state.MinISRConfig, "1")
		f.Recorded.Settings[OrdersMinISR] = temporary.Setting{Key: OrdersMinISR, Ours: []string{"1"}}
		c.change(f)
		for range 2 {
			f.Must(f.Settings.Reconcile(nil))
			f.Advance(2 * time.Second)
		}
		Expect(t, name, f.Stub.Writes, c.writes)
	}
}

func TestTheLastRestoreNoticesThatAReplicaHasCaughtUp(t *testing.T) {
	f := NewFixture(t, "1,2")
	f.SetConfig(state.MinISRConfig, "1")
	f.Recorded.Settings[OrdersMinISR] = temporary.Setting{Key: OrdersMinISR, Ours: []string{"1"}}
	f.View = NewFixture(t, "1,2 isr=1").View
	f.Stub.Effect = func() { f.SetConfig(state.MinISRConfig, "2") }
	f.Must(f.Settings.ReleaseAll(nil))
	Expect(t, "writes", f.Stub.Writes, 1)
}

var leaderRate = temporary.BrokerKey(1, state.LeaderRate)

func TestAThrottleIsCorrectedOnce(t *testing.T) {
	f := NewFixture(t, "1,2")
	wanted := temporary.Wanted{leaderRate: {Value: "5"}}
	f.Stub.Effect = func() { f.Show(leaderRate, "5") }
	f.Must(f.Settings.Reconcile(wanted))
	f.Must(f.Settings.Confirm())
	ExpectText(t, "report", f.Said(event.ThrottleSet), "5 B/s per broker, on broker 1")
	f.Advance(time.Minute)
	Expect(t, "gate", GateOf(f.Settings.Gate("late", leaderRate, 1)), "open")
	f.Must(f.Settings.Reconcile(wanted))
	Expect(t, "second report", f.Said(event.ThrottleSet), "")

	f.Show(leaderRate, "8")
	f.Must(f.Settings.Reconcile(wanted))
	Expect(t, "writes before it is read again", f.Stub.Writes, 1)
	f.Advance(settings.VerifyEvery)
	f.Must(f.Settings.Reconcile(wanted))
	Expect(t, "writes", f.Stub.Writes, 2)
	Expect(t, "in place", f.Settings.InPlace(leaderRate, "5", 1), false)
	Expect(t, "gate after the correction", GateOf(f.Settings.Gate("late", leaderRate, 1)), "open")
	ExpectText(t, "warning", f.Said(event.Warning), "restores it once")

	f.Show(leaderRate, "8") // the correction does not show yet
	f.Must(f.Settings.Reconcile(wanted))
	f.Show(leaderRate, "9")
	ExpectText(t, "the second change", f.Settings.Reconcile(wanted), "twice")
}

func TestEachResourceGetsItsOwnSettings(t *testing.T) {
	f := NewFixture(t, "1,2")
	f.View.Alive[3] = false
	// The task reports a missing topic, so Reconcile must not fail because of it.
	f.Stub.Answer = KafkaError(kerr.UnknownTopicOrPartition)
	wanted := wanting(temporary.TopicKey("orders", state.LeaderList), "0:1")
	wanted[leaderRate] = temporary.Want{Value: "5"}
	wanted[temporary.BrokerKey(1, state.FollowerRate)] = temporary.Want{Value: "5"}
	wanted[temporary.BrokerKey(3, state.FollowerRate)] = temporary.Want{Value: "5"}
	wanted.Keep(leaderRate)
	wanted.Keep(temporary.BrokerKey(2, state.LeaderRate))
	f.Must(f.Settings.Reconcile(wanted))
	counts := lists.Map(f.Stub.Last.([]state.AlterConfigs), func(a state.AlterConfigs) string {
		return fmt.Sprint(a.Resource.Name, ":", len(a.Changes))
	})
	ExpectText(t, "changes", counts, "[1:2 orders:1]")
}

func TestAHoldFromItsWriteToItsRestore(t *testing.T) {
	f := NewFixture(t, "1,2")
	inherited := state.ConfigValue{Value: "2", Source: state.SourceCluster}
	f.Orders.Config[state.MinISRConfig] = inherited
	f.View.Broker(1).Config = nil // so only the topic shows the default
	for _, want := range []string{"--delete-config", ""} {
		f.Must(f.Settings.Reconcile(wanting(OrdersMinISR, "1")))
		ExpectText(t, "how to undo it", f.Said(event.MinISRHeld), want)
		f.Advance(time.Minute)
	}
	Expect(t, "writes until it shows", f.Stub.Writes, 2)
	f.Show(OrdersMinISR, "1")
	f.SetPartitions("1,2 isr=1")
	began := f.Stub.Time
	f.Must(f.Settings.ReleaseAll(nil))
	_, holds := f.Settings.Remaining()
	ExpectText(t, "it stays", holds, "orders-0: it has 1 replica in sync")

	f.SetPartitions("1,2")
	f.Stub.Effect = func() { f.Orders.Config[state.MinISRConfig] = inherited }
	f.Must(f.Settings.ReleaseAll(nil))
	ExpectText(t, "report", f.Said(event.MinISRRestored), "Restored")
	Expect(t, "report of throttles", f.Said(event.ThrottleRestored), "")
	Expect(t, "records", len(f.Recorded.Settings), 0)
	Expect(t, "timeouts", int(f.Stub.Time.Sub(began)/settings.RestoreTimeout), 1)
}

func TestAHoldThatSomebodyHasChangedStaysTheirs(t *testing.T) {
	f := NewFixture(t, "1,2")
	f.LeftBehind(OrdersMinISR, "1")
	f.Show(OrdersMinISR, "2")
	for _, wanted := range []temporary.Wanted{wanting(OrdersMinISR, "1"), nil, wanting(OrdersMinISR, "1")} {
		f.Must(f.Settings.Reconcile(wanted))
		f.Advance(time.Minute)
	}
	Expect(t, "writes", f.Stub.Writes, 0)
	Expect(t, "records", len(f.Recorded.Settings), 0)
	Expect(t, "gate", GateOf(f.Settings.Gate("late", OrdersMinISR, 1)), "min_isr_hold, lasting")
	ExpectText(t, "report", f.Said(event.ThrottleLeft), "Kept")
}

func TestThrottlesAreRestoredOnLiveBrokers(t *testing.T) {
	f := NewFixture(t, "1,2")
	f.LeftBehind(leaderRate, "5")
	f.LeftBehind(temporary.BrokerKey(2, state.LeaderRate), "5")
	f.LeftBehind(temporary.TopicKey("deleted", state.LeaderList), "0:1")
	f.View.Broker(2).Alive = false
	f.Advance(0)
	f.Stub.Effect = func() { clear(f.View.Broker(1).Config) }
	f.Must(f.Settings.ReleaseAll(nil))
	Expect(t, "restored", len(f.Settings.Restored), 1)
	Expect(t, "report", f.Said(event.ThrottleRestored), "Restored 1 throttle config")
	Expect(t, "skipped", f.Said(event.Skipped), "Broker 2 is down and keeps its throttle. Once the broker is back, the next run removes the throttle")
	Expect(t, "records", len(f.Recorded.Settings), 1)
}

func TestALostWriteIsRepeatedAndClosesItsGate(t *testing.T) {
	f := NewFixture(t, "1,2")
	f.Stub.Answer = errors.New("timeout")
	for i, want := range []string{"open", "open", "late"} {
		f.Must(f.Settings.Reconcile(wanting(leaderRate, "5")))
		Expect(t, "writes", f.Stub.Writes, i+1)
		Expect(t, "gate", GateOf(f.Settings.Gate("late", leaderRate, 1)), want)
		f.Advance(session.MetadataGracePeriod)
	}
}

func TestASettingCanBeUsedAgainAfterItsRestore(t *testing.T) {
	f := NewFixture(t, "1,2")
	key := temporary.TopicKey("orders", state.LeaderList)
	for _, writes := range []int{2, 4} {
		f.Must(f.Settings.Reconcile(wanting(key, "0:1")))
		f.Show(key, "0:1")
		f.Must(f.Settings.Confirm())
		ExpectText(t, "report", f.Said(event.ThrottleSet), "for orders")
		f.Must(f.Settings.Reconcile(nil))
		Expect(t, "in place without being wanted", f.Settings.InPlace(key, "0:1", 1), false)
		Expect(t, "writes before the restore is due", f.Stub.Writes, writes-1)
		f.Advance(settings.ReleaseEvery)
		f.Must(f.Settings.Reconcile(nil))
		Expect(t, "writes", f.Stub.Writes, writes)
	}
}

func TestFrequentRoundsStillNoticeAChangedThrottle(t *testing.T) {
	f := NewFixture(t, "1,2")
	f.LeftBehind(leaderRate, "5")
	for range 3 {
		f.Must(f.Settings.Reconcile(wanting(leaderRate, "5")))
		f.Show(leaderRate, "9")
		f.Advance(settings.VerifyEvery / 2)
	}
	Expect(t, "corrections", f.Stub.Writes, 1)
}

func TestTheGateOfAHoldOpensOnceTheValueShows(t *testing.T) {
	f := NewFixture(t, "1,2 isr=1")
	f.Must(f.Settings.Reconcile(wanting(OrdersMinISR, "1")))
	f.LeftBehind(OrdersMinISR, "1")
	f.Must(f.Settings.Confirm())
	Expect(t, "gate", GateOf(f.Settings.Gate("late", OrdersMinISR, 1)), "open")
	_, holds := f.Settings.Remaining()
	Expect(t, "why it cannot be restored", holds[0].Why, "")
}

// The run's view shows broker 1 as down, but other brokers show it as alive.
func TestABrokerThatAnswersDoesNotKeepItsThrottle(t *testing.T) {
	for silent, records := range map[string]int{"": 0, "1": 1} {
		f := NewFixture(t, "1,2")
		f.LeftBehind(leaderRate, "5")
		f.View.Alive[1] = false
		f.Stub.Silent = ParseBrokers(silent)
		f.Stub.Effect = func() { clear(f.View.Broker(1).Config) }
		f.Must(f.Settings.ReleaseAll(nil))
		Expect(t, "records, with silent brokers "+silent, len(f.Recorded.Settings), records)
		Expect(t, "left on live brokers", len(f.Settings.Unused(nil)), 0)
	}
}

func TestSettingsBelongToTheIDOfTheirTopic(t *testing.T) {
	list := temporary.TopicKey("orders", state.LeaderList)
	for name, c := range map[string]struct {
		key            temporary.Key
		ours, shown    string
		viewIsOld      bool
		restores, left int
	}{
		"a new topic gets no list":          {key: list, ours: "0:1"},
		"nor before the view shows it":      {key: list, ours: "0:1", viewIsOld: true},
		"it keeps its own min ISR":          {key: OrdersMinISR, ours: "1", shown: "1"},
		"a list that has come over goes":    {key: list, ours: "0:1", shown: "0:1", restores: 1, left: 1},
		"a list of somebody else's is kept": {key: list, ours: "0:1", shown: "0:2"},
	} {
		f := NewFixture(t, "1,2")
		f.Orders.Config[state.MinISRConfig] = state.ConfigValue{Value: "2", Source: state.SourceCluster}
		f.Must(f.Settings.Reconcile(wanting(c.key, c.ours)))
		f.Show(c.key, c.ours)
		f.Must(f.Settings.Confirm())
		Expect(t, name+", id in the journal", f.Recorded.Settings[c.key].TopicID, "first")

		recreated := NewFixture(t, "1,2")
		recreated.Orders.ID = "second"
		if c.shown != "" {
			recreated.Show(c.key, c.shown)
		}
		f.Stub.Live = recreated.Stub.Live
		f.Stub.Writes = 0
		old := f.View
		f.Advance(time.Minute)
		if c.viewIsOld {
			f.View = session.NewView(old.Snapshot, f.View.At)
		}
		f.Must(f.Settings.Reconcile(wanting(c.key, c.ours)))
		Expect(t, name+", writes while it is wanted", f.Stub.Writes, 0)
		f.Advance(time.Minute)
		f.Must(f.Settings.Reconcile(nil))
		Expect(t, name+", restores", f.Stub.Writes, c.restores)
		Expect(t, name+", records", len(f.Recorded.Settings), c.left)
	}
}

// lastValue returns the first value of the last write of configs, or "removed".
func lastValue(f *Fixture) string {
	return *cmp.Or(f.Stub.Last.([]state.AlterConfigs)[0].Changes[0].Value, new("removed"))
}

func TestOnlyASteeredRateGetsASuffix(t *testing.T) {
	f := NewFixture(t, "1,2")
	for _, want := range []temporary.Want{{Value: "5000000", Steered: true}, {Value: "9000000"}} {
		f.Must(f.Settings.Reconcile(temporary.Wanted{leaderRate: want}))
		Expect(t, want.Value+" is written as it is", lastValue(f) == want.Value, !want.Steered)
		f.Show(leaderRate, lastValue(f))
	}
}

func TestTheRestoreOfASteeredRateIsRecorded(t *testing.T) {
	f := NewFixture(t, "1,2")
	f.Must(f.Settings.Reconcile(temporary.Wanted{leaderRate: {Value: "5000000", Steered: true}}))
	f.Show(leaderRate, lastValue(f))
	f.Advance(time.Minute)
	f.Must(f.Settings.Reconcile(nil))
	Expect(t, "value", lastValue(f), "removed")
	Expect(t, "restored in the journal", f.Recorded.Settings[leaderRate].Restored, true)
}

func TestATopicDoesNotGetTheEarlierListOfItsPredecessor(t *testing.T) {
	list := temporary.TopicKey("orders", state.LeaderList)
	for id, c := range map[string]struct{ value, report string }{"first": {"0:2", "Restored"}, "deleted": {"removed", ""}} {
		f := NewFixture(t, "1,2")
		f.Show(list, "0:1,0:2")
		f.Recorded.Settings[list] = temporary.Setting{Key: list, TopicID: id, Prior: new("0:2"), Ours: []string{"0:1,0:2"}}
		f.Stub.Effect = func() { f.Show(list, "0:2") }
		f.Must(f.Settings.ReleaseAll(nil))
		Expect(t, id, lastValue(f), c.value)
		Expect(t, id+", records", len(f.Recorded.Settings), 0)
		ExpectText(t, id, f.Said(event.ThrottleRestored), c.report)
	}
}

func TestTheHoldOfADeletedTopicDoesNotPreventOneOfItsSuccessor(t *testing.T) {
	f := NewFixture(t, "1,2")
	f.Recorded.Settings[OrdersMinISR] = temporary.Setting{Key: OrdersMinISR, TopicID: "deleted", Prior: new("3"), Ours: []string{"1"}}
	f.Must(f.Settings.Reconcile(wanting(OrdersMinISR, "1")))
	record := f.Recorded.Settings[OrdersMinISR]
	Expect(t, "writes", f.Stub.Writes, 1)
	Expect(t, "id", record.TopicID, "first")
	Expect(t, "earlier value", *record.Prior, "2")
}

// withoutTopics is a cluster in which a second opinion on the metadata has no topics.
type withoutTopics struct{ session.Cluster }

func (withoutTopics) MetadataFromTwo(context.Context, []state.BrokerID, []string) []*state.Snapshot {
	return []*state.Snapshot{{}, {}}
}

func TestARemovedListIsPutBackEvenIfOtherBrokersLackItsTopic(t *testing.T) {
	f := NewFixture(t, "1,2")
	list := temporary.TopicKey("orders", state.LeaderList)
	f.LeftBehind(list, "0:1")
	f.Must(f.Settings.Reconcile(wanting(list, "0:1")))
	delete(f.Orders.Config, list.Name)
	f.Cluster = withoutTopics{f.Stub}
	f.Advance(settings.VerifyEvery)
	f.Must(f.Settings.Reconcile(wanting(list, "0:1")))
	Expect(t, "writes", f.Stub.Writes, 1)
}

func TestARestoreKeepsTheEntriesThatAnotherToolsMoveNeeds(t *testing.T) {
	for name, want := range map[string]string{state.LeaderList: "0:1,0:3,2:1", state.FollowerList: "0:3,2:1"} {
		f := NewFixture(t, "1,2,3 isr=1,2 adding=3", "1,2", "1,2")
		list := temporary.TopicKey("orders", name)
		f.LeftBehind(list, "0:1,0:3,1:1")
		f.Show(list, "0:1,0:3,1:1,2:1")
		f.Must(f.Settings.Reconcile(nil))
		Expect(t, name, lastValue(f), want)
	}
}

func TestARemovedThrottleIsWrittenEverySecondUntilItShows(t *testing.T) {
	f := NewFixture(t, "1,2")
	f.LeftBehind(leaderRate, "5")
	f.Must(f.Settings.Reconcile(wanting(leaderRate, "5")))
	clear(f.View.Broker(1).Config)
	f.Advance(settings.VerifyEvery)
	for range 3 {
		f.Must(f.Settings.Reconcile(wanting(leaderRate, "5")))
		f.Advance(time.Second)
	}
	Expect(t, "writes", f.Stub.Writes, 3)
}

func TestAThrottleThatIsRemovedWhileItsBrokerIsSilentCountsAsLost(t *testing.T) {
	f := NewFixture(t, "1,2")
	f.LeftBehind(leaderRate, "5")
	f.Must(f.Settings.Reconcile(wanting(leaderRate, "5")))
	clear(f.View.Broker(1).Config)
	for _, silent := range []string{"1", ""} {
		f.Stub.Silent = ParseBrokers(silent)
		f.Advance(time.Minute)
		f.Must(f.Settings.Reconcile(wanting(leaderRate, "5")))
	}
	Expect(t, "lost throttles", len(f.Settings.LostThrottles()), 1)
}

func TestACeilingStillAppliesWhenItsThrottleIsNeededAgain(t *testing.T) {
	f := NewFixture(t, "1,2")
	f.Show(leaderRate, "2")
	f.Recorded.Ceilings[leaderRate] = temporary.Setting{
		Key: leaderRate, Prior: new("2"), Ours: []string{"2"}, Lowered: &temporary.Lowered{From: "5"},
	}
	f.Must(f.Settings.Reconcile(wanting(leaderRate, "5")))
	Expect(t, "writes", f.Stub.Writes, 0)
	Expect(t, "copies can start", f.Settings.InPlace(leaderRate, "5", 1), true)
}
