package apply

import (
	"cmp"
	"context"

	"ballast/apply/internal/kinds"
	"ballast/apply/internal/session"
	"ballast/apply/internal/step"
	"ballast/apply/journal"
	"ballast/config"
	"ballast/planner/plans"
	"ballast/state"
)

// ElectResult describes what Elect did.
type ElectResult struct {
	// Exit is ExitStopped if a partition still lacks its preferred leader, or after an error. Otherwise it is ExitDone.
	Exit    Exit                   `json:"exit"`
	Elected []state.TopicPartition `json:"elected,omitempty"`
	// Left lists the partitions whose preferred leader was not elected, with the reasons.
	Left   []Left `json:"left,omitempty"`
	Reason string `json:"reason,omitempty"`
}

// Elect elects the preferred leader of every partition that has another leader. It skips a partition unless
// the function wanted accepts its topic and its preferred leader. The argument pace limits how many leaders
// change per interval. The elections are never unclean (KIP-460). An error means that nothing was written.
func Elect(
	ctx context.Context, e Env, wanted func(topic string, leader state.BrokerID) bool, pace config.Elections,
) (ElectResult, error) {
	s, err := startSession(ctx, e)
	if err != nil {
		return ElectResult{}, err
	}
	defer s.End()
	if err := lockAndObserve(s); err != nil {
		return ElectResult{}, err
	}
	p := &plans.Plan{Steps: electionSteps(s.View, wanted), Apply: config.Apply{Elections: pace}}
	if len(p.Steps) == 0 {
		return ElectResult{}, nil
	}
	if !s.Cluster.Supports(state.ElectLeadersAPI) {
		return ElectResult{}, &Refusal{
			Code:    "unsupported",
			Summary: "This cluster does not offer elections",
			Next:    "It chooses its leaders itself.",
		}
	}

	// A begin record would replace an unfinished apply, which must stay resumable. So if there is such an apply,
	// the elections are recorded as part of it.
	ownsJournal := !s.Recorded.Unfinished()
	if ownsJournal {
		if err := s.Begin(&journal.Begin{}); err != nil {
			return ElectResult{}, err
		}
	}
	run := newParts(s, Options{Plan: p})
	// Do not restore the throttles and min ISRs in the journal. They belong to another run's moves.
	run.settings.KeepAll = true
	elections := kinds.NewElectLeaders(run.session, run.health, run.leaderChanges)
	l := newLoop(run, []step.Kind{elections}, nil) // This plan has no answers from earlier runs.
	err = l.runRounds()
	if ownsJournal && !s.JournalLost {
		// Record the end even after an error, because elections leave nothing to resume.
		recordErr := run.session.Record(journal.Record{Kind: journal.KindEnd})
		err = cmp.Or(err, recordErr)
	}
	var res ElectResult
	for _, t := range l.tasks {
		if t.Status == step.Succeeded {
			res.Elected = append(res.Elected, t.Partition())
		} else {
			res.Left = append(res.Left, t.Left())
		}
	}
	if err != nil {
		res.Reason = err.Error()
	}
	if err != nil || len(res.Left) > 0 {
		res.Exit = ExitStopped
	}
	return res, nil
}

// electionSteps returns a step for each wanted topic with partitions that need an election.
func electionSteps(v *session.View, wanted func(topic string, leader state.BrokerID) bool) []plans.Step {
	var out []plans.Step
	for tp, p := range v.Partitions { // The iterator yields the partitions topic by topic.
		if !p.NeedsElection() || !wanted(tp.Topic, p.Replicas[0]) {
			continue
		}
		isNextTopic := len(out) == 0 || out[len(out)-1].Topic != tp.Topic
		if isNextTopic {
			out = append(out, plans.Step{
				ID:      len(out) + 1,
				Kind:    plans.ElectLeaders,
				Address: plans.TopicAddress(tp.Topic),
				Topic:   tp.Topic,
			})
		}
		s := &out[len(out)-1]
		s.Moves = append(s.Moves, plans.Move{Topic: tp.Topic, Partition: tp.Partition, Before: p.Replicas, After: p.Replicas})
	}
	return out
}
