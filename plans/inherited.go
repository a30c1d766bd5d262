package plans

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/state"
)

// A default of the cluster is a change of each topic that inherits it, declared or not.

// InheritedLoss is the records that some topics lose because a default changes.
type InheritedLoss struct {
	Topics []string   `json:"topics"` // sorted
	Loss   RecordLoss `json:"loss"`
}

// HiddenTopics stands, in a list of topics, for those that ballast has no right to see.
const HiddenTopics = "(hidden topics)"

// String returns the loss as the object of a sentence: `records older than 1 day in topic "orders"`.
func (l InheritedLoss) String() string {
	return l.Loss.String() + " in " + phrase.NounAndList("topic", "%q", l.Topics)
}

// LossWords returns the records that an edit deletes, as the object of a sentence, or "".
func (v *ValueEdit) LossWords() string {
	return strings.Join(lists.Map(v.Losses, InheritedLoss.String), ", and ")
}

// LosesData reports whether the change deletes records.
func (c *ValueChange) LosesData() bool {
	return slices.ContainsFunc(c.Values, func(v ValueEdit) bool { return len(v.Losses) > 0 })
}

// ValueChangesWithoutConsent is Unconfirmed for plain values.
func ValueChangesWithoutConsent(p *Plan) []ValueChange {
	return lists.Filter(p.Values, func(c ValueChange) bool { return c.LosesData() && !c.AllowDataLoss })
}

// InheritedAs returns the edit of the default for a topic config, or nil.
func (c *ValueChange) InheritedAs(topicKey string) *ValueEdit {
	for i := range c.Values {
		if topic := c.Kind().Key(c.Values[i].Name).Topic; topic == topicKey && topic != "" {
			return &c.Values[i]
		}
	}
	return nil
}

// FindInheritingTopics sets the Topics and Losses of the change's edits. The changes of topics, sorted by name, are made
// first. A topic that they create or delete has no records to lose.
func (c *ValueChange) FindInheritingTopics(s *state.Snapshot, first []Change) {
	for i := range c.Values {
		c.Values[i].Topics, c.Values[i].Losses = nil, nil
	}
	if !c.Kind().IsInherited() {
		return
	}
	inheritance := state.NewInheritance(s)
	for _, t := range withHiddenTopics(s) {
		var own Change
		if i, found := slices.BinarySearchFunc(first, t.Name, func(c Change, name string) int { return strings.Compare(c.Topic, name) }); found {
			own = first[i]
		}
		if own.Action != Create && own.Action != Delete {
			c.addInheritingTopic(t, &own, inheritance)
		}
	}
}

// withHiddenTopics returns the topics of a snapshot, and those that it cannot show, sorted by name. These
// have no configs.
func withHiddenTopics(s *state.Snapshot) (topics []*state.Topic) {
	for _, u := range s.Unread {
		if u.What == state.PartTopicList {
			topics = append(topics, &state.Topic{Name: HiddenTopics})
		} else if u.What == state.PartTopic && s.Topic(u.Name) == nil {
			topics = append(topics, &state.Topic{Name: u.Name})
		}
	}
	for i := range s.Topics {
		topics = append(topics, &s.Topics[i])
	}
	slices.SortFunc(topics, func(a, b *state.Topic) int { return strings.Compare(a.Name, b.Name) })
	return topics
}

// addInheritingTopic adds a topic to the edits that it inherits after its own change. If its configs are unknown, it
// inherits all. The value below a default is unknown, since the default hides it.
func (c *ValueChange) addInheritingTopic(t *state.Topic, own *Change, inheritance *state.Inheritance) {
	inherited := func(key string) *ValueEdit {
		isOverridden := t.Config[key].Source == state.SourceTopic
		if k := own.Changed(key); k != nil {
			isOverridden = k.AfterSource == state.SourceTopic
		}
		if isOverridden {
			return nil
		}
		return c.InheritedAs(key)
	}
	unchanged := NewConfigTransition(t, own.Config, inheritance).After
	transition := ConfigTransition{topic: t}
	transition.Before = func(key string) (string, bool) {
		if v := inherited(key); v != nil && v.Before != nil {
			return *v.Before, true
		} else if v != nil && t.Config == nil {
			value, known := inheritance.Inherited(key)
			return value.Value, known
		}
		return unchanged(key)
	}
	transition.After = func(key string) (string, bool) {
		if v := inherited(key); v != nil {
			return *cmp.Or(v.After, new("")), v.After != nil
		}
		return unchanged(key)
	}
	for i := range c.Values {
		key := c.Kind().Key(c.Values[i].Name).Topic
		if v := inherited(key); v != nil {
			v.Topics = append(v.Topics, t.Name)
			v.addLoss(t.Name, transition.Loss(key))
		}
	}
}

func (v *ValueEdit) addLoss(topic string, loss RecordLoss) {
	if len(loss) == 0 {
		return
	}
	i := slices.IndexFunc(v.Losses, func(l InheritedLoss) bool { return reflect.DeepEqual(l.Loss, loss) })
	if i < 0 {
		i, v.Losses = len(v.Losses), append(v.Losses, InheritedLoss{Loss: loss})
	}
	v.Losses[i].Topics = append(v.Losses[i].Topics, topic)
}

// UnconsentedLosses returns a sentence for each loss that the change would cause now, unless it shows that
// very loss and has consent to it. live must be a whole snapshot with the change's values. first is as for
// FindHeirs.
func (c *ValueChange) UnconsentedLosses(live *state.Snapshot, first []Change) (sentences []string) {
	values, _ := live.ValuesOf(c.Entity)
	now := ValueChange{Entity: c.Entity, Values: c.Pending(values)}
	shown := slices.Clone(now.Values)
	now.FindInheritingTopics(live, first)
	for i, v := range now.Values {
		for _, lost := range v.Losses {
			lost.Topics = lists.Filter(lost.Topics, func(topic string) bool { return !c.AllowDataLoss || !shown[i].showsLoss(topic, lost.Loss) })
			if len(lost.Topics) > 0 {
				sentences = append(sentences, fmt.Sprintf("%s of %s deletes %s", v.Name, c.Entity.Words(), lost))
			}
		}
	}
	return sentences
}

func (v *ValueEdit) showsLoss(topic string, loss RecordLoss) bool {
	return slices.ContainsFunc(v.Losses, func(shown InheritedLoss) bool {
		_, isListed := slices.BinarySearch(shown.Topics, topic)
		return isListed && shown.Loss.Covers(loss)
	})
}
