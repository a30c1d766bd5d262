// Package offsets plans a reset or a deletion of a consumer group's offsets, and reads and writes files of offsets. It
// sends no requests: see workflow.PlanReset. Start at plan.go.
package offsets

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/state"
)

// Request says which offsets of a group to reset, and to what.
type Request struct {
	Group string
	// Selected limits the reset to some partitions. Without it, the reset covers a File, or else the group's topics.
	Selected []Selection
	To       Target
}

// Selection is some partitions of a topic, or all of them if Partitions is nil.
type Selection struct {
	Topic      string
	Partitions []int32
}

// Target says where the new offsets are.
type Target interface{ isTarget() }

// These are the targets.
type (
	// Earliest is the start of each log.
	Earliest struct{}
	// Latest is the end of each log.
	Latest struct{}
	// Offset is the same offset in each partition.
	Offset int64
	// Shift is a distance from each committed offset.
	Shift int64
	// Time is the first record at or after a time, or the end of a log that has none.
	Time struct{ time.Time }
	// Delete is no offset at all. Without Selected, the group itself is deleted.
	Delete struct{}
	// File has an offset for each of its partitions.
	File struct {
		Name    string
		Offsets map[state.TopicPartition]int64
		// OtherGroups has the groups whose lines were skipped.
		OtherGroups map[string]bool
	}
)

func (Earliest) isTarget() {}
func (Latest) isTarget()   {}
func (Offset) isTarget()   {}
func (Shift) isTarget()    {}
func (Time) isTarget()     {}
func (Delete) isTarget()   {}
func (File) isTarget()     {}

// Deletes reports whether the request deletes offsets, with or without their group.
func (r Request) Deletes() bool {
	_, deletes := r.To.(Delete)
	return deletes
}

// DeletesGroup reports whether the request deletes the whole group.
func (r Request) DeletesGroup() bool { return r.Deletes() && len(r.Selected) == 0 }

// Noun names the request in a message.
func (r Request) Noun() string {
	if r.Deletes() {
		return "deletion"
	}
	return "reset"
}

// MembersToStop returns the members because of which Kafka would refuse the request. Only a deletion of some offsets
// works beside members, and only beside consumers. Kafka checks the subscriptions that are unknown here.
func (r Request) MembersToStop(g *state.GroupReading) []state.GroupMember {
	hasConsumers := g.ProtocolType == state.ConsumerProtocol || g.Type == state.StreamsGroup
	if !r.Deletes() || r.DeletesGroup() || !hasConsumers {
		return g.Members
	}
	topics := r.Topics()
	return lists.Filter(g.Members, func(m state.GroupMember) bool { return slices.ContainsFunc(topics, m.Reads) })
}

// Topics returns the topics that the request names, sorted. It is empty for a reset of the group's topics.
func (r Request) Topics() []string {
	names := lists.Map(r.Selected, func(s Selection) string { return s.Topic })
	if file, isFile := r.To.(File); isFile && len(names) == 0 {
		for tp := range file.Offsets {
			names = append(names, tp.Topic)
		}
	}
	return lists.SortedUnique(names)
}

// Partitions returns the partitions that the request covers, sorted. It fails if a selected topic is unknown.
// Make checks that each partition exists.
func (r Request) Partitions(s *state.Snapshot, g *state.GroupReading) (list []state.TopicPartition, _ error) {
	file, isFile := r.To.(File)
	selected := r.Selected
	switch {
	case len(selected) > 0:
	case isFile:
		list = slices.Collect(maps.Keys(file.Offsets))
	case r.Deletes():
		list = slices.Collect(maps.Keys(g.Committed)) // These include the offsets in deleted topics.
		fallthrough
	default:
		existing := lists.Filter(g.Topics(), func(name string) bool { return s.Topic(name) != nil })
		selected = lists.Map(existing, func(name string) Selection { return Selection{Topic: name} })
	}
	for _, one := range selected {
		t := s.Topic(one.Topic)
		if t == nil {
			names := lists.Map(s.Topics, func(t state.Topic) string { return t.Name })
			return nil, diag.Fail("Topic "+phrase.Quote(one.Topic)+" does not exist",
				"Nothing was written. %sCheck -topic.", phrase.DidYouMeanAs("%q", one.Topic, names))
		}
		list = append(list, r.expand(one, t)...)
	}
	slices.SortFunc(list, state.TopicPartition.Compare)
	return slices.Compact(list), nil
}

// expand returns the partitions of a selection. A whole topic stands for those that a File has, if it has any.
func (r Request) expand(one Selection, t *state.Topic) (list []state.TopicPartition) {
	file, _ := r.To.(File)
	ids := one.Partitions
	if ids == nil {
		ids = lists.Map(t.Partitions, func(p state.Partition) int32 { return p.ID })
	}
	var inFile []state.TopicPartition
	for _, id := range ids {
		tp := state.TopicPartition{Topic: t.Name, Partition: id}
		list = append(list, tp)
		if _, has := file.Offsets[tp]; has {
			inFile = append(inFile, tp)
		}
	}
	if one.Partitions == nil && len(inFile) > 0 {
		return inFile
	}
	return list
}

// FileCommand returns the command that applies a file, or only the given partitions of it.
func FileCommand(group, file string, only ...state.TopicPartition) phrase.Command {
	return Command(group, only...).With("-from-file", file)
}

// Command returns the start of a command for a group, or only for the given partitions of it.
func Command(group string, only ...state.TopicPartition) phrase.Command {
	command := phrase.Ballast("reset-offsets")
	// A control character would be printed as an escape, and name another group. Without -group, the command asks for it.
	if phrase.OneLine(group) == group {
		command = command.With("-group", group)
	}
	for _, ofTopic := range lists.GroupBy(only, func(tp state.TopicPartition) string { return tp.Topic }) {
		ids := lists.Map(ofTopic, func(tp state.TopicPartition) string { return strconv.Itoa(int(tp.Partition)) })
		command = append(command, "-topic", ofTopic[0].Topic+":"+strings.Join(ids, ","))
	}
	return command
}
