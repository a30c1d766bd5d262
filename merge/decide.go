package merge

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"ballast/apply/journal"
	"ballast/config"
	"ballast/plans"
	"ballast/state"
)

// ErrUnusableCommit is a commit that is not an ancestor of the head, or whose configuration has errors.
var ErrUnusableCommit = errors.New("the commit cannot be used")

// Merge is the input of one run of `apply -changed`.
type Merge struct {
	Head   string          // the commit to apply
	Cursor journal.Cursor  // as the last run has left it
	Live   *state.Snapshot // with the ACLs, and without a min ISR that ballast holds
	Now    time.Time
	// ConfigurationAt returns what a commit declares, or an error that can wrap ErrUnusableCommit.
	ConfigurationAt func(commit string) (*config.Desired, error)
	// AsRead is the head without anything that a Recall has added. nil means that it has no errors.
	AsRead *config.Desired

	declared map[string]*declarations // by commit
}

// Decision is what a run does with the open keys.
type Decision struct {
	// Plan changes only open keys. It is errored if the configuration has errors that belong
	// to no key. Nothing else is decided then.
	Plan *plans.Plan
	// Cursor must be saved before the first write.
	Cursor journal.Cursor
	Notes
	// Throttle is a new rate in bytes per second, or nil. It also holds for moves in flight.
	Throttle *int64
}

// Decide opens the keys that differ since the cursor, judges all open keys, and plans those
// that can be written. Its errors are those of ConfigurationAt.
func (m *Merge) Decide(makePlan Planner) (*Decision, error) {
	changes, unconfirmed, err := m.open()
	if err != nil {
		return nil, err
	}
	head := m.declared[m.Head]
	judge(changes, head, m.Live)
	holdUnreadable(changes, head.Desired, cmp.Or(m.AsRead, head.Desired), m.Live)
	var p *plans.Plan
	for holdACLs(changes) || p == nil {
		a := &admission{makePlan: makePlan, desired: desiredFor(changes, head.Desired), live: m.Live}
		if p = a.admitAll(unitsOf(changes, head, m.Live)); p.Errored {
			return &Decision{Plan: p}, nil
		}
	}
	d := &Decision{Plan: p, Cursor: journal.Cursor{Commit: m.Head}}
	for _, key := range unconfirmed {
		d.Unconfirmed = append(d.Unconfirmed, Note{Key: key, Reason: "the journal has it as open, but git shows no change of it"})
	}
	w := workOf(p)
	for _, c := range changes {
		if c.verdict == writes {
			c.start(w)
			d.Cursor.Plan = p.Digest
		}
		if c.verdict == writes && c.Key == plans.ThrottleKey {
			d.Throttle = &head.Apply.BytesPerSecond
		}
		d.add(c, m.Live)
	}
	return d, nil
}

func (d *Decision) add(c *change, live *state.Snapshot) {
	own := c.fresh || c.Started
	if c.conflict != "" {
		d.Conflicts = append(d.Conflicts, Note{Key: c.Key, Reason: c.conflict, Own: own || c.inDoubt})
	}
	if c.Reason != "" {
		note := Note{Key: shownKey(c.Key, live), Reason: c.Reason, Own: own}
		if last := len(d.Waiting) - 1; last >= 0 && d.Waiting[last].Key == note.Key {
			d.Waiting[last].Own = d.Waiting[last].Own || own
		} else {
			d.Waiting = append(d.Waiting, note)
		}
	}
	if c.verdict != closes {
		d.Cursor.Open = append(d.Cursor.Open, c.OpenKey)
	}
}

// shownKey returns one key for all values of a topic that does not exist yet.
func shownKey(key plans.Key, live *state.Snapshot) plans.Key {
	if topic := topicOf(key); topic != "" && live.Topic(topic) == nil {
		return plans.TopicKey(topic, plans.FieldExists, "")
	}
	return key
}

// Done returns a cursor once its plan is applied.
func Done(c journal.Cursor) journal.Cursor {
	after := journal.Cursor{Commit: c.Commit}
	for _, key := range c.Open {
		if !key.Started || key.Partial {
			reason := key.Reason
			key = carriedOver(key)
			key.Reason = reason
			after.Open = append(after.Open, key)
		}
	}
	return after
}

// Stopped returns a cursor whose run has ended early. -resume can still close its keys.
func Stopped(c journal.Cursor, reason string) journal.Cursor {
	c.Open = slices.Clone(c.Open)
	for i := range c.Open {
		if key := &c.Open[i]; key.Started && !key.Partial {
			key.Reason = reason
		}
	}
	return c
}

// Cancelled returns a cursor without the keys that its last run has started, and those keys.
func Cancelled(c journal.Cursor) (journal.Cursor, []plans.Key) {
	after := journal.Cursor{Commit: c.Commit}
	var closed []plans.Key
	for _, key := range c.Open {
		if key.Started {
			closed = append(closed, key.Key)
		} else {
			after.Open = append(after.Open, key)
		}
	}
	return after, closed
}

// Pending returns the open keys that the next run would still work on or wait for, given the
// present configuration. The others are applied, or were changed by hand.
func Pending(open []journal.OpenKey, d *config.Desired, live *state.Snapshot, now time.Time) (pending []journal.OpenKey) {
	if len(open) == 0 {
		return nil
	}
	head := declare(d, live)
	acls := map[plans.Key]state.ACL{}
	for _, acl := range live.ACLs() {
		acls[plans.ACLKey(acl)] = acl
	}
	var changes []*change
	for _, key := range open {
		c := &change{OpenKey: key, target: head.value(key.Key), doubtful: doubtfulOf(key, now)}
		if acl, exists := acls[key.Key]; exists {
			c.was.acl = &acl
		} else if key.Field == plans.FieldACL && !c.target.isDeclared() && live.Access != nil && live.Access.Unreadable == "" {
			continue // it is revoked
		} else if key.Field == plans.FieldDrain {
			c.was.text = on
		}
		changes = append(changes, c)
	}
	judge(changes, head, live)
	for _, c := range changes {
		if c.verdict != closes && shownKey(c.Key, live) == c.Key {
			pending = append(pending, c.OpenKey)
		}
	}
	return pending
}

// Balances reports whether a run from base to head can balance the cluster. Only then does it
// need to measure traffic.
func Balances(base, head *config.Desired, open []journal.OpenKey) bool {
	balanceOf := func(d *config.Desired) *declarations {
		only := &declarations{Desired: d, values: map[plans.Key]value{}}
		only.addBalance()
		return only
	}
	isOpen := slices.ContainsFunc(open, func(k journal.OpenKey) bool { return k.Key == plans.BalanceKey })
	return isOpen || differs(plans.BalanceKey, balanceOf(base), balanceOf(head))
}
