package placement

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// failoverLoadsOf returns the loads of brokers without racks. There are three, unless a list names more.
func failoverLoadsOf(rank func(int32, int16) int32, lists ...[]int16) (*failoverLoads, []failoverPartition) {
	p := newTopicsProblem(max(3, int(slices.Max(slices.Concat(lists...)))+1), 0, 1, 0)
	for _, list := range lists {
		p.Topics[0].Partitions = append(p.Topics[0].Partitions, Partition{Replicas: list, Frozen: true, ReadRate: 10})
	}
	m := newModel(p)
	f := m.loadsAfterFailures(NetworkOut, m.brokerOf)
	f.rank = rank
	var partitions []failoverPartition
	for i := range m.partitions {
		partitions = append(partitions, m.partitions[i].forFailover(NetworkOut, m.brokerOf))
	}
	return f, partitions
}

func equalRanks(int32, int16) int32 { return 0 }

func TestFollowersShareWhatTheyTakeOver(t *testing.T) {
	lowerIsBetter := func(_ int32, b int16) int32 { return int32(b) }
	for name, test := range map[string]struct {
		want int
		rank func(int32, int16) int32
	}{
		"equal ranks":               {1, equalRanks},
		"one follower is preferred": {0, lowerIsBetter},
	} {
		t.Run(name, func(t *testing.T) {
			f, partitions := failoverLoadsOf(test.rank, []int16{0, 1, 2}, []int16{0, 1, 2})
			f.search(partitions, 0, 10)
			assert.Equal(t, test.want, int(partitions[0].list[1]+partitions[1].list[1])-2)
		})
	}
}

func TestACopyGoesToTheBrokerThatTakesOverLeast(t *testing.T) {
	f, partitions := failoverLoadsOf(equalRanks, []int16{0, 1}, []int16{0, 1})
	p := &partitions[0]
	require.True(t, f.overloads(p, 1.1), "broker 1 takes over all")
	assert.Equal(t, int16(none), f.redirect(p, []int16{2}, 0, func(int16) bool { return false }))
	assert.Equal(t, int16(2), f.redirect(p, []int16{2}, 0, func(int16) bool { return true }))
	assert.Equal(t, int16(2), p.list[1])
	assert.False(t, f.overloads(p, 1.1))
}

// Broker 1 takes over four partitions, broker 2 one, and broker 3 none.
func TestACopyGoesToTheBestCandidateThatRanksNoWorse(t *testing.T) {
	lastIsWorse := func(_ int32, b int16) int32 { return int32(b / 3) }
	for name, test := range map[string]struct {
		want int16
		rank func(int32, int16) int32
	}{
		"equal ranks":                    {3, equalRanks},
		"the best candidate ranks worse": {2, lastIsWorse},
	} {
		t.Run(name, func(t *testing.T) {
			for _, candidates := range [][]int16{{2, 3}, {3, 2}} {
				f, partitions := failoverLoadsOf(test.rank, []int16{0, 1}, []int16{0, 1}, []int16{0, 1}, []int16{0, 1},
					[]int16{0, 2, 3})
				to := f.redirect(&partitions[0], candidates, 0, func(int16) bool { return true })
				assert.Equal(t, test.want, to, "%v", candidates)
			}
		})
	}
}

// Each of the first three brokers leads one partition, and broker 3 has none. After a failure, a
// broker leads two of the three.
func TestThePeakIsRelativeToTheBrokersThatShouldLead(t *testing.T) {
	for name, test := range map[string]struct {
		change func(brokers []Broker)
		want   failoverPeak
	}{
		"three survivors": {func([]Broker) {}, failoverPeak{relativeLoad: 2, share: 1}},
		"one is down": {
			func(b []Broker) { b[3].Alive = false }, failoverPeak{relativeLoad: 2 / 1.5, share: 1.5},
		},
		"one drains": {
			func(b []Broker) { b[3].Drains = true }, failoverPeak{relativeLoad: 2 / 1.5, share: 1.5},
		},
		"one should not lead": {
			func(b []Broker) { b[3].NoLeaders = true }, failoverPeak{relativeLoad: 2 / 1.5, share: 1.5},
		},
		"only the empty one is not draining": {
			func(b []Broker) { b[0].Drains, b[1].Drains, b[2].Drains = true, true, true }, failoverPeak{},
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := newTopicsProblem(4, 0, 0, 0)
			p.Topics = []Topic{
				{
					Fixed:      true,
					Partitions: []Partition{{Replicas: []int16{0, 1}}, {Replicas: []int16{1, 2}}, {Replicas: []int16{2, 0}}},
				},
			}
			test.change(p.Brokers)
			m := newModel(p)
			got := m.loadsAfterFailures(LeaderCount, m.brokerOf).peaks()[brokerFails]
			assert.InDelta(t, test.want.relativeLoad, got.relativeLoad, 1e-9)
			assert.Equal(t, test.want.share, got.share)
		})
	}
}

// Brokers 0 and 1 are in one rack, and 2 and 3 in the other. Whichever rack fails, the leader has
// one follower left to send the writes to.
func TestAFailedRackLeavesOnlyTheTrafficToTheOtherFollowers(t *testing.T) {
	p := balancing(NetworkOut, []int16{0, 0, 1, 1}, Partition{Replicas: upTo(4), WriteRate: 100, ReadRate: 1000})
	p.Topics[0].Fixed = true
	m := newModel(p)
	f := m.loadsAfterFailures(NetworkOut, m.brokerOf)
	want := failoverPeak{relativeLoad: 2, share: 550}
	assert.Equal(t, want, f.peaks()[rackFails], "want one of two brokers to send all 1100 bytes")
	for rack := range p.Racks {
		assert.Equal(t, 550.0, f.evenLoadAfter(len(p.Brokers)+rack), "without rack %d", rack)
	}
}

// If broker 2 fails, broker 1 takes over from it. Without that replica, broker 0 leads both partitions.
func TestAReplicaOnAFailedDiskTakesNothingOver(t *testing.T) {
	for name, test := range map[string]struct {
		want    float64
		offline []int16
	}{
		"all disks work":                       {1, nil},
		"the disk of the successor has failed": {2, []int16{1}},
	} {
		t.Run(name, func(t *testing.T) {
			p := newTopicsProblem(3, 0, 0, 0)
			p.Topics = []Topic{
				{
					Fixed:      true,
					Partitions: []Partition{{Replicas: []int16{2, 1, 0}, Offline: test.offline}, {Replicas: []int16{0, 1}}},
				},
			}
			m := newModel(p)
			peaks := m.loadsAfterFailures(LeaderCount, m.brokerOf).peaks()
			assert.Equal(t, [failureKinds]failoverPeak{brokerFails: {relativeLoad: test.want, share: 1}}, peaks)
		})
	}
}
