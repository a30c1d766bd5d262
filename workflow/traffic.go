package workflow

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"sync"
	"time"

	"ballast/apply"
	"ballast/config/diag"
	"ballast/config/units"
	"ballast/planner/findings"
	"ballast/state"
	"ballast/state/kafka"
)

// This file sends the reads from which package state calculates traffic rates. Rates are either the mean of
// the last day, from record timestamps, or measured between two readings of the cluster.

// Options.Traffic is a duration or one of these values. DayTraffic asks for the mean of the last day, and
// NoTraffic turns measuring off.
const (
	DayTraffic = "day"
	NoTraffic  = "none"
)

const (
	minTrafficWindow = time.Second
	maxTrafficWindow = time.Hour

	// sampleReadings is the most readings that trafficMeter.sample takes.
	sampleReadings = 4
	// dayRatesLifetime is how long the mean rates of the last day are cached, for commands that read a
	// cluster repeatedly.
	dayRatesLifetime = 5 * time.Minute
	// lowSpaceRatesLifetime replaces dayRatesLifetime while a disk is low on space.
	lowSpaceRatesLifetime = 30 * time.Second
)

// trafficMeter adds the rates of producers and consumers to the snapshots of one cluster.
type trafficMeter struct {
	reporter Reporter
	isOn     bool
	// window is the time between the two readings that are compared. 0 means the mean of the last day.
	window time.Duration
	// sampleInterval is the time between two readings of the method sample. Some tests set it to 0.
	sampleInterval time.Duration
	// journalTopic is "" if it is unknown.
	journalTopic string
	// isWanted selects the topics to read. If it is nil, all are read.
	isWanted func(*state.Topic) bool
	// beforeWait is nil, or gets a snapshot without rates before the meter waits for further readings.
	beforeWait func(context.Context, *state.Snapshot)

	// dayRates caches the mean rates of the last day. It is the latest snapshot for which all of them were measured.
	dayRates *state.Snapshot

	// windowStart is the reading that new readings are compared with.
	windowStart *state.Snapshot
	// nextWindowStart is a newer reading. Once it is one window old, it becomes windowStart.
	nextWindowStart *state.Snapshot
	// samples gives the record sizes of compacted topics. It is measured once, and serves all later windows too.
	samples *state.Samples
}

// These constants tell workspace.trafficMeter whether to measure if Options.Traffic is not set.
const (
	measureByDefault = true
	measureOnRequest = false
)

// trafficMeter returns the meter that Options.Traffic asks for. Without that option, it takes the mean
// of the last day if byDefault is set, and otherwise measures nothing.
func (ws *workspace) trafficMeter(byDefault bool) (*trafficMeter, error) {
	text := ws.Options.Traffic
	t := &trafficMeter{reporter: ws.Options.Reporter, sampleInterval: ws.Options.SampleInterval}
	if ws.Loaded != nil && ws.Loaded.Desired != nil {
		t.journalTopic = ws.Loaded.Desired.Journal.Topic
	}
	switch text {
	case "":
		t.isOn = byDefault
		return t, nil
	case NoTraffic:
		return t, nil
	}
	t.isOn = true
	if text != DayTraffic {
		window, err := units.ParseDuration(text)
		if err != nil || window < minTrafficWindow || window > maxTrafficWindow {
			return nil, diag.Fail("Invalid -traffic "+strconv.Quote(text),
				"Use `day` for the mean of the last 24 hours. "+
					"To measure the current traffic, give a duration from 1s to 1h. To skip measuring, use `none`.")
		}
		t.window = window
	}
	if ws.Options.Snapshot != "" || ws.Options.Sandbox != "" {
		return nil, diag.Fail("-traffic needs a live cluster",
			"Leave it out: a snapshot has the rates that were measured when it was taken.")
	}
	return t, nil
}

// read reads a cluster, with its rates if the meter is on.
func (t *trafficMeter) read(ctx context.Context, client *kafka.Client) (*state.Snapshot, error) {
	return t.readWith(ctx, client, func(*state.Snapshot) {})
}

// readWith is like read, but also calls addRest once, to add other parts to the snapshot. For the rates of the last
// day, that happens while the sample's first reading is not yet due. So addRest must not depend on rates.
func (t *trafficMeter) readWith(
	ctx context.Context, client *kafka.Client, addRest func(*state.Snapshot),
) (snap *state.Snapshot, err error) {
	if t.isOn && t.window > 0 {
		snap, err = t.readWindow(ctx, client)
	} else {
		snap, err = client.SnapshotOf(ctx, t.isWanted)
	}
	if err != nil {
		return nil, err
	}
	if t.isOn && t.window == 0 {
		return snap, t.addLastDay(ctx, client, snap, func() { addRest(snap) })
	}
	addRest(snap)
	return snap, ctx.Err()
}

// addLastDay adds the offsets and the mean rates of the last day to a snapshot. It calls meanwhile once, before
// any wait. It returns an error only if ctx ends.
func (t *trafficMeter) addLastDay(
	ctx context.Context, client *kafka.Client, snap *state.Snapshot, meanwhile func(),
) error {
	lifetime := dayRatesLifetime
	if len(snap.BrokersLowOnSpace()) > 0 {
		lifetime = lowSpaceRatesLifetime
	}
	if t.dayRates != nil && snap.TakenAt.Sub(t.dayRates.TakenAt) < lifetime {
		snap.CopyTraffic(t.dayRates)
		meanwhile()
		return nil
	}
	const withGroups = true
	err := t.measureLastDay(ctx, client, snap, withGroups, meanwhile)
	// Incomplete rates are not cached, so that the next reading tries again.
	if err == nil && !snap.IsUnread(state.TrafficParts...) {
		t.dayRates = snap
	}
	return err
}

// measureLastDay is like addLastDay, but has no cache. If withGroups is set, it also fetches the offsets of the
// consumer groups. Without those offsets, the snapshot gets only the rates of producers.
func (t *trafficMeter) measureLastDay(
	ctx context.Context, client *kafka.Client, snap *state.Snapshot, withGroups bool, meanwhile func(),
) error {
	addOffsets := client.AddLogOffsets
	if withGroups {
		addOffsets = client.AddOffsets
	}
	// Look up the day's first record of each log before reading the offsets. Records can be deleted between these two
	// requests. In the opposite order, the offsets would still count the deleted records as part of the log.
	firstOfDay := client.FirstRecords(ctx, snap, snap.DayQueries(time.Now()))
	if err := addOffsets(ctx, snap); err != nil {
		return err
	}
	// Some logs cover only part of the day. A recent record shows whether producers still write to such a log.
	recentRecords := client.FirstRecords(ctx, snap, snap.RecentQueries(firstOfDay))
	// For some logs, such as compacted ones, timestamps and sizes do not give the rate. Watch those logs grow.
	samples, queries := snap.NewDaySamples(firstOfDay, recentRecords, t.journalTopic)
	meanwhile()
	if len(queries) > 0 && t.beforeWait != nil {
		t.beforeWait(ctx, snap)
	}
	t.sample(ctx, client, snap, samples, queries)
	snap.MeasureLastDay(firstOfDay, recentRecords, samples)
	return ctx.Err()
}

// sample measures how fast the queried partitions grow, starting from their offsets and sizes in snap. It reads the
// partitions again at fixed times after snap.TakenAt: with a sampleInterval of 1s, after 1s, 2s, 3s and 4s. It stops
// as soon as the samples need no more readings.
func (t *trafficMeter) sample(
	ctx context.Context, client *kafka.Client, snap *state.Snapshot, samples *state.Samples, queries []state.OffsetQuery,
) {
	for n := 1; n <= sampleReadings && len(queries) > 0; n++ {
		due := snap.TakenAt.Add(time.Duration(n) * t.sampleInterval)
		if t.skipsReading(n, due) {
			continue
		}
		if err := (apply.WallClock{}).Sleep(ctx, time.Until(due)); err != nil {
			break
		}
		if samples.Add(client.ReadLogs(ctx, snap, queries)); !samples.NeedMoreReadings() {
			break
		}
	}
}

// skipsReading reports whether sample leaves out its nth reading, which is due at the given time. In a large cluster,
// one reading can take longer than the interval. Overdue readings are then skipped, so that sampling still ends soon.
func (t *trafficMeter) skipsReading(n int, due time.Time) bool {
	if n == 1 {
		return false // Without any reading, there would be nothing to compare with the snapshot.
	}
	if t.sampleInterval <= 0 {
		return false // Without an interval, every reading would be overdue.
	}
	return time.Now().After(due)
}

// readWindow reads a cluster, and calculates its rates by comparing with an earlier reading. The first call
// waits for the length of the window. Later calls do not wait: they use a reading that is at least one window
// old.
func (t *trafficMeter) readWindow(ctx context.Context, client *kafka.Client) (*state.Snapshot, error) {
	if t.windowStart == nil {
		if err := t.awaitFirstWindow(ctx, client); err != nil {
			return nil, err
		}
	}
	snap, err := t.readWithOffsets(ctx, client)
	if err != nil {
		return nil, err
	}
	t.advanceWindowStart(snap)
	snap.MeasureTraffic(t.windowStart, t.samples)
	return snap, nil
}

// awaitFirstWindow takes the first reading as windowStart, and waits for the length of the window. While it waits, it
// samples the compacted topics.
func (t *trafficMeter) awaitFirstWindow(ctx context.Context, client *kafka.Client) error {
	first, err := t.readWithOffsets(ctx, client)
	if err != nil {
		return err
	}
	if t.beforeWait != nil {
		t.beforeWait(ctx, first)
	}
	var sampling sync.WaitGroup
	queries := first.CompactedQueries()
	t.samples = first.NewSamples(queries)
	sampling.Go(func() { t.sample(ctx, client, first, t.samples, queries) })
	err = t.reporter.Wait(ctx, "Measuring traffic", t.window)
	sampling.Wait()
	if err != nil {
		return err
	}
	t.windowStart = first
	return nil
}

// advanceWindowStart keeps windowStart recent, but always at least one window older than the latest reading.
//
// For example, the window is 60s, and there are readings at 0s, 60s, 90s and 120s. The readings at 60s and 90s are
// compared with the one at 0s. At 120s, the reading at 60s is old enough, and becomes windowStart.
func (t *trafficMeter) advanceWindowStart(latest *state.Snapshot) {
	switch {
	case t.nextWindowStart == nil:
		t.nextWindowStart = latest
	case latest.TakenAt.Sub(t.nextWindowStart.TakenAt) >= t.window:
		t.windowStart = t.nextWindowStart
		t.nextWindowStart = latest
	}
}

// readWithOffsets reads a cluster with its offsets. It fails if the metadata cannot be read, or if ctx ends.
func (t *trafficMeter) readWithOffsets(ctx context.Context, client *kafka.Client) (*state.Snapshot, error) {
	snap, err := client.SnapshotOf(ctx, t.isWanted)
	if err != nil {
		return nil, err
	}
	return snap, client.AddOffsets(ctx, snap)
}

// measuredCluster is a client that adds traffic rates to each snapshot that it reads.
type measuredCluster struct {
	*kafka.Client
	Traffic *trafficMeter
	ws      *workspace
}

// Snapshot reads the cluster, with its rates and voters. If no broker responds at its advertised address, it
// returns what the bootstrap address shows: see state.Snapshot.NoBrokerResponds.
func (m measuredCluster) Snapshot(ctx context.Context) (*state.Snapshot, error) {
	snap, err := m.Traffic.readWith(ctx, m.Client, func(snap *state.Snapshot) {
		m.AddVoters(ctx, snap)
		m.ws.addClassicGroups(ctx, m.ws.declarations(), snap)
		m.addBrokersACLs(ctx, snap)
		m.ws.noteJournalHealth(snap)
		m.ws.noteEmptyBrokers(snap)
	})
	if failure, ok := errors.AsType[*kafka.AddressError](err); ok && failure.Snapshot != nil {
		return failure.Snapshot, nil
	}
	return snap, err
}

// addBrokersACLs reads the ACLs if the brokers can need some. Only a warning depends on them, so it does without them
// if they are denied, or if they would make a report wait for a broker that does not respond.
func (m measuredCluster) addBrokersACLs(ctx context.Context, snap *state.Snapshot) {
	isSilent := func(u state.Unread) bool { return u.Address != "" }
	if findings.BrokersMayNeedACLs(snap) && !slices.ContainsFunc(snap.UnexpectedUnread(), isSilent) {
		if access, err := m.Access(ctx); err == nil && access.Unreadable == "" {
			snap.Access = access
		}
	}
}
