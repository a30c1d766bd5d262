// Package allocation compares Kafka's own placement of partitions with ballast's, for
// `ballast allocate`. Kafka's allocators are in package kafkaplacer.
//
// Start at Make in allocation.go. document.go has the JSON document.
package allocation
