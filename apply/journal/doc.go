// Package journal records what the next run needs and the cluster does not show: the plan, each
// write with its answer, the moves that ended, the throttles from before, and how far merges have
// come. A lock keeps other runs out.
//
// A journal is a checkpoint and the records after it. journal.go reads and writes them in a Log:
// a file (file.go) or a topic of the cluster. state.go adds the records (record.go) up, and
// checkpoint.go saves that sum, so that a journal stays about as large as what is still open.
// codec.go has the format, and the rules that let other versions of ballast read it.
package journal
