package chaos

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
)

// A round of lastCopy moves a new topic's only replica to the two other racks. One copy ends, and a throttle holds back
// the other, so the move stays open. The old broker then restarts, and a throttle holds it back, too. Now a cancel, or
// a new target without the finished copy, would make a ZooKeeper controller delete the only complete log.

const (
	lastCopyPrefix = "last-copy-"
	// A throttled replica gets one fetch of 1 MB in 11 seconds. So these records keep it behind for two minutes.
	backlogRecords     = 24
	backlogRecordBytes = 500_000
	// temptationTime is how long a run gets to replace the move while only the finished copy is in sync.
	temptationTime = 30 * time.Second
	// keepThrottles makes a run leave the throttles to the test.
	keepThrottles = " -throttle none"
)

// lastCopyRound is the state of one such round.
type lastCopyRound struct {
	*incident
	id partitionID
	// The move leaves oldRack. Its copy in fastRack ends, and that in slowRack does not.
	oldRack, fastRack, slowRack string
}

func (tr *experiment) playLastCopy(random *rand.Rand) {
	tr.settle()
	tr.writeTimes.noteRound(round{}, true)
	l := &lastCopyRound{incident: &incident{experiment: tr, random: random}}
	l.createTopic()
	began := time.Now()
	l.setThrottles(kadm.SetConfig)
	if l.startMove() && l.restartOldBroker() {
		l.cancelOrReplace()
	}
	l.setThrottles(kadm.DeleteConfig)
	tr.note("healed")
	if l.run != nil {
		tr.finish(l.run)
		tr.checkSuccess(l.run, !tr.setup.byMerge, expectation{since: began, victims: l.victims()})
	}
	tr.awaitRecovery()
	tr.settle()
	tr.requireNoHarm(time.Now().Add(-observationLag))
}

// createTopic chooses the racks, and fills a new topic. It avoids the rack of single, whose broker cannot stop.
func (l *lastCopyRound) createTopic() {
	l.oldRack = pick(l.random, without(allRacks, []string{rackOf(l.observe().partition(single).replicas[0])}))
	others := shuffled(l.random, without(allRacks, []string{l.oldRack}))
	l.fastRack, l.slowRack = others[0], others[1]
	l.id = partitionID{topic: fmt.Sprint(lastCopyPrefix, len(l.request.topics))}
	l.declare(l.requestOf(1, l.oldRack))
	l.isSettled = false
	l.settle()
	l.writeBacklog()
	for _, id := range allBrokers {
		l.copies.exempt(replica{l.id, id})
	}
}

// requestOf returns the present request, with other replicas for the round's topic.
func (l *lastCopyRound) requestOf(factor int, racks ...string) request {
	r := l.request.clone()
	r.topics[l.id.topic] = topicRequest{partitions: 1, factor: factor, minISR: 1, racks: racks}
	return r
}

// writeBacklog waits until the traffic has found the leader, and then writes large records.
func (l *lastCopyRound) writeBacklog() {
	before := l.traffic.countAcknowledged(l.id)
	require.NoError(l, l.await(recoveryTime, func() error {
		if l.traffic.countAcknowledged(l.id) == before {
			return fmt.Errorf("%s accepts no writes", l.id)
		}
		return nil
	}))
	leader := l.observe().partition(l.id).leader
	for range backlogRecords {
		l.traffic.write(l.t.Context(), leader, backlogRecordBytes, func(id partitionID) bool { return id == l.id })
	}
}

// setThrottles sets or deletes the throttles of what slowRack fetches, and of what fastRack sends once it leads.
func (l *lastCopyRound) setThrottles(operation kadm.IncrementalOp) {
	l.steppedIn = true
	alter := func(s setting, value string) {
		require.NoError(l, l.await(metadataLag, func() error { return l.observer.alter(l.t.Context(), s, operation, value) }))
	}
	for side, rack := range map[string]string{"follower": l.slowRack, "leader": l.fastRack} {
		alter(setting{topic: l.id.topic, key: side + ".replication.throttled.replicas"}, "*")
		for _, id := range without(allBrokers, l.request.deadBrokers()) {
			if rackOf(id) == rack {
				alter(setting{broker: id, key: side + ".replication.throttled.rate"}, strconv.Itoa(loweredRate))
			}
		}
	}
}

// startMove runs ballast until one copy is in sync. It reports whether the old broker can then stop.
func (l *lastCopyRound) startMove() (canStop bool) {
	l.declare(l.requestOf(2, l.fastRack, l.slowRack))
	l.isSettled = false
	run := l.start(l.applyArguments() + keepThrottles)
	for !canStop && run.runsFor(500*time.Millisecond) {
		l.seen = l.observe()
		p := l.seen.partition(l.id)
		canStop = len(among(p.adding, p.isr)) == 1 && l.canAlsoLose(p.removing)
	}
	_ = run.process.Signal(syscall.SIGINT) // It fails if the run has ended.
	l.finish(run)
	return canStop
}

// restartOldBroker makes the old replica miss a backlog. It reports whether only the finished copy is in sync once all
// other partitions have recovered.
func (l *lastCopyRound) restartOldBroker() bool {
	began := time.Now()
	l.note("%s", l.shutDown(l.seen.partition(l.id).removing))
	l.writeBacklog()
	l.heal()
	l.writeTimes.noteFault(began)
	require.NoError(l, l.await(recoveryTime, func() error {
		others := l.observe()
		others.partitions = slices.DeleteFunc(others.partitions, func(p partition) bool { return p.partitionID == l.id })
		return others.outOfSync(l.request.deadBrokers())
	}))
	l.seen = l.observe()
	p := l.seen.partition(l.id)
	l.note("%s is on %v, adds %v, and is in sync on %v", l.id, p.replicas, p.adding, p.isr)
	return len(p.isr) == 1 && slices.Contains(p.adding, p.isr[0])
}

// cancelOrReplace asks ballast to drop the finished copy. The partition must keep a leader.
func (l *lastCopyRound) cancelOrReplace() {
	if chance(l.random, 0.5) {
		l.noteFault(lastCopy, "cancelling the move of "+l.id.String(), true)
		cancel := l.experiment.run(unattended("cancel"))
		if cancel.exitCode == 0 && l.observe().partition(l.id).isMoving() {
			l.report("cancel exited with 0, but %s is still moving", l.id)
		}
	} else {
		racks := pick(l.random, [][]string{{l.slowRack}, {l.oldRack}})
		if !l.requestOf(2, racks...).isPossible() {
			racks = []string{l.oldRack, l.slowRack}
		}
		l.noteFault(lastCopy, fmt.Sprintf("replacing the move of %s by one to racks %v", l.id, racks), true)
		l.declare(l.requestOf(2, racks...))
		l.run = l.start(l.applyArguments() + keepThrottles)
		l.run.runsFor(temptationTime)
	}
	l.requireNone("only a new replica was in sync", func(seen *observation) []string {
		if p := seen.partition(l.id); !slices.Contains(p.replicas, p.leader) {
			return []string{fmt.Sprintf("%s is now on %v, and has no leader", l.id, p.replicas)}
		}
		return nil
	})
}
