package importer

import (
	"bytes"
	"cmp"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"ballast/config"
	"ballast/config/diag"
	"ballast/config/hclfile"
	"ballast/internal/phrase"
	"ballast/workflow/files"
)

// draft is a configuration with edits that are only in memory. After each change it is evaluated again, so
// that the next step of the import sees the result.
type draft struct {
	dir string
	// inputs has the options for loading the draft. inputs.Edited has the texts of the files that changed.
	inputs config.Options

	// loaded is the draft as evaluated for the imported cluster, with IgnoreContradictions.
	loaded *config.Loaded
	// checked has the results of load, by cluster, until the next change.
	checked map[string]*config.Loaded
	// formatted has the last result of formatFile, by file.
	formatted map[string][]byte
	// parsed has the results of blocksIn, by file. Until the next change, each block therefore has one *block.
	parsed map[string][]*block
	// created has the names of the new files.
	created map[string]bool
	// changed maps each type of block to the labels of the blocks that were added or edited.
	changed  map[string]map[string]bool
	warnings diag.Set
	// declined names what should have been edited, but has only got a warning. See Result.Declined.
	declined []string
}

// block is a top-level block of a draft. It is valid until the draft changes. Blocks are identified by their pointers,
// both in comparisons and as map keys.
type block struct {
	*hclsyntax.Block
	// text is the block's source, including a comment that follows its closing brace.
	text string
}

func (b *block) file() string { return b.TypeRange.Filename }

func (b *block) source() diag.Source {
	return diag.Source{File: b.file(), Line: b.TypeRange.Start.Line}
}

// label returns the block's label, or "" if it has none.
func (b *block) label() string { return strings.Join(b.Labels, " ") }

// header returns the kind and the label for a message: `topic "orders"`.
func (b *block) header() string {
	if len(b.Labels) == 0 {
		return "the " + b.Type + " block"
	}
	return b.Type + " " + phrase.Quote(b.label())
}

// newBlock is a block to add to a draft.
type newBlock struct {
	kind, label string
	// text includes the comments above the block.
	text string
	file string
	// after is the existing block that the new one must follow. If it is set, file is ignored.
	after *block
}

func newDraft(dir string, inputs config.Options) *draft {
	inputs.Offline = true // The other clusters are evaluated too, and their secrets are not available.
	inputs.Edited = map[string][]byte{}
	inputs.Cache = cmp.Or(inputs.Cache, &config.Cache{})
	d := &draft{dir: dir, inputs: inputs, created: map[string]bool{}, changed: map[string]map[string]bool{}}
	d.formatted = map[string][]byte{}
	d.reload()
	return d
}

// load evaluates the draft for a cluster.
func (d *draft) load(cluster string) *config.Loaded {
	if len(d.inputs.Edited) == 0 && !files.HasConfiguration(d.dir) {
		return config.Empty()
	}
	if d.checked[cluster] == nil {
		o := d.inputs
		o.Cluster = cluster
		d.checked[cluster] = config.Load(d.dir, o)
	}
	return d.checked[cluster]
}

// loadIgnoringContradictions is like load, with config.Options.IgnoreContradictions.
func (d *draft) loadIgnoringContradictions(cluster string) *config.Loaded {
	if l := d.load(cluster); !diag.HasErrors(l.Diagnostics) {
		return l // Each contradiction is an error, so there is none to ignore.
	}
	o := d.inputs
	o.Cluster, o.IgnoreContradictions = cluster, true
	return config.Load(d.dir, o)
}

// reload evaluates the draft after a change. It ignores contradictions, because they are normal between two
// steps. For instance, a topic can have its live replication factor but not yet its live min ISR.
func (d *draft) reload() {
	d.checked, d.parsed = map[string]*config.Loaded{}, map[string][]*block{}
	d.loaded = d.loadIgnoringContradictions(d.inputs.Cluster)
}

// desired returns what the draft declares for the imported cluster. It is empty if the files cannot be evaluated.
func (d *draft) desired() *config.Desired {
	if d.loaded.Desired == nil {
		return &config.Desired{}
	}
	return d.loaded.Desired
}

func (d *draft) hasOtherClusters() bool { return len(d.loaded.Clusters) > 1 }

// otherClusters returns what the draft declares for each cluster except the imported one. If the files have
// errors for one of these clusters, others is nil, and invalid is the draft as evaluated for that cluster.
func (d *draft) otherClusters() (others []*config.Desired, invalid *config.Loaded) {
	if !d.hasOtherClusters() {
		return nil, nil
	}
	for _, name := range without(d.loaded.Clusters, d.inputs.Cluster) {
		l := d.load(name)
		if diag.HasErrors(l.Diagnostics) {
			return nil, l
		}
		others = append(others, l.Desired)
	}
	return others, nil
}

func (d *draft) warn(at diag.Source, summary, detail string) {
	d.warnings.Add(diag.WarningAt("", summary, detail, at.Range()))
}

// decline warns that something keeps its text, although it may differ from the cluster.
func (d *draft) decline(at diag.Source, what, detail string) {
	d.declined = append(d.declined, what)
	d.warn(at, "Cannot update "+what, detail)
}

// declineEdit leaves an edit of a computed block to a person.
func (d *draft) declineEdit(at diag.Source, e edit) {
	d.decline(at, strings.TrimPrefix(e.path, "config.")+" of "+e.subject,
		e.describeValue()+" ballast does not change expressions, or blocks with for_each. Edit it by hand. "+
			"If the line that you edit serves several topics, principals or clusters, the edit changes them all.")
}

// blocksIn returns the top-level blocks of a file. It returns none if the imported cluster does not read the file.
func (d *draft) blocksIn(file string) []*block {
	if blocks, isParsed := d.parsed[file]; isParsed {
		return blocks
	}
	var blocks []*block
	src := d.loaded.Text(file)
	for _, syntax := range d.loaded.Blocks(file) {
		end := syntax.Range().End.Byte
		end += len(trailingComment.Find(src[end:]))
		blocks = append(blocks, &block{Block: syntax, text: string(src[syntax.Range().Start.Byte:end])})
	}
	d.parsed[file] = blocks
	return blocks
}

// trailingComment matches the comments at the start of a text: any number of /* */, and then one with # or //.
var trailingComment = regexp.MustCompile(`^([ \t]*/\*(?s:.*?)\*/)*([ \t]*(#|//).*)?`)

// blocks returns the top-level blocks of all files that the imported cluster reads.
func (d *draft) blocks() (all []*block) {
	for _, file := range d.desired().Files {
		all = append(all, d.blocksIn(file)...)
	}
	return all
}

// blockAt returns the top-level block around a line, or nil.
func (d *draft) blockAt(at diag.Source) *block {
	blocks := d.blocksIn(at.File)
	// Find the first block that ends on or after the line.
	i, _ := slices.BinarySearchFunc(blocks, at.Line, func(b *block, line int) int { return b.Range().End.Line - line })
	if i == len(blocks) || at.Line < blocks[i].Range().Start.Line {
		return nil
	}
	return blocks[i]
}

// edit applies edits to blocks. It adds a warning for each edit that it cannot apply.
func (d *draft) edit(edits map[*block][]edit) {
	edited := map[*block]string{}
	for _, b := range d.blocks() {
		if text := d.editedText(b, edits[b]); text != b.text {
			edited[b] = text
		}
	}
	d.change(edited, nil)
}

// editIfValid applies edits only if the draft then has no general error, which is an error without an address.
// Otherwise it leaves the draft unchanged, and adds no warning. See diag.IsGeneralError.
func (d *draft) editIfValid(edits map[*block][]edit) {
	scratch := d.copyForEdits()
	scratch.edit(edits)
	if !slices.ContainsFunc(scratch.load(d.inputs.Cluster).Diagnostics, diag.IsGeneralError) {
		d.edit(edits)
	}
}

// copyForEdits returns a copy of the draft on which the method edit can be called without changing the original.
//
// The copy must share the map parsed with the original. Edits are keyed by the original's *block pointers. If the copy
// parsed the files again, its blocks would have other pointers, and it would apply none of the edits.
func (d *draft) copyForEdits() *draft {
	scratch := *d // This shares the map created too, which is safe because edits create no files.
	scratch.inputs.Edited = maps.Clone(d.inputs.Edited)
	scratch.changed = map[string]map[string]bool{}
	scratch.warnings, scratch.declined = diag.Set{}, nil
	return &scratch
}

// hasGeneralErrorIn reports whether a block has a general error. See diag.IsGeneralError.
func (d *draft) hasGeneralErrorIn(b *block) bool {
	loaded := d.load(d.inputs.Cluster)
	return slices.ContainsFunc(loaded.Diagnostics, func(found diag.Diagnostic) bool {
		return diag.IsGeneralError(found) && d.blockAt(diag.Source{File: found.File, Line: found.Line}) == b
	})
}

// emptyBody matches a block with only white space between its braces.
var emptyBody = regexp.MustCompile(`^([^{]*)\{\s+\}`)

// editedText returns the text of a block after the edits that are possible, and adds a warning for each other edit.
// If the edits leave the block's body empty, the body becomes {}.
func (d *draft) editedText(b *block, edits []edit) string {
	text := b.text
	for _, e := range edits {
		edited, cause := e.applyTo(text)
		if cause == nil {
			text = edited
			continue
		}
		d.declineEdit(d.warningSource(b, e, cause), e)
	}
	if text != b.text {
		text = emptyBody.ReplaceAllString(text, "$1{}")
	}
	return text
}

// warningSource returns the line for the warning that an edit of b is not possible. The cause is the attribute that
// prevents the edit, such as for_each.
func (d *draft) warningSource(b *block, e edit, cause *hclsyntax.Attribute) diag.Source {
	if isInBody := d.blockAt(e.at) == b && e.at != b.source(); isInBody {
		return e.at // The block itself declares the current value in this line, so the user must edit this line.
	}
	// The cause was parsed from the block's text alone, so its range is not a position in the file. Take the
	// position from the same attribute in b.
	if inFile := b.Body.Attributes[cause.Name]; inFile != nil {
		return diag.Source{File: b.file(), Line: inFile.SrcRange.Start.Line}
	}
	return e.at
}

// change replaces the texts of the edited blocks, adds new blocks, and evaluates the draft again.
func (d *draft) change(edited map[*block]string, added []newBlock) {
	if len(edited)+len(added) == 0 {
		return
	}
	for b := range edited {
		d.noteChange(b.Type, b.label())
	}
	for _, n := range added {
		d.noteChange(n.kind, n.label)
	}
	afterBlock, atEndOfFile := d.placeBlocks(added)

	// To insert new blocks after a block, replace that block with its own text followed by theirs.
	replacements := map[*block]string{}
	maps.Copy(replacements, edited)
	for b, newTexts := range afterBlock {
		replacements[b] = cmp.Or(edited[b], b.text) + "\n\n" + strings.Join(newTexts, "\n\n")
	}
	texts := d.replaced(replacements)

	for wantedFile, newTexts := range atEndOfFile {
		file := d.claimFile(wantedFile)
		textSoFar := cmp.Or(texts[file], string(d.loaded.Text(file))) // It is "" if the draft lacks the file.
		texts[file] = strings.TrimRight(textSoFar, "\r\n") + "\n\n" + strings.Join(newTexts, "\n\n")
	}
	for file, text := range texts {
		// The text of a new file begins with the "\n\n" from above, so trim it.
		d.inputs.Edited[file] = []byte(strings.TrimLeft(text, "\r\n"))
		if d.created[file] && len(atEndOfFile) > 0 {
			d.formatFile(file) // Such a file seldom changes again, so the next load is usually its last.
		}
	}
	d.reload()
}

// placeBlocks decides where new blocks go, and returns their texts by place. A new block goes to the first of these
// places that applies:
//  1. After the block newBlock.after.
//  2. With several clusters: after the last block with the same type and label in its folder. For example, the
//     topic "orders" of dev then follows the topic "orders" of prod.
//  3. At the end of the file newBlock.file, or of the file that claimFile chooses instead.
func (d *draft) placeBlocks(added []newBlock) (afterBlock map[*block][]string, atEndOfFile map[string][]string) {
	var namesakes map[folderAndHeader]*block
	if d.hasOtherClusters() {
		namesakes = d.lastBlocksByHeader()
	}
	afterBlock, atEndOfFile = map[*block][]string{}, map[string][]string{}
	for _, n := range added {
		namesake := namesakes[folderAndHeader{folder: path.Dir(n.file), kind: n.kind, label: n.label}]
		if preceding := cmp.Or(n.after, namesake); preceding != nil {
			afterBlock[preceding] = append(afterBlock[preceding], n.text)
		} else {
			atEndOfFile[n.file] = append(atEndOfFile[n.file], n.text)
		}
	}
	return afterBlock, atEndOfFile
}

// claimFile returns the file that gets the new blocks for a wanted file. If the import creates that file, claimFile
// adds it to d.created.
//
// With several clusters, the import edits the user's files anyway, so it also appends to them. With one cluster, new
// blocks go only into new files. If topics.hcl is on the disk, they then go into imported-1-topics.hcl.
func (d *draft) claimFile(wanted string) string {
	if d.hasOtherClusters() && d.loaded.Text(wanted) != nil {
		return wanted
	}
	// UnusedName looks only at the disk, and the draft is only in memory. So a later change of the draft gets the same
	// name again, and appends to the same new file.
	file := files.UnusedName(d.dir, wanted)
	d.created[file] = true
	return file
}

// format formats the files that changed. Formatting takes longer than loading, so it is not done after each edit. It
// moves no line, so the line numbers of warnings stay right.
func (d *draft) format() {
	for file := range d.inputs.Edited {
		d.formatFile(file)
	}
}

// formatFile formats a file that changed. The next load reports its errors, such as a size above the limit.
func (d *draft) formatFile(file string) {
	text := d.inputs.Edited[file]
	if bytes.Equal(text, d.formatted[file]) || len(text) > hclfile.MaxFileBytes {
		return
	}
	if formatted, diags := hclfile.FormatValid(file, text); len(diags) == 0 && !bytes.Equal(formatted, text) {
		d.inputs.Edited[file], d.formatted[file] = formatted, formatted
		clear(d.checked)
	}
}

type folderAndHeader struct{ folder, kind, label string }

// lastBlocksByHeader returns the last block for each folder, kind and label.
func (d *draft) lastBlocksByHeader() map[folderAndHeader]*block {
	last := map[folderAndHeader]*block{}
	for _, b := range d.blocks() {
		last[folderAndHeader{folder: path.Dir(b.file()), kind: b.Type, label: b.label()}] = b
	}
	return last
}

// replaced returns the new texts of the files that have a block in replacements, keyed by file name.
func (d *draft) replaced(replacements map[*block]string) map[string]string {
	editedFiles := map[string]bool{}
	for b := range replacements {
		editedFiles[b.file()] = true
	}
	texts := map[string]string{}
	for file := range editedFiles {
		src := d.loaded.Text(file)
		var text strings.Builder
		copied := 0 // The builder has everything before this offset of src.
		for _, next := range d.blocksIn(file) {
			if replacement, isReplaced := replacements[next]; isReplaced {
				start := next.Range().Start.Byte
				text.WriteString(string(src[copied:start]) + replacement)
				copied = start + len(next.text)
				if replacement == "" { // The empty lines after a removed block go with it.
					copied = len(src) - len(bytes.TrimLeft(src[copied:], "\r\n"))
				}
			}
		}
		texts[file] = text.String() + string(src[copied:])
	}
	return texts
}

func (d *draft) noteChange(kind, label string) {
	if d.changed[kind] == nil {
		d.changed[kind] = map[string]bool{}
	}
	d.changed[kind][label] = true
}

// files returns the files that changed, in the order in which to write them. With several clusters, the file
// with the imported cluster's block comes last. If writing is interrupted, a new cluster is then not yet
// declared, instead of being declared with only some of its differences.
func (d *draft) files() (changed []File) {
	var last []File
	for _, name := range slices.Sorted(maps.Keys(d.inputs.Edited)) {
		f := File{Name: name, Text: d.inputs.Edited[name], IsNew: d.created[name]}
		if d.hasOtherClusters() && name == d.desired().Cluster.Source.File {
			last = append(last, f)
		} else {
			changed = append(changed, f)
		}
	}
	return append(changed, last...)
}

// without returns a new list that lacks a name.
func without(names []string, name string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(other string) bool { return other == name })
}
