// Package kafka reads and changes a real cluster. Client implements apply.Cluster, and Log
// keeps a journal in a topic.
//
// It uses two libraries. kafka-go authenticates every connection, writes the journal's records, and
// holds the journal's lock. All other requests are built with franz-go's package kmsg, and sent by
// package connection.
//
// A read ends with a response, a refusal or a *state.NoResponseError. To add a new read, send its request
// with a requester (see read.go), which chooses the broker and retries. Then check the error codes in
// the response. If a snapshot can do without the read, add a state.Part, and record the error with
// state.NewUnread. Never base a decision on the text of an error.
//
// Reads are retried. A write is retried only if it is known to have changed nothing.
//
// Methods that return ([]error, error) have one error per item in the first result, in the order of the
// items. The second result is set if a whole request to the controller failed. If a request to a
// particular broker fails, only its items get the error.
//
// Kafka's errors are of type *state.Error, and match those of package kerr with errors.Is. An
// *UncertainError means that a write got no response. The caller must then read the cluster to see what happened.
//
// Read client.go first, then read.go and write.go (how requests are sent), and snapshot.go
// (what is read). barrier.go keeps reads away from brokers that are behind. The journal begins in log.go.
package kafka
