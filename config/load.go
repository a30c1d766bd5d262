package config

import (
	"cmp"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"ballast/config/diag"
	"ballast/config/hclfile"
	"ballast/config/internal/budget"
	"ballast/config/internal/schema"
	"ballast/internal/lists"
	"ballast/internal/phrase"
)

// Options are the inputs of a configuration other than its files.
type Options struct {
	// Cluster is the label of the cluster block to evaluate the files for. It can be "" unless
	// there are several.
	Cluster string
	// EarlierThan replaces Cluster if the files are an earlier version of a configuration. They are
	// evaluated for the same cluster, and declare nothing if that is new. If neither version has
	// several clusters, the label does not matter.
	EarlierThan *Desired

	Vars     []string                         // NAME=VALUE each; the last one of a name counts
	VarFiles []string                         // paths; a later file wins over an earlier one
	Env      func(name string) (string, bool) // the environment; nil: empty

	// Offline is for commands that never connect. They run on files that nobody
	// has reviewed, so they evaluate no password, no sensitive variable and no env.
	Offline bool

	// Commit is nil, or has the files of the directory as they are in a commit. Those alone say what is
	// declared: Vars, VarFiles, Env and the files on the disk then reach only the cluster block.
	Commit hclfile.Dir

	// Only limits what is read. TopicIndex is nil, or speeds up Only.Topic over several loads.
	Only       Part
	TopicIndex *hclfile.TopicIndex

	// Submodules are the folders that git does not have, such as "teams/payments/". Their files
	// are unknown, not absent, so their teams are Broken.
	Submodules []string

	// Blocks is nil, or has the only kinds of blocks to read from the top folder, such as "cluster".
	// Errors in other blocks are then not reported, and cost nothing.
	Blocks []string

	// Edited has texts that replace files of the directory, or add to them, by names as in Desired.Files.
	Edited map[string][]byte
	// IgnoreContradictions accepts settings of a topic that are each valid, but not together. The result
	// says what the files state, and must not be planned.
	IgnoreContradictions bool

	ignoresNeighbors bool // the load is itself that of a neighbor
}

// Part chooses what is read of a configuration. The zero value is all of it.
type Part struct {
	// Team is nil, or chooses the teams whose folders are read. The others are Broken, without an error.
	Team func(*Team) bool
	// Topic is nil, or chooses the topics that are read. The others count as undeclared, and the lines in
	// diagnostics can be wrong.
	Topic func(name string) bool
}

// Loaded is a configuration that has been read.
type Loaded struct {
	// Desired is nil if a file of the top folder could not be parsed or evaluated. Topics with
	// errors are not in Topics but in Broken. Principals and teams have a field Broken.
	Desired     *Desired
	Diagnostics []diag.Diagnostic // in file order
	Clusters    []string          // as in Desired, but also if that is nil

	files  map[string]*hclfile.File // by the names in diag.Diagnostic.File
	loader *loader                  // nil if there are no files
}

// Empty returns a configuration that declares nothing, and has the default settings.
func Empty() *Loaded { return &Loaded{Desired: &Desired{Apply: DefaultApply()}} }

// Text returns the text of one of Desired.Files, or nil for any other name. The caller must not change it.
func (l *Loaded) Text(name string) []byte {
	if f := l.files[name]; f != nil {
		return f.Src
	}
	return nil
}

// Load reads all *.hcl files of a directory and of its teams as one configuration.
// It reports all errors at once, in the Diagnostics of what it returns.
func Load(dir string, o Options) *Loaded {
	l := newLoader(dir, o)
	names, err := hclfile.List(l.source)
	names = o.withEdited(names, false)
	if err != nil && len(names) == 0 {
		l.add(diag.ErrorAt("unreadable", "Cannot read the configuration", phrase.Sentence(err), hcl.Range{}))
		return &Loaded{Diagnostics: l.All}
	}
	if len(names) == 0 {
		l.add(diag.ErrorAt("no_configuration", "No configuration in "+phrase.Quote(dir),
			"It has no *.hcl files. Add your configuration's DIR to the command, or start one: ballast init", hcl.Range{}))
		return &Loaded{Diagnostics: l.All}
	}
	var files []*hclfile.File
	for _, name := range names {
		files = append(files, l.readFile(name))
	}
	if o.Blocks != nil {
		return l.load(l.onlyNeeded(files))
	}
	l.subfolders = hclfile.ListSubfolders(l.source)
	l.subfolders.Files = o.withEdited(l.subfolders.Files, true)
	l.subfolders.Skipped = append(l.subfolders.Skipped, o.Submodules...)
	return l.load(files)
}

// withEdited adds the new files of Edited to a list of those at the top, or of those in subfolders.
func (o Options) withEdited(names []string, inSubfolders bool) []string {
	added := lists.Filter(slices.Collect(maps.Keys(o.Edited)), func(name string) bool {
		return strings.Contains(name, "/") == inSubfolders && !slices.Contains(names, name)
	})
	if len(added) == 0 {
		return names
	}
	return lists.SortedUnique(append(names, added...))
}

// readFile reads and parses a file, given by its path within the directory.
func (l *loader) readFile(name string) *hclfile.File {
	if src, ok := l.options.Edited[name]; ok {
		return hclfile.Parse(name, src)
	}
	src, err := hclfile.ReadConfiguration(l.source, name)
	if err != nil {
		unreadable := diag.ErrorAt("unreadable", "Cannot read a file", phrase.Sentence(err), hclfile.Start(name))
		return &hclfile.File{Name: name, Diags: []diag.Diagnostic{unreadable}}
	}
	if o := l.options; o.Only.Topic != nil && o.TopicIndex != nil {
		src = o.TopicIndex.Filter(src, o.Only.Topic)
	}
	return hclfile.Parse(name, src)
}

// loader reads the files of the top folder, or those of one team.
type loader struct {
	diag.Set
	team          *Team                   // whose folder it reads; nil for the top folder
	address       string                  // the address of the principal block that is being read, or ""
	blocks        map[string][]*hcl.Block // by type
	clusters      []string                // the labels of all cluster blocks
	cluster       *hcl.Block              // the chosen one; nil if there is none
	locals        map[string]*local
	hidden        map[string]bool  // variables and locals that it cannot use, such as "var.NAME"
	ctx           *hcl.EvalContext // the functions, var, local and cluster
	dir           string
	source        hclfile.Dir // dir, or Options.Commit
	options       Options
	files         map[string]*hclfile.File
	subfolders    hclfile.Subfolders
	partial       bool // a file could not be parsed, so declarations can be missing
	variables     map[string]*variable
	defaults      *layer                   // the defaults block without a name
	ownPrincipal  string                   // ballast's principal, if it is known without secrets
	skipped       map[string]*variable     // those that Options.Blocks do not need
	policyBudgets map[string]budget.Budget // what is left for the topics of each team
	budget        *budget.Budget
}

func newLoader(dir string, o Options) *loader {
	if o.Env == nil {
		o.Env = func(string) (string, bool) { return "", false }
	}
	l := &loader{dir: dir, options: o, files: map[string]*hclfile.File{}, skipped: map[string]*variable{}}
	l.source = cmp.Or[hclfile.Dir](o.Commit, hclfile.Disk(dir))
	l.policyBudgets = map[string]budget.Budget{}
	l.blocks = map[string][]*hcl.Block{}
	l.locals = map[string]*local{}
	l.budget = &budget.Budget{Left: budget.Total}
	l.ctx = &hcl.EvalContext{Functions: l.functions(""), Variables: map[string]cty.Value{}}
	return l
}

// load evaluates the files. The order matters: later blocks use the results of earlier ones.
func (l *loader) load(files []*hclfile.File) *Loaded {
	d := &Desired{}
	for _, f := range files {
		l.addFile(f)
		d.Files = append(d.Files, f.Name)
	}
	if !l.chooseCluster() {
		if len(l.All) > 0 {
			return l.result(nil)
		}
		return &Loaded{Desired: Empty().Desired, Clusters: l.clusters}
	}
	d.Clusters = l.clusters
	teamFolders := lists.Map(l.blocks["team"], func(b *hcl.Block) string { return (&Team{Name: b.Labels[0]}).Folder() })
	l.readVariables()
	l.readLocals()
	l.dropOtherClusters()
	d.Cluster = l.readCluster()
	d.Journal = l.readJournal()
	d.Apply = l.readApply()
	d.Brokers = l.readBrokers()
	d.Classes = l.readClasses()
	d.Sites = l.readSites()
	d.Unmanaged = l.readUnmanaged()
	d.Balance = l.readBalance()
	l.checkHosted(d)
	d.Policies = l.readPolicies()
	d.IgnoredWarnings = l.readIgnoredWarnings()
	d.Teams = l.readTeams(d.Journal)
	l.readDefaults(d)
	d.Principals = l.readPrincipals(nil)
	d.AbsentPrincipals = l.readAbsentPrincipals()
	d.Values = l.readValues()
	l.readTopics(d)
	l.ignoreAbsentPrincipals(d)
	if l.budget.Err != nil {
		l.reportBudget(hcl.Range{}) // unless an expression has done so
	}
	if l.partial || l.budget.Err != nil {
		return l.result(nil)
	}
	l.readNeighbors(d)
	d.Digest = digest(*d)
	l.warnOfUnreadFiles(teamFolders)
	return l.result(d)
}

func (l *loader) result(d *Desired) *Loaded {
	return &Loaded{Desired: d, Diagnostics: l.Sorted(), Clusters: l.clusters, files: l.files, loader: l}
}

// addFile adds the blocks and the diagnostics of a file.
func (l *loader) addFile(f *hclfile.File) {
	l.files[f.Name] = f
	for _, d := range f.Diags {
		l.add(d)
	}
	if f.Body == nil {
		l.partial = true
		return
	}
	l.budget.Meter(f.Body)
	body := *f.Body
	body.Blocks = nil
	for _, b := range f.Body.Blocks {
		if b.Type == "defaults" && len(b.Labels) == 1 { // hcl's schemas have no optional labels
			l.blocks[namedDefaults] = append(l.blocks[namedDefaults], b.AsHCLBlock())
		} else {
			body.Blocks = append(body.Blocks, b)
		}
	}
	content, diags := body.Content(schema.TopLevel)
	for _, d := range diag.FromHCL(diags, "invalid_block") {
		l.add(l.withHint(d, ""))
	}
	for _, b := range content.Blocks {
		l.blocks[b.Type] = append(l.blocks[b.Type], b)
	}
}

// text returns the source text at a range.
func (l *loader) text(at hcl.Range) string { return string(at.SliceBytes(l.files[at.Filename].Src)) }

// AddFilesOf lets Print quote the files of a load for another cluster, which can have other teams.
func (l *Loaded) AddFilesOf(other *Loaded) { maps.Copy(l.files, other.files) }

// Print writes diagnostics, each with its source line unless the line could
// hold a secret. They can be the configuration's own or a plan's.
func (l *Loaded) Print(w io.Writer, diags []diag.Diagnostic, o hclfile.PrintOptions) error {
	return hclfile.Print(w, diags, l.files, o)
}

// add reports a diagnostic, and takes the work of making it from the budget.
func (l *loader) add(d diag.Diagnostic) {
	_ = l.budget.Spend(budget.DiagnosticCost) // the next expression reports it
	d.Address = cmp.Or(d.Address, l.address)
	l.Set.Add(d)
}

// onlyNeeded returns the files with only the blocks of Options.Blocks, and the variables and
// locals that these use. Commands such as status and cancel must work during an incident, even if
// somebody has just merged an error.
func (l *loader) onlyNeeded(files []*hclfile.File) []*hclfile.File {
	kinds := l.options.Blocks
	var all []*hclsyntax.Block
	for _, f := range files {
		if f.Body == nil {
			f.RecoverBlocks(kinds)
		}
		if f.Body != nil {
			all = append(all, f.Body.Blocks...)
		}
	}
	used := hclfile.UsedNames(all, kinds)
	for _, f := range files {
		if f.Body == nil {
			continue
		}
		f.Body.Attributes = nil
		f.Body.Blocks = slices.DeleteFunc(f.Body.Blocks, func(b *hclsyntax.Block) bool {
			switch {
			case b.Type == "locals":
				b.Body.Blocks = nil
				maps.DeleteFunc(b.Body.Attributes, func(name string, _ *hclsyntax.Attribute) bool { return !used.Has("local", name) })
				return false
			case b.Type == "variable" && len(b.Labels) == 1 && used.Has("var", b.Labels[0]):
				return false
			case b.Type == "variable" && len(b.Labels) == 1:
				l.skipped[b.Labels[0]] = &variable{name: b.Labels[0], sensitive: b.Body.Attributes["sensitive"] != nil}
			}
			return !hclfile.CouldBeOneOf(kinds, b.Type)
		})
	}
	return files
}
