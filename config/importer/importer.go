// Package importer writes a live cluster as a configuration whose plan is empty. It is
// the reverse of package config.
//
// Write, in importer.go, makes new files. Update, in update.go, edits existing ones.
package importer

import (
	"cmp"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclwrite"

	"ballast/config"
	"ballast/config/diag"
	"ballast/config/specialtopics"
	"ballast/internal/wildcard"
	"ballast/state"
)

// Options say which topics are written, and how.
type Options struct {
	Topics   []string     // globs of names; nil: all
	Team     *config.Team // only what belongs to this team; nil: all
	Internal bool         // also the topics that Kafka and applications manage
	// Cluster is written as the cluster block, with up to three addresses. It can
	// be nil.
	Cluster *config.Cluster
	// Separator splits topics into files by the part of their names before it. With "",
	// they share one file.
	Separator string
}

// selects reports whether the options ask for a topic.
func (o *Options) selects(topic string) bool {
	ofTeam := o.Team == nil || o.Team.OwnsTopic(topic)
	return ofTeam && (o.Topics == nil || wildcard.MatchAny(o.Topics, topic))
}

// Result is what an import writes, and what it leaves to a person.
type Result struct {
	Files      []File // sorted by name; none if there is nothing to write
	Principals int    // blocks that were written or updated
	Warnings   []diag.Diagnostic
}

func (r *Result) warn(at diag.Source, summary, detail string) {
	r.Warnings = append(r.Warnings, diag.Diagnostic{
		Severity: diag.SeverityWarning,
		Summary:  summary,
		Detail:   detail,
		File:     at.File,
		Line:     at.Line,
	})
}

// File is a file of a configuration, formatted.
type File struct {
	Name   string // relative to the configuration, with slashes
	Text   []byte
	Topics int // how many were written or updated
}

// Write returns new files for what a snapshot has and a configuration does not declare.
// For a first import, the configuration is empty. Topics of a team go into its folder.
func Write(d *config.Desired, s *state.Snapshot, o Options) Result {
	var r Result
	w := &writer{files: map[string]*hclwrite.File{}, topics: map[string]int{}}
	topics, expected := undeclaredTopics(d, s, o)
	sharedFile := "topics.hcl"
	if o.Separator != "" {
		sharedFile = "defaults.hcl"
	}
	// Configs never become defaults: each future topic would get them.
	if factor := majorityFactor(topics); o.Team == nil && takesDefaults(d) && factor > 0 {
		w.block(sharedFile, "defaults", nil, "Most topics have this setting.").SetAttributeValue("replication_factor", number(factor))
		withDefaults := *d
		withDefaults.Defaults.ReplicationFactor = factor
		d = &withDefaults
	}
	switch {
	case len(expected) == 0:
	case d.Unmanaged.Source.File == "":
		const comment = "Applications such as Kafka Streams and Kafka Connect manage these topics."
		w.block(sharedFile, "unmanaged", nil, comment).SetAttributeValue("expected", texts(expected))
	default:
		r.warn(d.Unmanaged.Source, "Topics that applications manage were not imported",
			"Add them to expected, or drift names them: "+hclText(texts(expected)))
	}
	for _, t := range topics {
		name := folderOf(d.TeamOf(t.name)) + fileOf(t.name, o.Separator)
		w.topics[name]++
		writeAttributes(w.block(name, "topic", []string{t.name}, t.notes...), t.attributes(d))
	}
	r.writePrincipals(w, d, s, o)
	if o.Cluster != nil && len(w.files) > 0 {
		w.cluster(*o.Cluster, s)
	}
	r.Files = w.formattedFiles()
	return r
}

// undeclaredTopics returns the topics to import, sorted by name, and globs for those that it
// leaves to their applications. A topic that the options name exactly is always imported.
func undeclaredTopics(d *config.Desired, s *state.Snapshot, o Options) (topics []*topic, expected []string) {
	declarationOf := declarer(s, cmp.Or(o.Cluster, &d.Cluster), d.Sites)
	others := append(mirroredTopics(s), config.DefaultJournalTopic)
	for i := range s.Topics {
		t := &s.Topics[i]
		_, glob := specialtopics.Of(t.Name)
		if i := slices.IndexFunc(others, func(g string) bool { return wildcard.Match(g, t.Name) }); i >= 0 {
			glob = others[i]
		}
		switch {
		case d.Mentions(t.Name) || !o.selects(t.Name):
		case o.Internal || slices.Contains(o.Topics, t.Name):
			topics = append(topics, declarationOf(t))
		case d.Expects(t):
		case glob != "":
			expected = append(expected, glob)
		default:
			topics = append(topics, declarationOf(t))
		}
	}
	slices.SortFunc(topics, func(a, b *topic) int { return cmp.Compare(a.name, b.name) })
	slices.Sort(expected)
	return topics, slices.Compact(expected)
}

// mirroredTopics returns globs for the copies that MirrorMaker 2 keeps in line with other
// clusters. Their names begin with the alias of their source, as its checkpoints do (KIP-382).
func mirroredTopics(s *state.Snapshot) []string {
	var globs []string
	for i := range s.Topics {
		if alias, ok := strings.CutSuffix(s.Topics[i].Name, ".checkpoints.internal"); ok {
			globs = append(globs, alias+".*")
		}
	}
	return globs
}

// takesDefaults reports whether a configuration has no defaults block, and no topic that a new one would change.
func takesDefaults(d *config.Desired) bool {
	hasRules := len(d.Topics)+len(d.Broken)+len(d.Patterns) > 0 || d.Unmanaged.Replicas == config.UnmanagedPlace
	return !hasRules && d.Defaults.Source.File == ""
}

// majorityFactor returns the replication factor of more than half of several topics, or 0.
func majorityFactor(topics []*topic) int {
	counts := map[int]int{}
	for _, t := range topics {
		counts[t.factor]++
		if counts[t.factor] > max(1, len(topics)/2) {
			return t.factor
		}
	}
	return 0
}

// folderOf returns the folder of a team, or "" for none.
func folderOf(team string) string {
	if team == "" {
		return ""
	}
	return (&config.Team{Name: team}).Folder()
}

func fileOf(topic, separator string) string {
	prefix, _, found := strings.Cut(topic, separator)
	if separator == "" || !found || prefix == "" {
		return "topics.hcl"
	}
	return "topics-" + strings.ToLower(prefix) + ".hcl"
}
