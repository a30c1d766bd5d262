// Package merge decides what a merge applies: its diff, and nothing else.
//
// A key is one declared value, such as the retention.ms of a topic. A merge opens the keys that
// differ between two commits. The journal keeps them until they are applied or reported. Keys
// that are not open keep their live values, so a merge does not undo a fix by hand.
//
//	versions.go      which commit counts for a team, a topic or a principal with errors
//	errors.go        which errors stop everybody, and which ones a commit answers for
//	declarations.go  the keys of a configuration, with their values
//	open.go          which keys are open, and which live values they expect
//	judge.go         whether an open key is done, conflicts, waits or is written
//	waiting.go       which keys wait for others, or for errors to be corrected
//	admit.go         which keys can go into one plan
//	work.go          which requests of that plan close a key
//	stuck.go         which topics a drain leaves in place
//	decide.go        all of that for `apply -changed`: read this first
//	notes.go         what such a run reports
//	review.go        the same for `plan -base`
//
// A new kind of key needs its value in declarations.go, its live value in judge.go, and its request in work.go.
//
// This package reads no files, no clock and no cluster. Package merge/git reads the repository.
package merge
