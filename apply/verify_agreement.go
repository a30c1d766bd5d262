package apply

import (
	"maps"
	"slices"

	"ballast/apply/internal/session"
	"ballast/apply/temporary"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// At the end of a run, the cluster may not show the result of a successful step. This file asks all brokers to find
// out why.
//
// A step succeeds only after a broker has shown its result. So if no broker shows the result now, somebody has undone
// the step. But if the brokers disagree, some of them may only be behind.

// brokersDisagree reports whether the brokers that respond differ in what they show of the missing results.
func brokersDisagree(s *session.Session, plan *plans.Plan, missing []plans.Unmet) bool {
	ask := questionsAbout(plan, missing)
	return disagreeOnTopics(s, ask) ||
		disagreeOnConfigs(s, ask.configs) ||
		disagreeOnACLs(s, ask.acls) ||
		disagreeOnValues(s, ask.valueChanges)
}

// brokerQuestions lists what each broker is asked about.
type brokerQuestions struct {
	// allTopics is set if a drain is unfinished. Any topic can have a replica on the draining broker.
	allTopics bool
	// topics are the topics whose partitions and replicas are compared, unless allTopics is set.
	topics  []string
	configs []temporary.Key
	acls    []state.ACL
	// valueChanges are the changes of plain values, such as the quotas of a user.
	valueChanges []*plans.ValueChange
}

// questionsAbout returns what to ask the brokers about the missing results. If any result of an address is missing,
// such as one config of a topic, the questions cover all edits of that address. There are no questions about cordons
// and log dirs.
func questionsAbout(plan *plans.Plan, missing []plans.Unmet) brokerQuestions {
	var ask brokerQuestions
	ask.allTopics = slices.ContainsFunc(missing, func(u plans.Unmet) bool { return u.Field == plans.FieldDrain })
	isMissing := lists.Set(lists.Map(missing, func(u plans.Unmet) plans.Address { return u.Address }))
	for e := range plan.Edits() {
		switch {
		case !isMissing[e.Address]:
			continue
		case e.Config != nil: // The edit changes a config of a topic.
			ask.topics = append(ask.topics, e.Topic())
			ask.configs = append(ask.configs, temporary.TopicKey(e.Topic(), e.Item))
		case e.Change != nil: // The edit changes anything else of a topic.
			ask.topics = append(ask.topics, e.Topic())
		case e.Value != nil: // The edit changes one plain value. e.Values is the whole change that it belongs to.
			ask.valueChanges = append(ask.valueChanges, e.Values)
		case e.ACL != nil:
			ask.acls = append(ask.acls, *e.ACL)
		}
	}
	// The edits of one change follow each other, and each has appended the same pointer. Keep only one of them.
	ask.valueChanges = slices.Compact(ask.valueChanges)
	return ask
}

func disagreeOnTopics(s *session.Session, ask brokerQuestions) bool {
	if ask.allTopics {
		return disagreeOnReplicas(s, nil)
	}
	return len(ask.topics) > 0 && disagreeOnReplicas(s, ask.topics)
}

// disagreeOnReplicas compares the partitions and replicas of the named topics, or of all topics for nil.
func disagreeOnReplicas(s *session.Session, topics []string) bool {
	samePartition := func(a, b state.Partition) bool { return slices.Equal(a.Replicas, b.Replicas) }
	sameTopic := func(a, b state.Topic) bool {
		return a.Name == b.Name && !a.HasDifferentID(&b) && slices.EqualFunc(a.Partitions, b.Partitions, samePartition)
	}
	read := func(id state.BrokerID) ([]state.Topic, bool) {
		response := metadataOfEach(s, map[state.BrokerID][]string{id: topics})[id]
		if response == nil {
			return nil, false
		}
		return response.Topics, true
	}
	return responsesDiffer(s, read, func(a, b []state.Topic) bool { return slices.EqualFunc(a, b, sameTopic) })
}

func disagreeOnConfigs(s *session.Session, keys []temporary.Key) bool {
	ask := map[temporary.Key][]state.BrokerID{}
	for _, key := range keys {
		ask[key] = s.View.LiveBrokers()
	}
	// The error only means that the run must stop, which the caller notices by itself.
	shown, _ := s.ReadConfigs(keys, ask)
	return slices.ContainsFunc(keys, func(key temporary.Key) bool { return shown[key].IsDisputed() })
}

// disagreeOnACLs compares which of the given ACLs each broker lacks. Differences in other ACLs do not count.
func disagreeOnACLs(s *session.Session, acls []state.ACL) bool {
	readAbsent := func(id state.BrokerID) ([]state.ACL, bool) {
		live, err := s.Cluster.ACLsFrom(s.ReadCtx, id)
		return state.ACLsWithout(acls, live), err == nil
	}
	return len(acls) > 0 && responsesDiffer(s, readAbsent, slices.Equal)
}

func disagreeOnValues(s *session.Session, changes []*plans.ValueChange) bool {
	return slices.ContainsFunc(changes, func(c *plans.ValueChange) bool {
		read := func(id state.BrokerID) (map[string]string, bool) {
			entities, err := s.Cluster.ValuesFrom(s.ReadCtx, id, c.Kind())
			return entities[c.Name], err == nil
		}
		return responsesDiffer(s, read, maps.Equal)
	})
}

// responsesDiffer asks one live broker after another, until two responses differ. The function read returns false if a
// broker gives no response.
func responsesDiffer[T any](s *session.Session, read func(state.BrokerID) (T, bool), same func(a, b T) bool) bool {
	var first *T
	for _, id := range s.View.LiveBrokers() {
		response, ok := read(id)
		switch {
		case !ok: // A silent broker contradicts nobody.
		case first == nil:
			first = &response
		case !same(*first, response):
			return true
		}
	}
	return false
}
