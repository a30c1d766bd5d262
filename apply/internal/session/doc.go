// Package session connects a command of package apply to the cluster and the journal. It takes the
// journal's lock and keeps the latest view of the cluster. It records each write in the journal before
// sending it, and records the answer afterwards. It knows nothing about steps.
//
// Read session.go first. read.go has the reads, view.go their result, and cross_check.go the last check
// before a write.
package session
