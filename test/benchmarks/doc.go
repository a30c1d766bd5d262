// Package benchmarks measures whole runs of `ballast plan` on large clusters: time, peak
// memory, and how even the plan leaves the brokers. Kafka's own allocators lay the
// clusters out, as they do in production.
//
//	go test ./test/benchmarks -run XXX -bench Promised -benchtime 1x
//
// prints the figures of docs/explanations/performance.md. Read scenario_test.go for what is measured,
// cluster_test.go for the clusters, and process_test.go for how a run is measured.
// apply_test.go measures the load that apply puts on a cluster, the cost of a rehearsal, and what a
// long run writes.
// scripts_test.go sets commands beside Kafka's own scripts, on real Kafka.
// year_test.go measures what commands cost once the journal is old.
package benchmarks
