// Package hclfile finds, reads, parses and formats the files of a configuration, and prints
// diagnostics with their source lines. It evaluates nothing. Read file.go first.
//
// A file can come from anybody's pull request, so the package does not trust it:
//   - paths.go reads files from a disk or a commit, and refuses paths that leave the configuration's directory.
//   - limits.go refuses texts that are not safe to parse.
//   - source_lines.go hides lines that can hold a secret.
package hclfile
