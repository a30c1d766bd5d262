// Package config reads a configuration in HCL and returns a Desired: how the
// cluster should be, as plain data. No other package needs to know HCL.
//
// Read desired.go first, for the result, and then load.go, for the steps that lead to it.
//
// To add an attribute:
//
//  1. add a field to a type in desired.go, and its name to internal/schema,
//  2. read it in layers.go (for topics and defaults), or in the function for its block,
//     such as readApply in blocks.go,
//  3. describe it in docs/language.md, and use it in an example there. Tests compare the two.
//
// clusters.go chooses one of several clusters, and shared_cluster.go compares those on one Kafka cluster.
// instances.go evaluates name and for_each.
// team_folders.go reads the folders of teams, and defaults.go the rules by pattern. rules.go reports
// settings that contradict each other.
//
// A configuration can come from a stranger's pull request. Package hclfile keeps it inside its
// directory, secrets.go keeps passwords out of its reach, and internal/budget limits its work.
//
// Package importer does the reverse: it writes the topics of a cluster as HCL.
package config
