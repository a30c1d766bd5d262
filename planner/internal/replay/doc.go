// Package replay runs the steps of a plan on a snapshot in memory, and returns the resulting
// cluster. Read replay.go first. check.go finds steps that pass through an unsafe state.
package replay
