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

// rules are all rules. Findings of the same Kind keep this order.
var rules = []func(c *cluster) []Finding{
	brokersDown,
	failedLogDirs,
	lostPartitions,
	unhealthyPartitions,
	fillingDisks,
	nearlyFullLogDirs,
	topicsInUse,
	removedDenials,
	ineffectiveGrants,
	placedByBallast(brokersWithoutSite),
	placedByBallast(emptySites),
	placedByBallast(failures),
	weakTopics,
	placedByBallast(overloadedBrokers),
	placedByBallast(brokersWithoutLeaders),
}

// placedByBallast leaves a rule about placement out if the cluster places replicas itself.
func placedByBallast(rule func(*cluster) []Finding) func(*cluster) []Finding {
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
)

// figure measures a finding. The zero figure is that of a finding that cannot get worse.
type figure struct {
	value int64  // higher is worse
	words string // the value as the summary shows it
	none  string // the words for a cluster without the finding; "" if there are none
}

// Diagnose returns the findings of a normalized snapshot, the most serious first.
func Diagnose(d *config.Desired, s *state.Snapshot) []Finding {
	return slices.DeleteFunc(diagnose(d, s, s), func(f Finding) bool { return f.detailOf != nil && len(f.Partitions) == 0 })
}

func diagnose(d *config.Desired, live, s *state.Snapshot) (found []Finding) {
	c := newCluster(d, live, s)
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
}

// Compare returns the findings that a plan shows. These are the new and the worse ones, with both
// figures in their summaries, and those in its scope that are Broken or Ineffective.
func Compare(d *config.Desired, c Change) (shown []Finding) {
	type key struct{ code, subject string }
	before := map[key]*Finding{}
	var diagnosing sync.WaitGroup
	diagnosing.Go(func() {
		for _, f := range diagnose(d, c.Live, c.Without) {
			before[key{f.Code, f.subject}] = &f
		}
	})
	after := diagnose(d, c.Live, c.With)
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

// Warning returns the finding as a diagnostic.
func (f *Finding) Warning() diag.Diagnostic {
	d := diag.Diagnostic{
		Severity: diag.SeverityWarning,
		Code:     f.Code,
		Summary:  f.Summary,
		Detail:   f.Detail,
		Address:  string(f.Address),
		File:     f.Source.File,
		Line:     f.Source.Line,
	}
	if name, isTopic := f.Address.Topic(); isTopic {
		d.Topic = name
	}
	return d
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
