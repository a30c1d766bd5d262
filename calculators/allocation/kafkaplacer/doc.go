// Package kafkaplacer reimplements the two algorithms that Kafka itself uses to
// place the partitions of a new or growing topic. `ballast allocate` compares
// their result with the placement of package placement.
//
// classic.go has the allocator of ZooKeeper clusters, striped.go the one of KRaft
// clusters. The results of the latter depend on Java's random numbers and on the
// order of a Java HashMap, so java.go reproduces both.
// testdata holds what Kafka's own classes returned.
package kafkaplacer
