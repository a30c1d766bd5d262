package e2e

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
)

const (
	shopReadsBoth = `principal "User:shop" { reads = ["a", "b"] }` + "\n"
	billingReadsB = `principal "User:billing" { reads = ["b"] }` + "\n"
	shopIsAbsent  = `absent_principal "User:shop" {}` + "\n"
	mayOpenA      = `ignore_warning "last_acl" { topics = ["a"] }`
)

// newOpenBranch is like newBranch, but the brokers list allow.everyone.if.no.acl.found. Only shop has an ACL on a.
func newOpenBranch(t *testing.T, more ...state.ACL) *branch {
	t.Parallel()
	acls := append(more, readACL("User:shop", "a"), readACL("User:shop", "b"), readACL("User:billing", "b"))
	snap := given.WithACLs(sandbox.Empty(3, 1), acls...)
	snap.Access.Openness = state.OpennessSet
	snap.Topics = []state.Topic{given.SizedTopic("a", 1e6, given.On(1, 2)), given.SizedTopic("b", 1e6, given.On(1, 2))}
	b := startBranch(t, snap)
	b.commit(shopReadsBoth + billingReadsB)
	b.job(exitDone, "", "-since", "HEAD")
	return b
}

func (b *branch) aclsOf(principal string) (acls []string) {
	for _, acl := range b.box.Snapshot().ACLs() {
		if acl.Principal == principal {
			acls = append(acls, acl.String())
		}
	}
	return acls
}

func TestOnlyTheLastACLWaits(t *testing.T) {
	describe := readACL("User:shop", "a")
	describe.Operation = state.OpDescribe
	for name, retired := range map[string]string{"absent": shopIsAbsent, "emptied": `principal "User:shop" {}` + "\n"} {
		t.Run(name, func(t *testing.T) {
			b := newOpenBranch(t, describe)
			b.takeSnapshot()
			b.commit(retired + billingReadsB)
			b.review(exitError, mayOpenA)
			for range 2 {
				b.job(exitPartWay, "could be open to everybody")
				assert.Equal(t, []string{describe.String()}, b.aclsOf("User:shop"))
			}
			b.ballast(exitChanges, "could be open to everybody", "drift")
			b.merge(exitDone, "", retired+billingReadsB+topicC)
			b.merge(exitDone, "", retired+billingReadsB+topicC+mayOpenA)
			assert.Empty(t, b.aclsOf("User:shop"))
			b.job(exitDone, "")
		})
	}
}

func TestAPlainApplyKeepsTheLastACL(t *testing.T) {
	b := newOpenBranch(t)
	b.commit(shopIsAbsent + billingReadsB)
	b.apply(exitPartWay, mayOpenA)
	assert.Equal(t, []string{`Read on topic "a"`}, b.aclsOf("User:shop"))
}

func TestALastACLStaysIfItsTopicOrItsReplacementDoes(t *testing.T) {
	for name, test := range map[string]struct {
		hcl   string
		fault sandbox.Fault
	}{
		"deletion": {
			billingReadsB + `absent_topic "a" { max_bytes = "1GB" }`,
			sandbox.Fault{Key: kmsg.DeleteTopics.Int16(), Code: kerr.TopicDeletionDisabled.Code},
		},
		"grant": {
			`principal "User:billing" { reads = ["a", "b"] }`,
			sandbox.Fault{Key: kmsg.CreateACLs.Int16(), Code: kerr.InvalidRequest.Code},
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := newOpenBranch(t)
			undo := b.box.InjectFault(test.fault)
			b.merge(exitPartWay, "could be open to everybody", shopIsAbsent+test.hcl)
			assert.Equal(t, []string{`Read on topic "a"`}, b.aclsOf("User:shop"))
			undo()
			b.job(exitDone, "")
			assert.Empty(t, b.aclsOf("User:shop"))
		})
	}
}

func TestAnOpenClusterRefusesItsFirstACL(t *testing.T) {
	b := newOpenBranch(t)
	b.commit(shopReadsBoth + billingReadsB + monitorsCluster)
	b.apply(exitError, "allow_cluster_lockout")
}

const monitorsCluster = `
	principal "User:monitor" {
		allow {
			resources = ["cluster"]
			operations = ["Describe"]
		}
	}
`
