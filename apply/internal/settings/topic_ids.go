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

// withoutRecreated returns the decisions, except those for topics that turn out to be deleted and created again.
//
// The view can be too old to show the id of the new topic. The new topic lacks ballast's values, so it looks as if
// somebody had changed a setting. For each topic that looks like this, two brokers are asked for the id. The topic's
// decisions are dropped if either broker shows a different id. They are kept if too few brokers answer.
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

// actionForDeletedTopic decides what to do with the record of a topic that was deleted and created again:
//   - Wait, if the live value is unknown or the view may be stale.
//   - Forget the record, if it is for min ISR or the live value is not ballast's. The new topic stays untouched.
//   - Otherwise the new topic has a throttled replica list that was meant for the old topic. Restore the setting, but
//     not before resendRestoreAt.
func (s *Settings) actionForDeletedTopic(record temporary.Setting, seen session.Reading) temporary.Action {
	viewMayBeStale := !s.brokersConfirmView(record.Of)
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

// brokersConfirmView asks two brokers about a topic, and reports whether they agree with the view's ISRs.
func (s *Settings) brokersConfirmView(topic string) bool {
	confirmed := session.ConfirmedByOthers(s.session, []string{topic}, func(name string) string { return name })
	return len(confirmed) > 0
}
