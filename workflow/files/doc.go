// Package files reads and writes the files that a command line names: plans, snapshots, reports and
// configuration. A write replaces a file as a whole, so that a failure leaves the old content. A document
// never overwrites a file of another kind.
package files
