// Package session is the only way of apply to the cluster and the journal. It takes the lock,
// keeps the latest view of the cluster, and sends each write between two records. It knows no
// steps. Read session.go first; read.go has the reads, and cross_check.go the last check
// before a write.
package session
