package workflow

import (
	"context"
	"errors"
	"os"
	"strconv"
	"time"

	"ballast/apply"
	"ballast/config/diag"
	"ballast/config/units"
	"ballast/internal/files"
	"ballast/state"
	"ballast/state/kafka"
)

const (
	defaultTrafficWindow = time.Minute // used if a plan needs rates and -traffic is not set
	minTrafficWindow     = time.Second
)

// NoTraffic is the value of Options.Traffic that turns measuring off.
const NoTraffic = "none"

// TrafficMeter measures what producers and consumers do, from the offsets in two snapshots. Without
// a window or a file it measures nothing.
type TrafficMeter struct {
	view     View
	window   time.Duration
	file     string
	optional bool // nobody asked for it, so an idle cluster is not waited for

	earlier *state.Snapshot // rates are the mean since then
	next    *state.Snapshot // replaces earlier once it is a window old
}

// TrafficMeter returns the meter that Options.Traffic asks for.
func (ws *Workspace) TrafficMeter() (*TrafficMeter, error) {
	t := &TrafficMeter{view: ws.View}
	text := ws.Options.Traffic
	if text == "" || text == NoTraffic {
		return t, nil
	}
	invalid := "Invalid -traffic " + strconv.Quote(text)
	window, err := units.ParseDuration(text)
	if err == nil && window < minTrafficWindow {
		return nil, diag.Fail(invalid, "Use at least %s. For rates within 10%%, use 30s or more.", minTrafficWindow)
	}
	if err == nil {
		t.window = window
		return t, nil
	}
	if _, err := os.Stat(text); errors.Is(err, os.ErrNotExist) {
		return nil, diag.Fail(invalid, "Use a time such as 60s, or a file that `ballast snapshot -out FILE` has written.")
	}
	t.file = text
	t.earlier, _, err = files.ReadSnapshot(text)
	return t, err
}

func (t *TrafficMeter) wanted() bool { return t.window > 0 || t.file != "" }

// read reads a cluster, with its rates if they are wanted. With a window, the first call waits
// for it; later ones compare with a reading that is at least that old.
func (t *TrafficMeter) read(ctx context.Context, client *kafka.Client) (*state.Snapshot, error) {
	if !t.wanted() {
		return client.Snapshot(ctx)
	}
	if t.earlier == nil {
		first, err := ReadWithOffsets(ctx, client)
		if err != nil {
			return nil, err
		}
		if t.optional && isIdle(ctx, client, first) {
			return first, ctx.Err()
		}
		t.earlier = first
		if err := t.view.Wait(ctx, "Measuring traffic", t.window); err != nil {
			return nil, err
		}
	}
	snap, err := ReadWithOffsets(ctx, client)
	if err != nil {
		return nil, err
	}
	switch {
	case t.next == nil:
		t.next = snap
	case t.window > 0 && snap.TakenAt.Sub(t.next.TakenAt) >= t.window:
		t.earlier = t.next
		t.next = snap
	}
	return snap, t.measure(snap)
}

// measure sets the rates of a snapshot.
func (t *TrafficMeter) measure(snap *state.Snapshot) error {
	summary := "Cannot measure traffic since " + strconv.Quote(t.file)
	if t.file != "" && (lacksOffsets(t.earlier) || lacksOffsets(snap)) {
		return diag.Fail(summary, "One of the snapshots has no offsets. Take it again: ballast snapshot -out FILE")
	}
	err := snap.MeasureTraffic(t.earlier)
	if err != nil && t.file != "" {
		return diag.Fail(summary, "Use an earlier snapshot of the same cluster: %v.", err)
	}
	return err
}

// measureSaved sets the rates of a snapshot from a file. Without -traffic, it keeps its own.
func (t *TrafficMeter) measureSaved(snap *state.Snapshot) error {
	switch {
	case t.window > 0:
		return diag.Fail("-traffic with a time needs a live cluster",
			"Use -traffic with an earlier snapshot, or save the rates: ballast snapshot -traffic 60s -out FILE")
	case t.file != "":
		return t.measure(snap)
	}
	return nil
}

// lacksOffsets reports whether a snapshot has partitions, and none has offsets.
func lacksOffsets(snap *state.Snapshot) bool {
	for _, p := range snap.Partitions {
		if p.Offsets != nil {
			return false
		}
	}
	return len(snap.Topics) > 0
}

// ReadWithOffsets reads a cluster with its offsets.
func ReadWithOffsets(ctx context.Context, client *kafka.Client) (*state.Snapshot, error) {
	snap, err := client.Snapshot(ctx)
	if err != nil {
		return nil, err
	}
	return snap, client.AddOffsets(ctx, snap)
}

// isIdle reports whether nothing is written in the second after a snapshot. That is too short
// to call the rates zero, so they stay unknown.
func isIdle(ctx context.Context, client *kafka.Client, snap *state.Snapshot) bool {
	_ = apply.WallClock{}.Sleep(ctx, minTrafficWindow) // the caller checks ctx
	offsets, _ := client.PartitionOffsets(ctx, snap.OffsetQueries())
	for tp, p := range snap.Partitions {
		if p.Offsets != nil && offsets[tp].Latest > p.Offsets.Latest {
			return false
		}
	}
	return true
}

// MeasuredCluster is a cluster whose snapshots have the rates that -traffic asks for.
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
