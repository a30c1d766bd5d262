package findings

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"ballast/config"
	"ballast/internal/phrase"
	"ballast/state"
)

// Users is what a snapshot shows of a topic's clients.
type Users struct {
	Writes, Reads state.Rate // unknown if that of a partition is
	// Groups are the consumer groups with committed offsets, the furthest behind first. It is nil
	// if none is listed and some are unknown.
	Groups []Group
}

// Group is a consumer group of a topic.
type Group struct {
	Name string `json:"name"`
	Lag  int64  `json:"lag"` // records that it has not read, in the partitions where it has committed
}

// UsersOf returns the traffic and the consumer groups of a topic.
func UsersOf(t *state.Topic) Users {
	u := Users{Writes: state.KnownRate(0), Reads: state.KnownRate(0)}
	lags := map[string]int64{}
	groupsKnown := true
	for i := range t.Partitions {
		p := &t.Partitions[i]
		u.Writes = sumOf(u.Writes, p.WriteRate)
		u.Reads = sumOf(u.Reads, p.ReadRate)
		if p.Offsets == nil || p.Offsets.Committed == nil {
			groupsKnown = false
			continue
		}
		for group, at := range p.Offsets.Committed {
			lags[group] += max(0, p.Offsets.Latest-max(at, p.Offsets.Earliest))
		}
	}
	if groupsKnown {
		u.Groups = []Group{}
	}
	for _, name := range slices.Sorted(maps.Keys(lags)) {
		u.Groups = append(u.Groups, Group{Name: name, Lag: lags[name]})
	}
	slices.SortStableFunc(u.Groups, func(a, b Group) int { return cmp.Compare(b.Lag, a.Lag) })
	return u
}

func sumOf(a, b state.Rate) state.Rate {
	return state.Rate{
		BytesPerSecond: a.BytesPerSecond + b.BytesPerSecond,
		Known:          a.Known && b.Known,
		Approximate:    a.Approximate || b.Approximate,
	}
}

// Permissions answers who can use a topic.
type Permissions struct {
	byName map[string][]state.ACL // rules for one topic
	broad  []state.ACL            // rules with a prefix or a wildcard
}

// NewPermissions indexes ACLs in any order.
func NewPermissions(acls []state.ACL) *Permissions {
	p := &Permissions{byName: map[string][]state.ACL{}}
	for _, acl := range acls {
		switch _, isPrefix := acl.Prefix(); {
		case acl.Kind != state.OnTopic:
		case isPrefix:
			p.broad = append(p.broad, acl)
		default:
			p.byName[acl.Name] = append(p.byName[acl.Name], acl)
		}
	}
	return p
}

// Allowed returns the principals that ACLs allow an operation on a topic from some host, sorted.
// Super users need no ACL, so they are missing.
func (p *Permissions) Allowed(op state.Operation, topic string) []string {
	resource := state.Resource{Kind: state.OnTopic, Name: topic}
	acls := slices.Clone(p.byName[topic])
	for _, acl := range p.broad {
		if acl.Covers(resource) {
			acls = append(acls, acl)
		}
	}
	principals := []string{}
	for _, acl := range acls {
		use := state.ACL{Principal: acl.Principal, Resource: resource, Operation: op, Host: acl.Host}
		if acl.Allows(op, resource) && !slices.ContainsFunc(acls, func(other state.ACL) bool { return denies(other, use) }) {
			principals = append(principals, acl.Principal)
		}
	}
	slices.Sort(principals)
	return slices.Compact(principals)
}

// DeclaredACLs returns the ACLs of all principal blocks.
func DeclaredACLs(d *config.Desired) (acls []state.ACL) {
	for i := range d.Principals {
		acls = append(acls, d.Principals[i].ACLs...)
	}
	return acls
}

// topicsInUse names the users of each topic that is deleted or gets more partitions.
func topicsInUse(c *cluster) (found []Finding) {
	var declared *Permissions
	for i := range c.live.Topics {
		was := &c.live.Topics[i]
		now := c.snapshot.Topic(was.Name)
		if now != nil && len(now.Partitions) == len(was.Partitions) {
			continue
		}
		if declared == nil {
			declared = NewPermissions(DeclaredACLs(c.config))
		}
		uses := usesOf(was, declared)
		switch {
		case len(uses) == 0:
		case now == nil:
			found = append(found, *c.aboutTopic("deleted_topic_in_use", was.Name, "", "will be deleted, but is in use",
				strings.Join(uses, " ")+" Stop or move these clients first."))
		default:
			found = append(found, *c.aboutTopic("grown_topic_in_use", was.Name, "partitions", "gets more partitions while it is in use",
				strings.Join(uses, " ")))
		}
	}
	return found
}

// usesOf returns a sentence for each sign that a topic is used.
func usesOf(t *state.Topic, declared *Permissions) (sentences []string) {
	add := func(shown bool, format string, args ...any) {
		if shown {
			sentences = append(sentences, fmt.Sprintf(format, args...))
		}
	}
	u := UsersOf(t)
	groups := phrase.Fold(u.Groups, 5, func(g Group) string {
		return fmt.Sprintf("%q (%s behind)", g.Name, phrase.Count(int(g.Lag), "record"))
	})
	writers := declared.Allowed(state.OpWrite, t.Name)
	readers := declared.Allowed(state.OpRead, t.Name)
	add(u.Writes.BytesPerSecond > 0, "Producers write %s/s.", phrase.Bytes(u.Writes.BytesPerSecond))
	add(u.Reads.BytesPerSecond > 0, "Consumers read %s/s.", phrase.Bytes(u.Reads.BytesPerSecond))
	add(len(u.Groups) > 0, "Consumer groups: %s.", groups)
	add(len(writers) > 0, "Declared writers: %s.", phrase.List("%q", writers))
	add(len(readers) > 0, "Declared readers: %s.", phrase.List("%q", readers))
	return sentences
}
