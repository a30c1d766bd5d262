package sandbox

import (
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/internal/lists"
	"ballast/state"
)

// The states of a classic consumer group, in Kafka's words.
const (
	groupEmpty      = "Empty"
	groupPreparing  = "PreparingRebalance"
	groupCompleting = "CompletingRebalance"
	groupStable     = "Stable"
	groupDead       = "Dead"
)

// group is a classic consumer group. Its timeouts follow the wall clock. They are checked only when
// a request for the group arrives or is waiting.
type group struct {
	name         string
	state        string
	generation   int32
	protocolType string
	protocol     string
	leader       string
	// members is in the order of joining.
	members           []*member
	offsets           map[state.TopicPartition]offset
	rebalanceDeadline time.Time
	idsIssued         int
	simulatedGroup
}

type member struct {
	id               string
	instance         *string
	client           string
	host             string
	sessionTimeout   time.Duration
	rebalanceTimeout time.Duration
	protocols        []kmsg.JoinGroupRequestProtocol
	assigned         []byte
	lastSeen         time.Time
	// joined means that the member has joined the current rebalance.
	joined bool
	// waiting counts the member's requests that are waiting. While there are any, its session does
	// not expire.
	waiting int
	// pending means that the member was given an id, and has not yet joined with it.
	pending bool
}

type offset struct {
	offset   int64
	epoch    int32
	metadata *string
}

// coordinator returns the broker that coordinates a group, or nil if no broker is alive. It picks
// one of the live brokers by the hash of the group's name.
func (c *cluster) coordinator(name string) *broker {
	live := c.live()
	if len(live) == 0 {
		return nil
	}
	h := fnv.New32a()
	h.Write([]byte(name))
	return live[int(h.Sum32()%uint32(len(live)))]
}

// coordinatedGroup brings a group that this broker coordinates up to date, and returns it. If the broker cannot serve
// the group, it returns an error code instead. The update can remove members and end a rebalance (see advance).
//
// The state Dead means that a group does not exist. For an unknown name, the result is a Dead group that is not stored.
func (c *call) coordinatedGroup(name string) (*group, int16) {
	switch {
	case name == "":
		return nil, kerr.InvalidGroupID.Code
	case c.coordinator(name) != c.broker:
		return nil, kerr.NotCoordinator.Code
	}
	g := c.sandbox.groups[name]
	if g == nil {
		g = &group{name: name, state: groupDead, offsets: map[state.TopicPartition]offset{}}
	}
	g.advance(time.Now())
	return g, 0
}

// ensureGroup is like coordinatedGroup, but creates the group if it does not exist.
func (c *call) ensureGroup(name string) (*group, int16) {
	g, code := c.coordinatedGroup(name)
	if code == 0 && g.state == groupDead {
		g.state = groupEmpty
		c.sandbox.groups[name] = g
	}
	return g, code
}

func (g *group) member(id string) *member {
	for _, m := range g.members {
		if m.id == id {
			return m
		}
	}
	return nil
}

// hasLeft reports whether a member is no longer in the group.
func (g *group) hasLeft(m *member) bool { return g.member(m.id) != m }

// newID makes a member id as Kafka does: the client id with a unique suffix.
func (g *group) newID(client string) string {
	g.idsIssued++
	h := fnv.New128a()
	fmt.Fprintf(h, "%s %d %d", g.name, g.idsIssued, time.Now().UnixNano())
	return fmt.Sprintf("%s-%x", client, h.Sum(nil))
}

// advance applies what has happened to a group by now. No timer runs for a group, so requests call advance instead.
func (g *group) advance(now time.Time) {
	g.removeTimedOutMembers(now) // This can start a rebalance, or make the group Empty.
	if g.state == groupPreparing && g.allHaveJoined() {
		g.startNextGeneration(now)
	}
}

// removeTimedOutMembers removes the members whose session has expired, or that have not joined a rebalance by its
// deadline.
func (g *group) removeTimedOutMembers(now time.Time) {
	isPastDeadline := g.state == groupPreparing && now.After(g.rebalanceDeadline)
	g.removeMembers(func(m *member) bool {
		sessionExpired := m.waiting == 0 && now.Sub(m.lastSeen) > m.sessionTimeout
		missedRebalance := isPastDeadline && !m.joined && !m.pending
		return sessionExpired || missedRebalance
	})
}

// allHaveJoined reports whether every active member has joined the current rebalance.
func (g *group) allHaveJoined() bool {
	return lists.All(g.active(), func(m *member) bool { return m.joined })
}

// startNextGeneration ends the joining phase of a rebalance. The group then waits for its leader's assignment.
func (g *group) startNextGeneration(now time.Time) {
	active := g.active() // There is at least one, because a group becomes Empty when its last active member leaves.
	g.generation++
	g.state = groupCompleting
	g.protocol = selectProtocol(active)
	if g.member(g.leader) == nil {
		g.leader = active[0].id
	}
	for _, m := range active {
		m.lastSeen = now
	}
}

// removeMembers removes the members for which mustLeave returns true, and reports whether there were any. It starts a
// rebalance for the others. If a rebalance is already running, those that have joined it need not join again.
func (g *group) removeMembers(mustLeave func(*member) bool) bool {
	leaving := lists.Filter(g.members, mustLeave)
	g.members = slices.DeleteFunc(g.members, func(m *member) bool { return slices.Contains(leaving, m) })
	// A pending member has no assignment, so its leaving needs no rebalance.
	if slices.ContainsFunc(leaving, func(m *member) bool { return !m.pending }) {
		g.startRebalance()
	}
	return len(leaving) > 0
}

// active returns the members that are not pending.
func (g *group) active() []*member {
	return slices.DeleteFunc(slices.Clone(g.members), func(m *member) bool { return m.pending })
}

// startRebalance starts a rebalance, unless one is running. If the group has no active members, it marks
// the group as Empty instead.
func (g *group) startRebalance() {
	if len(g.active()) == 0 {
		g.state = groupEmpty
		g.leader = ""
		g.protocol = ""
		g.generation++
		return
	}
	if g.state == groupPreparing {
		return
	}
	longest := time.Duration(0)
	for _, m := range g.members {
		m.joined = false
		m.assigned = nil
		longest = max(longest, m.rebalanceTimeout)
	}
	g.state = groupPreparing
	g.rebalanceDeadline = time.Now().Add(longest)
}

// selectProtocol returns the protocol that gets the most votes. Each member votes for the first of its protocols
// that all members support. The first member's order breaks a tie.
func selectProtocol(all []*member) string {
	votes := map[string]int{}
	for _, m := range all {
		for _, p := range m.protocols {
			if allSupport(all, p.Name) {
				votes[p.Name]++
				break
			}
		}
	}
	best := ""
	for _, p := range all[0].protocols {
		if votes[p.Name] > votes[best] {
			best = p.Name
		}
	}
	return best
}

func allSupport(members []*member, protocol string) bool {
	return lists.All(members, func(m *member) bool { return m.supports(protocol) })
}

func (m *member) supports(protocol string) bool {
	return slices.ContainsFunc(m.protocols, func(p kmsg.JoinGroupRequestProtocol) bool { return p.Name == protocol })
}

// metadata returns a member's metadata for a protocol, or nil if the member does not support the protocol.
func (m *member) metadata(protocol string) []byte {
	for _, p := range m.protocols {
		if p.Name == protocol {
			return state.NotNil(p.Metadata)
		}
	}
	return nil
}

// describeGroups responds to DescribeGroups. The response already has an entry with the name of each requested group.
func describeGroups(c *call, req *kmsg.DescribeGroupsRequest, resp *kmsg.DescribeGroupsResponse) {
	for i := range resp.Groups {
		out := &resp.Groups[i]
		g, code := c.coordinatedGroup(out.Group)
		out.ErrorCode = code
		if code != 0 {
			continue
		}
		out.State = g.state
		out.ProtocolType = g.protocolType
		reportsMissingGroups := req.Version >= 6 // Older versions only show the state Dead.
		if g.state == groupDead && reportsMissingGroups {
			out.ErrorCode, out.ErrorMessage = encodeError(noGroup(g.name))
		}
		if g.state == groupStable {
			out.Protocol = g.protocol
		}
		if g.showsSimulatedMembers() {
			// g.state knows only of real members, so it is Empty. Clients must see a group that is consuming.
			out.State, out.ProtocolType, out.Protocol = groupStable, state.ConsumerProtocol, "range"
			g.describeSimulatedMembers(out)
		}
		for _, m := range g.active() {
			described := kmsg.DescribeGroupsResponseGroupMember{
				MemberID:   m.id,
				InstanceID: m.instance,
				ClientID:   m.client,
				ClientHost: m.host,
			}
			if g.state == groupStable {
				described.ProtocolMetadata = m.metadata(g.protocol)
				described.MemberAssignment = m.assigned
			}
			out.Members = append(out.Members, described)
		}
	}
}

func noGroup(name string) error {
	return refuse(kerr.GroupIDNotFound, "Group %s not found.", name)
}

func listGroups(c *call, req *kmsg.ListGroupsRequest, resp *kmsg.ListGroupsResponse) {
	wanted := func(filter []string, value string) bool {
		return len(filter) == 0 || slices.ContainsFunc(filter, func(f string) bool { return strings.EqualFold(f, value) })
	}
	for _, name := range slices.Sorted(maps.Keys(c.sandbox.groups)) {
		listed := c.sandbox.groups[name].listing()
		passesFilters := wanted(req.StatesFilter, listed.GroupState) && wanted(req.TypesFilter, listed.GroupType)
		if c.coordinator(name) == c.broker && passesFilters {
			resp.Groups = append(resp.Groups, listed)
		}
	}
}

func deleteGroups(c *call, _ *kmsg.DeleteGroupsRequest, resp *kmsg.DeleteGroupsResponse) {
	for i := range resp.Groups {
		out := &resp.Groups[i]
		g, code := c.coordinatedGroup(out.Group)
		switch {
		case code != 0:
			out.ErrorCode = code
		case g.state == groupDead:
			out.ErrorCode = kerr.GroupIDNotFound.Code
		case g.state != groupEmpty || g.showsSimulatedMembers():
			out.ErrorCode = kerr.NonEmptyGroup.Code
		default:
			delete(c.sandbox.groups, g.name)
		}
	}
}

// describeConsumerGroups finds no groups, since the sandbox only has classic ones and
// not those of KIP-848.
func describeConsumerGroups(c *call, _ *kmsg.ConsumerGroupDescribeRequest, resp *kmsg.ConsumerGroupDescribeResponse) {
	for i := range resp.Groups {
		out := &resp.Groups[i]
		_, out.ErrorCode = c.coordinatedGroup(out.Group)
		if out.ErrorCode == 0 {
			out.ErrorCode, out.ErrorMessage = encodeError(noGroup(out.Group))
		}
	}
}
