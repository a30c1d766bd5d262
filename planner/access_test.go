package planner_test

import (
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
			t.Errorf("%s: %q, %v", name, changedACLs(p), codes(p))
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
