// Package drift reports how a cluster differs from its configuration: lasting
// differences, from a plan, and temporary ones, from a snapshot. It also says
// whether the cluster or the configuration changed since an earlier state, and
// writes metrics for Prometheus.
//
// Read report.go first.
package drift
