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
			continue // The topic is declared, but does not exist in this cluster.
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
		// An edit ends this round of the import. The declared topics get their turn in a round that finds no such block.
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
	// A block with for_each declares several topics, so their edits are merged. byBlock has each block's edits by path.
	byBlock := map[diag.Source]map[string]edit{}
	var losingRules []*config.Topic
	for _, t := range topics {
		if byBlock[t.Source] == nil {
			byBlock[t.Source] = map[string]edit{}
		}
		edits := editsOf(t)
		for _, e := range edits {
			mergeEdit(byBlock[t.Source], e)
		}
		removesRule := func(e edit) bool { return e.value.IsNull() }
		if slices.ContainsFunc(edits, removesRule) {
			losingRules = append(losingRules, t)
		}
	}
	editsOfItsBlock := func(t *config.Topic) []edit {
		byPath := func(a, b edit) int { return strings.Compare(a.path, b.path) }
		return slices.SortedFunc(maps.Values(byBlock[t.Source]), byPath)
	}
	im.editTopics(editsOfItsBlock)
	im.noteLostRules(losingRules)
}

// mergeEdit adds one topic's edit to the edits of the topic's block. A block can have only one edit per path.
//
// The topics of a block can disagree only about rack_spread. A topic that is even over the racks asks for null, and an
// uneven topic asks for "keep". "keep" wins, because it leaves both topics in place. Null would move the uneven one.
func mergeEdit(byPath map[string]edit, e edit) {
	if earlier, exists := byPath[e.path]; exists && !earlier.value.IsNull() {
		return
	}
	byPath[e.path] = e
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
	loaded := im.load(im.inputs.Cluster)
	if loaded.Desired == nil {
		return nil
	}
	rulesOnly := *loaded.Desired
	rulesOnly.Balance = nil // The balance block can also move topics that follow their rules.
	p := planner.Make(&rulesOnly, im.snapshot, planner.Options{OnlyEdits: true, ConfigDiagnostics: loaded.Diagnostics})
	conflicts := map[string]conflict{}
	for e := range p.Edits() {
		if e.Assignment != nil && slices.Contains(e.Causes, plans.TopicAddress(e.Topic())) {
			ofPartition := leadersDiffer
			if e.Copies > 0 {
				ofPartition = replicasDiffer
			}
			conflicts[e.Topic()] = max(conflicts[e.Topic()], ofPartition)
		}
	}
	for _, d := range p.Diagnostics {
		if d.Severity == diag.SeverityError && d.Topic != "" {
			conflicts[d.Topic] = replicasDiffer
		}
	}
	return conflicts
}

// rackSpreadPath is the path of the only placement rule that is not always turned off with null.
const rackSpreadPath = "replicas.rack_spread"

// placementEdits returns the edits that turn off enough of a topic's rules for it to stay where it is. The argument
// liveSpread is the rack_spread that describes the live topic.
//
// If only the leaders differ, turning off the rules for leaders is enough. But if the topic has no such rules, then a
// rule for replicas, such as a pin, has chosen the leaders. The rules for replicas are then turned off.
func placementEdits(want *config.Topic, liveSpread config.RackSpread, c conflict) []edit {
	leaderEdits := nullEditsOf(want, "leaders.")
	if c == leadersDiffer && len(leaderEdits) > 0 {
		return leaderEdits
	}
	edits := append(leaderEdits, nullEditsOf(want, "replicas.")...)
	if !mayMoveForSpread(want.Replicas.RackSpread, liveSpread) {
		return edits
	}
	if liveSpread == config.SpreadDefault {
		return append(edits, editOfRule(want, rackSpreadPath, null))
	}
	return append(edits, editOfRule(want, rackSpreadPath, cty.StringVal(string(liveSpread))))
}

// nullEditsOf returns the edits that set a topic's rules to null, for the paths with a prefix. It leaves out
// rack_spread, because null would select the default spread, which can move replicas too.
func nullEditsOf(want *config.Topic, prefix string) (edits []edit) {
	for _, path := range slices.Sorted(maps.Keys(want.Lines)) {
		if strings.HasPrefix(path, prefix) && path != rackSpreadPath {
			edits = append(edits, editOfRule(want, path, null))
		}
	}
	return edits
}

// editOfRule returns the edit that gives one of a topic's rules a value. The topic may inherit that rule.
func editOfRule(want *config.Topic, path string, value cty.Value) edit {
	subject := fmt.Sprintf("topic %q", want.Name)
	return edit{subject: subject, path: path, value: value, inherited: true, at: want.At(path)}
}

// mayMoveForSpread reports whether the declared rack_spread may move replicas of a topic that has the live spread.
func mayMoveForSpread(declared, live config.RackSpread) bool {
	if declared == config.SpreadKeep || declared == config.SpreadNone {
		return false // These values never move a replica because of its rack.
	}
	return declared != live
}

// spareUndeclaredTopics keeps the given defaults and unmanaged blocks from changing the undeclared
// topics of the imported cluster. It removes the cluster from each block. The cluster gets its own
// copy of the block, without the attribute that makes it apply to undeclared topics.
//
// If an edit is impossible, editedText returns the block's text unchanged. Such a block is skipped.
func (im *importer) spareUndeclaredTopics(blocks []*block) {
	edited := map[*block]string{}
	var copies []newBlock
	for _, b := range blocks {
		attribute := attributeForUndeclared(b)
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

// attributeForUndeclared returns the attribute with which a block applies rules to undeclared topics. That is
// "replicas" in the unmanaged block, and "undeclared" in a defaults block.
func attributeForUndeclared(b *block) string {
	if b.Type == "unmanaged" {
		return "replicas"
	}
	return "undeclared"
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
		if b == nil || b.Type != "policy" {
			continue
		}
		if _, isHandled := edits[b]; isHandled {
			continue // A policy has a diagnostic for each failure, but needs only one edit and one notice.
		}
		if !im.causesRefusals(b, d) {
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

// causesRefusals reports whether a diagnostic shows that a policy refuses plans for this cluster, now or later.
//
// An existing topic that fails a policy causes only a warning. But a policy with severity "error" would refuse a new
// topic with the same settings, so the warnings of such a policy count, too.
func (im *importer) causesRefusals(policy *block, d diag.Diagnostic) bool {
	failsEnforcedPolicy := d.Code == "policy" && im.desired().Policy(policy.label()).Severity == diag.SeverityError
	return d.Severity == diag.SeverityError || failsEnforcedPolicy
}

// notice reports an edit that a person must not overlook.
func (im *importer) notice(summary, detail string) {
	im.notices = append(im.notices, diag.WarningAt("", summary, detail, diag.Source{}.Range()))
}
