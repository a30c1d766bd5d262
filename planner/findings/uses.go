package findings

import (
	"cmp"
	"slices"
	"strings"

	"ballast/config/specialtopics"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/state"
)

// Use is something that clients do with a topic, and that needs a permission. Usually a group reads it, or producers
// write it.
type Use struct {
	Topic string
	// Group is "" for the topic's producers, and for the brokers.
	Group string
	// Need is set for a use that neither traffic nor offsets need to show. With a Group, it is what that Kafka Streams
	// application does with one of its internal topics. Without one, it is what the brokers do as clients.
	Need state.Operation
}

// IsOfStreams reports whether a Kafka Streams application uses one of its internal topics.
func (u Use) IsOfStreams() bool { return u.Need != "" && u.Group != "" }

// IsOfBrokers reports whether the brokers use the topic.
func (u Use) IsOfBrokers() bool { return u.Need != "" && u.Group == "" }

// Operation returns what the clients need on each of the Resources.
func (u Use) Operation() state.Operation {
	if u.Group == "" {
		return cmp.Or(u.Need, state.OpWrite)
	}
	return cmp.Or(u.Need, state.OpRead)
}

// Resources returns the topic, and then the group if that reads the topic as a consumer.
func (u Use) Resources() []state.Resource {
	resources := []state.Resource{{Kind: state.OnTopic, Name: u.Topic}}
	if u.Group != "" && u.Need == "" {
		resources = append(resources, GroupResource(u.Group))
	}
	return resources
}

// GroupResource returns the resource of the group with a name.
func GroupResource(name string) state.Resource {
	return state.Resource{Kind: state.OnGroup, Name: name}
}

// seenUses returns the uses of a topic that its traffic and its groups show.
func seenUses(t *state.Topic) (uses []Use) {
	users := UsersOf(t)
	if users.Writes.BytesPerSecond > 0 && !isWrittenByBrokers(t) {
		uses = append(uses, Use{Topic: t.Name})
	}
	for _, g := range users.Groups {
		uses = append(uses, Use{Topic: t.Name, Group: g.Name})
	}
	return uses
}

// isWrittenByBrokers reports whether a topic gets its records from the brokers. See brokerUses for what they need.
func isWrittenByBrokers(t *state.Topic) bool {
	return t.Internal || specialtopics.IsKafkasOwn(t.Name) || t.TakesDeadLetters()
}

// streamsUses returns what Kafka Streams applications need on each of their internal topics. Traffic does not show
// that: an application reads its changelogs only when it restores a store, and purges its repartition topics.
func streamsUses(s *state.Snapshot) map[string][]Use {
	uses := map[string][]Use{}
	for group, topics := range streamsTopics(s, nil) {
		for _, topic := range topics {
			isAnother := func(name string) bool { return name != group }
			if slices.ContainsFunc(s.Topic(topic).CommittingGroups(), isAnother) {
				continue // Only its name is like theirs.
			}
			uses[topic] = []Use{{topic, group, state.OpRead}, {topic, group, state.OpWrite}}
			if !strings.HasSuffix(topic, "-changelog") {
				uses[topic] = append(uses[topic], Use{topic, group, state.OpDelete})
			}
		}
		// Streams puts a store's or a processor's name between the two.
		delete(uses, group+"-changelog")
		delete(uses, group+"-repartition")
	}
	return uses
}

// DescribeUses names the clients, as in `the producers of topic "a", and group "g" on topics "a" and "b"`.
func DescribeUses(uses []Use) string {
	var written, read, groups, applications, ofBrokers, parts []string
	for _, u := range uses {
		switch {
		case u.IsOfStreams():
			applications = append(applications, u.Group)
		case u.IsOfBrokers():
			ofBrokers = append(ofBrokers, u.Topic)
		case u.Group == "":
			written = append(written, u.Topic)
		default:
			read, groups = append(read, u.Topic), append(groups, u.Group)
		}
	}
	names := func(noun string, all []string) string { return phrase.NounAndList(noun, "%q", lists.SortedUnique(all)) }
	parts = []string{
		sentenceIf(written != nil, "the producers of %s", names("topic", written)),
		sentenceIf(read != nil, "%s on %s", names("group", groups), names("topic", read)),
		sentenceIf(applications != nil, "%s on internal topics", names("Kafka Streams application", applications)),
		sentenceIf(ofBrokers != nil, "the brokers on %s", names("topic", ofBrokers)),
	}
	return strings.Join(lists.Filter(parts, func(part string) bool { return part != "" }), ", and ")
}
