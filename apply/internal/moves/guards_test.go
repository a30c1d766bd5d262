package moves

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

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
		"safe":                {before: "1,2", isr: "1,2", after: "1,3", minISR: "2", want: "open"},
		"during the move":     {before: "1", isr: "1", after: "3", minISR: "2", want: "writable"},
		"after the move":      {before: "1,2,3", isr: "1,2", after: "1,3", minISR: "2", want: "writable"},
		"refuses them anyway": {before: "1,2", isr: "1", after: "1,3", minISR: "2", want: "open"},
		"no value":            {before: "1,2", isr: "1,2", after: "1,3", want: "unknown"},
		"no response":         {before: "1,2", isr: "1,2", after: "1,3", minISR: "2", silent: "1", want: "unknown"},
		"only the order":      {before: "1,2", isr: "1,2", after: "2,1", minISR: "2", silent: "1", want: "open"},
	} {
		t.Run(name, func(t *testing.T) {
			f := NewFixture(t, c.before+" isr="+c.isr)
			k, m := planMove(f, c.before, c.after)
			f.SetConfig(state.MinISRConfig, c.minISR)
			f.Stub.Silent = ParseBrokers(c.silent)
			confirmed, err := k.writes.confirm([]*move{m})
			require.NoError(t, err)
			assert.Equal(t, c.want, GateOf(k.writes.gate(m)))
			assert.Equal(t, c.want == "open", len(confirmed) == 1, "confirmed")

			f.SetConfig(state.MinISRConfig, "1")
			f.Stub.Silent = nil
			require.NoError(t, k.writes.refresh())
			assert.Equal(t, "open", GateOf(k.writes.gate(m)), "once it is safe")
		})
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
		t.Run(name, func(t *testing.T) {
			f := NewFixture(t, "1,2")
			k, m := planMove(f, "1,2", "1,3")
			f.Disks.Dirs[3][0].LogDir = c.dir
			_, _, blocker := k.space.chooseLogDirs(m)
			assert.Equal(t, c.want, GateOf(blocker))
		})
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
	require.NoError(t, err)
	assert.False(t, cancelled)

	f.Recorded.Moves[Orders0] = *m.Move
	k.meter.measured = f.View.At.Add(time.Minute)
	reasons, err := k.space.guardDisks(0)
	require.NoError(t, err)
	assert.Len(t, reasons, 1, "own moves to cancel")
}

func TestSpaceIsTrackedWhileAnotherToolMovesANewPartition(t *testing.T) {
	f := NewFixture(t, "1,2")
	k, _ := planMove(f, "1,2", "1,3")
	f.SetPartitions("1,2", "4,5 isr=4 adding=5")
	k.space.refresh()
	assert.Len(t, k.space.inFlight, 1, "copies in flight")
}

func TestOnlyALeaderConfirmsItsMinISR(t *testing.T) {
	f := NewFixture(t, "1,2")
	k, m := planMove(f, "1,2", "1,3")
	f.View.Alive[1] = false // Other brokers then respond instead of the leader.
	require.NoError(t, k.writes.askLeaders(k.queue.front))
	assert.Equal(t, "unknown", GateOf(k.writes.gate(m)))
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
		t.Run(name, func(t *testing.T) {
			f := NewFixture(t, "1")
			f.TemporaryMinISRs["orders"] = &plans.TemporaryMinISR{Value: 1, Before: 2}
			k, m := planMove(f, "1", "2")
			k.writes.prepare(k.queue.front)
			m.Status = c.status
			m.AwaitsTask = c.blocked
			m.Postponed = c.postponed
			f.Stopping = c.stopping
			wanted := temporary.Wanted{}
			k.writes.addWanted(wanted, k.queue)
			_, lowered := wanted[OrdersMinISR]
			assert.Equal(t, c.want, lowered)
		})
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
		t.Run(live, func(t *testing.T) {
			f := NewFixture(t, live)
			k, m := planMove(f, "1,2", "1,2,3")
			assert.Equal(t, want.pending, k.Check(m.Task).Stage, "pending")
			m.Status = step.Submitted
			assert.Equal(t, want.submitted, k.Check(m.Task).Stage, "submitted")
			f.View.MovesUnknown = true
			assert.Equal(t, step.StageUnknown, k.Check(m.Task).Stage, "moves unknown")
			assert.True(t, m.inFlight(f.View), "can be in flight")
		})
	}
}

func TestGuardsCopeWithMissingTopicsAndBrokers(t *testing.T) {
	f := NewFixture(t, "1,2 isr=")
	k, m := planMove(f, "1,2", "1,3")
	f.Stub.Live.Topics = nil
	f.Stub.Live.Brokers = nil
	f.Advance(0)
	assert.False(t, k.writes.stopsWrites(m, 2))
	assert.False(t, k.space.inSync(disks.ReplicaOf(Orders0, 3)))
}

func TestAReplicaThatIsStillToBeCreatedNeedsRoomInTheEmptiestLogDir(t *testing.T) {
	f := NewFixture(t, "1,3 isr=1")
	a, b := f.AddLogDir(3)
	f.Stub.Live.Broker(3).LogDirs[1].Usable = state.KnownSize(2000)
	f.Disks.Read(map[state.BrokerID][]state.TopicPartition{3: nil})
	assert.Equal(t, int64(1000), f.Disks.Unclaimed(a), "room in /a")
	assert.Equal(t, int64(1900), f.Disks.Unclaimed(b), "room in /b")
}

func TestTheMinISROfAMoveThatHasEndedIsNotReadAgain(t *testing.T) {
	for status, want := range map[step.Status]string{step.Pending: "unknown", step.Failed: "open"} {
		t.Run(fmt.Sprintf("status=%v", status), func(t *testing.T) {
			f := NewFixture(t, "1,2")
			k, m := planMove(f, "1,2", "1,3")
			f.Stub.Silent = ParseBrokers("1")
			require.NoError(t, k.writes.askLeaders(k.queue.front))
			m.Status = status
			require.NoError(t, k.writes.refresh())
			assert.Equal(t, want, GateOf(k.writes.gate(m)))
		})
	}
}

func TestACancelOfAMoveThatHasEndedReportsNothing(t *testing.T) {
	f := NewFixture(t, "1,3")
	cancelled, refused, err := Cancel(f.Session, StepTo("1,2", "1,3").Moves)
	require.NoError(t, err)
	assert.Empty(t, cancelled, "cancelled or refused")
	assert.Empty(t, refused, "cancelled or refused")
	assert.Empty(t, f.Said(event.Canceled), "report")
}

func TestACopyNearItsEndStillClaimsAReserve(t *testing.T) {
	// The copy has 100 bytes, and a headroom of 20. The reserve is at most 1 % of the disk.
	for copied, want := range map[int64]int64{0: 120, 100: 10} {
		t.Run(fmt.Sprintf("copied=%v", copied), func(t *testing.T) {
			f := NewFixture(t, "1,2")
			dir, _ := f.AddLogDir(3)
			dir.Total = state.KnownSize(5000)
			replica := disks.ReplicaOf(Orders0, 3)
			f.Disks.Logs[replica] = disks.ReplicaLog{Dir: dir, Bytes: copied}
			f.Disks.Claim(replica, dir, 100)
			assert.Equal(t, want, dir.Usable.Bytes-f.Disks.Unclaimed(dir))
		})
	}
}
