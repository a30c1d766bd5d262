package workflow

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"ballast/apply/journal"
	"ballast/config"
	"ballast/config/diag"
	"ballast/findings"
	"ballast/internal/files"
	"ballast/plans"
	"ballast/state"
	"ballast/state/kafka"
)

// Options says where a command finds its configuration, its cluster and its journal.
type Options struct {
	Tool         string // such as "ballast 0.1.0"
	Dir          string // the configuration's directory
	Config       config.Options
	Connect      ConnectFlags
	LocalJournal string // a directory that replaces the configured journal, or ""

	Snapshot       string        // a file that replaces the cluster, or ""
	MaxSnapshotAge time.Duration // 0 allows any age
	Sandbox        string        // the snapshot file that a rehearsal starts from, or ""
	Traffic        string        // "" for the default of the command, DayTraffic, NoTraffic or a duration
	SampleInterval time.Duration // between two readings of a log whose timestamps do not show its rate

	Targets      []string         // globs of the addresses to plan; none for all
	Throttle     *config.Throttle // replaces the configured one, unless it is nil
	ThrottleFlag string           // the same as it was typed, or ""
	WhatIf       bool             // see planner.Options

	// HasFlag reports whether a command has a flag. Suggested commands inherit only those.
	HasFlag func(command, flag string) bool
	// RepairFlags are added to the apply that is suggested if the journal's brokers are down.
	RepairFlags []string
}

// View shows what happens on the way. The caller shows results and returned errors.
type View interface {
	// Notice shows a warning or a remark.
	Notice(text string)
	// Diagnostics shows errors and warnings with their source lines.
	Diagnostics(loaded *config.Loaded, diags []diag.Diagnostic)
	// GroupedDiagnostics is Diagnostics for a list in which many topics can have the same entry.
	GroupedDiagnostics(loaded *config.Loaded, diags []diag.Diagnostic)
	// Resuming shows the plan that a run continues.
	Resuming(p *plans.Plan)
	// Wait waits, and says why. It returns the error of ctx if that ends first.
	Wait(ctx context.Context, why string, length time.Duration) error
}

// Workspace is a cluster with the configuration and the journal that belong to it.
type Workspace struct {
	Options Options
	View    View
	Loaded  *config.Loaded   // nil until it is loaded
	Client  *kafka.Client    // nil until it is connected
	Journal *journal.Journal // nil until it is opened

	topicLog         *kafka.Log       // Journal's log, if that is in the cluster
	scope            plans.Scope      // LoadValid ignores errors at other addresses
	saved            savedSnapshot    // set by loadForPlan
	rehearsedCluster string           // the label in the snapshot of Options.Sandbox
	declaredThrottle *config.Throttle // set if Options.Throttle has replaced it in Loaded
}

// Close closes whatever is open.
func (ws *Workspace) Close() {
	if ws.Journal != nil {
		ws.Journal.Close()
	}
	if ws.Client != nil {
		ws.Client.Close()
	}
}

// Open loads the configuration, and opens its cluster and its journal.
func (ws *Workspace) Open(ctx context.Context) error {
	if err := ws.Connect(ctx); err != nil {
		return err
	}
	return ws.OpenJournal(ctx, nil)
}

// Connect loads the configuration and connects to its cluster. If the options name the cluster,
// it needs no configuration.
func (ws *Workspace) Connect(ctx context.Context) error {
	if err := ws.LoadForCluster(); err != nil {
		return err
	}
	return ws.dial(ctx)
}

// dial connects to the cluster of the loaded configuration, or to that of a rehearsal.
func (ws *Workspace) dial(ctx context.Context) (err error) {
	if err := ws.checkLabel("snapshot", ws.rehearsedCluster); err != nil {
		return err
	}
	ws.Client, err = Dial(ctx, ws.Options.Connect, ws.Loaded.Desired)
	return err
}

// ReadState loads the configuration, and returns the snapshot of the options or else that of the
// live cluster. A snapshot file needs no configuration.
func (ws *Workspace) ReadState(ctx context.Context) (*state.Snapshot, error) {
	if ws.Options.Snapshot == "" {
		if err := ws.Connect(ctx); err != nil {
			return nil, err
		}
		snap, err := ws.Client.Snapshot(ctx)
		if err != nil {
			return nil, ReadError(ctx, err)
		}
		return snap, nil
	}
	if err := ws.LoadOptional(); err != nil {
		return nil, err
	}
	return ws.readSnapshotFile()
}

// readSnapshotFile reads the snapshot of the options, and shows its warnings. The configuration must be loaded.
func (ws *Workspace) readSnapshotFile() (*state.Snapshot, error) {
	snap, warnings, err := files.ReadSnapshot(ws.Options.Snapshot)
	if err != nil {
		return nil, err
	}
	ws.View.Diagnostics(ws.Loaded, warnings)
	return snap, ws.checkLabel("snapshot", snap.ClusterName)
}

// ReadWithUsers is ReadState with consumer groups, ACLs and traffic.
func (ws *Workspace) ReadWithUsers(ctx context.Context) (*state.Snapshot, error) {
	if ws.Options.Snapshot == "" {
		return ws.TakeSnapshot(ctx)
	}
	if _, err := ws.TrafficMeter(false); err != nil {
		return nil, err
	}
	return ws.ReadState(ctx)
}

// TakeSnapshot connects, and reads the cluster with its ACLs, its offsets and its traffic.
func (ws *Workspace) TakeSnapshot(ctx context.Context) (*state.Snapshot, error) {
	traffic, err := ws.TrafficMeter(true)
	if err != nil {
		return nil, err
	}
	if err := ws.Connect(ctx); err != nil {
		return nil, err
	}
	snap, err := traffic.read(ctx, ws.Client)
	if err == nil && !traffic.isOn {
		err = ws.Client.AddOffsets(ctx, snap)
	}
	if err == nil {
		err = ws.Client.AddAccess(ctx, snap)
	}
	if err == nil {
		err = ws.Client.AddValues(ctx, snap, state.ValueKinds)
	}
	if err != nil {
		return nil, ReadError(ctx, err)
	}
	ws.Client.AddFixedOverrides(ctx, snap)
	snap.ClusterName = ws.Loaded.Desired.Cluster.Name
	return ws.Loaded.Desired.Cluster.View(snap), nil
}

// DescribeCluster names the connected cluster for a question: `cluster "prod" (id "4L6g")`.
func (ws *Workspace) DescribeCluster() string {
	name, id := ws.Loaded.Desired.Cluster.Name, ws.Client.ClusterID()
	if name == "" {
		return fmt.Sprintf("cluster %q", id)
	}
	return fmt.Sprintf("cluster %q (id %q)", name, id)
}

// WarnOfUnread names all that a snapshot lacks, for commands whose result does not.
func (ws *Workspace) WarnOfUnread(snap *state.Snapshot) {
	ws.View.Diagnostics(ws.Loaded, findings.Unread(snap.UnexpectedUnread()))
}

// ReadError is the error for a cluster that could not be read, unless the user
// interrupted that.
func ReadError(ctx context.Context, err error) error {
	switch {
	case ctx.Err() != nil:
		return diag.Interrupted()
	case errors.As(err, new(*diag.Failure)):
		return err
	case isConnectionFailure(err):
		return diag.FailAt(diag.Source{}, CodeUnreachable, "Cannot connect to the brokers", "%s", withAdvice(err))
	}
	return diag.Fail("Cannot read the cluster", "%s", withAdvice(err))
}

// isConnectionFailure reports whether a read failed because no broker can be reached.
func isConnectionFailure(err error) bool {
	return errors.As(err, new(*kafka.AddressError)) || state.CauseOf(err).IsConnectionFailure()
}

// withAdvice returns an error's text, and what to try if a broker did not answer.
func withAdvice(err error) string {
	return strings.TrimSpace(err.Error() + "\n" + state.CauseOf(err).Advice())
}
