package chaos

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"syscall"

	"ballast/state"
	"ballast/test/realkafka"
)

type faultKind string

const (
	killBroker       faultKind = "kill a broker"
	killTwoBrokers   faultKind = "kill two brokers"
	freezeBroker     faultKind = "freeze a broker"
	freezeTwoBrokers faultKind = "freeze two brokers"
	killController   faultKind = "kill the controller"
	killBallast      faultKind = "kill ballast"
	interruptBallast faultKind = "interrupt ballast"
	foreignMove      faultKind = "another tool moves a partition"
	foreignCancel    faultKind = "another tool cancels a move"
	busyProcessors   faultKind = "keep the processors busy"
)

var allFaults = []faultKind{
	killBroker, killTwoBrokers, freezeBroker, freezeTwoBrokers, killController,
	killBallast, interruptBallast, foreignMove, foreignCancel, busyProcessors,
}

// incident is the faults of one round.
type incident struct {
	*trial
	random *rand.Rand
	run    *command
	// seen is the cluster just before the faults.
	seen *observation

	killed           []int32
	frozen           []int32
	controllerIsDown bool
	busyLoops        []*exec.Cmd
	signalledBallast bool
}

// victims returns the brokers that are down because of the incident.
func (in *incident) victims() []int32 { return slices.Concat(in.killed, in.frozen) }

// isClusterHurt reports whether the incident has a fault that lasts until it is healed.
func (in *incident) isClusterHurt() bool {
	return len(in.victims()) > 0 || in.controllerIsDown || len(in.busyLoops) > 0
}

// inject starts a fault, and describes it. It returns "" if the state of the cluster does not allow the fault.
func (in *incident) inject(kind faultKind) string {
	switch kind {
	case killBroker:
		return in.kill(in.drawVictims(1))
	case killTwoBrokers:
		return in.kill(in.drawVictims(2))
	case freezeBroker:
		return in.freeze(in.drawVictims(1))
	case freezeTwoBrokers:
		return in.freeze(in.drawVictims(2))
	case killController:
		return in.killController()
	case killBallast:
		return in.signalBallast(syscall.SIGKILL)
	case interruptBallast:
		return in.signalBallast(syscall.SIGINT)
	case foreignMove:
		return in.moveAsAnotherTool()
	case foreignCancel:
		return in.cancelAsAnotherTool()
	case busyProcessors:
		return in.occupyProcessors()
	}
	panic("unknown fault: " + kind)
}

// canAlsoLose reports whether each partition keeps an in-sync replica if these brokers fail, too.
func (in *incident) canAlsoLose(brokers []int32) bool {
	return in.seen.canLose(slices.Concat(brokers, in.victims(), in.request.deadBrokers()))
}

// drawVictims returns up to count running brokers, but no more than two per incident.
func (in *incident) drawVictims(count int) []int32 {
	running := without(shuffled(in.random, allBrokers), slices.Concat(in.victims(), in.request.deadBrokers()))
	return chooseVictims(running, min(count, 2-len(in.victims())), in.canAlsoLose)
}

func (in *incident) kill(brokers []int32) string {
	if len(brokers) == 0 {
		return ""
	}
	in.faults.begin()
	in.onBrokers(brokers, in.cluster.Kill)
	in.killed = append(in.killed, brokers...)
	return fmt.Sprintf("killed brokers %v", brokers)
}

func (in *incident) freeze(brokers []int32) string {
	if len(brokers) == 0 {
		return ""
	}
	in.faults.begin()
	in.onBrokers(brokers, in.cluster.Pause)
	in.frozen = append(in.frozen, brokers...)
	return fmt.Sprintf("froze brokers %v", brokers)
}

// killController kills the only KRaft controller. With ZooKeeper, it kills the broker that is the controller.
func (in *incident) killController() string {
	if in.cluster.Options.ZooKeeper() {
		controller := without([]int32{in.seen.controller}, slices.Concat(in.victims(), in.request.deadBrokers()))
		return in.kill(chooseVictims(controller, 1, in.canAlsoLose))
	}
	in.faults.begin()
	in.must(in.cluster.Kill(realkafka.ControllerID))
	in.controllerIsDown = true
	return "killed the controller"
}

func (in *incident) signalBallast(signal syscall.Signal) string {
	if in.run.process.Signal(signal) != nil {
		return ""
	}
	in.signalledBallast = true
	return fmt.Sprintf("sent ballast the signal %q", signal)
}

// moveAsAnotherTool moves a follower to the other broker of its rack. That keeps every rule of the request.
func (in *incident) moveAsAnotherTool() string {
	for _, p := range shuffled(in.random, in.declaredPartitions()) {
		last := len(p.replicas) - 1
		neighbour := p.replicas[last] + 1
		if p.replicas[last]%2 == 0 {
			neighbour = p.replicas[last] - 1
		}
		if p.isMoving() || slices.Contains(p.replicas, neighbour) || in.request.brokers[neighbour].mustBeEmpty() {
			continue
		}
		return in.reassign(p, append(slices.Clone(p.replicas[:last]), neighbour))
	}
	return ""
}

func (in *incident) cancelAsAnotherTool() string {
	for _, p := range shuffled(in.random, in.declaredPartitions()) {
		if p.isMoving() {
			return in.reassign(p, nil)
		}
	}
	return ""
}

func (in *incident) declaredPartitions() []partition {
	return slices.DeleteFunc(slices.Clone(in.seen.partitions), func(p partition) bool {
		_, isDeclared := in.request.topics[p.topic]
		return !isDeclared
	})
}

// reassign submits a move, or cancels one if replicas is nil.
func (in *incident) reassign(p partition, replicas []int32) string {
	if in.controllerIsDown {
		return ""
	}
	in.faults.begin()
	in.playedAnotherTool = true // A request that times out can still take effect.
	if in.observer.reassign(in.t.Context(), p.partitionID, replicas) != nil {
		return ""
	}
	if replicas == nil {
		return fmt.Sprintf("cancelled the move of %s", p.partitionID)
	}
	return fmt.Sprintf("moved %s from %v to %v", p.partitionID, p.replicas, replicas)
}

func (in *incident) occupyProcessors() string {
	const loopsPerProcessor = 3
	in.faults.begin()
	for range loopsPerProcessor * runtime.NumCPU() {
		// The loop ends with its parent, even if that is killed.
		loop := exec.CommandContext(in.t.Context(), "sh", "-c", "while kill -0 $PPID; do :; done")
		in.must(loop.Start())
		in.busyLoops = append(in.busyLoops, loop)
	}
	return fmt.Sprintf("started %d busy loops", len(in.busyLoops))
}

// heal ends all faults, and waits until the brokers are alive.
func (in *incident) heal() {
	for _, loop := range in.busyLoops {
		in.must(loop.Process.Kill())
		_ = loop.Wait()
	}
	in.onBrokers(in.frozen, in.cluster.Resume)
	if in.controllerIsDown {
		in.must(in.cluster.Restart(realkafka.ControllerID))
	}
	in.onBrokers(in.killed, in.cluster.Restart)
	if in.cluster.Options.ZooKeeper() {
		in.thawed = in.frozen
	}
}

// brokenBroker is what a broker logs if its ZooKeeper session expires while it creates a replica. Kafka 3.9 then
// leaves that broker's replicas out of sync until it restarts.
const brokenBroker = "Error while processing LeaderAndIsr request"

// restartBrokenBrokers restarts each thawed broker that has logged brokenBroker, as an operator would have to.
func (tr *trial) restartBrokenBrokers() {
	for _, id := range without(tr.thawed, tr.request.deadBrokers()) {
		log, err := os.ReadFile(tr.cluster.LogFile(state.BrokerID(id)))
		tr.must(err)
		lastStart := bytes.LastIndex(log, []byte("Kafka startTimeMs"))
		if bytes.LastIndex(log, []byte(brokenBroker)) > lastStart {
			tr.note("broker %d has not survived its freeze, so it is restarted", id)
			tr.faults.begin()
			tr.onBrokers([]int32{id}, tr.cluster.Kill)
			tr.onBrokers([]int32{id}, tr.cluster.Restart)
			tr.tally.brokenBrokers++
		}
	}
}
