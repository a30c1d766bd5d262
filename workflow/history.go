package workflow

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"ballast/apply/journal"
	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/workflow/internal/git"
)

// History is the result of `ballast history`.
type History struct {
	// Runs has the runs that match the targets, the newest first. Each has only its matching settings and addresses.
	Runs []journal.Run `json:"runs"`
	// Total counts the journal's runs, and Since is the start of the oldest.
	Total int       `json:"total_runs"`
	Since time.Time `json:"since,omitzero"`
	// IsFiltered is true if there are targets. Cut then has the start of each run whose lists were cut, so that a match
	// can be missing.
	IsFiltered bool        `json:"-"`
	Cut        []time.Time `json:"cut_runs,omitempty"`
}

// History returns the past runs that match any of the targets, or all of them. If the configuration is in a git
// checkout, each job has its commits. It fails if a target is invalid, or if the journal cannot be read.
func (c *Cluster) History(ctx context.Context, targets []string) (*History, error) {
	filter, err := c.historyFilter(targets)
	if err != nil {
		return nil, err
	}
	runs, err := c.Journal.History(ctx)
	if err != nil {
		return nil, diag.Fail("Cannot read the journal", "%v", err)
	}
	c.addCommits(ctx, runs)
	h := &History{Runs: []journal.Run{}, Total: len(runs), IsFiltered: len(filter) > 0}
	for _, run := range runs {
		h.Since = run.Started
		if h.IsFiltered && run.Plan.IsCut() {
			h.Cut = append(h.Cut, run.Started)
		}
		if !h.IsFiltered || filter.narrow(&run.Plan) {
			h.Runs = append(h.Runs, run)
		}
	}
	return h, nil
}

// addCommits gives each job the last commits since the job before it. Another run need not have applied any commit.
func (c *Cluster) addCommits(ctx context.Context, runs []journal.Run) {
	const maxCommits = 3
	checkout, err := git.Open(ctx, c.ws.Options.Dir)
	for i := range runs {
		if err != nil || !runs[i].Plan.IsJob {
			continue
		}
		// A job that continues an earlier one has the same commit, and gets the same list.
		earlier := lists.Filter(runs[i:], func(r journal.Run) bool {
			return r.Commit != "" && r.Commit != runs[i].Commit && !strings.HasSuffix(r.Commit, "-dirty")
		})
		since := ""
		if len(earlier) > 0 {
			since = earlier[max(0, slices.IndexFunc(earlier, func(r journal.Run) bool { return r.Plan.IsJob }))].Commit
		}
		runs[i].Commits = checkout.LastCommits(ctx, runs[i].Commit, since, maxCommits)
	}
}

// historyFilter has targets. Unlike those of a plan, they need not be declared, since their blocks can be long gone.
type historyFilter []string

func (c *Cluster) historyFilter(targets []string) (historyFilter, error) {
	for _, target := range targets {
		isPrefix := func(prefix string) bool { return strings.HasPrefix(target, prefix) }
		if !slices.ContainsFunc(append(plans.TargetPrefixes(), "*"), isPrefix) {
			return nil, diag.Fail("Invalid -target "+strconv.Quote(target),
				"Write an address, such as topic.NAME, topic.NAME:SETTING, principal.NAME or broker.ID.")
		}
	}
	declared := &config.Desired{}
	if slices.ContainsFunc(targets, config.NamesWholeTeam) {
		declared = c.ws.declarations() // This evaluates all files, which no other target needs.
	}
	expanded, err := declared.ExpandTargets(targets)
	if err != nil {
		return nil, diag.Fail("Invalid -target", "This value cannot be used, because %v", err)
	}
	return expanded, nil
}

// narrow removes from an outline what no target matches, and reports whether anything is left.
func (f historyFilter) narrow(o *journal.Outline) bool {
	hasSettings := o.SettingCount > 0
	matchesAddress := func(a plans.Address) bool {
		return slices.ContainsFunc(f, func(target string) bool {
			address, _, hasSetting := plans.SplitTarget(target)
			return plans.Selects(address, string(a)) && !(hasSetting && hasSettings)
		})
	}
	o.Settings = lists.Filter(o.Settings, func(s journal.Setting) bool { return f.matches(s.Key) })
	o.Addresses = state.NotNil(lists.Filter(o.Addresses, matchesAddress))
	o.LeftOut = lists.Filter(o.LeftOut, matchesAddress)
	o.SettingCount, o.AddressCount = len(o.Settings), len(o.Addresses)
	return o.SettingCount+o.AddressCount > 0
}

// matches reports whether a target selects a key. A topic's creation or deletion concerns each of its settings.
func (f historyFilter) matches(k plans.Key) bool {
	return slices.ContainsFunc(f, func(target string) bool {
		address, setting, hasSetting := plans.SplitTarget(target)
		if setting == "min_insync_replicas" {
			setting = state.MinISRConfig
		}
		return plans.Selects(address, string(k.Address)) &&
			(!hasSetting || k.Field == plans.FieldExists || plans.Selects(setting, k.Setting()))
	})
}
