// Package kinds implements the kinds of step that copy no data, one per file. Read partitions.go first, as
// an example. Package step defines and documents their interface, and package moves has the kinds that
// copy data.
package kinds
