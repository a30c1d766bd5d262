// Package health has the gates that depend on the health of the cluster. A gate is a check before a task
// starts. This package only reads the cluster.
//
// health.go tracks which partitions have become unhealthy since the run began. gates.go has the gates for
// moves and new partitions, and min_isr.go has those for changes of min.insync.replicas.
package health
