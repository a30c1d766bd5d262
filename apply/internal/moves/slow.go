package moves

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"ballast/apply/internal/session"
	"ballast/apply/internal/settings"
	"ballast/apply/internal/step"
	"ballast/apply/temporary"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// This file slows the copies in progress during a pause. A throttle cannot stop a copy safely, because a low leader
// rate also keeps restarted followers out of the ISR. So a pause throttles only the new replicas, as followers.

// slowedRate is the throttle during a pause, in bytes per second per broker. A lower one gains nothing,
// because Kafka lets one fetch pass in each quota window.
const slowedRate = 100_000

// Slowdown lists the copies that are in progress during a pause.
type Slowdown struct {
	// Slowed has ballast's moves that run at the lowest rate, also those between log dirs.
	Slowed []state.TopicPartition `json:"slowed,omitempty"`
	// Repairs lists the moves that keep their rate, because their partitions refuse writes.
	Repairs []state.TopicPartition `json:"repairs,omitempty"`
	// Shared lists the moves that keep their rate, because a receiver also copies a repair, or has a throttled replica
	// that is not in the journal. Kafka has one rate per broker, so that repair or replica would be slowed too.
	Shared []state.TopicPartition `json:"shared,omitempty"`
	// Others lists the moves that are not in the journal. A pause leaves them alone.
	Others []state.TopicPartition `json:"others,omitempty"`
}

// Slow slows ballast's copies for the session's pause, and waits until the brokers show that. It also
// removes the throttles of moves that have ended. The session's view must be that of job.Initial.
func Slow(s *session.Session, job *step.Job, temp *settings.Settings) (Slowdown, error) {
	if s.View.MovesUnknown && len(s.Recorded.Moves) > 0 {
		return Slowdown{}, errors.New("the controller does not list the moves in progress")
	}
	// Keep the lowered min ISRs and the rates between log dirs, because moves that continue can still need them.
	// ReleaseAll, below, restores every setting that is not in wanted.
	wanted := temporary.Wanted{}
	for key := range s.Recorded.Settings {
		if key.IsMinISR() || key.Name == state.LogDirRate {
			wanted.Keep(key)
		}
	}
	slower := &slower{session: s, job: job, settings: temp}
	slowdown := slower.slowCopies(wanted, nil)
	for tp, p := range s.View.Partitions {
		if p.InFlight() && !s.Recorded.OwnsMove(tp, p.Target()) {
			slowdown.Others = append(slowdown.Others, tp)
		}
	}
	for _, m := range plans.LogDirMovesInFlight(s.View.Snapshot) {
		if s.Recorded.HasLogDirMove(m.Request()) {
			slower.lower(wanted, temporary.LogDirRateKey(m.Broker))
			slowdown.Slowed = append(slowdown.Slowed, m.TopicPartition)
		} else {
			slowdown.Others = append(slowdown.Others, m.TopicPartition)
		}
	}
	if err := temp.Establish(wanted); err != nil {
		return Slowdown{}, err
	}
	return slowdown, temp.ReleaseAll(wanted)
}

// slower computes the throttles of a pause.
type slower struct {
	session  *session.Session
	job      *step.Job
	settings *settings.Settings
	// foreign caches the result of foreignFollowers.
	foreign map[state.BrokerID]bool
}

// slowCopies adds the throttles of ballast's copies between brokers to wanted. It skips the partitions in
// alreadyWanted. A copy that cannot be slowed keeps the throttles that it had at the start of the command.
func (w *slower) slowCopies(wanted temporary.Wanted, alreadyWanted map[state.TopicPartition]bool) (result Slowdown) {
	// First sort out the repairs. Their receivers decide which of the other copies can be slowed.
	var candidates []state.TopicPartition
	var repairReceivers []state.BrokerID
	for _, m := range w.session.Recorded.SortedMoves() {
		tp := m.Key()
		if alreadyWanted[tp] {
			continue
		}
		switch {
		case mayStillStart(w.session.View.Partition(tp), m):
			w.keep(wanted, tp)
		case len(ownReceivers(w.session, tp)) == 0:
			continue // It has nothing left to copy.
		case pauseSlows(w.session, w.job, tp):
			candidates = append(candidates, tp)
		default: // The copy is a repair, which a pause does not slow.
			w.keep(wanted, tp)
			repairReceivers = state.Union(repairReceivers, ownReceivers(w.session, tp)...)
			result.Repairs = append(result.Repairs, tp)
		}
	}
	mustKeepRate := func(id state.BrokerID) bool {
		return slices.Contains(repairReceivers, id) || w.foreignFollowers()[id]
	}
	for _, tp := range candidates {
		receivers := ownReceivers(w.session, tp)
		if slices.ContainsFunc(receivers, mustKeepRate) {
			w.keep(wanted, tp)
			result.Shared = append(result.Shared, tp)
			continue
		}
		for _, id := range receivers {
			addEntry(wanted, state.FollowerList, tp, id)
			w.lower(wanted, temporary.BrokerKey(id, state.FollowerRate))
		}
		result.Slowed = append(result.Slowed, tp)
	}
	return result
}

// mayStillStart reports whether a move of the journal is neither in progress nor done. Its request may not have
// arrived yet, or the metadata may be stale. p can be nil.
func mayStillStart(p *state.Partition, m plans.Move) bool {
	return p == nil || (!p.InFlight() && !state.SameSet(p.Replicas, m.After))
}

// lower asks for slowedRate on a broker, unless wanted already has a rate there, such as that of a repair. If the
// broker had an even lower rate at the start of the command, it asks for that one.
func (w *slower) lower(wanted temporary.Wanted, key temporary.Key) {
	if hasWantedRate := wanted[key].Value != ""; hasWantedRate {
		return
	}
	rate := int64(slowedRate)
	if inEffect, known := initialRate(w.job, key); known {
		rate = min(rate, inEffect)
	}
	wanted[key] = temporary.Want{Value: strconv.FormatInt(rate, 10)}
}

// initialRate returns a broker's throttle at the start of the command, in bytes per second.
func initialRate(job *step.Job, key temporary.Key) (rate int64, known bool) {
	id, _ := key.Broker()
	b := job.Initial.Broker(id)
	if b == nil {
		return 0, false
	}
	rate, err := strconv.ParseInt(b.Config[key.Name].Value, 10, 64)
	return rate, err == nil
}

// isLeftByPause reports whether a broker still had the throttle of a pause when the run started. The run must not
// mistake that throttle for a rate that an earlier run has chosen.
func isLeftByPause(s *session.Session, job *step.Job, key temporary.Key) bool {
	rate, _ := initialRate(job, key)
	return s.Recorded.WasPaused() && rate == slowedRate
}

// keep asks for the throttles that ballast had set for a partition at the start of the command.
func (w *slower) keep(wanted temporary.Wanted, tp state.TopicPartition) {
	m := w.session.Recorded.Moves[tp]
	replicas := state.Union(slices.Clone(m.Before), m.After...)
	replicas = state.Union(replicas, w.session.Recorded.Retargets[tp].Copies...)
	wanted.Keep(ThrottleKeys(tp.Topic, replicas)...)
	// All partitions of a topic share its two lists of throttled replicas. Slowing another partition rewrites a list
	// with only the entries in wanted. So copy this partition's entries, such as "0:4", into wanted.
	topic := w.job.Initial.Topic(tp.Topic)
	for _, list := range []string{state.FollowerList, state.LeaderList} {
		if topic == nil || w.session.Recorded.Setting(temporary.TopicKey(tp.Topic, list)) == nil {
			continue
		}
		entries := listEntries(topic.Config[list].Value)
		for _, id := range replicas {
			if slices.Contains(entries, listEntry(tp.Partition, id)) {
				addEntry(wanted, list, tp, id)
			}
		}
	}
}

// foreignFollowers returns the brokers with a replica that somebody else has listed as a throttled follower.
// A broker has one rate for all lists, so slowedRate would keep such a replica from catching up.
func (w *slower) foreignFollowers() map[state.BrokerID]bool {
	if w.foreign != nil {
		return w.foreign
	}
	w.foreign = map[state.BrokerID]bool{}
	for _, t := range w.job.Initial.Topics {
		key := temporary.TopicKey(t.Name, state.FollowerList)
		liveList := key.OwnValue(t.Config)
		listWithoutBallast := w.settings.Prior(key, liveList)
		if listWithoutBallast == nil {
			continue
		}
		isListed := lists.Set(listEntries(*listWithoutBallast))
		for _, p := range t.Partitions {
			for _, id := range p.Replicas {
				if w.foreign[id] {
					continue
				}
				if isListed["*"] || isListed[listEntry(p.ID, id)] {
					w.foreign[id] = true
				}
			}
		}
	}
	return w.foreign
}

// addEntry adds a replica to the wanted value of one of its topic's lists of throttled replicas.
func addEntry(wanted temporary.Wanted, list string, tp state.TopicPartition, id state.BrokerID) {
	key := temporary.TopicKey(tp.Topic, list)
	want := wanted[key]
	if want.Value != "" {
		want.Value += ","
	}
	want.Value += listEntry(tp.Partition, id)
	want.Brokers = state.Union(want.Brokers, id)
	wanted[key] = want
}

func listEntry(partition int32, id state.BrokerID) string { return fmt.Sprintf("%d:%d", partition, id) }

func listEntries(list string) []string { return lists.Map(strings.Split(list, ","), strings.TrimSpace) }

// slowForPause adds the throttles of a pause to those that the run needs for its repairs.
func (t *throttles) slowForPause(wanted temporary.Wanted) {
	if t.session.View.MovesUnknown {
		for key := range t.session.Recorded.Settings {
			wanted[key] = temporary.Want{} // An empty Want keeps the setting as it is, until the moves are known.
		}
		return
	}
	alreadyWanted := map[state.TopicPartition]bool{}
	for m := range t.listed {
		alreadyWanted[m.Partition()] = true
	}
	t.slower.slowCopies(wanted, alreadyWanted)
	// slowCopies may have added entries to the throttled replica lists of a repair. The repair waits until the
	// brokers show exactly the values in t.asked, so t.asked needs these entries too.
	for key := range t.asked {
		t.asked[key] = wanted[key].Value
	}
}

// wasSlowed reports whether a pause had slowed a move before this run began.
func (t *throttles) wasSlowed(m *move) bool {
	return slices.ContainsFunc(m.receivers, func(id state.BrokerID) bool {
		return isLeftByPause(t.session, t.job, temporary.BrokerKey(id, state.FollowerRate))
	})
}
