package apply

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"ballast/apply/internal/disks"
	"ballast/internal/phrase"
	"ballast/planner/findings"
	"ballast/state"
)

// fullDisks returns warnings for the log dirs that received copies, and are nearly full or will be soon. The user needs
// to know, because ballast stops watching them when the run ends. The function reads the cluster only if the run's
// last readings suggest such a log dir.
func fullDisks(l *loop) (warnings []string) {
	suspects := l.disks.Filling(findings.FullSoon)
	if len(suspects) == 0 {
		return nil
	}
	live, err := l.session.Cluster.Snapshot(l.session.ReadCtx)
	if err != nil {
		live = &state.Snapshot{} // An empty snapshot gives no forecasts, so newFullDisk uses the last readings.
	}
	// Each partition gets the higher of two write rates: its growth during the run, or the last rate of its producers.
	live.MeasureGrowth(l.job.Initial.Snapshot, l.session.Clock.Now().Sub(l.job.Initial.At))
	for tp, rate := range l.disks.WriteRates {
		if p := live.Partition(tp); p != nil && rate > p.WriteRate.BytesPerSecond {
			p.WriteRate = state.KnownRate(rate)
		}
	}
	forecast := state.NewDiskForecast(live, live, nil) // The run is over, so the live cluster is also the planned one.
	var filling, nearlyFull []fullDisk
	for _, dir := range suspects {
		d := newFullDisk(dir, forecast.LogDir(dir.Broker, dir.Path))
		switch {
		case d.fills && d.fullIn <= findings.FullSoon:
			filling = append(filling, d)
		case d.NearlyFull():
			nearlyFull = append(nearlyFull, d)
		}
	}
	if len(filling) > 0 {
		slices.SortStableFunc(filling, func(a, b fullDisk) int { return cmp.Compare(a.fullIn, b.fullIn) })
		first := filling[0]
		growing := findings.FastestGrowing(first.forecast, first.fullIn)
		lead := fmt.Sprintf("%s, and fills up in %s. %s", describeFreeSpace(first), phrase.Roughly(first.fullIn), growing)
		warnings = append(warnings, fullDiskWarning(lead, "Also full within an hour", filling[1:]))
	}
	if len(nearlyFull) > 0 {
		lead := describeFreeSpace(nearlyFull[0]) + "."
		warnings = append(warnings, fullDiskWarning(lead, "Also nearly full", nearlyFull[1:]))
	}
	return warnings
}

// fullDisk is a log dir at the end of a run. If fills is true, fullIn is the time until the log dir is full.
type fullDisk struct {
	*disks.LogDir
	forecast *state.Disk
	fullIn   time.Duration
	fills    bool
}

// newFullDisk takes the free space from the forecast, or from the run's last reading if the forecast is nil.
func newFullDisk(dir *disks.LogDir, forecast *state.Disk) fullDisk {
	d := fullDisk{LogDir: new(*dir), forecast: forecast} // Copy dir, so that the run's reading stays as it is.
	if forecast != nil {
		d.Usable.Bytes = forecast.Capacity - forecast.Used
	}
	d.fullIn, d.fills = forecast.FullIn() // A nil forecast never fills.
	return d
}

// describeFreeSpace returns a sentence without a full stop.
func describeFreeSpace(d fullDisk) string {
	return fmt.Sprintf("The %s has only %s of %s free", d, phrase.Bytes(d.Usable.Bytes), phrase.Bytes(d.Total.Bytes))
}

// fullDiskWarning joins the lead, which describes one log dir, the names of the other log dirs, and advice.
func fullDiskWarning(lead, othersLabel string, others []fullDisk) string {
	text := lead
	if len(others) > 0 {
		text += fmt.Sprintf(" %s: %s.", othersLabel, phrase.List("%s", others))
	}
	return text + " If a log dir fills up, it goes offline. Lower the retention, or add disk space."
}
