// Package health has the gates that depend on the health of the cluster. It compares each view
// with the cluster before the first write, and writes nothing. health.go follows the cluster,
// gates.go has the gates of copies, and min_isr.go those of a change of min.insync.replicas.
package health
