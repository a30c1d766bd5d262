package offsets

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/state"
)

// None is the old offset of a partition in which the group has none, and the new offset of a deletion.
const None = state.NoOffset

// Plan says what a reset changes.
type Plan struct {
	Request
	// Before is the group as it was read.
	Before *state.GroupReading
	// Similar is a listed group with a similar name, if the group does not exist.
	Similar string
	// IsStreams means that the group belongs to a Kafka Streams application.
	IsStreams bool
	// MayHideTopics means that Before can lack the offsets of topics that the user may not describe.
	MayHideTopics bool
	Changes       []Change
	// Gaps says whether a partition has offsets without records, so that its counts are upper limits. A partition has
	// no entry if that is unknown.
	Gaps map[state.TopicPartition]bool
}

// Change is the reset of one partition. Old and New can be equal.
type Change struct {
	state.TopicPartition
	Old, New int64
	Log      state.Positions
	// LogErr says why Log and Standing are unknown. Only a deletion goes on without them.
	LogErr error
	// Standing is where the group stands before the change. It is zero for a group that does not exist yet.
	Standing state.Standing
	// Listing is nil unless the change is part of a small skip.
	Listing *Listing
	// BeginsAt is the time of the log's first record if that is later than the requested Time, and otherwise zero.
	BeginsAt time.Time
	// MayBeEarly means that New is the start of the log, because Kafka cannot look up the requested Time.
	MayBeEarly bool

	topicID string
}

// Skipped returns how many offsets the change skips. It is negative if they are read again. Deleted records do not
// count. Without an old offset, it is an upper limit.
func (c Change) Skipped() int64 {
	if c.New == None || c.Old == c.New || (c.Old == None && c.Standing.WithoutOffset == 0) {
		return 0
	}
	return c.New - (c.Log.Latest - c.Standing.Unread())
}

// HasWrites reports whether the plan changes anything.
func (p *Plan) HasWrites() bool { return p.DeletesGroup() || len(p.Changed()) > 0 }

// Changed returns the changes that need a write.
func (p *Plan) Changed() []Change {
	return lists.Filter(p.Changes, func(c Change) bool { return c.Old != c.New })
}

// NewOffsets returns the offsets to commit.
func (p *Plan) NewOffsets() map[state.TopicPartition]int64 {
	wanted := map[state.TopicPartition]int64{}
	for _, c := range p.Changed() {
		if c.New != None {
			wanted[c.TopicPartition] = c.New
		}
	}
	return wanted
}

// Make plans a reset of the only group of a reading. For a Time, found has the first records from that time on. Make
// fails if any of the partitions cannot be reset.
func Make(
	r Request, reading *state.GroupsReading, partitions []state.TopicPartition, found state.FirstRecords,
) (*Plan, error) {
	s, g := reading.Cluster, &reading.Groups[0]
	p := &Plan{Request: r, Before: g, IsStreams: isStreams(s, g), MayHideTopics: s.IsUnread(state.PartTopicList)}
	if g.IsMissing {
		p.Similar = phrase.Nearest(r.Group, reading.Names)
	}
	hasOffsets := map[string]bool{}
	for _, t := range s.Topics {
		hasOffsets[t.Name] = t.HasOffsetOf(r.Group)
	}
	var problems []string
	for _, tp := range partitions {
		if c, err := p.change(s, tp, found, hasOffsets[tp.Topic]); err != nil {
			problems = append(problems, fmt.Sprintf("%s: %v", tp, err))
		} else {
			p.Changes = append(p.Changes, c)
		}
	}
	if len(problems) == 0 {
		return p, nil
	}
	summary := fmt.Sprintf("Cannot reset %s of group %s", phrase.Count(len(problems), "partition"), phrase.Quote(r.Group))
	err := refuse(summary, problems, "Choose other offsets, or other partitions with -topic NAME:P,P.")
	if file, isFile := r.To.(File); isFile && len(p.Changes) > 0 {
		command := FileCommand(r.Group, file.Name, PartitionsOf(p.Changes)...)
		err = diag.WithRemedies(err, diag.Remedy{Purpose: "To reset only the other partitions", Command: command})
	}
	return nil, err
}

// PartitionsOf returns the partition of each change.
func PartitionsOf(changes []Change) []state.TopicPartition {
	return lists.Map(changes, func(c Change) state.TopicPartition { return c.TopicPartition })
}

func refuse(summary string, problems []string, advice string) error {
	return diag.Fail(summary, "%s\nNothing was written. %s", phrase.Lines(problems, 20), advice)
}

// isStreams recognizes an application that uses the classic protocol by the names of its internal topics.
func isStreams(s *state.Snapshot, g *state.GroupReading) bool {
	return g.Type == state.StreamsGroup || slices.ContainsFunc(s.Topics, func(t state.Topic) bool {
		isInternal := strings.HasSuffix(t.Name, "-changelog") || strings.HasSuffix(t.Name, "-repartition")
		return isInternal && strings.HasPrefix(t.Name, g.Name+"-")
	})
}

func (p *Plan) change(
	s *state.Snapshot, tp state.TopicPartition, found state.FirstRecords, topicHasOffsets bool,
) (Change, error) {
	c := Change{TopicPartition: tp, Old: p.Before.OffsetOf(tp), New: None}
	log, err := logOf(s, tp)
	if c.LogErr = err; err != nil {
		if p.Deletes() && (p.DeletesGroup() || !c.IsGone()) {
			return c, nil
		}
		return c, err
	}
	t := s.Topic(tp.Topic)
	c.Log, c.topicID = *log, t.ID
	if isUntouched := p.Deletes() && c.Old == None && !topicHasOffsets; !p.Before.IsMissing && !isUntouched {
		c.Standing = t.Standing(s.Partition(tp), p.Group, c.Old)
	}
	return c.moveTo(p.To, found)
}

// moveTo sets the new offset of a change.
func (c Change) moveTo(target Target, found state.FirstRecords) (Change, error) {
	log := &c.Log
	switch to := target.(type) {
	case Delete:
		return c, nil
	case Earliest:
		c.New = log.Earliest
	case Latest:
		c.New = log.Latest
	case Offset:
		c.New = int64(to)
	case Shift:
		if c.Old == None {
			return c, errors.New("the group has no offset to shift from")
		} else if err := checkRange(log, c.Old); err != nil {
			return c, fmt.Errorf("cannot shift, because the group's %w", err)
		}
		c.New = c.Old + int64(to)
	case Time:
		return c.atTime(to.Time, found)
	case File:
		var isInFile bool
		if c.New, isInFile = to.Offsets[c.TopicPartition]; !isInFile {
			return c, errors.New("the file has no offset for it")
		} else if c.New == c.Old {
			return c, nil
		}
	}
	return c, checkRange(log, c.New)
}

// atTime completes a change to a Time. The record was looked up after the log's end, and can be newer than that end.
func (c Change) atTime(since time.Time, found state.FirstRecords) (Change, error) {
	first, isKnown := found[c.TopicPartition]
	switch {
	case !isKnown:
		return c, errors.New("its leader could not look up that time")
	case first.At.IsZero():
		first.Offset = c.Log.Latest
	case first.Offset == c.Log.Earliest && first.At.After(since):
		c.BeginsAt = first.At
	}
	c.New, c.MayBeEarly = first.Offset, first.MayBeEarly
	return c, nil
}

// goneError means that a partition does not exist.
type goneError struct{ error }

// IsGone reports whether the change's partition does not exist.
func (c Change) IsGone() bool { return errors.As(c.LogErr, new(goneError)) }

func logOf(s *state.Snapshot, tp state.TopicPartition) (*state.Positions, error) {
	switch t, p := s.Topic(tp.Topic), s.Partition(tp); {
	case t == nil:
		return nil, goneError{errors.New("the topic does not exist")}
	case p == nil:
		return nil, goneError{fmt.Errorf("the topic has only the partitions 0 to %d", len(t.Partitions)-1)}
	case p.Leader == state.NoLeader:
		return nil, errors.New("it has no leader")
	case p.Offsets == nil:
		unread, _ := s.FindUnread(state.PartOffsets, fmt.Sprint(p.Leader))
		return nil, fmt.Errorf("cannot read its offsets from broker %d: %s", p.Leader, unread.Reason)
	default:
		return p.Offsets, nil
	}
}

func checkRange(log *state.Positions, offset int64) error {
	if offset < log.Earliest || offset > log.Latest {
		return fmt.Errorf("offset %d is out of the range %d to %d", offset, log.Earliest, log.Latest)
	}
	return nil
}

// CheckCurrent returns an error if the plan does not fit a later reading.
func (p *Plan) CheckCurrent(now *state.GroupsReading) error {
	var problems []string
	for _, c := range p.Changes {
		if err := c.checkCurrent(now); err != nil {
			problems = append(problems, fmt.Sprintf("%s: %v", c.TopicPartition, err))
		}
	}
	if p.DeletesGroup() {
		unplanned := maps.Clone(now.Groups[0].Committed)
		for _, c := range p.Changes {
			delete(unplanned, c.TopicPartition)
		}
		for _, tp := range slices.SortedFunc(maps.Keys(unplanned), state.TopicPartition.Compare) {
			problems = append(problems, tp.String()+": the group has a new offset there")
		}
	}
	if len(problems) > 0 {
		return refuse("The offsets have changed since the plan", problems,
			"Stop any consumer that still commits offsets, and run the command again.")
	}
	return nil
}

func (c Change) checkCurrent(now *state.GroupsReading) error {
	t, offset := now.Cluster.Topic(c.Topic), now.Groups[0].OffsetOf(c.TopicPartition)
	switch {
	case t != nil && t.HasDifferentID(&state.Topic{ID: c.topicID}):
		return errors.New("the topic's id has changed, so it was deleted and created again")
	case offset != c.Old:
		return fmt.Errorf("the offset has changed from %s to %s", Format(c.Old), Format(offset))
	case c.New == None:
		return nil
	}
	log, err := logOf(now.Cluster, c.TopicPartition)
	if err != nil || c.New == c.Old {
		return err
	}
	return checkRange(log, c.New)
}

// Format returns an offset as text.
func Format(offset int64) string {
	if offset == None {
		return "none"
	}
	return fmt.Sprint(offset)
}
