package planner

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"ballast/config"
	"ballast/internal/phrase"
	"ballast/planner/placement"
	"ballast/plans"
	"ballast/state"
)

// This file has the balance block: what placement is asked for, and what the plan says about it.

// measure is one kind of load, with its name in each package.
type measure struct {
	placement.Measure
	declared config.Measure
	shown    plans.Measure
}

// measures are in the order in which plans show them.
var measures = []measure{
	{Measure: placement.DiskUse, declared: config.ByDisk, shown: plans.DiskUse},
	{Measure: placement.NetworkIn, declared: config.ByNetwork, shown: plans.NetworkIn},
	{Measure: placement.NetworkOut, declared: config.ByNetwork, shown: plans.NetworkOut},
	{Measure: placement.ReplicaCount, declared: config.ByReplicas, shown: plans.ReplicaCount},
	{Measure: placement.LeaderCount, declared: config.ByLeaders, shown: plans.LeaderCount},
}

func shownMeasure(m placement.Measure) plans.Measure {
	return measures[slices.IndexFunc(measures, func(x measure) bool { return x.Measure == m })].shown
}

// balanceCanMove reports whether the balance block can move a topic.
func balanceCanMove(c *clusterModel, t *topicModel) bool {
	if c.config.Balance == nil || !t.planned() || t.want == nil {
		return false
	}
	hasBlock := t.role == roleDeclared || c.config.Topic(t.name) != nil // also outside of the scope
	return hasBlock || c.config.Unmanaged.Replicas == config.UnmanagedPlace
}

// isMeasured reports whether a partition's load is known for all of these measures.
func isMeasured(p *state.Partition, list ...placement.Measure) bool {
	known := [...]bool{
		placement.DiskUse:      p.Size.Known,
		placement.NetworkIn:    p.WriteRate.Known,
		placement.NetworkOut:   p.WriteRate.Known && p.ReadRate.Known,
		placement.ReplicaCount: true,
		placement.LeaderCount:  true,
	}
	return !slices.ContainsFunc(list, func(m placement.Measure) bool { return !known[m] })
}

// balanceGoal returns what the balance block asks of placement, or nil without one. It leaves out
// measures that are unknown, and warns of them.
func balanceGoal(c *clusterModel, r *diagnostics) *placement.Balance {
	block := c.config.Balance
	if block == nil {
		return nil
	}
	goal := &placement.Balance{Tolerance: block.Tolerance, MaxCopy: math.MaxInt64}
	if block.MaxCopy != nil {
		goal.MaxCopy = *block.MaxCopy
	}
	warned := map[config.Measure]bool{} // network has two measures
	for _, m := range measures {
		if !block.Uses(m.declared) || (m.declared == config.ByDisk && !checkCapacities(c, r)) {
			continue
		}
		unmeasured, all := unmeasuredPartitions(c.snapshot, m.Measure)
		usable := len(unmeasured)*100 <= all*state.MaxUnmeasuredPercent
		if usable {
			goal.Measures = append(goal.Measures, m.Measure)
		}
		if m.Measure == placement.NetworkOut {
			goal.LacksTraffic = !usable
		}
		if len(unmeasured) > 0 && !warned[m.declared] {
			warned[m.declared] = true
			warnUnmeasured(block, m, unmeasured, usable, r)
		}
	}
	return goal
}

// unmeasuredPartitions returns the partitions whose load is unknown, and the number of all.
func unmeasuredPartitions(s *state.Snapshot, m placement.Measure) (unmeasured []state.TopicPartition, all int) {
	for name, p := range s.Partitions {
		all++
		if !isMeasured(p, m) {
			unmeasured = append(unmeasured, name)
		}
	}
	return unmeasured, all
}

func warnUnmeasured(block *config.ClusterBalance, m measure, unmeasured []state.TopicPartition, usable bool, r *diagnostics) {
	what := "traffic"
	skipped := string(m.declared)
	fix := "ballast needs a live leader, and Describe on the topics. Take snapshots without -traffic none."
	if m.shown == plans.DiskUse {
		what = "size"
		fix = "ballast needs a live leader, and Describe on the cluster (DescribeLogDirs)."
	} else if m.shown == plans.NetworkOut {
		what = "consumer traffic"
		skipped = m.shown.Words()
		fix = "ballast needs Describe on all consumer groups."
	}
	summary := fmt.Sprintf("The %s of %s is unknown", what, phrase.Count(len(unmeasured), "partition"))
	detail := fmt.Sprintf("This plan does not balance %s. %s", skipped, fix)
	if usable {
		detail = fmt.Sprintf("Balance neither counts their %s nor moves them: %s. %s", what, phrase.List("%s", unmeasured), fix)
	}
	r.warnAbout(plans.BalanceAddress, "balance_unknown", block.Source, summary, detail)
}

// checkCapacities reports whether the brokers' shares of data are known. They follow capacities,
// or weights if no capacity is known. A mix would move data because one request failed.
func checkCapacities(c *clusterModel, r *diagnostics) bool {
	eligible := c.eligible(nil)
	unknown := slices.DeleteFunc(slices.Clone(eligible), func(at int16) bool { return spaceOf(c, &c.brokers[at]).capacity > 0 })
	if len(unknown) == 0 || len(unknown) == len(eligible) {
		return true
	}
	r.warnAbout(plans.BalanceAddress, "balance_unknown", c.config.Balance.Source,
		"The disk capacity is unknown for broker "+phrase.List("%d", c.ids(unknown)),
		fmt.Sprintf("This plan does not balance disk. Declare the capacity, for instance: broker \"%d\" { disk = \"4TB\" }",
			c.brokers[unknown[0]].ID))
	return false
}

// summarizeBalance returns what the plan does for the balance block, and warns of what it cannot
// do. topics are those of the placement's problem.
func summarizeBalance(c *clusterModel, topics []*topicModel, result *placement.BalanceReport, r *diagnostics) *plans.Balance {
	if result == nil {
		return nil
	}
	block := c.config.Balance
	out := &plans.Balance{TolerancePercent: percentOf(block.Tolerance), Measures: []plans.MeasureBalance{}}
	if len(result.PausedFor) > 0 {
		out.PausedFor = c.ids(result.PausedFor)
		warnBalancePaused(c, out.PausedFor, r)
	}
	for _, t := range topics {
		for id, change := range t.balanced {
			out.Copies += change.Copies
			if change.Copies > 0 {
				out.Bytes += int64(change.Copies) * t.live.Partitions[id].CopySize().Bytes
			}
		}
	}
	for _, m := range result.Measures {
		out.Measures = append(out.Measures, plans.MeasureBalance{
			Measure:       shownMeasure(m.Measure),
			BeforePercent: percentOf(m.Before.Fraction),
			AfterPercent:  percentOf(m.After.Fraction),
			Obstacle:      string(m.Obstacle),
		})
	}
	warnBeyondTolerance(c, topics, result.Measures, r)
	return out
}

// warnBalancePaused names the brokers that are down, or else those that are refilling.
func warnBalancePaused(c *clusterModel, awaited []state.BrokerID, r *diagnostics) {
	at := c.config.Balance.Source
	if down := state.Without(awaited, c.alive(awaited)); len(down) > 0 {
		r.warnAbout(plans.BalanceAddress, "balance_paused", at,
			fmt.Sprintf("Balance is paused while broker %s is down", phrase.List("%d", down)),
			"It continues when the broker is back. If the broker does not come back, declare dead = true for it.")
		return
	}
	r.warnAbout(plans.BalanceAddress, "balance_paused", at,
		fmt.Sprintf("Balance is paused while broker %s refills its disks", phrase.List("%d", awaited)),
		"It continues when the broker has fetched its replicas. To wait for that, run `ballast check -wait 1h`.")
}

// percentOf returns the magnitude of a fraction in percent, to one decimal place.
func percentOf(fraction float64) float64 { return math.Round(math.Abs(fraction)*1000) / 10 }

// warnBeyondTolerance says which brokers stay beyond the tolerance, with one warning per reason.
func warnBeyondTolerance(c *clusterModel, topics []*topicModel, results []placement.MeasureReport, r *diagnostics) {
	var reasons []obstacle
	remains := map[obstacle][]string{}
	for _, m := range results {
		if m.Obstacle == "" {
			continue
		}
		reason := describeObstacle(c, topics, &m)
		if remains[reason] == nil {
			reasons = append(reasons, reason)
		}
		side := "above"
		if m.After.Fraction < 0 {
			side = "below"
		}
		remains[reason] = append(remains[reason], fmt.Sprintf("Broker %d remains %g %% %s its share of %s.",
			c.brokers[m.After.Broker].ID, percentOf(m.After.Fraction), side, shownMeasure(m.Measure).Words()))
	}
	for _, reason := range reasons {
		r.warnAbout(plans.BalanceAddress, reason.code, c.config.Balance.Source,
			reason.summary, strings.Join(remains[reason], " ")+"\n"+reason.advice)
	}
}

// obstacle is a placement.Obstacle in words.
type obstacle struct{ code, summary, advice string }

func describeObstacle(c *clusterModel, topics []*topicModel, m *placement.MeasureReport) obstacle {
	outOfReach := func(why, advice string) obstacle {
		return obstacle{code: "balance_out_of_reach", summary: "Balance is out of reach: " + why, advice: advice}
	}
	switch m.Obstacle {
	case placement.CopyLimit:
		return obstacle{
			code:    "balance_limited",
			summary: "Balance is limited by max_copy = " + phrase.Bytes(*c.config.Balance.MaxCopy),
			advice:  "Each plan copies at most that much for balance. To get further in one plan, raise max_copy.",
		}
	case placement.HeavyPartition:
		name := state.TopicPartition{Topic: topics[m.Topic].name, Partition: m.Partition}
		return outOfReach(fmt.Sprintf("partition %s alone exceeds a broker's share", name),
			"No placement helps a hot partition. Add partitions to the topic, or spread its keys better.")
	case placement.UnequalSites:
		return outOfReach("an even spread over sites gives some sites more load per broker",
			fmt.Sprintf("Brokers by site: %s. Add brokers to the small sites.", c.bySite(c.eligible(nil))))
	case placement.UnequalRacks:
		return outOfReach("the rack rules give some racks more load per broker",
			fmt.Sprintf("Brokers by rack: %s. Add brokers to the small racks, or relax rack_spread or per_rack.",
				c.byRack(c.eligible(nil))))
	case placement.ImmovableLoad:
		return outOfReach("too much load cannot move", immovableAdvice(c, topics))
	case placement.TopicRules:
		return outOfReach("rules keep load on some brokers",
			"Topics are restricted to some brokers, racks or classes, or prefer them as leaders. "+
				"Balance evens out the load within these rules.")
	case placement.DiskSpace:
		return outOfReach("brokers lack the disk space for more copies",
			"Free some space. If this plan frees some, plan again after it is applied.")
	case placement.NoUsefulStep:
	}
	advice := "Partitions are too large for a finer split, or the measures conflict. Raise tolerance, or list fewer measures in by."
	if slices.ContainsFunc(topics, func(t *topicModel) bool { return t.rules.EvenReplicas || t.rules.EvenLeaders }) {
		advice += " balance = \"topic\" also limits the possible moves."
	}
	return outOfReach("no further move gains enough", advice)
}

// immovableAdvice names the topics that the balance block cannot move.
func immovableAdvice(c *clusterModel, topics []*topicModel) string {
	advice := "Balance does not move partitions that are pinned, out of sync or already moving."
	var names []string
	for _, t := range topics {
		if !balanceCanMove(c, t) && !c.config.Mentions(t.name) && len(t.errors) == 0 {
			names = append(names, t.name)
		}
	}
	if len(names) == 0 {
		return advice
	}
	return fmt.Sprintf("These undeclared topics stay: %s. "+
		"Declare them, or set unmanaged { replicas = \"place\" } without excluding them. %s",
		phrase.List("%q", names), advice)
}
