// Package diag has the errors and warnings that a person can act on. A configuration, a plan and a report each
// hold a list of them.
//
// Read diagnostic.go first. failure.go wraps a diagnostic as a Go error that ends a command. hcl.go converts
// the errors of the hcl library. remedy.go has the advice that a user can copy: lines for a file, or a command.
//
// A finding is a diagnostic about a cluster or a change. codes.go lists all kinds of finding. group.go joins findings
// that say the same about several topics.
package diag
