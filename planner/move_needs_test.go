package planner_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/config"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/test/given"
)

// Broker 1 is dead. Only broker 3 can take its replicas, and it has 400 GB free.
func TestARepairDoesWhatFitsAndNamesTheRest(t *testing.T) {
	audit := given.WithOverrides(withSize(topic("audit", given.On(2, 1)), 200), state.MinISRConfig, "2")
	clicks, logs := withSize(topic("clicks", given.On(2, 1)), 160), withSize(topic("logs", given.On(2, 1)), 100)
	s := withFreeSpace(given.Cluster(3, 3, audit, clicks, logs), 540, 540, 400)
	given.Down(s, 1)
	d := declareBroker(desired(), config.Broker{ID: 1, Dead: true})
	p := merged(d, s, plans.BrokerKey(1, plans.FieldDead, ""))
	noErrors(t, p)
	change(t, p, "audit")
	change(t, p, "logs")
	unchanged(t, p, "clicks")
	rest := diagnostic(t, p, "repair_incomplete")
	mentions(t, rest, "clicks-0", "160 GB")
	assert.NotContains(t, rest.FullDetail(), "rack_spread")
	assert.Len(t, p.Unmet, 1)
}

// fillingCluster returns a cluster whose broker 1 has 30 GB free, and a large partition that grows.
func fillingCluster(bytesPerSecond int64) *state.Snapshot {
	runaway := given.WithOverrides(withSize(topic("runaway", given.On(1), given.On(1)), 400), "retention.ms", "-1",
		"retention.bytes", "-1",
		"cleanup.policy", "delete")
	runaway.Partitions[0].WriteRate = state.Rate{BytesPerSecond: bytesPerSecond, Known: true}
	small := withSize(topic("small", slices.Repeat([][]state.BrokerID{given.On(1)}, 17)...), 10)
	return withFreeSpace(given.Cluster(3, 0, runaway, small, withSize(topic("tiny", given.On(2, 3)), 1)), 30, 999, 999)
}

func TestADiskThatWouldFillIsRelievedBySmallCopiesFirst(t *testing.T) {
	for name, d := range map[string]*config.Desired{
		"a drain": drain(desired(), 1), "the balance": balanced(desired(), config.ByDisk),
	} {
		t.Run(name, func(t *testing.T) {
			d.Unmanaged.Replicas = config.UnmanagedPlace
			p := planOf(d, fillingCluster(5_000_000))
			noErrors(t, p)
			assert.Equal(t, int64(6000), change(t, p, "small").Assignments[0].DiskFullIn)
			assert.False(t, reports(p, "disk_fills_first"), "%v", codes(p))
			mentions(t, diagnostic(t, planOf(d, fillingCluster(200_000_000)), "disk_fills_first"), "broker 1", `"runaway"`)
			assert.Zero(t, change(t, planOf(drain(d, 1), fillingCluster(1000)), "small").Assignments[0].DiskFullIn)
		})
	}
}

func TestANearlyFullDiskIsRelievedWhileABrokerIsDown(t *testing.T) {
	const gb = 1_000_000_000
	s := fillingCluster(0)
	given.Down(s, 3)
	for maxCopy, want := range map[int64]int64{1000 * gb: 70 * gb, 25 * gb: 20 * gb, 0: 0} {
		t.Run(fmt.Sprintf("maxCopy=%v", maxCopy), func(t *testing.T) {
			d := balanced(desired(), config.ByDisk)
			d.Unmanaged.Replicas, d.Balance.MaxCopy = config.UnmanagedPlace, &maxCopy
			p := planOf(d, s)
			noErrors(t, p)
			assert.Equal(t, want, p.Summary.BytesToCopy)
		})
	}
}

// The topic fills broker 1 even sooner, so the plan makes nothing worse.
func TestAPlanNamesADiskThatGetsCopiesAndFillsWithinAnHour(t *testing.T) {
	for rate, want := range map[int64]bool{gigabyte: true, gigabyte / 100: false} {
		t.Run(fmt.Sprintf("rate=%v", rate), func(t *testing.T) {
			s := withFreeSpace(given.Cluster(2, 0, storedOn("t", 1, 10)), 500, 900)
			s.Topics[0].Partitions[0].WriteRate = state.KnownRate(rate)
			p := planOf(drain(desired(declaredTopic("t", 1, 1)), 1), s)
			assert.Equal(t, want, reports(p, "disk_will_fill"), "%v", codes(p))
		})
	}
}
