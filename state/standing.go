package state

import (
	"maps"
	"slices"
	"sync"

	"ballast/internal/lists"
)

// NoOffset stands for the offset of a partition in which a group has not committed one.
const NoOffset = -1

// Standing says where a group stands in a partition, or in several.
type Standing struct {
	// Lag counts the records after the group's offset that it can still read.
	Lag int64 `json:"lag"`
	// Missed counts the records that were deleted before the group had read them. Lag does not count them.
	Missed int64 `json:"missed,omitempty"`
	// WithoutOffset counts the records of partitions in which the group has no offset. It is an upper limit: a consumer
	// may be stuck at the first record, but it may also start at the end, or read only other partitions.
	WithoutOffset int64 `json:"lag_without_offset,omitempty"`
	// BeyondEnd means that an offset is above the end of its log, as after the log has lost records.
	BeyondEnd bool `json:"beyond_end,omitempty"`
}

// Unread returns how many records the group has left to read at most.
func (s Standing) Unread() int64 { return s.Lag + s.WithoutOffset }

// Plus returns the standing in the partitions of both.
func (s Standing) Plus(other Standing) Standing {
	return Standing{
		Lag: s.Lag + other.Lag, Missed: s.Missed + other.Missed, WithoutOffset: s.WithoutOffset + other.WithoutOffset,
		BeyondEnd: s.BeyondEnd || other.BeyondEnd,
	}
}

// Standing says where a group with the given offset stands in a partition, which must have offsets. The offset can be
// NoOffset. Leave out a group that has no offset in any topic, because some consumers never commit.
func (t *Topic) Standing(p *Partition, group string, offset int64) Standing {
	if offset == NoOffset {
		return Standing{WithoutOffset: t.Lag(p, offset)}
	}
	position := offset + p.Offsets.Acknowledged[group]
	return Standing{
		Lag: t.Lag(p, position), Missed: max(0, t.StartOf(p)-position), BeyondEnd: offset > p.Offsets.Latest,
	}
}

// OffsetOf returns a group's committed offset, or NoOffset.
func (o *Positions) OffsetOf(group string) int64 {
	if offset, has := o.Committed[group]; has {
		return offset
	}
	return NoOffset
}

// HasOffsetOf reports whether a group is known to have an offset in the topic.
func (t *Topic) HasOffsetOf(group string) bool {
	return slices.ContainsFunc(t.Partitions, func(p Partition) bool {
		return p.Offsets != nil && p.Offsets.OffsetOf(group) != NoOffset
	})
}

// CommittingGroups returns the groups that have a Standing in the topic, sorted.
func (t *Topic) CommittingGroups() []string {
	groups := lists.Set(t.CommitsElsewhere)
	for i := range t.Partitions {
		if o := t.Partitions[i].Offsets; o != nil {
			for group := range o.Committed {
				groups[group] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(groups))
}

// MarkCommitsElsewhere adds to each Topic.CommitsElsewhere. The function commits reports whether a group has an offset
// in any topic. It is called only for groups that lack one in a topic to which they subscribe.
func (s *Snapshot) MarkCommitsElsewhere(commits func(group string) bool) {
	for i := range s.Topics {
		t := &s.Topics[i]
		for group := range t.Members {
			if !slices.Contains(t.CommitsElsewhere, group) && !t.HasOffsetOf(group) && commits(group) {
				t.CommitsElsewhere = lists.SortedUnique(append([]string{group}, t.CommitsElsewhere...))
			}
		}
	}
}

// deriveCommitsElsewhere is MarkCommitsElsewhere with the offsets that the snapshot has.
func (s *Snapshot) deriveCommitsElsewhere() {
	committing := sync.OnceValue(func() map[string]bool {
		return lists.Set(slices.Concat(lists.Map(s.Topics, func(t Topic) []string { return t.CommittingGroups() })...))
	})
	s.MarkCommitsElsewhere(func(group string) bool { return committing()[group] })
}
