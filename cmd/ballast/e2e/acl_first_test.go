package e2e

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/cmd/ballast/e2e/internal/hcltext"
	"ballast/internal/lists"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
	"ballast/test/slow"
)

const (
	shopWritesA    = `principal "User:shop" { writes = ["a"] }` + "\n"
	shippingReadsA = "principal \"User:shipping\" {\nreads = [\"a\"]\ngroups = [\"ship\"]\n}\n"
	auditReadsA    = `principal "User:audit" { reads = ["a"] }` + "\n"
	mayCloseA      = `ignore_warning "first_acl" { topics = ["a"] }`
	locksOut       = "would lock out running clients"
)

// ruleOf returns a principal block with one allow or deny block.
var ruleOf = hcltext.Rule

// putInUse gives a topic a producer, and the group "ship".
func putInUse(t *state.Topic) {
	for i := range t.Partitions {
		p := &t.Partitions[i]
		p.Size, p.WriteRate = state.KnownSize(1e9), state.KnownRate(1000)
		p.Offsets = &state.Positions{Latest: 1e6, Committed: map[string]int64{"ship": 9e5}}
	}
}

// withOpenClients opens the cluster of a remote, and adds a topic "a" that is in use.
func withOpenClients(o *sandbox.Options) {
	withTopic("a", given.On(1, 2, 3))(o)
	putInUse(o.Snapshot.Topic("a"))
	given.WithACLs(o.Snapshot).Access.Openness = state.OpennessSet
}

// hidingGroups keeps ballast from listing the groups, until showingGroups.
func hidingGroups(r *remote) {
	r.heal = r.InjectFault(sandbox.Fault{Key: kmsg.ListGroups.Int16(), Code: kerr.ClusterAuthorizationFailed.Code})
}

func showingGroups(r *remote) { r.heal() }

// newBranchWithOpenClients has an open cluster whose topic "a" is in use without any ACL. Topic "b" is unused.
func newBranchWithOpenClients(t *testing.T, acls ...state.ACL) *branch {
	t.Parallel()
	snap := given.WithACLs(sandbox.Empty(3, 1), acls...)
	snap.Access.Openness = state.OpennessSet
	snap.Topics = []state.Topic{given.Topic("a", given.On(1, 2)), given.SizedTopic("b", 0, given.On(1, 2))}
	putInUse(&snap.Topics[0])
	b := startBranch(t, snap)
	b.commit("")
	b.job(exitDone, "", "-since", "HEAD")
	return b
}

// createdACLs returns the ACLs of each request so far, in their order.
func (b *branch) createdACLs() [][]string {
	var requests [][]string
	for _, r := range b.box.Requests(kmsg.CreateACLs.Int16()) {
		creations := r.Message.(*kmsg.CreateACLsRequest).Creations
		requests = append(requests, lists.Map(creations, func(c kmsg.CreateACLsRequestCreation) string {
			return sandbox.ACLOf(c).String()
		}))
	}
	return requests
}

func TestAFirstACLWaitsForTheGrantsOfItsClients(t *testing.T) {
	b := newBranchWithOpenClients(t)
	const audit = `principal "User:audit" { reads = ["a", "b"] }` + "\n"
	b.reviewLive(exitError, audit+topicC, `the producers of topic "a", and group "ship"`, `writes = ["a"]`, mayCloseA)
	for range 2 {
		b.job(exitPartWay, mayCloseA)
		assert.Equal(t, []string{`Read on topic "b"`}, b.liveACLs(), "the unused topic gets its ACL")
	}
	assert.NotNil(t, b.box.Snapshot().Topic("c"))
	b.ballast(exitChanges, `groups = ["ship"]`, "drift", "-full")

	b.reviewLive(exitError, audit+topicC+shopWritesA, `no grant: group "ship"`)
	b.job(exitPartWay, "")
	b.reviewLive(exitDone, audit+topicC+shopWritesA+shippingReadsA)
	b.job(exitDone, "")
	assert.Len(t, b.liveACLs(), 5)
}

func TestEachKindOfFirstACLWaits(t *testing.T) {
	slow.Test(t, "runs many commands")
	for name, hcl := range map[string]string{
		"a prefix":                   ruleOf("ci", "allow", "Describe", "topic:a*"),
		"all topics":                 ruleOf("ci", "allow", "Describe", "topic:*"),
		"a group":                    ruleOf("ci", "allow", "Describe", "group:ship"),
		"all groups":                 ruleOf("ci", "allow", "Describe", "group:*"),
		"a DENY":                     ruleOf("intern", "deny", "All", "topic:a"),
		"without the producer":       shippingReadsA,
		"without the consumer":       shopWritesA,
		"two halves of the consumer": shopWritesA + auditReadsA + `principal "User:shipping" { groups = ["ship"] }`,
		"a denied producer":          shopWritesA + shippingReadsA + ruleOf("*", "deny", "Write", "topic:a"),
	} {
		t.Run(name, func(t *testing.T) {
			b := newBranchWithOpenClients(t)
			b.commit(hcl)
			assert.Contains(t, unwrapped(b.apply(exitPartWay, "")), locksOut)
			assert.Empty(t, b.liveACLs())
			b.commit(hcl + "\n" + `ignore_warning "first_acl" {}`)
			assert.NotContains(t, b.apply(exitDone, ""), "clients")
		})
	}
}

func TestAConsentForOneTopicClosesNoOtherResource(t *testing.T) {
	b := newBranchWithOpenClients(t)
	b.commit(auditReadsA + ruleOf("ci", "allow", "Describe", "group:*") + mayCloseA)
	b.apply(exitPartWay, `ignore_warning "first_acl" {}`)
	assert.Equal(t, []string{`Read on topic "a"`}, b.liveACLs())
}

func TestGrantsThatCoverTheClientsStillAffectThem(t *testing.T) {
	b := newBranchWithOpenClients(t)
	b.reviewLive(exitDone, shopWritesA+shippingReadsA, "affects clients", `log in as "User:shipping", "User:shop"`)
	b.git("reset", "--hard", "HEAD~1")
	const policy = `policy "clients" {
		condition     = !contains(plan.risks, "revoked_access_in_use")
		error_message = "It is in use."
	}`
	b.reviewLive(exitError, shopWritesA+shippingReadsA+policy, "It is in use.")
}

func TestTheClientsGrantsAreWrittenFirst(t *testing.T) {
	b := newBranchWithOpenClients(t)
	remove := b.box.InjectFault(sandbox.Fault{Key: kmsg.CreateACLs.Int16(), Code: kerr.InvalidRequest.Code})
	closers := ruleOf("*", "deny", "Delete", "topic:a") + ruleOf("ci", "allow", "Describe", "group:*")
	b.merge(exitPartWay, "", closers+shopWritesA+shippingReadsA)
	clients := []string{`Read on group "ship"`, `Read on topic "a"`, `Write on topic "a"`}
	assert.ElementsMatch(t, clients, slices.Concat(b.createdACLs()...), "nothing follows a grant that has failed")
	remove()
	b.job(exitDone, "")
	assert.ElementsMatch(t, clients, b.createdACLs()[1], "they share a request")
	assert.Len(t, b.liveACLs(), 5)
}

func TestARequestBeginsWithTheACLsThatCloseNothing(t *testing.T) {
	b := newBranchWithOpenClients(t, readACL("User:old", "z"))
	b.merge(exitDone, "", ruleOf("a", "allow", "Describe", "topic:b")+ruleOf("b", "allow", "Read", "topic:b")+
		ruleOf("c", "allow", "Read", "topic:z"))
	assert.Equal(t, [][]string{{`Read on topic "z"`, `Read on topic "b"`, `Describe on topic "b"`}}, b.createdACLs())
}

func TestACureAndARevocationGoOnBesideAFirstACL(t *testing.T) {
	b := newBranchWithOpenClients(t, readACL("User:old", "a"), readACL("User:old", "b"), readACL("User:shop", "b"))
	b.merge(exitDone, "", `principal "User:shop" { reads = ["b"] }`)
	b.merge(exitPartWay, "", "principal \"User:shop\" {\nwrites = [\"a\"]\ngroups = [\"ship\"]\n}\n")
	assert.Equal(t, []string{`Write on topic "a"`}, b.aclsOf("User:shop"))
}

func TestWhatNeedsAFirstACLWaitsWithIt(t *testing.T) {
	b := newBranchWithOpenClients(t, readACL("User:audit", "a.old"))
	b.commit(`principal "User:audit" { reads = ["a*"] }` + "\n" +
		ruleOf("intern", "deny", "Read", "topic:*") + ruleOf("intern", "allow", "Read", "topic:b"))
	b.apply(exitPartWay, "")
	assert.Equal(t, []string{`Read on topic "a.old"`}, b.liveACLs())
}

func TestATargetDoesNotCloseATopicBeforeItsClientsHaveGrants(t *testing.T) {
	b := newBranchWithOpenClients(t)
	b.commit(auditReadsA + shopWritesA + shippingReadsA)
	b.apply(exitPartWay, "-target principal.User:audit -target principal.User:shipping -target principal.User:shop",
		"principal.User:audit")
	assert.Empty(t, b.liveACLs())
}

func TestAFirstACLWaitsWhileItsClientsCannotBeRead(t *testing.T) {
	b := newBranchWithOpenClients(t)
	heal := b.box.InjectFault(sandbox.Fault{Key: kmsg.ListGroups.Int16(), Code: kerr.ClusterAuthorizationFailed.Code})
	b.reviewLive(exitDone, shopWritesA+shippingReadsA, "2 changes wait")
	b.job(exitPartWay, "")
	assert.Empty(t, b.liveACLs())
	heal()
	b.job(exitDone, "")
	assert.Len(t, b.liveACLs(), 3)
}

func TestThePrintedBlocksAreInvalidUntilTheyAreCompleted(t *testing.T) {
	b := newBranchWithOpenClients(t)
	closer := ruleOf("ci", "allow", "Describe", "group:*")
	b.commit(closer)
	blocks, _ := printedRemedy(withOwnLabels, outcome{out: b.ballast(exitError, "", "plan")})
	require.Contains(t, blocks, `writes = ["a"]`, "the group's grant also closes its topic")
	b.commit(closer + blocks)
	b.apply(exitError, "Invalid principal")
	b.commit(closer + strings.NewReplacer("PRODUCER", "User:shop", "CONSUMER", "User:shipping").Replace(blocks))
	b.apply(exitDone, "4 ACLs granted")
}

const withOwnLabels = `With the clients' principals as labels, such as "User:app"`
