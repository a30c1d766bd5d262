package findings

import (
	"cmp"
	"slices"
	"sync"

	"ballast/config"
	"ballast/config/diag"
	"ballast/plans"
	"ballast/state"
)

// rules judge a cluster, and changeRules what a plan does to a topic. Findings of the same Kind keep this order.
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
	accessElsewhere,
	remainsOfAbsentPrincipals,
	ineffectiveQuotas,
	hiddenDefaults,
	unlessHosted(brokersWithoutSite),
	unlessHosted(emptySites),
	unlessHosted(failureRisks),
	weakTopics,
	unlessHosted(overloadedBrokers),
	unlessHosted(brokersWithoutLeaders),
}

// unlessHosted leaves a rule about placement out if the cluster places replicas itself.
func unlessHosted(rule func(*cluster) []Finding) func(*cluster) []Finding {
	return func(c *cluster) []Finding {
		if c.config.Cluster.Hosted {
			return nil
		}
		return rule(c)
	}
}

// Finding is one problem of a cluster.
type Finding struct {
	Code    string // stable, such as "broker_down"
	Kind    Kind
	Address plans.Address // what it is about, or its main cause; "" for the whole cluster
	Source  diag.Source   // the line to change; zero if there is none
	Summary string        // one line, with its figure
	Detail  string        // why it matters, and what to do

	// Partitions are those that it affects, by topic and id. If the finding counts partitions
	// that another one explains, they are not listed.
	Partitions []state.TopicPartition

	topic   string // that it is about, if Address is not the topic's
	subject string // tells apart findings with the same code
	figure  figure
	// detailOf is set if the finding counts only with partitions to list, and in a plan only with
	// new ones. It returns the Detail that names them.
	detailOf func([]state.TopicPartition) string
}

// Kind says how serious a finding is. The most serious is the lowest.
type Kind int

// The kinds of findings.
const (
	Broken      Kind = iota + 1 // a broker or a disk has failed, or data is lost
	Outage                      // clients fail now
	Degraded                    // partitions work, but not as they are assigned
	Ineffective                 // a declaration cannot work
	Risky                       // all works now, but not after a failure or in the future
	Limitation                  // a plan lacks a fact, or cannot achieve all that is declared
	Consequence                 // what a change itself does to its topic; a plan has it only among the change's risks
)

// figure measures a finding. The zero figure is that of a finding that cannot get worse.
type figure struct {
	value int64  // higher is worse
	words string // the value as the summary shows it
	none  string // the words for a cluster without the finding; "" if there are none
}

// Diagnose returns the findings of a normalized snapshot, the most serious first. It leaves out those
// that the configuration turns off.
func Diagnose(d *config.Desired, s *state.Snapshot) []Finding {
	return slices.DeleteFunc(diagnose(newCluster(d, s, s)), func(f Finding) bool {
		return (f.detailOf != nil && len(f.Partitions) == 0) || d.IgnoredWarnings.Has(f.Code, f.Topic())
	})
}

func diagnose(c *cluster) (found []Finding) {
	for _, rule := range rules {
		found = append(found, rule(c)...)
	}
	slices.SortStableFunc(found, func(a, b Finding) int { return cmp.Compare(a.Kind, b.Kind) })
	return found
}

// Change is the effect of a plan. Its snapshots are normalized.
type Change struct {
	Live    *state.Snapshot // as it was read: sizes, rates and free space are of this state
	Without *state.Snapshot // once the moves in flight have ended
	With    *state.Snapshot // once the plan is applied, too
	InScope func(plans.Address) bool
	Plan    *plans.Plan // its changes of topics and ACLs are read; nil for none
}

// Compare returns the findings of a plan: those about its changes, the new and the worse ones with
// both figures in their summaries, and those in its scope that are Broken or Ineffective. It includes
// those that the configuration turns off, since policies see them.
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
		isBroken := f.Kind == Broken || f.Kind == Ineffective
		if f.markIfWorse(old) || (isBroken && f.Concerns(c.InScope)) {
			shown = append(shown, f)
		}
	}
	return shown
}

// markIfWorse reports whether a finding is new (old is nil) or worse, and then adds the old figure to
// its summary. A rise that is too small to change the words does not count.
func (f *Finding) markIfWorse(old *Finding) bool {
	if old == nil {
		old = &Finding{figure: figure{words: f.figure.none}}
	} else if f.figure.value <= old.figure.value || f.figure.words == old.figure.words {
		return false
	}
	if f.detailOf != nil {
		listed := map[state.TopicPartition]bool{}
		for _, tp := range old.Partitions {
			listed[tp] = true
		}
		added := slices.DeleteFunc(slices.Clone(f.Partitions), func(tp state.TopicPartition) bool { return listed[tp] })
		if len(added) == 0 {
			return false
		}
		f.Detail = f.detailOf(added)
	}
	if old.figure.words != "" {
		f.Summary += " (" + old.figure.words + " without this plan)"
	}
	return true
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
		Detail:   f.Detail,
		Topic:    f.Topic(),
		Address:  string(f.Address),
		File:     f.Source.File,
		Line:     f.Source.Line,
	}
}

// Risk returns the finding as a risk of its topic's change.
func (f *Finding) Risk() plans.Risk {
	return plans.Risk{Code: f.Code, Severity: diag.SeverityWarning, Message: joinSentences(f.Summary+".", f.Detail)}
}

// Diagnostics returns findings for a report on a live cluster, in which a failure is an error. The
// result is never nil.
func Diagnostics(found []Finding) []diag.Diagnostic {
	out := make([]diag.Diagnostic, len(found))
	for i := range found {
		out[i] = found[i].Warning()
		if found[i].Kind <= Outage {
			out[i].Severity = diag.SeverityError
		}
	}
	return out
}
