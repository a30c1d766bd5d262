package config

import (
	"fmt"
	"path/filepath"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// Options are the inputs of a configuration other than its files.
type Options struct {
	Vars     []string                         // NAME=VALUE each; the last one of a name counts
	VarFiles []string                         // paths; a later file wins over an earlier one
	Env      func(name string) (string, bool) // the environment; nil: empty

	// Offline is for commands that never connect. They run on files that nobody
	// has reviewed, so they evaluate no password, no sensitive variable and no env.
	Offline bool

	// InRepository is set if git must know all inputs, and reports whether it has one of the
	// VarFiles. Each variable that is not sensitive must then get its value from such a file, or
	// from its default.
	InRepository func(varFile string) bool

	// Submodules are the folders that git does not have, such as "teams/payments/". Their files
	// are unknown, not absent, so their teams are Broken.
	Submodules []string

	// Blocks is nil, or has the only kinds of blocks to read from the top folder, such as "cluster".
	// Errors in other blocks are then not reported, and cost nothing.
	Blocks []string

	edited map[string][]byte // see Loaded.With
}

// Loaded is a configuration that has been read.
type Loaded struct {
	// Desired is nil if a file of the top folder could not be parsed or evaluated. Topics with
	// errors are not in Topics but in Broken. Principals and teams have a field Broken.
	Desired     *Desired
	Diagnostics []Diagnostic // in file order

	files   map[string]*file // by the names in Diagnostic.File
	dir     string
	options Options
	loader  *loader // nil if there are no files
}

// Text returns the text of one of Desired.Files. The caller must not change it.
func (l *Loaded) Text(name string) []byte { return l.files[name].src }

// With loads the configuration again, as if some of its files had other texts.
func (l *Loaded) With(texts map[string][]byte) *Loaded {
	o := l.options
	o.edited = texts
	return Load(l.dir, o)
}

// file is a file of the configuration, or one with variables.
type file struct {
	name  string
	src   []byte
	lines []int           // the byte offset of each line
	body  *hclsyntax.Body // nil if there are syntax errors
	diags []Diagnostic
}

// Load reads all *.hcl files of a directory and of its teams as one configuration.
// It reports all errors at once, in the Diagnostics of what it returns.
func Load(dir string, o Options) *Loaded {
	l := newLoader(dir, o)
	names, err := hclFiles(dir)
	if err != nil {
		l.add(errorAt("unreadable", "Cannot read the configuration", sentence(err), hcl.Range{}))
		return &Loaded{Diagnostics: l.diagnostics}
	}
	if len(names) == 0 {
		l.add(errorAt("no_configuration", "No configuration in "+quote(dir),
			"It has no *.hcl files. Add your configuration's DIR to the command, or start one: ballast init", hcl.Range{}))
		return &Loaded{Diagnostics: l.diagnostics}
	}
	var files []*file
	for _, name := range names {
		files = append(files, l.readFile(name))
	}
	if o.Blocks != nil {
		return l.load(l.onlyNeeded(files))
	}
	l.subfolders = listSubfolders(dir)
	l.subfolders.skipped = append(l.subfolders.skipped, o.Submodules...)
	return l.load(files)
}

// readFile reads and parses a file, given by its path within the directory.
func (l *loader) readFile(name string) *file {
	if src, ok := l.options.edited[name]; ok {
		return newFile(name, src)
	}
	var src []byte
	path := filepath.Join(l.dir, name)
	err := CheckFile(l.dir, path)
	if err == nil {
		src, err = readRegular(path)
	}
	if err != nil {
		return &file{name: name, diags: []Diagnostic{errorAt("unreadable", "Cannot read a file", sentence(err), startOfFile(name))}}
	}
	return newFile(name, src)
}

// loader reads the files of the top folder, or those of one team.
type loader struct {
	findings
	address       string                  // of the principal block that is being read, or ""
	blocks        map[string][]*hcl.Block // by type
	locals        map[string]*local
	hidden        map[string]bool  // variables and locals that it cannot use, such as "var.NAME"
	ctx           *hcl.EvalContext // the functions, var and local
	dir           string
	options       Options
	files         map[string]*file
	subfolders    subfolders
	partial       bool // a file could not be parsed, so declarations can be missing
	variables     map[string]*variable
	defaults      *layer               // the defaults block without a name
	ownPrincipal  string               // that of ballast, if it is known without secrets
	skipped       map[string]*variable // those that Options.Blocks do not need
	policyBudgets map[string]budget    // what is left for the topics of each team
	budget        *budget
}

func newLoader(dir string, o Options) *loader {
	if o.Env == nil {
		o.Env = func(string) (string, bool) { return "", false }
	}
	l := &loader{dir: dir, options: o, files: map[string]*file{}, skipped: map[string]*variable{}, policyBudgets: map[string]budget{}}
	l.blocks = map[string][]*hcl.Block{}
	l.locals = map[string]*local{}
	l.budget = &budget{left: totalBudget}
	l.ctx = &hcl.EvalContext{Functions: l.functions(""), Variables: map[string]cty.Value{}}
	return l
}

// load evaluates the files. The order matters: later blocks use the results of earlier ones.
func (l *loader) load(files []*file) *Loaded {
	d := &Desired{}
	for _, f := range files {
		l.addFile(f)
		d.Files = append(d.Files, f.name)
	}
	l.readVariables()
	l.readLocals()
	d.Cluster = l.readCluster()
	d.Journal = l.readJournal()
	d.Apply = l.readApply()
	d.Brokers = l.readBrokers()
	d.Classes = l.readClasses()
	d.Unmanaged = l.readUnmanaged()
	d.Balance = l.readBalance()
	d.Policies = l.readPolicies()
	d.Builtin = l.readBuiltinPolicies()
	d.Teams = l.readTeams(d.Journal)
	l.readDefaults(d)
	d.Principals = l.readPrincipals(nil)
	l.readTopics(d)
	if l.budget.err != nil {
		l.reportBudget(hcl.Range{}) // unless an expression has done so
	}
	d.Digest = digest(*d)
	if l.partial || l.budget.err != nil {
		d = nil
	} else {
		l.warnOfUnreadFiles(d.Teams)
	}
	return &Loaded{Desired: d, Diagnostics: l.sorted(), files: l.files, dir: l.dir, options: l.options, loader: l}
}

// addFile adds the blocks and the diagnostics of a file.
func (l *loader) addFile(f *file) {
	l.files[f.name] = f
	for _, d := range f.diags {
		l.add(d)
	}
	if f.body == nil {
		l.partial = true
		return
	}
	l.budget.meter(f.body)
	body := *f.body
	body.Blocks = nil
	for _, b := range f.body.Blocks {
		if b.Type == "defaults" && len(b.Labels) == 1 { // hcl's schemas have no optional labels
			l.blocks[namedDefaults] = append(l.blocks[namedDefaults], b.AsHCLBlock())
		} else {
			body.Blocks = append(body.Blocks, b)
		}
	}
	content, diags := body.Content(topLevel)
	for _, d := range fromHCL(diags, "invalid_block") {
		l.add(l.withHint(d, ""))
	}
	for _, b := range content.Blocks {
		l.blocks[b.Type] = append(l.blocks[b.Type], b)
	}
}

// newFile parses a text.
func newFile(name string, src []byte) *file {
	f := &file{name: name, src: src, lines: []int{0}}
	for i, c := range src {
		if c == '\n' {
			f.lines = append(f.lines, i+1)
		}
	}
	if d := checkLimits(name, src); d != nil {
		f.diags = []Diagnostic{*d}
		return f
	}
	parsed, diags := hclsyntax.ParseConfig(src, name, hcl.InitialPos)
	f.diags = fromHCL(diags, "syntax_error")
	if !diags.HasErrors() {
		f.body = parsed.Body.(*hclsyntax.Body)
	}
	for i, d := range f.diags {
		if !f.isPrintable(d.Line) {
			f.diags[i].Detail = fmt.Sprintf("Look at column %d. Write attributes as NAME = VALUE, and put text in quotes. "+
				"The line is not shown because it can contain a secret.", d.at.Start.Column)
		}
	}
	return f
}

// text returns the source text at a range.
func (l *loader) text(at hcl.Range) string { return string(at.SliceBytes(l.files[at.Filename].src)) }

// startOfFile returns the range for a diagnostic about a whole file.
func startOfFile(name string) hcl.Range {
	return hcl.Range{Filename: name, Start: hcl.InitialPos, End: hcl.InitialPos}
}
