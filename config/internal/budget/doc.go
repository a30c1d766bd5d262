// Package budget limits the work of evaluating HCL. A configuration can come from a stranger's pull
// request, and 100 bytes of nested loops can describe any amount of work. A Budget counts values,
// not time, so the same files pass or fail on every machine.
//
// Read budget.go first. meter.go makes expressions pay, and values.go and regex.go have the costs.
package budget
