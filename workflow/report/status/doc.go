// Package status reports on a live cluster: its health, the moves and throttles in it, and how
// far an unfinished apply has come. It reads the cluster and the journal, takes no lock and
// writes nothing. Read status.go first.
package status
