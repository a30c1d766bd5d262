// Package merge decides what a merge applies: its diff, and nothing else.
//
// A key is one declared value, such as the retention.ms of a topic. A merge opens the keys that
// differ between two commits. The journal keeps them until they are applied or reported. Keys
// that are not open keep their live values, so a merge does not undo a fix by hand.
//
//	declarations.go  the keys of a configuration, with their values
//	open.go          which keys are open, and which live values they expect
//	judge.go         whether an open key is done, conflicts, waits or is written
//	holds.go         which keys wait for others, or for errors to be corrected
//	admit.go         which keys can go into one plan
//	work.go          which requests of that plan close a key
//	unreadable.go    what counts while a declaration has errors
//	decide.go        all of that for `apply -changed`: read this first
//	notes.go         what such a run reports
//	review.go        the same for `plan -base`
//
// This package reads no files, no clock and no cluster. Package merge/git reads the repository.
package merge
