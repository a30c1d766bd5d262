package config

import (
	"fmt"
	"strings"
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

		`principal "User:x" { reads = ["a*"] }`:                 "not_allowed_in_team",
		`principal "User:x" { reads = ["*"] }`:                  "not_allowed_in_team",
		`principal "User:x" { owns = ["b.dlq*"] }`:              "not_allowed_in_team",
		`principal "User:x" { writes = ["one*"] }`:              "not_allowed_in_team",
		`principal "User:x" { groups = ["other"] }`:             "not_allowed_in_team",
		`principal "User:*" {}`:                                 "not_allowed_in_team",
		`principal "User:ballast" {}`:                           "not_allowed_in_team",
		`principal "User:x" { reads = ["*.dlq"] }`:              "invalid_value",
		`principal "User:x" { groups = [""] }`:                  "invalid_value",
		`principal "x" {}`:                                      "invalid_name",
		`principal "User:a b" {}`:                               "",
		`principal "User:x*" { reads = [] }`:                    "invalid_name",
		`principal "User:CN=*.example.com" { reads = ["a.x"] }`: "",
	} {
		if code != "" {
			code += " teams/a/x.hcl:1"
		}
		if got := codesAt(Load(write(t, "main.hcl", top, "teams/a/x.hcl", text), Options{})); got != code {
			t.Errorf("%s: got %s, want %v", text, got, code)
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
		`{User:top } +[] -[Read on topic "a*" DENY Read on topic "a*" DENY Read on topic "a.1" DENY Read on topic "b.1"]`,
		`{User:top a} +[Read on topic "a.2"] -[]`,
		`{User:top b} +[] -[Read on topic "b.1"]`,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestTeamsStayInsideTheirPatternsInAllowBlocks(t *testing.T) {
	for rule, code := range map[string]string{
		`allow resources = ["topic:a.*", "group:a.x"]`:                   "",
		`deny resources = ["topic:a.x"]`:                                 "not_allowed_in_team",
		`allow resources = ["cluster"]`:                                  "not_allowed_in_team",
		`allow resources = ["user:a.x"]`:                                 "not_allowed_in_team",
		`allow resources = ["topic:*"]`:                                  "not_allowed_in_team",
		"allow resources = [\"topic:*\"]\npattern_type = \"literal\"":    "not_allowed_in_team",
		"allow resources = [\"topic:one\"]\npattern_type = \"prefixed\"": "not_allowed_in_team",
		`allow resources = ["a.x"]`:                                      "invalid_value",
		`allow resources = ["topic:a.*.x"]`:                              "invalid_value",
		`allow resources = null`:                                         "invalid_value",
		`allow hosts = ["*"]`:                                            "missing_attribute",
		"allow resources = [\"topic:a.x\"]\nhosts = [\"\"]":              "invalid_value",
		"allow resources = [\"topic:a.x\"]\nhosts = [\"\\u001b\"]":       "invalid_value",
		"allow resources = [\"topic:a.x\"]\nhosts = []":                  "invalid_value",
	} {
		kind, attributes, _ := strings.Cut(rule, " ")
		text := "principal \"User:x\" {\n" + kind + " {\noperations = [\"Alter\"]\n" + attributes + "\n}\n}"
		l := Load(write(t, "main.hcl", `team "a" { topics = ["a.*", "one", "kafka-*", "?"] }`, "teams/a/x.hcl", text), Options{})
		if got, _, _ := strings.Cut(codesAt(l), " "); got != code || l.Desired.Principals[0].Broken != (code != "") {
			t.Errorf("%s gives %s", rule, printed(t, l))
		}
	}
}

func TestOnlyTheTopFolderCanDeclareAnUnreadablePrincipal(t *testing.T) {
	const team, block = `team "a" { topics = ["a*"] }`, "principal \"User:\\n\" {\nallow {\nresources = [\"group:a\"]\noperations = [\"Read\"]\n}\n}"
	for file, want := range map[string]string{"top.hcl": "unusual_name", "teams/a/x.hcl": "invalid_value"} {
		if got := codesAt(Load(write(t, "main.hcl", team, file, block), Options{})); got != want+" "+file+":2" {
			t.Errorf("%s gives %q, want %s in line 2", file, got, want)
		}
	}
}

func TestATeamPaysForTheNumberAndTheLengthOfItsACLs(t *testing.T) {
	const block = "principal \"User:%s\" {\nallow {\nresources = [for i in range(%d) : \"group:a${i}\"]\n" +
		"hosts = [for i in range(100) : \"h${i}\"]\noperations = [\"Read\"]\n}\n}"
	for text, isBroken := range map[string]bool{
		fmt.Sprintf(block, "x", 200):                       false,
		fmt.Sprintf(block, "x", 400):                       true,
		fmt.Sprintf(block, strings.Repeat("x", 30_000), 2): true,
	} {
		l := Load(write(t, "main.hcl", `team "a" { topics = ["a*"] }`, "teams/a/x.hcl", text), Options{})
		if l.Desired.IsBrokenTeam("a") != isBroken {
			t.Errorf("%.200s gives %s", text, codesAt(l))
		}
	}
}

func TestAnACLMustFitInARequest(t *testing.T) {
	long := strings.Repeat("x", 1<<15)
	for _, names := range [][]any{{long, "g", "*"}, {"x", long, "*"}, {"x", "g", long}} {
		const block = "principal \"User:%s\" {\nallow {\nresources = [\"group:%s\"]\nhosts = [%q]\noperations = [\"Read\"]\n}\n}"
		if got, want := codesAt(Load(write(t, "main.hcl", fmt.Sprintf(block, names...)), Options{})), "invalid_value main.hcl:2"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAnAbsentPrincipalIsOnePrincipalOtherThanBallast(t *testing.T) {
	const top = `absent_principal "User:old" {}
cluster "c" {
  sasl {
    mechanism = "SCRAM-SHA-512"
    username  = "ballast"
    password  = "hunter2"
  }
}
`
	for text, code := range map[string]string{
		`absent_principal "User:x" {}`:       "",
		`absent_principal "x" {}`:            "invalid_name main.hcl:9",
		`absent_principal "User:*" {}`:       "invalid_name main.hcl:9",
		`absent_principal "User:ballast" {}`: "locks_out_ballast main.hcl:9",
		`absent_principal "User:old" {}`:     "duplicate_block main.hcl:9",
		`absent_principal "x" { name = [] }`: "invalid_value main.hcl:9",
	} {
		if l := load(t, top+text); codesAt(l) != code || (len(l.Desired.AbsentPrincipals) == 2) != (code == "") {
			t.Errorf("%s retires %v, with\n%s", text, l.Desired.AbsentPrincipals, printed(t, l))
		}
	}
}

func TestAnAbsentPrincipalIsFoundWhereverItIsDeclared(t *testing.T) {
	d := loadValid(t, "absent_principal \"User:c\" {}\nabsent_principal \"User:b\" {}\nabsent_principal \"User:a\" {}")
	for name, want := range map[string]bool{"User:a": true, "User:b": true, "User:c": true, "User:d": false} {
		if absent := d.AbsentPrincipal(name); (absent != nil && absent.Name == name) != want {
			t.Errorf("%s has %+v", name, absent)
		}
	}
}

func TestAnAbsentPrincipalIsTracedToItsBlock(t *testing.T) {
	l := load(t, "quota \"User:old\" {}\nabsent_principal \"User:old\" {}")
	if d := l.Diagnostics; len(d) != 1 || d[0].Address != "principal.User:old" || !strings.Contains(d[0].Detail, "block at main.hcl:2") {
		t.Errorf("got %+v, want one warning about User:old that points to main.hcl:2", d)
	}
	if b := l.Desired.Access(nil)[0].Block; b.Name != "User:old" || b.Source.Line != 2 {
		t.Errorf("its ACLs are managed by %+v, want the block of User:old in line 2", b)
	}
}

func TestAnAbsentPrincipalLosesItsGrantsAndQuotasButNoDenial(t *testing.T) {
	const denial = "principal \"User:old\" {\n deny {\n resources = [\"topic:a.1\"]\n operations = [\"Read\"]\n }\n}"
	var live []state.ACL
	for _, name := range []string{"a.1", "b.1"} {
		acl, _ := Activities[1].acl("User:old", name)
		denied := acl
		denied.Deny = true
		live = append(live, acl, denied)
	}
	for _, c := range []struct{ top, team, want string }{
		{},
		{top: denial},
		{top: `quota "User:old" {}`, want: "principal_absent top.hcl:1"},
		{top: `principal "User:old" { reads = ["a.1", "c"] }`, want: "principal_absent top.hcl:1"},
		{team: `principal "User:old" { reads = ["a.1"] }`, want: "principal_absent teams/a/x.hcl:1"},
		{top: `principal "User:old" { reads = [""] }`, want: "invalid_value top.hcl:1"},
	} {
		l := Load(write(t, "main.hcl", twoTeams+"absent_principal \"User:old\" {}\nquota \"User:new\" {}", "top.hcl", c.top, "teams/a/x.hcl", c.team), Options{})
		if codesAt(l) != c.want || valuesOf(l.Desired) != "quota.User:new map[]" {
			t.Errorf("%s%s leaves %s, with\n%s\nwant only the quota of User:new, with %q",
				c.top, c.team, valuesOf(l.Desired), printed(t, l), c.want)
		}
		a := l.Desired.Access(live)[0]
		if got := fmt.Sprintf("+%v -%v", a.Missing(), a.Surplus()); got != `+[] -[Read on topic "a.1" Read on topic "b.1"]` || a.Broken {
			t.Errorf("%s%s gives %s; broken: %t", c.top, c.team, got, a.Broken)
		}
	}
}

func TestAPlanLeavesAloneAnACLThatNoBlockCanDeclare(t *testing.T) {
	const decomposed = "cafe\u0301" // HCL would turn the letter and its accent into one character.
	for name, change := range map[string]func(*state.ACL){
		"an unknown operation":       func(a *state.ACL) { a.Operation = "Teleport" },
		"an empty name":              func(a *state.ACL) { a.Name = "" },
		"a principal that HCL edits": func(a *state.ACL) { a.Principal = "User:" + decomposed },
		"a name that HCL edits":      func(a *state.ACL) { a.Name = decomposed },
		"a host that HCL edits":      func(a *state.ACL) { a.Host = decomposed },
	} {
		acl, _ := Activities[1].acl("User:a", "orders")
		before := CanDeclare(acl)
		if change(&acl); !before || CanDeclare(acl) {
			t.Errorf("%s: got %t before the change, and %t after it", name, before, CanDeclare(acl))
		}
	}
}

func TestOnlyAnOrdinaryNameCanBeListedInAnAttribute(t *testing.T) {
	for name, want := range map[string]string{
		"app": "groups", strings.Repeat("x", 1000): "groups", strings.Repeat("x", 1001): "", "app ": "", "cafe\u0301": "",
	} {
		acl := state.ACL{Principal: "User:a", Resource: state.Resource{Kind: state.OnGroup, Name: name}, Operation: state.OpRead, Host: "*"}
		if got := AttributeOf(acl); got != want {
			t.Errorf("%.20q with %d bytes belongs in %q, want %q", name, len(name), got, want)
		}
	}
}
