package apply

import (
	"fmt"
	"time"

	"ballast/apply/internal/disks"
	"ballast/internal/phrase"
	"ballast/planner/findings"
	"ballast/state"
)

// fullSoon is the time within which a disk must fill for the result of a run to name it. Later dates are left to
// status, which has the rates of a whole day.
const fullSoon = time.Hour

// fullDisks describes the log dirs that got copies, and are now nearly full or fill soon. Nobody guards them once
// the run has ended. It reads the cluster only if the run's last readings give a reason.
func fullDisks(l *loop) (warnings []string) {
	suspects := l.disks.Filling(fullSoon)
	if len(suspects) == 0 {
		return nil
	}
	now, err := l.session.Cluster.Snapshot(l.session.ReadCtx)
	if err != nil {
		now = &state.Snapshot{}
	}
	now.MeasureGrowth(l.job.Initial.Snapshot, l.session.Clock.Now().Sub(l.job.Initial.At))
	for tp, rate := range l.disks.WriteRates {
		if p := now.Partition(tp); p != nil && rate > p.WriteRate.BytesPerSecond {
			p.WriteRate = state.KnownRate(rate)
		}
	}
	forecast := state.NewDiskForecast(now, now, nil)
	for _, dir := range suspects {
		if warning := describeFullDisk(dir, forecast.LogDir(dir.Broker, dir.Path)); warning != "" {
			warnings = append(warnings, warning)
		}
	}
	return warnings
}

// describeFullDisk returns the warning about a log dir, or "" if it has enough space. If the forecast is nil, the
// run's last reading decides.
func describeFullDisk(dir *disks.LogDir, forecast *state.Disk) string {
	space := dir.LogDir
	if forecast != nil {
		space.Usable.Bytes = forecast.Capacity - forecast.Used
	}
	free := fmt.Sprintf("The %s has only %s of %s free", dir, phrase.Bytes(space.Usable.Bytes), phrase.Bytes(space.Total.Bytes))
	const advice = "A full log dir goes offline. Lower the retention, or add disk space."
	switch left, fills := forecast.FullIn(); {
	case fills && left <= fullSoon:
		return fmt.Sprintf("%s, and fills up in %s. %s %s", free, phrase.Roughly(left), findings.FastestGrowing(forecast, left), advice)
	case space.NearlyFull():
		return free + ". " + advice
	}
	return ""
}
