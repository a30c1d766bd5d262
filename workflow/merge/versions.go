package merge

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"ballast/config"
	"ballast/internal/lists"
	"ballast/internal/wildcard"
	"ballast/planner/plans"
	"ballast/state"
)

// This file decides which commit each part of a configuration is taken from. If a team's folder, a topic or a
// principal has errors, it is taken from the last applied commit in which it had none. Its errors therefore
// block nobody else, and the merge that fixes them applies only what has really changed.
//
// The journal's cursor lists those earlier commits. No other commit is used, because it could be a draft
// that nobody has reviewed. A version "can read" a part if that part has no errors in it.

// ErrUnusableCommit is the error for a commit that is not an ancestor of the head, or whose configuration
// cannot be found or read.
var ErrUnusableCommit = errors.New("the commit cannot be used")

// Unusable returns an error with the given message that wraps ErrUnusableCommit.
func Unusable(format string, args ...any) error { return unusableError(fmt.Sprintf(format, args...)) }

type unusableError string

func (e unusableError) Error() string { return string(e) }
func (e unusableError) Unwrap() error { return ErrUnusableCommit }

// Version is the configuration in one commit.
type Version struct {
	*config.Loaded
	Commit string
	Dir    string // Dir is the configuration's path in the repository.
	Tree   string // Tree is git's tree id of that directory.

	// folders has git's tree id of each team's folder, which changes whenever a file in it does.
	folders map[string]string
	// brokenTeams is a configuration that has only the teams with errors. It is used to look up whether a
	// broken team owns a topic.
	brokenTeams  config.Desired
	brokenTopics map[string]bool
	// brokenBlocks has the principal blocks with errors, identified by principal and folder.
	brokenBlocks map[config.Grantee]bool
}

// NewVersion returns the version for the configuration that was loaded from a commit. folders maps each
// team's name to git's tree id of its folder.
func NewVersion(commit, dir string, loaded *config.Loaded, folders map[string]string) *Version {
	v := &Version{Loaded: loaded, Commit: commit, Dir: dir, folders: folders}
	if d := loaded.Desired; d != nil {
		v.brokenTeams.Teams = lists.Filter(d.Teams, func(t config.Team) bool { return t.Broken })
		v.brokenTopics = lists.Set(d.Broken)
		brokenPrincipals := lists.Filter(d.Principals, func(p config.Principal) bool { return p.Broken })
		v.brokenBlocks = lists.Set(lists.Map(brokenPrincipals, blockOf))
	}
	return v
}

// Reader evaluates the configuration in a directory of a commit. It must evaluate at least the given part.
// The zero Part stands for the whole configuration. Errors in the configuration are returned as diagnostics of
// the version. The error wraps ErrUnusableCommit if the commit cannot be used.
type Reader func(commit, dir string, only config.Part) (*Version, error)

// usable calls the Reader. It returns a nil version without an error if the commit cannot be used, or if it
// has SharedErrors.
func (read Reader) usable(commit, dir string, only config.Part) (*Version, error) {
	v, err := read(commit, dir, only)
	hasSharedErrors := err == nil && len(SharedErrors(v.Loaded)) > 0
	if errors.Is(err, ErrUnusableCommit) || hasSharedErrors {
		return nil, nil
	}
	return v, err
}

func blockOf(p config.Principal) config.Grantee {
	return config.Grantee{Principal: p.Name, Team: p.Folder}
}

// IsEmpty reports whether the commit does not have the configuration at all. v.Desired must not be nil.
func (v *Version) IsEmpty() bool { return len(v.Desired.Files) == 0 }

// isComplete reports whether the version can read all of its teams, topics and principals.
func (v *Version) isComplete() bool {
	return len(v.brokenTeams.Teams)+len(v.brokenTopics)+len(v.brokenBlocks) == 0
}

// canReadTopic reports whether the version shows how a topic is declared, or shows that it is not
// declared.
func (v *Version) canReadTopic(name string) bool {
	if v.brokenTopics[name] {
		return false
	}
	mayBeInBrokenFolder := v.brokenTeams.IsOfBrokenTeam(name) && !v.Desired.Declares(name)
	return !mayBeInBrokenFolder
}

// canReadBlock reports whether the version can read the blocks that a principal has in one folder.
func (v *Version) canReadBlock(block config.Grantee) bool {
	return !v.brokenBlocks[block] && !v.brokenTeams.IsBrokenTeam(block.Team)
}

// canReadGrant reports whether v shows for certain that an ACL is declared, or that it is not. The argument block is
// the principal block that declares the ACL in another version. v must be able to read that block.
//
// If the block is in a team's folder, the ACL may have moved to the team that owns its resource in v. So v must be able
// to read that team's block too.
func (v *Version) canReadGrant(acl state.ACL, block config.Grantee) bool {
	if !v.canReadBlock(block) {
		return false
	}
	if block.Team == topFolder {
		return true
	}
	if len(v.brokenBlocks) == 0 {
		// Only whole teams have errors, so it is enough to ask whether one of them owns the ACL's resource.
		isOfBrokenTeam := v.brokenTeams.GranteeOf(acl).Team != ""
		return !isOfBrokenTeam
	}
	return v.canReadBlock(v.Desired.GranteeOf(acl))
}

// canReadTeam reports whether the version can read every team that may own the same topics as a team of
// another version.
func (v *Version) canReadTeam(team *config.Team) bool {
	return !slices.ContainsFunc(v.brokenTeams.Teams, func(own config.Team) bool { return isRelated(&own, team) })
}

// isRelated reports whether two teams from different versions can own the same topic, for example after a
// team was renamed or has handed topics to another.
func isRelated(a, b *config.Team) bool {
	return a.Name == b.Name || slices.ContainsFunc(a.Topics, func(glob string) bool {
		return slices.ContainsFunc(b.Topics, func(other string) bool { return wildcard.Overlap(glob, other) })
	})
}

// needsTeam reports whether a team of an earlier version may declare something that v cannot read. Only
// the folders of such teams have to be evaluated in the earlier version.
func (v *Version) needsTeam(team *config.Team) bool {
	for block := range v.brokenBlocks {
		if block.Team == team.Name {
			return true
		}
	}
	return !v.canReadTeam(team) || slices.ContainsFunc(v.Desired.Broken, team.OwnsTopic)
}

// Versions is a configuration followed by the earlier versions that fill in for its parts with errors,
// latest first. None of them has SharedErrors. If the list is empty, nothing is known about the
// configuration.
type Versions []*Version

// ReadBase returns the base of a diff. It begins with the argument first. If parts of that version have
// errors, the applied commits that fill in for them follow. The argument lastApplied has the last applied
// commit, and then the older commits that fill in for it.
//
// The argument first is nil if its commit is unusable. The last applied commit then takes its place. If that
// commit is unusable too, the result is empty.
func ReadBase(first *Version, lastApplied []state.AppliedCommit, read Reader) (base Versions, err error) {
	if first == nil && len(lastApplied) > 0 {
		if first, err = read.usable(lastApplied[0].Commit, lastApplied[0].Dir, config.Part{}); err != nil {
			return nil, err
		}
	}
	if first == nil {
		return nil, nil
	}
	base = Versions{first}
	if first.isComplete() {
		return base, nil
	}
	for i, applied := range lastApplied {
		if applied.Commit == first.Commit {
			continue
		}
		// The last applied commit can fill in for any team, but an older commit only for the teams that it lists.
		only := config.Part{Team: first.needsTeam}
		if isOlderCommit := i > 0; isOlderCommit {
			only.Team = func(t *config.Team) bool { return slices.Contains(applied.Teams, t.Name) }
		}
		v, err := read.usable(applied.Commit, applied.Dir, only)
		if err != nil {
			return nil, err
		}
		if v != nil {
			base = append(base, v)
		}
	}
	return base, nil
}

// HasPrincipals reports whether any of the versions declares access.
func (vs Versions) HasPrincipals() bool {
	return slices.ContainsFunc(vs, func(v *Version) bool { return v.Desired.HasPrincipals() })
}

// ValueKinds returns the kinds of plain values that any of the versions needs.
func (vs Versions) ValueKinds() (kinds []*state.ValueKind) {
	for _, v := range vs {
		kinds = append(kinds, v.Desired.ValueKinds()...)
	}
	return kinds
}

// find returns the latest version for which canRead is true, or nil if there is none.
func (vs Versions) find(canRead func(*Version) bool) *Version {
	if i := slices.IndexFunc(vs, canRead); i >= 0 {
		return vs[i]
	}
	return nil
}

// latest returns the first version, or nil if the list is empty.
func (vs Versions) latest() *Version {
	if len(vs) == 0 {
		return nil
	}
	return vs[0]
}

func (vs Versions) ofTopic(name string) *Version {
	return vs.find(func(v *Version) bool { return v.canReadTopic(name) })
}

func (vs Versions) ofBlock(block config.Grantee) *Version {
	return vs.find(func(v *Version) bool { return v.canReadBlock(block) })
}

func (vs Versions) ofGrant(acl state.ACL, block config.Grantee) *Version {
	return vs.find(func(v *Version) bool { return v.canReadGrant(acl, block) })
}

// combination is one configuration that is assembled from Versions. Each team, topic and principal comes
// from the latest version that can read it.
type combination struct {
	// Desired marks a part as Broken if no version can read it.
	config.Desired

	versions Versions
	// used maps each earlier version to the teams that it fills in for.
	used map[*Version][]string
}

// topFolder stands for the top folder in place of a team's name.
const topFolder = ""

// combine returns what the versions declare together.
func (vs Versions) combine() *combination {
	if len(vs) == 0 {
		return &combination{Desired: *config.Empty().Desired}
	}
	c := &combination{Desired: *vs[0].Desired, versions: vs, used: map[*Version][]string{}}
	if !vs[0].isComplete() {
		c.addTeams()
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

// addTeams finds an earlier version for each team with errors, and clears the team's Broken if there is one.
// A version is recorded as used even if it has only a part of the team's topics, or only shows that the team
// did not exist yet.
func (c *combination) addTeams() {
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
				c.use(v, topFolder) // This keeps v in use even if it has no related team.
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
	case p.Broken: // A block with errors is added only if no version can take its place.
		if readable := c.versions.ofBlock(block); readable != nil {
			c.use(readable, block.Team)
		} else {
			c.Principals = append(c.Principals, p)
		}
	case len(p.ACLs) > 0:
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
	for _, name := range c.Broken { // Broken also has new blocks with errors, whose topics an earlier version can read.
		if c.versions.ofTopic(name) == nil && head.canReadTopic(name) {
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
