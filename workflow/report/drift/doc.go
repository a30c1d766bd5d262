// Package drift reports how a cluster differs from its configuration. Lasting differences stay until somebody
// acts. They come from a plan, and count as drift. Temporary differences, such as a broker that is down, come
// from a snapshot and do not count. The package also writes the report as metrics for Prometheus.
//
// Read report.go first.
package drift
