package apply

import (
	"context"
	"fmt"
	"slices"

	"ballast/apply/internal/moves"
	"ballast/apply/internal/session"
	"ballast/apply/internal/settings"
	"ballast/apply/journal"
	"ballast/apply/temporary"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// ClearThrottles removes replication throttles that other tools, or a run with a lost journal, have left
// behind. If it fails partway, it returns the throttles that it has removed along with the error.
//
// It calls choose for each throttle that can be removed. A cluster-wide default is passed once, as a
// broker without a name. If a move in progress needs a chosen throttle, the error is a *Refusal, because
// the copy would otherwise run at full speed.
func ClearThrottles(
	ctx context.Context, e Env, choose func(temporary.Throttle) (bool, error),
) ([]temporary.Throttle, error) {
	s, err := startSession(ctx, e)
	if err != nil {
		return nil, err
	}
	defer s.End()
	if err := lockAndObserve(s); err != nil {
		return nil, err
	}
	snap, err := s.Cluster.Snapshot(ctx)
	if err != nil {
		return nil, err
	}
	chosen, err := chooseThrottles(s, snap, choose)
	if err != nil || len(chosen) == 0 {
		return nil, err
	}
	// The user can take minutes to choose, and a move or a refill can start in that time. So read the cluster again.
	live, err := s.SnapshotOf(nil) // This reads all topics. With nil, it waits for the configs and size of none.
	if err != nil {
		return nil, err
	}
	if err := checkUnused(chosen, session.NewView(live, s.Clock.Now())); err != nil {
		return nil, err
	}
	if err := checkNoRefillNeeds(chosen, live); err != nil {
		return nil, err
	}
	if s.Recorded.Begin == nil {
		if err := s.Begin(&journal.Begin{}); err != nil {
			return nil, err
		}
	}
	// Removing throttles needs only the settings part of a run, so the plan is empty.
	tempSettings := newParts(s, Options{Plan: &plans.Plan{}}).settings
	removed, err := removeThrottles(s, tempSettings, chosen)
	mustStayResumable := s.Recorded.Unfinished() // An apply cannot be resumed after an end record.
	if err == nil && !mustStayResumable {
		err = s.Record(journal.Record{Kind: journal.KindEnd})
	}
	return lists.Filter(chosen, func(t temporary.Throttle) bool { return slices.Contains(removed, t.Key()) }), err
}

// chooseThrottles calls choose for each throttle that can be removed, and returns the chosen ones. It
// warns of the throttles that must stay.
func chooseThrottles(
	s *session.Session, snap *state.Snapshot, choose func(temporary.Throttle) (bool, error),
) ([]temporary.Throttle, error) {
	var chosen []temporary.Throttle
	seen := map[temporary.Key]bool{}
	keptForApply := 0
	refillingBrokerOf := temporary.RefillThrottles(snap)
	var refilling []state.BrokerID // A broker appears once for each throttle that is kept for its refill.
	for _, t := range temporary.ListThrottles(snap, s.Recorded.Settings) {
		if t.Source == state.SourceCluster {
			// Every broker reports the cluster-wide default, but it is a single value.
			t.Resource.Name = ""
		}
		if seen[t.Key()] {
			continue // Another broker has already reported this cluster-wide default.
		}
		seen[t.Key()] = true
		broker, limitsRefill := refillingBrokerOf[t.Key()]
		switch {
		case t.Ours && s.Recorded.Unfinished():
			keptForApply++
		case limitsRefill:
			refilling = append(refilling, broker)
		case t.Source == state.SourceStatic:
			s.Warn("Kept %s, because it is in the broker's server.properties", t.Key())
		default:
			yes, err := choose(t)
			if err != nil {
				return nil, err
			}
			if yes {
				chosen = append(chosen, t)
			}
		}
	}
	if len(refilling) > 0 {
		brokers := slices.Compact(slices.Sorted(slices.Values(refilling)))
		s.Warn("Kept %s while broker %s refills its disk. Without a throttle, the broker would fetch at full speed. "+
			"Run this command again once the broker is in sync. To speed up the refill, raise the rate with kafka-configs",
			phrase.Count(len(refilling), "throttle"), phrase.List("%d", brokers))
	}
	if keptForApply > 0 {
		s.Advise("Kept "+phrase.Count(keptForApply, "throttle")+" of an unfinished apply, which restores them when it ends",
			diag.Remedy{Purpose: "To finish it", Command: s.Recorded.NextCommand(snap), Continues: true})
	}
	return chosen, nil
}

// checkUnused returns a *Refusal if a move in progress needs one of the throttles, or if the cluster does
// not show enough to rule that out.
func checkUnused(throttles []temporary.Throttle, v *session.View) error {
	removes := lists.Set(lists.Map(throttles, func(t temporary.Throttle) temporary.Key { return t.Key() }))
	var uses []string
	// noteUse adds the line "USE needs THROTTLE" to uses if a needed throttle would be removed.
	noteUse := func(use string, needed ...temporary.Key) {
		for _, key := range needed {
			clusterDefault := temporary.Key{Type: key.Type, Name: key.Name} // The same config, without a broker ID.
			if removes[key] || removes[clusterDefault] {
				uses = append(uses, fmt.Sprintf("%s needs %s", use, key))
				return
			}
		}
	}

	// First refuse if there could be moves that the view does not show.
	if v.MovesUnknown {
		uses = append(uses, "the controller does not list the moves in progress")
	}
	for _, b := range v.Brokers {
		if b.Alive && b.LogDirs == nil {
			// noteUse completes the sentence with "needs THROTTLE".
			use := fmt.Sprintf("broker %d does not report its log dirs, and a move between them", b.ID)
			noteUse(use, temporary.LogDirRateKey(b.ID))
		}
	}
	if len(uses) > 0 {
		return &Refusal{
			Code:    "throttle_in_use",
			Items:   uses,
			Summary: "Cannot check whether moves in progress need these throttles",
			Next:    "Check that the brokers answer, and that ballast has Describe on the cluster.",
		}
	}

	for tp, p := range v.Partitions {
		if p.InFlight() {
			noteUse(fmt.Sprintf("%s to %v", tp, p.Target()), moves.ThrottleKeys(tp.Topic, p.Replicas)...)
		}
	}
	for _, m := range plans.LogDirMovesInFlight(v.Snapshot) {
		noteUse(fmt.Sprintf("%s to %q", m.TopicPartition, m.To), temporary.LogDirRateKey(m.Broker))
	}
	return session.RefuseIfAny(uses, "throttle_in_use",
		"Moves in progress need these throttles. Without them, they would copy at full speed",
		"Wait for the moves.",
		diag.Remedy{Purpose: "To see them", Command: phrase.StatusCommand},
		diag.Remedy{Purpose: "To cancel them instead", Command: phrase.CancelAllCommand})
}

// checkNoRefillNeeds returns a *Refusal if a broker that refills its disk needs one of the throttles.
func checkNoRefillNeeds(throttles []temporary.Throttle, live *state.Snapshot) error {
	refillingBrokerOf := temporary.RefillThrottles(live)
	var uses []string
	for _, t := range throttles {
		if broker, limitsRefill := refillingBrokerOf[t.Key()]; limitsRefill {
			uses = append(uses, fmt.Sprintf("broker %d needs %s", broker, t.Key()))
		}
	}
	return session.RefuseIfAny(uses, "throttle_in_use",
		"A broker has begun to refill its disk. Without these throttles, it would fetch at full speed",
		"Run this command again to remove the other throttles.")
}

// removeThrottles removes the chosen throttles, except those whose value has changed in the meantime. It
// returns the keys whose removal Kafka has accepted.
func removeThrottles(
	s *session.Session, temp *settings.Settings, chosen []temporary.Throttle,
) ([]temporary.Key, error) {
	// Reuse the code that restores ballast's own temporary settings. That code needs a record for each throttle.
	records := lists.Map(chosen, func(t temporary.Throttle) temporary.Setting {
		return temporary.Setting{Key: t.Key(), Prior: t.Prior, Ours: []string{t.Value}}
	})
	slices.SortFunc(records, func(a, b temporary.Setting) int { return a.Compare(b.Key) })
	shown, err := s.ReadConfigs(settings.KeysOf(records), nil)
	if err != nil {
		return nil, err
	}
	// Go on only with the throttles that still have the value that the user saw.
	records = lists.Filter(records, func(r temporary.Setting) bool {
		const inheritedMinISR = 0 // It does not matter for a throttle.
		return temporary.Release(r, shown[r.Key].Observed, inheritedMinISR) == temporary.Restore
	})
	errs, err := temp.Alter(journal.OpRestore, records, settings.PriorValue)
	if err != nil {
		return nil, err
	}
	var removed []temporary.Setting
	for i, record := range records {
		if errs[i] == nil {
			removed = append(removed, record)
		}
	}
	temp.ReportRestored(removed)
	if left := len(chosen) - len(removed); left > 0 {
		err := fmt.Errorf("%s could not be removed", phrase.Count(left, "throttle"))
		return settings.KeysOf(removed), diag.WithRemedies(err,
			diag.Remedy{Purpose: "To see what is left", Command: phrase.FullStatusCommand})
	}
	return settings.KeysOf(removed), temp.Forget(settings.KeysOf(removed))
}
