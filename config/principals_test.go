package config

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"ballast/state"
)

func TestTeamsGrantOnlyWhatTheyOwn(t *testing.T) {
	const top = `team "a" { topics = ["a.*", "*.dlq", "one"] }
cluster "c" {
  sasl {
    mechanism = "SCRAM-SHA-512"
    username  = "ballast"
    password  = "hunter2"
  }
}`
	for text, code := range map[string]string{
		`principal "User:x" { reads = ["a.*", "a.b*", "b.dlq", "one"] }`: "",

		`principal "User:x" { reads = ["a*"] }`:     "not_allowed_in_team",
		`principal "User:x" { reads = ["*"] }`:      "not_allowed_in_team",
		`principal "User:x" { owns = ["b.dlq*"] }`:  "not_allowed_in_team",
		`principal "User:x" { writes = ["one*"] }`:  "not_allowed_in_team",
		`principal "User:x" { groups = ["other"] }`: "not_allowed_in_team",
		`principal "User:*" {}`:                     "not_allowed_in_team",
		`principal "User:ballast" {}`:               "not_allowed_in_team",
		`principal "User:x" { reads = ["*.dlq"] }`:  "invalid_value",
		`principal "User:x" { groups = [""] }`:      "invalid_value",
		`principal "x" {}`:                          "invalid_name",
		`principal "User:x*" {}`:                    "invalid_name",
	} {
		if code != "" {
			code += " teams/a/x.hcl:1"
		}
		if got := codesAt(Load(write(t, "main.hcl", top, "teams/a/x.hcl", text), Options{})); got != code {
			t.Errorf("%s: %s", text, got)
		}
	}
}

func TestBlocksAddUpAndRevokeOnlyWithinTheirReach(t *testing.T) {
	d := Load(write(t, "main.hcl", twoTeams+`principal "User:top" { reads = ["a.1"] }`,
		"teams/a/x.hcl", "principal \"User:top\" { reads = [\"a.2\"] }\nprincipal \"User:team\" {}"), Options{}).Desired
	var live []state.ACL
	for _, principal := range []string{"User:top", "User:team", "User:undeclared"} {
		for _, name := range []string{"a.1", "b.1", "a*"} {
			acl, _ := Activities[1].acl(principal, name)
			denied := acl
			denied.Deny = true
			live = append(live, acl, denied)
		}
	}
	var got []string
	for _, a := range d.Access(live) {
		got = append(got, fmt.Sprintf("%v +%v -%v", a.Grantee, a.Missing(), a.Surplus()))
	}
	want := []string{
		`{User:team a} +[] -[Read on topic "a.1"]`,
		`{User:top } +[] -[Read on topic "a*"]`,
		`{User:top a} +[Read on topic "a.2"] -[]`,
		`{User:top b} +[] -[Read on topic "b.1"]`,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}
