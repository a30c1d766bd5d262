// Package settings manages the temporary settings of a run: throttles, and a min.insync.replicas that is
// lowered during copies. It writes them, reads them back, and restores the earlier values.
//
// The package "moves" says which settings are needed. The package "temporary" decides, without I/O, what to do
// with each of them. Read settings.go first, then restore.go.
package settings
