package state

import (
	"cmp"
	"fmt"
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
	OpAll             Operation = "All"
)

// Operations are all operations that ballast knows (Kafka's class AclOperation).
var Operations = []Operation{
	OpRead, OpWrite, OpCreate, OpDelete, OpAlter, OpDescribe, OpDescribeConfigs, OpAlterConfigs,
	"ClusterAction", "IdempotentWrite", "CreateTokens", "DescribeTokens", OpAll,
}

// OperationOf returns the operation with a name in Kafka's protocol, such as ALTER_CONFIGS.
func OperationOf(name string) Operation {
	var op string
	for _, word := range strings.Fields(strings.ReplaceAll(name, "_", " ")) {
		op += word[:1] + strings.ToLower(word[1:])
	}
	return Operation(op)
}

// Right is an operation on a topic or on the cluster.
type Right struct {
	Operation Operation
	Topic     string // "" for the cluster
}

func (r Right) String() string {
	if r.Topic == "" {
		return fmt.Sprintf("%s on the cluster", r.Operation)
	}
	return fmt.Sprintf("%s on topic %q", r.Operation, r.Topic)
}

// GrantCommand returns the kafka-acls command that grants the right. The principal must be
// quoted for a shell; "" gives a placeholder.
func (r Right) GrantCommand(principal string) string {
	resource := "--cluster"
	if r.Topic != "" {
		resource = "--topic " + r.Topic
	}
	return fmt.Sprintf("kafka-acls --bootstrap-server HOST:PORT --add --allow-principal %s --operation %s %s",
		cmp.Or(principal, "User:NAME"), r.Operation, resource)
}
