package journal

import (
	"fmt"
	"slices"
	"time"

	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// An outage is a partition that has no leader, or fewer in-sync replicas than its min ISR. Moves wait for an outage
// only if it is newer than their work, so that a plan can still change an unhealthy cluster. Work can take many runs.
// So the journal keeps the outages from before each piece of work, and every later run compares with those.

// Outages lists the partitions that refuse writes, sorted.
type Outages struct {
	Offline     []state.TopicPartition `json:"offline,omitempty"` // These have no leader.
	UnderMinISR []state.TopicPartition `json:"under_min_isr,omitempty"`
}

// OutagesOf returns the outages in a snapshot.
func OutagesOf(s *state.Snapshot) (o Outages) {
	for tp, p := range s.Partitions {
		o.add(tp, p.Outage(s.LeaderMinISR(tp)))
	}
	slices.SortFunc(o.Offline, state.TopicPartition.Compare)
	slices.SortFunc(o.UnderMinISR, state.TopicPartition.Compare)
	return o
}

func (o *Outages) add(tp state.TopicPartition, outage state.Outage) {
	switch outage {
	case state.Leaderless:
		o.Offline = append(o.Offline, tp)
	case state.BelowMinISR:
		o.UnderMinISR = append(o.UnderMinISR, tp)
	case state.NoOutage:
	}
}

// OutageIndex has the outage of each partition that has one.
type OutageIndex map[state.TopicPartition]state.Outage

// Index returns the outages by partition.
func (o Outages) Index() OutageIndex {
	index := OutageIndex{}
	for _, tp := range o.UnderMinISR {
		index[tp] = state.BelowMinISR
	}
	for _, tp := range o.Offline {
		index[tp] = state.Leaderless
	}
	return index
}

// Excuses reports whether a partition's present outage is no worse than the one in the index.
func (earlier OutageIndex) Excuses(tp state.TopicPartition, now state.Outage) bool {
	return now <= earlier[tp]
}

// Split divides o into the outages that earlier excuses, and the others.
func (o Outages) Split(earlier Outages) (older, newer Outages) {
	before, now := earlier.Index(), o.Index()
	for _, tp := range o.All() {
		if before.Excuses(tp, now[tp]) {
			older.add(tp, now[tp])
		} else {
			newer.add(tp, now[tp])
		}
	}
	return older, newer
}

// All returns the partitions of both lists.
func (o Outages) All() []state.TopicPartition { return slices.Concat(o.Offline, o.UnderMinISR) }

// Baseline has the outages that some unfinished work does not wait for, because they are older than that work.
type Baseline struct {
	// Work has the addresses that ask for the moves, such as a broker with drain = true.
	Work []plans.Address `json:"work"`
	// IsMerge is true if a job has begun the work. The work then lasts as long as it has an open change.
	IsMerge bool `json:"merge,omitempty"`
	// Excused has the outages that have lasted since before the work began.
	Excused Outages `json:"excused,omitzero"`
	// ClosedAt is when a run first saw the newer outage that now holds back the work, or zero.
	ClosedAt time.Time `json:"closed_at,omitzero"`
}

// Equal reports whether two baselines are the same.
func (b Baseline) Equal(other Baseline) bool {
	return slices.Equal(b.Work, other.Work) && b.IsMerge == other.IsMerge &&
		slices.Equal(b.Excused.Offline, other.Excused.Offline) &&
		slices.Equal(b.Excused.UnderMinISR, other.Excused.UnderMinISR) && b.ClosedAt.Equal(other.ClosedAt)
}

// BaselinesFor returns the baselines for a run of p, which finds the outages now. Work that p continues keeps its
// baseline. Work that p begins gets a new one, and so does the work at the addresses in anew. Work that has ended loses
// its baseline.
func (s *State) BaselinesFor(p *plans.Plan, now Outages, anew []plans.Address) (baselines []Baseline) {
	planned := p.MoveCauses()
	isPlanned, isAnew, isOpen := lists.Set(planned), lists.Set(anew), s.openWork(p.Unmet)
	hasBaseline := map[plans.Address]bool{}
	for _, b := range s.Baselines {
		b.Work = lists.Filter(b.Work, func(a plans.Address) bool {
			mayLastOutsideOfScope := !b.IsMerge && !p.Scope.HasAll(a)
			return !isAnew[a] && (isPlanned[a] || isOpen[a] || mayLastOutsideOfScope)
		})
		var newer Outages
		if b.Excused, newer = now.Split(b.Excused); len(newer.All()) == 0 {
			b.ClosedAt = time.Time{}
		}
		for _, a := range b.Work {
			hasBaseline[a] = true
		}
		if len(b.Work) > 0 {
			baselines = append(baselines, b)
		}
	}
	if begun := lists.Filter(planned, func(a plans.Address) bool { return !hasBaseline[a] }); len(begun) > 0 {
		baselines = append(baselines, Baseline{Work: begun, IsMerge: p.Scope.IsMerge, Excused: now})
	}
	return baselines
}

// openWork returns the addresses that can have work which a plan lacks, for example because it waits for a broker.
// They have an unmet change, or an open merged change.
func (s *State) openWork(unmet []plans.Unmet) map[plans.Address]bool {
	open := lists.Set(lists.Map(unmet, func(u plans.Unmet) plans.Address { return u.Address }))
	for _, cursor := range s.cursors {
		for _, change := range cursor.Open {
			open[change.Address] = true
		}
	}
	return open
}

// WithoutPersonsWork returns the addresses at which no unfinished apply outside of CI has moves.
func (s *State) WithoutPersonsWork(addresses []plans.Address) []plans.Address {
	if len(addresses) == 0 || len(s.Baselines) == 0 {
		return addresses
	}
	for _, p := range s.UnfinishedPlans() {
		if !p.Scope.IsMerge {
			isPlanned := lists.Set(p.MoveCauses())
			addresses = lists.Filter(addresses, func(a plans.Address) bool { return !isPlanned[a] })
		}
	}
	return addresses
}

// BaselinesAfter returns the baselines that are left once the planned moves for the addresses in moved are done. The
// argument remainder has the requested changes that the cluster still lacks. The drains of the emptied brokers are done
// in any case.
func (s *State) BaselinesAfter(moved []plans.Address, remainder []plans.Unmet, emptied []plans.Address) []Baseline {
	isOpen := s.openWork(remainder)
	isDone := lists.Set(lists.Filter(moved, func(a plans.Address) bool { return !isOpen[a] }))
	for _, address := range emptied {
		isDone[address] = true
	}
	var baselines []Baseline
	for _, b := range s.Baselines {
		if b.Work = lists.Filter(b.Work, func(a plans.Address) bool { return !isDone[a] }); len(b.Work) > 0 {
			baselines = append(baselines, b)
		}
	}
	return baselines
}

// ClosedGateCode is the code of the warnings from ClosedGates.
const ClosedGateCode = "gate_closed"

// ClosedGates returns a warning for each unfinished apply whose work an outage in live holds back.
func (s *State) ClosedGates(live *state.Snapshot) (warnings []diag.Diagnostic) {
	now := OutagesOf(live)
	if len(now.All()) == 0 || !s.HasWorkLeft(live) {
		return nil
	}
	for _, p := range s.UnfinishedPlans() {
		isPlanned := lists.Set(p.MoveCauses())
		for _, b := range s.Baselines {
			_, newer := now.Split(b.Excused)
			b.Work = lists.Filter(b.Work, func(a plans.Address) bool { return isPlanned[a] })
			if len(b.Work) > 0 && len(newer.All()) > 0 {
				warnings = append(warnings, closedGateWarning(b, newer, p.ApplyCommand()))
			}
		}
	}
	return warnings
}

func closedGateWarning(b Baseline, newer Outages, next phrase.Command) diag.Diagnostic {
	since := ""
	if !b.ClosedAt.IsZero() {
		since = " since " + b.ClosedAt.UTC().Format(time.RFC3339)
	}
	work := phrase.Safe(phrase.List("%s", lists.Map(b.Work, plans.Address.Describe)))
	return diag.Diagnostic{
		Severity: diag.SeverityWarning,
		Code:     ClosedGateCode,
		Summary:  "An outage has held back the moves for " + work + since,
		Detail: fmt.Sprintf("Writes to %s began to fail during that work. No run starts its moves until they work again.",
			phrase.List("%s", newer.All())),
		Remedies: []diag.Remedy{
			{Purpose: "Once the outage is over", Command: next, Continues: true},
			{Purpose: "To continue despite it", Command: next.With(IgnoreOutageFlag), Continues: true},
		},
	}
}

// IgnoreOutageFlag is the flag of apply that lets work continue despite the present outages.
const IgnoreOutageFlag = "-ignore-outage"
