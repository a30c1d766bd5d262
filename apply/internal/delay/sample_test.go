package delay

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/state"
)

func TestOnlyAPartitionWithAllOfItsFollowersShowsADelay(t *testing.T) {
	for name, c := range map[string]struct {
		state.Partition
		want bool
	}{
		"one follower": {state.Partition{Replicas: allBrokers[:2], ISR: allBrokers[:2]}, true},
		"a copy":       {state.Partition{Replicas: allBrokers[:3], ISR: allBrokers[:2], Adding: allBrokers[2:3]}, true},
		"one lags":     {state.Partition{Replicas: allBrokers[:3], ISR: allBrokers[:2]}, false},
		"no follower":  {state.Partition{Replicas: allBrokers[:1], ISR: allBrokers[:1]}, false},
		"no leader":    {state.Partition{Replicas: allBrokers[:2], ISR: allBrokers[:2], Leader: state.NoLeader}, false},
	} {
		t.Run(name, func(t *testing.T) {
			assert.Equal(t, c.want, isMeasurable(&c.Partition))
		})
	}
}

func TestASampleHasThePartitionsThatABrokerLeadsOrFollows(t *testing.T) {
	f := newFakeCluster(6)
	f.Partition(orders(1)).Leader = state.NoLeader
	chosen := (&sampler{}).choose(f.now, f.Snapshot, []state.BrokerID{3})
	require.Len(t, chosen, 2)
	assert.NotNil(t, chosen[orders(2)])
	assert.NotNil(t, chosen[orders(3)])
}

func TestASampleKeepsBusyPartitionsAndTriesTheOthersInTurn(t *testing.T) {
	// Broker 0 has a replica of half of these partitions.
	f := newFakeCluster(4 * sampleSize)
	s := sampler{written: map[state.TopicPartition]time.Time{}}
	sampleAfter := func(d time.Duration) map[state.TopicPartition]*state.Partition {
		return s.choose(f.now.Add(d), f.Snapshot, allBrokers[:1])
	}
	first := sampleAfter(0)
	assert.Len(t, first, sampleSize)
	assert.Equal(t, first, sampleAfter(turnEvery-1), "before the next turn")
	old := slices.Collect(maps.Keys(first))
	s.written[old[0]] = f.now.Add(turnEvery - idleAfter)
	s.written[old[1]] = f.now.Add(turnEvery - idleAfter - 1)
	next := sampleAfter(turnEvery)
	require.Len(t, next, sampleSize+1)
	assert.NotNil(t, next[old[0]])
	assert.Nil(t, next[old[1]])
}

func TestTheTurnsOfASampleCoverEachPartitionOnce(t *testing.T) {
	for length, turns := range map[int]int{0: 1, 1: 1, sampleSize: 1, sampleSize + 1: 2, 3 * sampleSize: 3} {
		t.Run(fmt.Sprintf("length=%v", length), func(t *testing.T) {
			var list, covered []state.TopicPartition
			for i := range int32(length) {
				list = append(list, orders(i))
			}
			for turn := range turns {
				covered = append(covered, spread(list, 7+turn)...)
			}
			slices.SortFunc(covered, state.TopicPartition.Compare)
			assert.Equal(t, list, covered)
		})
	}
}

func TestAHigherLogEndOrADelayShowsAWrite(t *testing.T) {
	for name, c := range map[string]struct {
		ends    []int64
		delay   time.Duration
		written bool
	}{
		"the first reading": {[]int64{7}, 0, false},
		"the same end":      {[]int64{7, 7}, 0, false},
		"a truncation":      {[]int64{7, 6}, 0, false},
		"a higher end":      {[]int64{7, 8}, 0, true},
		"a delay":           {[]int64{7}, 1, true},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFakeCluster(1)
			s := NewMonitor(f, f, false, 100*ms).sampler
			for _, end := range c.ends {
				s.note(f.now, measurement{
					ends:   map[state.TopicPartition]int64{orders(0): end},
					delays: map[state.TopicPartition]time.Duration{orders(0): c.delay},
				})
			}
			assert.Equal(t, c.written, s.written[orders(0)].Equal(f.now))
			assert.Equal(t, c.written, s.lastWrite.Equal(f.now))
		})
	}
}

func TestOnlyADelayAboveTheHarmlessOneBlamesABroker(t *testing.T) {
	f := newFakeCluster(6)
	partitions := map[state.TopicPartition]*state.Partition{}
	for i := range int32(6) {
		partitions[orders(i)] = f.Partition(orders(i))
	}
	// Partition 0 is on brokers 0 to 2, and partition 2 on brokers 2 to 4.
	got := attribution{}.addProbe(map[state.TopicPartition]time.Duration{orders(0): 150 * ms, orders(2): 100 * ms},
		partitions, 100*ms)
	want := map[state.BrokerID]time.Duration{0: 150 * ms, 1: 150 * ms, 2: 150 * ms, 3: 100 * ms, 4: 100 * ms}
	assert.Equal(t, want, got)
}

func TestABrokerKeepsItsLongestDelayBesideOnesThatAnotherBrokerCauses(t *testing.T) {
	delays := map[state.TopicPartition]time.Duration{orders(0): time.Second}
	partitions := map[state.TopicPartition]*state.Partition{orders(0): {ISR: []state.BrokerID{1, 2}}}
	for i := range int32(50) {
		delays[orders(1+i)] = 200 * ms
		partitions[orders(1+i)] = &state.Partition{ISR: []state.BrokerID{1, 3}}
	}
	got := attribution{2: 5 * time.Second, 3: time.Minute}.addProbe(delays, partitions, 100*ms)
	assert.Equal(t, time.Second, got[1])
	assert.Equal(t, 200*ms, got[3])
}
