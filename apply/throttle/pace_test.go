package throttle

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/state"
)

func TestAPaceSaysWhatLimitsIt(t *testing.T) {
	for want, p := range map[string]Pace{
		"":                                       {},
		", write delay 31 ms":                    {WriteDelay: new(0.031)},
		", limited by the throttle":              {LimitedBy: ByThrottle},
		", speeding up":                          {LimitedBy: BySlowStart},
		", slowed for the producers of broker 4": {LimitedBy: ByProducers, Slowed: []state.BrokerID{4}},
		", other moves wait for disk space":      {LimitedBy: ByGate, Gate: "disk"},
		", other moves wait for brokers to respond": {LimitedBy: ByGate, Gate: "unknown"},
		", other moves wait for the gate newer":     {LimitedBy: ByGate, Gate: "newer"},
	} {
		t.Run("42 MB/s"+want, func(t *testing.T) {
			p.Rate = 42 * mb
			assert.Equal(t, "42 MB/s"+want, p.String())
		})
	}
}

func TestEveryDocumentedGateHasPlainWords(t *testing.T) {
	doc, err := os.ReadFile("../../docs/explanations/runs.md")
	require.NoError(t, err)
	_, table, found := strings.Cut(string(doc), "| gate |")
	require.True(t, found, "runs.md has no table of gates")
	table, _, _ = strings.Cut(table, "\n\n")
	gateName := regexp.MustCompile(`[a-z_]+`)
	for _, row := range strings.Split(table, "\n")[1:] {
		firstCell := strings.Split(row, "|")[1]
		for _, gate := range gateName.FindAllString(firstCell, -1) {
			assert.NotEmpty(t, awaitedAtGate[gate], "awaitedAtGate lacks the gate %q", gate)
		}
	}
}

func TestTheReportKeepsTheWorstDelayAndEachSlowedBroker(t *testing.T) {
	var r Report
	r.Add(900*time.Millisecond, 0, nil)
	assert.Contains(t, r.String(), "0 ms on average during them, and up to 900 ms.")
	r.Add(0, time.Second, []state.BrokerID{4, 5})
	r.Add(0, time.Second, []state.BrokerID{2, 4})
	assert.Equal(t, 0.9, r.Highest)
	assert.Equal(t, 2.0, r.SlowedSeconds)
	assert.Equal(t, []state.BrokerID{2, 4, 5}, r.Slowed)
}

func TestTheReportWeighsDelaysByTheirTime(t *testing.T) {
	r := Report{Before: 0.01}
	r.Add(20*time.Millisecond, 30*time.Second, nil)
	assert.NotContains(t, r.String(), "Single writes")
	r.Add(420*time.Millisecond, 10*time.Second, []state.BrokerID{4})
	want := "Measured write delay: 10 ms before the copies, 120 ms on average during them, and up to 420 ms. " +
		"Single writes were not measured, and can take ten times longer. " +
		"Copies were slowed for the producers of broker 4, 25 % of the time."
	assert.Equal(t, want, r.String())
}

func TestARunThatWasSlowedMostOfTheTimeNamesTheSetting(t *testing.T) {
	var r Report
	r.Add(0, 10*time.Second, nil)
	r.Add(0, 11*time.Second, []state.BrokerID{4})
	want := "52 % of the time. To copy faster, at the price of slower writes, raise max_write_delay"
	assert.Contains(t, r.String(), want)
}
