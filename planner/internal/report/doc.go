// Package report collects the errors and warnings of a plan, each with a code, an address and the
// line that causes it.
package report
