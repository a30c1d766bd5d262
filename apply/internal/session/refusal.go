package session

import (
	"ballast/config/diag"
	"ballast/internal/phrase"
)

// PlanAgain is the advice for a plan that no longer fits the cluster.
var PlanAgain = diag.Remedy{Purpose: "Plan again, review the new plan, and apply it", Command: phrase.PlanCommand}

// RefuseIfStale returns a refusal that lists how the cluster has changed since the plan was made, or
// nil if the list is empty.
func RefuseIfStale(changes []string) error {
	return diag.RefuseIfAny(changes, "stale_plan", "The cluster has changed since the plan was made", "", PlanAgain)
}

// RefuseIfLosses returns a refusal that lists the records which the plan would now delete without
// consent, or nil if the list is empty.
func RefuseIfLosses(losses []string) error {
	return diag.RefuseIfAny(losses, "data_loss", "This plan would now delete records without consent", "", PlanAgain)
}
