package moves

import (
	"slices"
	"strconv"

	"ballast/apply/internal/session"
	"ballast/apply/internal/step"
	"ballast/apply/temporary"
	"ballast/config/topicconfig"
	"ballast/planner/plans"
	"ballast/state"
)

// This file keeps a run from changing the speed of copies that it only watches. Kafka has one rate per broker. So while
// the run's own copies use a broker, the watched copies on that broker share the run's rate.

// keepsRate reports whether a move of an earlier run keeps its current throttle. That is the case if the move is
// outside the run's -target or is about to be cancelled, or if this run has no throttle and no -throttle flag.
func (t *throttles) keepsRate(m *move) bool {
	switch {
	case m.Step != nil: // It is in this run's plan.
		return false
	case t.rates == nil && !t.job.ThrottleGiven && !t.wasSlowed(m):
		return true
	case m.later != nil:
		return m.later.replacement == plans.CancelFirst && m.later.Active() && m.later.Blocker == nil
	}
	return m.Unrelated
}

// earlierRates returns the throttles that earlier runs have left on brokers, in bytes per second.
func earlierRates(s *session.Session, job *step.Job) map[temporary.Key]int64 {
	rates := map[temporary.Key]int64{}
	for key, record := range s.Recorded.Settings {
		id, isRate := key.Broker()
		value := record.Latest()
		if b := job.Initial.Broker(id); isRate && b != nil && record.IsOurs(key.OwnValue(b.Config)) {
			value = key.OwnValue(b.Config) // The journal lacks later adjustments of the rate.
		}
		if isRate && value != nil {
			rates[key] = int64(topicconfig.IntValue(*value))
		}
	}
	return rates
}

// ownRate is like initialRate, but ignores a value that the broker inherits.
func ownRate(job *step.Job, key temporary.Key) (rate int64, known bool) {
	id, _ := key.Broker()
	rate, known = initialRate(job, key)
	return rate, known && key.OwnValue(job.Initial.Broker(id).Config) != nil
}

// wasThrottled reports whether an earlier run has put a move into the list of throttled followers, even if somebody has
// since removed the entry.
func (t *throttles) wasThrottled(m *move) bool {
	var entries []string
	if topic := t.job.Initial.Topic(m.Topic); topic != nil {
		entries = listEntries(topic.Config[state.FollowerList].Value)
	}
	record := t.session.Recorded.Setting(temporary.TopicKey(m.Topic, state.FollowerList))
	if record != nil && record.Latest() != nil {
		entries = append(entries, listEntries(*record.Latest())...)
	}
	isListed := func(id state.BrokerID) bool { return slices.Contains(entries, listEntry(m.Move.Partition, id)) }
	return slices.Contains(entries, "*") || slices.ContainsFunc(m.receivers, isListed)
}

// rateUse says which copies use a broker's rate: copies that keep an earlier rate (kept), and the run's own (own).
type rateUse struct{ kept, own bool }

type rateUses map[temporary.Key]rateUse

func (u rateUses) add(key temporary.Key, keepsRate bool) {
	u[key] = rateUse{kept: u[key].kept || keepsRate, own: u[key].own || !keepsRate}
}

// addOwn notes that one of the run's own copies uses a rate.
func (u rateUses) addOwn(key temporary.Key) { u[key] = rateUse{kept: u[key].kept, own: true} }

// keepEarlierRates resets each wanted rate that only the copies of earlier runs still use. The rate gets its earlier
// value, or a lower one if this run had to cut the rate because of the write delay.
func (t *throttles) keepEarlierRates(wanted temporary.Wanted, uses rateUses) {
	for key, use := range uses {
		earlier, known := t.earlier[key]
		if !known { // A run does not record a rate that already has the value it needs.
			earlier, known = ownRate(t.job, key)
		}
		if !use.kept || !known {
			continue
		}
		if use.own {
			t.afterCut[key] = t.rates.AfterCut(key)
			if !t.session.Stopping || isLeftByPause(t.session, t.job, key) {
				continue // The earlier copies share the run's rate.
			}
			// The run is ending, so the lower of the two rates stays in place.
			earlier = min(earlier, int64(topicconfig.IntValue(wanted[key].Value)))
		}
		if cut := t.afterCut[key]; cut > 0 {
			earlier = min(earlier, cut)
		}
		wanted[key] = temporary.Want{Value: strconv.FormatInt(earlier, 10)}
	}
}
