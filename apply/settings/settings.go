package settings

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/apply/event"
	"ballast/apply/health"
	"ballast/apply/journal"
	"ballast/apply/session"
	"ballast/apply/step"
	"ballast/apply/temporary"
	"ballast/config/topicconfig"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/plans"
	"ballast/state"
)

// Settings brings the cluster's temporary settings in line with what the tasks need. Package
// temporary decides what to do with each. This type reads, writes and reports.
type Settings struct {
	session *session.Session
	job     *step.Job
	health  *health.Health

	inUse     map[temporary.Key]*setting
	restoring map[temporary.Key]time.Time      // when to send the prior value again
	blockers  map[temporary.Key]*event.Blocker // gates that keep a min ISR from being restored
	inherited map[string]int                   // by topic: the min ISR that this run saw before its hold
	ours      temporary.History                // all values that this run has written
	suffix    string                           // the last digits of the rates that this run steers
	skipped   map[state.BrokerID]bool          // brokers that were reported to keep their throttle

	Written  time.Time // when a value was last set
	verified time.Time // when confirmed values were last read again
	released time.Time // when unused values were last restored
	Restored []event.ThrottleChange
	KeepAll  bool // restore nothing: the journal's settings belong to another run's moves
}

// setting is the state of a wanted value.
type setting struct {
	temporary.Want
	attempt  temporary.Attempt
	shownBy  []state.BrokerID // brokers that have confirmed the value
	since    time.Time        // when it was last confirmed or changed
	resendAt time.Time        // when to write it again if it does not show; zero before the first write
	accepted time.Time        // when Kafka accepted it, see noteAccepted; zero once a broker has shown it
	resent   bool             // accepted is the time of a second write
	missing  time.Time        // when brokers last agreed that it is not set
	announce bool             // it was written, and no event has said so yet
	blocker  *event.Blocker   // why it cannot be written now
	lost     bool             // somebody has changed or removed it, and ours does not show again yet
	warned   bool             // the run has warned of such a change
	yielded  bool             // somebody else has changed it, and it stays theirs
}

const (
	verifyEvery    = 5 * time.Second  // how often to look for changes by others
	droppedAfter   = 30 * time.Second // an accepted value that no broker has shown by then is not waited for
	releaseEvery   = time.Second
	restoreTimeout = 30 * time.Second // at the end of a run
)

// ResendAfter returns how long a write has to show, given Kafka's answer. After mass changes,
// an accepted value was seen to take well over ten seconds.
func ResendAfter(answer error) time.Duration {
	if answer == nil {
		return time.Minute
	}
	return 3 * time.Second
}

// New returns the settings of a session. Health has the gates for changes of a min ISR.
func New(s *session.Session, job *step.Job, h *health.Health) *Settings {
	random := rand.New(rand.NewPCG(uint64(s.Began.UnixNano()), 0)) // a simulated clock repeats a run exactly
	return &Settings{
		suffix:    temporary.NewSuffix(random.Uint64()),
		session:   s,
		job:       job,
		health:    h,
		inUse:     map[temporary.Key]*setting{},
		restoring: map[temporary.Key]time.Time{},
		blockers:  map[temporary.Key]*event.Blocker{},
		inherited: map[string]int{},
		skipped:   map[state.BrokerID]bool{},
	}
}

// InPlace reports whether the live ones of some brokers have confirmed a value.
func (s *Settings) InPlace(key temporary.Key, value string, brokers ...state.BrokerID) bool {
	v := s.inUse[key]
	return v != nil && v.Value == value && len(state.Without(s.session.View.Live(brokers), v.shownBy)) == 0
}

// Gate returns why a wanted value is not in place on some brokers, once that takes longer
// than usual. Otherwise it returns nil.
func (s *Settings) Gate(name string, key temporary.Key, brokers ...state.BrokerID) *event.Blocker {
	v := s.inUse[key]
	if v == nil {
		return nil
	}
	late := state.Without(s.session.View.Live(brokers), v.shownBy)
	overdue := s.session.View.At.Sub(v.since) > s.session.Poll.Every(session.MetadataGracePeriod, 2)
	if v.blocker != nil || len(late) == 0 || !overdue {
		return v.blocker
	}
	if !v.accepted.IsZero() && v.missing.Sub(v.accepted) > s.session.Poll.Every(droppedAfter, 8) {
		return event.ClusterBlocker(name, event.NoBroker, plans.HostedAdvice+".",
			"the cluster accepted %s, and has dropped it. No copy starts without it", key).LastingIf(true)
	}
	return event.ClusterBlocker(name, late[0], "Check the logs of the brokers.", "%s does not show yet. No copy starts without it", key)
}

// Prior returns what a config's own value would be without ballast's temporary one.
func (s *Settings) Prior(key temporary.Key, own *string) *string {
	if record := s.recordOf(key); record != nil && record.IsOurs(own) {
		return record.Prior
	}
	return own
}

// Confirm reads back the values that were written. It writes nothing.
func (s *Settings) Confirm() error {
	for _, v := range s.inUse {
		if v.Awaited {
			v.shownBy = nil
		}
	}
	_, err := s.compare(false)
	return err
}

// Reconcile writes the wanted values that are not in place, and restores all others.
func (s *Settings) Reconcile(wanted temporary.Wanted) error {
	now := s.session.View.At
	s.track(wanted)
	verify := now.Sub(s.verified) >= s.session.Poll.Every(verifyEvery, 8)
	if verify {
		s.verified = now
	}
	decisions, err := s.compare(verify)
	if err != nil {
		return err
	}
	if err := s.set(decisions); err != nil {
		return err
	}
	if now.Sub(s.released) < releaseEvery {
		return nil
	}
	s.released = now
	return s.release(s.Unused(wanted))
}

// Secure is for the end of a run that leaves copies in flight. It takes those that have not
// started out of the lists, and puts back the throttles that somebody has removed.
func (s *Settings) Secure(wanted temporary.Wanted) error {
	const tries, pause = 4, 200 * time.Millisecond
	s.track(wanted)
	for range tries {
		decisions, err := s.compare(true)
		if err != nil || len(decisions)+len(s.LostThrottles()) == 0 {
			return err
		}
		if err := cmp.Or(s.set(decisions), s.session.Sleep(pause)); err != nil {
			return err
		}
	}
	return nil
}

// LostThrottles returns the throttles in use that somebody has changed or removed.
func (s *Settings) LostThrottles() []temporary.Key {
	keys := slices.SortedFunc(maps.Keys(s.inUse), temporary.Key.Compare)
	return lists.Filter(keys, func(key temporary.Key) bool { return s.inUse[key].lost && !key.IsMinISR() })
}

// track updates the settings in use.
func (s *Settings) track(wanted temporary.Wanted) {
	maps.DeleteFunc(s.inUse, func(key temporary.Key, v *setting) bool { return wanted[key].Value == "" && !v.yielded })
	for key, w := range wanted {
		if w.Value == "" {
			continue
		}
		v := s.inUse[key]
		if v == nil {
			v = &setting{}
			s.inUse[key] = v
		}
		if v.Value == "" || s.InPlace(key, v.Value, v.Brokers...) {
			v.since = s.session.View.At
		}
		if v.Value != w.Value {
			v.shownBy = nil
		}
		if id, ofBroker := key.Broker(); ofBroker {
			w.Brokers = []state.BrokerID{id}
		}
		v.Want = w
		v.attempt.Suffix = ""
		if w.Steered {
			v.attempt.Suffix = s.suffix
		}
		delete(s.restoring, key)
	}
}

// decision is what to do with a value that is not in place.
type decision struct {
	key    temporary.Key
	action temporary.Action
	next   temporary.Setting
	shown  session.Reading
}

// compare reads the values that are not confirmed. With verify, it also reads the others,
// each from one broker that has confirmed it.
func (s *Settings) compare(verify bool) ([]decision, error) {
	ask := map[temporary.Key][]state.BrokerID{}
	for key, v := range s.inUse {
		live := s.session.View.Live(v.Brokers)
		switch unconfirmed := state.Without(live, v.shownBy); {
		case s.isRecreated(key):
			v.lost = false // no copy of ours runs in the new topic
		case v.yielded, len(live) == 0:
		case len(unconfirmed) > 0:
			ask[key] = live
		case verify:
			ask[key] = live[:1]
		}
	}
	keys := slices.SortedFunc(maps.Keys(ask), temporary.Key.Compare)
	shown, err := s.session.ReadConfigs(keys, ask)
	if err != nil {
		return nil, err
	}
	var decisions []decision
	var confirmed []temporary.Setting
	for _, key := range keys {
		v := s.inUse[key]
		v.attempt.InTransit = s.session.Clock.Now().Before(v.resendAt)
		action, next := temporary.Set(key, s.ours.Complete(s.recordOf(key), shown[key].Own), v.Value,
			shown[key].Observed, v.attempt)
		if shown[key].Known && shown[key].Own == nil {
			v.missing = s.session.Clock.Now()
		} else if shown[key].Known {
			v.accepted = time.Time{}
		}
		switch {
		case action == temporary.InPlace:
			v.attempt.Confirmed = true
			v.lost = false
			v.blocker = nil
			v.shownBy = state.Union(v.shownBy, shown[key].Brokers...)
			if v.announce {
				v.announce = false
				confirmed = append(confirmed, s.session.Recorded.Settings[key])
			}
		case action != temporary.Wait:
			v.shownBy = nil
			v.lost = v.lost || action != temporary.Write
			decisions = append(decisions, decision{key: key, action: action, next: next, shown: shown[key]})
		}
	}
	s.reportThrottles(confirmed)
	return decisions, nil
}

// set writes values. The journal keeps what was there before.
func (s *Settings) set(decisions []decision) error {
	var values []temporary.Setting
	var yielded error
	for _, d := range s.withoutRecreated(decisions) {
		switch {
		case d.key.IsMinISR():
			if !s.mayLowerMinISR(d) {
				continue
			}
		case d.action == temporary.Yield:
			yielded = fmt.Errorf("somebody has changed %s twice", d.key)
			continue
		case d.action != temporary.Write:
			s.noteCorrection(d)
		}
		if t := s.topicOf(d.key); t != nil {
			d.next.TopicID = t.ID
		}
		values = append(values, d.next)
	}
	values = session.ConfirmedByOthers(s.session, values, topicOfMinISR)
	covered := slices.DeleteFunc(slices.Clone(values), s.needsRecord)
	others := lists.Filter(values, s.needsRecord)
	if err := s.write(covered); err != nil {
		return err
	}
	return cmp.Or(s.write(others), yielded)
}

// write writes the latest value of each record, and notes when to check it.
func (s *Settings) write(values []temporary.Setting) error {
	errs, err := s.Alter(journal.OpSet, values, temporary.Setting.Latest)
	if err != nil {
		return err
	}
	for i, value := range values {
		v := s.inUse[value.Key]
		s.ours.Add(value)
		v.announce = !value.IsMinISR()
		s.Written = s.session.Clock.Now()
		v.resendAt = s.Written.Add(ResendAfter(errs[i]))
		if errs[i] == nil && !v.lost {
			v.noteAccepted(value.Key, s.Written, s.session.Poll.Every(droppedAfter, 8))
		}
		if v.lost { // copies run without it, and it can be removed again before it shows
			v.resendAt = s.Written.Add(releaseEvery)
		}
		if session.OutcomeOf(errs[i]) != session.Rejected || errors.Is(errs[i], kerr.UnknownTopicOrPartition) {
			continue
		}
		if !value.IsMinISR() {
			return fmt.Errorf("cannot set %s, and no copy starts without its throttle: %w", value.Key, errs[i])
		}
		v.giveUp("Kafka refuses to lower %s, so a copy would stop its producers: %v", value.Key, errs[i])
	}
	return nil
}

// noteAccepted starts the time after which a value counts as dropped. A throttle gets a second
// write first, since another tool can have removed it before it showed.
func (v *setting) noteAccepted(key temporary.Key, now time.Time, patience time.Duration) {
	switch {
	case v.accepted.IsZero():
		v.accepted, v.resent = now, false
		if !key.IsMinISR() {
			v.resendAt = now.Add(patience / 2)
		}
	case !v.resent:
		v.accepted, v.resent = now, true
	}
}

// noteCorrection prepares to write a throttle again that somebody has changed or removed.
func (s *Settings) noteCorrection(d decision) {
	v := s.inUse[d.key]
	v.attempt.Confirmed = false
	switch {
	case d.action == temporary.Correct:
		v.attempt.Corrected = true
		s.session.Warn("Somebody has changed %s. ballast restores it once", d.key)
	case !v.warned:
		s.session.Warn("Somebody has removed ballast's throttle from %s. ballast puts it back every time", d.key)
	}
	v.warned = true
}

// mayLowerMinISR reports whether a min ISR can be lowered now. If so, it says how to undo that,
// in case the journal gets lost.
func (s *Settings) mayLowerMinISR(d decision) bool {
	v := s.inUse[d.key]
	if d.action == temporary.Yield {
		v.giveUp("somebody has changed %s during the copies", d.key)
		return false
	}
	v.blocker = s.health.MinISRHoldGate(d.key.Of, d.shown.Number(), topicconfig.IntValue(v.Value))
	if v.blocker != nil {
		return false
	}
	if d.shown.Own == nil {
		s.inherited[d.key.Of] = d.shown.Number()
	}
	if v.resendAt.IsZero() {
		s.session.Emit(event.Event{
			Kind:    event.MinISRHeld,
			Address: plans.TopicAddress(d.key.Of),
			Topic:   d.key.Of,
			Message: fmt.Sprintf(
				"Holding %s at %s during its copies. If the journal gets lost, undo this after they end: %s",
				d.key, v.Value, d.next.UndoCommand()),
		})
	}
	return true
}

// giveUp ends the attempts to hold a min ISR. The moves that need it do not start.
func (v *setting) giveUp(why string, args ...any) {
	v.yielded = true
	v.blocker = event.ClusterBlocker("min_isr_hold", event.NoBroker, "Check the topic's min.insync.replicas, and plan again.", why, args...).
		LastingIf(true)
}

// Alter writes one value of each record, and returns what became of each. The records are
// sorted by key. Every write of a temporary setting goes through here.
func (s *Settings) Alter(op journal.Op, records []temporary.Setting, value func(temporary.Setting) *string) ([]error, error) {
	if len(records) == 0 {
		return nil, nil
	}
	var alters []state.AlterConfigs
	alterOf := make([]int, len(records))
	for i, record := range records {
		if err := record.Validate(); err != nil {
			return nil, fmt.Errorf("cannot change %s: %w", record.Key, err)
		}
		if i == 0 || records[i-1].Resource() != record.Resource() {
			alters = append(alters, state.AlterConfigs{Resource: record.Resource()})
		}
		alterOf[i] = len(alters) - 1
		alter := &alters[alterOf[i]]
		alter.Changes = append(alter.Changes, state.ConfigChange{Name: record.Name, Value: value(record)})
	}
	send := func(ctx context.Context) ([]error, error) {
		errs, err := s.session.Cluster.AlterConfigs(ctx, alters)
		if len(errs) != len(alters) {
			return nil, err
		}
		return lists.Map(alterOf, func(i int) error { return errs[i] }), err
	}
	if op == journal.OpSet && !slices.ContainsFunc(records, s.needsRecord) {
		for _, record := range records {
			s.session.Recorded.Settings[record.Key] = record // only this run knows the latest value
		}
		return s.session.WriteUnrecorded(len(records), send)
	}
	return s.session.Write(journal.Write{Op: op, Settings: records}, len(records), send)
}

// needsRecord reports whether the journal must get a setting before its latest value is written.
func (s *Settings) needsRecord(next temporary.Setting) bool {
	recorded := s.session.Recorded.Setting(next.Key)
	return recorded == nil || !recorded.Covers(next)
}

// reportThrottles reports throttles that brokers have confirmed, with the highest rate that
// is set on any broker.
func (s *Settings) reportThrottles(confirmed []temporary.Setting) {
	if len(confirmed) == 0 {
		return
	}
	var highest int64
	for key, v := range s.inUse {
		if key.Type == state.BrokerResource {
			highest = max(highest, int64(topicconfig.IntValue(v.Value)))
		}
	}
	// Brokers confirm in different rounds, so each message names its own.
	names := map[state.ResourceType][]string{}
	for _, resource := range slices.Compact(lists.Map(confirmed, temporary.Setting.Resource)) {
		names[resource.Type] = append(names[resource.Type], resource.Name)
	}
	where := "for " + phrase.List("%s", names[state.TopicResource])
	if brokers := names[state.BrokerResource]; len(brokers) > 0 {
		where = "on " + phrase.Brokers(brokers)
	}
	s.session.Emit(event.Event{
		Kind:      event.ThrottleSet,
		Throttles: changesOf(confirmed, temporary.Setting.Latest),
		Message:   fmt.Sprintf("Throttle set to %s/s per broker, %s", phrase.Bytes(highest), where),
	})
}

func changesOf(records []temporary.Setting, after func(temporary.Setting) *string) []event.ThrottleChange {
	return lists.Map(records, func(r temporary.Setting) event.ThrottleChange {
		return event.ThrottleChange{Resource: r.Resource(), Name: r.Name, Before: r.Prior, After: after(r)}
	})
}
