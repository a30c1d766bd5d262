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

// This file is about copies that an earlier run has started, and that this run only watches. They should keep their
// speed. However, Kafka has one rate per broker. So while this run's own copies use a broker, the watched copies on
// that broker share this run's rate.

// keepsRate reports whether a move keeps the throttle that an earlier run gave it, instead of following this run's.
func (t *throttles) keepsRate(m *move) bool {
	if isInPlan := m.Step != nil; isInPlan {
		return false
	}
	// A run without a throttle leaves the earlier rate in place. There are two exceptions: -throttle has turned
	// the throttle off, or the earlier rate is that of a pause.
	hasNoThrottleSetting := t.rates == nil && !t.job.ThrottleGiven
	if hasNoThrottleSetting && !t.wasSlowed(m) {
		return true
	}
	if later := m.later; later != nil { // This run's plan moves the same partition again.
		// m follows this run's throttle, unless the later move is about to cancel m.
		isAboutToBeCancelled := later.takeover == plans.CancelFirst && later.Active() && later.Blocker == nil
		return isAboutToBeCancelled
	}
	return m.Unrelated // A move outside -target is left alone.
}

// earlierRates returns the throttles that earlier runs have left on brokers, in bytes per second.
func earlierRates(s *session.Session, job *step.Job) map[temporary.Key]int64 {
	rates := map[temporary.Key]int64{}
	for key, record := range s.Recorded.Settings {
		id, isOfBroker := key.Broker()
		if !isOfBroker {
			continue
		}
		value := record.Latest()
		// A run does not record every adjustment of a rate. So prefer the broker's value, if ballast has written it.
		if b := job.Initial.Broker(id); b != nil && record.IsOurs(key.OwnValue(b.Config)) {
			value = key.OwnValue(b.Config)
		}
		if value != nil {
			rates[key] = int64(topicconfig.IntValue(*value))
		}
	}
	return rates
}

// initialOverride returns the rate that was set on a broker itself when the command started. A default does not count.
func initialOverride(job *step.Job, key temporary.Key) (rate int64, known bool) {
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

// rateUse says which copies use a broker's rate.
type rateUse struct {
	kept bool // A copy that should keep the rate of an earlier run uses it.
	own  bool // A copy that follows this run's throttle uses it.
}

type rateUses map[temporary.Key]rateUse

func (u rateUses) add(key temporary.Key, keepsRate bool) {
	use := u[key]
	if keepsRate {
		use.kept = true
	} else {
		use.own = true
	}
	u[key] = use
}

// addOwn notes that one of the run's own copies uses a rate.
func (u rateUses) addOwn(key temporary.Key) { u.add(key, false) }

// earlierRate returns the rate that the copies of earlier runs had when the command started.
func (t *throttles) earlierRate(key temporary.Key) (rate int64, known bool) {
	if recorded, ok := t.earlier[key]; ok {
		return recorded, true
	}
	// A run records no rate that the broker already has. So without a record, use the broker's own value.
	return initialOverride(t.job, key)
}

// keepEarlierRates puts the rates of earlier runs back into wanted, for the copies that should keep their speed.
// It leaves a rate as wanted while this run's own copies use that rate too.
func (t *throttles) keepEarlierRates(wanted temporary.Wanted, uses rateUses) {
	for key, use := range uses {
		if !use.kept {
			continue
		}
		earlier, known := t.earlierRate(key)
		if !known {
			continue
		}
		if use.own {
			t.rememberCut(key)
		}
		switch {
		case !use.own: // Only the copies of earlier runs use the rate.
			wanted[key] = t.wantAtMostCut(key, earlier)
		case !t.session.Stopping: // The copies of both runs share this run's rate.
		case isLeftByPause(t.session, t.job, key): // The earlier rate is that of a pause, so this run's rate stays.
		default: // The run is stopping, and nobody will adjust the shared rate any more. So leave the lower one.
			own := int64(topicconfig.IntValue(wanted[key].Value))
			wanted[key] = t.wantAtMostCut(key, min(earlier, own))
		}
	}
}

// rememberCut notes a rate if this run has cut it because of a high write delay. The cut then still limits
// the rate after this run's own copies have ended.
func (t *throttles) rememberCut(key temporary.Key) { t.afterCut[key] = t.rates.AfterCut(key) }

// wantAtMostCut asks for a rate, but for no more than rememberCut has noted. For example, after a cut to 10 MB/s,
// an earlier rate of 50 MB/s comes back as only 10 MB/s.
func (t *throttles) wantAtMostCut(key temporary.Key, rate int64) temporary.Want {
	if limit := t.afterCut[key]; limit > 0 {
		rate = min(rate, limit)
	}
	return temporary.Want{Value: strconv.FormatInt(rate, 10)}
}
