// Package budget limits the work of evaluating HCL. A configuration can come from anybody's pull
// request, and 100 bytes of nested loops can describe any amount of work. A Budget counts values,
// not time, so the same files pass or fail on every machine.
//
// Read budget.go first. meter.go charges expressions to a budget. values.go and regex.go estimate the costs of
// values and of regular expressions. numbers.go keeps texts from becoming huge numbers.
package budget
