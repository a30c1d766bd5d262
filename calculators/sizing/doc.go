// Package sizing calculates how many partitions a throughput needs, and whether
// the brokers can carry them. It assumes an even placement.
//
// Read report.go first: it has the input, the result and makeReport. partitions.go
// counts partitions, share.go spreads them over brokers, and checks.go compares
// the result with the limits of Kafka and of the brokers. topic.go has ForTopic,
// the entry point for `ballast size`, which finds the brokers that can hold a topic.
package sizing
