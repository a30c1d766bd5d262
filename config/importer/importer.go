// Package importer writes a live cluster into a configuration, so that its plan is empty. It is the
// reverse of package config.
//
// Read Import, in importer.go, first. It changes a draft (draft.go) until nothing is left to do:
//
//	write.go     adds blocks for what is not declared, with topics.go, principals.go and values.go
//	update.go    gives existing blocks the live values; edit.go changes their text
//	clusters.go  decides which blocks a cluster shares with the others
//	rules.go     turns off the rules that a cluster does not follow
package importer

import (
	"fmt"
	"slices"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/internal/wildcard"
	"ballast/planner"
	"ballast/state"
)

// Options say what is imported, and how.
type Options struct {
	Topics   []string // globs of names; nil: all
	Team     string   // only what belongs to this team; "": all
	Internal bool     // also the topics that Kafka and applications manage
	Update   bool     // write live values into existing blocks, instead of adding blocks
	// NewCluster is a cluster block to add, with up to three addresses. It is nil if the
	// configuration has the block, or needs none.
	NewCluster *config.Cluster
	// Separator splits topics into files by the part of their names before it. With "",
	// they share one file.
	Separator string
}

// Result is what an import writes, and what it leaves to a person.
type Result struct {
	Files      []File         // in the order in which to write them; none if there is nothing to write
	Topics     int            // blocks that were added or changed
	Principals int            // the same
	Values     map[string]int // the same, by the kind of plain value
	// Matches reports whether the next plan has neither changes nor errors.
	Matches bool

	Diagnostics []diag.Diagnostic // if there is an error, there are no Files
	Loaded      *config.Loaded    // prints the Diagnostics with the lines of the new texts
}

// File is a file of a configuration, formatted.
type File struct {
	Name  string // relative to the configuration, with slashes
	Text  []byte
	IsNew bool
}

// maxChanges limits how often an import changes its draft. One change can call for another, as when a
// topic inherits a value once its own is removed.
const maxChanges = 30

// Import returns the files that change if the configuration in a directory gets what a snapshot has.
// The directory need not exist. inputs has the cluster to import, and the variables.
//
// With one cluster, it either adds files or, with Options.Update, edits existing blocks. With several,
// the existing blocks can describe another cluster, so it always does both. It never changes what
// the files declare for the other clusters.
func Import(dir string, inputs config.Options, s *state.Snapshot, o Options) (Result, error) {
	im := &importer{draft: newDraft(dir, inputs), snapshot: s, options: o}
	if o.NewCluster != nil {
		im.addCluster(*o.NewCluster)
	}
	others, invalid := im.otherClusters()
	if diag.HasErrors(im.loaded.Diagnostics) || invalid != nil {
		return refused(im.loaded, invalid), nil
	}
	if o.Team != "" {
		var err error
		if im.team, err = im.desired().Team(o.Team); err != nil {
			return Result{}, diag.Fail("Invalid -team", "Cannot use it, because %v", err)
		}
	}
	im.managedBefore = managedGrantees(im.desired(), s)
	im.declaredBefore = lists.Set(lists.Map(im.desired().Values, func(b config.ValueBlock) state.Entity { return b.Entity }))
	if !o.Update {
		if im.addDefaults(others) {
			others, _ = im.otherClusters()
		}
		im.shareBlocksOf(others)
	}
	for range maxChanges {
		if !im.runSteps() {
			break
		}
	}
	im.format()
	return im.result(others)
}

// importer is one import.
type importer struct {
	*draft
	snapshot *state.Snapshot
	options  Options
	team     *config.Team // the team that Options.Team names, or nil

	managedBefore  map[config.Grantee]bool // by the principal blocks that existed before the import
	declaredBefore map[state.Entity]bool   // by the blocks of plain values that existed before it
	withoutRules   []string                // the topics whose rules for placement were turned off
	notices        []diag.Diagnostic       // about edits that were made
}

// runSteps runs the steps of the import until one changes the draft, and reports whether one did. So each
// step can rely on those before it, and the warnings of the last run have the lines of the final texts.
func (im *importer) runSteps() (changed bool) {
	steps := []func(){im.addBlocks}
	switch several := im.hasOtherClusters(); {
	case several && im.options.Update:
		steps = []func(){im.excludeBlocks, im.updateTopics, im.updatePrincipals, im.updateValues, im.addBlocks}
	case several:
		steps = []func(){im.excludeBlocks, im.updateTopics, im.updatePrincipals, im.updateValues, im.addBlocks, im.turnOffPlacement, im.turnOffPolicies}
	case im.options.Update:
		steps = []func(){im.updateTopics, im.updatePrincipals, im.updateValues}
	}
	im.warnings = diag.Set{}
	before := im.loaded
	for _, step := range steps {
		if step(); im.loaded != before {
			return im.loaded.Desired != nil // otherwise the files have become too large, and result reports that
		}
	}
	return false
}

// isAddingCluster reports whether the existing blocks were all written for other clusters.
func (im *importer) isAddingCluster() bool {
	return im.options.NewCluster != nil && im.hasOtherClusters()
}

// selects reports whether the options ask for a topic.
func (im *importer) selects(topic string) bool {
	ofTeam := im.team == nil || im.team.OwnsTopic(topic)
	return ofTeam && (im.options.Topics == nil || wildcard.MatchAny(im.options.Topics, topic))
}

// result checks the edited configuration for all of its clusters. before is what the others declared.
func (im *importer) result(before []*config.Desired) (Result, error) {
	loaded := im.load(im.inputs.Cluster, false)
	others, invalid := im.otherClusters()
	if diag.HasErrors(loaded.Diagnostics) || invalid != nil {
		return refused(loaded, invalid), nil
	}
	for i, after := range others {
		if after.Digest != before[i].Digest {
			return Result{}, diag.Fail("The import would change another cluster",
				"Cluster %q would get other declarations, so no file was changed. Select fewer topics with -topic, "+
					"or edit the files by hand.", after.Cluster.Name)
		}
	}
	if !im.options.Update {
		im.warnOfLateTeams()
	}
	if names := lists.SortedUnique(im.withoutRules); len(names) > 0 {
		im.notice(fmt.Sprintf("Rules for placement are turned off in cluster %q", im.inputs.Cluster),
			"It does not follow those of "+phrase.NounAndList("topic", "%q", names)+". To apply them, remove the nulls in replicas and leaders.")
	}
	r := Result{
		Files:       im.files(),
		Topics:      len(im.changed["topic"]),
		Principals:  len(im.changed["principal"]),
		Diagnostics: slices.Concat(im.notices, im.warnings.All),
		Loaded:      loaded,
	}
	r.Values = map[string]int{}
	for _, kind := range state.ValueKinds {
		r.Values[kind.Block] = len(im.changed[kind.Block])
	}
	if len(r.Files) > 0 && loaded.Desired.Balance == nil { // the balance depends on traffic, which was not measured
		p := planner.Make(loaded.Desired, im.snapshot, planner.Options{})
		r.Matches = p.Empty() && !p.Errored
	}
	return r, nil
}

// refused returns the errors of the imported cluster, or else those of another one.
func refused(imported, other *config.Loaded) Result {
	l := imported
	if !diag.HasErrors(l.Diagnostics) {
		l = other
	}
	isWarning := func(d diag.Diagnostic) bool { return d.Severity != diag.SeverityError }
	return Result{Loaded: l, Diagnostics: slices.DeleteFunc(slices.Clone(l.Diagnostics), isWarning)}
}
