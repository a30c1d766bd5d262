package importer

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/phrase"
	"ballast/planner"
	"ballast/planner/plans"
)

// Placement rules and policies in shared blocks were written for other clusters, and the imported cluster may
// not follow them. This file turns them off for that cluster, so that its first plan is empty.
//
// Only the planner can say whether a rule is followed. These steps therefore run after all live values are
// declared. Anything that a plan still changes or refuses then comes from a rule.

// turnOffPlacement turns off the placement rules of the topics that do not follow them. A rule for undeclared
// topics is turned off only if the cluster is being added.
func (im *importer) turnOffPlacement() {
	d := im.desired()
	describe := im.topicDescriber()
	conflicts := im.placementConflicts()
	var declared []*config.Topic
	var blocksForUndeclared []*block
	for _, name := range slices.Sorted(maps.Keys(conflicts)) {
		if im.snapshot.Topic(name) == nil {
			continue
		}
		switch want := d.Topic(name); {
		case want != nil && im.selects(name):
			declared = append(declared, want)
		case want == nil && im.isAddingCluster():
			rules, _ := d.UndeclaredRules(name)
			if rules == nil {
				continue
			}
			if b := im.blockAt(rules.Source); !slices.Contains(blocksForUndeclared, b) {
				blocksForUndeclared = append(blocksForUndeclared, b)
			}
		}
	}
	if len(blocksForUndeclared) > 0 {
		// The declared topics wait until no such block is left. After each edit, runRounds calls this step again.
		im.spareUndeclaredTopics(blocksForUndeclared)
		return
	}
	im.turnOffTopicRules(declared, func(t *config.Topic) []edit {
		live := im.snapshot.Topic(t.Name)
		return placementEdits(t, describe(live).spread, conflicts[t.Name])
	})
}

// turnOffTopicRules makes each topic's edits in the block that declares it, and notes the topics that lose a rule.
func (im *importer) turnOffTopicRules(topics []*config.Topic, editsOf func(*config.Topic) []edit) {
	// All topics of a block with for_each must get the same edits. So byBlock has one edit per block and path.
	byBlock := map[diag.Source]map[string]edit{}
	var losingRules []*config.Topic
	for _, t := range topics {
		if byBlock[t.Source] == nil {
			byBlock[t.Source] = map[string]edit{}
		}
		for _, e := range editsOf(t) {
			if removesRule := e.value.IsNull(); removesRule {
				losingRules = append(losingRules, t)
			}
			// Topics of one block can need different edits of a path. The first edit that sets a value then wins.
			if earlier, exists := byBlock[t.Source][e.path]; !exists || earlier.value.IsNull() {
				byBlock[t.Source][e.path] = e
			}
		}
	}
	editsOfItsBlock := func(t *config.Topic) []edit {
		byPath := func(a, b edit) int { return strings.Compare(a.path, b.path) }
		return slices.SortedFunc(maps.Values(byBlock[t.Source]), byPath)
	}
	im.editTopics(editsOfItsBlock)
	im.noteLostRules(losingRules)
}

// noteLostRules adds to im.withoutRules the topics whose rules an edit has changed. The argument has topics as
// they were before the edit.
func (im *importer) noteLostRules(topics []*config.Topic) {
	for _, before := range topics {
		after := im.desired().Topic(before.Name)
		// The edit has no effect if the rule is an expression. The import has already warned of that.
		keptRules := after != nil &&
			reflect.DeepEqual(after.Replicas, before.Replicas) &&
			reflect.DeepEqual(after.Leaders, before.Leaders)
		if !keptRules {
			im.withoutRules = append(im.withoutRules, before.Name)
		}
	}
}

// conflict says how far a topic is from its rules for placement. A higher value is further away.
type conflict int

const (
	// leadersDiffer means that the replicas are on the right brokers, and only the leaders would change.
	leadersDiffer conflict = iota + 1
	// replicasDiffer means that replicas would move, or that the rules cannot be met.
	replicasDiffer
)

// placementConflicts returns the topics that a plan would move or refuse because of their own rules.
func (im *importer) placementConflicts() map[string]conflict {
	loaded := im.load(im.inputs.Cluster, reportContradictions)
	if loaded.Desired == nil {
		return nil
	}
	rulesOnly := *loaded.Desired
	rulesOnly.Balance = nil
	p := planner.Make(&rulesOnly, im.snapshot, planner.Options{OnlyEdits: true, ConfigDiagnostics: loaded.Diagnostics})
	conflicts := map[string]conflict{}
	for e := range p.Edits() {
		if e.Assignment != nil && slices.Contains(e.Causes, plans.TopicAddress(e.Topic())) {
			ofEdit := leadersDiffer
			if e.Copies > 0 {
				ofEdit = replicasDiffer
			}
			conflicts[e.Topic()] = max(conflicts[e.Topic()], ofEdit)
		}
	}
	for _, d := range p.Diagnostics {
		if d.Severity == diag.SeverityError && d.Topic != "" {
			conflicts[d.Topic] = replicasDiffer
		}
	}
	return conflicts
}

// placementEdits returns the edits that turn off enough of a topic's rules for it to stay where it
// is. The argument spread is the rack_spread that describes the live topic.
func placementEdits(want *config.Topic, spread config.RackSpread, c conflict) (edits []edit) {
	add := func(path string, value cty.Value) {
		subject := fmt.Sprintf("topic %q", want.Name)
		edits = append(edits, edit{subject: subject, path: path, value: value, inherited: true, at: want.At(path)})
	}
	const spreadPath = "replicas.rack_spread"
	declaredPaths := slices.Sorted(maps.Keys(want.Lines))
	for _, path := range declaredPaths {
		if strings.HasPrefix(path, "leaders.") {
			add(path, null)
		}
	}
	hasLeaderRules := len(edits) > 0
	if c == leadersDiffer && hasLeaderRules {
		return edits // No replica would move, so the rules for replicas can stay on.
	}
	for _, path := range declaredPaths {
		if strings.HasPrefix(path, "replicas.") && path != spreadPath {
			add(path, null)
		}
	}
	declared := want.Replicas.RackSpread
	movesNoReplica := declared == config.SpreadKeep || declared == config.SpreadNone
	if declared == spread || movesNoReplica {
		return edits
	}
	if spread == config.SpreadDefault {
		add(spreadPath, null)
	} else {
		add(spreadPath, cty.StringVal(string(spread)))
	}
	return edits
}

// spareUndeclaredTopics keeps the given defaults and unmanaged blocks from changing the undeclared
// topics of the imported cluster. It removes the cluster from each block. The cluster gets its own
// copy of the block, without the attribute that makes it apply to undeclared topics.
func (im *importer) spareUndeclaredTopics(blocks []*block) {
	edited := map[*block]string{}
	var copies []newBlock
	for _, b := range blocks {
		attribute := "undeclared"
		if b.Type == "unmanaged" {
			attribute = "replicas"
		}
		removal := edit{subject: b.header(), path: attribute, value: null, at: b.source()}
		textWithoutAttribute := im.editedText(b, []edit{removal})
		if textWithoutAttribute == b.text {
			continue // The attribute is an expression, and editedText has warned of that. A copy would keep it.
		}
		textWithoutCluster := im.editedText(b, im.exclusionEdits(b))
		if textWithoutCluster == b.text {
			continue // The block is for this cluster alone, or its clusters cannot be edited.
		}
		edited[b] = textWithoutCluster
		textOfCopy := im.editedText(b, []edit{im.setClusters(b, []string{im.inputs.Cluster}), removal})
		copies = append(copies, newBlock{kind: b.Type, label: b.label(), after: b, text: textOfCopy})
		im.notice(fmt.Sprintf("In cluster %q, %s leaves undeclared topics alone", im.inputs.Cluster, b.header()),
			fmt.Sprintf("It would change some of them. The cluster has its own block in %s, without %s.", b.file(), attribute))
	}
	im.change(edited, copies)
}

// turnOffPolicies removes a cluster that is being added from the policies that it fails. A cluster that was
// already declared keeps its policies.
func (im *importer) turnOffPolicies() {
	if !im.isAddingCluster() || len(im.desired().Policies) == 0 {
		return
	}
	edits := map[*block][]edit{}
	for _, d := range planner.Make(im.desired(), im.snapshot, planner.Options{}).Diagnostics {
		b := im.blockAt(diag.Source{File: d.File, Line: d.Line})
		if _, seen := edits[b]; seen || b == nil || b.Type != "policy" {
			continue
		}
		// An existing topic that fails a policy causes only a warning. But a policy with severity "error" would refuse
		// a new topic with the same settings, so its warnings count, too.
		isEnforced := d.Code == "policy" && im.desired().Policy(b.label()).Severity == diag.SeverityError
		if d.Severity != diag.SeverityError && !isEnforced {
			continue
		}
		edits[b] = im.exclusionEdits(b)
		if edits[b] != nil {
			detail := fmt.Sprintf("The cluster fails this policy: %s\n"+
				"To enforce the policy, remove its `clusters` attribute in %s.", phrase.Safe(d.Detail), b.file())
			im.notice(fmt.Sprintf("Cluster %q is now exempt from %s", im.inputs.Cluster, b.header()), detail)
		}
	}
	im.edit(edits)
}

// notice reports an edit that a person must not overlook.
func (im *importer) notice(summary, detail string) {
	im.notices = append(im.notices, diag.WarningAt("", summary, detail, diag.Source{}.Range()))
}
