// Package runs shows what changes a cluster: its events while it runs, its result, and the
// history of earlier runs.
package runs
