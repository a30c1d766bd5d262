// Package topics lists the topics of a cluster with their sizes, teams, traffic and consumer groups, for
// `ballast topics`. It does no I/O.
package topics
