// Package sandbox is the embedded cluster: a Kafka cluster inside this process, for tests and
// rehearsals. Each broker listens on its own port and speaks the Kafka protocol, so real
// clients and Kafka's tools can connect.
//
// It stores little data but behaves like Apache Kafka 4.4: moves take time and obey throttles,
// writes slow down when a broker's network link is busy, replicas fall out of sync and catch up,
// brokers die, disks fill and fail, and requests are refused with Kafka's codes and texts.
//
// It stores ACLs and client quotas, but does not enforce them. It has no transactions. The suite in
// state/clustertest compares it with real Kafka.
//
// No simulation runs in the background. Each request first advances the cluster to the present time
// of its Clock, so tests can control time. The timeouts of consumer groups and fetches follow the wall clock.
//
// Read sandbox.go first, then model.go (the state), progress.go (how time passes), bandwidth.go
// (how fast replicas copy), and links.go and stalls.go (how copies delay writes). api.go lists the
// requests with their handlers. Tests cause failures with faults.go and control.go.
package sandbox
