// Package policyvars has the variables that the condition of a policy sees: topic, change and plan.
// The planner fills them. Read policyvars.go first.
package policyvars
