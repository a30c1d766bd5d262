package planner

import (
	"fmt"
	"slices"
	"strings"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// keepLastACLs takes the revocations out of a plan that could open a resource to everybody. See plans.KeptACL.
func keepLastACLs(d *config.Desired, s *state.Snapshot, p *plans.Plan, r *diagnostics) {
	if len(p.Access) == 0 || !s.Access.MayBeOpen(d.Cluster.Hosted) {
		return
	}
	grants, revocations := plans.ChangedACLs(p.Access)
	kept := p.KeptACLs(s, state.SortedACLs(s.ACLs(), grants), revocations, func(resource state.Resource) bool {
		topic := plans.TopicIn(resource)
		if change := p.ChangeOf(topic); change != nil && change.Action == plans.Delete {
			return true
		}
		isIgnored := d.IgnoredWarnings.Has(plans.LastACL, topic)
		if isIgnored {
			p.IgnoredWarnings = lists.SortedUnique(append(p.IgnoredWarnings, plans.LastACL))
		}
		return isIgnored
	})
	protects := map[state.ACL]state.Resource{}
	for _, k := range kept {
		protects[k.ACL] = k.Protects
	}
	isKept := func(acl state.ACL) bool { return protects[acl] != state.Resource{} }
	remedy := consentToOpen(d, kept)
	for i := range p.Access {
		c := &p.Access[i]
		for _, acl := range lists.Filter(c.Revocations, isKept) {
			k := plans.KeptACL{ACL: acl, Protects: protects[acl]}
			leaveOutRevocation(p, k, refusalToOpen(s.Access, c, k, remedy), r)
		}
		c.Revocations = slices.DeleteFunc(c.Revocations, isKept)
	}
	isEmpty := func(c plans.AccessChange) bool { return len(c.Grants)+len(c.Revocations) == 0 }
	p.Access = slices.DeleteFunc(p.Access, isEmpty)
}

// leaveOutRevocation records that an ACL stays. In a merge, an error would also stop the principal's other revocations.
// So it is a warning there, which only the review turns into an error.
func leaveOutRevocation(p *plans.Plan, k plans.KeptACL, refusal diag.Diagnostic, r *diagnostics) {
	if !p.Scope.IsMerge {
		p.LeaveOut(plans.ACLKey(k.ACL), k.Reason(), refusal)
		return
	}
	refusal.Severity = diag.SeverityWarning
	r.list = append(r.list, refusal)
	p.Unmet = append(p.Unmet, plans.Unmet{Key: plans.ACLKey(k.ACL), State: plans.Blocked, Reason: k.Reason()})
}

func refusalToOpen(live *state.Access, c *plans.AccessChange, k plans.KeptACL, remedy diag.Remedy) diag.Diagnostic {
	why := "A broker sets " + state.AllowEveryoneConfig + ", and hides the value."
	if live.Openness == state.OpennessUnread {
		why = "A broker's configs cannot be read, so it may set " + state.AllowEveryoneConfig + "."
	}
	refusal := newDiagnostic(diag.SeverityError, plans.LastACL, "", c.Source,
		fmt.Sprintf("Without its last ACL, %s could be open to everybody", k.Protects.Describe()),
		fmt.Sprintf("%s So %q keeps %s. If it is true, grant another ACL, such as Describe for ballast's principal.",
			why, k.Principal, k.ACL), remedy)
	refusal.Address = string(plans.AccessAddress(c.Grantee))
	return refusal
}

// consentToOpen returns the block with which all the ACLs can go. It keeps the topics of an existing block.
func consentToOpen(d *config.Desired, kept []plans.KeptACL) diag.Remedy {
	body := ""
	topics := lists.Map(kept, func(k plans.KeptACL) string { return plans.TopicIn(k.Protects) })
	if !slices.Contains(topics, "") {
		all := lists.SortedUnique(slices.Concat(d.IgnoredWarnings[plans.LastACL], topics))
		body = " topics = [" + strings.Join(lists.Map(all, config.QuoteHCL), ", ") + "] "
	}
	remedy := diag.Remedy{
		Purpose: "If it is false, or everybody may have access",
		Declare: fmt.Sprintf("ignore_warning %q {%s}", plans.LastACL, body),
	}
	if d.IgnoredWarnings[plans.LastACL] != nil {
		remedy.Notes = []string{"It replaces your existing block."}
	}
	return remedy
}
