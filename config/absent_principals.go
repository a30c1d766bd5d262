package config

import (
	"fmt"
	"slices"
	"strings"

	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/state"
)

// AbsentPrincipal is an absent_principal block, which retires a principal. The principal must have no ALLOW
// rule, no quota, and no login that ballast has set. Its DENY rules stay.
type AbsentPrincipal struct {
	Name string
	// DeletePassword also deletes a login whose password another tool has set.
	DeletePassword bool `json:",omitempty"`
	// AllowClusterLockout allows a plan to take ClusterAction away, although the brokers may depend on it.
	AllowClusterLockout bool        `json:",omitempty"`
	Source              diag.Source `json:"-"`
}

// AbsentPrincipal returns the absent_principal block with the given name, or nil. It relies on
// d.AbsentPrincipals being sorted by name.
func (d *Desired) AbsentPrincipal(name string) *AbsentPrincipal {
	compareName := func(a AbsentPrincipal, name string) int { return strings.Compare(a.Name, name) }
	i, found := slices.BinarySearchFunc(d.AbsentPrincipals, name, compareName)
	if !found {
		return nil
	}
	return &d.AbsentPrincipals[i]
}

// HasPrincipals reports whether the configuration declares anything about ACLs.
func (d *Desired) HasPrincipals() bool { return len(d.Principals)+len(d.AbsentPrincipals) > 0 }

// readAbsentPrincipals returns the absent_principal blocks without errors, sorted by name.
func (l *loader) readAbsentPrincipals() (absent []AbsentPrincipal) {
	accepted := map[string]instance{} // It has the blocks without errors so far, by name.
	for _, in := range l.instances("absent_principal") {
		b := l.openInstance(in)
		p := AbsentPrincipal{Name: in.name, Source: sourceOf(in.syntax.DefRange)}
		read(b, "delete_password", &p.DeletePassword, asBool)
		read(b, "allow_cluster_lockout", &p.AllowClusterLockout, asBool)
		earlier, isRepeated := accepted[in.name]
		switch {
		case in.nameUnknown: // There is no name to check. The block has already failed with an error about that.
		case !isName(in.name, principalName) || strings.HasSuffix(in.name, ":*"):
			b.fail("invalid_name", "Invalid name for absent_principal "+phrase.Quote(in.name),
				`Name one principal, such as "User:app". `+
					`To revoke access that is granted to everybody, use a principal block for "User:*".`, in.nameAt)
		case in.name == l.ownPrincipal:
			b.fail("locks_out_ballast", "Principal "+phrase.Quote(in.name)+" is ballast's own",
				"Give ballast other credentials first, or remove the block.", in.nameAt)
		case isRepeated:
			b.fail("duplicate_block", "Duplicate absent_principal "+phrase.Quote(in.name),
				in.duplicateAdvice(earlier), in.nameAt)
		}
		if !*b.failed { // Both read and b.fail set this flag when they report an error.
			accepted[in.name] = in
			absent = append(absent, p)
		}
	}
	slices.SortFunc(absent, func(a, b AbsentPrincipal) int { return strings.Compare(a.Name, b.Name) })
	return absent
}

// ignoreAbsentPrincipals removes from d the grants, quotas and logins that other blocks declare for an
// absent principal. The blocks that declare them get only a warning, because an error would let any
// team prevent the removal of a principal.
func (l *loader) ignoreAbsentPrincipals(d *Desired) {
	warn := func(absent *AbsentPrincipal, what string, at diag.Source) {
		summary := fmt.Sprintf("Principal %s is declared absent, so it gets no %s", phrase.Quote(absent.Name), what)
		detail := fmt.Sprintf("Remove this block, or the absent_principal block at %s.", absent.Source.Place())
		warning := diag.WarningAt("principal_absent", summary, detail, at.Range())
		// Tie the warning to the principal. Without an address, it would appear in every team's pull request.
		warning.Address = Grantee{Principal: absent.Name}.Address()
		l.Set.Add(warning)
	}
	for i := range d.Principals {
		p := &d.Principals[i]
		if absent := d.AbsentPrincipal(p.Name); absent != nil {
			denials := lists.Filter(p.ACLs, func(acl state.ACL) bool { return acl.Deny })
			if len(denials) < len(p.ACLs) {
				warn(absent, "access", p.Source)
			}
			p.ACLs = denials
			// RuleACLCount counts the ACLs that come from allow and deny blocks. Every denial comes from a deny block.
			p.RuleACLCount = len(denials)
		}
	}
	for _, values := range d.Values {
		if absent := d.AbsentPrincipal(values.Principal()); absent != nil {
			blockType := values.Block // For example, "quota".
			warn(absent, blockType, values.Source)
		}
	}
	d.Values = slices.DeleteFunc(d.Values, func(b ValueBlock) bool { return d.AbsentPrincipal(b.Principal()) != nil })
}
