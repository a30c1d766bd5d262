// Package plans defines the plan document and the checks on it. Package planner makes plans, and
// package apply carries them out.
//
// A replica list, such as [1 2 3], begins with the preferred leader. A move gives a partition another list, and each
// replica that it adds is a copy. A demotion reorders a list, so that another replica leads at once. An override is a
// config that is set on a topic itself. A plain value is a setting that is only a name with a value, such as a quota
// or a broker default.
//
// Read plan.go first, then change.go and step.go for the main parts of a plan. Other central files are:
//   - edit.go lists all changes of a plan in one form, for code that counts or filters them.
//   - order.go derives the steps from the changes.
//   - codec.go reads and writes the document.
//   - explicit_value.go reads, compares and formats the values that an object sets itself, and does not inherit.
//   - left_out.go lets a plan run in spite of an error, if the plan leaves out the part that has the error.
//
// Four checks protect a cluster from a plan:
//   - consistency.go refuses a document that contradicts itself.
//   - staleness.go finds out whether the cluster has changed since the plan was made.
//   - data_loss.go finds the changes that delete records, and consent.go checks that the configuration allows them.
//   - lockout.go finds changes of ACLs that would take permissions from the brokers or from ballast itself.
package plans
