package planner

import (
	"maps"
	"slices"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// guard looks at a finished plan, and returns a hold for each cause that makes some of its changes harmful now. The
// argument after is the cluster once the plan is applied. It is nil with Options.OnlyEdits.
//
// A guard changes nothing itself: the planner plans again without the held keys, and asks all guards again. A guard can
// hold any key of a declaration. The planner adds the keys that depend on it, and checkHolds refuses a plan that still
// edits one. Guards also check saved plans: see HeldNow.
type guard func(c *clusterModel, p *plans.Plan, after *state.Snapshot) []plans.Hold

// guards has every guard. Each needs a case in cmd/ballast/e2e/hold_cases_test.go.
var guards = []guard{
	lastACLs, uncleanDefault, prematureDefaults, prematureLowerMinISR, unreadyDeadLetterTopics, retiredDeadLetterTopics,
	prematureGrants, firstACLs, oldPasswords, prematurePartitions, unrequestedLosses,
}

// guardedAttempt plans until no guard holds back another key. All causes that one attempt shows share the next one.
func guardedAttempt(d *config.Desired, s *state.Snapshot, o Options) attempt {
	first := finalAttempt(d, s, o)
	a := first
	for o.hold(a.newHolds) {
		a = finalAttempt(d, s, o)
	}
	if a.plan != first.plan {
		a.plan.Unguarded = first.plan
		reportWhatHeldChangesDo(a.plan, o.holds)
	}
	checkHolds(a.cluster, a.plan)
	return a
}

// hold adds holds to the options, and reports whether they have a new key.
func (o *Options) hold(holds []plans.Hold) bool {
	held := map[plans.Key]bool{}
	maps.Copy(held, o.held)
	for _, h := range holds {
		h.Changes = lists.Filter(h.Changes, func(u plans.Unmet) bool {
			before := len(held)
			maps.Copy(held, lists.Set(h.KeysOf(u.Key)))
			return len(held) > before
		})
		if len(h.Changes) > 0 {
			o.holds = append(o.holds, h)
		}
	}
	isNew := len(held) > len(o.held)
	o.held = held
	return isNew
}

// askGuards returns the holds that a plan still needs.
func askGuards(c *clusterModel, p *plans.Plan, after *state.Snapshot) (holds []plans.Hold) {
	for _, g := range guards {
		holds = append(holds, g(c, p, after)...)
	}
	if len(holds) > 0 {
		plans.AddDependentACLs(holds, p.Access)
	}
	for i := range holds {
		addDependentTopicKeys(&holds[i], p)
	}
	return holds
}

// reportWhatHeldChangesDo adds the diagnostics that only the held changes have. With their errors, the user learns of
// all edits at once. A review also needs their warnings, because a job can apply the changes without another review.
func reportWhatHeldChangesDo(p *plans.Plan, holds []plans.Hold) {
	_, revocations := plans.ChangedACLs(p.Unguarded.Access)
	isRevoked := lists.Set(lists.Map(revocations, plans.ACLKey))
	// The errors of a held revocation must not stop the other revocations.
	holds = lists.Filter(holds, func(h plans.Hold) bool { return !isRevoked[h.Changes[0].Key] })
	if len(holds) == 0 {
		return
	}
	yieldsToBrokerWork := !p.Scope.IsMerge && hasBrokerWork(p) // Otherwise an error stops the plan, as any other does.
	needsNoEdit := slices.ContainsFunc(holds, func(h plans.Hold) bool { return h.Until != plans.UntilEdit })
	isShown := lists.Set(lists.Map(p.Diagnostics, diag.Diagnostic.Key))
	for _, d := range p.Unguarded.Diagnostics {
		switch {
		case isShown[d.Key()]:
		case diag.IsError(d):
			if yieldsToBrokerWork && d.Address != "" {
				d.LeftOut = d.Address
			}
			p.Diagnostics, p.Errored = append(p.Diagnostics, d), true
		case p.Scope.IsMerge && needsNoEdit && d.Address != "" && !repeatsWarningOfBroker(p, d):
			p.Diagnostics = append(p.Diagnostics, d)
		}
	}
}

// repeatsWarningOfBroker reports whether a plan already has a warning about a broker, if only with other numbers.
func repeatsWarningOfBroker(p *plans.Plan, d diag.Diagnostic) bool {
	return plans.Address(d.Address).IsBroker() && slices.ContainsFunc(p.Diagnostics, func(shown diag.Diagnostic) bool {
		return shown.Code == d.Code && shown.Address == d.Address
	})
}

// hold records a hold in a plan, and adds its diagnostic.
func (r *diagnostics) hold(p *plans.Plan, h plans.Hold) { r.list = append(r.list, p.Hold(h)) }

// toApplyFirst returns the remedy that applies what a held change waits for, and then repeats the plan's targets. It
// returns none without targets.
func toApplyFirst(p *plans.Plan, targets ...string) []diag.Remedy {
	if len(targets) == 0 {
		return nil
	}
	r := diag.Remedy{Purpose: "To apply that first", Command: phrase.ApplyCommand.With(phrase.TargetFlags(targets)...)}
	if !p.Scope.IsMerge { // Otherwise the next job applies the held change.
		r.First, r.Command = r.Command, p.ApplyCommand()
	}
	return []diag.Remedy{r}
}

// whyHeld returns the Why of a hold. plans.Plan.Hold chooses its severity.
func whyHeld(
	address plans.Address, code diag.Code, at diag.Source, summary, detail string, remedies ...diag.Remedy,
) diag.Diagnostic {
	d := newDiagnostic(diag.SeverityWarning, code, "", at, summary, detail, remedies...)
	d.Address = string(address)
	if topic, isTopic := address.Topic(); isTopic {
		d.Topic = topic
	}
	return d
}
