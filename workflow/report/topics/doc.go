// Package topics lists the topics of a cluster with their sizes, teams, traffic and consumer groups, for
// `ballast topics`. It also says what one principal can do. It does no I/O.
package topics
