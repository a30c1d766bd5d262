// Package kafkaplacer reimplements the two algorithms that Kafka itself uses to
// place the partitions of a new or growing topic. `ballast allocate` compares
// their result with the placement of package placement.
//
// classic.go has the allocator of ZooKeeper clusters, striped.go the one of KRaft
// clusters, and java.go the parts of Java's library that decide their results.
// testdata holds what Kafka's own classes returned.
package kafkaplacer
