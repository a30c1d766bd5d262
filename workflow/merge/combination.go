package merge

import (
	"cmp"
	"slices"

	"ballast/config"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// combination is one configuration that is assembled from Versions. Each team, topic and principal comes
// from the latest version that can read it.
type combination struct {
	// Desired marks a part as Broken if no version can read it. Desired.Broken also lists each topic whose block is
	// new and has errors.
	config.Desired

	versions Versions
	// used maps each earlier version to the teams that it fills in for.
	used map[*Version][]string
}

// combine returns what the versions declare together.
func (vs Versions) combine() *combination {
	if len(vs) == 0 {
		return &combination{Desired: *config.Empty().Desired}
	}
	c := &combination{Desired: *vs[0].Desired, versions: vs, used: map[*Version][]string{}}
	if !vs[0].isComplete() {
		c.resolveBrokenTeams()
		c.addTopics()
		c.addPrincipals()
	}
	return c
}

// use records that v fills in for a team's folder. It does nothing if v is the latest version.
func (c *combination) use(v *Version, team string) {
	if v != c.versions.latest() && !slices.Contains(c.used[v], team) {
		c.used[v] = append(c.used[v], team)
	}
}

// keep makes fallbackCommits list v, without adding a team to v's entry. fallbackCommits never lists topFolder
// as a team.
func (c *combination) keep(v *Version) { c.use(v, topFolder) }

// resolveBrokenTeams looks through the earlier versions for each team with errors, latest first:
//   - Each related team without errors is used, because it may declare some of the broken team's topics.
//   - The first version that can read the team ends the search, and the team no longer counts as Broken.
func (c *combination) resolveBrokenTeams() {
	c.Teams = slices.Clone(c.Teams)
	for i := range c.Teams {
		team := &c.Teams[i]
		if !team.Broken {
			continue
		}
		for _, v := range c.versions[1:] {
			for _, earlier := range v.Desired.Teams {
				if !earlier.Broken && isRelated(&earlier, team) {
					c.use(v, earlier.Name)
				}
			}
			if v.canReadTeam(team) {
				team.Broken = false
				c.keep(v) // Even without a related team, v is needed: it shows that the team did not exist yet.
				break
			}
		}
	}
}

// addTopics takes each topic from the latest version that can read it.
func (c *combination) addTopics() {
	c.Topics, c.Absent, c.Broken = nil, nil, nil
	for _, v := range c.versions {
		for _, t := range v.Desired.Topics {
			if c.versions.ofTopic(t.Name) == v {
				c.Topics = append(c.Topics, t)
				c.useForTopic(v, t.Name)
			}
		}
		for _, t := range v.Desired.Absent {
			if c.versions.ofTopic(t.Name) == v {
				c.Absent = append(c.Absent, t)
				c.useForTopic(v, t.Name)
			}
		}
		for _, name := range v.Desired.Broken {
			if source := c.versions.ofTopic(name); source == nil {
				c.Broken = append(c.Broken, name)
			} else {
				c.useForTopic(source, name)
			}
		}
	}
	slices.SortFunc(c.Topics, func(a, b config.Topic) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortFunc(c.Absent, func(a, b config.AbsentTopic) int { return cmp.Compare(a.Name, b.Name) })
	// A new block with errors has no earlier declaration. It stays Broken, so that the rules for
	// undeclared topics are not applied to its topic.
	newlyBroken := lists.Filter(c.versions[0].Desired.Broken, func(name string) bool { return !c.Declares(name) })
	c.Broken = lists.SortedUnique(append(c.Broken, newlyBroken...))
}

// useForTopic records that v fills in for the team that owns a topic in v.
func (c *combination) useForTopic(v *Version, name string) {
	if v != c.versions.latest() { // This saves looking up the team of most topics.
		c.use(v, v.Desired.TeamOf(name))
	}
}

// addPrincipals takes each ACL from the latest version that can read it. For an absent principal, it keeps
// only the DENY rules.
func (c *combination) addPrincipals() {
	c.Principals = nil
	for _, v := range c.versions {
		for _, p := range v.Desired.Principals {
			c.addPrincipal(v, p)
		}
	}
}

// addPrincipal adds one principal block of v, with only the ACLs that are taken from v.
func (c *combination) addPrincipal(v *Version, p config.Principal) {
	block := blockOf(p)
	isAbsent := c.AbsentPrincipal(p.Name) != nil
	p.ACLs = lists.Filter(p.ACLs, func(acl state.ACL) bool {
		isRevoked := isAbsent && !acl.Deny
		return c.versions.ofGrant(acl, block) == v && !isRevoked
	})
	switch {
	case p.Broken: // Use a version that can read the block. If there is none, the block stays Broken.
		if readable := c.versions.ofBlock(block); readable != nil {
			c.use(readable, block.Team)
		} else {
			c.Principals = append(c.Principals, p)
		}
	case len(p.ACLs) > 0: // Some ACLs are taken from v.
		c.use(v, block.Team)
		c.Principals = append(c.Principals, p)
	case v == c.versions.latest(): // A block without ACLs is needed only from the latest version.
		c.Principals = append(c.Principals, p)
	}
}

// fallbackCommits returns the earlier versions that are still in use, for journal.Cursor.Behind.
func (c *combination) fallbackCommits() (commits []state.AppliedCommit) {
	for _, v := range c.versions {
		if teams, isUsed := c.used[v]; isUsed {
			teams = lists.Filter(lists.SortedUnique(teams), func(name string) bool { return name != topFolder })
			commits = append(commits, state.AppliedCommit{Commit: v.Commit, Dir: v.Dir, Teams: teams})
		}
	}
	return commits
}

// unknownIn returns the addresses of the teams, topics and principals that head can read, but that none of
// the combined versions can.
func (c *combination) unknownIn(head *Version) (addresses []plans.Address) {
	for i := range c.Teams {
		if team := &c.Teams[i]; team.Broken && head.canReadTeam(team) {
			addresses = append(addresses, plans.TeamAddress(team.Name))
		}
	}
	for _, name := range c.Broken {
		// A topic whose new block has errors is still known, if an earlier version shows that it was not declared.
		isUnknown := c.versions.ofTopic(name) == nil
		if isUnknown && head.canReadTopic(name) {
			addresses = append(addresses, plans.TopicAddress(name))
		}
	}
	for _, p := range c.Principals {
		if p.Broken && head.canReadBlock(blockOf(p)) {
			addresses = append(addresses, plans.AccessAddress(blockOf(p)))
		}
	}
	return plans.Only(addresses...).Addresses // plans.Only sorts them and removes duplicates.
}
