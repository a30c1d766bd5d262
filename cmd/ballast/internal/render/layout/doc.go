// Package layout writes text for a terminal or a pipe: it wraps, folds, colours and aligns. It
// escapes all values, since topic names and configs of a pull request are not trusted.
//
// Read write.go first.
package layout
