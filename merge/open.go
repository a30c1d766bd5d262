package merge

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"time"

	"ballast/apply/journal"
	"ballast/config"
	"ballast/internal/lists"
	"ballast/internal/wildcard"
	"ballast/plans"
	"ballast/state"
)

// change is an open key, with what git says about it.
type change struct {
	journal.PendingChange
	was, target value
	fresh       bool           // this run has opened it
	since       *Version       // the version that declares the old value; nil if that is unknown
	doubtful    []journal.Sent // see doubtfulOf

	verdict    verdict
	conflict   string  // how the cluster differs from what is expected; "" if it does not
	isImplied  bool    // the ACL is live, and stays only because the head implies it
	partitions []int32 // set for a replication factor: the partitions to change
}

// open returns the open keys, sorted: those that differ from the base, and those that earlier
// runs have left. It also returns the keys of the journal that git does not confirm.
func (m *Merge) open(base, head *declarations) (changes []*change, unconfirmed []plans.Key, err error) {
	all := map[plans.Key]*change{}
	for _, c := range m.opened(base, head) {
		all[c.Key] = c
	}
	var earlier []journal.PendingChange
	for _, key := range m.Cursor.Pending {
		if c := all[key.Key]; c != nil {
			c.keepExpectation(key)
		} else {
			earlier = append(earlier, key)
		}
	}
	for _, keys := range lists.GroupBy(earlier, func(k journal.PendingChange) [2]string { return [2]string{k.Since, k.SinceDir} }) {
		old, err := m.declarationsBefore(keys)
		if err != nil {
			return nil, nil, err
		}
		for _, key := range keys {
			if old == nil || !differs(key.Key, old, head) {
				unconfirmed = append(unconfirmed, key.Key)
				continue
			}
			c := newChange(carriedOver(key), old, head)
			c.doubtful = doubtfulOf(key, m.Now)
			all[key.Key] = c
		}
	}
	return slices.SortedFunc(maps.Values(all), func(a, b *change) int { return a.Compare(b.Key) }), unconfirmed, nil
}

// declarationsBefore returns what the commit of some open keys declares for them, or nil if it cannot be
// used. It reads only the top folder and those of their teams, and no other topics. So each pending
// change adds little to the cost of a run.
func (m *Merge) declarationsBefore(keys []journal.PendingChange) (*declarations, error) {
	names := lists.SortedUnique(lists.Map(keys, func(k journal.PendingChange) string { return nameOf(k.Key) }))
	isNamed := lists.Set(names)
	v, err := m.Read.usable(keys[0].Since, cmp.Or(keys[0].SinceDir, m.Cursor.Dir), config.Part{
		Team: func(t *config.Team) bool {
			return slices.ContainsFunc(names, func(name string) bool { return wildcard.MatchAny(t.Topics, name) })
		},
		Topic: func(name string) bool { return isNamed[name] },
	})
	if v == nil {
		return nil, err
	}
	return declare(Versions{v}), nil
}

// newChange returns a key with its old value and its target.
func newChange(key journal.PendingChange, old, head *declarations) *change {
	c := &change{PendingChange: key, was: old.value(key.Key), target: head.value(key.Key)}
	c.since = old.source(key.Key, c.target)
	if v := cmp.Or(c.since, old.versions.latest()); v != nil {
		c.Since, c.SinceDir = v.Commit, v.Dir
	}
	return c
}

// opened returns the keys that differ from the base, sorted. Each expects its old value. Without one,
// the judge takes the live value.
func (m *Merge) opened(base, head *declarations) []*change {
	return lists.Map(diff(base, head, m.Live), func(key plans.Key) *change {
		c := newChange(journal.PendingChange{Key: key, Opened: m.Now.UTC()}, base, head)
		c.fresh = true
		switch {
		case !canConflict(key):
		case c.was.isDeclared():
			c.Expected = []string{c.was.text}
		case key.Field == plans.FieldACL:
			c.Expected = []string{plans.Absent}
		}
		if t := m.Live.Topic(topicOf(key)); t != nil && key.Field == plans.FieldExists && c.target.text == plans.Absent {
			c.TopicID = t.ID
		}
		return c
	})
}

// keepExpectation continues a key that was still open when another merge changed it.
func (c *change) keepExpectation(earlier journal.PendingChange) {
	c.Opened = earlier.Opened
	c.Copying = isCopying(earlier) && c.was.text == c.target.text
	if len(earlier.Closed) > 0 { // these partitions are open again, and expect the cursor's value
		c.Expected = slices.Concat(earlier.Expected, c.Expected)
	} else {
		c.Expected = earlier.Expected
	}
}

// carriedOver returns a key without what was about the last run's plan.
func carriedOver(k journal.PendingChange) journal.PendingChange {
	k.Copying = isCopying(k)
	k.Reason, k.Started, k.Partial, k.Awaits, k.Copies = "", false, false, nil, nil
	k.Copied = max(0, k.Copied) // a journal cannot raise a limit
	return k
}

// isCopying returns Copying. Versions that recorded no SinceDir did not record that either.
func isCopying(k journal.PendingChange) bool {
	return k.Copying || (k.SinceDir == "" && k.Started && canMove(k.Key))
}

// repeatWithin is how long a run repeats a request whose outcome is unknown, and whose effect is not
// there. Later, it is as likely that the request has succeeded and somebody has taken it back.
const repeatWithin = 2 * time.Minute

// doubtfulOf returns the requests for a key that are too old to be repeated.
func doubtfulOf(k journal.PendingChange, now time.Time) []journal.Sent {
	return slices.DeleteFunc(slices.Clone(k.Sent), func(s journal.Sent) bool { return now.Sub(s.At) <= repeatWithin })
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
