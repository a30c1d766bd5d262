package consumers

import (
	"cmp"
	"maps"
	"slices"

	"ballast/internal/phrase"
	"ballast/state"
)

// Reading has everything that was read from the cluster and the plan. Make turns it into a Document.
type Reading struct {
	Tool string
	// ClusterName is the label of the cluster block, or "".
	ClusterName string
	// Plan is the digest of the plan, or "" if there is no plan.
	Plan string
	// Before is the cluster now, and After is the cluster once the plan has been applied.
	Before, After *state.Snapshot
	Groups        []state.Group
	// Errors[i] says why Groups[i] could not be read, or is nil.
	Errors []error
	// Assignors has the assignors to predict. Nil means each group's own assignor.
	Assignors []Assignor
	Unread    []state.Unread
}

// Make predicts the next rebalance of each group in a Reading, and returns the document.
func Make(r *Reading) *Document {
	d := &Document{
		Format:      format,
		Version:     version,
		Tool:        r.Tool,
		ClusterID:   r.Before.ClusterID,
		ClusterName: r.ClusterName,
		Plan:        r.Plan,
		Topics:      state.NotNil(resized(r.Before, r.After)),
		Groups:      []Group{},
		Unread:      state.NotNil(r.Unread),
	}
	for i := range r.Groups {
		entry := Group{
			Group:      r.Groups[i].Name,
			Members:    []state.GroupMember{},
			Unassigned: []state.TopicPartition{},
			Missing:    []string{},
			Forecasts:  []Forecast{},
			Notes:      []string{},
			Advice:     []string{},
		}
		if err := r.Errors[i]; err != nil {
			entry.Error = err.Error()
		} else {
			r.describe(&entry, r.Groups[i], d.Topics)
		}
		d.Groups = append(d.Groups, entry)
	}
	slices.SortFunc(d.Groups, func(a, b Group) int { return cmp.Compare(a.Group, b.Group) })
	return d
}

// describe fills in out, which is the document's entry for the group g. changedTopics has the topics that the plan
// creates, deletes or adds partitions to.
func (r *Reading) describe(out *Group, g state.Group, changedTopics []Topic) {
	out.Type = g.Type
	out.ProtocolType = g.ProtocolType
	out.State = g.State
	out.Assignor = g.Assignor
	// Static members are sorted by instance id, so a restart with a new member id does not reorder the output.
	g.Members = slices.SortedStableFunc(slices.Values(g.Members), compareMembers)
	for _, m := range g.Members {
		out.Members = append(out.Members, r.memberForDocument(&g, m))
	}
	if why := whyGroupIsUnpredictable(&g); why != "" {
		out.Notes = append(out.Notes, why)
		return
	}
	now := spreadOf(Present(&g))
	out.Now = &now
	out.Unassigned, out.Missing = unassigned(&g, r.Before)
	r.predict(out, &g, changedTopics)
}

// memberForDocument returns a copy of a member of g, as the document shows it. The copy has no nil Topics or Assigned.
func (r *Reading) memberForDocument(g *state.Group, m state.GroupMember) state.GroupMember {
	// A Streams group assigns tasks, and task 5 shows up as partition 5 of each topic that it reads.
	// One of those topics can have fewer partitions, so drop the partitions that do not exist.
	if g.Type == state.StreamsGroup {
		isMissing := func(tp state.TopicPartition) bool { return r.Before.Partition(tp) == nil }
		m.Assigned = slices.DeleteFunc(slices.Clone(m.Assigned), isMissing)
	}
	m.Topics = state.NotNil(m.Topics)
	m.Assigned = state.NotNil(m.Assigned)
	return m
}

// predict adds the requested forecasts and the advice to the group's entry in the document. If a
// forecast is impossible, it adds a note that says why. out.Now must already be set.
func (r *Reading) predict(out *Group, g *state.Group, changedTopics []Topic) {
	own, whyUnknown := ownAssignor(g)
	assignors := r.Assignors
	if assignors == nil {
		if own == "" {
			out.Notes = append(out.Notes, whyUnknown)
		} else {
			assignors = []Assignor{own}
		}
	}
	for _, a := range assignors {
		if why := whyAssignorIsUnpredictable(a, g, r.After); why != "" {
			if !slices.Contains(out.Notes, why) {
				out.Notes = append(out.Notes, why)
			}
			continue
		}
		f := Predict(a, g, r.After)
		f.Own = a == own
		out.Forecasts = append(out.Forecasts, *f)
	}
	if slices.ContainsFunc(out.Forecasts, func(f Forecast) bool { return !f.Own }) {
		out.Notes = append(out.Notes, "The group currently uses a different assignor. "+
			"To change the assignor, you must restart all members. "+
			"Only static members keep their partitions across that restart.")
	}
	var deleted []string
	for _, t := range changedTopics {
		if isDeleted := t.After == 0; isDeleted && reads(g, t.Topic) {
			deleted = append(deleted, t.Topic)
		}
	}
	if len(deleted) > 0 {
		names := phrase.List("%s", deleted)
		note := "Members still read topics that the plan deletes: " + names + ". Stop or change them first."
		out.Notes = append(out.Notes, note)
	}
	out.Advice = advice(g, own, spreadForAdvice(out))
}

// spreadForAdvice returns the spread that the advice for a group is based on. That is the spread after the plan, as
// forecast for the group's own assignor. Without such a forecast, it is the group's spread now.
func spreadForAdvice(entry *Group) Spread {
	for _, f := range entry.Forecasts {
		if f.Own {
			return f.After
		}
	}
	return *entry.Now
}

// reads reports whether a member subscribes to a topic, or has a partition of it.
func reads(g *state.Group, topic string) bool {
	return slices.ContainsFunc(g.Members, func(m state.GroupMember) bool {
		hasPartition := slices.ContainsFunc(m.Assigned, func(tp state.TopicPartition) bool { return tp.Topic == topic })
		return hasPartition || slices.Contains(m.Topics, topic)
	})
}

// isAffected reports whether a change of topics can affect a group: a member reads
// one of them, or a member's subscription is unknown.
func isAffected(g *state.Group, topics []Topic) bool {
	// A consumer subscribes to a list of topics or to a pattern. If a member shows neither, its subscription is unknown,
	// as during the rebalance of a classic group. Members with another protocol, such as Connect workers, are not
	// consumers, so they are expected to show neither.
	hidesSubscription := func(m state.GroupMember) bool { return len(m.Topics) == 0 && m.Pattern == "" }
	if g.ProtocolType == state.ConsumerProtocol && slices.ContainsFunc(g.Members, hidesSubscription) {
		return true
	}
	return slices.ContainsFunc(topics, func(t Topic) bool { return reads(g, t.Topic) })
}

// hasUnassigned reports whether some partition of a subscribed topic has no member. That happens after
// partitions are added, until the members notice them. It returns false for a group that ballast cannot predict.
func hasUnassigned(g *state.Group, s *state.Snapshot) bool {
	if whyGroupIsUnpredictable(g) != "" {
		return false
	}
	partitions, _ := unassigned(g, s)
	return len(partitions) > 0
}

// unassigned returns the partitions of subscribed topics that no member has now, and the
// subscribed topics that do not exist.
func unassigned(g *state.Group, s *state.Snapshot) (out []state.TopicPartition, missing []string) {
	out = []state.TopicPartition{}
	missing = []string{}
	names := map[string]bool{}
	assigned := map[state.TopicPartition]bool{}
	for i := range g.Members {
		for _, name := range g.Members[i].Topics {
			names[name] = true
		}
		for _, tp := range g.Members[i].Assigned {
			assigned[tp] = true
		}
	}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		t := s.Topic(name)
		if t == nil {
			missing = append(missing, name)
			continue
		}
		for p := range int32(len(t.Partitions)) {
			if tp := (state.TopicPartition{Topic: name, Partition: p}); !assigned[tp] {
				out = append(out, tp)
			}
		}
	}
	return out, missing
}
