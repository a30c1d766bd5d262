package plans

import (
	"slices"

	"ballast/config/diag"
)

// This file answers two questions: can a plan run, and what does it leave out?
//
// An error stops a plan, unless the plan leaves out the part that has the error. The error's field LeftOut then names
// that part. Apply, the summary and drift all rely on this one field, so they cannot disagree.
//
// Plan.Unmet lists more than the parts that are left out. It also has work that waits without an error, such as a drain
// that is postponed for a repair.

// LeaveOut records that the plan leaves out a part because of errs. These errors then do not stop the rest of the plan.
// The caller must have made the plan without that part, and must pass at least one error. The reason goes into Unmet,
// and is a sentence without a full stop.
func (p *Plan) LeaveOut(part Key, reason string, errs ...diag.Diagnostic) {
	for _, d := range errs {
		d.LeftOut = string(part.Address)
		p.Diagnostics = append(p.Diagnostics, d)
	}
	p.Errored = true
	p.Unmet = append(p.Unmet, Unmet{Key: part, State: Blocked, Reason: reason})
}

// LeftOut returns the sorted addresses of the parts that the plan leaves out because of their errors.
func (p *Plan) LeftOut() []Address {
	var addresses []Address
	for _, d := range p.Diagnostics {
		if d.LeftOut != "" {
			addresses = append(addresses, Address(d.LeftOut))
		}
	}
	slices.Sort(addresses)
	return slices.Compact(addresses)
}

// StopsPlan reports whether a diagnostic keeps its plan from being applied.
func StopsPlan(d diag.Diagnostic) bool { return diag.IsError(d) && d.LeftOut == "" }

// CanApply reports whether the plan has no errors, except in the parts that it leaves out.
func (p *Plan) CanApply() bool {
	if !p.Errored {
		return true
	}
	if slices.ContainsFunc(p.Diagnostics, StopsPlan) {
		return false
	}
	// LeaveOut sets Errored too, so a part that is left out explains the flag. Without such a part, the error is unknown,
	// and the plan must not run.
	return len(p.LeftOut()) > 0
}
