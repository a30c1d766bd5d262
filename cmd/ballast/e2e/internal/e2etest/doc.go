// Package e2etest has the helpers that the end-to-end tests on the sandbox share with the stories on real Kafka.
// A helper that only one of those packages needs belongs there.
//
// Begin with program.go, which builds and runs ballast, and repository.go, which merges changes with it.
package e2etest
