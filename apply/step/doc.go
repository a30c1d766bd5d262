// Package step is what the loop and the kinds of step agree on: a Kind, its Tasks, what it
// finds in the cluster, and the Job that they belong to. It implements no kind; packages kinds
// and moves do. Read kind.go first.
package step
