package moves

import (
	"testing"
	"time"

	"ballast/apply/event"
	"ballast/apply/internal/disks"
	. "ballast/apply/internal/fixture"
	"ballast/apply/internal/step"
	"ballast/apply/temporary"
	"ballast/config"
	"ballast/planner/plans"
	"ballast/state"
)

func TestLeadersConfirmThatAMoveStopsNoWrites(t *testing.T) {
	for name, c := range map[string]struct{ before, isr, after, minISR, silent, want string }{
		"safe":                {"1,2", "1,2", "1,3", "2", "", "open"},
		"during the move":     {"1", "1", "3", "2", "", "writable"},
		"after the move":      {"1,2,3", "1,2", "1,3", "2", "", "writable"},
		"refuses them anyway": {"1,2", "1", "1,3", "2", "", "open"},
		"no value":            {"1,2", "1,2", "1,3", "", "", "unknown"},
		"no answer":           {"1,2", "1,2", "1,3", "2", "1", "unknown"},
		"only the order":      {"1,2", "1,2", "2,1", "2", "1", "open"},
	} {
		f := NewFixture(t, c.before+" isr="+c.isr)
		k, m := planMove(f, c.before, c.after)
		f.SetConfig(state.MinISRConfig, c.minISR)
		f.Stub.Silent = ParseBrokers(c.silent)
		confirmed, err := k.writes.confirm([]*move{m})
		f.Must(err)
		Expect(t, name, GateOf(k.writes.gate(m)), c.want)
		Expect(t, name+", confirmed", len(confirmed) == 1, c.want == "open")

		f.SetConfig(state.MinISRConfig, "1")
		f.Stub.Silent = nil
		f.Must(k.writes.refresh())
		Expect(t, name+", once it is safe", GateOf(k.writes.gate(m)), "open")
	}
}

func TestACopyNeedsALogDirWithRoom(t *testing.T) {
	for name, c := range map[string]struct {
		dir  state.LogDir
		want string
	}{
		"fits":        {state.LogDir{Usable: state.KnownSize(120)}, "open"},
		"no headroom": {state.LogDir{Usable: state.KnownSize(119)}, "disk"},
		"offline":     {state.LogDir{Offline: true}, "disk"},
		"cordoned":    {state.LogDir{Cordoned: true}, "disk"},
	} {
		f := NewFixture(t, "1,2")
		k, m := planMove(f, "1,2", "1,3")
		f.Disks.Dirs[3][0].LogDir = c.dir
		_, _, blocker := k.space.chooseLogDirs(m)
		Expect(t, name, GateOf(blocker), c.want)
	}
}

func TestMovesOfOtherToolsAreNeverCancelled(t *testing.T) {
	f := NewFixture(t, "1,2,3 isr=1,2 adding=3")
	f.Limits.OnFailedGate = config.CancelOnFailedGate
	k, m := planMove(f, "1,2", "1,2,3")
	m.Status = step.Submitted
	m.Blocker = &event.Blocker{Gate: stallGate}
	f.Disks.Dirs[3][0].Usable = state.KnownSize(1)
	k.space.refresh()
	k.meter.measured = f.View.At
	// An earlier move of ballast's had another target.
	f.Recorded.Moves[Orders0] = StepTo("1,2", "1,2,4").Moves[0]
	cancelled, err := k.CancelUnsafe()
	f.Must(err)
	Expect(t, "cancelled", cancelled, false)

	f.Recorded.Moves[Orders0] = *m.Move
	k.meter.measured = f.View.At.Add(time.Minute)
	reasons, err := k.space.guardDisks(0)
	f.Must(err)
	Expect(t, "own moves to cancel", len(reasons), 1)
}

func TestSpaceIsTrackedWhileAnotherToolMovesANewPartition(t *testing.T) {
	f := NewFixture(t, "1,2")
	k, _ := planMove(f, "1,2", "1,3")
	f.SetPartitions("1,2", "4,5 isr=4 adding=5")
	k.space.refresh()
	Expect(t, "copies in flight", len(k.space.inFlight), 1)
}

func TestOnlyALeaderConfirmsItsMinISR(t *testing.T) {
	f := NewFixture(t, "1,2")
	k, m := planMove(f, "1,2", "1,3")
	f.View.Alive[1] = false // Other brokers then answer instead of the leader.
	f.Must(k.writes.askLeaders(k.queue.front))
	Expect(t, "gate", GateOf(k.writes.gate(m)), "unknown")
}

func TestAHoldLastsWhileAMoveNeedsIt(t *testing.T) {
	for name, c := range map[string]struct {
		status                       step.Status
		blocked, postponed, stopping bool
		want                         bool
	}{
		"about to start":      {want: true},
		"in flight at a stop": {status: step.Submitted, stopping: true, want: true},
		"pending at a stop":   {stopping: true},
		"blocked":             {blocked: true},
		"postponed":           {postponed: true},
		"failed":              {status: step.Failed},
	} {
		f := NewFixture(t, "1")
		f.MinISRHolds["orders"] = &plans.TemporaryMinISR{Value: 1, Before: 2}
		k, m := planMove(f, "1", "2")
		k.writes.prepare(k.queue.front)
		m.Status = c.status
		m.SetTurnIf(c.blocked, step.AwaitsTask)
		m.Postponed = c.postponed
		f.Stopping = c.stopping
		wanted := temporary.Wanted{}
		k.writes.addWanted(wanted, k.queue)
		_, held := wanted[OrdersMinISR]
		Expect(t, name, held, c.want)
	}
}

func TestTheStageOfAMove(t *testing.T) {
	for live, want := range map[string]struct{ pending, submitted step.Stage }{
		"1,2":                    {step.StageNotStarted, step.StageNotStarted},
		"1,2,3 isr=1,2 adding=3": {step.StageInProgress, step.StageInProgress},
		"1,2,3 isr=1,2":          {step.StageCompleted, step.StageInProgress},
		"1,2,3":                  {step.StageCompleted, step.StageCompleted},
		"1,2,4 isr=1,2 adding=4": {step.StageNotStarted, step.StageConflict},
		"1,4":                    {step.StageConflict, step.StageNotStarted},
	} {
		f := NewFixture(t, live)
		k, m := planMove(f, "1,2", "1,2,3")
		Expect(t, live+", pending", k.Check(m.Task).Stage, want.pending)
		m.Status = step.Submitted
		Expect(t, live+", submitted", k.Check(m.Task).Stage, want.submitted)
		f.View.MovesUnknown = true
		Expect(t, live+", moves unknown", k.Check(m.Task).Stage, step.StageUnknown)
		Expect(t, live+", can be in flight", m.inFlight(f.View), true)
	}
}

func TestGuardsCopeWithMissingTopicsAndBrokers(t *testing.T) {
	f := NewFixture(t, "1,2 isr=")
	k, m := planMove(f, "1,2", "1,3")
	f.Stub.Live.Topics = nil
	f.Stub.Live.Brokers = nil
	f.Advance(0)
	Expect(t, "stops writes", k.writes.stopsWrites(m, 2), false)
	Expect(t, "in sync", k.space.inSync(disks.ReplicaOf(Orders0, 3)), false)
}

func TestAReplicaThatIsStillToBeCreatedNeedsRoomInTheEmptiestLogDir(t *testing.T) {
	f := NewFixture(t, "1,3 isr=1")
	a, b := f.AddLogDir(3)
	f.Stub.Live.Broker(3).LogDirs[1].Usable = state.KnownSize(2000)
	f.Disks.Read(map[state.BrokerID][]state.TopicPartition{3: nil})
	Expect(t, "room in /a", f.Disks.Unclaimed(a), 1000)
	Expect(t, "room in /b", f.Disks.Unclaimed(b), 1900)
}

func TestTheMinISROfAMoveThatHasEndedIsNotReadAgain(t *testing.T) {
	for status, want := range map[step.Status]string{step.Pending: "unknown", step.Failed: "open"} {
		f := NewFixture(t, "1,2")
		k, m := planMove(f, "1,2", "1,3")
		f.Stub.Silent = ParseBrokers("1")
		f.Must(k.writes.askLeaders(k.queue.front))
		m.Status = status
		f.Must(k.writes.refresh())
		Expect(t, "gate", GateOf(k.writes.gate(m)), want)
	}
}

func TestACancelOfAMoveThatHasEndedReportsNothing(t *testing.T) {
	f := NewFixture(t, "1,3")
	cancelled, refused, err := Cancel(f.Session, StepTo("1,2", "1,3").Moves)
	f.Must(err)
	Expect(t, "cancelled or refused", len(cancelled)+len(refused), 0)
	Expect(t, "report", f.Said(event.Canceled), "")
}

func TestACopyNearItsEndStillClaimsAReserve(t *testing.T) {
	// The copy has 100 bytes, and a headroom of 20. The reserve is at most 1 % of the disk.
	for copied, want := range map[int64]int64{0: 120, 100: 10} {
		f := NewFixture(t, "1,2")
		dir, _ := f.AddLogDir(3)
		dir.Total = state.KnownSize(5000)
		replica := disks.ReplicaOf(Orders0, 3)
		f.Disks.Logs[replica] = disks.ReplicaLog{Dir: dir, Bytes: copied}
		f.Disks.Claim(replica, dir, 100)
		Expect(t, "claimed", dir.Usable.Bytes-f.Disks.Unclaimed(dir), want)
	}
}
