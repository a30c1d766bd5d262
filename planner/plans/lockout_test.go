package plans

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/state"
)

// parseACLs parses a comma-separated list of ACLs, each written as "USER[@HOST] OPERATION KIND NAME
// [deny]".
func parseACLs(text string) []state.ACL {
	var acls []state.ACL
	for rule := range strings.SplitSeq(text, ",") {
		if f := strings.Fields(rule); len(f) > 0 {
			user, host, _ := strings.Cut(f[0], "@")
			resource := state.Resource{Kind: state.ResourceKind(f[2]), Name: f[3]}
			acls = append(acls, state.ACL{Principal: "User:" + user, Operation: state.Operation(f[1]), Resource: resource, Host: cmp.Or(host, "*"), Deny: len(f) > 4})
		}
	}
	return state.SortedACLs(acls)
}

func TestLockouts(t *testing.T) {
	const (
		cluster                  = " cluster kafka-cluster"
		admin                    = "me Alter" + cluster + ","
		full                     = admin + "me All topic *,"
		node                     = "node ClusterAction" + cluster
		refused, limited, fenced = "error locks_out_ballast", "warning limits_ballast", "error cluster_lockout"
	)
	for _, c := range []struct {
		name, stays, revoke, grant string
		want                       string
	}{
		{"its rights on topics", admin, "me All topic *", "", refused},
		{"narrower rights", admin, "me All topic *", "me All topic orders", refused},
		{"wider rights", admin, "me All topic orders", "me All topic *", ""},
		{"a right that it does not use", admin + "me Describe topic *", "me Read topic orders", "", ""},
		{"its journal", admin + "me Describe topic *", "me Write topic *", "", refused},
		{"its lock", admin, "me Read group journal", "", refused},
		{"everybody's rights", admin, "* All topic *", "", refused},
		{"everybody's rights, as a super user", "", "* All topic *", "", ""},
		{"under a mapped name", "mapped All cluster kafka-cluster", "mapped All topic *", "", refused},
		{"its right to change ACLs", "", admin, "", refused},
		{"a right on the cluster that it does not use", admin, "me IdempotentWrite cluster kafka-cluster", "", ""},
		{"a DENY for itself", full, "", "me Describe topic orders deny", refused},
		{"a DENY for everybody", admin, "", "* All cluster kafka-cluster deny", refused},
		{"a DENY of what it does not do", full, "", "* Write topic other deny", ""},
		{"another admin", admin + "other All cluster kafka-cluster", "other All topic *", "", ""},
		{"the first ACL of an open topic", admin, "", "app Read topic orders", refused},
		{"the first ACL, as a super user", "", "", "app Read topic orders", ""},
		{"the journal's first ACL, without any ACL", "", "", "app Read topic journal", refused},
		{"a DENY for everybody, without any ACL", "", "", "* All topic * deny", refused},
		{"the first ACL of a new topic", admin, "", "app Read topic new", refused},
		{"the first ACL of a later topic", admin, "", "app Read topic later", limited},
		{"the same by a team", admin, "", "team Read topic later", refused},
		{"a safeguard against deletions", full, "", "me Delete topic * deny", limited},
		{"a right that this plan needs", full, "", "me Create topic * deny", refused},
		{"a banned host", full, "", "*@192.0.2.1 All topic * deny", limited},
		{"a ban of its own host", admin + "me@192.0.2.1 All topic *", "", "*@192.0.2.1 All topic * deny", refused},
		{"the brokers' right", full, node, "", fenced},
		{"the brokers' right as the last ACL", "", node, "", fenced},
		{"the brokers' right within All", full, "node All" + cluster, "", fenced},
		{"All is narrowed to it", full, "node All" + cluster, node, ""},
		{"it is narrowed to one host", full, node, "node@192.0.2.1 ClusterAction" + cluster, fenced},
		{"a range replaces its host", full, "node@192.0.2.1 All" + cluster, "node@192.0.2.0/24 All" + cluster, fenced},
		{"its range is banned", "node@192.0.2.1 ClusterAction" + cluster, "", "*@192.0.2.0/24 All" + cluster + " deny", fenced},
		{"everybody keeps it", full + "* ClusterAction" + cluster, node, "", ""},
		{"everybody loses it", full, "* ClusterAction" + cluster, "", fenced},
		{"it is denied to everybody", full + node, "", "* ClusterAction" + cluster + " deny", fenced},
		{"it is denied to one who lacks it", full + node, "", "app All" + cluster + " deny", ""},
		{"with consent", full, "consenting All" + cluster, "", "warning cluster_lockout"},
		{"the first ACL of an open cluster", "", "", "app IdempotentWrite" + cluster, fenced},
		{"the first ACLs serve all", "", "", admin + node, ""},
		{"the first ACL of a closed cluster", "app Read group web", "", "app IdempotentWrite" + cluster, ""},
	} {
		live := &state.Snapshot{
			Topics: []state.Topic{{Name: "orders"}},
			Access: &state.Access{Authorizer: true, Reader: []string{"User:me"}, Groups: []string{"web"}, ACLs: parseACLs(c.stays + "," + c.revoke)},
		}
		change := AccessChange{Grants: parseACLs(c.grant), Revocations: parseACLs(c.revoke)}
		change.Principal = parseACLs(c.grant + "," + c.revoke)[0].Principal
		p := &Plan{Access: []AccessChange{change}, Journal: config.Journal{Backend: config.KafkaJournal, Topic: "journal"}}
		p.Changes = []Change{{Topic: "new", Action: Create}}
		p.Access[0].AllowClusterLockout = change.Principal == "User:consenting"
		found := Lockouts(p, live, func(g config.Grantee) bool { return g.Principal == "User:team" })
		got := strings.Join(lists.Map(found, func(d diag.Diagnostic) string { return string(d.Severity) + " " + d.Code }), "; ")
		if got != c.want {
			t.Errorf("%s: got %q, want %q: %v", c.name, got, c.want, lists.Map(found, diag.Diagnostic.Message))
		}
	}
}

func TestAPlanKeepsTheRightToConfigureBrokersIfItNeedsIt(t *testing.T) {
	copies := []Assignment{{Before: []state.BrokerID{1}, After: []state.BrokerID{2}}}
	for name, c := range map[string]struct {
		plan    Plan
		refused bool
	}{
		"only access":             {Plan{}, false},
		"a throttled copy":        {Plan{Changes: []Change{{Topic: "orders", Action: Update, Assignments: copies}}}, true},
		"a move between log dirs": {Plan{LogDirMoves: make([]LogDirMove, 1)}, true},
		"a plain value":           {Plan{Values: make([]ValueChange, 1)}, true},
	} {
		const right = "me AlterConfigs cluster kafka-cluster"
		acls := parseACLs("me Alter cluster kafka-cluster, me DescribeConfigs cluster kafka-cluster, me All topic *," + right)
		live := &state.Snapshot{
			Topics: []state.Topic{{Name: "orders"}},
			Access: &state.Access{Authorizer: true, Reader: []string{"User:me"}, ACLs: acls},
		}
		c.plan.Access = []AccessChange{{Grantee: config.Grantee{Principal: "User:me"}, Revocations: parseACLs(right)}}
		found := Lockouts(&c.plan, live, func(config.Grantee) bool { return false })
		if diag.HasErrors(found) != c.refused {
			t.Errorf("%s: got %v, want refused = %v", name, lists.Map(found, diag.Diagnostic.Message), c.refused)
		}
	}
}

func TestTheFirstACLsAreRefusedOnlyInDoubt(t *testing.T) {
	for want, access := range map[string]state.Access{
		"locks_out_ballast cluster_lockout": {},
		"cluster_lockout":                   {BrokersNeedACLs: true},
		"":                                  {BrokersNeedACLs: true, ControllersNeedACLs: true},
	} {
		access.Reader, access.Groups = []string{"User:me"}, []string{"web"}
		p := &Plan{
			Access:  []AccessChange{{Grants: parseACLs("ci Alter cluster kafka-cluster, ci Describe topic *, ci Read topic journal")}},
			Journal: config.Journal{Backend: config.KafkaJournal, Topic: "journal"},
		}
		found := Lockouts(p, &state.Snapshot{Access: &access}, func(config.Grantee) bool { return false })
		if got := strings.Join(lists.Map(found, func(d diag.Diagnostic) string { return d.Code }), " "); got != want {
			t.Errorf("with %+v: got %q, want %q", access, got, want)
		}
	}
}

func TestNoStepLeavesWiderAccessThanBeforeOrAfter(t *testing.T) {
	change := AccessChange{
		Grantee:     config.Grantee{Principal: "User:app"},
		Grants:      parseACLs("app Read topic *, app Read topic new deny"),
		Revocations: parseACLs("app Write topic *, app Write topic old deny"),
	}
	var got []string
	for _, s := range Order(&Plan{Access: []AccessChange{change}}) {
		got = append(got, fmt.Sprint(s.Kind == Grant, s.ACLs, s.Needs))
	}
	const want = `true [DENY Read on topic "new"] []; true [Read on topic "*"] [1]; ` +
		`false [Write on topic "*"] [1 2]; false [DENY Write on topic "old"] [1 2 3]`
	if strings.Join(got, "; ") != want {
		t.Errorf("got %+v, want strings.Join(got, ; ) = %v", got, want)
	}
}
