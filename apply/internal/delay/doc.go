// Package delay measures the write delay of brokers: about how long a producer with acks=all waits.
//
// A measurement notes a partition's log end offset, and then times how long the high watermark takes to
// reach that offset. It reads and writes no records, so it needs only the ACL Describe on the topics.
//
//	monitor.go  the delay of each broker over time, and how far it may rise; read it first
//	link.go     whether late responses come from the brokers, or from ballast's own link
//	probe.go    one measurement of some partitions
//	sample.go   which partitions are measured, and which broker causes a delay
//
// Each leader is asked on its own, so a slow one does not raise the delay of the others.
//
// The measurement does not cover idle partitions, partitions without a follower, delays below the round
// trip to the brokers, or effects on consumers.
package delay
