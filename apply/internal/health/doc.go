// Package health has the gates that depend on the health of the cluster. A gate is a check before a task
// starts. This package only reads the cluster.
//
// health.go tracks the problems that have appeared since the plan's first write. Older problems do not hold up the
// whole run, so that a plan can repair an unhealthy cluster. gates.go has the gates for moves and new partitions, and
// min_isr.go has those for changes of min.insync.replicas.
package health
