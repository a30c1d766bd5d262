package render

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"ballast/cmd/ballast/internal/render/layout"
	"ballast/config"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/planner/schedule"
	"ballast/state"
)

// This file describes what a plan costs: its steps, the data that it copies, and the time that it takes.

// costFacts returns the lines below a plan: its cost, how apply limits and guards it, and its effect on balance
// and failover. The full form also has the order of the steps.
func costFacts(p *plans.Plan, isFull bool) (out []layout.Fact) {
	if len(p.Steps) == 0 {
		// A broker can be outside of the tolerance by too little to be worth a move. Say so, or the reader expects steps.
		if len(negligibleMeasures(p.Balance)) > 0 {
			return []layout.Fact{{Label: "Balance", Text: describeBalance(p.Balance)}}
		}
		return nil
	}
	add := func(label, text string) { out = append(out, layout.Fact{Label: label, Text: text}) }
	// A plan without changes can still have steps, such as waiting for running moves. They are then all there is to show.
	if isFull || p.Empty() {
		add("Steps", describeSteps(withoutRepeatedMoves(p.Steps)))
	}
	if p.Optimality.ReplicaCopies.Planned > 0 {
		add("Copies", describeCopies(p)+describeCrossRack(p.Estimate))
	}
	if p.Optimality.LeaderMoves.Planned > 0 {
		add("Leaders", describeLeaderMoves(p))
	}
	if words := describeGains(p); words != "" {
		add("Brokers", words)
	}
	if words := describeTakeover(p); words != "" {
		add("Takeover", words)
	}
	if n := reorderings(p); n > 0 {
		add("Order", fmt.Sprintf("The followers of %s are reordered. "+
			"Their order decides which broker leads after a failure. This copies no data", phrase.Count(n, "partition")))
	}
	if p.Balance != nil && len(p.Balance.Measures) > 0 {
		add("Balance", describeBalance(p.Balance))
	}
	if p.Summary.ReplicasAdded > 0 {
		add("Batches", describeBatches(p.Apply))
	}
	if gates := p.Gates(); len(gates) > 0 {
		add("Gates", describeGates(gates, p.Apply))
	}
	estimate := p.Estimate
	// Unlike the replica counts above, the estimate includes the moves between the log dirs of a broker.
	mayCopyData := estimate.Bytes > 0 || estimate.UnknownSizes > 0
	isLong := estimate.Seconds >= longPlanSeconds
	if mayCopyData || isLong {
		add("Time", describeDuration(estimate, p.Apply))
	}
	if isLong && estimate.LimitedBy != "" {
		add("Limit", describeLimit(estimate.LimitedBy, p.Apply))
	}
	if estimate.Unwritable > 0 {
		add("Writes", describeWritability(estimate))
	}
	changesFailover := p.Failover != nil && (p.MovesReplicasOrLeaders() || reorderings(p) > 0)
	if changesFailover && (isFull || concernsBrokers(p)) {
		if words := describeFailover(p.Failover); words != "" {
			add("Failover", words)
		}
	}
	return out
}

func describeBatches(a config.Apply) string {
	words := "up to " + english.Plural(a.MaxMovesPerBroker, "copy", "copies") + " per broker at a time"
	usual := config.DefaultApply()
	if a.MaxBatchBytes != usual.MaxBatchBytes {
		words += ", " + phrase.Bytes(a.MaxBatchBytes) + " per broker"
	}
	if a.MaxBatchPartitions != usual.MaxBatchPartitions {
		words += ", " + phrase.Count(a.MaxBatchPartitions, "partition") + " in all"
	}
	return words
}

// describeGates lists what gates require.
func describeGates(gates []string, a config.Apply) string {
	words := map[string]string{
		plans.GateBrokersAlive: "brokers alive",
		plans.GateInSync:       "replicas in sync",
		plans.GateDiskSpace:    "disk space",
		plans.GateWriteDelay:   "write delay under " + a.MaxWriteDelay.Duration().String(),
	}
	return strings.Join(lists.Map(gates, func(g string) string { return words[g] }), ", ")
}

// describeLeaderMoves says how many leaders move, and how many of these moves are handovers. An example is "5 leaders
// move, the fewest possible. 2 leave before their copies, so that more brokers send; 1 of them moves again afterwards".
func describeLeaderMoves(p *plans.Plan) string {
	moves := p.Optimality.LeaderMoves
	words := english.Plural(moves.Planned, "leader moves", "leaders move") + describeLowerBound(moves)
	handovers, leadersMovedTwice := countHandovers(p)
	if handovers > 0 {
		words += ". " + english.Plural(handovers, "leaves before its copy", "leave before their copies") +
			", so that more brokers send"
	}
	if leadersMovedTwice > 0 {
		words += "; " + english.Plural(leadersMovedTwice, "of them moves", "of them move") + " again afterwards"
	}
	return words
}

// countHandovers counts the handovers of a plan, and those among them whose leader changes again after the copy.
//
// A new replica copies its data from the leader. If the leader's broker has too much to send, another replica
// becomes the leader before the copy starts. That change of leader is a handover.
func countHandovers(p *plans.Plan) (handovers, leadersMovedTwice int) {
	for _, c := range p.Changes {
		for i := range c.Assignments {
			a := &c.Assignments[i]
			if a.Handover && a.Interim != nil {
				handovers++
				leaderDuringCopy := a.Interim[0]
				if leaderDuringCopy != a.LeaderAfter {
					leadersMovedTwice++
				}
			}
		}
	}
	return handovers, leadersMovedTwice
}

// describeLowerBound returns a suffix for a planned number that is the proven minimum, or "". A lower bound that the
// plan misses is not shown, because it can be out of reach for every plan.
func describeLowerBound(a plans.BoundedCount) string {
	return noteIf(a.LowerBound == a.Planned, ", the fewest possible")
}

// withoutRepeatedMoves leaves out the moves and elections whose work an earlier demotion has done, so that the work is
// counted once. For example, after a demotion from [1 2 3] to [2 3 1], a move to [2 3 1] has nothing left to do.
// The same holds for an election, since an elect_leaders step also lists its partitions in Moves.
// A step that loses all of its moves is left out, too.
func withoutRepeatedMoves(steps []plans.Step) (out []plans.Step) {
	orderAfterDemotion := map[state.TopicPartition][]state.BrokerID{}
	isRepeated := func(m plans.Move) bool { return slices.Equal(m.After, orderAfterDemotion[m.Key()]) }
	for _, s := range steps {
		switch {
		case s.Kind == plans.Demote:
			for _, m := range s.Moves {
				orderAfterDemotion[m.Key()] = m.After
			}
			out = append(out, s)
		case len(s.Moves) == 0: // The step does other work, such as setting configs.
			out = append(out, s)
		case len(orderAfterDemotion) == 0: // No demotion comes before the step.
			out = append(out, s)
		default:
			s.Moves = lists.Filter(s.Moves, func(m plans.Move) bool { return !isRepeated(m) })
			if len(s.Moves) > 0 {
				out = append(out, s)
			}
		}
	}
	return out
}

// describeTakeover says which of ballast's running moves and cordons a plan takes over, or returns "".
func describeTakeover(p *plans.Plan) string {
	var sentences, replaced, retargeted []string
	for _, c := range p.Changes {
		for i := range c.Assignments {
			a := &c.Assignments[i]
			cancelsRunningMove := a.Origin != nil
			if cancelsRunningMove {
				replaced = append(replaced, partitionName(c.Topic, a.Partition))
			} else if a.Retargets {
				retargeted = append(retargeted, partitionName(c.Topic, a.Partition))
			}
		}
	}
	if len(retargeted) > 0 {
		sentence := fmt.Sprintf("Apply changes the target of %s of an earlier run, and keeps what was copied: %s. "+
			"Such a move cannot be cancelled", phrase.Count(len(retargeted), "move"), phrase.List("%s", retargeted))
		sentences = append(sentences, sentence)
	}
	if len(replaced) > 0 {
		sentence := fmt.Sprintf("Apply cancels and replaces %s of an earlier run, and discards what was copied: %s",
			phrase.Count(len(replaced), "move"), phrase.List("%s", replaced))
		sentences = append(sentences, sentence)
	}
	return strings.Join(append(sentences, cordonLiftSentences(p)...), ". ")
}

// cordonLiftSentences has a sentence for each broker whose cordon apply removes for a while. A demotion submits a
// reordered replica list, and Kafka refuses a list that names a cordoned broker. A broker whose cordon the plan itself
// sets or removes gets no sentence.
func cordonLiftSentences(p *plans.Plan) (sentences []string) {
	for _, b := range p.Brokers {
		planChangesCordon := b.Cordons != nil
		if b.LiftsCordon && !planChangesCordon {
			sentence := fmt.Sprintf("Apply lifts the cordon of broker %d while leaders move, and then restores it", b.ID)
			sentences = append(sentences, sentence)
		}
	}
	return sentences
}

// describeSteps counts what the steps do, in the order in which they begin.
func describeSteps(steps []plans.Step) string {
	kindAndNoun := func(s plans.Step) [2]string {
		noun, _ := subjectOf(s)
		return [2]string{string(s.Kind), noun}
	}
	var parts []string
	for _, alike := range lists.GroupBy(steps, kindAndNoun) {
		verb := stepVerb(alike[0].Kind)
		if alike[0].Kind == plans.Reassign && !slices.ContainsFunc(alike, startsMove) {
			verb = "finish moving"
		}
		parts = append(parts, verb+" "+countSubjects(alike))
	}
	return strings.Join(parts, ", ")
}

// countSubjects counts what some steps change, such as "3 topics". The steps must have the same kind and noun.
func countSubjects(alike []plans.Step) string {
	moves := 0
	names := map[string]bool{}
	for _, s := range alike {
		moves += len(s.Moves) + len(s.LogDirMoves)
		_, name := subjectOf(s)
		names[name] = true
	}
	kind := alike[0].Kind
	noun, _ := subjectOf(alike[0])
	isUnnamed := names[""]
	switch {
	case kind == plans.Reassign, kind == plans.ElectLeaders, kind == plans.Demote:
		return phrase.Count(moves, "partition")
	case kind == plans.MoveLogDir:
		return phrase.Count(moves, "replica")
	case kind == plans.SetValues && isUnnamed: // A subject such as broker_defaults exists once, so it needs no count.
		return noun
	}
	return phrase.Count(len(names), noun)
}

// startsMove reports whether a step has a move that is not in progress yet. A move that only waits for a
// running one has the same replicas in Before and After.
func startsMove(s plans.Step) bool {
	return slices.ContainsFunc(s.Moves, func(m plans.Move) bool { return !slices.Equal(m.Before, m.After) })
}

// subjectOf returns what a step changes. For the address "broker.4", the noun is "broker" and the name is "4". For an
// address without a dot, such as "broker_defaults", the name is "".
func subjectOf(s plans.Step) (noun, name string) {
	if g, ok := s.Address.Grantee(); ok {
		return "principal", g.Principal
	}
	address := cmp.Or(s.Address, plans.TopicAddress(s.Topic))
	noun, name, _ = strings.Cut(string(address), ".")
	return noun, name
}

// describeCopySize describes how much data a plan copies between brokers, as far as the sizes are known.
func describeCopySize(p *plans.Plan) string {
	switch {
	case p.Estimate.UnknownSizes > 0 && p.Summary.BytesToCopy == 0:
		return "of unknown size"
	case p.Estimate.UnknownSizes > 0:
		return "at least " + phrase.Bytes(p.Summary.BytesToCopy)
	}
	return phrase.Bytes(p.Summary.BytesToCopy)
}

// describeDuration describes how long a plan will take, and what the estimate assumes.
func describeDuration(e plans.Estimate, a config.Apply) string {
	s := "about " + formatSeconds(e.Seconds)
	switch {
	case e.UnknownSizes > 0 && e.Bytes == 0:
		return "unknown, since the sizes of partitions are not known"
	case e.UnknownSizes > 0:
		s = fmt.Sprintf("at least %s (the sizes of %s are not known)",
			formatSeconds(e.Seconds), phrase.Count(e.UnknownSizes, "partition"))
	}
	copiesData := e.Bytes != 0
	if copiesData && a.BytesPerSecond > 0 {
		s += " at " + perSecond(a.BytesPerSecond) + " per broker"
	} else if copiesData {
		s += " without a throttle, if each broker copies " + perSecond(schedule.Unthrottled)
	}
	if e.BottleneckBroker != nil {
		s += fmt.Sprintf("; broker %d is the busiest", *e.BottleneckBroker)
	}
	if e.WriteRate > 0 {
		s += fmt.Sprintf(". The new replicas must also keep up with the %s that producers write to these partitions",
			perSecond(e.WriteRate))
	}
	if e.RestoredSeconds > 0 {
		s += fmt.Sprintf(". Rebuilding the lost replicas takes %s", formatSeconds(e.RestoredSeconds))
	}
	return s
}

// A plan counts as long if its estimate is at least longPlanSeconds. The output then names its bottleneck.
const longPlanSeconds = 60

// describeLimit says what keeps a plan from finishing sooner, and how to lift that limit.
func describeLimit(limit plans.Limit, a config.Apply) string {
	var what string
	switch limit {
	case plans.LimitLink:
		return "the link and the disks of the busiest broker. No setting can speed this up"
	case plans.LimitController:
		return "the number of moves, since Kafka needs time for each. No setting can speed this up"
	case plans.LimitExistingThrottle:
		return "a throttle that is already set on the brokers. `ballast status` shows it"
	case plans.LimitThrottle:
		what = "the throttle on the busiest broker"
	case plans.LimitElections:
		every := phrase.Round(a.Elections.Every.Duration())
		what = fmt.Sprintf("the pace of elections, %d every %s", a.Elections.Count, every)
	case plans.LimitMovesPerBroker:
		what = phrase.Count(a.MaxMovesPerBroker, "move") + " at a time per broker"
	case plans.LimitBatchPartitions:
		what = phrase.Count(a.MaxBatchPartitions, "move") + " at a time"
	case plans.LimitBatchBytes:
		what = "moves of " + phrase.Bytes(a.MaxBatchBytes) + " at a time per broker"
	}
	setting := string(limit) // These limits are named after their settings, such as "max_batch_bytes".
	return fmt.Sprintf("%s. To finish sooner, raise %s in the apply block", what, phrase.Safe(setting))
}

// describeCrossRack returns a suffix with the bytes that cross racks. Cloud providers bill this traffic per gigabyte.
// Less than 1 GB costs almost nothing, so the result is "" then.
func describeCrossRack(e plans.Estimate) string {
	if e.CrossRackBytes < 1e9 {
		return ""
	}
	return "; " + phrase.Bytes(e.CrossRackBytes) + " between racks"
}

// describeWritability says when the partitions that refuse writes accept them again.
func describeWritability(e plans.Estimate) string {
	qualifier := "about"
	if e.UnknownSizes > 0 {
		qualifier = "at least"
	}
	partitions := english.Plural(e.Unwritable, "partition that refuses", "partitions that refuse")
	return fmt.Sprintf("Apply first repairs %s writes with acks=all. Writes work again after %s %s",
		partitions, qualifier, formatSeconds(e.WritableSeconds))
}

// describeCopies says how many replicas a plan copies. The proven minimum covers only the placement rules, so it
// is left out if some copies are made to even out the load.
func describeCopies(p *plans.Plan) string {
	copies := p.Optimality.ReplicaCopies
	words := phrase.Count(copies.Planned, "replica") + " (" + describeCopySize(p) + ")"
	switch {
	case p.Balance == nil || p.Balance.Copies == 0:
		return words + describeLowerBound(copies)
	case p.Balance.Copies == copies.Planned:
		return words + " for balance"
	}
	return fmt.Sprintf("%s, %d of them for balance", words, p.Balance.Copies)
}

// describeBalance says how far the brokers are from their shares, before and after a plan.
func describeBalance(b *plans.Balance) string {
	var parts []string
	for _, m := range b.Measures {
		change := arrow(fmt.Sprintf("±%.0f", m.BeforePercent), fmt.Sprintf("±%.0f", m.AfterPercent))
		parts = append(parts, fmt.Sprintf("%s %s %%", m.Measure.Describe(), change))
	}
	words := fmt.Sprintf("Brokers differ from an even share by: %s (tolerance ±%g %%)",
		strings.Join(parts, ", "), b.TolerancePercent)
	if names := negligibleMeasures(b); len(names) > 0 {
		words += ". The remaining amounts are too small to balance: " + strings.Join(names, ", ")
	}
	return words
}

// negligibleMeasures returns the kinds of load that stay outside of the tolerance, but whose absolute
// differences are too small to be worth balancing. b can be nil.
func negligibleMeasures(b *plans.Balance) (names []string) {
	if b == nil {
		return nil
	}
	for _, m := range b.Measures {
		// The planner names an obstacle for each excess that matters. An excess without one is too small to matter.
		if m.AfterPercent > b.TolerancePercent && m.Obstacle == "" {
			names = append(names, m.Measure.Describe())
		}
	}
	return names
}

// stepVerb says what a kind of step does, such as "create".
func stepVerb(kind plans.Kind) string { return stepVerbs[kind] }

var stepVerbs = map[plans.Kind]string{
	plans.Cordon:        "change the cordon of",
	plans.Demote:        "move the leaders of",
	plans.Grant:         "grant access to",
	plans.Revoke:        "revoke access of",
	plans.SetValues:     "change",
	plans.CreateTopic:   "create",
	plans.SetConfig:     "set configs of",
	plans.MoveLogDir:    "change the log dir of",
	plans.Reassign:      "move",
	plans.AddPartitions: "add partitions to",
	plans.ElectLeaders:  "elect leaders of",
	plans.DeleteTopic:   "delete",
}
