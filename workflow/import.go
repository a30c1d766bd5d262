package workflow

import (
	"context"
	"fmt"
	"slices"

	"ballast/apply/temporary"
	"ballast/config/diag"
	"ballast/findings"
	"ballast/internal/files"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/state"
)

// ReadForImport is ReadState with the ACLs. It leaves out a min ISR that an apply has lowered
// during a copy: once it was declared, it would stay.
func (ws *Workspace) ReadForImport(ctx context.Context) (*state.Snapshot, error) {
	snap, err := ws.ReadState(ctx)
	if err != nil || ws.Client == nil {
		return snap, err
	}
	if err := ws.Client.AddAccess(ctx, snap); err != nil {
		return nil, ReadError(ctx, err)
	}
	ws.Client.AddFixedOverrides(ctx, snap)
	if !files.HasConfiguration(ws.Options.Dir) {
		return snap, nil // a new configuration has no journal
	}
	if err := ws.OpenJournal(ctx, nil); err != nil {
		return nil, err
	}
	memory, err := ws.Journal.Read(ctx)
	if err != nil {
		ws.View.Notice("Warning: cannot read the journal: " + phrase.Safe(err.Error()) +
			"\nIf an apply is running, check min_insync_replicas in the result.")
	}
	return temporary.WithoutHolds(snap, memory.SortedSettings()), nil
}

// WhyHosted returns why the cluster that a snapshot was just read from seems to place replicas
// itself, or "". Only the brokers' own refusals count, and not a missing right to move replicas.
func (ws *Workspace) WhyHosted(ctx context.Context, snap *state.Snapshot) (string, error) {
	moves, _ := snap.FindUnread(state.PartReassignments, "")
	switch {
	case snap.NotOffered.Replicas:
		return "The cluster does not list its replicas.", nil
	case snap.Lacks(state.ListReassignmentsAPI):
		return "The cluster does not offer reassignments.", nil
	case moves.Cause.IsDenial():
		return "The cluster denies the list of its moves: " + findings.WhyUnread(moves), nil
	}
	denial, err := ws.Client.ReassignmentDenial(ctx)
	if err != nil {
		return "", ReadError(ctx, fmt.Errorf("asking whether it accepts reassignments: %w", err))
	}
	if denial != nil {
		return "The cluster denies reassignments: " + phrase.Safe(denial.Error()), nil
	}
	return "", nil
}

// importedParts are the parts of a cluster that an import writes down.
var importedParts = []state.Part{
	state.PartTopic, state.PartTopicList, state.PartTopicConfig, state.PartMetadata, state.PartReassignments, state.PartACLs,
}

// CheckImport warns of all that could not be read for an import. It returns an error if the files
// would lack something that another try can read: a later plan would remove that from the cluster.
// It also returns one if no topic can be seen because a right is missing.
func (ws *Workspace) CheckImport(ctx context.Context, snap *state.Snapshot) error {
	unread := snap.UnexpectedUnread()
	missing := lists.Filter(unread, func(u state.Unread) bool {
		return slices.Contains(importedParts, u.What) && !u.Cause.IsDenial() && u.Cause != ""
	})
	if len(missing) > 0 {
		first := findings.Unread(missing)[0]
		return diag.Fail(first.Summary, "%s\nNothing was written.", first.Detail)
	}
	if len(snap.Topics) == 0 && snap.IsUnread(state.PartTopic, state.PartTopicList) {
		principal := ""
		if ws.Client != nil {
			principal = ws.principal(ctx)
		}
		advice := "Kafka hides the topics on which it lacks Describe. Nothing was written. To import all, grant it these rights:"
		for _, on := range []string{state.Wildcard, ""} {
			for _, operation := range []state.Operation{state.OpDescribe, state.OpDescribeConfigs} {
				advice += "\n  " + state.Right{Operation: operation, Topic: on}.GrantCommand(principal)
			}
		}
		return diag.Fail("ballast's principal cannot see any topic", "%s", advice)
	}
	// The importer itself says that it leaves out the ACLs.
	ws.View.Diagnostics(ws.Loaded, findings.Unread(lists.Filter(unread, func(u state.Unread) bool { return u.What != state.PartACLs })))
	return nil
}
