// Package diag has the errors and warnings that a person can act on. A configuration, a plan and a report each
// hold a list of them.
//
// Read diagnostic.go first. failure.go wraps a diagnostic as a Go error that ends a command. hcl.go converts
// the errors of the hcl library, and warnings.go lists the codes of warnings.
package diag
