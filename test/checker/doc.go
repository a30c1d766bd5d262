// Package checker evaluates ballast's promises from outside, in tests. It watches an embedded
// cluster at every write and every tick:
//
//  1. A partition that accepted acks=all writes still does, unless a fault explains it (availability.go).
//  2. No record becomes deletable without consent (consent.go).
//  3. Every write belongs to a step of an approved plan (writes.go).
//  4. No broker copies faster than announced, and no copy fills a disk (copies.go).
//  5. Exit 0 means done, without temporary settings. Exit 1 means no write (run.go, temporary.go).
//  6. Every run ends within its timeouts (run.go).
//  7. ballast's throttle slows no partition that is not moving (speed.go).
//  8. A run that nothing has slowed ends within 1.3 times its estimate, plus a minute (speed.go).
//  9. A takeover drops no replica in sync that its plan keeps (takeover.go).
//  10. No write erases the ELR of a partition that still refuses writes, or copies to a broker in it (elr.go).
//
// It imports nothing of the planner or apply, and reads plans and events as JSON. A wrong rule in those
// packages is therefore not repeated in the check. Read checker.go first.
package checker
