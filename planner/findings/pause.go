package findings

import (
	"fmt"
	"time"

	"ballast/config"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/state"
)

// UnguardedDisks names the disks that could fill during a pause of the given length, while no run watches them. It
// assumes that all copies in progress finish. It also names each broker that receives a copy, if its space is unknown.
func UnguardedDisks(d *config.Desired, s *state.Snapshot, length time.Duration) (found []Finding) {
	forecast := state.NewDiskForecast(s, s, d.DiskOf)
	var filling []string
	for _, id := range s.LiveBrokers() {
		for _, disk := range separateDisks(forecast.Broker(id)) {
			peak := max(disk.Used, disk.UsedAt(length))
			if *disk.Percent(peak) >= unguardedPercent {
				name := fmt.Sprintf("broker %d", id) + sentenceIf(disk.Path != "", " %q", disk.Path)
				filling = append(filling, fmt.Sprintf("%s (%s free)", name, phrase.Bytes(disk.Capacity-disk.Used)))
			}
		}
	}
	if len(filling) > 0 {
		found = append(found, Finding{
			Code:    "disk_will_fill",
			Summary: "These disks could fill during the pause: " + phrase.List("%s", filling),
			Detail: "ballast does not watch them during a pause, and a pause holds back the moves that would free space. " +
				"Watch them, and cancel any copies to them.",
		})
	}
	var unknown []state.BrokerID
	lacksForecast := func(id state.BrokerID) bool { return forecast.Broker(id) == nil }
	for _, p := range s.Partitions {
		unknown = state.Union(unknown, lists.Filter(p.Adding, lacksForecast)...)
	}
	if len(unknown) > 0 {
		found = append(found, Finding{
			Code:    "disk_unchecked",
			Summary: "Copies continue to " + phrase.Brokers(unknown) + ", whose free space is unknown",
			Detail:  "ballast does not check the disks during the pause. Watch them, or cancel the copies.",
		})
	}
	return found
}

// unguardedPercent is the forecast use from which a disk counts as full. It leaves a margin, because the rates during
// an incident can be above those of the last day.
const unguardedPercent = 95

// separateDisks returns a disk for each log dir of a broker, or the broker's disk if there is only one log dir. The
// argument can be nil.
func separateDisks(broker *state.Disk) []*state.Disk {
	switch {
	case broker == nil:
		return nil
	case len(broker.LogDirs) > 0:
		return broker.LogDirs
	}
	return []*state.Disk{broker}
}
