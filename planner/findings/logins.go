package findings

import (
	"fmt"
	"slices"

	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
)

// This file says what clients feel when a login changes. Logins with the same effect share a warning.

// loginEffect is a warning whose summary has one %s for the users.
type loginEffect struct{ code, summary, detail string }

// changedLogins returns the warnings about a plan's changes of logins.
func changedLogins(c *cluster, p *plans.Plan) (found []Finding) {
	var effects []loginEffect
	changesWith := map[loginEffect][]plans.ValueChange{}
	for _, change := range lists.Filter(p.Values, plans.ValueChange.IsLogin) {
		for _, e := range effectsOfLogin(c, &change) {
			if changesWith[e] == nil {
				effects = append(effects, e)
			}
			changesWith[e] = append(changesWith[e], change)
		}
	}
	for _, e := range effects {
		users := lists.Map(changesWith[e], plans.ValueChange.Principal)
		found = append(found, Finding{
			Code: e.code, Summary: fmt.Sprintf(e.summary, phrase.List("%q", users)), Detail: e.detail,
			Address: plans.EntityAddress(changesWith[e][0].Entity), Source: changesWith[e][0].Source,
		})
	}
	return found
}

// effectsOfLogin returns the effects of one change. c is the cluster after the plan.
func effectsOfLogin(c *cluster, change *plans.ValueChange) (effects []loginEffect) {
	before, _ := c.live.ValuesOf(change.Entity)
	after, isKnown := c.snapshot.ValuesOf(change.Entity)
	isReplaced := func(v plans.ValueEdit) bool { return v.Before != nil && v.After != nil }
	replaces := slices.ContainsFunc(change.Values, isReplaced)
	drops := slices.ContainsFunc(change.Values, func(v plans.ValueEdit) bool { return v.After == nil })
	undo := "To undo this, you need the old version's password in the file of -scram-passwords."
	if change.EndsForeignPassword() {
		undo = "This cannot be undone, because another tool has set the old password."
	}
	if change.EndsForeignPassword() && replaces {
		undo += " If the new version was in use before, it brings back a password that may have leaked."
	}
	detail := "Open connections and delegation tokens keep working. " + undo
	switch {
	case replaces:
		effects = append(effects, loginEffect{"password_ends", "The old password of %s opens no new connection", detail})
	case drops && len(after) == 0:
		effects = append(effects, loginEffect{"password_ends", "The deleted login of %s opens no new connection", detail})
	case drops:
		summary := "Clients of %s that use the removed mechanism open no new connection"
		effects = append(effects, loginEffect{"password_ends", summary, detail})
	}
	lowers := func(v plans.ValueEdit) bool { return v.After != nil && v.NumberAfter() < v.NumberBefore() }
	if slices.ContainsFunc(change.Values, lowers) {
		effects = append(effects, loginEffect{"password_version_lowered", "An older password of %s works again",
			"Its password_version is lower than the live one. If that password has leaked, use a new version instead."})
	}
	if own := c.live.OwnLogin(); own != nil && isKnown && len(before) == 0 && after[own.Mechanism] == "" {
		effects = append(effects, loginEffect{"mechanism_differs", "The new login of %s lacks " + own.Mechanism,
			"ballast logs in with that mechanism, and the brokers may accept no other. " +
				"Check their sasl.enabled.mechanisms, or add it to the block's mechanisms."})
	}
	return effects
}
