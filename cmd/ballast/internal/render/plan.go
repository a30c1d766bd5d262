package render

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"ballast/cmd/ballast/internal/render/layout"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// This file orders, groups and describes the changes of topics. The text, Markdown and HTML formats all use
// it.

func deletesData(c plans.Change) bool { return c.Action == plans.Delete || c.LosesData() }

// sortedChanges returns the changes in the order of their importance to a reviewer. Changes that delete data
// come first, then those that copy most. New settings, new topics and the rest follow.
func sortedChanges(changes []plans.Change) []plans.Change {
	type ranked struct {
		index, rank int
		bytes       int64
	}
	order := make([]ranked, len(changes))
	for i, c := range changes {
		// HeldBytes is the size of a topic that is deleted. It is 0 for other changes.
		order[i] = ranked{index: i, rank: changeRank(c), bytes: c.HeldBytes + copiedBytes(c.Assignments)}
	}
	slices.SortStableFunc(order, func(a, b ranked) int {
		return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(b.bytes, a.bytes))
	})
	out := make([]plans.Change, len(order))
	for i, r := range order {
		out[i] = changes[r.index]
	}
	return out
}

// copiedBytes returns the size of all copies, as far as it is known.
func copiedBytes(assignments []plans.Assignment) (bytes int64) {
	for i := range assignments {
		bytes += valueOr(assignments[i].Bytes, 0)
	}
	return bytes
}

// sizeSuffix returns " (1.5 TB)", or "" for 0.
func sizeSuffix(bytes int64) string {
	if bytes == 0 {
		return ""
	}
	return " (" + phrase.Bytes(bytes) + ")"
}

// largestTopicCount is how many of the topics that copy data are shown on their own, instead of in a group.
const largestTopicCount = 5

// withoutReorderings removes the partitions whose only change is the order of their followers. A line below
// the plan counts these partitions, and -full lists them.
func withoutReorderings(changes []plans.Change) (out []plans.Change) {
	for _, c := range changes {
		if slices.ContainsFunc(c.Assignments, isReordering) {
			c.Assignments = lists.Filter(c.Assignments, func(a plans.Assignment) bool { return !isReordering(a) })
			if len(c.Assignments) == 0 && len(c.Config) == 0 {
				continue
			}
		}
		out = append(out, c)
	}
	return out
}

// onlyReorderedTopics counts the topics that withoutReorderings removes.
func onlyReorderedTopics(p *plans.Plan) int {
	return len(p.Changes) - len(withoutReorderings(p.Changes))
}

// isReordering reports whether only the order of a partition's followers changes. That order decides which broker
// leads after a failover.
func isReordering(a plans.Assignment) bool { return slices.Contains(a.Reasons, plans.ReasonFailover) }

// reorderings counts the partitions whose followers are only reordered.
func reorderings(p *plans.Plan) (n int) {
	for _, c := range p.Changes {
		for _, a := range c.Assignments {
			if isReordering(a) {
				n++
			}
		}
	}
	return n
}

// changeRank returns the rank of a change for sortedChanges. Lower ranks come first.
func changeRank(c plans.Change) int {
	hasNewSettings := c.Partitions != nil || c.ReplicationFactor != nil || len(c.Config) > 0
	switch {
	case c.Action == plans.Delete:
		return 0
	case deletesData(c):
		return 1
	case copiedBytes(c.Assignments) > 0:
		return 2
	case c.Action == plans.Update && hasNewSettings:
		return 3
	case c.Action == plans.Create:
		return 4
	}
	return 5
}

// actionStyles has the sign, colour and wording of each action. The signs are the same as Terraform's.
var actionStyles = map[plans.Action]struct {
	sign   string
	colour layout.Style
	verb   string
}{
	plans.Create: {sign: "+", colour: layout.Green, verb: "will be created"},
	plans.Update: {sign: "~", colour: layout.Yellow, verb: "will be changed"},
	plans.Delete: {sign: "-", colour: layout.Red, verb: "will be deleted"},
}

// similarityKey returns the same text for changes that can be shown as one. Such changes have the same action and the
// same changed settings, and do the same kind of work:
//   - Either they all copy replicas. A copy counts even if its size is 0 or unknown.
//   - Or none of them copies, and they agree in whether they remove replicas and in whether they move leaders.
func similarityKey(c plans.Change) string {
	if slices.ContainsFunc(c.Assignments, func(a plans.Assignment) bool { return a.Copies() > 0 }) {
		return fmt.Sprint(c.Action, valueWords(c), "copies")
	}
	var counts plans.Summary
	counts.Add(c.Edits())
	removesReplicas := counts.ReplicasRemoved > 0
	movesLeaders := counts.LeadersMoved > 0
	return fmt.Sprint(c.Action, valueWords(c), removesReplicas, movesLeaders)
}

// namesWithSizes returns the topic names of a group of similar changes.
// If the group has several topics that copy data, each name gets the size of its copies: "orders (1.5 TB)".
// Otherwise there are no sizes, and sequences of numbered names are shortened.
func namesWithSizes(alike []plans.Change) []string {
	names := make([]string, len(alike))
	for i, c := range alike {
		names[i] = c.Topic
	}
	firstCopiesData := copiedBytes(alike[0].Assignments) > 0 // sortedChanges puts large copies first.
	if len(alike) == 1 || !firstCopiesData {
		return collapseSequences(names)
	}
	for i, c := range alike {
		names[i] = quoteIfNeeded(c.Topic) + sizeSuffix(copiedBytes(c.Assignments))
	}
	return names
}

// moreTopics describes changes that are not shown, such as "3 more topics (1.5 TB)".
func moreTopics(changes []plans.Change) string {
	var bytes int64
	for i := range changes {
		bytes += copiedBytes(changes[i].Assignments)
	}
	return more(len(changes), "topic") + sizeSuffix(bytes)
}

// changeWords describes a change, or several similar ones, in one line without the names of the topics.
func changeWords(alike ...plans.Change) string {
	// n gets the counts to print. workWords skips a count of 0.
	var n plans.Summary
	for i := range alike {
		n.Add(alike[i].Edits())
	}
	if n.ReplicasAdded > 0 {
		// Copies usually replace replicas, so the removals are not counted separately.
		n.ReplicasRemoved = 0
	}
	// valueWords already describes the partitions and configs.
	n.PartitionsAdded = 0
	n.ConfigsChanged = 0
	work := workWords(n, sizeSuffix(n.BytesToCopy))
	words := strings.Join(append(valueWords(alike[0]), work...), ", ")
	if len(alike) > 1 && len(work) > 0 {
		words += " in total"
	}
	if len(alike) == 1 && alike[0].InEffect != "" {
		words += "; " + inEffectWords(alike[0].InEffect)
	}
	return words
}

// changedSettings returns the name of each setting that a change sets, and a text with its old and new value.
func changedSettings(c plans.Change) (out [][2]string) {
	add := func(name, value string) { out = append(out, [2]string{name, value}) }
	if c.Partitions != nil && c.Action == plans.Update {
		add("partitions", numberChange(c.Action, c.Partitions)+" (cannot be undone)")
	} else if c.Partitions != nil {
		add("partitions", numberChange(c.Action, c.Partitions))
	}
	if c.ReplicationFactor != nil {
		add("replication factor", numberChange(c.Action, c.ReplicationFactor))
	}
	for _, k := range c.Config {
		add(quoteIfNeeded(k.Name), configWords(k))
	}
	return out
}

// numberChange returns "2 -> 3", or the only number that a new or a deleted topic has.
func numberChange(action plans.Action, n *plans.BeforeAfter) string {
	switch action {
	case plans.Create:
		return strconv.Itoa(n.After)
	case plans.Delete:
		return strconv.Itoa(n.Before)
	default:
		return arrowInt(n.Before, n.After)
	}
}

// valueWords describes each setting that a change sets.
func valueWords(c plans.Change) (parts []string) {
	for _, s := range changedSettings(c) {
		name, change := s[0], s[1]
		parts = append(parts, name+" "+change)
	}
	return parts
}

// reasonWords has the wording of the reasons for a partition's change. Other reasons are shown by their name.
var reasonWords = map[plans.Reason]string{
	plans.ReasonReplicationFactor: "replication factor",
	plans.ReasonBrokerSet:         "replicas.brokers",
	plans.ReasonRackSet:           "replicas.racks",
	plans.ReasonClass:             "replicas.class",
	plans.ReasonTakeover:          "takes over the move in progress",
	plans.ReasonInFlight:          "after the move in progress",
}

func reasonWord(r plans.Reason) string {
	return cmp.Or(reasonWords[r], quoteIfNeeded(string(r)))
}

// assignmentWords describes the change of a partition: the size of its copies, its new leader, and the reasons
// that are not obvious from the rest of the output.
func assignmentWords(c plans.Change, a plans.Assignment) string {
	var parts, reasons []string
	if a.Bytes != nil && *a.Bytes > 0 {
		parts = append(parts, "copies "+phrase.Bytes(*a.Bytes)+" to "+phrase.Brokers(state.Without(a.After, a.Before)))
	}
	isNewPartition := len(a.Before) == 0
	if !isNewPartition && a.LeaderBefore != a.LeaderAfter {
		parts = append(parts, "leader "+arrow(leaderName(a.LeaderBefore), leaderName(a.LeaderAfter)))
	}
	for _, r := range a.Reasons {
		shownByTopic := r == plans.ReasonReplicationFactor && c.ReplicationFactor != nil
		shownByLeader := r == plans.ReasonLeader && a.LeaderBefore != a.LeaderAfter
		if r != plans.ReasonNew && !shownByTopic && !shownByLeader {
			reasons = append(reasons, reasonWord(r))
		}
	}
	if len(reasons) > 0 {
		parts = append(parts, "reason: "+strings.Join(reasons, ", "))
	}
	return strings.Join(parts, ", ")
}
