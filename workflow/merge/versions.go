package merge

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"ballast/config"
	"ballast/internal/lists"
	"ballast/internal/wildcard"
	"ballast/state"
)

// This file decides which commit each part of a configuration is taken from. If a team's folder, a topic or a
// principal has errors, it is taken from the last applied commit in which it had none. Its errors therefore
// block nobody else, and the merge that fixes them applies only what has really changed.
//
// The journal's cursor lists those earlier commits. No other commit is used, because it could be a draft
// that nobody has reviewed. A version "can read" a part if that part has no errors in it.
//
// An earlier ballast may have applied what is an error today, such as a key that an object has twice. So a part that no
// applied commit can supply is read again with config.Options.Lenient. That is only the last resort: if a job has
// refused the part, a lenient reading would count its changes as applied, and lose its revocations.
//
// An earlier commit is often evaluated only for some teams. Package config marks the other teams as Broken, just like
// teams with errors. So a version cannot read the teams that were skipped either.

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
	Tree   string // Tree is git's tree id of that directory. The caller of NewVersion sets it.
	// ReadLeniently evaluates the same commit with config.Options.Lenient. It is nil for a version without errors.
	ReadLeniently func() (*Version, error)

	// folders has git's tree id of each team's folder, which changes whenever a file in it does.
	folders map[string]string
	// brokenTeams has only its field Teams set, to the teams that are Broken. It is a config.Desired so that the
	// lookups of that type, such as GranteeOf, search only the broken teams.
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

// PathInDir converts a path in the repository to one that is relative to v.Dir, such as "a.hcl" or "../a.hcl".
func (v *Version) PathInDir(name string) (relative string, isInside bool) {
	relative, _ = filepath.Rel(v.Dir, name) // This cannot fail, since both paths start at the repository's root.
	return filepath.ToSlash(relative), filepath.IsLocal(relative)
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

// Applied is the Reader for a commit that was applied. No job applies a commit with SharedErrors, so an earlier ballast
// must have accepted those. Such a commit is read leniently.
func (read Reader) Applied(commit, dir string, only config.Part) (*Version, error) {
	v, err := read(commit, dir, only)
	if err == nil && len(SharedErrors(v.Loaded)) > 0 {
		return v.Lenient()
	}
	return v, err
}

// Lenient returns the version as an earlier ballast has read it.
func (v *Version) Lenient() (*Version, error) {
	if v.ReadLeniently == nil {
		return v, nil
	}
	return v.ReadLeniently()
}

// topFolder stands for the top folder in place of a team's name.
const topFolder = ""

// blockOf returns what identifies a principal block: the principal's name and the block's folder.
func blockOf(p config.Principal) config.Grantee {
	return config.Grantee{Principal: p.Name, Team: p.Folder}
}

// IsEmpty reports whether the commit declares nothing for the head's cluster. Either the directory has no
// configuration, or the configuration is only for other clusters. In the second case, v.Clusters has their labels.
// v.Desired must not be nil.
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
// the principal block that declares the ACL in some version, which need not be v.
//
// An ACL can move between teams. For example, team a declared an ACL on the topic "orders", and in v team b owns that
// topic. Team b may now declare the ACL. So the result is true only if v can read the blocks of both teams.
func (v *Version) canReadGrant(acl state.ACL, block config.Grantee) bool {
	if !v.canReadBlock(block) {
		return false
	}
	if block.Team == topFolder {
		return true // A block in the top folder manages the ACLs on all resources, whichever team owns them.
	}
	return v.canReadOwnersBlock(acl)
}

// canReadOwnersBlock reports whether v can read the block of an ACL's principal in the folder of the ACL's owner.
// The owner is the team that owns the ACL's resource in v.
func (v *Version) canReadOwnersBlock(acl state.ACL) bool {
	if len(v.brokenBlocks) > 0 {
		ownersBlock := v.Desired.GranteeOf(acl) // This searches all teams.
		return v.canReadBlock(ownersBlock)
	}
	// No single block has errors, so only a broken team can hide the block. It is enough to search the broken teams.
	return !v.brokenTeamOwns(acl)
}

// brokenTeamOwns reports whether an ACL belongs to a broken team.
func (v *Version) brokenTeamOwns(acl state.ACL) bool {
	// GranteeOf falls back to the top folder if none of the searched teams owns the ACL.
	return v.brokenTeams.GranteeOf(acl).Team != topFolder
}

// canReadTeam reports whether none of v's teams with errors is related to the given team. See isRelated. The given
// team can come from another version.
func (v *Version) canReadTeam(team *config.Team) bool {
	for _, broken := range v.brokenTeams.Teams {
		if isRelated(&broken, team) {
			return false
		}
	}
	return true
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
	if !v.canReadTeam(team) {
		return true
	}
	ownsBrokenTopic := slices.ContainsFunc(v.Desired.Broken, team.OwnsTopic)
	return ownsBrokenTopic
}

// Versions is a configuration followed by the earlier versions that fill in for its parts with errors,
// latest first. None of them has SharedErrors. If the list is empty, nothing is known about the
// configuration.
type Versions []*Version

// ReadBase returns the base of a diff. The result starts with newest. If newest has parts with errors, ReadBase
// appends the usable commits of lastApplied. lastApplied[0] is the last applied commit, and the others are older.
//
// If newest is nil, the last applied commit takes its place. If that commit is unusable, the result is empty.
func ReadBase(newest *Version, lastApplied []state.AppliedCommit, read Reader) (base Versions, err error) {
	read = read.Applied
	if newest == nil && len(lastApplied) > 0 {
		if newest, err = read.usable(lastApplied[0].Commit, lastApplied[0].Dir, config.Part{}); err != nil {
			return nil, err
		}
	}
	if newest == nil {
		return nil, nil
	}
	return withFallbacks(newest.withoutRefusedTeams(lastApplied), lastApplied, read)
}

// withoutRefusedTeams marks the teams as Broken that the job of v has refused, if they have no errors today. For
// example, an earlier ballast could not read UTF-16. The changes of those teams were never applied.
func (v *Version) withoutRefusedTeams(lastApplied []state.AppliedCommit) *Version {
	if len(lastApplied) <= 1 || lastApplied[0].Commit != v.Commit {
		return v
	}
	var refused []string
	for _, earlier := range lastApplied[1:] {
		refused = append(refused, earlier.Teams...)
	}
	if !v.isComplete() { // The top folder, or a team, can be listed for an error in just one of its blocks.
		refused = lists.Filter(refused, func(name string) bool {
			return slices.ContainsFunc(v.Desired.Teams, func(t config.Team) bool { return t.Name == name && !v.needsTeam(&t) })
		})
	}
	loaded := *v.Loaded
	loaded.Desired = v.Desired.WithoutTeams(refused)
	partial := NewVersion(v.Commit, v.Dir, &loaded, v.folders)
	partial.Tree = v.Tree
	return partial
}

// withFallbacks returns the newest version, followed by those that can fill in for its parts with errors.
func withFallbacks(newest *Version, lastApplied []state.AppliedCommit, read Reader) (Versions, error) {
	base := Versions{newest}
	if newest.isComplete() {
		return base, nil
	}
	for i, applied := range lastApplied {
		if applied.Commit == newest.Commit {
			continue
		}
		// The last applied commit can fill in for any team, but an older commit only for the teams that it lists.
		// The teams that are skipped count as broken in v, so nothing is taken from their folders.
		only := config.Part{Team: newest.needsTeam}
		if i > 0 {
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
	return base.withLenientReadings()
}

// withLenientReadings appends lenient versions, as long as some part is in none. It starts with the oldest commit,
// because the cursor keeps that one only if jobs have refused the part ever since.
func (vs Versions) withLenientReadings() (Versions, error) {
	readsEverything := NewVersion("", "", config.Empty(), nil)
	all := vs
	for _, v := range slices.Backward(vs) {
		if v.ReadLeniently == nil || len(all.combine().unknownIn(readsEverything)) == 0 {
			continue
		}
		lenient, err := v.ReadLeniently()
		if err != nil {
			return nil, err
		}
		if len(SharedErrors(lenient.Loaded)) == 0 {
			all = append(all, lenient)
		}
	}
	return all, nil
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

// ofTopic returns the latest version that can read a topic, or nil.
func (vs Versions) ofTopic(name string) *Version {
	return vs.find(func(v *Version) bool { return v.canReadTopic(name) })
}

// ofEntity returns the latest version that shows how an entity is declared, or that it is not. It can be nil.
func (vs Versions) ofEntity(e state.Entity) *Version {
	return vs.find(func(v *Version) bool {
		return e.OwnedName() == "" || !v.brokenTeams.IsOfBrokenTeam(e.Name) || v.Desired.ValueBlock(e) != nil
	})
}

// ofBlock returns the latest version that can read a principal block, or nil.
func (vs Versions) ofBlock(block config.Grantee) *Version {
	return vs.find(func(v *Version) bool { return v.canReadBlock(block) })
}

// ofGrant returns the latest version that can read an ACL, or nil. See canReadGrant.
func (vs Versions) ofGrant(acl state.ACL, block config.Grantee) *Version {
	return vs.find(func(v *Version) bool { return v.canReadGrant(acl, block) })
}
