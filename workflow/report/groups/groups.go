// Package groups decides what `ballast groups` says about consumer groups: their offsets, lags and missed records.
package groups

import (
	"cmp"
	"slices"

	"ballast/state"
)

// Report is the result of `ballast groups`. In it, a figure that is unknown is nil.
type Report struct {
	Format    string `json:"format"`
	Version   int    `json:"version"`
	Tool      string `json:"tool"`
	ClusterID string `json:"cluster_id"`
	// Groups has the group with the most unread records first.
	Groups []Group        `json:"groups"`
	Unread []state.Unread `json:"unread"`
}

// Group is one group. Its Progress is the sum of its partitions.
type Group struct {
	Name    string          `json:"name"`
	Kind    state.GroupType `json:"kind,omitempty"`
	State   string          `json:"state,omitempty"`
	Members *int            `json:"members,omitempty"`
	Topics  []string        `json:"topics"`
	// Unsubscribed names the topics in which the group has offsets, but to which none of its running members subscribes.
	Unsubscribed []string `json:"unsubscribed_topics,omitempty"`
	Progress
	// Partial means that the sums can be too low, because something could not be read.
	Partial    bool        `json:"partial,omitempty"`
	Partitions []Partition `json:"partitions"`
}

// Progress is a state.Standing whose Lag and Missed are nil without an offset and an end.
type Progress struct {
	Lag           *int64 `json:"lag,omitempty"`
	Missed        *int64 `json:"missed,omitempty"`
	WithoutOffset int64  `json:"lag_without_offset,omitempty"`
	BeyondEnd     bool   `json:"beyond_end,omitempty"`
}

// Unread returns how many records are known to be left to read, or may be.
func (p Progress) Unread() int64 { return *cmp.Or(p.Lag, new(int64)) + p.WithoutOffset }

func (p *Progress) add(s state.Standing, hasOffset bool) {
	p.WithoutOffset, p.BeyondEnd = p.WithoutOffset+s.WithoutOffset, p.BeyondEnd || s.BeyondEnd
	if hasOffset {
		p.Lag, p.Missed = cmp.Or(p.Lag, new(int64)), cmp.Or(p.Missed, new(int64))
		*p.Lag += s.Lag
		*p.Missed += s.Missed
	}
}

// Partition is a group's progress in one partition. Offset is nil if the group has never committed one.
type Partition struct {
	state.TopicPartition
	Offset *int64 `json:"offset,omitempty"`
	End    *int64 `json:"end,omitempty"`
	Progress
	// OpenTransaction is the offset at which read_committed consumers wait, or nil.
	OpenTransaction *int64 `json:"open_transaction,omitempty"`
	// Members has at most one entry, except in a share group.
	Members []Member `json:"members,omitempty"`
}

// Member is a consumer that reads a partition now.
type Member struct {
	ClientID string `json:"client_id"`
	Host     string `json:"host"`
}

// Make returns the report about the groups of a reading that exist.
func Make(tool string, r *state.GroupsReading) *Report {
	report := &Report{
		Format: "ballast-groups", Version: 1, Tool: tool, ClusterID: r.Cluster.ClusterID,
		Groups: []Group{}, Unread: r.Cluster.UnexpectedUnread(),
	}
	for i := range r.Groups {
		g := &r.Groups[i]
		if g.Err != nil {
			report.Unread = append(report.Unread, r.Cluster.WithLogin(state.NewUnread(state.PartGroupOffsets, g.Name, g.Err)))
			report.Groups = append(report.Groups, Group{
				Name: g.Name, Kind: g.Type, State: g.State, Topics: []string{}, Partial: true, Partitions: []Partition{},
			})
		} else if !g.IsMissing {
			report.Groups = append(report.Groups, describe(r.Cluster, g))
		}
	}
	slices.SortFunc(report.Groups, func(a, b Group) int {
		return cmp.Or(cmp.Compare(b.Unread(), a.Unread()), cmp.Compare(a.Name, b.Name))
	})
	return report
}

func describe(s *state.Snapshot, g *state.GroupReading) Group {
	out := Group{
		Name: g.Name, Kind: g.Type, State: g.State, Members: new(len(g.Members)),
		Topics: []string{}, Partitions: []Partition{},
		Partial: s.IsUnread(state.PartTopicList), // Kafka silently leaves out the offsets of hidden topics.
	}
	readers := map[state.TopicPartition][]Member{}
	for _, m := range g.Members {
		for _, tp := range m.Assigned {
			readers[tp] = append(readers[tp], Member{ClientID: m.ClientID, Host: m.Host})
		}
	}
	for _, name := range g.Topics() {
		t := s.Topic(name)
		if t == nil {
			continue
		}
		out.Topics = append(out.Topics, name)
		if g.IsUnsubscribed(name) {
			out.Unsubscribed = append(out.Unsubscribed, name)
		}
		for i := range t.Partitions {
			out.addPartition(t, &t.Partitions[i], g, readers)
		}
	}
	return out
}

func (g *Group) addPartition(
	t *state.Topic, p *state.Partition, reading *state.GroupReading, readers map[state.TopicPartition][]Member,
) {
	tp := state.TopicPartition{Topic: t.Name, Partition: p.ID}
	row, offset := Partition{TopicPartition: tp, Members: readers[tp]}, reading.OffsetOf(tp)
	if offset != state.NoOffset {
		row.Offset = &offset
	}
	if p.Offsets != nil {
		row.End, row.OpenTransaction = &p.Offsets.Latest, p.Offsets.OpenTransaction
	}
	if row.End != nil && len(reading.Committed) > 0 {
		standing := t.Standing(p, g.Name, offset)
		row.add(standing, row.Offset != nil)
		g.add(standing, row.Offset != nil)
	}
	g.Partitions, g.Partial = append(g.Partitions, row), g.Partial || row.End == nil
}
