package workflow

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"time"

	"ballast/apply"
	"ballast/config/diag"
	"ballast/config/units"
	"ballast/state"
	"ballast/state/kafka"
)

// The values of Options.Traffic besides a duration.
const (
	DayTraffic = "day"  // the mean of the last day
	NoTraffic  = "none" // no rates
)

const (
	minTrafficWindow = time.Second
	maxTrafficWindow = time.Hour

	// sampleReadings is how often the logs of a sample are read again, if one of them is written.
	sampleReadings = 4
	// dayRatesLifetime is how long a command that reads a cluster repeatedly keeps the rates of the day.
	dayRatesLifetime = 5 * time.Minute
)

// TrafficMeter adds the rates of producers and consumers to the snapshots of one cluster.
type TrafficMeter struct {
	view           View
	isOn           bool
	window         time.Duration // 0 for the last day
	sampleInterval time.Duration

	earlier *state.Snapshot // it has the rates of the day, or starts the window
	next    *state.Snapshot // replaces earlier once it is a window old
	samples *state.Samples  // of the compacted topics, at the start of the first window
}

// TrafficMeter returns the meter that Options.Traffic asks for. Without that option, it takes the mean
// of the last day if byDefault is set, and otherwise measures nothing.
func (ws *Workspace) TrafficMeter(byDefault bool) (*TrafficMeter, error) {
	text := ws.Options.Traffic
	t := &TrafficMeter{view: ws.View, isOn: text != NoTraffic && (text != "" || byDefault), sampleInterval: ws.Options.SampleInterval}
	if text == "" || text == NoTraffic {
		return t, nil
	}
	if text != DayTraffic {
		var err error
		if t.window, err = units.ParseDuration(text); err != nil || t.window < minTrafficWindow || t.window > maxTrafficWindow {
			return nil, diag.Fail("Invalid -traffic "+strconv.Quote(text),
				"Use day for the mean of the last day, a time from 1s to 1h to measure from now on, or none.")
		}
	}
	if ws.Options.Snapshot != "" || ws.Options.Sandbox != "" {
		return nil, diag.Fail("-traffic needs a live cluster", "Leave it out: a snapshot has the rates that were measured when it was taken.")
	}
	return t, nil
}

// read reads a cluster, with its rates if the meter is on.
func (t *TrafficMeter) read(ctx context.Context, client *kafka.Client) (*state.Snapshot, error) {
	if t.isOn && t.window > 0 {
		return t.readWindow(ctx, client)
	}
	snap, err := client.Snapshot(ctx)
	if err != nil || !t.isOn {
		return snap, err
	}
	return snap, t.addLastDay(ctx, client, snap)
}

// addLastDay adds the offsets and the mean rates of the last day to a snapshot. The error is that of ctx.
func (t *TrafficMeter) addLastDay(ctx context.Context, client *kafka.Client, snap *state.Snapshot) error {
	if t.earlier != nil && snap.TakenAt.Sub(t.earlier.TakenAt) < dayRatesLifetime {
		snap.CopyTraffic(t.earlier)
		return nil
	}
	// The lookup comes first. Otherwise a log that is purged in between would seem to have older records.
	day := client.FirstRecords(ctx, snap, snap.DayQueries(time.Now()))
	if err := client.AddOffsets(ctx, snap); err != nil {
		return err
	}
	recent := client.FirstRecords(ctx, snap, snap.RecentQueries(day))
	snap.MeasureLastDay(day, recent, t.sample(ctx, client, snap, snap.DaySampleQueries(day)))
	if !snap.IsUnread(state.TrafficParts...) { // else the next reading tries again
		t.earlier = snap
	}
	return ctx.Err()
}

// sample reads some logs of a snapshot again after an interval, and a few more times if one is written.
func (t *TrafficMeter) sample(ctx context.Context, client *kafka.Client, snap *state.Snapshot, queries []state.OffsetQuery) *state.Samples {
	if len(queries) == 0 {
		return nil
	}
	samples := snap.NewSamples(queries)
	due := snap.TakenAt
	for i := range sampleReadings {
		due = due.Add(t.sampleInterval)
		isLate := i > 0 && t.sampleInterval > 0 && time.Now().After(due) // a large cluster is read less often
		if isLate {
			continue
		}
		if (apply.WallClock{}).Sleep(ctx, time.Until(due)) != nil || !samples.Add(client.ReadLogs(ctx, snap, queries)) {
			break
		}
	}
	return samples
}

// readWindow reads a cluster with its rates since an earlier reading. The first call waits for the
// window. Later ones compare with a reading that is at least that old.
func (t *TrafficMeter) readWindow(ctx context.Context, client *kafka.Client) (*state.Snapshot, error) {
	if t.earlier == nil {
		first, err := ReadWithOffsets(ctx, client)
		if err != nil {
			return nil, err
		}
		var sampling sync.WaitGroup
		sampling.Go(func() { t.samples = t.sample(ctx, client, first, first.CompactedQueries()) })
		err = t.view.Wait(ctx, "Measuring traffic", t.window)
		sampling.Wait()
		if err != nil {
			return nil, err
		}
		t.earlier = first
	}
	snap, err := ReadWithOffsets(ctx, client)
	if err != nil {
		return nil, err
	}
	switch {
	case t.next == nil:
		t.next = snap
	case snap.TakenAt.Sub(t.next.TakenAt) >= t.window:
		t.earlier = t.next
		t.next = snap
	}
	snap.MeasureTraffic(t.earlier, t.samples)
	return snap, nil
}

// ReadWithOffsets reads a cluster with its offsets.
func ReadWithOffsets(ctx context.Context, client *kafka.Client) (*state.Snapshot, error) {
	snap, err := client.Snapshot(ctx)
	if err != nil {
		return nil, err
	}
	return snap, client.AddOffsets(ctx, snap)
}

// MeasuredCluster is a cluster whose snapshots have the rates of a meter.
type MeasuredCluster struct {
	*kafka.Client
	Traffic *TrafficMeter
}

// Snapshot reads the cluster, with its rates. If no broker answers at its advertised address, it
// returns what the bootstrap address shows: see state.Snapshot.NoBrokerAnswers.
func (m MeasuredCluster) Snapshot(ctx context.Context) (*state.Snapshot, error) {
	snap, err := m.Traffic.read(ctx, m.Client)
	if failure, ok := errors.AsType[*kafka.AddressError](err); ok && failure.Snapshot != nil {
		return failure.Snapshot, nil
	}
	return snap, err
}
