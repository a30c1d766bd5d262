package topics

import (
	"slices"

	"ballast/config"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/state"
)

// limitsOfKnowledge returns the notes on what a report on any principal cannot know.
func limitsOfKnowledge(d *config.Desired) []string {
	notes := []string{"Super users can do everything. Kafka does not report who they are."}
	if len(d.Files) == 0 {
		notes = append(notes, "No files were read, so the blocks are unknown.")
	}
	var broken []string
	for _, t := range lists.Filter(d.Teams, func(t config.Team) bool { return t.Broken }) {
		broken = append(broken, t.Folder())
	}
	for _, p := range lists.Filter(d.Principals, func(p config.Principal) bool { return p.Broken }) {
		broken = append(broken, p.Source.Place())
	}
	if len(broken) > 0 {
		notes = append(notes, "Errors hide what is declared in "+phrase.List("%s", broken)+". `ballast validate` shows them.")
	}
	return notes
}

// likelyMistakes returns notes on the causes of a lockout that the access to topics does not show.
func (p *Principal) likelyMistakes(
	d *config.Desired, s *state.Snapshot, listed []Topic, permissions *state.Authorizer,
) (notes []string) {
	if len(state.ACLsOf(s.ACLs(), p.Name)) == 0 {
		named := lists.SortedUnique(lists.Map(s.ACLs(), func(acl state.ACL) string { return acl.Principal }))
		notes = append(notes, "No ACL of the cluster names "+phrase.Quote(p.Name)+"."+phrase.DidYouMean(p.Name, named))
	}
	if place := placeOf(d, state.LoginOf(p.Name)); place != "" && p.Login != nil && len(p.Login) == 0 {
		notes = append(notes, "Its login is declared at "+place+", but is not on the cluster.")
	}
	reads := func(t Topic) bool { return t.Read == Allowed || t.Read == SomeHosts }
	joins := func(acl ACL) bool {
		return acl.Kind == state.OnGroup && permissions.For(p.Name, acl.Resource).Allow(p.Name, state.OpRead)
	}
	if slices.ContainsFunc(listed, reads) && !slices.ContainsFunc(p.ACLs, joins) {
		notes = append(notes, "No ACL lets it join a consumer group.")
	}
	if absent := d.AbsentPrincipal(p.Name); absent != nil {
		notes = append(notes, "The absent_principal block at "+absent.Source.Place()+" overrides all its grants.")
	}
	return notes
}

// adviceOn says how the principal gets the access that it lacks, if a single topic is listed.
func (p *Principal) adviceOn(d *config.Desired, listed []Topic) []string {
	if len(listed) == 0 {
		return []string{"No topic matches. Kafka hides the topics that ballast cannot describe."}
	}
	if len(listed) > 1 || d.AbsentPrincipal(p.Name) != nil {
		return nil
	}
	t := listed[0]
	toRead, toWrite := p.remedy(d, t, state.OpRead, t.Read), p.remedy(d, t, state.OpWrite, t.Write)
	if toRead == toWrite && toRead != "" {
		return []string{"To let it read or write, " + toRead}
	}
	var advice []string
	if toRead != "" {
		advice = append(advice, "To let it read, "+toRead)
	}
	if toWrite != "" {
		advice = append(advice, "To let it write, "+toWrite)
	}
	return advice
}

// remedy returns the end of a sentence on how to allow an operation on a topic, or "" if it works from some host.
func (p *Principal) remedy(d *config.Desired, t Topic, op state.Operation, now Access) string {
	if now == Allowed || now == SomeHosts {
		return ""
	}
	r := state.Resource{Kind: state.OnTopic, Name: t.Name}
	isDenied := now == Denied || now == DescribeDenied
	denying := []state.Operation{op, state.OpDescribe, state.OpAll}
	for _, acl := range p.ACLs {
		isInTheWay := acl.Deny && !acl.Missing && acl.Covers(r) && slices.Contains(denying, acl.Operation)
		switch {
		case isDenied && isInTheWay && acl.DeclaredAt != "":
			return "remove the DENY from the block at " + acl.DeclaredAt + "."
		case isDenied && isInTheWay:
			return "remove the DENY of " + phrase.Quote(acl.Principal) + " from the cluster."
		case !isDenied && acl.Missing && acl.Allows(op, r):
			return "apply the block at " + acl.DeclaredAt + "."
		}
	}
	return whereToGrant(d, p.Name, t.Team)
}

// whereToGrant names the block that manages a principal's ACLs on a team's topics. The team can be "".
func whereToGrant(d *config.Desired, principal, team string) string {
	folder := "the top folder"
	if t, err := d.Team(team); err == nil {
		folder = t.Folder()
	}
	if d.IsBrokenTeam(team) {
		return "correct the errors in " + folder + " first."
	}
	for _, owner := range []string{team, ""} {
		isThere := func(p config.Principal) bool { return p.Name == principal && p.Folder == owner }
		if i := slices.IndexFunc(d.Principals, isThere); i >= 0 {
			return "edit the block at " + d.Principals[i].Source.Place() + "."
		}
	}
	return "add a principal block in " + folder + ". A new block can revoke ACLs that are not declared, so check the plan."
}
