// Package session connects a command of package apply to the cluster and the journal. It takes the
// journal's lock and keeps the latest view of the cluster. It records each write in the journal before
// sending it, and records the response afterwards. It knows nothing about steps.
//
// Read session.go first. read.go has the reads, and view.go their result. A view is one broker's response, and can be
// stale. So right before a write, cross_check.go asks two brokers to confirm the view's ISRs.
package session
