// Package consumer predicts which member of a consumer group reads which partition
// after topics have changed. It follows the assignors of kafka-clients 4.3.0: range,
// roundrobin, sticky and cooperative-sticky. testdata has answers of Kafka's own
// classes, which the tests compare. If Kafka's answer depends on the order of a Java
// hash map, members and partitions are taken in ascending order here.
//
// Read forecast.go first. The assignors are in assignors.go and, for the sticky ones,
// in sticky_equal.go (all members subscribe to the same topics) and sticky_mixed.go
// (they do not). They work on the indexes of group.go.
package consumer
