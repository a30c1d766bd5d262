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
	// Exit is ExitStopped if a partition still lacks its preferred leader, and ExitDone otherwise.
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
	r := newParts(s, Options{Plan: p})
	r.settings.KeepAll = true // Throttles and min ISRs in the journal belong to another run's moves.
	l := newLoop(r, []step.Kind{kinds.NewElectLeaders(r.session, r.health, r.leaderChanges)}, nil)
	err = l.runRounds()
	if ownsJournal && !s.JournalLost {
		err = cmp.Or(err, r.session.Record(journal.Record{Kind: journal.KindEnd})) // Elections leave nothing to resume.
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
	for tp, p := range v.Partitions {
		if !p.NeedsElection() || !wanted(tp.Topic, p.Replicas[0]) {
			continue
		}
		isNextTopic := len(out) == 0 || out[len(out)-1].Topic != tp.Topic // The partitions come topic by topic.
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
