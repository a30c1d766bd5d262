// Package topics lists the topics of a cluster with their sizes, teams and users, for `ballast topics`. It
// does no I/O.
package topics
