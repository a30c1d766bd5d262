// Package diag has the errors and warnings that a person can act on. A configuration, a plan and a
// report each hold a list of them. Read diagnostic.go first; hcl.go converts the errors of hcl. A Failure is such
// an error that ends a command.
package diag
