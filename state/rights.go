package state

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
)

// Operation is something that Kafka's authorizer allows or denies, as kafka-acls spells it.
type Operation string

// The operations that ballast needs or grants.
const (
	OpCreate          Operation = "Create"
	OpDelete          Operation = "Delete"
	OpAlter           Operation = "Alter"
	OpAlterConfigs    Operation = "AlterConfigs"
	OpDescribe        Operation = "Describe"
	OpDescribeConfigs Operation = "DescribeConfigs"
	OpRead            Operation = "Read"
	OpWrite           Operation = "Write"
	OpClusterAction   Operation = "ClusterAction" // Brokers need it to replicate, and to reach the controller.
	OpAll             Operation = "All"
)

// Operations are all operations that ballast knows (Kafka's class AclOperation).
var Operations = []Operation{
	OpRead, OpWrite, OpCreate, OpDelete, OpAlter, OpDescribe, OpDescribeConfigs, OpAlterConfigs,
	OpClusterAction, "IdempotentWrite", "CreateTokens", "DescribeTokens", OpAll,
}

// OperationOf converts a name from Kafka's protocol, such as ALTER_CONFIGS, to an Operation.
func OperationOf(name string) Operation {
	var op string
	for _, word := range strings.Fields(strings.ReplaceAll(name, "_", " ")) {
		op += word[:1] + strings.ToLower(word[1:])
	}
	return Operation(op)
}

// Right is a permission that ballast needs: an operation on a topic, on a group, or on the cluster.
type Right struct {
	Operation Operation
	// Topic and Group are each a name, Wildcard or "". At most one is set. If neither is, the right is on the cluster.
	Topic string
	Group string
}

func (r Right) kind() string {
	switch {
	case r.Topic != "":
		return "topic"
	case r.Group != "":
		return "group"
	}
	return "cluster"
}

// resourceName returns the topic or the group, of which at most one is set. It is "" for the cluster.
func (r Right) resourceName() string { return r.Topic + r.Group }

func (r Right) String() string {
	if name := r.resourceName(); name != "" {
		return fmt.Sprintf("%s on %s %q", r.Operation, r.kind(), name)
	}
	return fmt.Sprintf("%s on the cluster", r.Operation)
}

// OnAll returns the same right on all topics, or on all groups.
func (r Right) OnAll() Right {
	if r.Topic != "" {
		r.Topic = Wildcard
	}
	if r.Group != "" {
		r.Group = Wildcard
	}
	return r
}

// GrantCommand returns the kafka-acls command that grants the right. The principal must already be
// quoted for a shell. If it is "", the command has a placeholder. Its login is a placeholder too, because ballast's own
// may not grant rights.
func (r Right) GrantCommand(principal string) string {
	command := "kafka-acls --bootstrap-server HOST:PORT"
	if principal != "User:ANONYMOUS" {
		command += " --command-config admin.properties"
	}
	return fmt.Sprintf("%s --add --allow-principal %s --operation %s %s",
		command, cmp.Or(principal, "User:NAME"), r.Operation, r.resourceFlag())
}

// plainName matches the names that need no quotes in a shell.
var plainName = regexp.MustCompile(`^[\w.-]*$`)

// resourceFlag returns the flag of kafka-acls for the right's resource: --cluster, --topic orders or --group '*'.
func (r Right) resourceFlag() string {
	flag, name := "--"+r.kind(), r.resourceName()
	switch {
	case name == "":
		return flag
	case plainName.MatchString(name):
		return flag + " " + name
	}
	return flag + " '" + strings.ReplaceAll(name, "'", `'\''`) + "'"
}

// MissingRightError says which right a request lacked, and how to grant it.
type MissingRightError struct {
	// Subject names what needs the right, such as "the journal".
	Subject string
	Right   Right
	// Principal is the argument for Right.GrantCommand.
	Principal string
}

func (e *MissingRightError) Error() string {
	return fmt.Sprintf("%s needs %s\nGrant it with `%s`", e.Subject, e.Right, e.Right.GrantCommand(e.Principal))
}
