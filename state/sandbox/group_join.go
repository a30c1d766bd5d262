package sandbox

import (
	"bytes"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/internal/lists"
)

// This file responds to the requests with which members join, stay in and leave a classic consumer
// group. groups.go has the group's state.
//
// joinGroup and syncGroup can block, so they lock the sandbox themselves (see api.waits). The other
// handlers are called with the lock held.

// await waits until ready returns true. It returns false if the sandbox is closed first.
// The caller must hold the sandbox's lock, which await releases while it sleeps.
func (c *call) await(ready func() bool) bool {
	for !ready() {
		c.sandbox.mu.Unlock()
		select {
		case <-time.After(5 * time.Millisecond): // Polling is cheap enough, since few requests wait.
			c.sandbox.mu.Lock()
		case <-c.sandbox.ctx.Done():
			c.sandbox.mu.Lock()
			return false
		}
	}
	return true
}

// awaitGroup is await for a member's request. The member's session does not expire during the wait.
//
// No timer runs for a group, so awaitGroup calls g.advance before each check. That call removes members that have timed
// out, and starts the next generation once all members have joined.
func (c *call) awaitGroup(g *group, m *member, ready func() bool) bool {
	m.waiting++
	ok := c.await(func() bool {
		g.advance(time.Now())
		return ready()
	})
	m.waiting--
	m.lastSeen = time.Now()
	return ok
}

func joinGroup(c *call, req *kmsg.JoinGroupRequest, resp *kmsg.JoinGroupResponse) {
	_, unlock := c.sandbox.lock()
	defer unlock()
	resp.Generation = -1
	resp.Protocol = new("")
	g, code := c.ensureGroup(req.Group)
	resp.ErrorCode = code
	if code != 0 {
		return
	}
	m, code := c.findOrAddMember(g, req)
	if m != nil {
		resp.MemberID = m.id
	}
	resp.ErrorCode = code
	if code != 0 {
		return
	}
	if g.needsRebalanceFor(m, req) {
		generationBefore := g.generation
		g.joinRebalance(m, req)
		rebalancedOrLeft := func() bool { return g.generation > generationBefore || g.hasLeft(m) }
		if !c.awaitGroup(g, m, rebalancedOrLeft) {
			return // The sandbox is closed.
		}
		if g.hasLeft(m) {
			resp.ErrorCode = kerr.UnknownMemberID.Code
			return
		}
	}
	m.lastSeen = time.Now()
	resp.Generation = g.generation
	resp.ProtocolType = new(g.protocolType)
	resp.Protocol = new(g.protocol)
	resp.LeaderID = g.leader
	if m.id == g.leader {
		for _, o := range g.active() {
			resp.Members = append(resp.Members, kmsg.JoinGroupResponseMember{
				MemberID:         o.id,
				InstanceID:       o.instance,
				ProtocolMetadata: o.metadata(g.protocol),
			})
		}
	}
}

// needsRebalanceFor reports whether a member's JoinGroup request must go through a rebalance. As in Kafka, a join
// rebalances a stable group only if the member is the leader, is new, or has changed its protocols.
func (g *group) needsRebalanceFor(m *member, req *kmsg.JoinGroupRequest) bool {
	isNew := m.protocols == nil // A member gets its protocols in its first joinRebalance.
	return g.state != groupStable || m.id == g.leader || isNew || !m.hasSameProtocols(req.Protocols)
}

// joinRebalance lets an active member join the running rebalance, or starts a rebalance if none is running.
func (g *group) joinRebalance(m *member, req *kmsg.JoinGroupRequest) {
	m.protocols = req.Protocols
	if isOnlyMember := len(g.active()) == 1; isOnlyMember {
		g.protocolType = req.ProtocolType
	}
	g.startRebalance()
	m.joined = true // This comes last, because the start of a rebalance clears the field for all members.
}

// hasSameProtocols reports whether the member's protocols equal the given ones, including their metadata.
func (m *member) hasSameProtocols(protocols []kmsg.JoinGroupRequestProtocol) bool {
	return slices.EqualFunc(m.protocols, protocols, func(a, b kmsg.JoinGroupRequestProtocol) bool {
		return a.Name == b.Name && bytes.Equal(a.Metadata, b.Metadata)
	})
}

// acceptsProtocols reports whether the sender of a JoinGroup request can work with the group's other members. It needs
// their protocol type, such as "consumer", and one protocol that all of them support, such as "range". Without other
// members, the request only has to name a type and a protocol.
func (g *group) acceptsProtocols(req *kmsg.JoinGroupRequest) bool {
	if req.ProtocolType == "" || len(req.Protocols) == 0 {
		return false
	}
	others := lists.Filter(g.active(), func(m *member) bool { return m.id != req.MemberID })
	if len(others) == 0 {
		return true
	}
	isShared := func(p kmsg.JoinGroupRequestProtocol) bool { return allSupport(others, p.Name) }
	return g.protocolType == req.ProtocolType && slices.ContainsFunc(req.Protocols, isShared)
}

// findOrAddMember admits the sender of a JoinGroup request to the group, or returns Kafka's error code. It finds the
// member by the id in the request, or adds a new member if the request has no id. With MEMBER_ID_REQUIRED, it also
// returns the new member, because the response must carry the new id.
func (c *call) findOrAddMember(g *group, req *kmsg.JoinGroupRequest) (*member, int16) {
	if !g.acceptsProtocols(req) {
		return nil, kerr.InconsistentGroupProtocol.Code
	}
	if req.MemberID != "" {
		m := g.member(req.MemberID)
		if m == nil {
			return nil, kerr.UnknownMemberID.Code
		}
		m.pending = false
		return m, 0
	}
	// A static member replaces the previous member with its instance id.
	if req.InstanceID != nil {
		g.removeMembers(func(m *member) bool { return m.instance != nil && *m.instance == *req.InstanceID })
	}
	m := &member{
		id:               g.newID(c.client),
		instance:         req.InstanceID,
		client:           c.client,
		host:             "/" + c.host,
		lastSeen:         time.Now(),
		sessionTimeout:   time.Duration(req.SessionTimeoutMillis) * time.Millisecond,
		rebalanceTimeout: time.Duration(req.RebalanceTimeoutMillis) * time.Millisecond,
	}
	g.members = append(g.members, m)
	// From version 4 on, a dynamic member first gets its id, and must then join again with it (KIP-394).
	if req.Version >= 4 && req.InstanceID == nil {
		m.pending = true
		return m, kerr.MemberIDRequired.Code
	}
	return m, 0
}

func syncGroup(c *call, req *kmsg.SyncGroupRequest, resp *kmsg.SyncGroupResponse) {
	_, unlock := c.sandbox.lock()
	defer unlock()
	g, m, code := c.currentMember(req.Group, req.MemberID, req.Generation)
	resp.ErrorCode = code
	if code != 0 {
		return
	}
	if g.state == groupCompleting && m.id == g.leader {
		for _, a := range req.GroupAssignment {
			if o := g.member(a.MemberID); o != nil {
				o.assigned = a.MemberAssignment
			}
		}
		g.state = groupStable
	}
	// The other members wait here until the leader has sent the assignments. The leader has just done so, and does not
	// wait. If the sandbox closes during the wait, the group is still not stable, which gives REBALANCE_IN_PROGRESS.
	c.awaitGroup(g, m, func() bool {
		awaitsAssignments := g.state == groupCompleting && g.generation == req.Generation
		return !awaitsAssignments || g.hasLeft(m)
	})
	switch {
	case g.hasLeft(m):
		resp.ErrorCode = kerr.UnknownMemberID.Code
	case g.state != groupStable || g.generation != req.Generation:
		resp.ErrorCode = kerr.RebalanceInProgress.Code
	default:
		resp.ProtocolType = new(g.protocolType)
		resp.Protocol = new(g.protocol)
		resp.MemberAssignment = m.assigned
	}
}

// currentMember returns a member of the current generation and renews its session, or returns an error code.
// While the group prepares a rebalance, it returns both the member and REBALANCE_IN_PROGRESS.
func (c *call) currentMember(groupName, id string, generation int32) (*group, *member, int16) {
	g, code := c.coordinatedGroup(groupName)
	if code != 0 {
		return nil, nil, code
	}
	m := g.member(id)
	switch {
	case m == nil || m.pending:
		return g, nil, kerr.UnknownMemberID.Code
	case generation != g.generation:
		return g, nil, kerr.IllegalGeneration.Code
	}
	m.lastSeen = time.Now()
	if g.state == groupPreparing {
		return g, m, kerr.RebalanceInProgress.Code
	}
	return g, m, 0
}

func heartbeat(c *call, req *kmsg.HeartbeatRequest, resp *kmsg.HeartbeatResponse) {
	_, _, resp.ErrorCode = c.currentMember(req.Group, req.MemberID, req.Generation)
}

// leaveGroup responds to LeaveGroup up to version 2, in which a request names a single member.
func leaveGroup(c *call, req *kmsg.LeaveGroupRequest, resp *kmsg.LeaveGroupResponse) {
	g, code := c.coordinatedGroup(req.Group)
	resp.ErrorCode = code
	if code != 0 {
		return
	}
	wasMember := g.removeMembers(func(m *member) bool { return m.id == req.MemberID })
	if !wasMember {
		resp.ErrorCode = kerr.UnknownMemberID.Code
	}
}
