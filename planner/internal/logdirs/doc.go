// Package logdirs chooses log directories inside one broker. It is the last stage of
// placement: which replicas the broker keeps, loses and gets is already decided.
//
// Read broker.go first. It places arriving replicas and empties draining directories.
// balance.go evens out the directories. All sizes are bytes.
package logdirs
