package merge

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"ballast/config"
	"ballast/internal/lists"
	"ballast/internal/wildcard"
	"ballast/plans"
	"ballast/state"
)

// A team's folder, a topic or a principal with errors counts as it was in the last applied commit that
// could read it. So its errors stop nobody else, and their fix opens only what it changes. The cursor
// lists those commits. No other commit is ever read: it could be a draft that nobody has reviewed.

// ErrUnusableCommit is a commit that is not an ancestor of the head, or whose configuration cannot be found or read.
var ErrUnusableCommit = errors.New("the commit cannot be used")

// Unusable returns ErrUnusableCommit with a text that says why.
func Unusable(format string, args ...any) error { return unusableError(fmt.Sprintf(format, args...)) }

type unusableError string

func (e unusableError) Error() string { return string(e) }
func (e unusableError) Unwrap() error { return ErrUnusableCommit }

// Version is the configuration in one commit.
type Version struct {
	*config.Loaded
	Commit string
	Dir    string // its path in the repository

	folders      map[string]string // git's id of the content of each team's folder
	brokenTeams  config.Desired    // with only these Teams
	brokenTopics map[string]bool
	brokenBlocks map[config.Grantee]bool // principals, by the folder of their blocks
}

// NewVersion returns the version of a commit. folders has git's id of each team's folder, by the team's name.
func NewVersion(commit, dir string, loaded *config.Loaded, folders map[string]string) *Version {
	v := &Version{Loaded: loaded, Commit: commit, Dir: dir, folders: folders}
	if d := loaded.Desired; d != nil {
		v.brokenTeams.Teams = lists.Filter(d.Teams, func(t config.Team) bool { return t.Broken })
		v.brokenTopics = lists.Set(d.Broken)
		v.brokenBlocks = lists.Set(lists.Map(lists.Filter(d.Principals, func(p config.Principal) bool { return p.Broken }), blockOf))
	}
	return v
}

// Reader returns a part of the configuration in a directory of a commit, with any errors that it has. It can
// return more than that part. An error can wrap ErrUnusableCommit.
type Reader func(commit, dir string, only config.Part) (*Version, error)

// usable is a Reader that returns nil for a commit that cannot be used, or whose top folder has errors.
func (read Reader) usable(commit, dir string, only config.Part) (*Version, error) {
	v, err := read(commit, dir, only)
	if errors.Is(err, ErrUnusableCommit) || (err == nil && len(SharedErrors(v.Loaded)) > 0) {
		return nil, nil
	}
	return v, err
}

func blockOf(p config.Principal) config.Grantee {
	return config.Grantee{Principal: p.Name, Team: p.Folder}
}

// IsEmpty reports whether the commit does not have the configuration at all. Desired must not be nil.
func (v *Version) IsEmpty() bool { return len(v.Desired.Files) == 0 }

func (v *Version) isComplete() bool {
	return len(v.brokenTeams.Teams)+len(v.brokenTopics)+len(v.brokenBlocks) == 0
}

// canReadTopic reports whether it is known how the version declares a topic, or that it does not.
func (v *Version) canReadTopic(name string) bool {
	return !v.brokenTopics[name] && (!v.brokenTeams.IsOfBrokenTeam(name) || v.Desired.Declares(name))
}

// canReadBlock is the same for the blocks that a principal has in one folder.
func (v *Version) canReadBlock(block config.Grantee) bool {
	return !v.brokenBlocks[block] && !v.brokenTeams.IsBrokenTeam(block.Team)
}

// canReadGrant is the same for an ACL that another version declares in a block. A team's block can
// have moved to the team that owns the resource in this version.
func (v *Version) canReadGrant(acl state.ACL, block config.Grantee) bool {
	if block.Team == "" || !v.canReadBlock(block) {
		return v.canReadBlock(block)
	}
	if len(v.brokenBlocks) == 0 { // a shortcut: only broken teams matter then
		return v.brokenTeams.GranteeOf(acl).Team == ""
	}
	return v.canReadBlock(v.Desired.GranteeOf(acl))
}

// canReadTeam is the same for all that a team of another version owns.
func (v *Version) canReadTeam(team *config.Team) bool {
	return !slices.ContainsFunc(v.brokenTeams.Teams, func(own config.Team) bool { return isRelated(&own, team) })
}

// canReadKey is the same for a key whose declaration is not at hand.
func (v *Version) canReadKey(key plans.Key) bool {
	if g, isACL := key.Address.Grantee(); isACL {
		return v.canReadBlock(g) && v.canReadBlock(config.Grantee{Principal: g.Principal, Team: v.Desired.TeamOf(nameOf(key))})
	}
	return topicOf(key) == "" || v.canReadTopic(topicOf(key))
}

// isRelated reports whether teams of two versions can own the same topic, as after a rename or a handover.
func isRelated(a, b *config.Team) bool {
	return a.Name == b.Name || slices.ContainsFunc(a.Topics, func(glob string) bool {
		return slices.ContainsFunc(b.Topics, func(other string) bool { return wildcard.Overlap(glob, other) })
	})
}

// needsTeam reports whether the folder of an earlier version's team can have something that v cannot read.
func (v *Version) needsTeam(team *config.Team) bool {
	hasBlock := slices.ContainsFunc(slices.Collect(maps.Keys(v.brokenBlocks)), func(g config.Grantee) bool { return g.Team == team.Name })
	return !v.canReadTeam(team) || hasBlock || slices.ContainsFunc(v.Desired.Broken, team.OwnsTopic)
}

// Versions are a configuration, and the earlier versions that stand in for what it cannot read. The
// latest comes first. None has SharedErrors. If there is none, nothing is known.
type Versions []*Version

// ReadBase completes the version that a diff starts from. first is nil if it cannot be used at all.
// lastApplied is as in state.Snapshot.
func ReadBase(first *Version, lastApplied []state.AppliedCommit, read Reader) (base Versions, err error) {
	if first != nil {
		base = Versions{first}
	}
	for i, applied := range lastApplied {
		only := config.Part{Team: func(t *config.Team) bool { return slices.Contains(applied.Teams, t.Name) }}
		switch {
		case len(base) > 0 && (base[0].isComplete() || applied.Commit == base[0].Commit):
			continue
		case len(base) == 0 && i > 0:
			return nil, nil
		case len(base) == 0:
			only.Team = nil
		case i == 0:
			only.Team = first.needsTeam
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

// find returns the first version that can read something, or nil if that is unknown.
func (vs Versions) find(canRead func(*Version) bool) *Version {
	if i := slices.IndexFunc(vs, canRead); i >= 0 {
		return vs[i]
	}
	return nil
}

// latest returns the first version, or nil.
func (vs Versions) latest() *Version { return vs.find(func(*Version) bool { return true }) }

func (vs Versions) ofTopic(name string) *Version {
	return vs.find(func(v *Version) bool { return v.canReadTopic(name) })
}

func (vs Versions) ofBlock(block config.Grantee) *Version {
	return vs.find(func(v *Version) bool { return v.canReadBlock(block) })
}

func (vs Versions) ofGrant(acl state.ACL, block config.Grantee) *Version {
	return vs.find(func(v *Version) bool { return v.canReadGrant(acl, block) })
}

// combination is the first of some Versions, completed from the others.
type combination struct {
	config.Desired // what is Broken in it is unknown in all versions

	versions Versions
	used     map[*Version][]string // the teams that the other versions are needed for; "" for the top folder
}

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

// use notes that a version is needed for a team's folder. It reports whether there is a version.
func (c *combination) use(v *Version, team string) bool {
	if v != nil && v != c.versions[0] && !slices.Contains(c.used[v], team) {
		c.used[v] = append(c.used[v], team)
	}
	return v != nil
}

// addTeams finds the versions of the broken teams. It also keeps a version that has only a part of a team, or
// that shows that the team was new.
func (c *combination) addTeams() {
	c.Teams = slices.Clone(c.Teams)
	for i := range c.Teams {
		team := &c.Teams[i]
		for _, v := range c.versions[1:] {
			if !team.Broken {
				break
			}
			for _, earlier := range v.Desired.Teams {
				if !earlier.Broken && isRelated(&earlier, team) {
					c.use(v, earlier.Name)
				}
			}
			team.Broken = !v.canReadTeam(team) || !c.use(v, "")
		}
	}
}

func (c *combination) addTopics() {
	c.Topics, c.Absent, c.Broken = nil, nil, nil
	for _, v := range c.versions {
		counts := func(name string) bool {
			return c.versions.ofTopic(name) == v && (v == c.versions[0] || c.use(v, v.Desired.TeamOf(name)))
		}
		c.Topics = append(c.Topics, lists.Filter(v.Desired.Topics, func(t config.Topic) bool { return counts(t.Name) })...)
		c.Absent = append(c.Absent, lists.Filter(v.Desired.Absent, func(t config.AbsentTopic) bool { return counts(t.Name) })...)
		for _, name := range v.Desired.Broken {
			if source := c.versions.ofTopic(name); source == nil {
				c.Broken = append(c.Broken, name)
			} else {
				c.use(source, source.Desired.TeamOf(name))
			}
		}
	}
	slices.SortFunc(c.Topics, func(a, b config.Topic) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortFunc(c.Absent, func(a, b config.AbsentTopic) int { return cmp.Compare(a.Name, b.Name) })
	// A new block with errors can have rules, so those for undeclared topics must not reach its topic.
	c.Broken = lists.SortedUnique(append(c.Broken, lists.Filter(c.versions[0].Desired.Broken, func(name string) bool { return !c.Declares(name) })...))
}

func (c *combination) addPrincipals() {
	c.Principals = nil
	for _, v := range c.versions {
		for _, p := range v.Desired.Principals {
			block := blockOf(p)
			isAbsent := c.AbsentPrincipal(p.Name) != nil
			p.ACLs = lists.Filter(p.ACLs, func(acl state.ACL) bool { return c.versions.ofGrant(acl, block) == v && (acl.Deny || !isAbsent) })
			switch {
			case p.Broken && c.use(c.versions.ofBlock(block), block.Team):
			case p.Broken, v == c.versions[0], len(p.ACLs) > 0 && c.use(v, block.Team):
				c.Principals = append(c.Principals, p)
			}
		}
	}
}

// behind returns the other versions that are still needed, for journal.Cursor.
func (c *combination) behind() (commits []state.AppliedCommit) {
	for _, v := range c.versions {
		if teams, isUsed := c.used[v]; isUsed {
			teams = lists.Filter(lists.SortedUnique(teams), func(name string) bool { return name != "" })
			commits = append(commits, state.AppliedCommit{Commit: v.Commit, Dir: v.Dir, Teams: teams})
		}
	}
	return commits
}

// unknownIn returns the teams, topics and principals that the head can read, but none of the versions.
func (c *combination) unknownIn(head *Version) (addresses []plans.Address) {
	for i := range c.Teams {
		if team := &c.Teams[i]; team.Broken && head.canReadTeam(team) {
			addresses = append(addresses, plans.TeamAddress(team.Name))
		}
	}
	for _, name := range c.Broken {
		if c.versions.ofTopic(name) == nil && head.canReadTopic(name) {
			addresses = append(addresses, plans.TopicAddress(name))
		}
	}
	for _, p := range c.Principals {
		if p.Broken && head.canReadBlock(blockOf(p)) {
			addresses = append(addresses, plans.AccessAddress(blockOf(p)))
		}
	}
	return plans.Only(addresses...).Addresses
}
