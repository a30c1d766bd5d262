package config

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"

	"ballast/internal/phrase"
)

// Team owns the topics whose names match its globs, and declares them in its own folder.
// No name matches the globs of two teams.
type Team struct {
	Name   string
	Topics []string // globs; nil if they have errors
	Source Source   `json:"-"`
}

// TeamsFolder is the folder of a configuration that has a subfolder for each team.
const TeamsFolder = "teams/"

// Folder returns the team's folder within the configuration, such as "teams/payments/".
func (t *Team) Folder() string { return TeamsFolder + t.Name + "/" }

// TeamOf returns the name of the team that owns a topic, or "". Only the topic's name
// counts: it need not be declared, or be declared in the team's folder.
func (d *Desired) TeamOf(topic string) string {
	for i := range d.Teams {
		if MatchesAny(d.Teams[i].Topics, topic) {
			return d.Teams[i].Name
		}
	}
	return ""
}

// Team returns the team with a name, or an error that suggests another name.
func (d *Desired) Team(name string) (*Team, error) {
	var names []string
	for i := range d.Teams {
		if d.Teams[i].Name == name {
			return &d.Teams[i], nil
		}
		names = append(names, d.Teams[i].Name)
	}
	advice := cmp.Or(didYouMean(name, names), " Declare it with a team block.")
	return nil, fmt.Errorf("the configuration has no team %s.%s", quote(name), advice)
}

// ExpandTargets replaces each target "team.NAME" with the globs of the addresses that
// the team owns. "principal.NAME" also selects that principal within each team. It keeps
// other targets. An unknown team is an error.
func (d *Desired) ExpandTargets(targets []string) ([]string, error) {
	var expanded []string
	for _, target := range targets {
		if strings.HasPrefix(target, "principal.") {
			expanded = append(expanded, "team.*."+target)
		}
		name, isTeam := strings.CutPrefix(target, "team.")
		if !isTeam || strings.Contains(name, ".") {
			expanded = append(expanded, target)
			continue
		}
		team, err := d.Team(name)
		if err != nil {
			return nil, err
		}
		if team.Topics == nil {
			return nil, fmt.Errorf("the block of team %s has errors", quote(name))
		}
		expanded = append(expanded, target+".principal.*")
		for _, glob := range team.Topics {
			expanded = append(expanded, "topic."+glob)
		}
	}
	return expanded, nil
}

var (
	teamName  = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_-]*$`)
	topicGlob = regexp.MustCompile(`^[A-Za-z0-9._*?-]{1,249}$`)
)

// maxPatterns limits the globs of one block, since blocks are compared with each other.
const maxPatterns = 1000

// asPatterns takes one or more globs that can match topic names.
func asPatterns(v cty.Value) ([]string, error) {
	globs, err := asTopicGlobs(v)
	if len(globs) > maxPatterns {
		return nil, fmt.Errorf("use at most %d globs", maxPatterns)
	}
	for _, glob := range globs {
		if !topicGlob.MatchString(glob) {
			return nil, errors.New(`use topic names with * and ?, such as "payments.*"`)
		}
	}
	return globs, err
}

// readPatterns reads the topics attribute of a block that needs it.
func readPatterns(b *block) []string {
	var globs []string
	read(b, "topics", &globs, asPatterns)
	if !b.has("topics") {
		b.fail("missing_attribute", "Missing attribute topics", `Say which topics the block is for, such as topics = ["payments.*"].`, b.at)
	}
	return globs
}

// readTeams reads the team blocks, and sorts them by name.
func (l *loader) readTeams() []Team {
	var teams []Team
	for _, syntax := range l.unique("team") {
		b := l.open(syntax, l.ctx)
		team := Team{Name: syntax.Labels[0], Topics: readPatterns(b), Source: sourceOf(syntax.DefRange)}
		if !teamName.MatchString(team.Name) {
			b.fail("invalid_name", "Invalid team name "+quote(team.Name),
				"It is also the name of the team's folder. Use letters, digits, '_' and '-'.", syntax.LabelRanges[0])
			continue
		}
		for i := range teams {
			checkOverlap(b, &team, &teams[i])
		}
		teams = append(teams, team)
	}
	slices.SortFunc(teams, func(a, b Team) int { return strings.Compare(a.Name, b.Name) })
	return teams
}

// checkOverlap reports an error if a name could belong to two teams.
func checkOverlap(b *block, team, other *Team) {
	for _, glob := range team.Topics {
		i := slices.IndexFunc(other.Topics, func(theirs string) bool { return globsOverlap(glob, theirs) })
		if i < 0 {
			continue
		}
		summary := fmt.Sprintf("The topics of teams %s and %s overlap", quote(team.Name), quote(other.Name))
		detail := fmt.Sprintf("A name can match both %s and %s (%s), but a topic has only one team. Narrow one of the globs.",
			quote(glob), quote(other.Topics[i]), other.Source.place())
		b.fail("teams_overlap", summary, detail, b.expression("topics").Range())
		return
	}
}

// teamBlocks are the blocks that the files of a team can have.
var teamBlocks = []string{"topic", "absent_topic", "principal", "locals"}

// readTeamFolder returns the topics that a team's files declare, and adds their principals to d.
// These files see the variables and locals of the configuration. Only they see their own
// locals, so one team cannot change the topics of another.
func (l *loader) readTeamFolder(d *Desired, team *Team) []*declaration {
	outer := l.namespace
	defer func() { l.namespace = outer }()
	l.hidden = l.credentialInputs()
	l.blocks = map[string][]*hcl.Block{}
	l.ctx = outer.ctx.NewChild()
	l.ctx.Variables = map[string]cty.Value{"var": l.withoutHidden("var", outer.ctx.Variables["var"].AsValueMap())}
	l.ctx.Functions = map[string]function.Function{"file": l.fileFunction(team.Folder(), noSecrets)}

	for _, name := range l.subfolders.files {
		if strings.HasPrefix(name, team.Folder()) {
			l.addFile(l.readFile(name))
			d.Files = append(d.Files, name)
		}
	}
	for _, folder := range l.subfolders.skipped {
		if strings.HasPrefix(folder, team.Folder()) || folder == TeamsFolder {
			l.partial = true
			l.add(errorAt("unreadable", "Cannot read the folder "+quote(folder),
				"The folders of teams must be readable directories, not symbolic links.", hcl.Range{}))
		}
	}
	for kind, blocks := range l.blocks {
		if slices.Contains(teamBlocks, kind) {
			continue
		}
		for _, syntax := range blocks {
			detail := fmt.Sprintf("Files of team %s can have only these blocks: %s. Move it to the top of the configuration.",
				quote(team.Name), strings.Join(teamBlocks, ", "))
			l.add(errorAt("not_allowed_in_team", "The "+syntax.Type+" block is not allowed in a team's folder", detail, syntax.DefRange))
		}
	}
	l.readLocals()
	l.readPrincipals(d, team)
	return slices.DeleteFunc(l.readDeclarations(d), func(t *declaration) bool { return !l.checkOwner(d, team, t) })
}

// checkOwner reports whether a team can declare a topic, and adds an error if not. The error
// has no Topic, so that a plan shows it whatever its scope is.
func (l *loader) checkOwner(d *Desired, team *Team, t *declaration) bool {
	if team.Topics == nil { // the team block has the error
		t.broken = true
		return true
	}
	if t.name == "" || MatchesAny(team.Topics, t.name) {
		return true
	}
	detail := fmt.Sprintf("Files in %s can declare only %s (%s).", team.Folder(), strings.Join(team.Topics, ", "), team.Source.place())
	if owner := d.TeamOf(t.name); owner != "" {
		detail += fmt.Sprintf(" Move the block to the folder of team %s.", quote(owner))
	} else {
		detail += " Rename the topic, or add it to the team's topics."
	}
	summary := fmt.Sprintf("Topic %s does not belong to team %s", quote(t.name), quote(team.Name))
	l.add(errorAt("not_allowed_in_team", summary, detail, t.nameAt))
	return false
}

// subfolders lists the content of a configuration's subfolders. Paths are relative to its
// directory, with slashes.
type subfolders struct {
	files   []string // *.hcl
	skipped []string // links to folders, and folders that cannot be read; each ends in a slash
}

// listSubfolders walks the subfolders of a directory, except hidden ones.
func listSubfolders(dir string) subfolders {
	var found subfolders
	root := os.DirFS(dir)
	_ = fs.WalkDir(root, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			found.skipped = append(found.skipped, name+"/")
		case name != "." && strings.HasPrefix(entry.Name(), "."):
			if entry.IsDir() {
				return fs.SkipDir
			}
		case !entry.IsDir() && strings.HasSuffix(name, ".hcl") && strings.Contains(name, "/"):
			found.files = append(found.files, name)
		case entry.Type() == fs.ModeSymlink:
			if target, err := fs.Stat(root, name); err == nil && target.IsDir() {
				found.skipped = append(found.skipped, name+"/")
			}
		}
		return nil
	})
	return found
}

// TeamFiles returns the *.hcl files below the TeamsFolder of a directory, relative to the
// directory and with slashes.
func TeamFiles(dir string) []string {
	return slices.DeleteFunc(listSubfolders(dir).files, func(name string) bool { return !strings.HasPrefix(name, TeamsFolder) })
}

// warnOfUnreadFiles warns of *.hcl files in subfolders that belong to no team.
func (l *loader) warnOfUnreadFiles() {
	const maxWarnings = 20
	unread := slices.DeleteFunc(slices.Clone(l.subfolders.files), func(name string) bool {
		isVarFile := l.files[filepath.Join(l.dir, name)] != nil
		return l.files[name] != nil || isVarFile
	})
	warned := min(len(unread), maxWarnings)
	others := unread[warned:]
	for i, name := range unread[:warned] {
		detail := "Its declarations have no effect. The only subfolders that ballast reads are teams/NAME/, for each team block. " +
			"Move the file, or declare the team."
		if i == warned-1 && len(others) > 0 {
			detail += " The same applies to " + phrase.List("%q", others) + "."
		}
		l.add(warningAt("file_not_read", "File "+quote(name)+" is not read", detail, hcl.Range{Filename: name}))
	}
}
