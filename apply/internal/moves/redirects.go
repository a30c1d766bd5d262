package moves

import (
	"cmp"
	"slices"
	"strconv"

	"ballast/apply/internal/session"
	"ballast/apply/journal"
	"ballast/apply/temporary"
	"ballast/config/topicconfig"
	"ballast/planner/plans"
	"ballast/state"
)

// This file keeps ballast's copies throttled after somebody has redirected their moves. See journal.Redirect.

// KeepRedirected adds the throttles that ballast has set for such copies to wanted, and returns their partitions. Call
// it last, because it extends the wanted lists.
func KeepRedirected(s *session.Session, wanted temporary.Wanted) (copying []state.TopicPartition) {
	return keepThrottlesOf(s, s.Recorded.SortedRedirects(), wanted)
}

func keepThrottlesOf(
	s *session.Session, redirects []journal.Redirect, wanted temporary.Wanted,
) (copying []state.TopicPartition) {
	for _, r := range redirects {
		keep := func(list, rate string, brokers []state.BrokerID) (kept bool) {
			key := temporary.TopicKey(r.Topic, list)
			record := s.Recorded.Setting(key)
			if record == nil || record.Latest() == nil || record.IsOfDeletedTopic(s.View.Topic(r.Topic)) {
				return false
			}
			for _, id := range brokers {
				entry := listEntry(r.Partition, id)
				if !slices.Contains(listEntries(*record.Latest()), entry) {
					continue
				}
				kept = true
				wanted.Keep(temporary.BrokerKey(id, rate))
				want, isWanted := wanted[key]
				staysWhole := isWanted && want.Value == ""
				if !staysWhole && !slices.Contains(listEntries(want.Value), entry) {
					addEntry(wanted, list, r.TopicPartition, id)
				}
			}
			return kept
		}
		receivers := r.StillCopying(s.View.Snapshot)
		if !keep(state.FollowerList, state.FollowerRate, receivers) {
			continue
		}
		copying = append(copying, r.TopicPartition)
		// A throttle on the leader would also hold back an old replica that lags. See throttle.Copy.Sides.
		if p := s.View.Partition(r.TopicPartition); state.CountWithout(s.View.CatchingUp(p), receivers) == 0 {
			keep(state.LeaderList, state.LeaderRate, p.Replicas)
		}
	}
	return copying
}

// keepRedirected is KeepRedirected for a run. Outside of a pause, it also asks for the receivers' rates, so that a
// removed rate comes back, and the low rate of an earlier pause ends.
func (t *throttles) keepRedirected(wanted temporary.Wanted) {
	redirects := slices.DeleteFunc(t.session.Recorded.SortedRedirects(), func(r journal.Redirect) bool {
		// A run without a throttle has no rate to put in the place of the pause's rate.
		return t.rates == nil && t.wasSlowed(r.Receivers) && (t.session.Pause == nil || t.isRedirectedRepair(r))
	})
	for _, tp := range keepThrottlesOf(t.session, redirects, wanted) {
		for _, key := range ThrottleKeys(tp.Topic, nil) {
			if t.asked[key] != "" {
				t.asked[key] = wanted[key].Value // Pending moves must wait for the list that is really written.
			}
		}
		r := t.session.Recorded.Redirects[tp]
		isRepair := t.isRedirectedRepair(r)
		if t.session.Pause != nil && !isRepair {
			continue
		}
		for _, id := range r.StillCopying(t.session.View.Snapshot) {
			t.wantRedirectedRate(wanted, temporary.BrokerKey(id, state.FollowerRate), isRepair)
		}
		ofLeader := temporary.BrokerKey(t.session.View.Leader(tp), state.LeaderRate)
		_, hasCeiling := t.settings.Ceiling(ofLeader) // It must come back after a repair.
		if _, isKept := wanted[ofLeader]; isKept && (isRepair || hasCeiling) {
			t.wantRedirectedRate(wanted, ofLeader, isRepair)
		}
	}
}

// isRedirectedRepair reports whether redirected copies restore writes. Neither a pause nor a ceiling holds them back.
func (t *throttles) isRedirectedRepair(r journal.Redirect) bool {
	live := t.session.View.Snapshot
	receivers := r.StillCopying(live)
	if len(receivers) == 0 {
		return false
	}
	p := *live.Partition(r.TopicPartition)
	p.Adding = state.Union(receivers, p.Adding...)
	minISR := t.spec.MinISROn(p.Leader, r.Topic, minISRDuringMoves(t.session, t.spec, r.Topic))
	if plans.MoveStopsWrites(live, &p, minISR) { // No cancel stops these copies, so only their end brings writes back.
		return t.spec.TemporaryMinISRs[r.Topic] == nil // minISR does not show a value that this run lowers.
	}
	return plans.RestoresWrites(live, &p, p.Target(), minISR)
}

// wantRedirectedRate asks for a rate that redirected copies use, unless the run's own copies have asked for it.
func (t *throttles) wantRedirectedRate(wanted temporary.Wanted, key temporary.Key, isRepair bool) {
	want := wanted[key]
	isOfPause := t.session.Pause != nil && topicconfig.IntValue(want.Value) <= slowedRate
	if rate := t.redirectedRate(key); rate > 0 && (want.Value == "" || isOfPause) {
		want.Value = strconv.FormatInt(rate, 10)
	}
	if want.Value != "" {
		want.Urgent = want.Urgent || isRepair
		wanted[key] = want
	}
}

// redirectedRate returns the bytes per second for a broker that has only redirected copies, or 0 if that is unknown.
func (t *throttles) redirectedRate(key temporary.Key) int64 {
	rate := t.earlier[key]
	if latest := t.session.Recorded.Settings[key].Uncapped(); rate == 0 && latest != nil {
		rate = int64(topicconfig.IntValue(*latest))
	}
	if t.rates == nil {
		return rate
	}
	if t.spec.ThrottleGiven || t.isLeftByPause(key) {
		rate = t.maxRate()
	}
	return min(rate, cmp.Or(t.rates.Lowered(key), rate))
}
