// Package diag has the errors and warnings that a person can act on. A configuration, a plan and a report each
// hold a list of them.
//
// Read diagnostic.go first. failure.go wraps a diagnostic as a Go error that ends a command. hcl.go converts
// the errors of the hcl library. codes.go has the table of all findings about a cluster or a change, and group.go
// joins those that say the same about several topics. remedy.go has the advice that can be followed literally.
package diag
