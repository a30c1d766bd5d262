package merge

import (
	"slices"
	"strings"
	"sync"

	"ballast/apply/journal"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// A merge can interrupt a job whose writes the brokers do not show yet. Suppose that the job has granted an ACL, and
// the merge reverts the grant. The next job would see no ACL, and revoke nothing. So it first waits for such writes.

// LateWrite returns the key of an open change whose write may still appear in m.Live. If there is one, the caller must
// read the cluster again before it calls Decide. No write counts as late for longer than state.LagTimeout.
//
// A request that got no response may never appear. It counts only if the head replaces its change, because otherwise
// the job just sends it again.
func (m *Merge) LateWrite(recorded *journal.State) (key plans.Key, found bool) {
	declared := sync.OnceValues(m.declarations)
	isReplaced := func(key plans.Key) bool {
		base, head := declared()
		return differs(key, base, head)
	}
	liveACLs := sync.OnceValue(func() map[plans.Key]bool { return lists.Set(lists.Map(m.Live.ACLs(), plans.ACLKey)) })
	lacksPlacement := sync.OnceValue(func() bool { return m.lacksPlacement(recorded) })
	for _, open := range m.Cursor.Open {
		isAwaited := func(s journal.Sent) bool {
			return m.Now.Sub(s.At).Abs() <= state.LagTimeout && (s.Outcome == journal.Accepted || isReplaced(open.Key))
		}
		if open.CanMove() {
			found = open.Started && isReplaced(open.Key) && lacksPlacement()
		} else {
			found = slices.ContainsFunc(open.Sent, isAwaited) && m.mayHaveOldValue(open, liveACLs())
		}
		if found {
			return open.Key, true
		}
	}
	return plans.Key{}, false
}

// mayHaveOldValue reports whether the cluster shows the value from before a change's write, or cannot be read. A third
// value means that somebody else has written since.
func (m *Merge) mayHaveOldValue(open journal.OpenChange, liveACLs map[plans.Key]bool) bool {
	if open.Field == plans.FieldACL {
		isUnknown := m.Live.Access == nil || m.Live.Access.Unreadable != ""
		return isUnknown || liveACLs[open.Key] != (open.Value == plans.Present)
	}
	c := change{OpenChange: open, target: value{explicit: open.Value}}
	if c.deletesOtherTopic(m.Live.Topic(topicOf(c.Key))) {
		return false
	}
	now := c.Read(m.Live)
	return now.IsUnknown() || (c.expects(now.Value) && !c.Same(now.Value, c.Value))
}

// lacksPlacement reports whether the cluster shows no sign of a move, a demotion or a cordon that Kafka has accepted
// from the interrupted job. Drains and placement rules have no value of their own, so the job's plan says what it sent.
func (m *Merge) lacksPlacement(recorded *journal.State) bool {
	if !recorded.Unfinished() || m.Now.Sub(recorded.Last.At).Abs() > state.LagTimeout {
		return false
	}
	p, err := recorded.Begin.DecodePlan("")
	if err != nil {
		return false
	}
	for i := range p.Steps {
		s := &p.Steps[i]
		if id, isBroker := s.Address.Broker(); isBroker && s.Kind == plans.Cordon && s.Cordon != nil {
			b := m.Live.Broker(id)
			isMissing := b != nil && b.Alive && !showsCordon(b, *s.Cordon)
			if isMissing && recorded.Outcomes[journal.StepRequest(s)] == journal.Accepted {
				return true
			}
		}
		for _, move := range s.Moves {
			live := m.Live.Partition(move.Key())
			_, isCancelled := recorded.Cancels[move.Key()]
			if live == nil || live.InFlight() || isCancelled || recorded.Ended[move.Key()] {
				continue
			}
			isMissing := slices.Equal(live.Replicas, move.Before) && !slices.Equal(move.Before, move.After)
			if isMissing && recorded.Outcomes[journal.MoveRequest(s.Kind, move.Topic, move.Partition)] == journal.Accepted {
				return true
			}
		}
	}
	return false
}

// showsCordon reports whether a broker shows that its cordon is set, or removed. The planner reads that from the log
// dirs, and apply reads it from the config, so both must show it.
func showsCordon(b *state.Broker, isSet bool) bool {
	paths := lists.Map(strings.Split(b.Config[state.CordonConfig].Value, ","), strings.TrimSpace)
	isListed := func(d state.LogDir) bool { return d.Offline || slices.Contains(paths, d.Path) }
	isInConfig := slices.Contains(paths, "*") || (len(b.LogDirs) > 0 && lists.All(b.LogDirs, isListed))
	return b.Cordoned == isSet && isInConfig == isSet
}
