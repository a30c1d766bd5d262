package plans

import (
	"fmt"
	"strings"
	"testing"

	"ballast/config"
	"ballast/state"
)

// parseACLs parses a comma-separated list of ACLs, each written as "USER OPERATION KIND NAME
// [deny]".
func parseACLs(text string) []state.ACL {
	var acls []state.ACL
	for rule := range strings.SplitSeq(text, ",") {
		if f := strings.Fields(rule); len(f) > 0 {
			resource := state.Resource{Kind: state.ResourceKind(f[2]), Name: f[3]}
			acls = append(acls, state.ACL{Principal: "User:" + f[0], Operation: state.Operation(f[1]), Resource: resource, Host: "*", Deny: len(f) > 4})
		}
	}
	return state.SortedACLs(acls)
}

func TestLockouts(t *testing.T) {
	const admin = "me Alter cluster kafka-cluster,"
	for _, c := range []struct {
		name, stays, revoke, grant string
		locksOut                   bool
	}{
		{"its rights on topics", admin, "me All topic *", "", true},
		{"narrower rights", admin, "me All topic *", "me All topic orders", true},
		{"wider rights", admin, "me All topic orders", "me All topic *", false},
		{"a right that it does not use", admin + "me Describe topic *", "me Read topic orders", "", false},
		{"its journal", admin + "me Describe topic *", "me Write topic *", "", true},
		{"its lock", admin, "me Read group journal", "", true},
		{"everybody's rights", admin, "* All topic *", "", true},
		{"everybody's rights, as a super user", "", "* All topic *", "", false},
		{"under a mapped name", "mapped All cluster kafka-cluster", "mapped All topic *", "", true},
		{"its right to change ACLs", "", admin, "", true},
		{"a right on the cluster that it does not use", admin, "me IdempotentWrite cluster kafka-cluster", "", false},
		{"a DENY for itself", admin, "", "me AlterConfigs topic other deny", true},
		{"a DENY for everybody", admin, "", "* All cluster kafka-cluster deny", true},
		{"a DENY of what it does not do", admin, "", "* Write topic other deny", false},
		{"another admin", admin + "other All cluster kafka-cluster", "other All topic *", "", false},
		{"the first ACL of an open topic", admin, "", "app Read topic orders", true},
		{"the first ACL, as a super user", "", "", "app Read topic orders", false},
	} {
		live := &state.Snapshot{
			Topics: []state.Topic{{Name: "orders"}},
			Access: &state.Access{Authorizer: true, Reader: []string{"User:me"}, ACLs: parseACLs(c.stays + "," + c.revoke)},
		}
		change := AccessChange{Grants: parseACLs(c.grant), Revocations: parseACLs(c.revoke)}
		change.Principal = parseACLs(c.grant + "," + c.revoke)[0].Principal
		p := &Plan{Access: []AccessChange{change}, Journal: config.Journal{Backend: config.KafkaJournal, Topic: "journal"}}
		if found := Lockouts(p, live); (len(found) > 0) != c.locksOut {
			t.Errorf("%s: %v", c.name, found)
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
		t.Error(got)
	}
}
