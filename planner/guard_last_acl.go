package planner

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// lastACLs holds back the revocations that could open a resource to everybody. See plans.KeptACL.
func lastACLs(c *clusterModel, p *plans.Plan, _ *state.Snapshot) []plans.Hold {
	d, s := c.fullConfig, c.snapshot
	if len(p.Access) == 0 || !s.Access.MayBeOpen(d.Cluster.Hosted) {
		return nil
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
	if len(kept) == 0 {
		return nil
	}
	h := plans.Hold{Until: plans.UntilEdit, Why: refusalToOpen(d, s.Access, p, kept), IsAlone: true}
	for _, k := range kept {
		h.Add(plans.ACLKey(k.ACL), k.Reason())
	}
	return []plans.Hold{h}
}

func refusalToOpen(d *config.Desired, live *state.Access, p *plans.Plan, kept []plans.KeptACL) diag.Diagnostic {
	keepsFirst := func(c plans.AccessChange) bool { return slices.Contains(c.Revocations, kept[0].ACL) }
	first := p.Access[slices.IndexFunc(p.Access, keepsFirst)]
	resources := lists.SortedUnique(lists.Map(kept, func(k plans.KeptACL) string { return k.Protects.Describe() }))
	keeps := lists.Map(kept, func(k plans.KeptACL) string { return fmt.Sprintf("%q keeps %s", k.Principal, k.ACL) })
	return whyHeld(plans.AccessAddress(first.Grantee), plans.LastACL, first.Source,
		fmt.Sprintf("Without %s, %s could be open to everybody",
			english.PluralWord(len(resources), "its last ACL", "their last ACLs"), phrase.Few("%s", resources)),
		fmt.Sprintf("%s So %s. If it is true, grant another ACL, such as Describe for ballast's principal.",
			whyOpen(live), phrase.Few("%s", keeps)), consentToOpen(d, kept))
}

// whyOpen returns a sentence that says why a cluster counts as open.
func whyOpen(live *state.Access) string {
	if live.Openness == state.OpennessUnread {
		return "A broker's configs cannot be read, so it may set " + state.AllowEveryoneConfig + "."
	}
	return "A broker sets " + state.AllowEveryoneConfig + ", and hides the value."
}

// consentToOpen returns the block with which all the ACLs can go.
func consentToOpen(d *config.Desired, kept []plans.KeptACL) diag.Remedy {
	topics := lists.Map(kept, func(k plans.KeptACL) string { return plans.TopicIn(k.Protects) })
	remedy := diag.Remedy{Purpose: "If it is false, or everybody may have access"}
	remedy.Declare, remedy.Notes = blockToIgnore(d, plans.LastACL, topics)
	return remedy
}

// blockToIgnore returns the block that turns a warning off for some topics, and for those of an existing block. The
// topic "" stands for another kind of resource, which needs the whole warning off.
func blockToIgnore(d *config.Desired, code diag.Code, topics []string) (block string, notes []string) {
	body := ""
	if !slices.Contains(topics, "") {
		body = " topics = " + hclList(slices.Concat(d.IgnoredWarnings[code], topics)) + " "
	}
	if d.IgnoredWarnings[code] != nil {
		notes = []string{"It replaces your existing block."}
	}
	return fmt.Sprintf("ignore_warning %q {%s}", code, body), notes
}

// hclList returns names as a sorted list in HCL.
func hclList(names []string) string {
	return "[" + strings.Join(lists.Map(lists.SortedUnique(names), config.QuoteHCL), ", ") + "]"
}
