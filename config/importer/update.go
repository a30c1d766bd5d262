package importer

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"ballast/config"
	"ballast/config/diag"
	"ballast/config/hclfile"
	"ballast/config/topicconfig"
	"ballast/internal/phrase"
	"ballast/internal/wildcard"
	"ballast/state"
)

// Update returns the files of a valid configuration that change if its blocks get the
// partitions, replication factors, configs and ACLs of a snapshot. It keeps comments, and replaces
// only literals. Each value that it cannot write is a warning at its line.
func Update(l *config.Loaded, s *state.Snapshot, o Options) Result {
	var r Result
	byBlock := map[diag.Source][]edit{}
	declarationOf := declarer(s, &l.Desired.Cluster, l.Desired.Sites)
	for i := range l.Desired.Topics {
		want := &l.Desired.Topics[i]
		if live := s.Topic(want.Name); live != nil && o.selects(want.Name) {
			byBlock[want.Source] = append(byBlock[want.Source], r.topicEdits(l.Desired, want, declarationOf(live))...)
		}
	}
	r.principalEdits(l.Desired, s, o, byBlock)
	for _, name := range l.Desired.Files {
		r.updateFile(name, string(l.Text(name)), byBlock)
	}
	return r
}

// edit gives an attribute or a config of a block its live value.
type edit struct {
	subject   string // such as `topic "orders"`
	path      string // as in config.Topic.Lines
	value     cty.Value
	rules     []state.ACL // instead of a value, for allow and deny blocks
	inherited bool        // defaults have a value, so null must be written out
	at        diag.Source // of the declared value
}

// topicEdits compares a declaration with the live topic.
func (r *Result) topicEdits(d *config.Desired, want *config.Topic, live *topic) []edit {
	var edits []edit
	subject := fmt.Sprintf("topic %q", want.Name)
	defaults, ambiguous := d.DefaultsOf(want.Name)
	add := func(path string, value cty.Value) {
		_, inherited := defaults.Lines[path]
		edits = append(edits, edit{
			subject:   subject,
			path:      path,
			value:     value,
			inherited: inherited || slices.Contains(ambiguous, path),
			at:        want.At(path),
		})
	}
	if want.Partitions != 0 && want.Partitions != live.partitions {
		add("partitions", number(live.partitions))
	}
	switch {
	case want.ReplicationFactor == 0 || want.ReplicationFactor == live.factor:
	case live.factor == 0 && d.Cluster.Hosted: // unknown
	case live.factor == 0:
		r.warn(want.At("replication_factor"), "Cannot update replication_factor of "+subject,
			"Its partitions have different numbers of replicas. Apply the declared one, or change it by hand.")
	default:
		add("replication_factor", number(live.factor))
	}
	all := maps.Clone(live.config)
	maps.Copy(all, want.Config)
	for _, key := range slices.Sorted(maps.Keys(all)) {
		declared, isDeclared := want.Config[key]
		value, isSet := live.config[key]
		switch {
		case wildcard.MatchAny(live.ignored, key) || topicconfig.IsVendorKey(key):
		case !isDeclared && wildcard.MatchAny(want.IgnoreConfig, key):
		case !isSet:
			add("config."+key, null)
		case !isDeclared || !topicconfig.SameValue(key, declared, value):
			add("config."+key, literal(key, value))
		}
	}
	if slices.ContainsFunc(live.ignored, func(key string) bool { return !wildcard.MatchAny(want.IgnoreConfig, key) }) {
		r.warn(want.Source, "Cannot update all configs of "+subject,
			"These are unreadable, unknown or invalid: "+strings.Join(live.ignored, ", ")+". To keep them, add them to ignore_config.")
	}
	return edits
}

// updateFile adds a file to the result if the edits of its blocks change it.
func (r *Result) updateFile(name, text string, byBlock map[diag.Source][]edit) {
	file := File{Name: name}
	var updated strings.Builder
	copied := 0 // bytes of text that updated already covers
	for _, b := range parse(name, text).Blocks {
		before := text[b.Range().Start.Byte:b.Range().End.Byte]
		after := r.updateBlock(b, before, byBlock[diag.Source{File: name, Line: b.TypeRange.Start.Line}])
		if after != before {
			updated.WriteString(text[copied:b.Range().Start.Byte] + after)
			copied = b.Range().End.Byte
			if b.Type == "principal" {
				r.Principals++
			} else {
				file.Topics++
			}
		}
	}
	if copied == 0 {
		return
	}
	var diags []diag.Diagnostic
	if file.Text, diags = hclfile.Format(name, []byte(updated.String()+text[copied:])); len(diags) > 0 {
		r.warn(diag.Source{File: name}, "Cannot update a file", "Its comments and line breaks are too unusual. Edit it by hand.")
		return
	}
	r.Files = append(r.Files, file)
}

// updateBlock returns the text of a block after the edits that are possible.
func (r *Result) updateBlock(b *hclsyntax.Block, text string, edits []edit) string {
	for _, e := range edits {
		edited, obstacle := e.applyTo(text)
		if obstacle == nil {
			text = edited
			continue
		}
		at := e.at
		block := b.Range()
		isInBlock := at.File == block.Filename && at.Line > block.Start.Line && at.Line <= block.End.Line
		if a := b.Body.Attributes[obstacle.Name]; a != nil && !isInBlock {
			at = diag.Source{File: block.Filename, Line: a.SrcRange.Start.Line}
		}
		r.warn(at, "Cannot update "+strings.TrimPrefix(e.path, "config.")+" of "+e.subject,
			e.liveValue()+" ballast does not change expressions, or blocks with for_each. Edit it by hand.")
	}
	return text
}

// liveValue says in a sentence what the cluster has.
func (e edit) liveValue() string {
	switch {
	case len(e.rules) > 0:
		return "The cluster has " + phrase.List("%s", e.rules) + "."
	case e.value.IsNull():
		return "It is not set in the cluster."
	}
	return "The cluster has " + hclText(e.value) + "."
}
