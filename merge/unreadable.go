package merge

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"ballast/config"
	"ballast/config/diag"
)

// This file has the rule for a team's folder, a topic or a principal with errors: it counts as it was when it
// could last be read. So its errors stop nobody else, and their fix opens only what it changes.

// IsIsolated reports whether a diagnostic is an error of one topic, principal or team's folder.
func IsIsolated(d diag.Diagnostic) bool {
	kind, _, _ := strings.Cut(d.Address, ".")
	return d.Severity == diag.SeverityError && slices.Contains([]string{"topic", "principal", "team"}, kind)
}

// SharedErrors returns the errors that keep a whole configuration from being used.
func SharedErrors(l *config.Loaded) []diag.Diagnostic {
	return slices.DeleteFunc(slices.Clone(l.Diagnostics), func(d diag.Diagnostic) bool {
		return d.Severity != diag.SeverityError || (IsIsolated(d) && l.Desired != nil)
	})
}

// NewErrors returns the errors in later that are not in earlier. It ignores line numbers.
func NewErrors(earlier, later []diag.Diagnostic) []diag.Diagnostic {
	type message struct{ address, summary, detail string }
	known := map[message]bool{}
	for _, d := range earlier {
		known[message{address: d.Address, summary: d.Summary, detail: d.Detail}] = true
	}
	return slices.DeleteFunc(slices.Clone(later), func(d diag.Diagnostic) bool {
		return d.Severity != diag.SeverityError || known[message{address: d.Address, summary: d.Summary, detail: d.Detail}]
	})
}

// Recall completes a configuration from its earlier versions.
type Recall struct {
	Desired *config.Desired // as far as it is completed

	// These are still missing.
	teams, topics map[string]bool
	principals    map[config.Grantee]bool // by the folder of their blocks
}

// NewRecall begins with a configuration, which it does not change.
func NewRecall(d *config.Desired) *Recall {
	r := &Recall{Desired: d, teams: map[string]bool{}, topics: map[string]bool{}, principals: map[config.Grantee]bool{}}
	for _, team := range d.Teams {
		if team.Broken {
			r.teams[team.Name] = true
		}
	}
	for _, name := range d.Broken {
		r.topics[name] = true
	}
	r.noteBrokenPrincipals()
	return r
}

func (r *Recall) noteBrokenPrincipals() {
	for _, p := range r.Desired.Principals {
		if p.Broken {
			r.principals[blockOf(p)] = true
		}
	}
}

func blockOf(p config.Principal) config.Grantee {
	return config.Grantee{Principal: p.Name, Team: p.Folder}
}

// Done reports whether nothing is missing.
func (r *Recall) Done() bool { return len(r.teams)+len(r.topics)+len(r.principals) == 0 }

// OtherTeams returns the teams whose folders have nothing that is missing.
func (r *Recall) OtherTeams() []config.Team {
	needed := maps.Clone(r.teams)
	for name := range r.topics {
		needed[r.Desired.TeamOf(name)] = true
	}
	for block := range r.principals {
		needed[block.Team] = true
	}
	return slices.DeleteFunc(slices.Clone(r.Desired.Teams), func(t config.Team) bool { return needed[t.Name] })
}

// From takes what is missing from the next earlier version, as far as that can read it.
func (r *Recall) From(earlier *config.Desired) {
	for _, team := range slices.Sorted(maps.Keys(r.teams)) {
		if !earlier.IsBrokenTeam(team) {
			delete(r.teams, team)
		}
		r.Desired = r.Desired.WithTeamFrom(team, earlier)
		r.noteBrokenPrincipals()
		for _, name := range earlier.Broken {
			if earlier.TeamOf(name) == team && slices.Contains(r.Desired.Broken, name) {
				r.topics[name] = true
			}
		}
	}
	for _, block := range slices.SortedFunc(maps.Keys(r.principals), config.Grantee.Compare) {
		r.takePrincipal(block, earlier)
	}
	for _, name := range slices.Sorted(maps.Keys(r.topics)) {
		if !cannotRead(earlier, name) {
			delete(r.topics, name)
			r.takeTopic(name, earlier)
		}
	}
}

// cannotRead reports whether a configuration's declaration of a topic is unknown.
func cannotRead(d *config.Desired, topic string) bool {
	return slices.Contains(d.Broken, topic) || (d.IsOfBrokenTeam(topic) && !d.Declares(topic))
}

// cannotReadAccess reports whether it is unknown what a configuration declares for a grantee.
func cannotReadAccess(d *config.Desired, g config.Grantee) bool {
	return d.IsBrokenTeam(g.Team) || slices.ContainsFunc(d.Principals, func(p config.Principal) bool {
		return p.Broken && p.Name == g.Principal && (p.Folder == "" || p.Folder == g.Team)
	})
}

// takeTopic copies the declaration of a topic. One that was undeclared stays broken, so that
// no rule for undeclared topics reaches it.
func (r *Recall) takeTopic(name string, earlier *config.Desired) {
	d := *r.Desired
	absent := slices.IndexFunc(earlier.Absent, func(t config.AbsentTopic) bool { return t.Name == name })
	switch t := earlier.Topic(name); {
	case t != nil:
		d.Topics = append(slices.Clone(d.Topics), *t)
		slices.SortFunc(d.Topics, func(a, b config.Topic) int { return cmp.Compare(a.Name, b.Name) })
	case absent >= 0:
		d.Absent = append(slices.Clone(d.Absent), earlier.Absent[absent])
		slices.SortFunc(d.Absent, func(a, b config.AbsentTopic) int { return cmp.Compare(a.Name, b.Name) })
	default:
		return
	}
	d.Broken = slices.DeleteFunc(slices.Clone(d.Broken), func(broken string) bool { return broken == name })
	r.Desired = &d
}

// takePrincipal copies the blocks that a principal has in one folder, if they can be read.
func (r *Recall) takePrincipal(block config.Grantee, earlier *config.Desired) {
	blocks := slices.DeleteFunc(slices.Clone(earlier.Principals), func(p config.Principal) bool { return blockOf(p) != block })
	if earlier.IsBrokenTeam(block.Team) || slices.ContainsFunc(blocks, func(p config.Principal) bool { return p.Broken }) {
		return
	}
	delete(r.principals, block)
	d := *r.Desired
	d.Principals = slices.DeleteFunc(slices.Clone(d.Principals), func(p config.Principal) bool { return blockOf(p) == block })
	d.Principals = append(d.Principals, blocks...)
	r.Desired = &d
}
