// Package busytest runs the ballast program on real Kafka while producers write, and evaluates it by
// the effect on them. It has only tests.
//
// kafka_test.go and kafka_journal_test.go have long scenarios on loopback. kafka_bench_test.go has
// the runs of `make bench-kafka` behind limited links, and picture_test.go draws five of them for
// the documents. All use the cluster in cluster_test.go and the clients in clients_test.go.
// rack_bench_test.go stops a rack after a balance, and compares the traffic with the plan.
package busytest
