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
	return t != nil && s.spec.IsRecreated(t)
}

// recordOf returns the journal's record of a key. It returns nil if there is none, or if the record
// belongs to a deleted topic of the same name.
func (s *Settings) recordOf(key temporary.Key) *temporary.Setting {
	if record := s.session.Recorded.Setting(key); record != nil && !record.IsOfDeletedTopic(s.topicOf(key)) {
		return record
	}
	return nil
}

// withoutRecreated returns the decisions, except those for topics that turn out to be deleted and created again.
//
// The view can be too old to show the id of the new topic. The new topic lacks ballast's values, so it looks as if
// somebody had changed a setting. Ballast must not react by writing to the new topic. So two brokers are asked for
// the id of each topic that looks changed. The topic's decisions are dropped if either broker shows a different id.
// They are kept if too few brokers respond.
func (s *Settings) withoutRecreated(decisions []decision) []decision {
	suspects := s.topicsChangedByOthers(decisions)
	if len(suspects) == 0 {
		return decisions
	}
	responses := s.session.Cluster.MetadataFromTwo(s.session.ReadCtx, s.session.View.LiveBrokers(), suspects)
	return lists.Filter(decisions, func(d decision) bool {
		viewed := s.topicOf(d.key)
		return viewed == nil || !showsOtherTopicID(responses, viewed)
	})
}

// topicsChangedByOthers returns the live topics in which somebody else seems to have changed a setting.
func (s *Settings) topicsChangedByOthers(decisions []decision) []string {
	var topics []string
	for _, d := range decisions {
		if d.isChangedByOthers() && s.topicOf(d.key) != nil {
			topics = append(topics, d.key.Of)
		}
	}
	return lists.SortedUnique(topics)
}

// showsOtherTopicID reports whether a response has a topic with the name of the viewed topic, but with another id. It
// returns false for a topic that the brokers were not asked about.
func showsOtherTopicID(responses []*state.Snapshot, viewed *state.Topic) bool {
	return slices.ContainsFunc(responses, func(response *state.Snapshot) bool {
		t := response.Topic(viewed.Name)
		return t != nil && t.HasDifferentID(viewed)
	})
}

// actionForDeletedTopic decides what to do with the record of a topic that was deleted and created again. The argument
// seen is the config of the new topic. That config stays untouched, unless it is a throttled replica list that
// ballast meant for the old topic.
func (s *Settings) actionForDeletedTopic(record temporary.Setting, seen session.Reading) temporary.Action {
	// A stale view can show an outdated topic id. The record may then belong to the live topic after all.
	viewMayBeStale := !s.brokersConfirmView(record.Of)
	switch {
	case !seen.Known, viewMayBeStale:
		return temporary.Wait
	case record.IsMinISR():
		// Even the number that ballast wrote proves nothing, because the new topic can have been created with it.
		return temporary.Forget
	case !record.IsOurs(seen.Own):
		return temporary.Forget // The new topic does not have a list that ballast wrote.
	case s.session.Clock.Now().Before(s.resendRestoreAt[record.Key]):
		return temporary.Wait // A restore was sent recently.
	}
	return temporary.Restore // This only removes ballast's list, because the caller has cleared record.Prior.
}

// brokersConfirmView asks two brokers about a topic, and reports whether they confirm the view of it. That includes
// the topic's id, as well as its ISRs.
func (s *Settings) brokersConfirmView(topic string) bool {
	confirmed := session.ConfirmedByOthers(s.session, []string{topic}, func(name string) string { return name })
	return len(confirmed) > 0
}
