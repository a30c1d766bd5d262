package workflow

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"

	"ballast/apply"
	"ballast/apply/journal"
	"ballast/planner/plans"
	"ballast/workflow/merge"
)

func TestAStuckDeliveryDelaysNoRoundAndKeepsTheLockOnlyForSeconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		isStuck, response := make(chan bool, 2), make(chan error)
		d := &delivery{merges: []journal.Merge{{Commit: "a"}}, checkAncestor: func(context.Context, string) error {
			isStuck <- true
			<-response
			return assert.AnError
		}}
		job := merge.JobState{Decision: &merge.Decision{}, Run: apply.Result{Plan: &plans.Plan{}}}
		d.start(t.Context())
		d.update(job, Applied{})
		<-isStuck

		began := time.Now()
		d.update(job, Applied{})
		assert.Zero(t, time.Since(began))
		job.After = &journal.Cursor{}
		assert.Empty(t, d.finish(job, Applied{}))
		assert.Equal(t, 4*time.Second, time.Since(began))

		close(response)
		assert.ErrorIs(t, d.close(t.Context()), assert.AnError)
	})
}

func TestAPanicWhilePostingIsOnlyAnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hasPanicked := make(chan bool, 2)
		d := &delivery{merges: []journal.Merge{{Commit: "a"}}, checkAncestor: func(context.Context, string) error {
			hasPanicked <- true
			panic("broken")
		}}
		job := merge.JobState{Decision: &merge.Decision{}, Run: apply.Result{Plan: &plans.Plan{}}}
		d.start(t.Context())
		d.update(job, Applied{})
		<-hasPanicked

		job.After = &journal.Cursor{}
		assert.Empty(t, d.finish(job, Applied{}))
		assert.ErrorContains(t, d.close(t.Context()), "internal error: broken")
	})
}
