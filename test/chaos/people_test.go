package chaos

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
)

// This file has what people do during a run, with Kafka's tools or with ballast, and evaluates how the run reacts.

const (
	// reactionTime is how long a run can take to react to a change by hand, even on a busy machine.
	reactionTime = 90 * time.Second
	// slowThrottle makes the copy of single last about twice as long as reactionTime.
	slowThrottle = "100kB/s"
	fastThrottle = "3MB/s"
	// lowThrottle is so low that a throttled fetch waits for most of Kafka's quota window.
	lowThrottle = "50kB/s"

	// These values are set by hand. ballast never chooses one of them.
	loweredRate = 54_321
	raisedRate  = "54321000"
	addedEntry  = "999:1"
)

func (t throttle) isByHand() bool {
	return t.value == strconv.Itoa(loweredRate) || t.value == raisedRate || t.hasOnlyEntriesByHand()
}

// alter changes a config by hand, and reports whether Kafka has accepted that.
func (tr *experiment) alter(s setting, operation kadm.IncrementalOp, value string) bool {
	tr.steppedIn = true // A request that times out can still take effect.
	if operation == kadm.DeleteConfig && s.key == followerRate {
		tr.copies.exempt(replica{broker: s.broker})
	}
	err := tr.observer.alter(tr.t.Context(), s, operation, value)
	if err != nil {
		tr.note("%s was not changed: %v", s, err)
	}
	return err == nil
}

// removeThrottlesByHand removes the throttles that the test has set, because ballast must leave them.
func (tr *experiment) removeThrottlesByHand() {
	if !tr.steppedIn && !tr.hasOldLists {
		return
	}
	tr.hasOldLists = false
	defer tr.writeTimes.noteOldList(false)
	tr.requireNone("the test has removed its throttles", func(seen *observation) (left []string) {
		for _, throttle := range seen.throttles {
			if throttle.isByHand() {
				tr.alter(throttle.setting, kadm.DeleteConfig, "")
				left = append(left, throttle.String())
			}
		}
		return left
	})
}

// isUndisturbed reports whether the fault is all that ballast has had to cope with.
func (in *incident) isUndisturbed() bool { return in.isAlone && in.stayedCalm() }

// drawCopy returns a running copy of a partition that has records.
func (in *incident) drawCopy() (_ replica, found bool) {
	return in.drawCopyWhere(func(replica) bool { return true })
}

func (in *incident) drawCopyWhere(test func(replica) bool) (_ replica, found bool) {
	for _, p := range shuffled(in.random, in.seen.partitions) {
		for _, receiver := range without(p.adding, p.isr) {
			if r := (replica{p.partitionID, receiver}); hasTraffic(p.partitionID) && test(r) {
				return r, true
			}
		}
	}
	return replica{}, false
}

// awaitRate reports whether the throttle of a copy passes a test within the timeout, and before the copy ends.
func (in *incident) awaitRate(r replica, timeout time.Duration, test func(rate int64) bool) (passed bool) {
	_ = in.await(timeout, func() error {
		rates, err := in.observer.copyRates(in.t.Context(), r.broker, r.partitionID)
		if rate, isCopying := rates[r.partitionID]; isCopying {
			if passed = test(rate); !passed {
				return errors.New("the copy has another rate")
			}
		}
		return err
	})
	return passed
}

// lowerRate slows a copy down. Neither the run nor the next one may speed it up again.
func (in *incident) lowerRate() string {
	const (
		// Kafka has no conditional writes, so an update that the run has already decided on can overwrite an attempt.
		attempts  = 6
		watchTime = 15 * time.Second
	)
	isLowered := func(rate int64) bool { return rate == loweredRate }
	isFaster := func(rate int64) bool { return rate > loweredRate }
	r, found := in.drawCopy()
	if !found || !in.awaitRate(r, watchTime, isFaster) {
		return ""
	}
	rate := setting{broker: r.broker, key: followerRate}
	defer in.alter(rate, kadm.DeleteConfig, "")
	staysSlow := false
	for i := 0; i < attempts && !staysSlow; i++ {
		in.note("setting %s to %d", rate, loweredRate)
		if !in.alter(rate, kadm.SetConfig, strconv.Itoa(loweredRate)) {
			return ""
		}
		in.awaitRate(r, watchTime, isLowered)
		staysSlow = !in.awaitRate(r, watchTime, isFaster)
	}
	if in.run.hasEnded() && in.run.exitCode != 0 && in.isUndisturbed() {
		in.report("the run has stopped, instead of keeping the lower rate of %s", r)
	}
	if !staysSlow && in.isUndisturbed() {
		in.report("the run has sped up %s again, %d times", r, attempts)
	}

	in.signalBallast(syscall.SIGINT)
	in.finish(in.run)
	isStillSlow := in.awaitRate(r, 0, isLowered)
	in.run = in.start(in.applyArguments())
	if !isStillSlow {
		return "" // The copy has ended too soon, or the run's last update was already on its way.
	}
	if in.awaitRate(r, reactionTime/2, isFaster) && in.isUndisturbed() {
		in.report("command %d has sped up %s, which was slowed by hand", in.run.number, r)
	}
	return fmt.Sprintf("lowered %s", rate)
}

// loosenThrottle raises or removes the throttle of a receiver. The run must correct that. Meanwhile, the leader's
// throttle keeps the copy from ending.
func (in *incident) loosenThrottle(kind faultKind) string {
	r, found := in.drawCopy()
	if !found {
		return ""
	}
	changed := setting{broker: r.broker, key: followerRate}
	operation, value := kadm.SetConfig, raisedRate
	if kind == removeThrottle {
		changed = pick(in.random, []setting{changed, {topic: r.topic, key: followerList}})
		operation, value = kadm.DeleteConfig, ""
		in.copies.exempt(r)
	}
	if !in.alter(changed, operation, value) {
		return ""
	}
	raised, _ := strconv.ParseInt(raisedRate, 10, 64)
	isLoose := func(rate int64) bool { return rate >= raised }
	in.awaitRate(r, observationLag, isLoose)
	isCorrected := in.awaitRate(r, reactionTime, func(rate int64) bool { return !isLoose(rate) })
	if !isCorrected && in.awaitRate(r, 0, isLoose) && in.isUndisturbed() {
		in.report("the run has not corrected %s within %s", changed, reactionTime)
	}
	return fmt.Sprintf("set %s to %q", changed, value)
}

// hurry interrupts a run that has the slowThrottle, and continues its work with the fastThrottle.
func (in *incident) hurry() {
	if !in.run.hasEnded() && in.run.process.Signal(syscall.SIGINT) == nil {
		in.finish(in.run)
		in.run = in.start(in.applyArguments() + " -throttle " + fastThrottle)
	}
}

// extendList adds an entry to a list of throttled replicas. After the run, no other entry may be left.
func (in *incident) extendList() string {
	r, found := in.drawCopy()
	list := setting{topic: r.topic, key: followerList}
	if !found || !in.hasQuorum() || !in.alter(list, kadm.AppendConfig, addedEntry) {
		return ""
	}
	return fmt.Sprintf("added %s to %s", addedEntry, list)
}

// restoreMinISR puts back the min ISR that ballast has lowered for the copy of single, which then refuses writes.
// The run must cancel that move, keep the value, and exit with 3. A scheduled job must not start the move again.
func (in *incident) restoreMinISR() string {
	p := in.seen.partition(single)
	if len(p.adding) == 0 {
		return ""
	}
	minISR := in.request.topics[single.topic].minISR
	sent := time.Now()
	isAccepted := in.alter(setting{topic: single.topic, key: minISRConfig}, kadm.SetConfig, strconv.Itoa(minISR))
	in.outages.excuse(single, span{sent, time.Now().Add(reactionTime)})
	if !isAccepted {
		return ""
	}
	in.note("the min ISR of %s is %d again", single.topic, minISR)
	in.run.runsFor(reactionTime + 2*observationLag)
	in.hurry()
	<-in.run.ended
	switch {
	case !in.isUndisturbed():
		in.outages.excuse(single, span{sent, time.Now()})
	case in.run.exitCode != 3:
		in.report("the run exited with %d, although its copy made %s refuse writes", in.run.exitCode, single)
	default:
		if in.setup.byMerge {
			in.experiment.run(in.applyArguments())
		}
		in.requireNone("the min ISR was put back by hand", func(seen *observation) []string {
			replicas := seen.partition(single).replicas
			if slices.Equal(replicas, p.removing) && seen.minISR[single.topic] == minISR {
				return nil
			}
			return []string{fmt.Sprintf("%s is on %v, with min ISR %d", single, replicas, seen.minISR[single.topic])}
		})
	}
	return "put back the min ISR of " + single.topic
}

// stopWith starts pause or cancel. Unless another fault can hold it up, the command must succeed and end the run.
// stopWith reports whether it has waited for that.
func (in *incident) stopWith(arguments string) bool {
	c := in.start(arguments)
	in.beside = append(in.beside, c)
	if !in.isUndisturbed() {
		return false
	}
	<-c.ended
	stillRuns := in.run.runsFor(reactionTime)
	switch {
	case !in.isUndisturbed():
		return false
	case c.exitCode != 0:
		in.fail("`ballast %s` exited with %d", arguments, c.exitCode)
	case stillRuns:
		in.fail("`ballast %s` has not stopped the run", arguments)
	}
	return true
}

// pause pauses the run. An apply during the pause must add no replica to a partition.
func (in *incident) pause() string {
	in.paused = true
	if in.stopWith("pause") {
		before := in.observe()
		in.experiment.run(in.applyArguments())
		for _, p := range in.observe().partitions {
			was := before.partition(p.partitionID)
			added := without(p.replicas, slices.Concat(was.replicas, was.adding))
			if was.replicas != nil && len(added) > 0 && hasTraffic(p.partitionID) && in.isUndisturbed() {
				in.report("%s got replicas on %v during a pause", p.partitionID, added)
			}
		}
	}
	return "paused"
}

// unpause ends a pause. The journal can need a while to recover from other faults.
func (tr *experiment) unpause() {
	require.NoError(tr, tr.await(recoveryTime, func() error {
		if c := tr.run("unpause"); c.exitCode != 0 {
			return fmt.Errorf("`ballast unpause` exited with %d", c.exitCode)
		}
		return nil
	}))
}

// cancel cancels the run. No move and no throttle may be left.
func (in *incident) cancel() string {
	in.steppedIn = true
	if in.stopWith("cancel -auto-approve") {
		if moves, _ := in.observer.moves(in.t.Context()); len(moves) > 0 {
			in.report("cancel exited with 0, but %d partitions are still moving", len(moves))
		}
		in.requireNone("cancel exited with 0", func(seen *observation) []string { return leftoverThrottles(seen, nil) })
	}
	return "cancelled"
}

// runTwice starts a second apply, which does not wait for the lock. It must be refused while the first one copies.
func (in *incident) runTwice() string {
	second := in.start(strings.TrimSuffix(in.applyArguments(), waitForLock))
	in.beside = append(in.beside, second)
	if in.isUndisturbed() {
		second.runsFor(reactionTime)
		isRefused := second.hasEnded() && second.exitCode == 1
		moves, _ := in.observer.moves(in.t.Context())
		if !isRefused && len(moves) > 0 && in.run.runsFor(observationLag) && in.isUndisturbed() {
			in.report("command %d was not refused, although command %d is at work", second.number, in.run.number)
		}
	}
	return "started a second run"
}
