// Package consumers predicts which member of a consumer group reads which partition once a plan has
// been applied, for `ballast consumers`. It follows the assignors of kafka-clients 4.3.0: range,
// roundrobin, sticky and cooperative-sticky. testdata has answers of Kafka's own classes, which the
// tests compare. If Kafka's answer depends on the order of a Java hash map, members and partitions
// are taken in ascending order here.
//
// Read document.go first, then make.go and forecast.go. obstacle.go says when a forecast is
// impossible. The assignors are in assignors.go and, for the sticky ones, in sticky_equal.go (all
// members subscribe to the same topics) and sticky_mixed.go (they do not).
package consumers
