package flow

import (
	"context"
	"fmt"
	"slices"

	"ballast/apply"
	"ballast/cmd/ballast/internal/failure"
	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/plans"
	"ballast/state"
)

// This file keeps the errors of a team from stopping the others: the team is left out of the plan.
// Merges do the same key by key, in package merge.

// LeaveOutTeams replaces a plan by one that can be applied, if only teams have errors and others
// have work. The new plan still has those errors.
func (m *Planning) LeaveOutTeams(ctx context.Context) { m.leaveOutTeams(ctx, errorsOf) }

// MakePlanToApply is MakePlan and LeaveOutTeams. It also leaves out a team whose changes apply
// would refuse, such as for missing consent.
func (r *Apply) MakePlanToApply(ctx context.Context) {
	r.MakePlan(ctx)
	r.leaveOutTeams(ctx, func(p *plans.Plan) []diag.Diagnostic {
		if p.Errored {
			return errorsOf(p)
		}
		if errs := asDiagnostics(apply.CheckPlan(p)); len(errs) > 0 {
			return errs
		}
		return r.refusalByCluster(ctx, p)
	})
}

func (m *Planning) leaveOutTeams(ctx context.Context, objections func(*plans.Plan) []diag.Diagnostic) {
	if m.Snapshot == nil || len(m.Loaded.Desired.Teams) == 0 {
		return
	}
	s := &separation{planning: *m, desired: m.Loaded.Desired, objections: objections}
	rest := s.separate(ctx, m.Plan)
	if rest == nil || len(rest.Steps) == 0 {
		return
	}
	if early := s.earlyRevocations(rest); len(early) > 0 {
		m.Plan.Diagnostics, m.Plan.Errored = append(m.Plan.Diagnostics, early...), true
		return
	}
	rest.Diagnostics, rest.Errored = slices.Concat(s.errors, rest.Diagnostics), true
	for _, name := range s.teams {
		rest.LeftOut = append(rest.LeftOut, plans.TeamAddress(name))
	}
	m.Plan = rest
}

// BlameTeams gives the errors of the plan that have no address those of the teams that cause them.
// d is the configuration of the plan.
func (m *Planning) BlameTeams(ctx context.Context, d *config.Desired) {
	if len(d.Teams) == 0 || !slices.ContainsFunc(m.Plan.Diagnostics, diag.IsGeneralError) {
		return
	}
	if s := (&separation{planning: *m, desired: d, objections: errorsOf}); s.separate(ctx, m.Plan) != nil {
		m.Plan.Diagnostics = slices.Concat(s.errors, slices.DeleteFunc(m.Plan.Diagnostics, isError))
	}
}

// LeftOut returns an error if the plan of a run leaves out teams.
func (r *Apply) LeftOut() error {
	if r.Plan == nil || len(r.Plan.LeftOut) == 0 {
		return nil
	}
	return failure.New("Not applied because of errors: "+phrase.List("%s", r.Plan.LeftOut),
		"Correct them, and plan again. To see them: %s", r.Suggest("plan", "-target", string(r.Plan.LeftOut[0])))
}

func isError(d diag.Diagnostic) bool { return d.Severity == diag.SeverityError }

func errorsOf(p *plans.Plan) []diag.Diagnostic { return lists.Filter(p.Diagnostics, isError) }

// separation finds the teams without which a plan can be applied.
type separation struct {
	planning   Planning // a copy, whose options can change
	desired    *config.Desired
	objections func(*plans.Plan) []diag.Diagnostic

	teams  []string          // that are left out, sorted
	errors []diag.Diagnostic // of those teams
}

// separate returns the plan without the teams that have errors. It returns nil if there are none, or
// if errors remain.
func (s *separation) separate(ctx context.Context, p *plans.Plan) *plans.Plan {
	for errs := s.objections(p); len(errs) > 0; errs = s.objections(p) {
		blamed := lists.Filter(errs, func(d diag.Diagnostic) bool { return s.isIn(s.teamOf(d)) })
		if len(blamed) == 0 && len(s.objections(s.planOnly(ctx, nil))) == 0 {
			blamed = s.errorsAlone(ctx, s.workByTeam(p))
		}
		if len(blamed) == 0 {
			return nil
		}
		s.errors = append(s.errors, blamed...)
		s.teams = lists.SortedUnique(lists.Map(s.errors, s.teamOf))
		options := &s.planning.Planner
		options.ConfigDiagnostics = lists.Filter(options.ConfigDiagnostics, func(d diag.Diagnostic) bool {
			return !slices.Contains(s.teams, s.teamOf(d))
		})
		p = s.planning.PlanWithin(ctx, s.desired.WithoutTeams(s.teams), plans.Scope{})
	}
	if len(s.teams) == 0 {
		return nil
	}
	return p
}

func (s *separation) teamOf(d diag.Diagnostic) string {
	return plans.Address(d.Address).Team(s.desired)
}

// isIn reports whether a team is still in the plan. It is false for "".
func (s *separation) isIn(team string) bool { return team != "" && !slices.Contains(s.teams, team) }

// workByTeam returns, for each team, the addresses that a plan changes and the principals in its scope.
func (s *separation) workByTeam(p *plans.Plan) (work [][]plans.Address) {
	var all []plans.Address
	for address := range p.Work() {
		all = append(all, address)
	}
	for _, block := range s.desired.Principals {
		all = append(all, plans.AccessAddress(config.Grantee{Principal: block.Name, Team: block.Folder}))
	}
	byTeam := map[string][]plans.Address{}
	for _, address := range lists.Filter(all, p.Scope.Has) {
		team := address.Team(s.desired)
		byTeam[team] = append(byTeam[team], address)
	}
	for _, team := range s.desired.Teams {
		if s.isIn(team.Name) && len(byTeam[team.Name]) > 0 {
			work = append(work, byTeam[team.Name])
		}
	}
	return work
}

// errorsAlone returns the errors of the teams whose work fails even alone, such as for a full disk or a
// policy about the whole plan. Teams that fail only together, or with a drain, are not to blame.
func (s *separation) errorsAlone(ctx context.Context, work [][]plans.Address) []diag.Diagnostic {
	errs := s.objections(s.planOnly(ctx, slices.Concat(work...)))
	switch half := len(work) / 2; {
	case len(errs) == 0, len(work) == 0:
		return nil
	case half > 0:
		return slices.Concat(s.errorsAlone(ctx, work[:half]), s.errorsAlone(ctx, work[half:]))
	}
	for i := range errs {
		errs[i].Address = string(plans.TeamAddress(work[0][0].Team(s.desired)))
	}
	return errs
}

func (s *separation) planOnly(ctx context.Context, addresses []plans.Address) *plans.Plan {
	alone := s.planning
	alone.Planner.Targets = nil
	return alone.PlanWithin(ctx, s.desired, plans.Only(addresses...))
}

// earlyRevocations returns an error for each ACL that must not go before a team that is left out has
// changed its own: an ALLOW that the team's grant replaces, or a DENY that hides an ALLOW to revoke.
func (s *separation) earlyRevocations(rest *plans.Plan) (errs []diag.Diagnostic) {
	_, revocations := plans.ChangedACLs(rest.Access)
	for _, a := range s.desired.Access(s.planning.Snapshot.ACLs()) {
		if !slices.Contains(s.teams, a.Team) {
			continue
		}
		comesFirst := map[bool][]state.ACL{false: a.Missing(), true: a.Surplus()} // by whether a DENY is revoked
		for _, revoked := range revocations {
			if slices.ContainsFunc(comesFirst[revoked.Deny], revoked.Overlaps) {
				errs = append(errs, failure.Diagnostic(failure.New(
					fmt.Sprintf("Cannot revoke %s from %q while team %q has errors", revoked, revoked.Principal, a.Team),
					"The team's ACLs must change first. Correct its errors, or select other changes with -target."), "revocation_waits"))
			}
		}
	}
	return errs
}
