// Package terminal knows the streams of a command: whether they are terminals, their width and
// colours, and how to write to the log of a CI job safely.
package terminal
