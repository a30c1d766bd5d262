// Package state describes a Kafka cluster in plain types: a snapshot of its
// brokers and topics, requests that change them, and consumer groups.
//
// It also reads and writes snapshot documents (codec.go, document.go), and computes the traffic of
// partitions from their offsets (traffic.go, last_day.go, sample_needs.go). It opens no connections.
// Read snapshot.go first. Then read unread.go, which records what a snapshot lacks, and why.
package state
