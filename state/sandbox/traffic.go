package sandbox

import (
	"fmt"
	"iter"
	"math"
	"time"

	"ballast/state"
)

// A partition whose snapshot has rates keeps them. It is taken to be at its retention limit:
// its offsets advance, and copies have to fetch the new records, but its size stays the same.

// maxReaders is how many consumer groups stand for the read rates of a snapshot, at most.
const maxReaders = 100

// writeRate returns the bytes per second of the partition's producers.
func (p *partition) writeRate() float64 { return p.traffic + p.turnover }

// written yields each partition that has producers and a leader.
func (c *cluster) written() iter.Seq[*partition] {
	return func(yield func(*partition) bool) {
		for _, p := range c.steady {
			if p.leader >= 0 && !yield(p) {
				return
			}
		}
		for _, p := range c.growing {
			if p.leader >= 0 && p.turnover == 0 && !yield(p) {
				return
			}
		}
	}
}

// turnOver advances the offsets of such a partition to the present.
func (p *partition) turnOver(now time.Time) {
	if p.turnover == 0 {
		return
	}
	records := int64(now.Sub(p.turnedAt).Seconds() * p.turnover / recordBytes)
	p.turnedAt = p.turnedAt.Add(time.Duration(float64(records) * recordBytes / p.turnover * float64(time.Second)))
	p.log.start += records
	p.log.end += records
}

// addReaders creates consumer groups that keep up with the producers. A partition that is read
// three times as fast as it is written has three of them.
func (s *Sandbox) addReaders() {
	for _, p := range s.cluster.steady {
		for i := range int(min(math.Round(p.readers), maxReaders)) {
			name := fmt.Sprintf("sandbox-reader-%d", i+1)
			if s.groups[name] == nil {
				s.groups[name] = &group{name: name, state: groupEmpty, keepsUp: true, offsets: map[state.TopicPartition]offset{}}
			}
			s.groups[name].offsets[state.TopicPartition{Topic: p.topic.name, Partition: p.id}] = offset{epoch: -1}
		}
	}
}

// catchUp commits the latest offsets for a group of addReaders.
func (c *cluster) catchUp(g *group) {
	for tp := range g.offsets {
		if p := c.partition(tp.Topic, tp.Partition); p != nil {
			g.offsets[tp] = offset{offset: c.highWatermark(p), epoch: -1}
		}
	}
}
