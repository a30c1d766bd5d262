// Package kinds has the kinds of step that copy no data, one per file. partitions.go is the
// smallest. Package step has their interface, and package moves the kinds that copy.
package kinds
