package merge

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize/english"

	"ballast/apply/journal"
	"ballast/config"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// This file compares each change with the live cluster. A change is written only if the cluster still has
// a value that it expects, usually the old declared one. Any other value means that somebody has changed
// the cluster by hand. That is a conflict, and the merge leaves it alone.

// verdict is what a run does with a change.
type verdict int

const (
	done      verdict = iota + 1 // The cluster agrees with git.
	conflicts                    // The change is never written. Its field conflict says why.
	waits                        // The change stays pending, and has a Reason.
	writes                       // The change goes into the plan.
)

// isDue reports whether this run or a later one will write the change.
func (c *change) isDue() bool { return c.verdict == waits || c.verdict == writes }

// judge sets the verdict of each change. It judges the existence of topics first, because a topic that is
// created gets all of its declared values without further checks.
func judge(changes []*change, head *declarations, live *state.Snapshot) {
	created := map[plans.Address]bool{}
	for _, c := range changes {
		if c.Field == plans.FieldExists {
			c.judge(head, live)
			created[c.Address] = c.verdict == writes && c.target.text == plans.Present
		}
	}
	for _, c := range changes {
		switch {
		case c.Field == plans.FieldExists:
		case created[c.Address] && c.target.isDeclared() && c.Field != plans.FieldConsent:
			c.verdict = writes
			c.expectIfNew(plans.Absent)
		default:
			c.judge(head, live)
		}
	}
}

// judge sets the verdict of one change. The verdict is done unless one of the cases below finds a difference.
func (c *change) judge(head *declarations, live *state.Snapshot) {
	c.verdict = done
	switch {
	case c.Field == plans.FieldACL:
		c.judgeACL(head, live.Access)
	case isKnownValue(c.Key):
		c.judgeValue(live)
	case c.Field == plans.FieldAbsent:
		c.judgeAbsentPrincipal(live)
	case c.stopsDrain(), c.endsDemotion():
		c.verdict = writes
	// A value that is no longer declared stays as it is in the cluster. Consent has nothing to write.
	case !c.target.isDeclared(), c.Field == plans.FieldConsent:
	case topicOf(c.Key) == "":
		c.verdict = writes
	default:
		c.judgeTopic(head, live)
	}
}

// stopsDrain reports whether the change removes drain = true from a broker.
func (c *change) stopsDrain() bool {
	return c.Field == plans.FieldDrain && c.Item == "" && c.before.text == on && !c.target.isDeclared()
}

// endsDemotion reports whether the change removes leaders = false from a broker.
func (c *change) endsDemotion() bool {
	return c.Field == plans.FieldLeaders && c.Address.IsBroker() && c.before.text == off && !c.target.isDeclared()
}

func (c *change) judgeTopic(head *declarations, live *state.Snapshot) {
	name := topicOf(c.Key)
	t := live.Topic(name)
	isHidden := func(u state.Unread) bool { return u.What == state.PartTopic && u.Name == name }
	switch {
	case t == nil && slices.ContainsFunc(live.Unread, isHidden):
		c.wait("ballast has no permission to describe the topic")
	case c.Field == plans.FieldExists:
		c.judgeExistence(t)
	case t == nil && c.CanConflict() && c.target.text != plans.Absent:
		c.refuse("the topic does not exist")
	case t == nil:
	case c.Field == plans.FieldPartitions:
		c.compare(strconv.Itoa(len(t.Partitions)), c.target.text)
	case c.Field == plans.FieldReplicationFactor && live.NotOffered.Replicas:
		c.wait("the cluster does not show the replication factor")
	case c.Field == plans.FieldReplicationFactor:
		c.judgeFactor(t, head.Topic(name))
	case c.Field == plans.FieldConfig && t.Config == nil:
		c.wait("the configs of the topic cannot be read")
	case c.Field == plans.FieldConfig:
		c.compare(liveConfig(t, c.Item), c.target.text)
	default: // Placement rules have no live value to compare with.
		c.verdict = writes
	}
}

// liveConfig returns a topic's override of a config in the form of value.text.
func liveConfig(t *state.Topic, name string) string {
	if v := t.Config[name]; v.Source == state.SourceTopic {
		return strconv.Quote(v.Value)
	}
	return plans.Absent
}

func (c *change) judgeExistence(t *state.Topic) {
	switch {
	case t == nil:
		c.compare(plans.Absent, c.target.text)
	case c.target.text == plans.Absent && c.TopicID != "" && t.ID != "" && c.TopicID != t.ID:
		c.refuse("the topic was deleted and created again since the merge")
	default:
		c.compare(plans.Present, c.target.text)
	}
}

// compare judges a change whose key has a single live value. The change is done if the cluster already has
// the target, and is written if the cluster has an expected value. Otherwise it conflicts.
func (c *change) compare(live, target string) {
	c.expectIfNew(live)
	switch {
	case sameValue(c.Key, live, target):
	case !c.IsPending():
		c.refuse(fmt.Sprintf("it is %s, declared %s", formatValue(c.Key, live), formatValue(c.Key, target)))
	case !c.expects(live):
		c.refuse(fmt.Sprintf("it is %s, not %s as expected", formatValue(c.Key, live), c.expectedWords()))
	case len(c.expiredRequests) > 0:
		c.markPossiblyReverted("it is " + formatValue(c.Key, live))
	default:
		c.verdict = writes
	}
}

// markPossiblyReverted makes a change conflict because the cluster has the old value, although an earlier run
// has sent the new one. See repeatWithin. The argument live describes the value in the cluster.
func (c *change) markPossiblyReverted(live string) {
	c.refuse(live + ", although a run that ended early has sent the new value. Somebody may have reverted it")
}

// expectIfNew makes a change expect the current live values, if it expects no value yet. That is the
// case for a key that was not declared before.
func (c *change) expectIfNew(live ...string) {
	if len(c.Expected) == 0 && c.CanConflict() {
		c.Expected = slices.Compact(slices.Sorted(slices.Values(live)))
	}
}

func (c *change) expectedWords() string {
	words := make([]string, len(c.Expected))
	for i, expected := range c.Expected {
		words[i] = formatValue(c.Key, expected)
	}
	return strings.Join(words, " or ")
}

// judgeFactor judges a change of the replication factor for each partition separately. Partitions that are
// done or that conflict go into c.Closed, and the others into c.partitions. The argument block is the topic's
// declaration, or nil if it has none.
func (c *change) judgeFactor(t *state.Topic, block *config.Topic) {
	var factors []string
	for i := range t.Partitions {
		factors = append(factors, factorOf(&t.Partitions[i]))
	}
	c.expectIfNew(factors...)
	closed := slices.Sorted(slices.Values(c.Closed))
	var differing, conflicting, possiblyReverted []int32
	c.Closed = nil
	for i, factor := range factors {
		p := &t.Partitions[i]
		_, wasClosed := slices.BinarySearch(closed, p.ID)
		isPinned := block != nil && block.Replicas.Pin[p.ID] != nil // A pin decides the number of replicas by itself.
		isDone := isPinned || (factor == c.target.text && (wasClosed || !p.InFlight()))
		move := journal.MoveRequest(plans.Reassign, t.Name, p.ID)
		switch {
		case isDone:
		case wasClosed, factor != c.target.text && !c.IsPending():
			differing = append(differing, p.ID)
		case factor != c.target.text && !c.expects(factor):
			conflicting = append(conflicting, p.ID)
		case factor != c.target.text && slices.ContainsFunc(c.expiredRequests, func(s journal.Sent) bool { return s.Request == move }):
			possiblyReverted = append(possiblyReverted, p.ID)
		default:
			c.partitions = append(c.partitions, p.ID)
			continue
		}
		c.Closed = append(c.Closed, p.ID)
	}
	if len(differing) > 0 {
		c.refuse(describeFactors(t, differing) + ", declared " + c.target.text)
	}
	if len(possiblyReverted) > 0 {
		c.markPossiblyReverted(describeFactors(t, possiblyReverted))
	}
	if len(conflicting) > 0 {
		c.refuse(fmt.Sprintf("%s, not %s as expected", describeFactors(t, slices.Concat(conflicting, possiblyReverted)), c.expectedWords()))
	}
	if len(c.partitions) > 0 {
		c.verdict = writes
	}
}

// describeFactors says how many replicas the given partitions have, such as "partitions 0, 2 have 4 replicas
// and partition 1 has 2 replicas".
func describeFactors(t *state.Topic, partitions []int32) string {
	factor := func(id int32) int { return len(t.Partitions[id].Target()) }
	return strings.Join(lists.Map(lists.GroupBy(partitions, factor), func(ids []int32) string {
		verb := english.PluralWord(len(ids), "has", "have")
		return fmt.Sprintf("%s %s %s", phrase.NounAndList("partition", "%d", ids), verb, phrase.Count(factor(ids[0]), "replica"))
	}), " and ")
}

func (c *change) judgeACL(head *declarations, access *state.Access) {
	if access == nil || access.Unreadable != "" {
		c.wait("the ACLs cannot be read")
		return
	}
	live := plans.Absent
	if _, found := slices.BinarySearchFunc(access.ACLs, c.acl(), state.ACL.Compare); found {
		live = plans.Present
	}
	switch {
	case c.target.isDeclared():
		c.compare(live, plans.Present)
	case live == plans.Absent && c.expects(plans.Present) && len(c.implied(access)) > 0:
		c.verdict = writes // The ACL is gone, but the ACLs that it implied still have to be revoked.
	case !head.implies(c.acl()):
		c.compare(live, plans.Absent)
	default:
		c.isImplied = live == plans.Present
	}
}

// implied returns the live ACLs that the change's ACL implies. A revocation removes them too, unless the
// configuration still declares or implies them.
func (c *change) implied(access *state.Access) (implied []state.ACL) {
	if access == nil {
		return nil
	}
	acl := c.acl()
	for _, other := range access.ACLs {
		if config.Implies(acl, other) {
			implied = append(implied, other)
		}
	}
	return implied
}

// implies reports whether the configuration declares or implies an ACL.
func (d *declarations) implies(acl state.ACL) bool {
	return slices.ContainsFunc(d.Principals, func(p config.Principal) bool {
		return p.Name == acl.Principal && slices.ContainsFunc(p.ACLs, func(a state.ACL) bool { return a == acl || config.Implies(a, acl) })
	})
}

func (c *change) refuse(conflict string) {
	c.verdict = conflicts
	c.conflict = conflict
}

func (c *change) wait(reason string) {
	c.verdict = waits
	c.Reason = reason
}

// formatValue formats the value of a key for messages.
func formatValue(key plans.Key, value string) string {
	if bytes, err := strconv.ParseInt(value, 10, 64); err == nil && key.Field == plans.FieldConsent {
		return phrase.Bytes(bytes)
	}
	if isKnownValue(key) {
		return plans.ValueWords(entityOf(key), key.Item, valueOrNil(value))
	}
	if key.Field != plans.FieldConfig {
		return value
	}
	if text, isSet := unquote(value); isSet {
		return plans.ConfigWords(key.Item, text)
	}
	return "unset"
}
