// Package drift reports how a cluster differs from its configuration. There are two kinds of difference:
//   - A permanent difference, such as a changed topic config, stays until somebody acts. It counts as drift. The
//     package finds such differences by looking at what a plan would change.
//   - A temporary difference, such as a broker that is down, does not count as drift. The package finds such
//     differences in a snapshot of the cluster.
//
// The package also writes the report as metrics for Prometheus.
//
// Read report.go first.
package drift
