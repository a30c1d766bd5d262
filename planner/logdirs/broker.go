package logdirs

import (
	"cmp"
	"slices"

	"ballast/state"
)

// Broker is the log dirs of one broker, and their replicas.
type Broker struct {
	Dirs     []*Dir
	Replicas []*Replica
	Headroom float64 // free space that a copy needs, as a multiple of its size; at least 1
	ByShare  bool    // copies go where they leave the lowest use in percent, not the most free bytes
}

// Dir is a log dir. Its sizes are bytes.
type Dir struct {
	Path    string
	Total   int64 // the capacity; 0 if unknown: everything fits then
	Used    int64 // once the plan has ended, including data that is not Kafka's
	Leaving int64 // replicas that move to other brokers; not in Used, but on disk until their move ends
	Closed  bool  // it gets no replicas
	Drains  bool  // its replicas must leave; it must also be Closed

	vacated int64 // replicas that move to another Dir; not in Used, but on disk until the plan ends
	growth  int64 // what small new replicas are expected to grow by
}

// Replica is a replica that the broker has after the plan.
type Replica struct {
	state.TopicPartition
	Size    int64
	From    *Dir // where it is; nil if it arrives from another broker
	To      *Dir // where it ends; nil until an arriving replica is placed
	Movable bool // Balance can move it
}

// Moves reports whether the replica moves from one log dir to another.
func (r *Replica) Moves() bool { return r.From != nil && r.To != r.From }

// Peak returns the most that the log dir holds in any order of the copies.
func (d *Dir) Peak() int64 { return d.Used + d.vacated + d.Leaving }

// put makes a replica end in a log dir.
func (r *Replica) put(d *Dir) {
	if r.To != nil {
		r.To.Used -= r.Size
	}
	if r.Moves() {
		r.From.vacated -= r.Size
	}
	r.To = d
	d.Used += r.Size
	if r.Moves() {
		r.From.vacated += r.Size
	}
}

// room returns the size of the largest copy that fits into a log dir once the replicas that
// go to other brokers have left. Moves between log dirs never wait for one another's space.
func (b *Broker) room(d *Dir) int64 {
	return state.LargestCopy(d.Total-d.Used-d.vacated, b.Headroom)
}

// choose returns the best log dir for a copy, or nil if it fits into none. One that has room
// now is better than one that has it only after other replicas have left.
func (b *Broker) choose(size int64) *Dir {
	var now, later []*Dir
	for _, d := range b.Dirs {
		switch {
		case d.Closed:
		case d.Total == 0 || size+d.Leaving <= b.room(d):
			now = append(now, d)
		case size <= b.room(d):
			later = append(later, d)
		}
	}
	// The lowest score wins.
	score := func(d *Dir) float64 {
		used := float64(d.Used + d.growth + size)
		if b.ByShare && d.Total > 0 {
			return used / float64(d.Total)
		}
		return used - float64(d.Total)
	}
	for _, dirs := range [][]*Dir{now, later} {
		if len(dirs) > 0 {
			return slices.MinFunc(dirs, func(x, y *Dir) int { return cmp.Compare(score(x), score(y)) })
		}
	}
	return nil
}

// Place finds log dirs for the replicas in draining ones and for those that arrive, the largest
// first. It returns the replicas that fit nowhere, which it leaves as they are.
func (b *Broker) Place() (unplaced []*Replica) {
	slices.SortStableFunc(b.Replicas, func(x, y *Replica) int { return cmp.Compare(y.Size, x.Size) })
	for _, r := range b.Replicas {
		if r.To != nil && !r.To.Drains {
			continue
		}
		d := b.choose(r.Size)
		if d == nil {
			unplaced = append(unplaced, r)
			continue
		}
		r.put(d)
		// Empty replicas grow. If they counted as nothing, one log dir would get all of them.
		expectedSize := max(d.Total, d.Used)/1000 + 1
		d.growth += max(0, expectedSize-r.Size)
	}
	return unplaced
}
