package placement

import (
	"slices"
	"testing"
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
		"plenty of space":           {[]int16{0, 0, 0}, []int64{500, 500, 500}, 2, nil},
		"one disk is low":           {[]int16{0, 0, 0}, []int64{500, 500, 60}, 1, []int16{2}},
		"just the reserve is left":  {[]int16{0, 0, 0}, []int64{500, 500, 110}, 2, nil},
		"a byte less is left":       {[]int16{0, 0, 0}, []int64{500, 500, 109}, 1, []int16{2}},
		"all disks are low":         {[]int16{0, 0, 0}, []int64{60, 60, 60}, 2, nil},
		"one disk is full":          {[]int16{0, 0, 0}, []int64{5, 60, 5}, 1, []int16{2}},
		"a full disk has its share": {[]int16{0, 0, 1}, []int64{500, 5, 5}, 0, []int16{2}},
	} {
		p := withFreeBytes(test.free, evenTopicOn(test.before...))
		s := Solve(p)
		if countCopies(p, s) != test.copies || !slices.Equal(s.Topics[0].NoSpace, test.noSpace) {
			t.Errorf("%s: it ends on %v, and brokers %v lack space", name, s.Topics[0].Replicas, s.Topics[0].NoSpace)
		}
	}
}

// Broker 1 has space for the first topic only once the second one has moved away from it.
func TestAnEvenTopicUsesTheSpaceThatALaterOneFrees(t *testing.T) {
	p := withFreeBytes([]int64{500, 95, 500}, evenTopicOn(0, 0, 2), evenTopicOn(1, 1, 1))
	s := Solve(p)
	if first := s.Topics[0]; countCopies(p, s) != 3 || first.NoSpace != nil {
		t.Errorf("it ends on %v after %d copies, and brokers %v lack space; want 3 copies and no lack of space",
			first.Replicas, countCopies(p, s), first.NoSpace)
	}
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
		p := withFreeBytes([]int64{500, 500, 5, 5}, evenTopicOn(0, 0, 0, 1, 1, 3))
		p.Topics[0].Eligible = upTo(4)
		test.change(p, &p.Topics[0])
		if got := Solve(p).Topics[0]; !slices.Equal(got.NoSpace, test.want) {
			t.Errorf("%s: it ends on %v, and brokers %v lack space, want %v", name, got.Replicas, got.NoSpace, test.want)
		}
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
	if s := Solve(p); !slices.Equal(replicasOn(3, s.Topics[0]), []int{1, 1, 1}) {
		t.Errorf("it ends on %v", listsOf(s))
	}
}

// Broker 1 is dead. The copy fits on broker 2, but only in its reserve.
func TestARepairLeavesAReserveThatItsWritesDoNotNeed(t *testing.T) {
	for forWrites, want := range map[int]int16{0: 3, 1: 2} {
		repair := &Repair{Live: 1, Replaced: []int16{1}, ForWrites: forWrites}
		lost := Partition{RF: 2, Replicas: []int16{0, 1}, Size: 30, Repair: repair}
		p := withFreeBytes([]int64{500, 0, 60, 500}, Topic{Eligible: []int16{0, 2, 3}, Partitions: []Partition{lost}})
		p.Brokers[1].Alive, p.Brokers[1].Drains, p.Headroom = false, true, 1.2
		m := newModel(p)
		m.placeReplicas()
		m.assignAll(&m.partitions[0], []int16{0, 2})
		m, _ = m.rationRepairs()
		if got := m.partitions[0].receivers(); !slices.Equal(got, []int16{want}) {
			t.Errorf("writes need %d copies: the copy goes to %v, want %d", forWrites, got, want)
		}
	}
}
