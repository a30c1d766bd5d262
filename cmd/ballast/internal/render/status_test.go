package render

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/apply/temporary"
	"ballast/apply/throttle"
	"ballast/cmd/ballast/internal/render/layout"
	"ballast/config/diag"
	"ballast/internal/phrase"
	"ballast/state"
	"ballast/workflow/report/status"
)

// statusText renders a status report as text for a terminal.
func statusText(t *testing.T, r *status.Report) string {
	t.Helper()
	var b strings.Builder
	require.NoError(t, Status(&b, r, layout.Options{}))
	return b.String()
}

func TestCommandsInWarningsAreCompletedAndNotWrapped(t *testing.T) {
	const command = "ballast cancel -bootstrap kafka-1:9092 -var copies=2 prod"
	complete := adding(strings.Fields(command)[2:]...)
	var b strings.Builder
	err := Status(&b, &status.Report{Unfinished: true, Next: phrase.ApplyChangedCommand},
		layout.Options{Width: 40, CompleteRemedy: complete})
	require.NoError(t, err)
	assert.Equal(t, 1, strings.Count(b.String(), command))
}

func TestStatusExplainsACopyWithoutARate(t *testing.T) {
	for _, alive := range []bool{true, false} {
		t.Run(fmt.Sprintf("alive=%v", alive), func(t *testing.T) {
			move := status.Move{Copies: []status.Copy{{Alive: alive, Rate: new(0.0)}}}
			var b strings.Builder
			require.NoError(t, Status(&b, &status.Report{Moves: []status.Move{move}}, layout.Options{}))
			checkShownIf(t, alive, b.String(), "in bursts")
		})
	}
}

func TestProgressComesFirstUnlessTheScreenIsRedrawn(t *testing.T) {
	r := &status.Report{Unfinished: true, Progress: &status.Progress{Moves: 3}}
	var once, redrawn strings.Builder
	require.NoError(t, errors.Join(Status(&once, r, layout.Options{}), StatusScreen(&redrawn, r, layout.Options{})))
	inOrder(t, once.String(), "Progress:", "An apply stopped")
	inOrder(t, redrawn.String(), "An apply stopped", "Progress:")
	assert.Equal(t, 1, strings.Count(once.String(), "An apply stopped"))
	assert.Equal(t, 1, strings.Count(once.String(), "Progress:"))
	assert.Equal(t, 1, strings.Count(redrawn.String(), "Progress:"))
}

func TestStandingRisksGiveWayToTheBrokersAndToFailures(t *testing.T) {
	r := &status.Report{Findings: []diag.Diagnostic{
		{Severity: diag.SeverityWarning, Code: "single_replica", Summary: "One replica"},
		{Severity: diag.SeverityWarning, Code: "log_dir_nearly_full", Summary: "A full disk"},
	}}
	inOrder(t, statusText(t, r), "A full disk", "Brokers as of", "One replica", "Status:")
	var redrawn strings.Builder
	require.NoError(t, StatusScreen(&redrawn, r, layout.Options{}))
	inOrder(t, redrawn.String(), "One replica", "Brokers as of")

	r.Findings, r.Causes = append([]diag.Diagnostic{{Code: "broker_down", Summary: "It is down"}}, r.Findings...), 1
	inOrder(t, statusText(t, r), "It is down", "A full disk", "Brokers as of", "Other warnings: single_replica.")
	assert.NotContains(t, statusText(t, r), "One replica")
	assert.Contains(t, fullStatusText(t, r), "One replica")
}

func TestStatusNamesABrokerAtTheLowestRate(t *testing.T) {
	var b strings.Builder
	r := &status.Report{Progress: &status.Progress{Pace: &throttle.Pace{AtLowestRate: []state.BrokerID{4}}}}
	require.NoError(t, Status(&b, r, layout.Options{}))
	assert.Contains(t, b.String(), "broker 4 keeps copies at the lowest rate")
}

func TestStatusNamesCopiesThatFallBehind(t *testing.T) {
	for _, behind := range [][]state.TopicPartition{nil, parts("orders", 3)} {
		text := statusText(t, &status.Report{Progress: &status.Progress{Pace: &throttle.Pace{Behind: behind}}})
		checkShownIf(t, behind != nil, text, "not catching up with the leader", "orders-3")
		assert.NotContains(t, unwrapped(text), "lowest rate")
	}
}

func TestStatusClaimsNothingThatItCouldNotRead(t *testing.T) {
	unread := func(part state.Part) []status.Unread { return []status.Unread{{What: part}} }
	for want, r := range map[string]*status.Report{
		"An apply stopped before it finished":                 {Unfinished: true, Next: phrase.ApplyChangedCommand},
		"An apply has not finished, and may still be running": {Unfinished: true, Unread: unread(state.PartLock)},
		", 0 moves in progress":                               {},
		", unknown moves in progress":                         {Unread: unread(state.PartReassignments)},
		", at least 1 move in progress": {
			Unread: unread(state.PartReassignments), Moves: []status.Move{{}},
		},
	} {
		t.Run(want, func(t *testing.T) {
			assert.Contains(t, unwrapped(statusText(t, r)), want)
		})
	}
}

func TestStatusExplainsTheTrafficOfBrokers(t *testing.T) {
	for name, u := range map[string]state.Usage{
		"no period": {},
		"measured":  {Seconds: 3600},
		"estimated": {Seconds: 3600, Approximate: true},
	} {
		t.Run(name, func(t *testing.T) {
			u.NetworkIn = new(int64(1e6))
			text := statusText(t, &status.Report{Brokers: []status.Broker{{ID: 1, Alive: true, Usage: u}}})
			checkShownIf(t, u.Seconds > 0, text, "Traffic is averaged over the last")
			checkShownIf(t, u.Approximate, text, "with ~ are estimates", "~1.0")
		})
	}
}

func TestStatusHasARowForEachCopy(t *testing.T) {
	move := status.Move{
		Topic:  "orders",
		Adding: []state.BrokerID{3, 4},
		Ours:   true,
		Copies: []status.Copy{
			{Broker: 3, Alive: true, Bytes: new(int64(40)), Of: new(int64(100)), Rate: new(5.0), Left: new(12.0)}, {Broker: 4},
		},
	}
	assert.Contains(t, unwrapped(statusText(t, &status.Report{Moves: []status.Move{move}})),
		"orders-0 adds brokers 3, 4 3 40 B of 100 B 5 B/s 12s ballast 4 broker is down ballast")
}

func TestHeavyPartitionsHaveRatesOnlyIfTheyWereMeasured(t *testing.T) {
	load := status.PartitionLoad{Topic: "orders", Leader: 1, Bytes: new(int64(100))}
	r := &status.Report{Largest: []status.PartitionLoad{load}}
	assert.Contains(t, unwrapped(fullStatusText(t, r)), "partition size leader orders-0 100 B 1")

	r.Largest[0].WriteRate, r.Largest[0].ReadRate = new(int64(2)), new(int64(3))
	assert.Contains(t, unwrapped(fullStatusText(t, r)), "partition size writes reads leader orders-0 100 B 2 B/s 3 B/s 1")
}

func TestACommandStaysWithTheWordBeforeItsColon(t *testing.T) {
	var b strings.Builder
	warning := diag.Diagnostic{Severity: diag.SeverityWarning, Remedies: []diag.Remedy{
		{Purpose: "To undo this, run", Command: phrase.CancelCommand.With("-bootstrap", "kafka-1:9092")},
	}}
	r := &status.Report{Findings: []diag.Diagnostic{warning}}
	require.NoError(t, Status(&b, r, layout.Options{Width: 40}))
	assert.Contains(t, b.String(), "run: ballast cancel -bootstrap kafka-1:9092")
}

func TestStatusCountsMovesOfBothKindsAndThrottles(t *testing.T) {
	r := &status.Report{
		Moves: []status.Move{{}}, LogDirMoves: []status.LogDirMove{{}, {}}, Throttles: []temporary.Throttle{{}},
	}
	assert.Contains(t, unwrapped(statusText(t, r)), "3 moves in progress, 1 throttle set.")
	r.Unread = []status.Unread{{What: state.PartBrokerConfig, Name: "1"}}
	assert.Contains(t, unwrapped(statusText(t, r)), "3 moves in progress, at least 1 throttle set.")
	r.Unread = []status.Unread{{What: state.PartLogDirs, Name: "1"}}
	assert.Contains(t, unwrapped(statusText(t, r)), "at least 3 moves in progress")
}
