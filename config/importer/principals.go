package importer

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/phrase"
	"ballast/state"
)

// selectsAccess reports whether the options ask for the ACLs on a team's resources. Globs of
// topics select none: a block with only some of its ACLs would revoke the others.
func (o *Options) selectsAccess(team string) bool {
	return o.Topics == nil && (o.Team == nil || o.Team.Name == team)
}

// hasACLs reports whether the ACLs of a snapshot are known, and warns if they were refused.
func (r *Result) hasACLs(s *state.Snapshot) bool {
	if s.Access != nil && s.Access.Unreadable != "" {
		r.warn(diag.Source{}, "The ACLs could not be read, and are left out", s.Access.Unreadable)
		return false
	}
	return s.Access != nil && s.Access.Authorizer
}

// writePrincipals writes blocks for the ACLs that no block manages yet, and lists the ACLs
// that it leaves alone.
func (r *Result) writePrincipals(w *writer, d *config.Desired, s *state.Snapshot, o Options) {
	if !r.hasACLs(s) {
		return
	}
	managed := map[config.Grantee]bool{}
	for _, a := range d.Access(s.ACLs()) {
		managed[a.Grantee] = true
	}
	own := s.Access.OwnPrincipals()
	blocks := map[config.Grantee][]state.ACL{}
	var inexpressible, ofBallast []string
	for _, acl := range s.ACLs() {
		g := d.GranteeOf(acl)
		folder := g
		if strings.HasSuffix(acl.Principal, ":*") {
			folder.Team = "" // teams cannot declare it
		}
		switch line := fmt.Sprintf("%s: %s", acl.Principal, acl); {
		case !o.selectsAccess(folder.Team):
		case !config.CanDeclare(acl):
			inexpressible = append(inexpressible, line)
		case managed[g]:
		case slices.Contains(own, acl.Principal):
			ofBallast = append(ofBallast, line)
		default:
			blocks[folder] = append(blocks[folder], acl)
		}
	}
	for _, g := range slices.SortedFunc(maps.Keys(blocks), config.Grantee.Compare) {
		body := w.block(folderOf(g.Team)+"principals.hcl", "principal", []string{g.Principal})
		acls := config.WithoutImplied(blocks[g], blocks[g])
		for _, activity := range config.Activities {
			if names := namesIn(activity, acls); names != nil {
				body.SetAttributeValue(activity.Attribute, texts(names))
			}
		}
		writeRules(body, withoutAttribute(acls))
	}
	r.Principals = len(blocks)
	r.listACLs(inexpressible, "with an unknown operation or resource, or a name that HCL would change")
	r.listACLs(ofBallast, "that ballast itself may need")
}

func (r *Result) listACLs(lines []string, which string) {
	if len(lines) > 0 {
		r.warn(diag.Source{}, "Left alone: "+phrase.Count(len(lines), "ACL")+" "+which, strings.Join(lines, "\n"))
	}
}

// namesIn returns the value of an attribute in a block that grants some ACLs, or nil.
func namesIn(activity config.Activity, acls []state.ACL) []string {
	var names []string
	for _, acl := range acls {
		if config.AttributeOf(acl) == activity.Attribute {
			names = append(names, acl.Glob())
		}
	}
	return names
}

// principalEdits adds the edits after which the principal blocks grant the live ACLs.
func (r *Result) principalEdits(d *config.Desired, s *state.Snapshot, o Options, byBlock map[diag.Source][]edit) {
	if len(d.Principals) == 0 || !r.hasACLs(s) {
		return
	}
	var missing []state.ACL
	surplus := map[*config.Principal][]state.ACL{}
	for _, a := range d.Access(s.ACLs()) {
		if o.selectsAccess(a.Team) {
			missing = append(missing, a.Missing()...)
			a.Declared = state.ACLsWithout(a.Declared, a.Missing()) // these no longer imply others
			surplus[a.Block] = append(surplus[a.Block], config.WithoutImplied(a.Surplus(), a.Live)...)
		}
	}
	missing = state.SortedACLs(missing)
	for i := range d.Principals {
		p := &d.Principals[i]
		byBlock[p.Source] = append(byBlock[p.Source], editsOf(p, missing, surplus[p])...)
	}
}

// editsOf returns the edits that take the missing ACLs out of a block, and add others to it.
func editsOf(p *config.Principal, missing, added []state.ACL) (edits []edit) {
	subject := fmt.Sprintf("principal %q", p.Name)
	inAttributes, inRules := p.ACLs[:len(p.ACLs)-p.InRules], p.ACLs[len(p.ACLs)-p.InRules:]
	live := append(state.ACLsWithout(inAttributes, missing), added...)
	for _, activity := range config.Activities {
		if names := namesIn(activity, live); !slices.Equal(names, namesIn(activity, inAttributes)) {
			edits = append(edits, edit{subject: subject, path: activity.Attribute, value: texts(names), at: p.Source})
		}
	}
	kept := state.ACLsWithout(inRules, missing)
	if added = withoutAttribute(added); len(kept) < len(inRules) {
		edits = append(edits, edit{subject: subject, path: replacedRules, rules: append(kept, added...), at: p.Source})
	} else if len(added) > 0 {
		edits = append(edits, edit{subject: subject, path: addedRules, rules: added, at: p.Source})
	}
	return edits
}
