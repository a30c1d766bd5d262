package merge

import (
	"errors"
	"maps"
	"slices"
	"strconv"
	"time"

	"ballast/apply/journal"
	"ballast/plans"
	"ballast/state"
)

// change is an open key, with what git says about it.
type change struct {
	journal.OpenKey
	was, target value
	fresh       bool           // this run has opened it
	doubtful    []journal.Sent // see doubtfulOf

	verdict    verdict
	conflict   string  // how the cluster differs from what is expected; "" if it does not
	inDoubt    bool    // the conflict is about a doubtful request
	isImplied  bool    // the ACL is live, and stays only because the head implies it
	partitions []int32 // of a replication factor: those to change
}

// open returns the open keys, sorted: those that differ since the cursor, and those that earlier
// runs have left. It also returns the keys of the journal that git does not confirm.
func (m *Merge) open() (changes []*change, unconfirmed []plans.Key, err error) {
	head, err := m.declarationsAt(m.Head)
	if err != nil {
		return nil, nil, err
	}
	base, err := m.declarationsAt(m.Cursor.Commit)
	if err != nil {
		return nil, nil, err
	}
	all := map[plans.Key]*change{}
	for _, key := range diff(base, head) {
		all[key] = m.opened(key, base.value(key), head.value(key))
	}
	for _, earlier := range m.Cursor.Open {
		if c := all[earlier.Key]; c != nil {
			c.keepExpectation(earlier)
			continue
		}
		old, err := m.declarationsAt(earlier.Since)
		switch {
		case err != nil && !errors.Is(err, ErrUnusableCommit):
			return nil, nil, err
		case err != nil || !differs(earlier.Key, old, head):
			unconfirmed = append(unconfirmed, earlier.Key)
		default:
			all[earlier.Key] = &change{
				OpenKey:  carriedOver(earlier),
				was:      old.value(earlier.Key),
				target:   head.value(earlier.Key),
				doubtful: doubtfulOf(earlier, m.Now),
			}
		}
	}
	return slices.SortedFunc(maps.Values(all), func(a, b *change) int { return a.Compare(b.Key) }), unconfirmed, nil
}

// declarationsAt returns the keys of a commit.
func (m *Merge) declarationsAt(commit string) (*declarations, error) {
	if m.declared[commit] != nil {
		return m.declared[commit], nil
	}
	d, err := m.ConfigurationAt(commit)
	if err != nil {
		return nil, err
	}
	if m.declared == nil {
		m.declared = map[string]*declarations{}
	}
	m.declared[commit] = declare(d, m.Live)
	return m.declared[commit], nil
}

// opened returns a key that differs since the cursor. It expects the old value. Without one,
// the judge takes the live value.
func (m *Merge) opened(key plans.Key, was, target value) *change {
	c := &change{OpenKey: journal.OpenKey{Key: key, Since: m.Cursor.Commit, Opened: m.Now.UTC()}, was: was, target: target, fresh: true}
	switch {
	case !c.canConflict():
	case was.isDeclared():
		c.Expected = []string{was.text}
	case key.Field == plans.FieldACL:
		c.Expected = []string{plans.Absent}
	}
	if t := m.Live.Topic(topicOf(key)); t != nil && key.Field == plans.FieldExists && target.text == plans.Absent {
		c.TopicID = t.ID
	}
	return c
}

// keepExpectation continues a key that was still open when another merge changed it.
func (c *change) keepExpectation(earlier journal.OpenKey) {
	c.Opened = earlier.Opened
	if len(earlier.Closed) > 0 { // these partitions are open again, and expect the cursor's value
		c.Expected = slices.Concat(earlier.Expected, c.Expected)
	} else {
		c.Expected = earlier.Expected
	}
}

// carriedOver returns a key without what was about the last run's plan.
func carriedOver(k journal.OpenKey) journal.OpenKey {
	k.Reason, k.Started, k.Partial, k.Awaits, k.Copies = "", false, false, nil, nil
	k.Copied = max(0, k.Copied) // a journal cannot raise a limit
	return k
}

// repeatWithin is how long a run repeats a request whose outcome is unknown, and whose effect is not
// there. Later, it is as likely that the request has succeeded and somebody has taken it back.
const repeatWithin = 2 * time.Minute

// doubtfulOf returns the requests for a key that are too old to be repeated.
func doubtfulOf(k journal.OpenKey, now time.Time) []journal.Sent {
	return slices.DeleteFunc(slices.Clone(k.Sent), func(s journal.Sent) bool { return now.Sub(s.At) <= repeatWithin })
}

// canConflict reports whether the key has a live value. Rules, drains and the balance have none.
func (c *change) canConflict() bool {
	return slices.Contains([]plans.Field{
		plans.FieldExists, plans.FieldPartitions, plans.FieldReplicationFactor, plans.FieldConfig, plans.FieldACL,
	}, c.Field)
}

// expects reports whether the key can overwrite a live value.
func (c *change) expects(live string) bool {
	return slices.ContainsFunc(c.Expected, func(expected string) bool { return same(c.Key, expected, live) })
}

// acl returns the ACL of a key of one.
func (c *change) acl() state.ACL {
	if c.target.acl != nil {
		return *c.target.acl
	}
	return *c.was.acl
}

// factorOf returns the replication factor that a partition has once its move has ended.
func factorOf(p *state.Partition) string { return strconv.Itoa(len(p.Target())) }
