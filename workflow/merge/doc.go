// Package merge decides what `apply -changed` applies after a merge, and what `plan -base` shows for a
// pull request. Both cover only the difference between two commits, the base and the head. Everything
// else keeps its live value, so a merge does not undo a fix that somebody has made by hand.
//
// For example, a merge lowers retention.ms from 7 days to 3. If the cluster has 7 days, ballast writes the new value.
// If it has 3 days, nothing is left to do. If it has 5 days, somebody has set that by hand, and ballast keeps it.
//
// The package uses these terms:
//   - A job is one run of `apply -changed`.
//   - A key names one declared value, such as the retention.ms of a topic.
//   - A change gives one key the value that it has in the head, if the base has another value.
//   - A change is open until the cluster agrees with git, or until a later change of its key replaces it.
//   - A conflict is a change whose key has an unexpected value in the cluster, such as the 5 days above.
//   - A pending change is an open change that each job tries again.
//   - A parked change is an open change that no job writes, such as a conflict.
//   - A held change is one that a plan holds back (see plans.Hold). It stays pending.
//   - The cursor is the journal's record of the last applied commit and of the open changes.
//
// Read decide.go first. It runs these files, roughly in this order:
//
//	versions.go      replaces each team, topic or principal that has errors by its last version without errors
//	combination.go   assembles one configuration from those versions
//	errors.go        separates errors that block everything from those that block one part
//	declarations.go  turns a configuration into keys and values, and compares two of them
//	changes.go       collects the new and the open changes, and the old values that each one can overwrite
//	dependent.go     adds the unedited placement rules that a topic would no longer meet after the merge
//	deferred.go      makes those rules wait for a pause, a drain, a repair, a stopped broker or an edit
//	evaluate.go      decides whether a change is done, conflicts, waits or is written
//	values.go        makes those decisions for quotas and broker defaults
//	logins.go        keeps a merge from losing a password, or from leaving a user without one
//	losses.go        keeps a merge from deleting a topic's records unless `plan -base` could show that loss
//	losses_requested.go  decides which losses of records the merges have asked for
//	adoption.go      keeps a new block from harming a topic or a quota that already exists
//	waiting.go       makes changes wait for other changes, or for errors to be corrected
//	corrected.go     reports the parts that have errors in every applied commit, and none in the head
//	admit.go         finds the changes that together give a plan without errors
//	sites.go         applies the placement rules again if a merge groups racks into other sites
//	work.go          maps each change to the Kafka writes that must succeed before it is closed
//	parked.go        closes a parked change once the cluster agrees with git
//	skipped.go       reports what only the commits between the base and the head declare
//	notes.go         reports what is not applied
//	cursor.go        records the result of the run
//	verdict.go       decides whether the job passes
//	results.go       keeps the list of the commits that wait for a result
//	requests.go      gives each pull request its own part of the run
//
// Before that, late.go makes a job wait for the writes of the job that it has interrupted.
//
// assess.go evaluates the open changes for `ballast drift` with the same parts.
//
// review.go uses the same parts for a pull request. review_snapshot.go first brings an older snapshot up to the
// base. review_losses.go and review_pending.go find the records that the pull request can delete.
// review_consent.go checks the consent for those losses.
// review_rules.go lists the changed attributes of placement rules.
// review_policies.go and review_leaders.go find the policy failures and the mistyped names that the pull request adds.
// review_moved.go finds blocks that have moved into unread files. review_adoption.go checks new blocks of live topics.
// review_live.go predicts what conflicts or waits in the merge's job. review_conflicts.go says how to end a conflict.
//
// teams_at_fault.go finds the teams that cause an error of the whole plan, such as a full disk.
//
// A new kind of key needs a row in plans.Fields, its live value in plans.Key.Read, its declared value in
// declarations.go, and its request in work.go.
//
// This package reads no files, no clock and no cluster. Package workflow/internal/git reads the repository.
package merge
