package findings_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/config"
	"ballast/config/diag"
	"ballast/planner/findings"
	"ballast/state"
	"ballast/test/given"
)

// clusterWithACLs returns a cluster with an authorizer, the topic "fares" and the given ACLs.
func clusterWithACLs(acls ...state.ACL) *state.Snapshot {
	return given.WithACLs(cluster(topic("fares", "", given.On(1, 2, 3))), state.SortedACLs(acls)...)
}

// granting adds a principal block for each ACL to d. The blocks are on lines 1, 2 and so on.
func granting(d config.Desired, acls ...state.ACL) *config.Desired {
	for i, a := range acls {
		d.Principals = append(d.Principals, config.Principal{Name: a.Principal, ACLs: []state.ACL{a}, Source: line(i + 1)})
	}
	return &d
}

func from(host string, a state.ACL) state.ACL {
	a.Host = host
	return a
}

func TestWhichGrantsLackTheirTopic(t *testing.T) {
	read, create := acl("User:app", state.OpRead, "later"), acl("User:app", state.OpCreate, "la*")
	group := read
	group.Kind = state.OnGroup
	absent := config.Desired{Absent: []config.AbsentTopic{{Name: "later"}}}
	for name, test := range map[string]struct {
		d      *config.Desired
		unread string
		lacks  bool
	}{
		"nobody creates it":    {d: granting(config.Desired{}, read), lacks: true},
		"a group":              {d: granting(config.Desired{}, group)},
		"a denial":             {d: granting(config.Desired{}, deny(read))},
		"declared":             {d: granting(config.Desired{Topics: []config.Topic{{Name: "later"}}}, read)},
		"declared with errors": {d: granting(config.Desired{Broken: []string{"later"}}, read)},
		"of a broken team": {
			d: granting(config.Desired{Teams: []config.Team{{Name: "t", Topics: []string{"la*"}, Broken: true}}}, read),
		},
		"the journal":            {d: granting(config.Desired{Journal: config.Journal{Topic: "later"}}, read)},
		"expected":               {d: granting(config.Desired{Unmanaged: config.Unmanaged{Expected: []string{"la*"}}}, read)},
		"topics are hidden":      {d: granting(config.Desired{}, read), unread: "topic"},
		"replicas are hidden":    {d: granting(config.Desired{}, read), unread: "replicas"},
		"groups are hidden":      {d: granting(config.Desired{}, read), unread: "groups", lacks: true},
		"it can create it":       {d: granting(config.Desired{}, read, create)},
		"it can create others":   {d: granting(config.Desired{}, read, acl("User:app", state.OpCreate, "x*")), lacks: true},
		"another can create it":  {d: granting(config.Desired{}, read, acl("User:ops", state.OpCreate, "la*")), lacks: true},
		"absent, though hidden":  {d: granting(absent, read), unread: "topic", lacks: true},
		"absent, though allowed": {d: granting(absent, read, create), lacks: true},
	} {
		t.Run(name, func(t *testing.T) {
			s := clusterWithACLs()
			if test.unread != "" {
				s.Unread = []state.Unread{{What: state.Part(test.unread)}}
			}
			assert.Equal(t, test.lacks, diagnosed(test.d, s, "grant_without_topic") != "")
		})
	}
}

func TestAMissingTopicIsNamedOncePerPrincipal(t *testing.T) {
	d := granting(config.Desired{Teams: []config.Team{{Name: "t", Topics: []string{"fa*"}}}},
		acl("User:a", state.OpRead, "fares"), acl("User:a", state.OpWrite, "fares"), acl("User:a", state.OpRead, "later"),
		acl("User:b", state.OpRead, "later"))
	found := findingsOfPlan(d, clusterWithACLs(), cluster())
	found = withCode("grant_without_topic", found)
	require.Equal(t, "team.t.principal.User:a; principal.User:a; principal.User:b", each(found, address))
	expectLocation(t, found[1], diag.Ineffective, "principal.User:a", line(3))
	assert.Contains(t, found[0].Summary, `"fares", which will be deleted`)
	assert.Contains(t, found[1].Summary, `"later", which does not exist`)
	assert.Equal(t, "later", found[1].Topic())
}

func TestWhichDenialsDefeatAGrant(t *testing.T) {
	read := acl("User:app", state.OpRead, "fares")
	for name, test := range map[string]struct {
		grant, rule state.ACL
		denied      bool
	}{
		"the same":             {read, deny(read), true},
		"no denial":            {read, read, false},
		"of another principal": {read, deny(acl("User:ops", state.OpRead, "fares")), false},
		"of another topic":     {read, deny(acl("User:app", state.OpRead, "trips")), false},
		"the same host":        {from("10.0.0.1", read), deny(from("10.0.0.1", read)), true},
		"all hosts":            {from("10.0.0.1", read), deny(read), true},
		"another host":         {from("10.0.0.1", read), deny(from("10.0.0.2", read)), false},
		"itself a denial":      {deny(read), deny(read), false},
	} {
		t.Run(name, func(t *testing.T) {
			got := diagnosed(granting(config.Desired{}, test.grant), clusterWithACLs(test.rule), "grant_denied")
			assert.Equal(t, test.denied, got != "")
		})
	}
}

func TestEachGrantThatAPlannedDenialDefeatsIsNamed(t *testing.T) {
	d := &config.Desired{Principals: []config.Principal{
		{
			Name: "User:a",
			ACLs: []state.ACL{
				deny(acl("User:a", state.OpRead, "x")), acl("User:a", state.OpRead, "fares"), acl("User:a", state.OpWrite, "fares"),
			},
		},
		{Name: "User:b", ACLs: []state.ACL{acl("User:b", state.OpRead, "fares")}},
	}}
	found := findingsOfPlan(d, clusterWithACLs(),
		clusterWithACLs(deny(acl("User:*", state.OpAll, "a*")), deny(acl("User:*", state.OpAll, "f*"))))
	require.Equal(t, "principal.User:a; principal.User:a; principal.User:b", each(found, address))
	assert.Contains(t, found[1].Summary+found[1].Detail, `"User:a" is denied Write on topic "fares"`)
	assert.Contains(t, found[1].Summary+found[1].Detail, `"User:*" has DENY All on topic "f*"`)
}

func TestMisspeltPrincipals(t *testing.T) {
	reading := func(names []string) (acls []state.ACL) {
		for _, name := range names {
			acls = append(acls, acl(name, state.OpRead, "fares"))
		}
		return acls
	}
	for name, test := range map[string]struct {
		declared, live []string
		meant          string
	}{
		"spaces at the ends": {[]string{"User: app "}, nil, "User:app"},
		"another type":       {[]string{"Group:ops"}, nil, ""},
		"in another case":    {[]string{"User:app"}, []string{"User:App"}, "User:App"},
		"type and case":      {[]string{"USER: app"}, []string{"User:App"}, "User:App"},
		"both are declared":  {[]string{"User:app", "User:App"}, []string{"User:App"}, ""},
		"both have ACLs":     {[]string{"User:App"}, []string{"User:App", "User:app"}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			// The plan gives the declared principals their ACLs.
			found := findingsOfPlan(granting(config.Desired{}, reading(test.declared)...),
				clusterWithACLs(reading(test.live)...), clusterWithACLs(reading(test.declared)...))
			if test.meant == "" {
				assert.Empty(t, withCode("principal_misspelt", found))
				return
			}
			assert.Contains(t, only(t, "principal_misspelt", found).Detail, `Did you mean "`+test.meant+`"?`)
		})
	}
	denials := granting(config.Desired{}, deny(acl("user:a", state.OpRead, "fares")),
		deny(acl("user:a", state.OpWrite, "fares")), deny(acl("user:b", state.OpRead, "fares")))
	assert.Equal(t, "principal.user:a; principal.user:b", each(findings.Diagnose(denials, clusterWithACLs()), address))
}

func TestOnlyADenialThatGoesWidensAccess(t *testing.T) {
	grant := acl("User:a", state.OpRead, "fares")
	stays := deny(acl("User:b", state.OpRead, "fares"))
	goes := deny(acl("User:c", state.OpRead, "fares"))
	found := findingsOfPlan(&config.Desired{}, clusterWithACLs(grant, stays, goes), clusterWithACLs(stays))
	f := only(t, "wide_access", found)
	expectLocation(t, f, diag.Risky, "principal.User:c", diag.Source{})
}
