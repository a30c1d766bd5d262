package render

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/apply"
	"ballast/cmd/ballast/internal/render/layout"
	"ballast/planner/plans"
	"ballast/workflow"
	"ballast/workflow/merge"
	"ballast/workflow/report/drift"
)

func TestAnObjectGivesEachReasonOnce(t *testing.T) {
	retention, segment := plans.ConfigKey("a", "retention.ms"), plans.ConfigKey("a", "segment.ms")
	for name, c := range map[string]struct {
		keys []plans.Key
		want string
	}{
		"a new topic": {keys: []plans.Key{retention, plans.TopicKey("a", plans.FieldExists, "")}, want: `topic "a"`},
		"two configs": {keys: []plans.Key{retention, segment}, want: "retention.ms, segment.ms"},
		"two ACLs":    {keys: []plans.Key{grantKey("User:app", "a").Key, grantKey("User:app", "b").Key}, want: "app"},
	} {
		t.Run(name, func(t *testing.T) {
			var own merge.Result
			var report drift.Report
			run := apply.Result{Exit: apply.ExitStopped, Finished: true}
			add := func(key plans.Key, reason string) {
				own.Open = append(own.Open, merge.Note{Key: key, Label: merge.Pending, Reason: reason})
				run.Remainder = append(run.Remainder, plans.Unmet{Key: key, State: plans.Blocked, Reason: reason})
				report.Pending = append(report.Pending, drift.OpenChange{Key: key, Reason: reason})
			}
			for _, key := range c.keys {
				add(key, "refused")
			}
			add(plans.ConfigKey("a", "flush.ms"), "timeout")
			var summary strings.Builder
			require.NoError(t, DriftMarkdown(&summary, &report, layout.Options{}))
			for kind, got := range map[string]string{
				"pull request": ResultComment(Outcome{}, own, layout.Options{}),
				"run":          reportOf(t, workflow.Applied{Result: run}),
				"drift":        summary.String(),
			} {
				t.Run(kind, func(t *testing.T) {
					assert.Equal(t, 1, strings.Count(got, "refused"), got)
					assert.Contains(t, got, c.want)
					assert.Contains(t, got, "timeout")
				})
			}
		})
	}
}
