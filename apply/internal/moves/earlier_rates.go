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

// keepsEarlierRate reports whether a move keeps the rate that an earlier run gave it. If not, the move follows this
// run's throttle.
func (t *throttles) keepsEarlierRate(m *move) bool {
	if m.Step != nil {
		return false // The move is part of this run's plan.
	}
	if t.hasNoThrottleSetting() && !t.wasSlowed(m.receivers) {
		// This run has no rate to give to the move. But if a pause has slowed the move, the present rate is only meant
		// for the pause, and is no reason to keep the move slow.
		return true
	}
	if m.later != nil {
		// This run's plan moves the same partition again, so the speed of m matters to this run, even with -target.
		// The speed no longer matters once the copies of m are about to be discarded.
		return m.isAboutToBeCancelled()
	}
	return m.Unrelated // A move outside -target is left alone.
}

// hasNoThrottleSetting reports whether neither the plan nor the -throttle flag asks for a speed. A -throttle flag that
// turns the throttle off does ask for a speed: the full one.
func (t *throttles) hasNoThrottleSetting() bool { return t.rates == nil && !t.spec.ThrottleGiven }

// isAboutToBeCancelled reports whether the planned move m.later will cancel m as soon as it gets its turn. m.later must
// not be nil. While the planned move is blocked, or if the run no longer waits for it, m keeps copying.
func (m *move) isAboutToBeCancelled() bool {
	planned := m.later
	return planned.takeover == plans.CancelFirst && planned.Active() && planned.Blocker == nil
}

// earlierRates returns the throttles that earlier runs have left on brokers, in bytes per second.
func earlierRates(s *session.Session, spec *step.Spec) map[temporary.Key]int64 {
	rates := map[temporary.Key]int64{}
	for key, record := range s.Recorded.Settings {
		id, isOfBroker := key.Broker()
		if !isOfBroker {
			continue
		}
		value := record.Uncapped()
		// A run does not record every adjustment of a rate. So prefer the broker's value, if ballast has written it.
		if b := spec.Initial.Broker(id); b != nil && record.IsOurs(key.Override(b.Config)) {
			value = key.Override(b.Config)
		}
		if value != nil {
			rates[key] = int64(topicconfig.IntValue(*value))
		}
	}
	return rates
}

// initialOverride returns the rate that was set on a broker itself when the command started. A default does not count.
func initialOverride(spec *step.Spec, key temporary.Key) (rate int64, known bool) {
	rate, known = initialRate(spec, key)
	if !known {
		return rate, false
	}
	id, _ := key.Broker()
	return rate, key.Override(spec.Initial.Broker(id).Config) != nil
}

// wasThrottled reports whether an earlier run has put a move into the list of throttled followers, even if somebody has
// since removed the entry.
func (t *throttles) wasThrottled(m *move) bool {
	var entries []string
	if topic := t.spec.Initial.Topic(m.Topic); topic != nil {
		entries = listEntries(topic.Config[state.FollowerList].Value)
	}
	record := t.session.Recorded.Setting(temporary.TopicKey(m.Topic, state.FollowerList))
	if record != nil && record.Latest() != nil {
		entries = append(entries, listEntries(*record.Latest())...)
	}
	isListed := func(id state.BrokerID) bool { return slices.Contains(entries, listEntry(m.Move.Partition, id)) }
	return slices.Contains(entries, "*") || slices.ContainsFunc(m.receivers, isListed)
}

// rateUse says which copies use a broker's rate. If both fields are set, the rate is shared.
type rateUse struct {
	byEarlierRun bool // A copy that should keep the rate of an earlier run uses it.
	byThisRun    bool // A copy that follows this run's throttle uses it. So this run has a throttle.
}

type rateUses map[temporary.Key]rateUse

// add notes that a copy uses a rate.
func (u rateUses) add(key temporary.Key, keepsEarlierRate bool) {
	use := u[key]
	if keepsEarlierRate {
		use.byEarlierRun = true
	} else {
		use.byThisRun = true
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
	return initialOverride(t.spec, key)
}

// keepEarlierRates corrects the rates in the map wanted, so that the copies of earlier runs keep their speed. The
// caller has already filled the map with this run's rates.
//
// For example, an earlier run has left 10 MB/s on broker 2, and this run's rate is 50 MB/s. Broker 2 then gets:
//   - 50 MB/s while copies of both runs use the broker;
//   - 10 MB/s while only the earlier run's copies use the broker;
//   - 10 MB/s, the lower rate, if this run stops while copies of both runs use the broker.
func (t *throttles) keepEarlierRates(wanted temporary.Wanted, uses rateUses) {
	for key, use := range uses {
		if !use.byEarlierRun {
			continue
		}
		earlier, known := t.earlierRate(key)
		if !known {
			continue
		}
		if use.byThisRun {
			t.shareRate(wanted, key, earlier)
		} else {
			wanted[key] = t.wantCappedRate(key, earlier)
		}
	}
}

// shareRate handles a rate that copies of both runs use. This run's rate applies until the run stops.
func (t *throttles) shareRate(wanted temporary.Wanted, key temporary.Key, earlier int64) {
	t.lowered[key] = t.rates.Lowered(key) // wantCappedRate still needs this after this run's copies have ended.
	if !t.session.Stopping {
		return
	}
	if t.isLeftByPause(key) {
		return // The earlier rate was only meant for a pause, so it must not come back.
	}
	// The copies go on after the run has stopped, and nobody adjusts their rate then. So leave the lower rate.
	thisRunsRate := int64(topicconfig.IntValue(wanted[key].Value))
	wanted[key] = t.wantCappedRate(key, min(earlier, thisRunsRate))
}

// wantCappedRate returns the request for a rate, but stays below a rate that this run has lowered because of the write
// delay. For example, after a fall to 10 MB/s, an earlier rate of 50 MB/s comes back as only 10 MB/s.
func (t *throttles) wantCappedRate(key temporary.Key, rate int64) temporary.Want {
	if limit := t.lowered[key]; limit > 0 {
		rate = min(rate, limit)
	}
	return temporary.Want{Value: strconv.FormatInt(rate, 10)}
}
