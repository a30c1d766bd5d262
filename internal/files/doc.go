// Package files reads and writes the files that a command line names: plans, snapshots, reports and
// configuration. A write replaces a file as a whole, and never one of another kind.
package files
