package render

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"ballast/internal/phrase"
	"ballast/plans"
)

// This file has the words for the changes of topics, which all formats share.

func deletesData(c plans.Change) bool { return c.Action == plans.Delete || c.LosesData() }

// sortedChanges returns the changes in the order in which a reviewer needs them:
// those that delete data, new settings, new topics, and topics that only move. A drain can
// have thousands of the last kind.
func sortedChanges(p *plans.Plan) []plans.Change {
	out := withoutReorderings(p.Changes)
	slices.SortStableFunc(out, func(a, b plans.Change) int { return cmp.Compare(changeRank(a), changeRank(b)) })
	return out
}

// withoutReorderings returns the changes without the partitions whose followers are only reordered.
// One line below the plan counts these.
func withoutReorderings(changes []plans.Change) (out []plans.Change) {
	for _, c := range changes {
		if slices.ContainsFunc(c.Assignments, isReordering) {
			c.Assignments = slices.DeleteFunc(slices.Clone(c.Assignments), isReordering)
			if len(c.Assignments)+len(c.Config) == 0 {
				continue
			}
		}
		out = append(out, c)
	}
	return out
}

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

func changeRank(c plans.Change) int {
	hasNewSettings := c.Partitions != nil || c.ReplicationFactor != nil || len(c.Config) > 0
	switch {
	case c.Action == plans.Delete:
		return 0
	case deletesData(c):
		return 1
	case c.Action == plans.Update && hasNewSettings:
		return 2
	case c.Action == plans.Create:
		return 3
	}
	return 4
}

// symbols mark actions as Terraform does.
var symbols = map[plans.Action]struct {
	sign   string
	colour style
	verb   string
}{
	plans.Create: {sign: "+", colour: green, verb: "will be created"},
	plans.Update: {sign: "~", colour: yellow, verb: "will be changed"},
	plans.Delete: {sign: "-", colour: red, verb: "will be deleted"},
}

// kindOf is equal for changes that are shown as one, such as topics that get the same
// configs.
func kindOf(c plans.Change) string {
	var n plans.Summary
	n.Add(c.Edits())
	return fmt.Sprint(c.Action, valueWords(c), n.ReplicasAdded > 0, n.ReplicasRemoved > 0, n.LeadersMoved > 0)
}

func topicNames(changes []plans.Change) []string {
	names := make([]string, len(changes))
	for i, c := range changes {
		names[i] = c.Topic
	}
	return names
}

// changeWords describes a change, or several of the same kind, in one line without the
// names of the topics.
func changeWords(alike ...plans.Change) string {
	var n plans.Summary
	for i := range alike {
		n.Add(alike[i].Edits())
	}
	if n.ReplicasAdded > 0 {
		n.ReplicasRemoved = 0 // each copy replaces a replica
	}
	n.PartitionsAdded = 0
	n.ConfigsChanged = 0 // valueWords has them
	moves := workWords(n, "")
	words := strings.Join(append(valueWords(alike[0]), moves...), ", ")
	if len(alike) > 1 && len(moves) > 0 {
		words += " in all"
	}
	return words
}

// settings returns the names and values of what a change sets. Values of configs have
// the old one, too.
func settings(c plans.Change) (out [][2]string) {
	add := func(name, value string) { out = append(out, [2]string{name, value}) }
	if c.Partitions != nil {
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
	for _, s := range settings(c) {
		parts = append(parts, s[0]+" "+s[1])
	}
	return parts
}

// reasonWords says why a partition changes.
var reasonWords = map[plans.Reason]string{
	plans.ReasonReplicationFactor: "replication factor",
	plans.ReasonBrokerSet:         "brokers",
	plans.ReasonInFlight:          "after the move in progress",
}

func reasonWord(r plans.Reason) string {
	return cmp.Or(reasonWords[r], quoteIfNeeded(string(r)))
}

// assignmentWords returns what a partition copies, its leader if that changes, and
// the reasons that the topic's change does not show.
func assignmentWords(c plans.Change, a plans.Assignment) string {
	var parts []string
	if a.Bytes != nil && *a.Bytes > 0 {
		parts = append(parts, "copies "+phrase.Bytes(*a.Bytes))
	}
	if len(a.Before) > 0 && a.LeaderBefore != a.LeaderAfter {
		parts = append(parts, "leader "+arrow(leaderName(a.LeaderBefore), leaderName(a.LeaderAfter)))
	}
	for _, r := range a.Reasons {
		shownByTopic := r == plans.ReasonReplicationFactor && c.ReplicationFactor != nil
		shownByLeader := r == plans.ReasonLeader && a.LeaderBefore != a.LeaderAfter
		if r != plans.ReasonNew && !shownByTopic && !shownByLeader {
			parts = append(parts, reasonWord(r))
		}
	}
	return strings.Join(parts, ", ")
}
