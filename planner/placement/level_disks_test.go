package placement

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
)

// Broker 3 drains its 30 replicas. Brokers 0 and 1 have disks of 10,000 bytes that are 60 % full. Broker 2 is empty.
func TestCopiesSpareADiskThatWouldEndMuchFuller(t *testing.T) {
	for name, test := range map[string]struct {
		size, capacity int64
		even           bool
		want           []int
	}{
		"the small disks end 10 points above the mean": {size: 590, capacity: 30_000, want: []int{1, 1, 28}},
		"the empty disk is small too":                  {size: 180, capacity: 10_000, want: []int{4, 4, 22}},
		"tiny copies stay even":                        {size: 5, capacity: 30_000, want: []int{10, 10, 10}},
		"a topic that must be even stays even":         {size: 200, capacity: 30_000, even: true, want: []int{10, 10, 10}},
	} {
		t.Run(name, func(t *testing.T) {
			drained := Partition{RF: 1, Leader: 3, Replicas: []int16{3}, Size: test.size}
			p := newTopicsProblem(4, 0, 0, 0)
			p.Topics = []Topic{{Eligible: upTo(3), EvenReplicas: test.even, Partitions: slices.Repeat([]Partition{drained}, 30)}}
			p.Brokers[0].Disk = &Disk{Capacity: 10_000, Free: 4000}
			p.Brokers[1].Disk = &Disk{Capacity: 10_000, Free: 4000}
			p.Brokers[2].Disk = &Disk{Capacity: test.capacity, Free: test.capacity}
			p.Brokers[3].Drains = true
			assert.Equal(t, test.want, replicasOn(3, Solve(p).Topics[0]))
		})
	}
}

// Brokers 1 and 2 are about equally full, but only broker 2 can take a copy and keep 5 % free.
func TestACopyPrefersADiskThatKeepsItsMinimumFree(t *testing.T) {
	for name, tight := range map[string]Disk{
		"one log dir":  {Capacity: 1000, Free: 59},
		"two log dirs": {Capacity: 1000, Free: 80, LogDirs: []int64{34, 46}, LogDirCapacities: []int64{500, 900}},
	} {
		t.Run(name, func(t *testing.T) {
			p := draining(3, Partition{Replicas: []int16{0}, Size: 10}, Partition{Replicas: []int16{2}, Size: 500})
			p.Headroom = 1.2
			p.Brokers[1].Disk, p.Brokers[2].Disk = &tight, &Disk{Capacity: 1000, Free: 70}
			assert.Equal(t, int16(2), Solve(p).Topics[0].Replicas[0][0])
		})
	}
}
