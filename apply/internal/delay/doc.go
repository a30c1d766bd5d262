// Package delay measures the write delay of brokers: the time until a partition's high watermark
// reaches its log end. That is what a producer with acks=all waits for. It only lists offsets, so
// it reads and writes no records, and needs only Describe on the topics.
//
//	monitor.go  the delay of each broker over time, and its limit; read it first
//	probe.go    one measurement of some partitions
//	sample.go   which partitions are measured, and which broker causes a delay
//
// Each leader is asked on its own, so a slow one does not raise the delay of the others.
//
// The measurement does not cover idle partitions, partitions without a follower, delays below the round
// trip to the brokers, or effects on consumers.
package delay
