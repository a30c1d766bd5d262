package workflow

import (
	"context"
	"maps"
	"slices"

	"ballast/apply/journal"
	"ballast/config"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/state/kafka"
	"ballast/workflow/merge"
	"ballast/workflow/report/status"
)

// Cluster is a connected cluster with its journal. It is for commands that need no plan, such as cancel.
type Cluster struct {
	// Config has only the blocks that Open has loaded.
	Config *config.Desired
	Client *kafka.Client
	// Journal is not locked yet.
	Journal *journal.Journal

	ws      *workspace
	traffic *trafficMeter
}

// Open connects to a cluster and opens its journal. It loads the cluster and journal blocks, and the blocks
// of the given kinds, such as "apply". It fails if these blocks have errors, or if the cluster cannot be
// reached. The caller must close the result.
func Open(ctx context.Context, o Options, kinds ...string) (*Cluster, error) {
	ws := newWorkspace(o)
	ws.needOnly(kinds...)
	ws.Options.Config.Cache = &config.Cache{} // ws.declarations loads the other blocks of the same files.
	traffic, err := ws.trafficMeter(measureByDefault)
	if err != nil {
		return nil, err
	}
	if err := ws.open(ctx); err != nil {
		ws.close()
		return nil, err
	}
	return &Cluster{Config: ws.Loaded.Desired, Client: ws.Client, Journal: ws.Journal, ws: ws, traffic: traffic}, nil
}

// Close releases the lock, if it is held, and closes the connections.
func (c *Cluster) Close() { c.ws.close() }

// String names the cluster for a confirmation prompt: `cluster "prod" (id "4L6g")`.
func (c *Cluster) String() string { return c.ws.describeCluster() }

// HasLocalJournal reports whether the journal is a file, which other machines do not share.
func (c *Cluster) HasLocalJournal() bool { return c.ws.topicLog == nil }

// PrepareCancel requires a controller, and keeps the cancel from waiting for a new journal. It also makes the error of
// an unavailable journal say how to cancel without it.
func (c *Cluster) PrepareCancel(ctx context.Context) error {
	c.ws.isCancelling = true
	if err := c.RequireController(ctx); err != nil {
		return err
	}
	err := c.ws.bypassLateJournal(ctx)
	c.Journal = c.ws.Journal
	return err
}

// PrepareStatusRead shortens the time that all later reads of c.Client wait for the controller, because a status can
// be reported without a controller. It returns what status.Read needs to report on the cluster.
func (c *Cluster) PrepareStatusRead() status.Source {
	c.Client.LimitWaitForController(urgentControllerTimeout)
	return status.Source{
		Cluster: measuredCluster{Client: c.Client, Traffic: c.traffic, ws: c.ws},
		Journal: c.Journal,
		Config:  c.ws.declarations(),
	}
}

// OnWaitForTraffic passes show a report without rates whenever reading from the source is about to wait for them.
func (c *Cluster) OnWaitForTraffic(from status.Source, show func(*status.Report)) {
	c.traffic.beforeWait = func(ctx context.Context, snap *state.Snapshot) {
		from.Cluster = clusterAsRead{Cluster: c.Client, snap: snap}
		report, err := status.Read(ctx, from, nil) // The full report follows, or else its error.
		// If a broker is low on space, only the rates show whether the cluster is really healthy.
		if err == nil && (report.Causes > 0 || len(snap.BrokersLowOnSpace()) == 0) {
			show(report)
		}
	}
}

// clusterAsRead is a cluster whose snapshot has already been read.
type clusterAsRead struct {
	status.Cluster
	snap *state.Snapshot
}

func (c clusterAsRead) Snapshot(context.Context) (*state.Snapshot, error) { return c.snap, nil }

// MarkCancelledChanges keeps `ballast apply -changed` from restarting the copies that `ballast cancel` has stopped.
//
// For example, a commit raises a topic's replication factor, and somebody cancels the copies. The journal still lists
// that change as unfinished, in a journal.Cursor. The next `apply -changed` would therefore start the copies again.
// To prevent that, this method marks the change as cancelled in the cursor. merge.Cancelled decides which changes
// get the mark: those that were copying replicas, except repairs of a dead broker or disk.
//
// The result names the marked changes. After an error, it names those that were saved before the error. The caller
// must hold the journal's lock.
func (c *Cluster) MarkCancelledChanges(ctx context.Context) (cancelled []plans.Key, err error) {
	recorded, err := c.Journal.Read(ctx)
	if err != nil {
		return nil, err
	}
	cursors := recorded.Cursors()
	for _, name := range slices.Sorted(maps.Keys(cursors)) {
		cursor, keys := merge.Cancelled(cursors[name])
		if len(keys) == 0 {
			continue
		}
		if err := c.ws.saveCursor(ctx, name, cursor); err != nil {
			return cancelled, err
		}
		cancelled = append(cancelled, keys...)
	}
	return cancelled, nil
}
