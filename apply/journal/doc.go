// Package journal records what the next run needs and the cluster does not show: the plan,
// each write with its answer, the moves that ended, and the throttles from before. A lock
// keeps other runs out.
//
// journal.go writes records (record.go) to a Log: a file (file.go) or a topic of the
// cluster. state.go replays the records.
package journal
