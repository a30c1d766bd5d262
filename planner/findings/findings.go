package findings

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// rules judge a state of the cluster. Findings of the same Kind are shown in this order.
var rules = []func(c *cluster) []Finding{
	brokersDown,
	failedLogDirs,
	lostPartitions,
	unhealthyPartitions,
	fillingDisks,
	nearlyFullLogDirs,
	removedDenials,
	ineffectiveGrants,
	readersWithoutGroup,
	configsWithoutEffect,
	configsOfKafka3,
	smallSegments,
	conflictingConfigs,
	accessElsewhere,
	remainsOfAbsentPrincipals,
	ineffectiveQuotas,
	misspeltQuotas,
	hiddenDefaults,
	unlessHosted(brokersWithoutSite),
	unlessHosted(emptySites),
	unlessHosted(failureRisks),
	weakTopics,
	unlessHosted(overloadedBrokers),
	unlessHosted(brokersWithoutLeaders),
}

// unlessHosted wraps a rule about placement, so that it is skipped if the cluster places replicas itself.
func unlessHosted(rule func(*cluster) []Finding) func(*cluster) []Finding {
	return func(c *cluster) []Finding {
		if c.config.Cluster.Hosted {
			return nil
		}
		return rule(c)
	}
}

// Finding is one problem of a cluster or of a plan.
type Finding struct {
	// Code is stable, so that programs and policies can rely on it. An example is "broker_down".
	Code string
	// Address is the subject of the finding, or its main cause. It is "" for the whole cluster.
	Address plans.Address
	// Source is the line of the configuration to change. It is zero if there is none.
	Source diag.Source
	// Summary is one line that states the problem and its size.
	Summary string
	// Effect is set if the finding describes the change of a topic. It is the Summary without the topic's name.
	Effect string
	// Detail says why the problem matters, and what to do.
	Detail string
	// Remedies follow the Detail.
	Remedies []diag.Remedy

	// Partitions are the affected partitions, sorted by topic and id. The summary can count more, because
	// partitions that another finding explains are not listed.
	Partitions []state.TopicPartition

	// isImminent is true if a risk will come true within weeks, even if nothing fails.
	isImminent bool
	// topic names the topic that the finding is about, if Address is that of something else, such as a principal.
	topic string
	// sharedBy names the topics whose changes together cause the finding.
	sharedBy []string
	// subject distinguishes findings with the same code. Compare uses the code and the subject to
	// recognize the same finding before and after a plan.
	subject string
	figure  figure
	// failsNow is true if a risk has already come true. A plan then shows the finding even if it is old.
	failsNow bool
	// fullSoon has the brokers whose disks fill within FullSoon. A plan that copies to such a broker shows the finding
	// even if it is old.
	fullSoon []state.BrokerID
	// edit names what the user changed to cause the finding, such as "partitions" or "retention"; see editOf.
	// The function Warnings joins the findings with the same address, topic and edit.
	edit string
	// addition has the sentences that this finding contributes if it is joined to another finding with the same edit.
	addition []string
	// settings lists the declared values that the finding is about, such as one topic config or one ACL. It can be
	// empty. See Change.coversSettings.
	settings []plans.Key
	// newlyAffected are the topics with partitions that are at risk with the plan, but not without it.
	newlyAffected []string
	// risk is set if the finding is about a possible failure. The finding is then shown only if it has Partitions.
	risk *failureRisk
}

// with returns a copy of the finding with the given remedies.
func (f Finding) with(remedies ...diag.Remedy) Finding {
	f.Remedies = remedies
	return f
}

// Kind says how serious the finding is.
func (f *Finding) Kind() diag.Kind { return diag.Lookup(f.Code).Kind }

// IsStanding reports whether a finding can stay for long without harm, so that a daily report need not repeat it.
func (f *Finding) IsStanding() bool {
	isMinor := f.Kind() == diag.Risky || f.Kind() == diag.Ineffective
	isUrgent := f.isImminent || f.failsNow
	return isMinor && !isUrgent
}

// figure is the size of a problem, by which Compare decides whether a plan makes it worse. A finding with the zero
// figure cannot get worse.
type figure struct {
	// A higher value is worse.
	value int64
	// words is the value as the summary shows it.
	words string
	// zeroWords is the value zero in words, such as "0" or "nothing". If it is set, the summary of a new problem
	// ends like "(0 without this plan)".
	zeroWords string
	// timeLeft is the time until a future problem begins. The problem is also worse if that time is halved.
	timeLeft time.Duration
}

// Diagnose returns the findings of a normalized snapshot, the most serious first. It leaves out those
// that the configuration turns off.
func Diagnose(d *config.Desired, s *state.Snapshot) []Finding {
	found := joinBrokersWithoutLeaders(diagnose(liveCluster(d, s)))
	return slices.DeleteFunc(found, func(f Finding) bool {
		// A risk lists only the partitions that no other finding explains. If it lists none, it says nothing new.
		isExplainedElsewhere := f.risk != nil && len(f.Partitions) == 0
		return isExplainedElsewhere || d.IgnoredWarnings.Has(f.Code, f.Topic())
	})
}

func diagnose(c *cluster) (found []Finding) {
	for _, rule := range rules {
		found = append(found, rule(c)...)
	}
	slices.SortStableFunc(found, func(a, b Finding) int { return cmp.Compare(a.Kind(), b.Kind()) })
	return found
}

// Change is the effect of a plan. Its snapshots are normalized.
type Change struct {
	// Live is the cluster as it was read. Sizes, rates and free space were measured in this state.
	Live *state.Snapshot
	// Without is the cluster once the moves in flight have ended.
	Without *state.Snapshot
	// With is the cluster once those moves have ended and the plan is applied.
	With *state.Snapshot
	// InScope reports whether the plan covers an address.
	InScope func(plans.Address) bool
	// Plan provides the changes of topics, broker defaults and ACLs. It can be nil.
	Plan *plans.Plan
}

// Compare returns these findings about a plan:
//   - the effects of the plan's changes
//   - the problems that are new or worse with the plan, whose summaries also give the size without the plan
//   - the problems in the plan's scope that are Broken or Ineffective, or fail now, even if they are old
//   - the disks that fill soon, if the plan copies data to their brokers
//   - the topics in scope that will still refuse writes
//
// The result includes the findings that the configuration turns off, since policies see them.
func Compare(d *config.Desired, c Change) (shown []Finding) {
	type key struct{ code, subject string }
	before := map[key]*Finding{}
	var diagnosing sync.WaitGroup
	diagnosing.Go(func() {
		for _, f := range diagnose(newCluster(d, c.Live, c.Without)) {
			before[key{f.Code, f.subject}] = &f
		}
	})
	with := newCluster(d, c.Live, c.With)
	shown = diagnoseChanges(with, cmp.Or(c.Plan, &plans.Plan{}))
	after := diagnose(with)
	diagnosing.Wait()
	for _, f := range after {
		old := before[key{f.Code, f.subject}]
		isFailing := f.Kind() == diag.Broken || f.Kind() == diag.Ineffective || f.failsNow
		isFailingInScope := isFailing && f.Concerns(c.InScope) && c.coversSettings(f.settings)
		isNewOrWorse := f.markIfWorse(old)
		if isNewOrWorse || c.copiesTo(f.fullSoon) || isFailingInScope {
			shown = append(shown, f)
		}
	}
	return append(joinBrokersWithoutLeaders(shown), stillFailing(with, c)...)
}

// copiesTo reports whether the plan copies data to any of the given brokers.
func (c Change) copiesTo(brokers []state.BrokerID) bool {
	if len(brokers) == 0 || c.Plan == nil {
		return false
	}
	isListed := func(id state.BrokerID) bool { return slices.Contains(brokers, id) }
	movesOnListed := func(m plans.LogDirMove) bool { return isListed(m.Broker) }
	copiesToListed := func(topic plans.Change) bool { return slices.ContainsFunc(receivers(topic.Assignments), isListed) }
	return slices.ContainsFunc(c.Plan.LogDirMoves, movesOnListed) || slices.ContainsFunc(c.Plan.Changes, copiesToListed)
}

// coversSettings reports whether the plan covers a finding with the given settings. The plan for a Git merge covers
// only the settings that the merged commits change. Other plans cover all settings.
func (c Change) coversSettings(settings []plans.Key) bool {
	isForMerge := c.Plan != nil && c.Plan.Scope.ByKeys
	if isForMerge && len(settings) > 0 {
		return slices.ContainsFunc(settings, c.Plan.Scope.HasKey)
	}
	return true
}

// markIfWorse reports whether a finding is new (old is nil) or worse, and then adds the old figure to its summary. A
// rise that is too small to change the displayed figure does not count.
func (f *Finding) markIfWorse(old *Finding) bool {
	if f.risk != nil {
		return f.risk.markIfWorse(f, old)
	}
	addOldFigure := func(words string) { f.Summary += sentenceIf(words != "", " (%s without this plan)", words) }
	if old == nil {
		addOldFigure(f.figure.zeroWords)
		return true
	}
	isVisiblyLarger := f.figure.value > old.figure.value && f.figure.words != old.figure.words
	isMuchSooner := f.figure.timeLeft < old.figure.timeLeft/2
	if isVisiblyLarger {
		addOldFigure(old.figure.words)
	} else if isMuchSooner {
		addOldFigure("in " + phrase.Roughly(old.figure.timeLeft))
	}
	return isVisiblyLarger || isMuchSooner
}

// Concerns reports whether a scope has the finding's address, or a topic that it affects.
func (f *Finding) Concerns(inScope func(plans.Address) bool) bool {
	return inScope(f.Address) ||
		slices.ContainsFunc(f.Partitions, func(tp state.TopicPartition) bool { return inScope(plans.TopicAddress(tp.Topic)) })
}

// Topic returns the name of the topic that the finding is about, or "".
func (f *Finding) Topic() string {
	if name, isTopic := f.Address.Topic(); isTopic {
		return name
	}
	return f.topic
}

// Warning returns the finding as a diagnostic.
func (f *Finding) Warning() diag.Diagnostic {
	return diag.Diagnostic{
		Severity: diag.SeverityWarning,
		Code:     f.Code,
		Summary:  f.Summary,
		Effect:   f.Effect,
		Detail:   f.Detail,
		Remedies: f.Remedies,
		Topic:    f.Topic(),
		SharedBy: f.sharedBy,
		Address:  string(f.Address),
		File:     f.Source.File,
		Line:     f.Source.Line,
	}
}

// Diagnostics converts findings for a report on a live cluster. Those of the kinds Broken and Outage become
// errors, and the others warnings. The result is never nil.
func Diagnostics(found []Finding) []diag.Diagnostic {
	out := make([]diag.Diagnostic, len(found))
	for i := range found {
		out[i] = found[i].Warning()
		if found[i].Kind() <= diag.Outage { // Lower kinds are more serious.
			out[i].Severity = diag.SeverityError
		}
	}
	return out
}
