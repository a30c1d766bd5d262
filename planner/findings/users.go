package findings

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/state"
)

// Users is what a snapshot shows of a topic's clients. A snapshot misses consumers that neither join a group nor
// commit offsets. So a message must never claim that a topic without Users is unused.
type Users struct {
	// Writes and Reads are the sums over all partitions. A sum is unknown if the rate of one partition is unknown.
	Writes, Reads state.Rate
	// period is the longest time over which the writes to a partition were observed, or 0 if that is unknown.
	period time.Duration
	// Groups are the groups with offsets or members, the furthest behind first. If no group was found:
	//   - Groups is empty, but not nil, if all offsets were read. The topic has no groups.
	//   - Groups is nil if some offsets could not be read. The topic may have groups.
	//
	// If some offsets could not be read, a list that has groups can be incomplete too, and its lags can be too low.
	Groups []Group

	// Writers and Readers are the principals whose ACLs name the topic or a prefix of it, sorted. Only Usage.Of
	// sets them.
	Writers, Readers []string
	// Streams are the applications that have the topic as an input. Only Usage.Of sets them.
	Streams []StreamsApplication
}

// Group is a consumer group of a topic.
type Group struct {
	Name string `json:"name"`
	state.Standing
	// NoOffsets means that the group has no known offset in the topic, so that Lag says nothing.
	NoOffsets bool `json:"no_offsets,omitempty"`
	// Members counts the members that subscribe to the topic now.
	Members int `json:"members,omitempty"`
	// Share marks a share group (KIP-932).
	Share bool `json:"share,omitempty"`
}

// isActive reports whether the group has members or unread records.
func (g Group) isActive() bool { return g.Members > 0 || g.Unread() > 0 }

// UsersOf returns the traffic and the consumer groups of a topic.
func UsersOf(t *state.Topic) Users {
	u := Users{Writes: state.KnownRate(0), Reads: state.KnownRate(0)}
	groupsKnown := true
	for i := range t.Partitions {
		p := &t.Partitions[i]
		u.Writes = sumOf(u.Writes, p.WriteRate)
		u.Reads = sumOf(u.Reads, p.ReadRate)
		// The estimate for a log that is younger than a day can be spread over the whole day, which nobody has observed.
		isObserved := !p.WriteRate.Approximate || p.TrafficPeriod < state.Day
		if p.WriteRate.BytesPerSecond > 0 && isObserved {
			u.period = max(u.period, p.TrafficPeriod)
		}
		groupsKnown = groupsKnown && p.Offsets != nil && p.Offsets.Committed != nil
	}
	if u.Groups = groupsOfTopic(t); groupsKnown {
		u.Groups = state.NotNil(u.Groups) // An empty list means "no groups", and nil means "unknown".
	}
	return u
}

// groupsOfTopic returns the groups with offsets or members, the furthest behind first.
func groupsOfTopic(t *state.Topic) (groups []Group) {
	committing := t.CommittingGroups()
	names := slices.Concat(committing, slices.Collect(maps.Keys(t.Members)), t.ShareGroups)
	for _, name := range lists.SortedUnique(names) {
		g := Group{
			Name: name, NoOffsets: !t.HasOffsetOf(name), Members: t.Members[name], Share: slices.Contains(t.ShareGroups, name),
		}
		_, commits := slices.BinarySearch(committing, name)
		for i := range t.Partitions {
			if p := &t.Partitions[i]; commits && p.Offsets != nil {
				g.Standing = g.Plus(t.Standing(p, name, p.Offsets.OffsetOf(name)))
			}
		}
		groups = append(groups, g)
	}
	slices.SortStableFunc(groups, func(a, b Group) int { return cmp.Compare(b.Unread(), a.Unread()) })
	return groups
}

func sumOf(a, b state.Rate) state.Rate {
	return state.Rate{
		BytesPerSecond: a.BytesPerSecond + b.BytesPerSecond,
		Known:          a.Known && b.Known,
		Approximate:    a.Approximate || b.Approximate,
	}
}

// mayBeWritten reports whether a topic has traffic or writers, or has records while its traffic is unknown. An
// approximate rate of 0 can come from one quiet second, so it counts as unknown unless it covers a day.
func (u Users) mayBeWritten(t *state.Topic) bool {
	isKnownEmpty := t.Size() == state.KnownSize(0) && !t.HasRemoteData()
	isRateUnknown := !u.Writes.Known || u.Writes.Approximate && !lists.All(t.Partitions, hasQuietDay)
	return u.Writes.BytesPerSecond > 0 || len(u.Writers) > 0 || (isRateUnknown && !isKnownEmpty)
}

// wasNeverWritten reports whether all partitions of a topic are known to end at offset 0.
func wasNeverWritten(t *state.Topic) bool {
	return lists.All(t.Partitions, func(p state.Partition) bool { return p.Offsets != nil && p.Offsets.Latest == 0 })
}

// hasNoWritesForADay reports whether a topic is known to have had no writes for a day.
func hasNoWritesForADay(t *state.Topic) bool {
	return wasNeverWritten(t) || lists.All(t.Partitions, hasQuietDay)
}

// hasQuietDay reports whether a partition's rate shows a day without writes. An exact rate that does not say which
// period it covers counts as that of a day. An estimate counts too, as for `topics -idle`: a compacted log gets nothing
// better if its last records share a timestamp.
func hasQuietDay(p state.Partition) bool {
	coversDay := p.TrafficPeriod >= state.Day || p.TrafficPeriod == 0 && !p.WriteRate.Approximate
	return p.WriteRate.Known && p.WriteRate.BytesPerSecond == 0 && coversDay
}

// describeClients returns a sentence for each sign that a topic is used, or "" if there is no such sign.
func (u Users) describeClients() string {
	return joinSentences(u.describeProducers(), u.describeConsumers())
}

// average describes a rate so that nobody takes it for the present one: the clients may have stopped since.
func (u Users) average(rate state.Rate) string {
	words := phrase.Bytes(rate.BytesPerSecond) + "/s on average"
	if u.period > 0 {
		words += " over " + phrase.Roughly(u.period)
	}
	return words
}

func (u Users) describeProducers() string {
	return joinSentences(
		sentenceIf(u.Writes.BytesPerSecond > 0, "Producers wrote %s.", u.average(u.Writes)),
		sentenceIf(len(u.Writers) > 0, "Allowed to write by its name or a prefix: %s.", phrase.List("%q", u.Writers)))
}

func (u Users) describeConsumers() string {
	streams := lists.Map(u.Streams, func(app StreamsApplication) string { return app.ID })
	var connectors []string
	for _, g := range u.Groups {
		// According to its documentation, Kafka Connect names the group of a sink connector like this.
		if name, isSink := strings.CutPrefix(g.Name, "connect-"); isSink {
			connectors = append(connectors, name)
		}
	}
	return joinSentences(
		sentenceIf(u.Reads.BytesPerSecond > 0, "Consumers read %s.", u.average(u.Reads)),
		groupSentence(u.Groups),
		sentenceIf(len(streams) > 0, "Kafka Streams applications, guessed from names: %s.", phrase.List("%q", streams)),
		sentenceIf(len(connectors) > 0, "Sink connectors, guessed from names: %s.", phrase.List("%q", connectors)),
		sentenceIf(len(u.Readers) > 0, "Allowed to read by its name or a prefix: %s.", phrase.List("%q", u.Readers)))
}

// groupSentence names the first groups with their lags. It returns "" if there are none.
func groupSentence(groups []Group) string {
	return sentenceIf(len(groups) > 0, "Consumer groups: %s.", phrase.Fold(groups, 5, func(g Group) string {
		position := phrase.Count(int(g.Unread()), "record") + " behind"
		if g.WithoutOffset > 0 {
			position = "up to " + position
		} else if g.NoOffsets {
			position = "no offsets"
		}
		kind := sentenceIf(g.Share, "share group, ")
		members := sentenceIf(g.Members > 0, "%s, ", phrase.Count(g.Members, "member"))
		return fmt.Sprintf("%q (%s%s%s)", g.Name, kind, members, position)
	}))
}
