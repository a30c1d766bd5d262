package moves

import (
	"fmt"
	"slices"
	"time"

	"ballast/apply/event"
	"ballast/apply/internal/session"
	"ballast/apply/internal/step"
	"ballast/apply/temporary"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/state"
)

// This file says what it means for the copies if somebody has lowered a rate. Package temporary keeps such a ceiling.

// exemptRepairs marks the rates of the copies that restore writes, so that no ceiling holds them back.
func (t *throttles) exemptRepairs(wanted temporary.Wanted) {
	for m := range t.listed {
		if !restoresWrites(t.session, t.spec, *m.Move) {
			continue
		}
		for key := range t.settingsOf(m) {
			want := wanted[key]
			want.Urgent = true
			wanted[key] = want
		}
	}
}

// ceilingNews is what a run says about a ceiling.
type ceilingNews struct {
	rate int64 // in bytes per second
	// isExceeded is true while a copy that restores writes uses the same throttle.
	isExceeded bool
}

// reportCeilings warns of the ceilings that are new, or have changed. Brokers with the same news share a warning.
func (k *Reassign) reportCeilings(wanted temporary.Wanted) {
	brokers := map[ceilingNews][]state.BrokerID{}
	var all []ceilingNews
	var limiting []temporary.Key
	for key := range k.session.Recorded.Settings {
		if rate, exists := k.settings.Ceiling(key); exists && rate < max(k.throttles.maxRate(), k.throttles.earlier[key]) {
			limiting = append(limiting, key)
		}
	}
	if len(limiting) == 0 {
		clear(k.reportedCeilings)
		return
	}
	slices.SortFunc(limiting, temporary.Key.Compare)
	for _, key := range limiting {
		rate, _ := k.settings.Ceiling(key)
		news := ceilingNews{rate: rate, isExceeded: wanted[key].Urgent}
		if last, wasReported := k.reportedCeilings[key]; wasReported && last == news {
			continue
		}
		k.reportedCeilings[key] = news
		if brokers[news] == nil {
			all = append(all, news)
		}
		id, _ := key.Broker()
		brokers[news] = state.Union(brokers[news], id)
	}
	for _, news := range all {
		effect := "ballast exceeds that limit until its copies have restored writes"
		if !news.isExceeded {
			effect = "ballast keeps that limit" + k.timeUnderCeilings() + ". To lift it, pass -throttle to the next apply"
		}
		k.session.Emit(event.Event{
			Kind:    event.Warning,
			Brokers: brokers[news],
			Message: fmt.Sprintf("Somebody lowered the throttle of %s to %s/s. %s",
				phrase.Brokers(brokers[news]), phrase.Bytes(news.rate), effect),
		})
	}
}

// timeUnderCeilings returns words such as ", so the copies need about 14 hours more". It returns "" if no known bytes
// must pass a ceiling.
func (k *Reassign) timeUnderCeilings() string {
	left, live := map[temporary.Key]int64{}, map[temporary.Key]int64{}
	add := func(key temporary.Key, t *step.Task, bytes, writeRate int64) {
		left[key] += max(bytes, 0)
		if t.Status == step.Submitted {
			live[key] += writeRate // New records count against the throttle, too.
		}
	}
	for _, m := range k.queue.where(func(m *move) bool { return !m.Finished() }) {
		p := k.session.View.Partition(m.Partition())
		if p == nil {
			continue
		}
		for _, id := range state.Without(m.receivers, p.ISR) {
			bytes := m.bytesPerCopy() - m.onDisk[id]
			add(temporary.BrokerKey(id, state.FollowerRate), m.Task, bytes, m.writeRate)
			add(temporary.BrokerKey(p.Leader, state.LeaderRate), m.Task, bytes, m.writeRate)
		}
	}
	for _, m := range lists.Filter(k.progress.dirMoves, func(m *dirMove) bool { return !m.Finished() }) {
		add(temporary.LogDirRateKey(m.replica.Broker), m.Task, m.size-m.arrived, m.writeRate)
	}
	var seconds int64
	for key, bytes := range left {
		rate, exists := k.settings.Ceiling(key)
		if !exists {
			continue
		}
		const year = 365 * 24 * 3600
		if rate <= live[key] || bytes/(rate-live[key]) > year {
			return ", although it is too low for the copies to finish"
		}
		seconds = max(seconds, bytes/(rate-live[key]))
	}
	if seconds == 0 {
		return ""
	}
	return ", so the copies need about " + phrase.Roughly(time.Duration(seconds)*time.Second) + " more"
}

// ratesOf returns the rates that limit the unfinished copies of a partition.
func ratesOf(p *state.Partition) (rates []temporary.Key) {
	for _, id := range state.Without(p.Adding, p.ISR) {
		rates = append(rates, temporary.BrokerKey(id, state.FollowerRate))
	}
	return append(rates, temporary.BrokerKey(p.Leader, state.LeaderRate))
}

// hasCeiling reports whether somebody has lowered a rate that limits a running move.
func hasCeiling(s *session.Session, m *move) bool {
	p := s.View.Partition(m.Partition())
	isLowered := func(key temporary.Key) bool { return s.Recorded.Settings[key].Lowered != nil }
	return p != nil && slices.ContainsFunc(ratesOf(p), isLowered)
}

// withCeiling returns the blocker of a stalled copy. If somebody has lowered one of the copy's rates, it names that.
func withCeiling(s *session.Session, stall *event.Blocker, rates ...temporary.Key) *event.Blocker {
	for _, key := range rates {
		if rate, exists := s.Recorded.Settings[key].Ceiling(); exists {
			stall.Why += fmt.Sprintf(", and somebody lowered the throttle of broker %s to %s/s", key.Of, phrase.Bytes(rate))
			stall.Do = "To lift that limit, pass -throttle to the next apply."
			break
		}
	}
	return stall
}
