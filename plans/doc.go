// Package plans has the plan document and its checks. Package planner makes plans, and
// package apply carries them out.
//
// Read plan.go first, then change.go and step.go for its main parts. edit.go lists all changes in
// one form, for code that reads a plan. codec.go reads and writes the document, and order.go
// derives the steps from its changes.
//
// Before a plan is applied, staleness.go compares it with the cluster. data_loss.go finds the
// records that a config change deletes, as a value of loss.go. consent.go checks that somebody
// agreed to that.
package plans
