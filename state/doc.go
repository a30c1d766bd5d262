// Package state describes a Kafka cluster in plain types: a snapshot of its
// brokers and topics, requests that change them, and consumer groups.
//
// It also reads and writes snapshot documents (codec.go, document.go). It imports no
// other package of this module and opens no connections. Read snapshot.go first, then
// unread.go (what a snapshot lacks, and why).
package state
