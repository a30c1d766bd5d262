// Package step defines the interface between the loop of package apply and the code that carries out a plan's steps.
//
//   - A [Kind] carries out one kind of step, such as the creation of a topic. The implementations are in package kinds
//     and in package moves.
//   - A [Task] is a part of a step that succeeds or fails on its own. Reassignments, elections and demotions have
//     one task per partition, and moves between log dirs one per replica. Any other step is a single task.
//   - An [Observation] says how far a task is. The task's Kind finds that out by looking at the cluster.
//   - The [Spec] has the plan and its limits.
//
// Read kind.go first. states.go has the states of a task.
package step
