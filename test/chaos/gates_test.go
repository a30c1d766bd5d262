package chaos

import (
	"errors"
	"fmt"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

// This file retries a run during an outage, as the hourly job does. The outage has closed the gate of the first run, so
// the second one must start no move either.

// retryDuringOutage does that if the incident's victims have made a partition refuse writes. The round must have begun
// on a calm cluster, so that all of the work is older than the outage.
func (in *incident) retryDuringOutage() {
	const (
		// noticeTime covers the session of a dead broker, and the run's next rounds.
		noticeTime = 20 * time.Second
		retryTime  = 45 * time.Second
	)
	if len(in.victims()) == 0 || !in.hasQuorum() || in.steppedIn || in.paused || len(in.request.deadBrokers()) > 0 {
		return
	}
	if len(in.cut) > 0 { // The observer would believe that broker's old metadata.
		return
	}
	var outages []partitionID
	if in.await(noticeTime, func() error {
		if outages = in.unwritable(in.observe()); len(outages) == 0 {
			return errors.New("all partitions accept writes")
		}
		return nil
	}) != nil {
		return
	}
	if in.run.runsFor(noticeTime) {
		in.signalBallast(syscall.SIGINT)
	}
	in.finish(in.run)
	before := in.observe()
	in.note("running ballast again while %v refuse writes", outages)
	in.run = in.start(in.applyArguments())
	in.run.runsFor(retryTime)
	after := in.observe()
	hasLasted := len(without(outages, in.unwritable(after))) < len(outages)
	if started := startedMoves(before, after); hasLasted && len(started) > 0 {
		in.report("command %d has opened a closed gate:\n%s", in.run.number, firstLines(started))
	}
}

// unwritable returns the partitions that were fully in sync before the incident, and now lack in-sync replicas under
// both their earlier and their requested min ISR.
func (in *incident) unwritable(now *observation) (found []partitionID) {
	for _, p := range now.partitions {
		was := in.seen.partition(p.partitionID)
		minISR := min(in.request.topics[p.topic].minISR, in.earlierRequest.topics[p.topic].minISR)
		if topic, isUndeclared := undeclaredTopics[p.topic]; isUndeclared {
			minISR = topic.minISR
		}
		wasHealthy := len(was.isr) > 0 && len(without(was.replicas, slices.Concat(was.isr, was.adding))) == 0
		if wasHealthy && len(p.isr) < min(minISR, len(p.replicas)-len(p.adding)) {
			found = append(found, p.partitionID)
		}
	}
	return found
}

// startedMoves describes the copies that began between two observations. It leaves out moves that give a partition more
// live replicas, because no outage holds those back.
func startedMoves(before, after *observation) (started []string) {
	for _, p := range after.partitions {
		was := before.partition(p.partitionID)
		added := without(p.target(), slices.Concat(was.replicas, was.adding))
		isRepair := len(among(p.target(), after.liveBrokers)) > len(among(was.target(), after.liveBrokers))
		if len(added) > 0 && !isRepair {
			started = append(started, fmt.Sprintf("%s went from %v to %v", p.partitionID, was.target(), p.target()))
		}
	}
	return started
}

func TestTheCheckerFindsAMoveThroughAClosedGate(t *testing.T) {
	type ids = []int32
	for name, c := range map[string]struct {
		before, after partition
		isStarted     bool
	}{
		"it stays": {partition{replicas: ids{1, 2}}, partition{replicas: ids{1, 2}}, false},
		"it moves": {
			partition{replicas: ids{1, 2}},
			partition{replicas: ids{1, 3, 2}, adding: ids{3}, removing: ids{2}},
			true,
		},
		"it has moved": {partition{replicas: ids{1, 2}}, partition{replicas: ids{1, 3}}, true},
		"a move has ended": {
			partition{replicas: ids{1, 3, 2}, adding: ids{3}, removing: ids{2}},
			partition{replicas: ids{1, 3}},
			false,
		},
		"it is repaired":    {partition{replicas: ids{1, 6}}, partition{replicas: ids{1, 3}}, false},
		"it gains replicas": {partition{replicas: ids{1, 2}}, partition{replicas: ids{1, 2, 3}}, false},
		"it is reordered":   {partition{replicas: ids{1, 2}}, partition{replicas: ids{2, 1}}, false},
	} {
		t.Run(name, func(t *testing.T) {
			live := ids{1, 2, 3}
			got := startedMoves(&observation{partitions: []partition{c.before}},
				&observation{liveBrokers: live, partitions: []partition{c.after}})
			assert.Equal(t, c.isStarted, len(got) > 0, "%q", got)
		})
	}
}
