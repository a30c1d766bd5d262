// Package kinds carries out the steps of a plan that copy no data, such as creating a topic or electing a leader.
// Package moves has the steps that copy data.
//
// Each kind of step implements the interface step.Kind. Read partitions.go first, as an example.
package kinds
