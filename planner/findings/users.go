package findings

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/state"
)

// Users is what a snapshot shows of a topic's clients. It has no share groups (KIP-932), because a snapshot does
// not say which topics they read. So no text may conclude from it that a topic is unused.
type Users struct {
	// Writes and Reads are the sums over all partitions. A sum is unknown if the rate of one partition is unknown.
	Writes, Reads state.Rate
	// Groups are the consumer groups with committed offsets, the furthest behind first. An empty list
	// means that the topic has none. Nil means that none was found, but some offsets could not be read.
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
	// Lag counts the records that the group has not read, in the partitions for which it has committed an offset.
	Lag int64 `json:"lag"`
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
			lags[group] += p.Offsets.Lag(at)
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

// mayBeWritten reports whether a topic has traffic or writers, or has records while its traffic is unknown.
func (u Users) mayBeWritten(t *state.Topic) bool {
	hasRecords := t.Size() != state.KnownSize(0) || t.HasRemoteData()
	return u.Writes.BytesPerSecond > 0 || len(u.Writers) > 0 || (!u.Writes.Known && hasRecords)
}

// describeClients returns a sentence for each sign that a topic is used, or "" if there is no such sign.
func (u Users) describeClients() string {
	return joinSentences(u.describeProducers(), u.describeConsumers())
}

func (u Users) describeProducers() string {
	return joinSentences(
		sentenceIf(u.Writes.BytesPerSecond > 0, "Producers write %s/s.", phrase.Bytes(u.Writes.BytesPerSecond)),
		sentenceIf(len(u.Writers) > 0, "Allowed to write: %s.", phrase.List("%q", u.Writers)))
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
		sentenceIf(u.Reads.BytesPerSecond > 0, "Consumers read %s/s.", phrase.Bytes(u.Reads.BytesPerSecond)),
		groupSentence(u.Groups),
		sentenceIf(len(streams) > 0, "Kafka Streams applications, guessed from names: %s.", phrase.List("%q", streams)),
		sentenceIf(len(connectors) > 0, "Sink connectors, guessed from names: %s.", phrase.List("%q", connectors)),
		sentenceIf(len(u.Readers) > 0, "Allowed to read: %s.", phrase.List("%q", u.Readers)))
}

// groupSentence names the first groups with their lags. It returns "" if there are none.
func groupSentence(groups []Group) string {
	return sentenceIf(len(groups) > 0, "Consumer groups: %s.", phrase.Fold(groups, 5, func(g Group) string {
		return fmt.Sprintf("%q (%s behind)", g.Name, phrase.Count(int(g.Lag), "record"))
	}))
}

// Permissions answers who is allowed to use a topic or a group. It does not know super users, since they need no
// ACL.
type Permissions struct {
	byResource map[state.Resource][]state.ACL
}

// NewPermissions indexes ACLs in any order.
func NewPermissions(acls []state.ACL) *Permissions {
	p := &Permissions{byResource: map[state.Resource][]state.ACL{}}
	for _, acl := range acls {
		p.byResource[acl.Resource] = append(p.byResource[acl.Resource], acl)
	}
	return p
}

// Allowed returns the principals that are allowed an operation on a topic from at least one host, sorted.
func (p *Permissions) Allowed(op state.Operation, topic string) []string {
	return state.NotNil(slices.Sorted(maps.Keys(p.allowedPrincipals(op, state.Resource{Kind: state.OnTopic, Name: topic}))))
}

// aclsOn returns the ACLs that apply to one resource.
func (p *Permissions) aclsOn(r state.Resource) []state.ACL {
	acls := slices.Concat(p.byResource[r], p.byResource[state.Resource{Kind: r.Kind, Name: state.Wildcard}])
	for end := range len(r.Name) {
		acls = append(acls, p.byResource[state.Resource{Kind: r.Kind, Name: r.Name[:end+1], Prefixed: true}]...)
	}
	return acls
}

// allowedPrincipals has an entry for each principal that is allowed an operation on a resource. The value is true
// if an ACL names the resource or a prefix of it. It is false if only the wildcard matches, which is no sign that
// the principal uses the resource.
func (p *Permissions) allowedPrincipals(op state.Operation, r state.Resource) map[string]bool {
	acls := p.aclsOn(r)
	principals := map[string]bool{}
	for _, acl := range acls {
		if takesEffect(acl, acl.Principal, op, r, acls) {
			principals[acl.Principal] = principals[acl.Principal] || acl.Name != state.Wildcard
		}
	}
	return principals
}

// namedPrincipals returns the principals that are allowed an operation by an ACL that names the resource or a
// prefix of it, sorted.
func (p *Permissions) namedPrincipals(op state.Operation, r state.Resource) []string {
	named := p.allowedPrincipals(op, r)
	return lists.Filter(slices.Sorted(maps.Keys(named)), func(principal string) bool { return named[principal] })
}

// allows reports whether a principal is allowed an operation on a resource, by its own ACLs or those of all users.
func (p *Permissions) allows(principal string, op state.Operation, r state.Resource) bool {
	acls := p.aclsOn(r)
	return slices.ContainsFunc(acls, func(acl state.ACL) bool {
		return (acl.Principal == principal || acl.Principal == state.AnyUser) && takesEffect(acl, principal, op, r, acls)
	})
}

// takesEffect reports whether a rule allows an operation on a resource, and none of the other ACLs denies it to a
// principal.
func takesEffect(rule state.ACL, principal string, op state.Operation, r state.Resource, others []state.ACL) bool {
	use := state.ACL{Principal: principal, Resource: r, Operation: op, Host: rule.Host}
	return rule.Allows(op, r) && !slices.ContainsFunc(others, func(other state.ACL) bool { return denies(other, use) })
}
