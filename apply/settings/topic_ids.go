package settings

import (
	"slices"

	"ballast/apply/session"
	"ballast/apply/temporary"
	"ballast/internal/lists"
	"ballast/state"
)

// A topic can be deleted and created again at any time, but Kafka addresses configs by name. This
// file keeps the settings of the old topic away from the new one.

// topicOf returns the live topic of a key, or nil if it is missing or the key is a broker's.
func (s *Settings) topicOf(key temporary.Key) *state.Topic {
	if key.Type != state.TopicResource {
		return nil
	}
	return s.session.View.Topic(key.Of)
}

// isRecreated reports whether the topic of a key is another one than the run began with.
func (s *Settings) isRecreated(key temporary.Key) bool {
	t := s.topicOf(key)
	return t != nil && s.job.IsRecreated(t)
}

// recordOf returns the journal's record of a key, unless it belongs to an earlier topic.
func (s *Settings) recordOf(key temporary.Key) *temporary.Setting {
	if record := s.session.Recorded.Setting(key); record != nil && !record.IsOfEarlier(s.topicOf(key)) {
		return record
	}
	return nil
}

// withoutRecreated drops the corrections for topics that other brokers show with a new id. A new
// topic looks as if somebody had removed our values, and the view can be too old to have it.
func (s *Settings) withoutRecreated(decisions []decision) []decision {
	corrected := lists.Filter(decisions, func(d decision) bool { return d.action != temporary.Write && s.topicOf(d.key) != nil })
	if len(corrected) == 0 {
		return decisions
	}
	topics := lists.SortedUnique(lists.Map(corrected, func(d decision) string { return d.key.Of }))
	answers := s.session.Cluster.MetadataFromTwo(s.session.ReadCtx, s.session.View.LiveBrokers(), topics)
	return lists.Filter(decisions, func(d decision) bool {
		viewed := s.topicOf(d.key)
		return viewed == nil || !slices.ContainsFunc(answers, func(answer *state.Snapshot) bool {
			t := answer.Topic(viewed.Name)
			return t != nil && t.HasDifferentID(viewed)
		})
	})
}

// releaseOfEarlier decides about a record of a deleted topic whose name a new one has. The new
// topic keeps its min ISR. A list with exactly our entries has come over from the old one, and goes.
func (s *Settings) releaseOfEarlier(record temporary.Setting, seen session.Reading) temporary.Action {
	confirmed := session.ConfirmedByOthers(s.session, []string{record.Of}, func(topic string) string { return topic })
	switch {
	case !seen.Known, len(confirmed) == 0:
		return temporary.Wait
	case record.IsMinISR(), !record.IsOurs(seen.Own):
		return temporary.Forget
	case s.session.Clock.Now().Before(s.restoring[record.Key]):
		return temporary.Wait
	}
	return temporary.Restore
}
