package planner_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/planner"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/test/given"
)

// reads returns the ACL that lets a principal read a topic.
func reads(principal, topic string) state.ACL {
	resource := state.Resource{Kind: state.OnTopic, Name: topic}
	return state.ACL{Principal: principal, Resource: resource, Operation: state.OpRead, Host: state.Wildcard}
}

// changedACLs formats the grants and revocations of a plan by their resources, such as "+a -b".
func changedACLs(p *plans.Plan) string {
	var out []string
	grants, revocations := plans.ChangedACLs(p.Access)
	for _, acl := range grants {
		out = append(out, "+"+acl.Name)
	}
	for _, acl := range revocations {
		out = append(out, "-"+acl.Name)
	}
	return strings.Join(out, " ")
}

func TestWhatAClustersAuthorizerAllowsAPlanToDo(t *testing.T) {
	const (
		absent  = "absent_principal \"User:app\" {}\n"
		granted = "principal \"User:app\" { reads = [\"new\"] }\n"
		denied  = `
			principal "User:app" {
				deny {
					resources = ["topic:new"]
					operations = ["Read"]
				}
			}
		`
	)
	readBy := func(reader string) *state.Access {
		return &state.Access{Authorizer: true, Reader: []string{reader}, ACLs: []state.ACL{reads("User:app", "old")}}
	}
	for name, test := range map[string]struct {
		hcl            string
		live           *state.Access
		codes, changes string
	}{
		"an absent principal":      {hcl: absent, live: readBy("User:ballast"), changes: "-old"},
		"ballast itself is absent": {hcl: absent, live: readBy("User:app"), codes: "locks_out_ballast", changes: ""},
		"a grant to ballast itself": {
			hcl: `principal "User:app" { reads = ["old", "new"] }`, live: readBy("User:app"), changes: "+new",
		},
		"absent, with unknown ACLs":     {hcl: absent, codes: plans.ACLsUnknown, changes: ""},
		"absent, without an authorizer": {hcl: absent, live: &state.Access{}, changes: ""},
		"denied, without an authorizer": {
			hcl: absent + denied, live: &state.Access{}, codes: "no_authorizer", changes: "",
		},
		"a grant without an authorizer": {hcl: granted, live: &state.Access{}, codes: "no_authorizer", changes: ""},
		"no permissions, without an authorizer": {
			hcl: `principal "User:app" {}`, live: &state.Access{}, codes: "no_authorizer", changes: "",
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := given.Cluster(1, 0)
			s.Access = test.live
			p := planOfText(t, test.hcl, s)
			assert.Equal(t, test.codes, codesAmong(p, "locks_out_ballast", "no_authorizer", plans.ACLsUnknown))
			assert.Equal(t, test.changes, changedACLs(p))
		})
	}
}

func TestAMergeChangesOnlyTheACLsOfItsKeys(t *testing.T) {
	d := loadHCL(t, `
		principal "User:app" { reads = ["new", "later"] }
		absent_principal "User:gone" {}
	`)
	deny, ofNewerKafka := reads("User:gone", "denied"), reads("User:gone", "unknown")
	deny.Deny = true
	ofNewerKafka.Operation = "Teleport"
	s := given.Cluster(1, 0)
	s.Access = &state.Access{Authorizer: true, ACLs: state.SortedACLs([]state.ACL{
		reads("User:app", "old"), reads("User:app", "manual"), reads("User:gone", "left"), deny, ofNewerKafka,
	})}
	for want, key := range map[string]plans.Key{
		"+new":  plans.ACLKey(reads("User:app", "new")),
		"-old":  plans.ACLKey(reads("User:app", "old")),
		"-left": plans.AbsentPrincipalKey("User:gone"),
	} {
		t.Run(want, func(t *testing.T) {
			p := merged(d, s, key)
			assert.Equal(t, want, changedACLs(p))
			noErrors(t, p)
		})
	}

	// ACLs that cannot be read stop only a merge that needs them.
	s.Access = &state.Access{Authorizer: true, Unreadable: "denied"}
	diagnostic(t, merged(d, s, plans.AbsentPrincipalKey("User:gone")), "acls_unreadable")
	noErrors(t, planner.Make(d, s, planner.Options{Scope: plans.OnlyKeys(nil, "principal.User:app")}))

	// Without an authorizer, an absent principal has nothing to lose.
	s.Access = &state.Access{}
	noErrors(t, merged(d, s, plans.AbsentPrincipalKey("User:gone")))
}

func TestAChangeOfAccessIsEvaluatedByItsEffect(t *testing.T) {
	const newTopic = `
		topic "new" {
			partitions = 1
			replication_factor = 1
		}
		principal "User:app" { writes = ["new"] }`
	fromHost := func(host string) string {
		return fmt.Sprintf(`
			principal "User:app" {
				deny {
					resources = ["topic:t"]
					operations = ["Write"]
					hosts = [%q]
				}
			}`, host)
	}
	for name, test := range map[string]struct {
		hcl string
		// groups have no ACL, so the cluster seems open if there is one.
		groups []string
		want   string
	}{
		"a new topic on a closed cluster": {newTopic, nil, ""},
		"a new topic on an open cluster":  {newTopic, []string{"web"}, "first_acl"},
		"the last ACL of a topic":         {`principal "User:old" {}`, nil, "last_acl"},
		"a prefix replaces the last ACL":  {`principal "User:old" { reads = ["t*"] }`, nil, ""},
		"an empty prefix":                 {`principal "User:app" { owns = ["*"] }`, nil, "wide_access"},
		"a grant to everybody":            {`principal "User:*" { writes = ["t"] }`, nil, "wide_access"},
		"a host's name":                   {fromHost("localhost"), nil, "principal_misspelt"},
		"a shortened address":             {fromHost("::1"), nil, "principal_misspelt"},
		"an address as Java writes it":    {fromHost("2001:db8:0:0:0:0:0:1"), nil, ""},
	} {
		t.Run(name, func(t *testing.T) {
			s := given.Cluster(1, 0)
			s.Topics = []state.Topic{
				{Name: "t", Partitions: []state.Partition{{Leader: 1, Replicas: []state.BrokerID{1}, ISR: []state.BrokerID{1}}}},
			}
			s.Access = &state.Access{
				Authorizer: true, Reader: []string{"User:ballast"}, Groups: test.groups, ACLs: []state.ACL{reads("User:old", "t")},
			}
			p := planOfText(t, test.hcl, s)
			assert.Equal(t, test.want, codesAmong(p, "first_acl", "last_acl", "wide_access", "principal_misspelt"))
			noErrors(t, p)
		})
	}
}

func TestASavedPlanHasNoMoreConsentThanTheFiles(t *testing.T) {
	s := given.Cluster(1, 0)
	s.Access = &state.Access{
		Authorizer: true,
		ACLs: []state.ACL{
			{Principal: "User:node", Resource: state.WholeCluster, Operation: state.OpClusterAction, Host: "*"},
		},
	}
	p := planOfText(t, `absent_principal "User:node" { allow_cluster_lockout = true }`, s)
	noErrors(t, p)
	assert.Contains(t, planner.Undeclared(loadHCL(t, `absent_principal "User:node" {}`), p), "allow_cluster_lockout")
}
