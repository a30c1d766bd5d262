package delay

import (
	"maps"
	"slices"
	"testing"
	"time"

	"ballast/state"
)

func TestOnlyAPartitionWithAllOfItsFollowersShowsADelay(t *testing.T) {
	for name, c := range map[string]struct {
		state.Partition
		want bool
	}{
		"one follower": {state.Partition{Replicas: all[:2], ISR: all[:2]}, true},
		"a copy":       {state.Partition{Replicas: all[:3], ISR: all[:2], Adding: all[2:3]}, true},
		"one lags":     {state.Partition{Replicas: all[:3], ISR: all[:2]}, false},
		"no follower":  {state.Partition{Replicas: all[:1], ISR: all[:1]}, false},
		"no leader":    {state.Partition{Replicas: all[:2], ISR: all[:2], Leader: state.NoLeader}, false},
	} {
		if showsDelay(&c.Partition) != c.want {
			t.Error(name)
		}
	}
}

func TestASampleHasThePartitionsThatABrokerLeadsOrFollows(t *testing.T) {
	f := newFake(6)
	f.Partition(orders(1)).Leader = state.NoLeader
	chosen := (&sampler{}).choose(f.now, f.Snapshot, []state.BrokerID{3})
	if len(chosen) != 2 || chosen[orders(2)] == nil || chosen[orders(3)] == nil {
		t.Error(chosen)
	}
}

func TestASampleKeepsBusyPartitionsAndTriesTheOthersInTurn(t *testing.T) {
	f := newFake(4 * sampleSize) // broker 0 has half of them
	s := sampler{written: map[state.TopicPartition]time.Time{}}
	sampleAfter := func(d time.Duration) map[state.TopicPartition]*state.Partition {
		return s.choose(f.now.Add(d), f.Snapshot, all[:1])
	}
	first := sampleAfter(0)
	if len(first) != sampleSize || !maps.Equal(sampleAfter(turnEvery-1), first) {
		t.Errorf("%d partitions, or others within one turn", len(first))
	}
	old := slices.Collect(maps.Keys(first))
	s.written[old[0]] = f.now.Add(turnEvery - idleAfter)
	s.written[old[1]] = f.now.Add(turnEvery - idleAfter - 1)
	if next := sampleAfter(turnEvery); len(next) != sampleSize+1 || next[old[0]] == nil || next[old[1]] != nil {
		t.Errorf("the next turn has %d partitions", len(next))
	}
}

func TestTheTurnsOfASampleCoverEachPartitionOnce(t *testing.T) {
	for length, turns := range map[int]int{0: 1, 1: 1, sampleSize: 1, sampleSize + 1: 2, 3 * sampleSize: 3} {
		var list, covered []state.TopicPartition
		for i := range int32(length) {
			list = append(list, orders(i))
		}
		for turn := range turns {
			covered = append(covered, spread(list, 7+turn)...)
		}
		if slices.SortFunc(covered, state.TopicPartition.Compare); !slices.Equal(covered, list) {
			t.Errorf("of %d: %v", length, covered)
		}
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
		f := newFake(1)
		s := NewMonitor(f, f, 100*ms).sampler
		for _, end := range c.ends {
			s.note(f.now, measurement{map[state.TopicPartition]int64{orders(0): end}, map[state.TopicPartition]time.Duration{orders(0): c.delay}})
		}
		if s.written[orders(0)].Equal(f.now) != c.written || s.lastWrite.Equal(f.now) != c.written {
			t.Error(name)
		}
	}
}

func TestASlowPartitionCountsFullyForTheBrokersWithMostOfThem(t *testing.T) {
	const usual, allowed = 20, 100
	type partition struct {
		leader, follower state.BrokerID
		delay            time.Duration
	}
	for name, c := range map[string]struct {
		partitions []partition
		want       []time.Duration // by broker
	}{
		"none is slow":        {[]partition{{0, 1, 120}, {0, 2, 110}}, []time.Duration{120, 120, 110}},
		"one is slow":         {[]partition{{0, 1, 121}, {0, 2, 120}}, []time.Duration{121, 121, 120}},
		"one broker has most": {[]partition{{0, 1, 121}, {2, 0, 300}, {1, 2, 60}}, []time.Duration{300, 60, 60}},
		"a near one beside":   {append(slices.Repeat([]partition{{0, 1, 200}}, 40), partition{0, 2, 200}, partition{1, 2, 110}), []time.Duration{200, 200, 110}},
		"a quick one beside":  {[]partition{{0, 1, 200}, {0, 1, 200}, {0, 2, 10}}, []time.Duration{200, 200, 10}},
		"three of four":       {append(slices.Repeat([]partition{{0, 1, 200}}, 3), partition{0, 2, 200}), []time.Duration{200, allowed / 2, allowed / 2}},
		"four of five":        {append(slices.Repeat([]partition{{0, 1, 200}}, 4), partition{0, 2, 200}), []time.Duration{200, 200, allowed / 2}},
	} {
		m := measurement{delays: map[state.TopicPartition]time.Duration{}}
		partitions := map[state.TopicPartition]*state.Partition{}
		for i, p := range c.partitions {
			m.delays[orders(int32(i))] = p.delay
			partitions[orders(int32(i))] = &state.Partition{ISR: []state.BrokerID{p.leader, p.follower}}
		}
		for range 20 { // in any order of the maps
			if got := byBroker(m, partitions, usual, allowed); !slices.Equal([]time.Duration{got[0], got[1], got[2]}, c.want) {
				t.Fatalf("%s: %v", name, got)
			}
		}
	}
}
