// Package layout writes text for a terminal or a pipe: it wraps lines, shortens long lists, adds colours and
// aligns tables. It escapes all values, since topic names and configs of a pull request are not trusted.
//
// Read write.go first.
package layout
