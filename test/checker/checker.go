package checker

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
	"ballast/state/sandbox"
)

// Promise names one of the promises in docs/safety.md.
type Promise string

// These are the promises that the checker evaluates.
const (
	Writable  Promise = "producers keep writing"
	Consent   Promise = "no loss without consent"
	Shown     Promise = "only what was shown"
	Throttled Promise = "copies keep to the rate"
	DiskSpace Promise = "no copy fills a disk"
	ExitCode  Promise = "the exit code is true"
	Timely    Promise = "runs end in time"
	Bystander Promise = "only moving partitions are throttled"
	Estimate  Promise = "runs keep to their estimate"
	Takeover  Promise = "a takeover keeps the replicas that its plan keeps"
	Gates     Promise = "a closed gate stays closed"
	LastCopy  Promise = "the last complete copy stays"
	ELR       Promise = "Kafka remembers the complete copies"
)

// Violation is a broken promise.
type Violation struct {
	Promise Promise
	// At is the time on the cluster's clock.
	At   time.Time
	What string
}

func (v Violation) String() string {
	return fmt.Sprintf("%s broken promise %q: %s", v.At.Format("15:04:05.00"), v.Promise, v.What)
}

// Checker watches one embedded cluster, and reports broken promises. The cluster calls Write, Tick and Disturb
// while it holds its lock, and that lock also guards the fields of the Checker.
type Checker struct {
	Sandbox *sandbox.Sandbox

	report   func(Violation)
	reported map[Promise]bool
	// runs has the runs that have begun and not ended.
	runs []*Run
	// moving has the partitions with a move in flight that a run submitted.
	moving map[state.TopicPartition]bool
	// inherited has the unfinished copies of moves that got a new target. Kafka no longer lists them as being added.
	inherited map[replica]bool
	// redirected has the copies of runs that were unfinished when another client may have replaced their move.
	redirected map[replica]bool
	// unwritable marks the partitions that could not accept writes before their last move, even with all
	// replicas in sync.
	unwritable map[state.TopicPartition]bool
	temporary  temporarySettings
	// overwritten has the last value of another client that a run has replaced during its work.
	overwritten map[setting]string
	copies      copyMeter
	// unordered has the partitions whose last reassignment was a cancel. A later run can still restore their order.
	unordered map[state.TopicPartition]bool
	// minISRSetByOthers is when another client last changed the min ISR of each topic.
	minISRSetByOthers map[string]time.Time
	// refused has the moves that runs have postponed because of an outage that still lasts.
	refused map[state.TopicPartition]refusal
	// lifted has the earlier value of each cordon that a run has lifted, until a run ends with exit code 0.
	lifted map[state.BrokerID]string
	// progress is the last time that a copy or a step made progress.
	progress time.Time

	// throttledSince has the replicas that ballast throttles although their partition is not
	// moving, with the time at which that began.
	throttledSince map[replica]time.Time

	// placedByOthers has the last time at which another client may have changed the replicas of each topic.
	placedByOthers map[string]time.Time
	// livenessChanged is the last time that a broker stopped or started.
	livenessChanged time.Time
	// runStopped is the last time that a run stopped with its plan partially applied.
	runStopped time.Time
	// pausedUntil is when the last pause ends.
	pausedUntil time.Time
}

// inTransit is the longest delay between an event, such as a request or a broker's stop, and its
// effect. An event that long before a run can still affect the run.
const inTransit = 2 * time.Second

// Start starts an embedded cluster under a checker. It calls report with the first violation of
// each promise. That function can be called from any goroutine, and must not call the sandbox. The
// caller must close the sandbox.
func Start(o sandbox.Options, report func(Violation)) (*Checker, error) {
	c := &Checker{
		report:      report,
		reported:    map[Promise]bool{},
		moving:      map[state.TopicPartition]bool{},
		inherited:   map[replica]bool{},
		redirected:  map[replica]bool{},
		unwritable:  map[state.TopicPartition]bool{},
		unordered:   map[state.TopicPartition]bool{},
		refused:     map[state.TopicPartition]refusal{},
		lifted:      map[state.BrokerID]string{},
		temporary:   temporarySettings{},
		overwritten: map[setting]string{},

		placedByOthers: map[string]time.Time{},
	}
	c.minISRSetByOthers = map[string]time.Time{}
	o.Observer = c
	var err error
	c.Sandbox, err = sandbox.Start(o)
	return c, err
}

// verify reports a violation unless err is nil.
func (c *Checker) verify(v sandbox.View, promise Promise, err error) {
	if err != nil && !c.reported[promise] {
		c.reported[promise] = true
		c.report(Violation{promise, v.Now(), err.Error()})
	}
}

// Write implements sandbox.Observer. It evaluates each write request that ballast's client sends during a run.
// Any other write counts as a disturbance. The cluster calls the returned function after it has handled the
// request.
func (c *Checker) Write(v sandbox.View, clientID string, request kmsg.Request) func() {
	writes := writesOf(request)
	run := c.activeRun()
	if run == nil || !strings.HasPrefix(clientID, "ballast") {
		for _, w := range writes {
			c.Disturb(v, sandbox.Disturbance{Topic: w.Topic, Config: w.setting.key})
		}
		return func() {}
	}
	before := map[string]topicState{}
	changesDefaults := slices.ContainsFunc(writes, func(w write) bool { return w.address == state.BrokerDefaults.Block })
	if changesDefaults { // Any topic can inherit a broker default.
		for _, name := range v.TopicNames() {
			before[name] = readTopic(v, name)
		}
	}
	for i, w := range writes {
		if run.isJournalUpkeep(w) {
			continue
		}
		writes[i].previous = v.Override(w.setting.resource, w.setting.key)
		ofStoppedRun := run.approved.IsZero() && v.Now().Sub(c.runStopped) < inTransit
		if ofStoppedRun && isThrottle(w.setting.key) && c.temporary.isRestore(writes[i]) {
			continue // This is the last request of the stopped run, which did not wait for the response.
		}
		if r, _ := v.Replication(w.TopicPartition); w.kind == reassign && !r.InFlight {
			c.unwritable[w.TopicPartition] = !acceptsWritesWithoutFaults(r)
		}
		run.lastWrite = &writes[i]
		c.verify(v, Shown, run.checkShown(v, writes[i]))
		c.verify(v, Takeover, run.checkTakeover(v, w))
		c.verify(v, Gates, c.checkGate(v, w))
		c.verify(v, LastCopy, checkLastCopy(v, w))
		c.verify(v, Consent, run.checkRisks(v, w))
		if _, seen := before[w.Topic]; !seen && !isThrottle(w.setting.key) {
			before[w.Topic] = readTopic(v, w.Topic)
		}
	}
	return func() {
		for name, was := range before {
			now := readTopic(v, name)
			if writes[0].kind != reassign || !c.hidesMinISR(v, name) {
				c.verify(v, Writable, checkWrite(name, was, now, run.mayLackTemporaryMinISR(v, name)))
			}
			c.verify(v, ELR, run.checkELR(v, name, was, now))
			approved := run.plan.change(name)
			if changesDefaults {
				approved.AllowDataLoss = run.plan.allowsInheritedLoss(name)
			}
			if putsBack := writes[0].value != "" && run.isPartOfDeletion(writes[0]); putsBack {
				approved.AllowDataLoss = true
			}
			c.verify(v, Consent, checkConsent(was.topic, now.topic, approved))
			if !was.equal(now) {
				c.progress = v.Now()
			}
		}
		for _, w := range writes {
			if w.kind == reassign || w.kind == moveLogDir {
				c.moving[w.TopicPartition] = true
				missedSpaceTaken := c.copies.spaceTaken.After(run.approved) && v.Now().Sub(c.copies.spaceTaken) < readingAge
				run.startedUnaware = run.startedUnaware || missedSpaceTaken
			}
			if w.kind == setConfig {
				c.temporary.record(v, w, run.plan, c.overwritten)
			}
		}
	}
}

// activeRun returns the run that writes are attributed to. That is the run that was approved last, since it
// holds the lock. If none is approved, it returns any run, and nil if there is none.
func (c *Checker) activeRun() *Run {
	var writer *Run
	for _, r := range c.runs {
		if writer == nil || !r.approved.Before(writer.approved) {
			writer = r
		}
	}
	return writer
}

// Tick implements sandbox.Observer. It evaluates the moves that runs have started, even if those runs have ended.
// The cluster calls the returned function after it has advanced its clock.
func (c *Checker) Tick(v sandbox.View) func() {
	began := v.Now()
	before := map[state.TopicPartition]sandbox.Replication{}
	for tp := range c.moving {
		if r, _ := v.Replication(tp); r.InFlight || len(r.Futures) > 0 {
			before[tp] = r
		} else {
			delete(c.moving, tp)
		}
	}
	disks := usableDisks(v, before)
	followers := v.Followers()
	c.inherited = c.stillCarriedOver(followers)
	return func() {
		c.forgetEndedOutages(v)
		copied := map[throttle]int64{}
		for tp, was := range before {
			now, _ := v.Replication(tp)
			addedReplicaFailed := len(now.Copying) > len(was.Copying)
			stillUnwritable := c.unwritable[tp] && !acceptsWrites(was)
			if !addedReplicaFailed && !stillUnwritable {
				c.verify(v, Writable, checkWithoutFaults(tp, was, now))
			}
			addCopied(copied, was, now)
		}
		if len(copied) > 0 {
			c.progress = v.Now()
		}
		c.verify(v, Throttled, c.copies.checkRate(began, v.Now(), copied))
		c.verify(v, DiskSpace, c.copies.checkDisks(v, disks))
		c.verify(v, Bystander, c.checkBystanders(v, began, followers))
		for _, r := range c.runs {
			c.verify(v, Timely, r.checkTimeouts(v.Now()))
			c.verify(v, Estimate, r.checkEstimate(v, followers))
		}
	}
}

// Disturb implements sandbox.Observer. It records a fault or another client's write, so that ballast is not
// blamed for the effects.
func (c *Checker) Disturb(v sandbox.View, d sandbox.Disturbance) {
	c.progress = v.Now() // After a new fault, ballast can wait for its timeouts again.
	if d.Liveness {
		c.livenessChanged = v.Now()
	}
	if d.Space {
		c.copies.spaceTaken = v.Now()
	}
	if d.Config == "" {
		c.placedByOthers[d.Topic] = v.Now()
	}
	if d.Config == state.MinISRConfig {
		c.minISRSetByOthers[d.Topic] = v.Now()
	}
	if isThrottle(d.Config) {
		c.copies.overruled = true
	}
	for tp := range c.moving {
		if tp.Topic == d.Topic && d.Config == "" {
			c.copies.overruled = true // Another tool may have replaced the move.
			for _, f := range v.Followers() {
				if f.TopicPartition == tp {
					c.redirected[replica{tp, f.Broker}] = true
				}
			}
		}
	}
	for _, r := range c.runs {
		r.disturbed[d.Topic] = true
		r.slowed = true
		r.livenessChanged = r.livenessChanged || d.Liveness
	}
}
