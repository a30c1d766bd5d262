package placement

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

// evenTopicOn returns a topic with EvenReplicas for three brokers. Its partitions have one replica
// of 10 bytes each, on the given brokers.
func evenTopicOn(brokers ...int16) Topic {
	t := Topic{Eligible: upTo(3), EvenReplicas: true}
	for _, b := range brokers {
		t.Partitions = append(t.Partitions, Partition{RF: 1, Leader: b, Replicas: []int16{b}, Size: 10})
	}
	return t
}

// withFreeBytes returns a problem whose brokers have disks of 1000 bytes, with so many of them free.
func withFreeBytes(free []int64, topics ...Topic) *Problem {
	p := newTopicsProblem(len(free), 0, 0, 0)
	for b, n := range free {
		p.Brokers[b].Disk = &Disk{Capacity: 1000, Free: n}
	}
	p.Topics = topics
	return p
}

func TestAnEvenTopicNeverMovesToAFullerDisk(t *testing.T) {
	for name, test := range map[string]struct {
		before  []int16
		free    []int64
		copies  int
		noSpace []int16
	}{
		"plenty of space":           {before: []int16{0, 0, 0}, free: []int64{500, 500, 500}, copies: 2, noSpace: nil},
		"one disk is low":           {before: []int16{0, 0, 0}, free: []int64{500, 500, 60}, copies: 1, noSpace: []int16{2}},
		"just the reserve is left":  {before: []int16{0, 0, 0}, free: []int64{500, 500, 110}, copies: 2, noSpace: nil},
		"a byte less is left":       {before: []int16{0, 0, 0}, free: []int64{500, 500, 109}, copies: 1, noSpace: []int16{2}},
		"all disks are low":         {before: []int16{0, 0, 0}, free: []int64{60, 60, 60}, copies: 2, noSpace: nil},
		"one disk is full":          {before: []int16{0, 0, 0}, free: []int64{5, 60, 5}, copies: 1, noSpace: []int16{2}},
		"a full disk has its share": {before: []int16{0, 0, 1}, free: []int64{500, 5, 5}, copies: 0, noSpace: []int16{2}},
	} {
		t.Run(name, func(t *testing.T) {
			p := withFreeBytes(test.free, evenTopicOn(test.before...))
			s := Solve(p)
			assert.Equal(t, test.copies, countCopies(p, s))
			assert.Equal(t, test.noSpace, s.Topics[0].NoSpace)
		})
	}
}

// Broker 1 has space for the first topic only once the second one has moved away from it.
func TestAnEvenTopicUsesTheSpaceThatALaterOneFrees(t *testing.T) {
	p := withFreeBytes([]int64{500, 95, 500}, evenTopicOn(0, 0, 2), evenTopicOn(1, 1, 1))
	s := Solve(p)
	first := s.Topics[0]
	assert.Equal(t, 3, countCopies(p, s))
	assert.Nil(t, first.NoSpace)
}

// The disks of brokers 2 and 3 are full. Broker 2 has no replica of the topic, and broker 3 has one.
func TestABrokerLacksSpaceOnlyIfItWouldOtherwiseGetAReplica(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*Problem, *Topic)
		want   []int16
	}{
		"both would get one": {func(*Problem, *Topic) {}, []int16{2, 3}},
		"the fullest broker is down": {func(p *Problem, topic *Topic) {
			p.Brokers[0].Alive, topic.Eligible = false, []int16{1, 2, 3}
		}, []int16{2}},
		"the rules exclude one": {func(_ *Problem, topic *Topic) {
			for i := range 3 {
				topic.Partitions[i].Lost = []int16{3}
			}
		}, []int16{2}},
		"a drain of a topic that need not be even": {func(p *Problem, topic *Topic) {
			p.Brokers[0].Drains, topic.Eligible, topic.EvenReplicas = true, []int16{1, 2, 3}, false
		}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			p := withFreeBytes([]int64{500, 500, 5, 5}, evenTopicOn(0, 0, 0, 1, 1, 3))
			p.Topics[0].Eligible = upTo(4)
			test.change(p, &p.Topics[0])
			assert.Equal(t, test.want, Solve(p).Topics[0].NoSpace)
		})
	}
}

// Only the partition on broker 1 is small enough for broker 2.
func TestAnEvenTopicPassesReplicasOnIfTheDirectMoveLacksSpace(t *testing.T) {
	p := withFreeBytes([]int64{500, 500, 150}, evenTopicOn(0, 0, 1))
	p.Racks, p.Topics[0].RackSpread = 1, SpreadEven
	for b := range p.Brokers {
		p.Brokers[b].Rack = 0
	}
	p.Topics[0].Partitions[0].Size, p.Topics[0].Partitions[1].Size = 200, 200
	s := Solve(p)
	assert.Equal(t, []int{1, 1, 1}, replicasOn(3, s.Topics[0]))
}

// Broker 1 is dead, and its replica of 30 bytes is first assigned to broker 2. The copy fits into the 60 free bytes
// there, but they are part of the reserve: the last 100 bytes of a disk of 1000. Broker 3 has plenty of space.
func TestARepairLeavesAReserveThatItsWritesDoNotNeed(t *testing.T) {
	for name, test := range map[string]struct {
		copiesForWrites int
		wantReceiver    int16
	}{
		"writes work, so the copy goes elsewhere":      {copiesForWrites: 0, wantReceiver: 3},
		"writes need the copy, so it uses the reserve": {copiesForWrites: 1, wantReceiver: 2},
	} {
		t.Run(name, func(t *testing.T) {
			repair := &Repair{Live: 1, Replaced: []int16{1}, ForWrites: test.copiesForWrites}
			lost := Partition{RF: 2, Replicas: []int16{0, 1}, Size: 30, Repair: repair}
			p := withFreeBytes([]int64{500, 0, 60, 500}, Topic{Eligible: []int16{0, 2, 3}, Partitions: []Partition{lost}})
			p.Brokers[1].Alive, p.Brokers[1].Drains, p.Headroom = false, true, 1.2
			m := newModel(p)
			m.placeReplicas()
			m.assignAll(&m.partitions[0], []int16{0, 2})
			m, _ = m.rationRepairs()
			assert.Equal(t, []int16{test.wantReceiver}, m.partitions[0].receivers())
		})
	}
}
