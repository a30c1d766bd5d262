package sandbox_test

import (
	"math"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/state"
	"ballast/state/sandbox"
)

// copied checks how many bytes a replica has, within 2 %.
func (l *lab) copied(topic string, p int32, broker int, want int64) {
	l.Helper()
	got := l.size(topic, p, broker)
	assert.LessOrEqual(l, math.Abs(float64(got-want)), 0.02*float64(want), "broker %d, %s-%d", broker, topic, p)
}

func TestAnUnthrottledCopyRunsAtTheNetworksRate(t *testing.T) {
	l := newLab(t)
	l.create("t", ids(1))
	l.fill("t", 0, 990*MB)
	l.move("t", 0, 1, 3)
	l.pass(5 * time.Second)
	l.copied("t", 0, 3, 500*MB)
}

func TestEitherSideAloneThrottles(t *testing.T) {
	for _, c := range []struct {
		name, list, value string
		broker            int
		rate              string
	}{
		{name: "leader", list: state.LeaderList, value: "0:1", broker: 1, rate: state.LeaderRate},
		{name: "leader, all", list: state.LeaderList, value: "*", broker: 1, rate: state.LeaderRate},
		{name: "follower", list: state.FollowerList, value: "0:3", broker: 3, rate: state.FollowerRate},
		{name: "follower, all", list: state.FollowerList, value: "*", broker: 3, rate: state.FollowerRate},
	} {
		t.Run(c.name, func(t *testing.T) {
			l := newLab(t)
			l.create("t", ids(1))
			l.fill("t", 0, 50*MB)
			l.mustSet(c.broker, brokerRes, strconv.Itoa(c.broker), c.rate, "5000000")
			l.mustSet(1, topicRes, "t", c.list, c.value)
			l.move("t", 0, 1, 3)
			l.pass(6 * time.Second)
			l.copied("t", 0, 3, 30*MB)
			l.is("t", 0, ids(1, 3), ids(1))
			l.pass(6200 * time.Millisecond)
			l.is("t", 0, ids(1, 3), ids(1, 3))
		})
	}
}

func TestTheDefaultRateAppliesIfABrokerHasNone(t *testing.T) {
	l := newLab(t)
	l.create("t", ids(1), ids(2))
	l.fill("t", 0, 90*MB)
	l.fill("t", 1, 90*MB)
	l.mustSet(5, brokerRes, "", state.FollowerRate, "1000000")
	l.mustSet(4, brokerRes, "4", state.FollowerRate, "2000000")
	l.mustSet(1, topicRes, "t", state.FollowerList, "*")
	l.move("t", 0, 1, 3)
	l.move("t", 1, 2, 4)
	l.pass(10 * time.Second)
	l.copied("t", 0, 3, 10*MB)
	l.copied("t", 1, 4, 20*MB)
	value, source := l.config(3, brokerRes, "3", state.FollowerRate)
	assert.Equal(t, "1000000", value, "rate shown by broker 3")
	assert.Equal(t, 3, int(source), "rate shown by broker 3")
}

func TestARateOrAListAloneThrottlesNothing(t *testing.T) {
	for name, set := range map[string]func(l *lab){
		"rate": func(l *lab) {
			l.mustSet(1, brokerRes, "1", state.LeaderRate, "1000")
			l.mustSet(3, brokerRes, "3", state.FollowerRate, "1000")
		},
		"list": func(l *lab) { l.mustSet(1, topicRes, "t", state.LeaderList, "0:1", state.FollowerList, "0:3") },
		"list of others": func(l *lab) {
			l.mustSet(1, brokerRes, "1", state.LeaderRate, "1000")
			l.mustSet(1, topicRes, "t", state.LeaderList, "0:2,1:1")
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLab(t)
			l.create("t", ids(1))
			set(l)
			l.move("t", 0, 1, 3)
			l.pass(time.Second)
			l.is("t", 0, ids(1, 3), ids(1, 3))
		})
	}
}

func TestMovesOntoABrokerShareItsRate(t *testing.T) {
	l := newLab(t)
	l.create("t", ids(1), ids(2), ids(3), ids(4))
	for p := range int32(4) {
		l.fill("t", p, 90*MB)
	}
	l.mustSet(5, brokerRes, "5", state.FollowerRate, "4000000")
	l.mustSet(1, topicRes, "t", state.FollowerList, "*")
	for p := range int32(4) {
		l.move("t", p, p+1, 5)
	}
	l.pass(10 * time.Second)
	for p := range int32(4) {
		l.copied("t", p, 5, 10*MB)
	}
}

func TestUnusedBandwidthGoesToOtherMoves(t *testing.T) {
	l := newLab(t)
	l.create("t", ids(1), ids(2))
	l.fill("t", 0, 990*MB)
	l.fill("t", 1, 990*MB)
	l.mustSet(1, brokerRes, "1", state.LeaderRate, "1000000")
	l.mustSet(5, brokerRes, "5", state.FollowerRate, "10000000")
	l.mustSet(1, topicRes, "t", state.LeaderList, "*", state.FollowerList, "*")
	l.move("t", 0, 1, 5)
	l.move("t", 1, 2, 5)
	l.pass(10 * time.Second)
	l.copied("t", 0, 5, 10*MB)
	l.copied("t", 1, 5, 90*MB)
}

func TestARateOfZeroStopsEverything(t *testing.T) {
	l := newLab(t)
	l.create("t", ids(1))
	l.mustSet(3, brokerRes, "3", state.FollowerRate, "0")
	l.mustSet(1, topicRes, "t", state.FollowerList, "*")
	l.move("t", 0, 1, 3)
	l.pass(time.Hour)
	l.copied("t", 0, 3, 0)
	code, _ := l.alter(3, brokerRes, "3", 1, state.FollowerRate, "")
	require.Zero(t, code)
	l.pass(time.Second)
	l.is("t", 0, ids(1, 3), ids(1, 3))
}

func TestARateThatChangesInFlightHoldsFromThenOn(t *testing.T) {
	l := newLab(t)
	l.create("t", ids(1))
	l.fill("t", 0, 990*MB)
	l.mustSet(3, brokerRes, "3", state.FollowerRate, "1000000")
	l.mustSet(1, topicRes, "t", state.FollowerList, "0:3")
	l.move("t", 0, 1, 3)
	l.pass(10 * time.Second)
	l.mustSet(3, brokerRes, "3", state.FollowerRate, "10000000")
	l.pass(10 * time.Second)
	l.copied("t", 0, 3, 110*MB)
}

func TestProduceTrafficOfListedFollowersEatsTheLeadersRate(t *testing.T) {
	l := newLab(t)
	l.create("t", ids(1, 2))
	l.fill("t", 0, 50*MB)
	require.NoError(t, l.Traffic("t", 0, 3*MB))
	l.mustSet(1, brokerRes, "1", state.LeaderRate, "5000000")
	l.mustSet(1, topicRes, "t", state.LeaderList, "0:1,0:2")
	l.move("t", 0, 1, 2, 3)
	l.pass(10 * time.Second)
	l.copied("t", 0, 3, 20*MB)
	l.copied("t", 0, 1, 90*MB)
	// The throttle leaves less than producers write (5 - 3 < 3), so the copy never ends.
	l.is("t", 0, ids(1, 2, 3), ids(1, 2))
	l.mustSet(1, brokerRes, "1", state.LeaderRate, "20000000")
	l.pass(10 * time.Second)
	l.is("t", 0, ids(1, 2, 3), ids(1, 2, 3))
}

func TestUsableBytesFollowTheReplicas(t *testing.T) {
	l := newLab(t)
	l.create("t", ids(1))
	before := l.usable(3)
	source := l.usable(1)
	l.move("t", 0, 3)
	l.pass(time.Second)
	assert.Equal(t, before-10*MB, l.usable(3), "on the target")
	assert.Equal(t, source+10*MB, l.usable(1), "on the source")
}

func (l *lab) usable(id int) int64 { return l.Snapshot().Brokers[id-1].LogDirs[0].Usable.Bytes }

func TestACopyThatDoesNotFitTakesTheDiskOffline(t *testing.T) {
	l := newLab(t)
	l.create("other", ids(3, 2))
	l.create("t", ids(1))
	l.fill("t", 0, 90*MB)
	require.NoError(t, l.SetDisk(3, 40*MB))
	l.move("t", 0, 1, 3)
	l.pass(time.Minute)
	assert.True(t, l.Snapshot().Brokers[2].LogDirs[0].Offline)
	l.is("other", 0, ids(3, 2), ids(2))
}

func TestACopyMayShowItsBytesInSteps(t *testing.T) {
	l := newLab(t, func(o *sandbox.Options) { o.SizeStep = 4 * MB })
	l.create("t", ids(1))
	l.mustSet(3, brokerRes, "3", state.FollowerRate, "1000000")
	l.mustSet(1, topicRes, "t", state.FollowerList, "*")
	l.move("t", 0, 1, 3)
	var shown []int64
	for range 10 {
		l.pass(time.Second)
		shown = append(shown, l.size("t", 0, 3)/MB)
	}
	assert.Equal(t, []int64{0, 0, 0, 4, 4, 4, 4, 8, 8, 10}, shown, "MB shown each second")
}

func TestAThrottleStallsWritesWhenACopyEnds(t *testing.T) {
	const leader, receiver = 1, 3
	for name, c := range map[string]struct {
		broker      int
		rate        string
		target      []int32
		liftedAfter time.Duration
		want        time.Duration
	}{
		"the leader's throttle": {broker: leader, rate: "50000", target: ids(1, 2, 3), want: 11 * time.Second},
		"at a higher rate":      {broker: leader, rate: "500000", target: ids(1, 2, 3), want: 2 * time.Second},
		"until its entry is removed": {
			broker: leader, rate: "50000", target: ids(1, 2, 3), liftedAfter: 3 * time.Second, want: 3 * time.Second,
		},
		"the follower's throttle": {broker: receiver, rate: "50000", target: ids(1, 3), want: 11 * time.Second},
		"until that is removed": {
			broker: receiver, rate: "50000", target: ids(1, 3), liftedAfter: 3 * time.Second, want: 3 * time.Second,
		},
		"without a new leader epoch": {broker: receiver, rate: "50000", target: ids(1, 2, 3)},
	} {
		t.Run(name, func(t *testing.T) {
			snapshot := sandbox.Empty(6, 3)
			replicas := state.BrokerIDs(ids(1, 2))
			p := state.Partition{
				Replicas: replicas, ISR: replicas, Leader: 1, Size: state.KnownSize(2 * MB), WriteRate: state.KnownRate(10),
			}
			snapshot.Topics = []state.Topic{{Name: "t", Partitions: []state.Partition{p}}}
			l := newLab(t, from(snapshot))
			rate, list := state.LeaderRate, state.LeaderList
			if c.broker == receiver {
				rate, list = state.FollowerRate, state.FollowerList
			}
			l.mustSet(c.broker, brokerRes, strconv.Itoa(c.broker), rate, c.rate)
			l.mustSet(1, topicRes, "t", list, "*")
			l.move("t", 0, c.target...)
			var longest time.Duration
			for range 600 {
				l.pass(100 * time.Millisecond)
				var delay time.Duration
				l.Inspect(func(v sandbox.View) {
					delay, longest = v.WriteDelay(state.TopicPartition{Topic: "t"}), v.LongestStall()
				})
				if c.liftedAfter > 0 && delay >= c.liftedAfter {
					l.mustSet(1, topicRes, "t", list, "9:9")
				}
			}
			l.is("t", 0, c.target, c.target)
			assert.Equal(t, c.want, longest.Round(time.Second))
		})
	}
}
