// Package chaos runs the built program against real Kafka, with random edits under random faults.
// `make chaos TIME=1h SEED=1` starts it. Without those flags, only the tests of the checker and the draw run.
//
// Each seed starts a cluster and plays some rounds. A round edits the files, starts a run, injects faults,
// heals them, and then follows ballast's advice until nothing is left to do. Every kind of fault happens
// once before any is repeated, across seeds. So the draws follow from the seed and from the kinds that are left,
// which FAULTS sets. They differ only if the cluster's state does not allow a fault, or its first choice of broker:
// every partition must keep a replica in sync. Only a blackout spares none: see blackout_test.go.
//
// On Kafka 4, every third seed has one controller instead of three, and only cuts a broker from it. With
// FAULTS=cut-broker, all seeds do. With FAULTS=blackout, fail-log-dir or last-copy, all seeds draw only that.
// A seed's brokers have two log dirs if fail-log-dir is still to be drawn.
//
// The checker shares no code with the product: it sees ballast's output and exit codes, and reads the cluster
// with franz-go.
//
// Read chaos_test.go first, then round_test.go. checks_test.go evaluates the state after a run. While it runs,
// outages_test.go evaluates refused writes, write_times_test.go slow writes, copies_test.go the throttles, and
// gates_test.go a retry.
package chaos
