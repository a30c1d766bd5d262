package workflow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"ballast/apply/journal"
	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/phrase"
	"ballast/merge"
	"ballast/merge/git"
	"ballast/planner"
	"ballast/state"
)

// This file decides which commits a review and a merge compare: the head, and the last applied one.

// loadHead is loadForPlan for the configuration in the commit that is checked out. Errors of single
// teams, topics and principals are not in the options. Unless there is an error, close the History.
func loadHead(ctx context.Context, ws *Workspace) (h *git.History, options planner.Options, err error) {
	ws.Loaded = config.Empty()
	checkout, err := git.Open(ctx, ws.Options.Dir)
	if err != nil {
		return nil, options, err
	}
	options = ws.loadWithSnapshot(func() {
		if h, err = checkout.ReadHead(ctx, ws.Options.Dir, ws.Options.Config); err == nil {
			ws.Loaded = h.Latest.Loaded
		}
	})
	if err != nil {
		checkout.Close()
		return nil, options, err
	}
	if ws.Loaded.Desired != nil {
		options.ConfigDiagnostics = slices.DeleteFunc(options.ConfigDiagnostics, merge.IsIsolated)
	}
	if changed, _ := checkout.Uncommitted(ctx); len(changed) > 0 { // a team can make git fail here
		options.ConfigDiagnostics = append(options.ConfigDiagnostics, warning("uncommitted_changes", "Uncommitted changes are ignored",
			"This command reads commit %.12s. To include %s, commit first.", h.Head, phrase.List("%q", changed)))
	}
	return h, options, nil
}

func warning(code, summary, detail string, args ...any) diag.Diagnostic {
	return diag.Diagnostic{Severity: diag.SeverityWarning, Code: code, Summary: summary, Detail: fmt.Sprintf(detail, args...)}
}

// failedPlan returns a plan that has only an error, by default one of git.
func failedPlan(ctx context.Context, ws *Workspace, err error) Planned {
	if ctx.Err() != nil {
		err = diag.Interrupted()
	}
	return Planned{Plan: planner.Errored(planner.Options{Tool: ws.Options.Tool}, []diag.Diagnostic{diag.FromError(err, "git")})}
}

// readerOf returns the merge.Reader of a history.
func readerOf(ctx context.Context, h *git.History) merge.Reader {
	return func(commit, dir string, only config.Part) (*merge.Version, error) {
		return h.Read(ctx, commit, dir, only)
	}
}

// cursorOf returns the cursor of a cluster's label, with its name in the journal. The name is "" if there
// is none. Earlier versions recorded no label, and named a cursor after its directory.
func cursorOf(cursors map[string]journal.Cursor, label, dir string) (name string, c journal.Cursor) {
	for _, name := range slices.Sorted(maps.Keys(cursors)) {
		if c := cursors[name]; c.Dir != "" && c.Cluster == label {
			return name, c
		}
	}
	if c, exists := cursors[dir]; exists && c.Dir == "" {
		c.Dir = dir
		return dir, c
	}
	return "", journal.Cursor{}
}

// readCursor returns the cursor of the loaded configuration, for a command that only reads it. It is zero
// if there is none.
func (ws *Workspace) readCursor(ctx context.Context) (journal.Cursor, error) {
	recorded, err := ws.Journal.Read(ctx)
	cursors := recorded.Cursors()
	name, c := cursorOf(cursors, ws.Loaded.Desired.Cluster.Name, "")
	if name != "" || len(cursors) == 0 {
		return c, err
	}
	if checkout, notInGit := git.Open(ctx, ws.Options.Dir); notInGit == nil {
		_, c = cursorOf(cursors, ws.Loaded.Desired.Cluster.Name, checkout.Dir)
	}
	return c, err
}

// AddLastApplied records in a snapshot of the connected cluster how far merges have come. A review needs
// that if it cannot read its base.
func (ws *Workspace) AddLastApplied(ctx context.Context, snap *state.Snapshot) error {
	if len(ws.Loaded.Desired.Files) == 0 {
		return nil // only a configuration says where the journal is
	}
	if err := ws.OpenJournal(ctx, nil); err != nil {
		return err
	}
	c, err := ws.readCursor(ctx)
	snap.LastApplied = c.Applied()
	return err
}

// chooseCursor returns the cursor that a merge continues, with its name in the journal. For the first merge
// of a label it has no commit. The error says why the cursor of the label cannot be this checkout's.
func (m *Merge) chooseCursor(ctx context.Context, cursors map[string]journal.Cursor) (name string, c journal.Cursor, err error) {
	h, label := m.history, m.ws.Loaded.Desired.Cluster.Name
	newName := fmt.Sprintf("%s@%.12s", label, h.Head) // it stays the same if the label or the directory changes
	if name, c = cursorOf(cursors, label, h.Dir); name == "" {
		name, c, err = renamedCursor(ctx, h, label, cursors)
		return cmp.Or(name, newName), c, err
	}
	err = h.CheckAncestor(ctx, c.Commit)
	switch isForeign := errors.Is(err, merge.ErrUnusableCommit); {
	case err != nil && !isForeign:
		return "", c, err
	case !isForeign && c.Dir == h.Dir:
		return name, c, nil
	case !isForeign:
		if moved, err := h.HasMoved(ctx, c.Commit, c.Dir); moved || err != nil {
			return name, c, err
		}
	case c.FirstCommit != "" && h.CheckAncestor(ctx, c.FirstCommit) != nil:
		return "", c, m.labelIsTaken(fmt.Sprintf("another repository, whose first commit is %.12s", c.FirstCommit))
	case m.options.Since == "" && (c.Dir == h.Dir || h.IsOlderThan(ctx, c.Commit)):
		return "", c, m.historyHasChanged(ctx, c, err)
	case cursors[name].Dir == "": // without a first commit, it can be that of another repository
		return newName, journal.Cursor{}, nil
	case c.Dir == h.Dir:
		return name, c, nil
	}
	return "", c, m.labelIsTaken("the directory " + phrase.Quote(c.Dir))
}

// checkNeighbors refuses a merge if the journal shows that another label of the configuration, which states no
// cluster_id, has merged into the connected Kafka cluster. Nothing would keep the two labels from undoing each
// other's changes. Dial checks the labels that state an id.
func (m *Merge) checkNeighbors(cursors map[string]journal.Cursor) error {
	d := m.ws.Loaded.Desired
	for _, label := range d.SeparateClusters() {
		_, c := cursorOf(cursors, label, "")
		hasMergedHere := c.Dir != "" && (c.Dir == m.history.Dir || c.Dir == m.cursor.Dir)
		if hasMergedHere && d.ClusterIDs[label] == "" {
			return sharedClusterError(d, label, m.ws.Client.ClusterID())
		}
	}
	return nil
}

// renamedCursor returns the cursor of a label that the head's label has replaced in the same directory.
func renamedCursor(ctx context.Context, h *git.History, label string, cursors map[string]journal.Cursor) (string, journal.Cursor, error) {
	for _, name := range slices.Sorted(maps.Keys(cursors)) {
		c := cursors[name]
		if c.Dir != h.Dir || h.CheckAncestor(ctx, c.Commit) != nil {
			continue
		}
		if was, err := h.EarlierLabel(ctx, c.Commit); err != nil || (was == c.Cluster && was != label) {
			return name, c, err
		}
	}
	return "", journal.Cursor{}, nil
}

func (m *Merge) labelIsTaken(by string) error {
	return diag.Fail("Another configuration has the label "+phrase.Quote(m.ws.Loaded.Desired.Cluster.Name),
		"On this Kafka cluster, that label belongs to %s. Nothing was written. An old job that runs again needs no action.\n"+
			"Otherwise, give this cluster block another label. Then pass the last commit that was applied:\n  %s",
		by, m.suggestSince("COMMIT"))
}

// historyHasChanged is the error for a last applied commit that the head does not contain. It names the
// latest commit that the head has in common with what was applied.
func (m *Merge) historyHasChanged(ctx context.Context, c journal.Cursor, why error) error {
	const summary = "Cannot compare with the commit that was applied last"
	const intro = "Nothing was written, because %v. An old job that runs again needs no action.\n"
	for _, applied := range slices.Concat([]string{c.Commit}, c.Earlier) {
		if common, err := m.history.CommonAncestor(ctx, applied); err == nil {
			return diag.Fail(summary, intro+"After a force push, continue from the last applied commit that is left. "+
				"The changes of dropped commits stay in the cluster:\n  %s", why, m.suggestSince(common))
		}
	}
	return diag.Fail(summary, intro+"After a force push, %s", why, m.adviseFreshStart())
}

// adviseFreshStart ends a sentence with the way out that needs no earlier commit.
func (m *Merge) adviseFreshStart() string {
	return "start again from this commit. That applies nothing, and lists the drift:\n  " + m.suggestSince(m.history.Head)
}

func (m *Merge) suggestSince(commit string) string {
	return m.ws.Suggest("apply", "-changed", "-since", fmt.Sprintf("%.12s", commit))
}

// readBase returns what a merge compares with: the commit of -since, or else that of the cursor.
func (m *Merge) readBase(ctx context.Context) (merge.Versions, error) {
	if m.options.Since == "" && m.cursor.Commit == "" {
		return nil, diag.Fail("The journal does not say which commit was applied last",
			"This is the first run for this cluster block, or the journal was lost. Nothing was written.\n"+
				"Pass the last commit that was applied. With HEAD, nothing is applied:\n  %s", m.suggestSince("COMMIT"))
	}
	first, err := m.readStart(ctx)
	if errors.Is(err, merge.ErrUnusableCommit) {
		return nil, diag.Fail("Cannot compare with the commit that was applied last",
			"Nothing was written, because %v.\nPass another commit with -since, or %s", err, m.adviseFreshStart())
	} else if err != nil {
		return nil, err
	}
	return merge.ReadBase(first, m.cursor.Applied(), readerOf(ctx, m.history))
}

// readStart returns the configuration that the diff of a merge starts from.
func (m *Merge) readStart(ctx context.Context) (v *merge.Version, err error) {
	h, commit, dir := m.history, m.cursor.Commit, m.cursor.Dir
	if m.options.Since != "" {
		if commit, err = h.Resolve(ctx, m.options.Since); err != nil {
			return nil, err
		}
		if dir, err = h.Find(ctx, commit, m.cursor.Dir); err != nil {
			return nil, err
		}
	}
	if v, err = h.Read(ctx, commit, dir, config.Part{}); err != nil {
		return nil, err
	}
	if errs := merge.SharedErrors(v.Loaded); len(errs) > 0 {
		return nil, merge.Unusable("the configuration of commit %.12s has errors: %s (%s:%d)", commit, errs[0].Summary, errs[0].File, errs[0].Line)
	}
	if v.IsEmpty() && m.cursor.Commit != "" {
		return nil, merge.Unusable("commit %.12s does not have this cluster in %q", commit, dir)
	}
	return v, nil
}
