package config

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"

	"ballast/config/diag"
	"ballast/config/specialtopics"
	"ballast/internal/phrase"
	"ballast/internal/wildcard"
	"ballast/state"
)

// Pattern is a defaults block with a name. It overrides the plain defaults for the topics
// that match.
type Pattern struct {
	Name       string
	Topics     []string // globs
	Undeclared bool     // it also applies to existing topics that are not declared
	layer
}

// namedDefaults is the key of such blocks in loader.blocks.
const namedDefaults = "named defaults"

// readDefaults reads all defaults blocks.
func (l *loader) readDefaults(d *Desired) {
	b := l.single("defaults")
	for _, name := range []string{"topics", "undeclared"} {
		if e := b.expression(name); e != nil {
			b.fail("invalid_block", "A defaults block with "+name+" needs a name",
				`Add one, for instance: defaults "dlq" { … }`, e.Range())
		}
	}
	l.defaults = readLayers(b)
	if !l.options.IgnoreContradictions {
		for _, diag := range checkTopic(&l.defaults.Settings, d) {
			l.add(diag)
		}
	}
	if !*b.failed {
		d.Defaults = l.defaults.Settings
	}
	for _, syntax := range l.unique(namedDefaults) {
		d.Patterns = append(d.Patterns, l.readPattern(syntax))
	}
	slices.SortFunc(d.Patterns, func(a, b Pattern) int { return strings.Compare(a.Name, b.Name) })
}

func (l *loader) readPattern(syntax *hcl.Block) Pattern {
	b := l.open(syntax, l.ctx)
	p := Pattern{Name: syntax.Labels[0], Topics: readPatterns(b)}
	read(b, "undeclared", &p.Undeclared, asBool)
	if p.Topics == nil {
		p.Topics = []string{"*"} // the block is broken, and could be meant for any topic
	}
	clear(b.lines) // these two are not settings of topics
	p.layer = *readLayers(b)
	if p.Undeclared && !slices.ContainsFunc(slices.Collect(maps.Keys(p.stated)), appliesToUndeclared) {
		l.add(diag.WarningAt("unused_attribute", "undeclared = true has no effect here",
			"Undeclared topics take only replication_factor, min_insync_replicas, replicas and leaders. "+
				"Set one of them, or remove the line.",
			b.expression("undeclared").Range()))
	}
	return p
}

// patterns are the named defaults that match one topic.
type patterns []*Pattern

func (d *Desired) patternsOf(topic string) patterns {
	var matches patterns
	for i := range d.Patterns {
		if wildcard.MatchAny(d.Patterns[i].Topics, topic) {
			matches = append(matches, &d.Patterns[i])
		}
	}
	return matches
}

// over returns settings with the patterns on top.
func (matches patterns) over(below Topic) Topic {
	var layers []*layer
	for _, p := range matches {
		layers = append(layers, &p.layer)
	}
	return overlay(below, layers...)
}

// breaks reports whether a topic takes something from the patterns that has an error.
func (matches patterns) breaks(t *Topic) bool {
	return slices.ContainsFunc(matches, func(p *Pattern) bool { return p.breaks(t) })
}

// conflict is an attribute for which two patterns have different values.
type conflict struct {
	path          string
	first, second *Pattern
}

func (matches patterns) conflicts() []conflict {
	var found []conflict
	statedBy := map[string]*Pattern{}
	for _, p := range matches {
		for _, path := range slices.Sorted(maps.Keys(p.stated)) {
			if first := statedBy[path]; first == nil {
				statedBy[path] = p
			} else if !first.agrees(&p.layer, path) {
				found = append(found, conflict{path: path, first: first, second: p})
			}
		}
	}
	return found
}

func (c conflict) diagnostic(topic string) diag.Diagnostic {
	first := c.first.stated[c.path]
	second := c.second.stated[c.path]
	summary := fmt.Sprintf("Defaults %s and %s disagree on %s",
		phrase.Quote(c.first.Name), phrase.Quote(c.second.Name), strings.TrimPrefix(c.path, "config."))
	detail := fmt.Sprintf("Both match topic %s. The other value is at %s. "+
		"Narrow their topics, or set the value in the topic's own block.",
		phrase.Quote(topic), first.Place())
	return diag.ErrorAt("defaults_conflict", summary, detail, second.Range()).About(topic)
}

// DefaultsOf returns the settings that an empty block for a topic would get. It also returns
// the attributes that such a block must set itself because its defaults disagree, by their
// paths as in Topic.Lines.
func (d *Desired) DefaultsOf(topic string) (defaults Topic, ambiguous []string) {
	matches := d.patternsOf(topic)
	for _, c := range matches.conflicts() {
		ambiguous = append(ambiguous, c.path)
	}
	return inheritedBy(topic, matches.over(d.Defaults)), ambiguous
}

// inheritedBy returns the part of some defaults that a topic takes. Kafka's own topics take
// neither partitions nor configs, because the brokers have chosen these.
func inheritedBy(topic string, defaults Topic) Topic {
	if specialtopics.IsKafkasOwn(topic) {
		defaults.Partitions = 0
		defaults.Config = nil
	}
	return defaults
}

// appliesToUndeclared reports whether undeclared topics take an attribute from patterns.
func appliesToUndeclared(path string) bool {
	isPlacement := strings.HasPrefix(path, "replicas.") || strings.HasPrefix(path, "leaders.")
	return (isPlacement && path != "replicas.pin") || path == "replication_factor" || path == "config."+state.MinISRConfig
}

// governs reports whether a pattern applies to an undeclared topic. Kafka's own topics
// begin with "__", and match only globs that do so, too.
func (p *Pattern) governs(topic string) bool {
	return p.Undeclared && slices.ContainsFunc(p.Topics, func(glob string) bool {
		accidental := strings.HasPrefix(topic, "__") && !strings.HasPrefix(glob, "__")
		return !accidental && wildcard.Match(glob, topic)
	})
}

// UndeclaredRules returns the rules for an existing topic that is not declared, or nil if
// there are none. They come from named defaults with undeclared = true, over the placement
// of the plain defaults if unmanaged has replicas = "place". The rules have no partitions
// and pins, and ignore all configs but a stated min.insync.replicas.
//
// The diagnostics are errors about this topic, such as defaults that disagree.
func (d *Desired) UndeclaredRules(topic string) (*Topic, []diag.Diagnostic) {
	matches := slices.DeleteFunc(d.patternsOf(topic), func(p *Pattern) bool { return !p.governs(topic) })
	placesAll := d.Unmanaged.Replicas == UnmanagedPlace
	if (len(matches) == 0 && !placesAll) || wildcard.MatchAny(d.Unmanaged.Exclude, topic) || d.Neighbors.Topics[topic] {
		return nil, nil
	}
	below := Topic{Replicas: Replicas{RackSpread: SpreadKeep}}
	if placesAll {
		below = Topic{Replicas: d.Defaults.Replicas, Leaders: d.Defaults.Leaders, Lines: d.Defaults.Lines}
	}
	t := matches.over(below)
	t.Name = topic
	t.Source = d.Unmanaged.Source
	t.Partitions = 0
	t.Replicas.Pin = nil
	t.IgnoreConfig = []string{"*"}
	maps.DeleteFunc(t.Config, func(key, _ string) bool { return key != state.MinISRConfig })
	if len(matches) == 0 {
		return &t, nil
	}
	if matches.breaks(&t) || d.isBrokenClass(t.Replicas.Class) {
		return nil, nil // loading has reported the error
	}
	t.Source = matches[0].Settings.Source
	var errs []diag.Diagnostic
	for _, c := range matches.conflicts() {
		if appliesToUndeclared(c.path) {
			errs = append(errs, c.diagnostic(topic))
		}
	}
	for _, diag := range checkTopic(&t, d) {
		errs = append(errs, diag.About(topic))
	}
	return &t, errs
}
