// Package files reads and writes the files that a command line names: plans, snapshots, reports and
// configuration. A write replaces a file as a whole, so that a failure leaves the old content. A write
// never replaces a file of another kind: for example, a plan never overwrites a snapshot.
package files
