// Package consumers predicts which member of a consumer group reads which partition once a plan has been
// applied, for `ballast consumers`. It follows the assignors of kafka-clients 4.3.0: range, roundrobin, sticky
// and cooperative-sticky. The tests compare it with results of Kafka's own classes, which are recorded in
// testdata. If Kafka's result depends on the order of a Java hash map, this package takes members and
// partitions in ascending order. The forecast can then differ from what Kafka does.
//
// The package cannot predict the assignors that run in the group coordinator (KIP-848).
//
// Read document.go first, then make.go and forecast.go. unpredictable.go says when a forecast is impossible.
// The assignors are in assignors.go. The sticky ones have two algorithms: sticky_equal.go is for members that
// all subscribe to the same topics, and sticky_mixed.go is for any other group.
package consumers
