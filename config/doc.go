// Package config reads a configuration in HCL and returns a Desired: how the
// cluster should be, as plain data. No other package needs to know HCL.
//
// Read desired.go first, for the result, and then load.go, for the steps that lead to it.
//
// To add an attribute:
//
//  1. add a field to a type in desired.go, and its name to package schema,
//  2. read it in layers.go (for topics and defaults), or in the function for its block,
//     such as readApply in blocks.go,
//  3. describe it in docs/reference/language.md, and use it in an example there. Tests compare the two.
//
// These are the other main files:
//
//	clusters.go          chooses one of several clusters
//	identity.go          finds the same cluster in two Git commits of a configuration, by its id
//	instances.go         evaluates name and for_each
//	team_folders.go      reads the folders of teams
//	defaults.go          reads the defaults blocks
//	topic_checks.go      reports settings that contradict each other
//	read.go, convert.go  have the tools with which every block is read
//
// A configuration can come from a stranger's pull request, so it is not trusted:
//
//   - Package hclfile keeps the configuration from reading files outside its directory.
//   - secrets.go hides passwords from expressions.
//   - internal/budget limits the time and memory that expressions can use.
//
// Package importer does the reverse: it writes the topics of a cluster as HCL.
package config
