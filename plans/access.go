package plans

import (
	"fmt"
	"slices"
	"strings"

	"ballast/config"
	"ballast/state"
)

// AccessChange has all changes to one principal's ACLs on the resources of one team, or on
// those of no team.
type AccessChange struct {
	config.Grantee
	Source      config.Source `json:"source"`
	Grants      []state.ACL   `json:"grants,omitempty"`
	Revocations []state.ACL   `json:"revocations,omitempty"`
}

// AccessAddress returns "principal.User:app", or "team.payments.principal.User:app".
func AccessAddress(g config.Grantee) Address { return Address(g.Address()) }

// Grantee is the reverse of AccessAddress. It returns false for other addresses.
func (a Address) Grantee() (g config.Grantee, ok bool) {
	rest, ofTeam := strings.CutPrefix(string(a), "team.")
	if ofTeam {
		g.Team, rest, _ = strings.Cut(rest, ".")
	}
	g.Principal, ok = strings.CutPrefix(rest, "principal.")
	return g, ok
}

// ChangedACLs returns all ACLs that some changes grant and revoke, sorted.
func ChangedACLs(changes []AccessChange) (grants, revocations []state.ACL) {
	for i := range changes {
		grants = append(grants, changes[i].Grants...)
		revocations = append(revocations, changes[i].Revocations...)
	}
	return state.SortedACLs(grants), state.SortedACLs(revocations)
}

// checkAccess refuses ACLs that no block of their principal can express. Views would show them
// under the wrong principal, or as another right.
func checkAccess(changes []AccessChange) error {
	for _, c := range changes {
		for _, acl := range slices.Concat(c.Grants, c.Revocations) {
			if acl.Principal != c.Principal || config.AttributeOf(acl) == "" {
				return fmt.Errorf("the plan was edited: it has an ACL that a block of principal %q cannot have", c.Principal)
			}
		}
	}
	return nil
}

// grants come first, so that a new topic can be used at once.
func (o *order) grants(changes []AccessChange) {
	for _, c := range changes {
		if len(c.Grants) > 0 {
			o.add(Step{Kind: Grant, Address: AccessAddress(c.Grantee), ACLs: c.Grants})
		}
	}
}

// revocations come last, and need the grants that can replace them. They do not wait for
// copies: a leaked password must not stay useful until a drain ends. As with deletions, one
// of them waits for the earlier steps, and the others wait for that one.
func (o *order) revocations(changes []AccessChange) {
	var after []int
	var grants []Step
	for _, s := range o.steps {
		isQuick := slices.Contains([]Kind{Grant, CreateTopic, SetConfig, AddPartitions, DeleteTopic}, s.Kind)
		if isQuick && len(s.WaitsFor) == 0 {
			after = append(after, s.ID)
		}
		if s.Kind == Grant {
			grants = append(grants, s)
		}
	}
	first := len(o.steps) + 1
	for _, c := range changes {
		if len(c.Revocations) == 0 {
			continue
		}
		s := Step{Kind: Revoke, Address: AccessAddress(c.Grantee), ACLs: c.Revocations}
		for _, grant := range grants {
			grantee := grant.ACLs[0].Principal
			canReplace := grantee == c.Principal || grantee == state.AnyUser || c.Principal == state.AnyUser
			if canReplace {
				s.need(grant.ID)
			}
		}
		o.add(s, after...)
		after = []int{first}
	}
}
