package settings

import (
	"slices"

	"ballast/apply/internal/session"
	"ballast/apply/temporary"
	"ballast/internal/lists"
	"ballast/state"
)

// Kafka addresses the configs of a topic by its name, but a topic can be deleted and created again at any
// time. This file uses topic ids to keep the temporary settings of the old topic away from the new one.

// topicOf returns the live topic that a key belongs to. It returns nil for a broker's key, and for a topic
// that does not exist.
func (s *Settings) topicOf(key temporary.Key) *state.Topic {
	if key.Type != state.TopicResource {
		return nil
	}
	return s.session.View.Topic(key.Of)
}

// isRecreated reports whether a key's topic was deleted and created again since the plan was made.
func (s *Settings) isRecreated(key temporary.Key) bool {
	t := s.topicOf(key)
	return t != nil && s.job.IsRecreated(t)
}

// recordOf returns the journal's record of a key. It returns nil if there is none, or if the record
// belongs to a deleted topic of the same name.
func (s *Settings) recordOf(key temporary.Key) *temporary.Setting {
	if record := s.session.Recorded.Setting(key); record != nil && !record.IsOfDeletedTopic(s.topicOf(key)) {
		return record
	}
	return nil
}

// withoutRecreated keeps ballast from writing a deleted topic's settings to a new topic of the same name. The new
// topic lacks ballast's values, which looks as if somebody had removed them. The view can be too old to show the new
// id. So if somebody seems to have changed a topic's setting, this method asks two brokers for the topic's id. If
// either shows a different id, it removes all decisions for that topic.
func (s *Settings) withoutRecreated(decisions []decision) []decision {
	changedByOthers := lists.Filter(decisions, func(d decision) bool {
		isLiveTopic := s.topicOf(d.key) != nil
		return d.isChangedByOthers() && isLiveTopic
	})
	if len(changedByOthers) == 0 {
		return decisions
	}
	topics := lists.SortedUnique(lists.Map(changedByOthers, func(d decision) string { return d.key.Of }))
	answers := s.session.Cluster.MetadataFromTwo(s.session.ReadCtx, s.session.View.LiveBrokers(), topics)
	return lists.Filter(decisions, func(d decision) bool {
		viewed := s.topicOf(d.key)
		if viewed == nil {
			return true
		}
		showsOtherID := func(answer *state.Snapshot) bool {
			t := answer.Topic(viewed.Name)
			return t != nil && t.HasDifferentID(viewed)
		}
		return !slices.ContainsFunc(answers, showsOtherID)
	})
}

// releaseOfDeletedTopic decides what to do with the record of a topic that was deleted and created again.
// The new topic's min ISR is never touched. A throttled replica list is removed only if it is exactly a
// value that ballast has written for the old topic.
func (s *Settings) releaseOfDeletedTopic(record temporary.Setting, seen session.Reading) temporary.Action {
	confirmed := session.ConfirmedByOthers(s.session, []string{record.Of}, func(topic string) string { return topic })
	viewMayBeStale := len(confirmed) == 0
	switch {
	case !seen.Known, viewMayBeStale:
		return temporary.Wait
	case record.IsMinISR(), !record.IsOurs(seen.Own):
		return temporary.Forget
	case s.session.Clock.Now().Before(s.resendRestoreAt[record.Key]):
		return temporary.Wait
	}
	return temporary.Restore
}
