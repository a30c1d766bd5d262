package findings

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"

	"ballast/config"
	"ballast/config/specialtopics"
	"ballast/internal/lists"
	"ballast/state"
)

// Usage answers who uses the topics of a cluster, and which of them an application manages itself.
// It knows Kafka Streams, Kafka Connect and MirrorMaker only by the names of their topics and groups.
type Usage struct {
	permissions   *Permissions
	ownerACLs     []state.ACL // the rules that give a principal all rights on a prefix of topics
	mirrorAliases []string    // of the clusters that MirrorMaker copies from
	streams       func() map[string][]string
}

// StreamsApplication is a Kafka Streams application with internal topics.
type StreamsApplication struct {
	ID     string   // its application.id, which is also its group
	Topics []string // its changelog and repartition topics, sorted
}

// Manager is the application that creates and configures a topic, so that no block should.
type Manager struct {
	Name string // such as "Kafka Connect" or `principal "User:app"`; "" for an ordinary topic
	Glob string // matches the topic, and others of its kind
}

// NewUsage returns the usage that a snapshot shows. The principals are those of its ACLs and of the configuration.
func NewUsage(d *config.Desired, s *state.Snapshot) *Usage { return newUsage(d, s, s.ACLs()) }

func newUsage(d *config.Desired, s *state.Snapshot, acls []state.ACL) *Usage {
	acls = slices.Clone(acls)
	for i := range d.Principals {
		acls = append(acls, d.Principals[i].ACLs...)
	}
	u := &Usage{permissions: NewPermissions(acls), streams: sync.OnceValue(func() map[string][]string { return streamsTopics(s) })}
	own := s.Access.OwnPrincipals()
	u.ownerACLs = lists.Filter(acls, func(acl state.ACL) bool {
		if acl.Kind != state.OnTopic || !acl.Prefixed || acl.Operation != state.OpAll || acl.Deny {
			return false
		}
		// All rights on all topics of a team are those of an administrator, not of an application.
		isWholeTeam := slices.ContainsFunc(d.Teams, func(t config.Team) bool { return slices.Contains(t.Topics, acl.Glob()) })
		return !isWholeTeam && !slices.Contains(own, acl.Principal)
	})
	for i := range s.Topics {
		if alias := specialtopics.MirrorAlias(s.Topics[i].Name); alias != "" {
			u.mirrorAliases = append(u.mirrorAliases, alias)
		}
	}
	return u
}

// Of returns the clients of a topic.
func (u *Usage) Of(t *state.Topic) Users {
	users := UsersOf(t)
	topic := state.Resource{Kind: state.OnTopic, Name: t.Name}
	users.Writers = u.permissions.namedPrincipals(state.OpWrite, topic)
	users.Readers = u.permissions.namedPrincipals(state.OpRead, topic)
	for _, g := range users.Groups {
		if internal := u.streams()[g.Name]; internal != nil && !slices.Contains(internal, t.Name) {
			users.Streams = append(users.Streams, StreamsApplication{ID: g.Name, Topics: internal})
		}
	}
	return users
}

// ManagerOf returns the application that manages a topic, or the zero Manager.
func (u *Usage) ManagerOf(topic string) Manager {
	if alias := u.mirrorSource(topic); alias != "" {
		return Manager{Name: "MirrorMaker", Glob: alias + ".*"}
	}
	if kind, glob := specialtopics.Of(topic); kind != nil {
		return Manager{Name: kind.Owner, Glob: glob}
	}
	for _, acl := range u.ownerACLs {
		if strings.HasPrefix(topic, acl.Name) {
			return Manager{Name: fmt.Sprintf("principal %q", acl.Principal), Glob: acl.Glob()}
		}
	}
	return Manager{}
}

// mirrorSource returns the alias of the cluster from which MirrorMaker copies a topic, or "". The
// name of a copy begins with that alias (KIP-382).
func (u *Usage) mirrorSource(topic string) string {
	for _, alias := range u.mirrorAliases {
		if strings.HasPrefix(topic, alias+".") {
			return alias
		}
	}
	return ""
}

// streamsTopics returns the internal topics of Kafka Streams by application. Their names begin with the
// application's group and a dash. If several groups fit, the longest name counts.
func streamsTopics(s *state.Snapshot) map[string][]string {
	groups := lists.Set(cmp.Or(s.Access, &state.Access{}).Groups)
	for _, p := range s.Partitions {
		if p.Offsets != nil {
			for group := range p.Offsets.Committed {
				groups[group] = true
			}
		}
	}
	topics := map[string][]string{}
	for i := range s.Topics {
		name := s.Topics[i].Name
		for end := strings.LastIndexByte(name, '-'); end > 0; end = strings.LastIndexByte(name[:end], '-') {
			if groups[name[:end]] && specialtopics.IsOfStreams(name) {
				topics[name[:end]] = append(topics[name[:end]], name)
				break
			}
		}
	}
	return topics
}
