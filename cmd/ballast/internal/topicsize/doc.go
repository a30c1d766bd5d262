// Package topicsize makes the report of `ballast size`. It gives a cluster to package sizing, which
// does the calculation.
package topicsize
