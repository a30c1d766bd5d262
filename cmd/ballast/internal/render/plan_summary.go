package render

import (
	"cmp"
	"fmt"
	"maps"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"

	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
)

// This file sums up a plan in one line.

// clusterWords returns the label of a cluster, or its id if it has none.
func clusterWords(c plans.Cluster) string { return quoteIfNeeded(cmp.Or(c.Name, c.ID)) }

// heading returns the title of a plan with a capital first letter.
func heading(p *plans.Plan) string {
	return phrase.Capitalize(phrase.OneLine(planTitle(p, objectsOf(p))))
}

// includingWork is a readable name for passing true as the argument withWork of summary and totals.
const includingWork = true

// summary returns the last line of a plan: its changes, and how many errors it has. withWork adds the copies and
// other work on topics, for a view that does not show them elsewhere.
func summary(p *plans.Plan, withWork bool) string {
	if p.Review != nil {
		return "Plan: " + planTitle(p, objectsOf(p)) + "." + sideEffects(p)
	}
	var line string
	// All cases after the first explain a plan that changes nothing in the cluster, the most important reason first.
	switch {
	case !p.Empty():
		line = "Plan: " + totals(p, withWork)
	case p.Errored:
		line = "Plan: nothing could be planned."
	case p.LeavesLostReplicas():
		line = "Plan: no lost replica can be repaired now. Read the warning about disk space."
	case len(p.Steps) > 0 && len(p.InFlight) > 0: // A plan without changes can have steps that only wait.
		line = "No changes beyond the moves in progress. Apply waits for them."
	case p.IsIncomplete():
		line = "No changes are possible now."
	case p.LeavesClientsFailing():
		line = "No changes, but clients are failing. Read the warnings."
	case p.HasUnread():
		line = "No changes in the parts that could be read."
	case p.Scope.Limited && p.Summary.TopicsUnchanged == 0:
		// unchangedWords would say "No topics are declared", but there can be declared topics outside of the scope.
		line = "No changes."
	default:
		line = "No changes. " + unchangedWords(p)
	}
	return line + sideEffects(p) + refusalSuffix(p)
}

// sideEffects returns sentences about the topics that a plan touches although no block names them. Each sentence begins
// with a space.
func sideEffects(p *plans.Plan) (line string) {
	if names := p.MovesUndeclared; len(names) > 0 {
		line += " It moves the " + phrase.NounAndList("undeclared topic", "%q", names) + "."
	}
	if p.CreatesJournal {
		line += fmt.Sprintf(" The run will create topic %q for the journal.", p.Journal.Topic)
	}
	return line
}

// refusalSuffix says that apply would refuse the plan or leave out a part of it. Otherwise, it returns "".
func refusalSuffix(p *plans.Plan) string {
	switch {
	case !p.CanApply():
		errorCount := len(lists.Filter(notices(p), diag.IsError))
		return " " + phrase.Count(errorCount, "error") + ": this plan cannot be applied."
	case len(plans.ChangesWithoutConsent(p))+len(plans.ValueChangesWithoutConsent(p)) > 0:
		return " Without allow_data_loss, apply will refuse."
	case p.Errored: // The plan can be applied, so its errors concern only a part of it.
		return " Left out because of errors: " + phrase.List("%s", p.LeftOut()) + "."
	case p.IsIncomplete():
		unmet := lists.Map(p.UnmetAddresses(), plans.Address.Words)
		return " Apply cannot make all the declared changes to " + phrase.List("%s", unmet) + "."
	}
	return ""
}

// Changes sums up a plan: how many topics it creates, changes and deletes, and what else it does.
func Changes(p *plans.Plan) string { return totals(p, includingWork) }

// totals counts the topics that a plan creates, changes and deletes. A second sentence lists what else the plan does.
// For withWork, see summary.
func totals(p *plans.Plan, withWork bool) string {
	s := p.Summary
	line := fmt.Sprintf("%s to create, %s to change, %s to delete.",
		humanize.Comma(int64(s.TopicsCreate)), humanize.Comma(int64(s.TopicsUpdate)), humanize.Comma(int64(s.TopicsDelete)))
	does := NonEmpty(CountIfAny("deletes data from %s", countTopicsLosingData(p), "topic"))
	if withWork {
		does = append(does, workWords(s, " ("+copySizeWords(p)+")")...)
		does = append(does, NonEmpty(CountIfAny("reorders the followers of %s", reorderings(p), "partition"))...)
	}
	does = append(does, logDirWork(p)...)
	does = append(does, cordonPhrases(p)...)
	does = append(does, accessWork(p)...)
	does = append(does, valueChangePhrases(p)...)
	if len(does) > 0 {
		line += " It " + english.WordSeries(does, "and") + "."
	}
	return line
}

// cordonPhrases returns a phrase for each cordon that a plan sets or removes.
func cordonPhrases(p *plans.Plan) (phrases []string) {
	for _, b := range p.Brokers {
		if b.Cordons == nil {
			continue // The plan neither sets nor removes a cordon.
		}
		if *b.Cordons {
			phrases = append(phrases, fmt.Sprintf("cordons broker %d", b.ID))
		} else {
			phrases = append(phrases, fmt.Sprintf("removes the cordon from broker %d", b.ID))
		}
	}
	return phrases
}

// valueChangePhrases returns a phrase for each kind of value that a plan changes. If a kind can have many blocks, the
// phrase counts them: "changes 2 quotas". A kind with a single block, such as the broker defaults, is only named.
func valueChangePhrases(p *plans.Plan) (phrases []string) {
	groups := lists.GroupBy(p.Values, func(c plans.ValueChange) string { return c.Block })
	for _, changes := range groups {
		if kind := changes[0].Kind(); kind.IsSingle {
			phrases = append(phrases, "changes the "+kind.Noun)
		} else {
			count := func(format string, action plans.Action) string {
				n := len(lists.Filter(changes, func(c plans.ValueChange) bool { return valueAction(&c) == action }))
				return CountIfAny(format, n, blockNoun(kind.Block))
			}
			phrases = append(phrases, NonEmpty(
				count("adds %s", plans.Create), count("changes %s", plans.Update), count("deletes %s", plans.Delete))...)
		}
	}
	return phrases
}

// countTopicsLosingData counts the topics that lose records, by their own change or by that of a broker default.
func countTopicsLosingData(p *plans.Plan) int {
	losing := map[string]bool{}
	for _, c := range lists.Filter(p.Changes, deletesData) {
		losing[c.Topic] = true
	}
	for _, c := range p.Values {
		for _, v := range c.Values {
			for _, lost := range v.Losses {
				maps.Copy(losing, lists.Set(lost.Topics))
			}
		}
	}
	return len(losing)
}

// workWords describes the work on existing topics. With the copySuffix " (2 GB)", the copies read
// "copies 3 replicas (2 GB)". The suffix can be "".
func workWords(s plans.Summary, copySuffix string) []string {
	return NonEmpty(
		CountIfAny("copies %s"+copySuffix, s.ReplicasAdded, "replica"),
		CountIfAny("removes %s", s.ReplicasRemoved, "replica"),
		CountIfAny("adds %s", s.PartitionsAdded, "partition"),
		CountIfAny("moves %s", s.LeadersMoved, "leader"),
		CountIfAny("changes %s", s.ConfigsChanged, "config"),
	)
}

// unchangedWords says how many topics a plan without changes has compared.
func unchangedWords(p *plans.Plan) string {
	s := p.Summary
	if s.TopicsUnchanged == 0 {
		return "No topics are declared."
	}
	line := english.Plural(s.TopicsUnchanged, "topic matches its declaration", "topics match their declarations") + "."
	if p.UndeclaredLeftAlone > 0 {
		line += " " + english.Plural(p.UndeclaredLeftAlone, "undeclared topic is", "undeclared topics are") + " left alone."
	}
	return line
}
