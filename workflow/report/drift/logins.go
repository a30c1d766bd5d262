package drift

import (
	"slices"

	"ballast/config/diag"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// This file has what differs for logins. Somebody may have reset or deleted one because its password has leaked, so the
// report's last command never undoes that.

// isOfLoginBlock reports whether the item is a difference from a scram_credential block.
func (i *Item) isOfLoginBlock() bool {
	return i.Address.IsLogin() && slices.Contains(i.causes, i.Address)
}

// canImport reports whether import -update can keep the difference of a login.
func (i *Item) canImport(s *state.Snapshot) bool {
	e, _ := i.Address.Entity()
	live, _ := s.ValuesOf(e)
	return !e.HasSeveralVersions(live)
}

// suggestLoginUndos gives each login that differs its own command, if that works. A login with a blocked change gets
// none, because that change has the command which sets its new version.
func (r *Report) suggestLoginUndos(planOf func(targets []string) *plans.Plan) {
	var items []*Item
	for i := range r.Durable {
		item := &r.Durable[i]
		if !item.isOfLoginBlock() {
			continue
		}
		isBlocked := slices.ContainsFunc(r.Blocked, func(c OpenChange) bool { return c.Address == item.Address })
		if !isBlocked {
			item.targets = []string{item.Address.Target()}
			items = append(items, item)
		}
	}
	if items = r.safeToUndo(items, planOf); len(items) == 0 {
		return
	}
	lastItem := map[plans.Address]*Item{}
	for _, item := range items {
		lastItem[item.Address] = item
	}
	for _, c := range planOf(targetsOf(items)).Values {
		item := lastItem[plans.EntityAddress(c.Entity)]
		if item == nil {
			continue
		}
		undo := diag.Remedy{Purpose: "If no password has leaked, undo it"}
		undo.Command = phrase.ApplyCommand.With(phrase.TargetFlags(item.targets)...)
		if c.NewPasswordVersion() != "" {
			undo.Notes = []string{"That brings back the old password. " +
				"If it may have leaked, first merge a higher password_version."}
		}
		if c.EndsForeignPassword() {
			undo.Notes = append(undo.Notes, "The password that another tool has set is then gone for good.")
		}
		item.Remedies = append(item.Remedies, undo)
	}
}
