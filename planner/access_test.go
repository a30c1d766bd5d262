package planner_test

import (
	"fmt"
	"strings"
	"testing"

	"ballast/planner"
	"ballast/planner/plans"
	"ballast/state"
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
		denied  = "principal \"User:app\" {\n deny {\n resources = [\"topic:new\"]\n operations = [\"Read\"]\n }\n}\n"
	)
	readBy := func(reader string) *state.Access {
		return &state.Access{Authorizer: true, Reader: []string{reader}, ACLs: []state.ACL{reads("User:app", "old")}}
	}
	for name, test := range map[string]struct {
		hcl            string
		live           *state.Access
		codes, changes string
	}{
		"an absent principal":              {absent, readBy("User:ballast"), "", "-old"},
		"ballast itself is absent":         {absent, readBy("User:app"), "locks_out_ballast", ""},
		"a grant to ballast itself":        {`principal "User:app" { reads = ["old", "new"] }`, readBy("User:app"), "", "+new"},
		"absent, with unknown ACLs":        {absent, nil, plans.ACLsUnknown, ""},
		"absent, without an authorizer":    {absent, &state.Access{}, "", ""},
		"denied, without an authorizer":    {absent + denied, &state.Access{}, "no_authorizer", ""},
		"a grant without an authorizer":    {granted, &state.Access{}, "no_authorizer", ""},
		"no rights, without an authorizer": {`principal "User:app" {}`, &state.Access{}, "no_authorizer", ""},
	} {
		s := cluster(1, 0)
		s.Access = test.live
		p := planOfText(t, test.hcl, s)
		if codesAmong(p, "locks_out_ballast", "no_authorizer", plans.ACLsUnknown) != test.codes || changedACLs(p) != test.changes {
			t.Errorf("%s: got %q, %v, want the codes %q and the changes %q", name, changedACLs(p), codes(p), test.codes, test.changes)
		}
	}
}

func TestAMergeChangesOnlyTheACLsOfItsKeys(t *testing.T) {
	d := loadHCL(t, "principal \"User:app\" { reads = [\"new\", \"later\"] }\nabsent_principal \"User:gone\" {}\n")
	deny, ofNewerKafka := reads("User:gone", "denied"), reads("User:gone", "unknown")
	deny.Deny = true
	ofNewerKafka.Operation = "Teleport"
	s := cluster(1, 0)
	s.Access = &state.Access{Authorizer: true, ACLs: state.SortedACLs([]state.ACL{
		reads("User:app", "old"), reads("User:app", "manual"), reads("User:gone", "left"), deny, ofNewerKafka,
	})}
	for want, key := range map[string]plans.Key{
		"+new":  plans.ACLKey(reads("User:app", "new")),
		"-old":  plans.ACLKey(reads("User:app", "old")),
		"-left": plans.AbsentKey("User:gone"),
	} {
		if p := merged(d, s, key); changedACLs(p) != want || p.Errored {
			t.Errorf("%q, want %q; %v", changedACLs(p), want, codes(p))
		}
	}

	// ACLs that cannot be read stop only a merge that needs them.
	s.Access = &state.Access{Authorizer: true, Unreadable: "denied"}
	diagnostic(t, merged(d, s, plans.AbsentKey("User:gone")), "acls_unreadable")
	noErrors(t, planner.Make(d, s, planner.Options{Scope: plans.OnlyKeys(nil, "principal.User:app")}))

	// Without an authorizer, an absent principal has nothing to lose.
	s.Access = &state.Access{}
	noErrors(t, merged(d, s, plans.AbsentKey("User:gone")))
}

func TestAChangeOfAccessIsJudgedByItsEffect(t *testing.T) {
	const newTopic = "topic \"new\" {\n partitions = 1\n replication_factor = 1\n}\nprincipal \"User:app\" { writes = [\"new\"] }"
	fromHost := func(host string) string {
		return fmt.Sprintf("principal \"User:app\" {\n deny {\n resources = [\"topic:t\"]\n operations = [\"Write\"]\n hosts = [%q]\n }\n}", host)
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
		s := cluster(1, 0)
		s.Topics = []state.Topic{{Name: "t", Partitions: []state.Partition{{Leader: 1, Replicas: []state.BrokerID{1}, ISR: []state.BrokerID{1}}}}}
		s.Access = &state.Access{Authorizer: true, Reader: []string{"User:ballast"}, Groups: test.groups, ACLs: []state.ACL{reads("User:old", "t")}}
		p := planOfText(t, test.hcl, s)
		if got := codesAmong(p, "first_acl", "last_acl", "wide_access", "principal_misspelt"); got != test.want || p.Errored {
			t.Errorf("%s: got %v, want %q", name, codes(p), test.want)
		}
	}
}

func TestASavedPlanHasNoMoreConsentThanTheFiles(t *testing.T) {
	s := cluster(1, 0)
	s.Access = &state.Access{Authorizer: true, ACLs: []state.ACL{{Principal: "User:node", Resource: state.WholeCluster, Operation: state.OpClusterAction, Host: "*"}}}
	p := planOfText(t, `absent_principal "User:node" { allow_cluster_lockout = true }`, s)
	noErrors(t, p)
	if got := planner.Undeclared(loadHCL(t, `absent_principal "User:node" {}`), p); !strings.Contains(got, "allow_cluster_lockout") {
		t.Errorf("the undeclared part is %q, want allow_cluster_lockout", got)
	}
}
