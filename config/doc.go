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
// The files belong to these subjects:
//
//	loading       load.go, cache.go, digest.go; read.go and convert.go have the tools with which every block is read
//	expressions   evaluate.go, variables.go, locals.go, instances.go, functions.go, function_limits.go, yaml.go,
//	              misleading.go
//	clusters      cluster.go, clusters.go, identity.go, hosted.go, own_login.go, secrets.go
//	topics        topics.go, topic_configs.go, topic_checks.go, defaults.go, layers.go, consent.go
//	brokers       blocks.go, which also reads journal, apply and unmanaged; log_dirs.go, sites.go, balance.go,
//	              windows.go
//	ACLs          principals.go, acl_rules.go, absent_principals.go, access.go
//	plain values  plain_values.go, groups.go, logins.go
//	teams         teams.go, team_folders.go
//	policies      policy.go, policy_*.go; warnings.go reads ignore_warning
//	reviews       review.go and unused_edits.go compare two versions of the files
//	writing HCL   starter.go for `ballast init`, and remedy.go for the lines that errors print
//
// A configuration can come from anybody's pull request, so it is not trusted:
//
//   - Package hclfile keeps the configuration from reading files outside its directory.
//   - secrets.go hides passwords from expressions.
//   - internal/budget limits the time and memory that expressions can use.
//
// Package importer does the reverse: it writes the topics of a cluster as HCL.
package config
