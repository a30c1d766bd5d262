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
// A rule of placement needs more. Follow replicas.class through these files:
//
//	topic_checks.go, hosted.go            refuse contradictions, and the rule on a hosted cluster
//	defaults.go                           checks that it leaves the journal enough brokers
//	desired.go                            Replicas.Restrictions names the rule in advice
//	planner/plans/change.go               has its Reason, and ExcludedBy, which enforces it
//	planner/placement_input.go            passes it to package placement
//	planner/changes.go                    records it in the plan
//	planner/unknown_names.go              reports racks and brokers that the cluster lacks
//	workflow/merge/declarations.go        finds out whether a merge changes it
//	cmd/ballast/internal/render/plan.go   has the words for its Reason
//	docs/schemas/plan.schema.json         lists that Reason
//
// Then add it to cmd/ballast/e2e/merge_attributes_test.go, which merges and reverts each attribute.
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
// A configuration can come from anybody's pull request, so it is not trusted:
//
//   - Package hclfile keeps the configuration from reading files outside its directory.
//   - secrets.go hides passwords from expressions.
//   - internal/budget limits the time and memory that expressions can use.
//
// Package importer does the reverse: it writes the topics of a cluster as HCL.
package config
