// Package failover orders the followers of replica lists, for an even load after the loss of any one
// broker or rack.
//
// If a leader fails, Kafka elects the first replica of the list that is alive and in sync. So the
// order of followers decides who carries the load after a failure, and changing it costs neither
// a copy nor an election.
//
// Read loads.go for the load of each broker after each failure, then search.go. The caller decides
// which lists can change.
package failover
