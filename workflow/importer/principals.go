package importer

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclwrite"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/state"
)

// This file imports ACLs as principal blocks.

// selectsAccess reports whether the options ask for the ACLs on a team's resources. The team ""
// stands for the resources that no team owns. With Options.Topics, no ACLs are imported, because a
// block with only some of a principal's ACLs would revoke the others.
func (im *importer) selectsAccess(team string) bool {
	return im.options.Topics == nil && (im.team == nil || im.team.Name == team)
}

// hasACLs reports whether the cluster has an authorizer, and its ACLs are known.
func hasACLs(s *state.Snapshot) bool {
	return s.Access != nil && s.Access.Unreadable == "" && s.Access.Authorizer
}

// checkACLs returns the result of hasACLs, and adds a warning if the ACLs could not be read.
func (im *importer) checkACLs() bool {
	if access := im.snapshot.Access; access != nil && access.Unreadable != "" {
		im.warn(diag.Source{}, "The ACLs could not be read, and are left out", access.Unreadable)
	}
	return hasACLs(im.snapshot)
}

// managedGrantees returns the grantees whose ACLs the configuration manages.
func managedGrantees(d *config.Desired, s *state.Snapshot) map[config.Grantee]bool {
	return lists.Set(lists.Map(d.Access(s.ACLs()), func(a *config.Access) config.Grantee { return a.Grantee }))
}

// principalDeclarations compares the principal blocks with the imported cluster. The blocks of a principal add
// up, so a block fits if the cluster has all of its ACLs. The cluster can have more.
func (im *importer) principalDeclarations(d *config.Desired) (all []declaration) {
	s := im.snapshot
	isLive := lists.Set(s.ACLs())
	isLiveAndNotImplied := lists.Set(withoutRedundant(s.ACLs()))
	hasNoAuthorizer := s.Access != nil && s.Access.Unreadable == "" && !s.Access.Authorizer
	for _, p := range d.Principals {
		found := declaration{at: p.Source}
		// A block is worth sharing if it has a new key. An implied ACL grants nothing new, so it gets no key.
		for _, acl := range lists.Filter(p.ACLs, func(acl state.ACL) bool { return isLiveAndNotImplied[acl] }) {
			found.keys = append(found.keys, fmt.Sprintf("acl %#v", acl))
		}
		switch {
		case !im.selectsAccess(p.Folder):
			found.fit = unknownFit
		case hasACLs(s) && lists.All(p.ACLs, func(acl state.ACL) bool { return isLive[acl] }):
			found.fit = fits
		case hasACLs(s): // The cluster lacks some of the block's ACLs.
			found.fit = doesNotFit
		case hasNoAuthorizer && im.options.Update:
			found.fit = unknownFit
		case hasNoAuthorizer: // Without an authorizer, the cluster cannot store ACLs.
			found.fit = doesNotFit
		}
		all = append(all, found)
	}
	return all
}

// withoutRedundant returns the ACLs that no other ACL of the list implies.
func withoutRedundant(acls []state.ACL) []state.ACL { return config.WithoutImplied(acls, acls) }

// principalBlocks returns new blocks for the live ACLs that no block manages yet, and for the ACLs that addSurplusACLs
// finds. It warns of the ACLs that it does not import.
func (im *importer) principalBlocks() (added []newBlock) {
	if !im.checkACLs() {
		return nil
	}
	d, s := im.desired(), im.snapshot
	managed := managedGrantees(d, s)
	ballastPrincipals := s.Access.OwnPrincipals()
	// blocks has the ACLs of each new block. The key has its principal, and the team whose folder gets the block.
	blocks := map[config.Grantee][]state.ACL{}
	var inexpressible, ofBallast []string
	for _, acl := range s.ACLs() {
		grantee := d.GranteeOf(acl)
		blockKey := blockKeyOf(grantee)
		// An update imports only the ACLs of grantees that a block managed before.
		isNewInUpdate := im.options.Update && !im.managedBefore[grantee]
		if !im.selectsAccess(blockKey.Team) || isNewInUpdate {
			continue
		}
		line := fmt.Sprintf("%s: %s", acl.Principal, acl)
		switch {
		case !config.CanDeclare(acl):
			inexpressible = append(inexpressible, line)
		case managed[grantee]: // updatePrincipals or addSurplusACLs handles this ACL.
			continue
		case slices.Contains(ballastPrincipals, acl.Principal):
			ofBallast = append(ofBallast, line)
		default:
			blocks[blockKey] = append(blocks[blockKey], acl)
		}
	}
	im.addSurplusACLs(blocks)
	for _, key := range slices.SortedFunc(maps.Keys(blocks), config.Grantee.Compare) {
		write := func(body *hclwrite.Body) { writeACLs(body, withoutRedundant(blocks[key])) }
		added = append(added, im.ownBlock(folderOf(key.Team)+"principals.hcl", "principal", key.Principal, nil, write))
	}
	im.warnNotImported(inexpressible, "with an unknown operation or resource, or a name that HCL would change")
	im.warnNotImported(ofBallast, "that ballast itself may need")
	return added
}

// blockKeyOf returns the principal and the team of the block that can declare a grantee's ACLs. A team cannot
// declare a wildcard principal, so such a block belongs to no team.
func blockKeyOf(grantee config.Grantee) config.Grantee {
	if strings.HasSuffix(grantee.Principal, ":*") {
		grantee.Team = ""
	}
	return grantee
}

// addSurplusACLs adds ACLs of managed principals to the map of new blocks. A surplus ACL is live but not declared, so a
// plan would revoke it. Usually updatePrincipals writes it into an existing block. If all blocks of the principal are
// shared, that would grant the ACL in other clusters too, so it needs a new block.
func (im *importer) addSurplusACLs(blocks map[config.Grantee][]state.ACL) {
	for _, a := range im.desired().Access(im.snapshot.ACLs()) {
		blockKey := config.Grantee{Principal: a.Principal, Team: a.Block.Folder}
		surplus := a.Surplus()
		if len(surplus) == 0 {
			continue
		}
		if a.IsAbsent {
			im.warn(a.Block.Source, "Not imported: the ACLs of absent principal "+phrase.Quote(a.Principal),
				"To import them, remove its block.")
		} else if im.selectsAccess(a.Team) && im.unsharedBlockOf(a) == nil {
			blocks[blockKey] = state.SortedACLs(append(blocks[blockKey], surplus...))
		}
	}
}

// unsharedBlockOf returns a principal block that manages the access and exists only in the imported cluster.
// It returns nil if there is none.
func (im *importer) unsharedBlockOf(a *config.Access) *config.Principal {
	if !im.hasOtherClusters() {
		return a.Block
	}
	all := im.desired().Principals
	for i, p := range all {
		if p.Name == a.Principal && p.Folder == a.Block.Folder && !im.isShared(im.blockAt(p.Source)) {
			return &all[i]
		}
	}
	return nil
}

// writeACLs writes the attributes and rules of a principal block.
func writeACLs(body *hclwrite.Body, acls []state.ACL) {
	for _, activity := range config.Activities {
		if names := namesIn(activity, acls); names != nil {
			body.SetAttributeValue(activity.Attribute, stringList(names))
		}
	}
	writeRules(body, rulesOf(aclsNeedingRules(acls)))
}

func (im *importer) warnNotImported(lines []string, which string) {
	if len(lines) > 0 {
		im.warn(diag.Source{}, "Not imported: "+phrase.Count(len(lines), "ACL")+" "+which, strings.Join(lines, "\n"))
	}
}

// namesIn returns the names that an attribute such as "writes" must list to grant the ACLs that it
// can express. It returns nil if there are none.
func namesIn(activity config.Activity, acls []state.ACL) []string {
	var names []string
	for _, acl := range acls {
		if config.AttributeOf(acl) == activity.Attribute {
			names = append(names, acl.Glob())
		}
	}
	return names
}

// updatePrincipals edits the principal blocks that no other cluster shares, so that they grant the live ACLs.
func (im *importer) updatePrincipals() {
	d := im.desired()
	if len(d.Principals) == 0 || !im.checkACLs() {
		return
	}
	// Missing ACLs are declared, but not live. Surplus ACLs are live, but not declared.
	var missing []state.ACL
	surplus := map[*config.Principal][]state.ACL{}
	for _, a := range d.Access(im.snapshot.ACLs()) {
		if im.selectsAccess(a.Team) && !a.IsAbsent {
			missing = append(missing, a.Missing()...)
			if added := aclsToDeclare(*a); len(added) > 0 {
				// If all blocks of the principal are shared, principalBlocks adds a new block instead.
				if p := im.unsharedBlockOf(a); p != nil {
					surplus[p] = append(surplus[p], added...)
				}
			}
		}
	}
	missing = state.SortedACLs(missing)
	edits := map[*block][]edit{}
	for i := range d.Principals {
		p := &d.Principals[i]
		if b := im.blockAt(p.Source); !im.isShared(b) && d.AbsentPrincipal(p.Name) == nil {
			edits[b] = append(edits[b], editsOf(p, missing, surplus[p])...)
		}
	}
	im.edit(edits)
}

// aclsToDeclare returns the live ACLs that the blocks must gain once they have lost their missing ACLs. For example,
// a block declares Read, which implies Describe, but only Describe is live. The block loses Read and gains Describe.
func aclsToDeclare(a config.Access) []state.ACL {
	updated := a
	updated.Declared = state.ACLsWithout(a.Declared, a.Missing())
	// If both Read and Describe are live, it is enough to declare Read.
	return config.WithoutImplied(updated.Surplus(), a.Live)
}

// editsOf returns the edits that take the missing ACLs out of a block, and put the added ones into
// it.
func editsOf(p *config.Principal, missing, added []state.ACL) (edits []edit) {
	subject := fmt.Sprintf("principal %q", p.Name)
	// p.ACLs begins with the ACLs from attributes such as "writes". The rest come from rules: allow and deny blocks.
	firstInRules := len(p.ACLs) - p.RuleACLCount
	inAttributes, inRules := p.ACLs[:firstInRules], p.ACLs[firstInRules:]
	wanted := append(state.ACLsWithout(inAttributes, missing), added...)
	for _, activity := range config.Activities {
		if names := namesIn(activity, wanted); !slices.Equal(names, namesIn(activity, inAttributes)) {
			edits = append(edits, edit{subject: subject, path: activity.Attribute, value: stringList(names), at: p.Source})
		}
	}
	kept := state.ACLsWithout(inRules, missing)
	newRules := aclsNeedingRules(added)
	if len(kept) < len(inRules) {
		edits = append(edits, edit{subject: subject, path: replacedRules, rules: append(kept, newRules...), at: p.Source})
	} else if len(newRules) > 0 {
		edits = append(edits, edit{subject: subject, path: addedRules, rules: newRules, at: p.Source})
	}
	return edits
}
