package chaos

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/stretchr/testify/require"
)

const (
	// maxAdvice is how many advised commands can be needed until nothing is left to do.
	maxAdvice = 6
	// metadataLag is how long the checker waits for the brokers to show what the controller has done.
	metadataLag = time.Minute
	// recoveryTime is how long Kafka gets to bring replicas back in sync.
	recoveryTime = 10 * time.Minute
	// planFile is beside the repository.
	planFile = "../saved.plan"

	waitForLock = " -lock-timeout 2m"
)

// play edits the files, runs ballast under the round's faults, and evaluates the outcome.
func (tr *experiment) play(r round, random *rand.Rand) {
	if r.has(blackout) {
		tr.playBlackout(random)
		return
	}
	if r.has(lastCopy) {
		tr.playLastCopy(random)
		return
	}
	if r.has(unpairedFaults...) || r.has(oldList) {
		tr.settle()
	}
	tr.note("edits: %s; faults: %v", strings.Join(r.edits, "; "), r.faults)
	wasSettled := tr.isSettled
	since := time.Now()
	if wasSettled {
		since = tr.settledAt
	}
	tr.isSettled = false
	tr.writeTimes.noteRound(r, wasSettled)
	if r.has(oldList) {
		tr.leaveOldLists()
	}
	tr.loseBrokers(without(r.request.deadBrokers(), tr.request.deadBrokers()))
	earlierRequest := tr.request
	tr.declare(r.request)

	first := tr.startRun(r)
	in := &incident{experiment: tr, random: random, run: first, isAlone: wasSettled && len(r.faults) == 1}
	in.earlierRequest, in.wasSettled = earlierRequest, wasSettled
	injected := in.unfold(r)
	if r.has(failLogDir) {
		in.hurry()
	}
	run := in.run
	for run.runsFor(5 * time.Second) {
		tr.restartBrokenBrokers()
	}
	tr.finish(run)
	tr.traffic.isEager.Store(false)

	// A merge's exit code covers only that merge, and not the work that an earlier job has left. A job
	// without a new commit also passes while that work waits for a pause.
	isRetryInPause := in.paused && run != first
	coversRequest := (wasSettled && !isRetryInPause) || !tr.setup.byMerge
	tr.checkSuccess(run, coversRequest, expectation{
		since:      since,
		victims:    in.victims(),
		allElected: wasSettled && run == first && !tr.steppedIn,
	})
	if run.exitCode != 0 && wasSettled && injected == 0 && !tr.steppedIn && tr.stayedCalm() {
		tr.fail("ballast exited with %d, although there was no fault", run.exitCode)
	}
	if in.paused {
		tr.unpause()
	}
	tr.awaitRecovery()
	if r.has(savedPlan) && tr.setup.byMerge {
		run = tr.run(tr.applyArguments()) // The commit still gets its job.
	}
	if r.has(oldList) {
		tr.requireOldLists("no command was asked to remove the old lists")
	}
	if !r.leavesWork {
		tr.followAdvice(run)
	}
	if tr.isSettled && strings.HasSuffix(first.arguments, planFile) {
		tr.run(first.arguments)
		tr.requireMatch("the saved plan was applied again", expectation{since: tr.settledAt})
		tr.followAdvice(nil)
	}
	tr.requireNoHarm(time.Now().Add(-observationLag))
}

// startRun starts the first apply of a round.
func (tr *experiment) startRun(r round) *command {
	switch {
	case r.has(loneFaults...):
		return tr.start(tr.applyArguments() + " -throttle " + slowThrottle)
	case r.has(failLogDir): // The copy must last until Kafka has noticed.
		return tr.start(tr.applyArguments() + " -throttle " + slowThrottle)
	case r.has(lowRate):
		tr.noteFault(lowRate, "chose a throttle of "+lowThrottle, true)
		tr.traffic.isEager.Store(true)
		return tr.start(tr.applyArguments() + " -throttle " + lowThrottle)
	case r.has(savedPlan) && tr.run("plan -out "+planFile).exitCode == 0:
		tr.noteFault(savedPlan, "saved the plan", false)
		return tr.start(unattended("apply") + " " + planFile)
	}
	return tr.start(tr.applyArguments())
}

func (tr *experiment) noteFault(kind faultKind, description string, hitsCopies bool) {
	tr.note("fault: %s", description)
	tr.tally.addFault(kind, hitsCopies)
	tr.deck.discard(kind)
}

// stayedCalm reports whether no replica has fallen out of sync since the cluster was last settled.
func (tr *experiment) stayedCalm() bool { return len(tr.outages.hurtSince(tr.settledAt)) == 0 }

// settle finishes the work that the last round has left.
func (tr *experiment) settle() {
	if !tr.isSettled {
		tr.followAdvice(tr.run(tr.applyArguments()))
	}
}

func (tr *experiment) applyArguments() string {
	if tr.setup.byMerge {
		return unattended("apply -changed")
	}
	return unattended("apply")
}

// unattended adds the flags with which a command asks no question, and waits for the lock of a killed run.
func unattended(arguments string) string {
	if !strings.Contains(arguments, "-changed") {
		arguments += " -auto-approve"
	}
	if !strings.HasPrefix(arguments, "throttle") {
		arguments += waitForLock
	}
	return arguments
}

// loseBrokers kills brokers for good, and waits until Kafka has noticed.
func (tr *experiment) loseBrokers(brokers []int32) {
	if len(brokers) == 0 {
		return
	}
	defer tr.writeTimes.noteFault(time.Now())
	tr.outages.noteDown(brokers)
	tr.onBrokers(brokers, tr.cluster.Kill)
	tr.note("killed brokers %v for good", brokers)
	require.NoError(tr, tr.await(recoveryTime, func() error {
		seen, err := tr.observer.observe(tr.t.Context())
		if err == nil && len(without(brokers, seen.liveBrokers)) < len(brokers) {
			return fmt.Errorf("the live brokers are still %v", seen.liveBrokers)
		}
		return err
	}))
}

// unfold injects the round's faults at their time, lets them last, and heals them. It returns their number.
func (in *incident) unfold(r round) (injected int) {
	if len(r.faults) == 0 || !in.awaitMoment(r) {
		return 0
	}
	hitsCopies := slices.ContainsFunc(in.seen.partitions, func(p partition) bool { return len(p.adding) > 0 })
	began := time.Now()
	wasCalm := in.wasSettled && in.stayedCalm()
	for _, kind := range r.faults {
		if description := in.inject(kind); description != "" {
			in.noteFault(kind, description, hitsCopies)
			injected++
		}
	}
	in.beside = append(in.beside, in.start(r.probe))
	if r.has(loneFaults...) {
		in.hurry()
	}
	healsAt := time.Now().Add(r.duration)
	if wasCalm && hitsCopies {
		in.retryDuringOutage()
	}
	hasEnded := !in.run.runsFor(time.Until(healsAt))
	if hasEnded && in.run.exitCode != 0 && in.isClusterHurt() && time.Now().Before(healsAt) {
		in.finish(in.run)
		in.note("running ballast again while the fault lasts")
		in.run = in.start(in.applyArguments())
		in.run.runsFor(time.Until(healsAt))
	}
	in.heal()
	in.note("healed")
	if in.isClusterHurt() {
		in.writeTimes.noteFault(began)
	}
	for _, c := range in.beside {
		in.finish(c)
	}
	return injected
}

// awaitMoment waits until the faults should begin, and reads the cluster. It returns false if the run ends first.
func (in *incident) awaitMoment(r round) bool {
	for r.awaitsCopies && in.run.runsFor(200*time.Millisecond) {
		if moves, _ := in.observer.moves(in.t.Context()); len(moves) > 0 {
			break
		}
	}
	if !in.run.runsFor(r.delay) {
		return false
	}
	in.seen = in.observe()
	return !in.run.hasEnded()
}

// awaitRecovery waits until all replicas on live brokers are in sync.
func (tr *experiment) awaitRecovery() {
	require.NoError(tr, tr.await(recoveryTime, func() error {
		tr.restartBrokenBrokers()
		seen, err := tr.observer.observe(tr.t.Context())
		if err != nil {
			return err
		}
		return seen.outOfSync(tr.request.deadBrokers())
	}))
}

// followAdvice runs the commands that ballast advises, until drift reports nothing. The cluster must then match
// the request. The argument last is the command whose advice comes first, or nil.
func (tr *experiment) followAdvice(last *command) {
	var followed []string
	for len(followed) <= maxAdvice {
		began := time.Now()
		advice := ""
		if last != nil && last.exitCode != 0 {
			advice = adviceIn(last.output.String())
		}
		hasDeadBroker := slices.ContainsFunc(slices.Collect(maps.Values(tr.request.brokers)),
			func(b brokerRequest) bool { return b.dead })
		if advice == "elect" && hasDeadBroker {
			advice = "" // The retry is meant for brokers that return. For a dead one, elect advises an apply.
		}
		if advice == "" {
			tr.removeThrottlesByHand()
			advice = tr.adviceOfDrift()
		}
		if advice == "" {
			tr.lateThrottles = nil
			tr.requireMatch("drift reported nothing", expectation{since: began, allElected: true})
			tr.awaitRecovery()
			tr.isSettled = true
			tr.settledAt = began
			tr.steppedIn = false
			tr.outages.noteRequest(tr.request, true)
			tr.copies.endExemptions()
			return
		}
		followed = append(followed, advice)
		last = tr.run(unattended(advice))
		if strings.HasPrefix(advice, "apply") {
			coversRequest := advice == "apply"
			tr.checkSuccess(last, coversRequest, expectation{since: began})
		}
	}
	tr.fail("the advice does not converge: %q", followed)
}

// driftReport has the fields of `drift -json` that say whether work is left.
type driftReport struct {
	Drifted   bool
	Errored   bool
	Leftovers []any
	Pending   []any
	Transient []struct{ Kind string }
}

func (r driftReport) has(kind string) bool {
	return slices.Contains(r.Transient, struct{ Kind string }{kind})
}

func (r driftReport) leavesWork() bool {
	return r.Drifted || r.Errored || len(r.Leftovers)+len(r.Pending) > 0 || r.has("applying") || r.has("in_flight")
}

// adviceOfDrift returns the arguments of the command that drift calls for, or "" if no work is left.
func (tr *experiment) adviceOfDrift() string {
	var report driftReport
	_, document, _ := strings.Cut("\n"+tr.run("drift -json").output.String(), "\n{") // Errors can precede it.
	if err := json.NewDecoder(strings.NewReader("{" + document)).Decode(&report); err != nil {
		tr.fail("drift -json printed no document: %v", err)
	}
	if !report.leavesWork() {
		if report.has("leader") {
			return "elect"
		}
		return ""
	}
	advice := adviceIn(tr.run("drift").output.String())
	// A killed run can still hold the lock. Drift then advises an election only for the time after that run's work.
	isForLater := advice == "elect" && report.has("applying")
	if advice != "" && !isForLater {
		return advice
	}
	return "apply" // Drift names no command for ordinary differences.
}

// expectation says what the checker can ask of a cluster, given the faults that it has had.
type expectation struct {
	// since is the time from which a hurt broker is excused: see mismatches and leaderMismatches.
	since time.Time
	// victims are excused too, because a broker without replicas never counts as hurt.
	victims []int32
	// allElected is true if each partition must have its preferred leader.
	allElected bool
}

func (tr *experiment) excusedBrokers(e expectation) []int32 {
	return slices.Concat(e.victims, tr.outages.hurtSince(e.since))
}

// checkSuccess checks what exit code 0 of an apply promises. Even a run that covers only a part of the request must
// leave no throttle, unless it says that moves continue.
func (tr *experiment) checkSuccess(run *command, coversRequest bool, e expectation) {
	if run.exitCode != 0 {
		return
	}
	claim := fmt.Sprintf("command %d exited with 0", run.number)
	if coversRequest {
		tr.requireMatch(claim, e)
	} else if !movesContinue.MatchString(run.output.String()) {
		tr.requireNone(claim, func(seen *observation) []string { return leftoverThrottles(seen, tr.excusedBrokers(e)) })
	}
}

// requireMatch fails the test unless the cluster matches the request. The claim says what ballast has reported.
func (tr *experiment) requireMatch(claim string, e expectation) {
	// The controller's list does not lag, so a move that ends a moment later must not pass.
	if moves, _ := tr.observer.moves(tr.t.Context()); len(moves) > 0 && !tr.steppedIn {
		tr.fail("%s, but %d partitions are still moving", claim, len(moves))
	}
	tr.requireNone(claim, func(seen *observation) []string {
		excused := tr.excusedBrokers(e)
		found := mismatches(seen, tr.request, excused)
		return append(found, leaderMismatches(seen, tr.request, excused, e.allElected)...)
	})
}

// requireNone fails the test if the cluster still has problems after metadataLag.
func (tr *experiment) requireNone(claim string, findProblems func(*observation) []string) {
	err := tr.await(metadataLag, func() error {
		seen, err := tr.observer.observeConfigs(tr.t.Context())
		if err != nil {
			return err
		}
		seen.throttles = without(seen.throttles, tr.lateThrottles)
		if found := findProblems(seen); len(found) > 0 {
			return errors.New(firstLines(found))
		}
		return nil
	})
	if err != nil {
		tr.fail("%s, but:\n%v", claim, err)
	}
}

// requireNoHarm fails the test if a copy had no throttle, or if nothing explains a write that was refused or slow
// before the given time.
func (tr *experiment) requireNoHarm(until time.Time) {
	unthrottled, checks := tr.copies.takeFindings()
	tr.tally.throttleChecks += checks
	if len(unthrottled) > 0 {
		tr.report("copies ran without a throttle:\n%s", firstLines(unthrottled))
	}
	unexplained, excused := tr.outages.checkRefusals(until)
	tr.tally.excusedRefusals += excused
	if len(unexplained) > 0 {
		tr.report("no fault explains these refused writes:\n%s", firstLines(unexplained))
	}
	unexplained, excused = tr.writeTimes.check(until)
	tr.tally.excusedSlowWrites += excused
	if len(unexplained) > 0 {
		tr.report("nothing explains why these writes took over %s:\n%s", slowAfter, firstLines(unexplained))
	}
}

// finish waits until a command has ended, and evaluates how it behaved.
func (tr *experiment) finish(c *command) {
	<-c.ended
	tr.note("command %d exited with %d", c.number, c.exitCode)
	output := c.output.String()
	if c.timedOut {
		tr.fail("`ballast %s` did not end within %s", c.arguments, commandTimeout)
	}
	if line := lineWith(crash, output); line != "" {
		tr.fail("`ballast %s` crashed: %s", c.arguments, line)
	}
	if line := lineWith(blame, tr.withoutOldLists(output)); line != "" && !tr.steppedIn {
		tr.report("`ballast %s` blames somebody who did nothing: %s", c.arguments, line)
	}
	if c.longestOwnSilence > maxSilence {
		tr.report("`ballast %s` was silent for %s", c.arguments, c.longestSilence.Round(time.Second))
	} else if c.longestSilence > maxSilence {
		tr.note("the machine stalled, so command %d was silent for %s", c.number, c.longestSilence.Round(time.Second))
		tr.tally.silencesInStalls++
	}
}

// await repeats a check until it passes. After the timeout, it returns the last error.
func (tr *experiment) await(timeout time.Duration, check func() error) error {
	deadline := time.Now().Add(timeout)
	ticker := time.NewTicker(500 * time.Millisecond)
	defer ticker.Stop()
	for {
		if err := check(); err == nil || time.Now().After(deadline) {
			return err
		}
		<-ticker.C
	}
}

func firstLines(lines []string) string {
	const shown = 10
	if len(lines) > shown {
		lines = append(lines[:shown:shown], fmt.Sprintf("and %d more", len(lines)-shown))
	}
	return strings.Join(lines, "\n")
}
