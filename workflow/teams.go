package workflow

import (
	"context"
	"fmt"
	"slices"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/plans"
	"ballast/state"
)

// This file keeps the errors of a team from stopping the others: the team is left out of the plan.
// Merges do the same key by key, in package merge.

// leaveOutTeams returns a plan that can be applied in place of p, if only teams have errors and
// others have work. The new plan still has those errors. objections says why a plan cannot be applied.
func leaveOutTeams(
	ctx context.Context, seen observation, d *config.Desired, p *plans.Plan, objections func(*plans.Plan) []diag.Diagnostic,
) *plans.Plan {
	if seen.snapshot == nil || len(d.Teams) == 0 {
		return p
	}
	s := &teamFilter{seen: seen, desired: d, objections: objections}
	rest := s.separate(ctx, p)
	if rest == nil || len(rest.Steps) == 0 {
		return p
	}
	if early := s.earlyRevocations(rest); len(early) > 0 {
		p.Diagnostics, p.Errored = append(p.Diagnostics, early...), true
		return p
	}
	rest.Diagnostics, rest.Errored = slices.Concat(s.errors, rest.Diagnostics), true
	for _, name := range s.teams {
		rest.LeftOut = append(rest.LeftOut, plans.TeamAddress(name))
	}
	return rest
}

// attributeErrors gives each error of a plan that has no address that of the team that causes it.
// d is the configuration of the plan.
func attributeErrors(ctx context.Context, seen observation, d *config.Desired, p *plans.Plan) {
	if len(d.Teams) == 0 || !slices.ContainsFunc(p.Diagnostics, diag.IsGeneralError) {
		return
	}
	if s := (&teamFilter{seen: seen, desired: d, objections: errorsOf}); s.separate(ctx, p) != nil {
		p.Diagnostics = slices.Concat(s.errors, slices.DeleteFunc(p.Diagnostics, isError))
	}
}

// LeftOutError returns an error if the plan of a run leaves out teams.
func (r *Apply) LeftOutError() error {
	if r.Plan == nil || len(r.Plan.LeftOut) == 0 {
		return nil
	}
	return diag.Fail("Not applied because of errors: "+phrase.List("%s", r.Plan.LeftOut),
		"Correct them, and plan again. To see them: %s", r.ws.Suggest("plan", "-target", string(r.Plan.LeftOut[0])))
}

func isError(d diag.Diagnostic) bool { return d.Severity == diag.SeverityError }

func errorsOf(p *plans.Plan) []diag.Diagnostic { return lists.Filter(p.Diagnostics, isError) }

// teamFilter finds the teams without which a plan can be applied.
type teamFilter struct {
	seen       observation // a copy, whose options can change
	desired    *config.Desired
	objections func(*plans.Plan) []diag.Diagnostic

	teams  []string          // the teams that are left out, sorted
	errors []diag.Diagnostic // the errors of those teams
}

// separate returns the plan without the teams that have errors. It returns nil if there are none, or
// if errors remain.
func (s *teamFilter) separate(ctx context.Context, p *plans.Plan) *plans.Plan {
	for errs := s.objections(p); len(errs) > 0; errs = s.objections(p) {
		blamed := lists.Filter(errs, func(d diag.Diagnostic) bool { return s.isIncluded(s.teamOf(d)) })
		if len(blamed) == 0 && len(s.objections(s.planOnly(ctx, nil))) == 0 {
			blamed = s.errorsAlone(ctx, s.workByTeam(p))
		}
		if len(blamed) == 0 {
			return nil
		}
		s.errors = append(s.errors, blamed...)
		s.teams = lists.SortedUnique(lists.Map(s.errors, s.teamOf))
		options := &s.seen.options
		options.ConfigDiagnostics = lists.Filter(options.ConfigDiagnostics, func(d diag.Diagnostic) bool {
			return !slices.Contains(s.teams, s.teamOf(d))
		})
		p = s.seen.plan(ctx, s.desired.WithoutTeams(s.teams), plans.Scope{})
	}
	if len(s.teams) == 0 {
		return nil
	}
	return p
}

func (s *teamFilter) teamOf(d diag.Diagnostic) string {
	return plans.Address(d.Address).Team(s.desired)
}

// isIn reports whether a team is still in the plan. It is false for "".
func (s *teamFilter) isIncluded(team string) bool { return team != "" && !slices.Contains(s.teams, team) }

// workByTeam returns, for each team, the addresses that a plan changes and the principals in its scope.
func (s *teamFilter) workByTeam(p *plans.Plan) (work [][]plans.Address) {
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
		if s.isIncluded(team.Name) && len(byTeam[team.Name]) > 0 {
			work = append(work, byTeam[team.Name])
		}
	}
	return work
}

// errorsAlone returns the errors of the teams whose work fails even alone, such as for a full disk or a
// policy about the whole plan. Teams that fail only together, or with a drain, are not to blame.
func (s *teamFilter) errorsAlone(ctx context.Context, work [][]plans.Address) []diag.Diagnostic {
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

func (s *teamFilter) planOnly(ctx context.Context, addresses []plans.Address) *plans.Plan {
	alone := s.seen
	alone.options.Targets = nil
	return alone.plan(ctx, s.desired, plans.Only(addresses...))
}

// earlyRevocations returns an error for each ACL that must not go before a team that is left out has
// changed its own: an ALLOW that the team's grant replaces, or a DENY that hides an ALLOW to revoke.
func (s *teamFilter) earlyRevocations(rest *plans.Plan) (errs []diag.Diagnostic) {
	_, revocations := plans.ChangedACLs(rest.Access)
	for _, a := range s.desired.Access(s.seen.snapshot.ACLs()) {
		if !slices.Contains(s.teams, a.Team) {
			continue
		}
		leftOut := slices.Concat(
			lists.Map(a.Missing(), func(acl state.ACL) plans.ACLChange { return plans.ACLChange{ACL: acl} }),
			lists.Map(a.Surplus(), func(acl state.ACL) plans.ACLChange { return plans.ACLChange{ACL: acl, Revokes: true} }),
		)
		for _, revoked := range revocations {
			if slices.ContainsFunc(leftOut, plans.ACLChange{ACL: revoked, Revokes: true}.Needs) {
				errs = append(errs, diag.FromError(diag.Fail(
					fmt.Sprintf("Cannot revoke %s from %q while team %q has errors", revoked, revoked.Principal, a.Team),
					"The team's ACLs must change first. Correct its errors, or select other changes with -target."), "revocation_waits"))
			}
		}
	}
	return errs
}
