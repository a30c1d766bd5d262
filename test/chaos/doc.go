// Package chaos runs the built program against real Kafka, with random edits under random faults.
// `make chaos TIME=1h SEED=1` starts it. Without those flags, only the tests of the judge run.
//
// Each seed starts a cluster and plays some rounds. A round edits the files, starts a run, injects faults,
// heals them, and then follows ballast's advice until nothing is left to do. A seed always draws the same
// edits and faults. Only the broker that a fault hits can differ, because every partition must keep a
// replica in sync.
//
// The judge shares no code with the product: it sees ballast's output and exit codes, and reads the cluster
// with franz-go.
//
// Read chaos_test.go first, then round_test.go and judge_test.go.
package chaos
