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

// The promises.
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
)

// Violation is a broken promise.
type Violation struct {
	Promise Promise
	At      time.Time // by the cluster's clock
	What    string
}

func (v Violation) String() string {
	return fmt.Sprintf("%s broken promise %q: %s", v.At.Format("15:04:05.00"), v.Promise, v.What)
}

// Checker watches one embedded cluster. The cluster's lock guards its fields.
type Checker struct {
	Sandbox *sandbox.Sandbox

	report     func(Violation)
	reported   map[Promise]bool
	runs       []*Run                        // the runs that have begun and not ended
	moving     map[state.TopicPartition]bool // moves in flight that a run submitted
	unwritable map[state.TopicPartition]bool // before their last move, even with all replicas in sync
	temporary  temporarySettings
	copies     copyMeter
	progress   time.Time // when a copy or a step last got closer to its end

	throttledSince map[replica]time.Time // has only partitions that are not moving

	livenessChanged time.Time // when a broker last stopped or started
	runStopped      time.Time // when a run last ended partway
}

// inTransit is how long an event from before a run can take to show during it.
const inTransit = 2 * time.Second

// Start starts an embedded cluster under a checker. Report gets the first violation of each
// promise, from any goroutine, and must not call the sandbox. The caller closes the sandbox.
func Start(o sandbox.Options, report func(Violation)) (*Checker, error) {
	c := &Checker{
		report:     report,
		reported:   map[Promise]bool{},
		moving:     map[state.TopicPartition]bool{},
		unwritable: map[state.TopicPartition]bool{},
		temporary:  temporarySettings{},
	}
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

// Write implements sandbox.Observer. It judges what ballast's client writes during a run.
func (c *Checker) Write(v sandbox.View, clientID string, request kmsg.Request) func() {
	writes := writesOf(request)
	run := c.writer()
	if run == nil || !strings.HasPrefix(clientID, "ballast") {
		for _, w := range writes {
			c.Disturb(v, sandbox.Disturbance{Topic: w.Topic, Config: w.setting.key})
		}
		return func() {}
	}
	before := map[string]topicState{}
	changesDefaults := slices.ContainsFunc(writes, func(w write) bool { return w.address == state.BrokerDefaults.Block })
	if changesDefaults { // any topic can inherit them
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
			continue // that run did not wait for the answer to its last request
		}
		if r, _ := v.Replication(w.TopicPartition); w.kind == reassign && !r.InFlight {
			c.unwritable[w.TopicPartition] = !acceptsWritesWithoutFaults(r)
		}
		run.lastWrite = &writes[i]
		c.verify(v, Shown, run.checkShown(v, writes[i]))
		if _, seen := before[w.Topic]; !seen && !isThrottle(w.setting.key) {
			before[w.Topic] = readTopic(v, w.Topic)
		}
	}
	return func() {
		for name, was := range before {
			now := readTopic(v, name)
			c.verify(v, Writable, checkWrite(name, was, now, run.mayLackHold(v, name)))
			approved := run.plan.change(name)
			if changesDefaults {
				approved.AllowDataLoss = run.plan.allowsInheritedLoss(name)
			}
			c.verify(v, Consent, checkConsent(was.topic, now.topic, approved))
			if !was.equal(now) {
				c.progress = v.Now()
			}
		}
		for _, w := range writes {
			if w.kind == reassign || w.kind == moveLogDir {
				c.moving[w.TopicPartition] = true
				run.startedBlind = run.startedBlind || (c.copies.spaceTaken.After(run.approved) && v.Now().Sub(c.copies.spaceTaken) < readingAge)
			}
			if w.kind == setConfig {
				c.temporary.record(v, w, run.plan)
			}
		}
	}
}

// writer returns the run that holds the lock: the one that was approved last. Without an
// approved run it returns any, and without runs nil.
func (c *Checker) writer() *Run {
	var writer *Run
	for _, r := range c.runs {
		if writer == nil || !r.approved.Before(writer.approved) {
			writer = r
		}
	}
	return writer
}

// Tick implements sandbox.Observer. It judges the moves of runs, also after their end.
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
	return func() {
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

// Disturb implements sandbox.Observer. It notes what ballast cannot answer for.
func (c *Checker) Disturb(v sandbox.View, d sandbox.Disturbance) {
	c.progress = v.Now() // a new obstacle starts a new wait
	if d.Liveness {
		c.livenessChanged = v.Now()
	}
	if d.Space {
		c.copies.spaceTaken = v.Now()
	}
	if isThrottle(d.Config) {
		c.copies.overruled = true
	}
	for tp := range c.moving {
		if tp.Topic == d.Topic && d.Config == "" {
			c.copies.overruled = true // the copy may now be another tool's
		}
	}
	for _, r := range c.runs {
		r.disturbed[d.Topic] = true
		r.slowed = true
		r.livenessChanged = r.livenessChanged || d.Liveness
	}
}
