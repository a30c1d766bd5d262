// Package health has the gates that depend on the health of the cluster. A gate is a check before a task
// starts. This package only reads the cluster.
//
// health.go tracks the problems that have appeared since the run's first write. outages.go has the gate that holds up
// moves in the whole cluster. gates.go has the other gates for moves and new partitions, and
// min_isr.go has those for changes of min.insync.replicas.
package health
