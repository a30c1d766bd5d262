// Package model has the two types that the stages of the planner share. A Cluster is their read-only
// input. A Topic joins a live topic with its declaration, and collects what the stages decide.
//
// Read topics.go first: its roles say what a plan can do with a topic. scope.go and keys.go limit
// both types to the scope of a plan. The package chooses no brokers and makes no changes.
package model
