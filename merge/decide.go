package merge

import (
	"cmp"
	"slices"
	"time"

	"ballast/apply/journal"
	"ballast/config"
	"ballast/plans"
	"ballast/state"
)

// Merge is the input of one run of `apply -changed`.
type Merge struct {
	Head   *Version        // the commit to apply, without SharedErrors
	Base   Versions        // what it is compared with; see ReadBase. There is at least one
	Cursor journal.Cursor  // as the last run has left it
	Read   Reader          // reads the commits of its open keys
	Live   *state.Snapshot // with the ACLs, and without a min ISR that ballast holds
	Now    time.Time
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

// Decide opens the keys that differ from the base, judges all open keys, and plans those
// that can be written. Its errors are those of Read.
func (m *Merge) Decide(makePlan Planner) (*Decision, error) {
	base, head := m.declarations()
	changes, unconfirmed, err := m.open(base, head)
	if err != nil {
		return nil, err
	}
	judge(changes, head, m.Live)
	refuseUnknown(changes, m.Live)
	deferUnreadable(changes, head)
	var p *plans.Plan
	for deferACLs(changes) || p == nil {
		a := &admission{makePlan: topicByTopic(makePlan, m.Live), desired: desiredFor(changes, &head.Desired), live: m.Live}
		if p = a.admitAll(unitsOf(changes, head, m.Live)); p.Errored {
			return &Decision{Plan: p}, nil
		}
	}
	d := &Decision{Plan: p, Cursor: m.nextCursor(head)}
	d.addErrors(m.Base[0], m.Head)
	d.addUnknown(base.unknownIn(m.Head))
	for _, key := range unconfirmed {
		d.Unconfirmed = append(d.Unconfirmed, Note{Key: key, Reason: "the journal has it as pending, but git shows no change of it"})
	}
	w := workOf(p)
	for _, c := range changes {
		if c.verdict == writes {
			c.start(w, head)
			d.Cursor.Plan = p.Digest
		}
		if c.verdict == writes && c.Key == plans.ThrottleKey {
			d.Throttle = &head.Apply.BytesPerSecond
		}
		d.add(c, m.Live)
	}
	return d, nil
}

// declarations returns both sides of the diff. The parts that the head cannot read are the same in both.
func (m *Merge) declarations() (base, head *declarations) {
	return declare(m.Base), declare(slices.Compact(slices.Concat(Versions{m.Head}, m.Base)))
}

// maxEarlier limits journal.Cursor.Earlier. A force push seldom drops more merges.
const maxEarlier = 10

// nextCursor returns the cursor at the head, without open keys.
func (m *Merge) nextCursor(head *declarations) journal.Cursor {
	c := withoutKeys(m.Cursor)
	if c.Commit != m.Head.Commit && c.Commit != "" {
		c.Earlier = slices.Concat([]string{c.Commit}, c.Earlier[:min(len(c.Earlier), maxEarlier-1)])
	}
	c.Commit, c.Dir, c.Cluster, c.Behind = m.Head.Commit, m.Head.Dir, head.Cluster.Name, head.behind()
	return c
}

// withoutKeys returns a cursor without open keys, and without their plan.
func withoutKeys(c journal.Cursor) journal.Cursor {
	c.Pending, c.Plan = nil, ""
	return c
}

func (d *Decision) add(c *change, live *state.Snapshot) {
	own := c.fresh || c.Started
	if c.conflict != "" {
		d.Conflicts = append(d.Conflicts, Note{Key: c.Key, Reason: c.conflict, Own: own})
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
		d.Cursor.Pending = append(d.Cursor.Pending, c.PendingChange)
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
	after := withoutKeys(c)
	for _, key := range c.Pending {
		if key.Partial {
			after.Pending = append(after.Pending, atRest(key, key.Reason))
		} else if !key.Started { // the copies of an earlier run can still be in flight
			after.Pending = append(after.Pending, key)
		}
	}
	return after
}

// atRest returns a key that stays open, once no plan has it and none of its copies runs.
func atRest(key journal.PendingChange, reason string) journal.PendingChange {
	key = carriedOver(key)
	key.Reason, key.Copying = reason, false
	return key
}

// Stopped returns a cursor whose run has ended early. -resume can still close its keys.
func Stopped(c journal.Cursor, reason string) journal.Cursor {
	c.Pending = slices.Clone(c.Pending)
	for i := range c.Pending {
		if key := &c.Pending[i]; key.Started && !key.Partial {
			key.Reason = reason
		}
	}
	return c
}

// Cancelled returns a cursor without the keys whose copies `cancel` has stopped, and those keys. The
// next run applies the others.
func Cancelled(c journal.Cursor) (journal.Cursor, []plans.Key) {
	after := withoutKeys(c)
	var closed []plans.Key
	for _, key := range c.Pending {
		if isCopying(key) {
			closed = append(closed, key.Key)
		} else {
			after.Pending = append(after.Pending, atRest(key, cmp.Or(key.Reason, "its run was cancelled")))
		}
	}
	return after, closed
}

// Pending returns the open keys that the next run would still work on or wait for, given the
// present configuration. The others are applied, or were changed by hand.
func Pending(open []journal.PendingChange, d *config.Desired, live *state.Snapshot, now time.Time) (pending []journal.PendingChange) {
	if len(open) == 0 {
		return nil
	}
	latest := NewVersion("", "", &config.Loaded{Desired: d}, nil)
	head := declare(Versions{latest})
	acls := map[plans.Key]state.ACL{}
	for _, acl := range live.ACLs() {
		acls[plans.ACLKey(acl)] = acl
	}
	var changes []*change
	for _, key := range open {
		if !latest.canReadKey(key.Key) {
			pending = append(pending, key)
			continue
		}
		c := &change{PendingChange: key, target: head.value(key.Key), doubtful: doubtfulOf(key, now)}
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
			pending = append(pending, c.PendingChange)
		}
	}
	return pending
}

// Balances reports whether a run from base to head can balance the cluster. Only then does it
// need to measure traffic.
func Balances(base Versions, head *Version, open []journal.PendingChange) bool {
	isOpen := slices.ContainsFunc(open, func(k journal.PendingChange) bool { return k.Key == plans.BalanceKey })
	return isOpen || len(base) == 0 || differs(plans.BalanceKey, declare(base[:1]), declare(Versions{head}))
}
