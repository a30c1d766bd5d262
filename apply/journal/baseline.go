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
	minISR := s.MinISRs()
	for tp, p := range s.Partitions {
		if p.Leader == state.NoLeader {
			o.Offline = append(o.Offline, tp)
		} else if p.UnderMinISR(minISR[tp.Topic]) {
			o.UnderMinISR = append(o.UnderMinISR, tp)
		}
	}
	slices.SortFunc(o.Offline, state.TopicPartition.Compare)
	slices.SortFunc(o.UnderMinISR, state.TopicPartition.Compare)
	return o
}

// Split divides o into the outages that are no worse than in earlier, and the others.
func (o Outages) Split(earlier Outages) (older, newer Outages) {
	wasOffline := lists.Set(earlier.Offline)
	wasUnwritable := lists.Set(earlier.All())
	for _, tp := range o.Offline {
		if wasOffline[tp] {
			older.Offline = append(older.Offline, tp)
		} else {
			newer.Offline = append(newer.Offline, tp)
		}
	}
	for _, tp := range o.UnderMinISR {
		if wasUnwritable[tp] {
			older.UnderMinISR = append(older.UnderMinISR, tp)
		} else {
			newer.UnderMinISR = append(newer.UnderMinISR, tp)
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
	// IsMerge and Targets are those of the plan that began the work.
	IsMerge bool     `json:"merge,omitempty"`
	Targets []string `json:"targets,omitempty"`
	// Excused has the outages that have lasted since before the work began.
	Excused Outages `json:"excused,omitzero"`
	// ClosedAt is when a run first saw the newer outage that now holds back the work, or zero.
	ClosedAt time.Time `json:"closed_at,omitzero"`
}

// Equal reports whether two baselines are the same.
func (b Baseline) Equal(other Baseline) bool {
	return slices.Equal(b.Work, other.Work) && b.IsMerge == other.IsMerge && slices.Equal(b.Targets, other.Targets) &&
		slices.Equal(b.Excused.Offline, other.Excused.Offline) &&
		slices.Equal(b.Excused.UnderMinISR, other.Excused.UnderMinISR) && b.ClosedAt.Equal(other.ClosedAt)
}

// BaselinesFor returns the baselines for a run of p, which finds the outages now. Work that p continues keeps its
// baseline, unless ignoreOutages is true. Work that p begins gets a new one. Work that p ends loses its baseline.
func (s *State) BaselinesFor(p *plans.Plan, now Outages, ignoreOutages bool) (baselines []Baseline) {
	planned := p.MoveCauses()
	isPlanned, isUnmet := lists.Set(planned), lists.Set(p.UnmetAddresses())
	isLeftOpen := s.openOutside(p.Scope)
	hasBaseline := map[plans.Address]bool{}
	for _, b := range s.Baselines {
		b.Work = lists.Filter(b.Work, func(a plans.Address) bool {
			switch {
			case isPlanned[a]:
				return !ignoreOutages
			case isUnmet[a]:
				return true
			case p.Scope.IsMerge && b.IsMerge:
				return isLeftOpen[a] // A job knows of all merged work that is still open.
			}
			return !p.Scope.HasAll(a)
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
		baselines = append(baselines, Baseline{Work: begun, IsMerge: p.Scope.IsMerge, Targets: p.Targets, Excused: now})
	}
	return baselines
}

// openOutside returns the addresses that have an open merged change outside of a scope.
func (s *State) openOutside(scope plans.Scope) map[plans.Address]bool {
	open := map[plans.Address]bool{}
	for _, cursor := range s.cursors {
		for _, change := range cursor.Open {
			open[change.Address] = open[change.Address] || !scope.HasKey(change.Key)
		}
	}
	return open
}

// BaselinesAfter returns the baselines that are left once all steps of p are done. The argument remainder has the
// requested changes that the cluster still lacks.
func (s *State) BaselinesAfter(p *plans.Plan, remainder []plans.Unmet) (baselines []Baseline) {
	isDone := lists.Set(p.MoveCauses())
	for _, u := range lists.Filter(remainder, plans.Unmet.Fails) {
		delete(isDone, u.Address)
	}
	for _, b := range s.Baselines {
		if b.Work = lists.Filter(b.Work, func(a plans.Address) bool { return !isDone[a] }); len(b.Work) > 0 {
			baselines = append(baselines, b)
		}
	}
	return baselines
}

// ClosedGateCode is the code of the warnings from ClosedGates.
const ClosedGateCode = "gate_closed"

// ClosedGates returns a warning for each piece of unfinished work that an outage in live holds back.
func (s *State) ClosedGates(live *state.Snapshot) (warnings []diag.Diagnostic) {
	if !s.Unfinished() {
		return nil
	}
	now := OutagesOf(live)
	for _, b := range s.Baselines {
		_, newer := now.Split(b.Excused)
		if len(newer.All()) == 0 {
			continue
		}
		since := ""
		if !b.ClosedAt.IsZero() {
			since = " since " + b.ClosedAt.UTC().Format(time.RFC3339)
		}
		next := plans.ApplyCommand(b.IsMerge, b.Targets)
		warnings = append(warnings, diag.Diagnostic{
			Severity: diag.SeverityWarning,
			Code:     ClosedGateCode,
			Summary: fmt.Sprintf("An outage has held back the moves for %s%s",
				phrase.Safe(phrase.List("%s", lists.Map(b.Work, plans.Address.Words))), since),
			Detail: fmt.Sprintf("Writes to %s began to fail during that work. No run starts its moves until they work again.",
				phrase.List("%s", newer.All())),
			Remedies: []diag.Remedy{
				{Purpose: "Once the outage is over", Command: next, Continues: true},
				{Purpose: "To go on in spite of it", Command: next.With(IgnoreOutageFlag), Continues: true},
			},
		})
	}
	return warnings
}

// IgnoreOutageFlag is the flag of apply that lets work go on in spite of the present outages.
const IgnoreOutageFlag = "-ignore-outage"
