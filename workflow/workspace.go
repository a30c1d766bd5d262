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
	"ballast/planner/findings"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/state/kafka"
	"ballast/workflow/files"
)

// Options says where a command finds its configuration, its cluster and its journal.
type Options struct {
	// Tool is the program's name and version, such as "ballast 0.1.0".
	Tool string
	// Dir is the directory of the configuration.
	Dir     string
	Config  config.Options
	Connect ConnectFlags
	// LocalJournal is a directory whose journal replaces the configured one, or "".
	LocalJournal string

	// Snapshot is a snapshot file to read instead of the cluster, or "".
	Snapshot string
	// MaxSnapshotAge is the age above which that file is refused. 0 allows any age.
	MaxSnapshotAge time.Duration
	// Sandbox is the snapshot file that a rehearsal starts from, or "".
	Sandbox string
	// Traffic is DayTraffic, NoTraffic, a duration, or "" for the command's default.
	Traffic string
	// SampleInterval is the time between two readings of a log whose timestamps do not show its rate.
	SampleInterval time.Duration

	// Targets has globs of the addresses to plan. If it is empty, everything is planned.
	Targets []string
	// Throttle replaces the configured throttle, unless it is nil.
	Throttle *config.Throttle
	// ThrottleFlag is Throttle as the user typed it, for suggested commands.
	ThrottleFlag string
	// WhatIf treats declared brokers that do not exist as new and empty.
	WhatIf bool

	// HasFlag reports whether a command has a flag, so that a suggested command gets only valid flags.
	HasFlag func(command, flag string) bool
	// RepairFlags are extra flags for the `ballast apply` command that is suggested when the journal's
	// brokers are down.
	RepairFlags []string
}

// View shows messages while a command is working. The caller shows the final result and any returned error.
type View interface {
	// Notice shows a warning or a remark.
	Notice(text string)
	// Diagnostics shows errors and warnings with their source lines.
	Diagnostics(loaded *config.Loaded, diags []diag.Diagnostic)
	// GroupedDiagnostics is like Diagnostics, but merges entries that are the same for many topics.
	GroupedDiagnostics(loaded *config.Loaded, diags []diag.Diagnostic)
	// Resuming shows the plan that a run continues.
	Resuming(p *plans.Plan)
	// Wait waits for a length of time and shows the reason. It returns the error of ctx if ctx ends first.
	Wait(ctx context.Context, why string, length time.Duration) error
}

// Workspace is a cluster with the configuration and the journal that belong to it. A command sets Options and
// View. Loaded, Client and Journal are nil until a method loads, connects or opens them.
type Workspace struct {
	Options Options
	View    View
	Loaded  *config.Loaded
	Client  *kafka.Client
	Journal *journal.Journal

	// topicLog is the log behind Journal if the journal is a Kafka topic, and nil otherwise.
	topicLog *kafka.Log
	// scope decides which errors in the configuration stop LoadValid. Errors at addresses outside of it are
	// ignored.
	scope plans.Scope
	// saved is the snapshot file as loadForPlan has read it.
	saved savedSnapshot
	// rehearsedCluster is the cluster label in the snapshot of Options.Sandbox.
	rehearsedCluster string
	// declaredThrottle keeps the configured throttle after Options.Throttle has overwritten it in Loaded.
	// Until then it is nil.
	declaredThrottle *config.Throttle
}

// Close closes the journal and the connection, if they are open.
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

// Connect loads the configuration and connects to its cluster. If the flags specify the cluster, it needs no
// configuration.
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

// ReadState loads the configuration, and reads the snapshot file or else the live cluster. With a snapshot
// file, the configuration is optional.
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

// readSnapshotFile reads the file of Options.Snapshot, and shows its warnings. The configuration must be
// loaded.
func (ws *Workspace) readSnapshotFile() (*state.Snapshot, error) {
	snap, warnings, err := files.ReadSnapshot(ws.Options.Snapshot)
	if err != nil {
		return nil, err
	}
	ws.View.Diagnostics(ws.Loaded, warnings)
	return snap, ws.checkLabel("snapshot", snap.ClusterName)
}

// ReadWithUsers is like ReadState, but also reads the consumer groups, ACLs and traffic of a live cluster.
func (ws *Workspace) ReadWithUsers(ctx context.Context) (*state.Snapshot, error) {
	if ws.Options.Snapshot == "" {
		return ws.TakeSnapshot(ctx)
	}
	// This call only refuses -traffic, which cannot be used with a snapshot file.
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

// DescribeCluster names the connected cluster for a confirmation prompt: `cluster "prod" (id "4L6g")`.
func (ws *Workspace) DescribeCluster() string {
	name, id := ws.Loaded.Desired.Cluster.Name, ws.Client.ClusterID()
	if name == "" {
		return fmt.Sprintf("cluster %q", id)
	}
	return fmt.Sprintf("cluster %q (id %q)", name, id)
}

// WarnOfUnread shows a warning for the parts of a snapshot that could not be read. It is for commands whose
// result does not list them.
func (ws *Workspace) WarnOfUnread(snap *state.Snapshot) {
	ws.View.Diagnostics(ws.Loaded, findings.Unread(snap.UnexpectedUnread()))
}

// ReadError turns a failed read of the cluster into an error for the user. If ctx has ended, it reports the
// interruption instead.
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
