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

// Permission is an operation that ballast needs on a topic, on a group, or on the cluster.
type Permission struct {
	Operation Operation
	// Topic and Group are each a name, Wildcard or "". At most one is set. If neither is, the permission is on the
	// cluster.
	Topic string
	Group string
}

func (p Permission) kind() string {
	switch {
	case p.Topic != "":
		return "topic"
	case p.Group != "":
		return "group"
	}
	return "cluster"
}

// resourceName returns the topic or the group, of which at most one is set. It is "" for the cluster.
func (p Permission) resourceName() string { return p.Topic + p.Group }

// resource names the topic, the group or the cluster in a sentence.
func (p Permission) resource() string {
	if name := p.resourceName(); name != "" {
		return fmt.Sprintf("%s %q", p.kind(), name)
	}
	return "the cluster"
}

func (p Permission) String() string { return fmt.Sprintf("%s on %s", p.Operation, p.resource()) }

// OnAll returns the same permission on all topics, or on all groups.
func (p Permission) OnAll() Permission {
	if p.Topic != "" {
		p.Topic = Wildcard
	}
	if p.Group != "" {
		p.Group = Wildcard
	}
	return p
}

// IAMIdentity stands for the principal of a login with AWS IAM. Amazon MSK ignores ACLs for such a login.
const IAMIdentity = "AWS IAM"

// iamActions has the actions of Amazon MSK for each kind of resource and operation, with those that they require. See
// "Semantics of IAM authorization policy actions and resources" in its developer guide.
var iamActions = map[string]map[Operation][]string{
	"topic": {
		OpDescribe:        {"DescribeTopic"},
		OpRead:            {"ReadData", "DescribeTopic"},
		OpWrite:           {"WriteData", "DescribeTopic"},
		OpCreate:          {"CreateTopic", "DescribeTopic"},
		OpAlter:           {"AlterTopic", "DescribeTopic"},
		OpDelete:          {"DeleteTopic", "DescribeTopic"},
		OpDescribeConfigs: {"DescribeTopicDynamicConfiguration"},
		OpAlterConfigs:    {"AlterTopicDynamicConfiguration", "DescribeTopicDynamicConfiguration"},
	},
	"group": {
		OpDescribe: {"DescribeGroup"},
		OpRead:     {"AlterGroup", "DescribeGroup"},
		OpDelete:   {"DeleteGroup", "DescribeGroup"},
	},
	"cluster": {
		OpDescribe:        {"DescribeCluster"},
		OpAlter:           {"AlterCluster", "DescribeCluster"},
		OpDescribeConfigs: {"DescribeClusterDynamicConfiguration"},
		OpAlterConfigs:    {"AlterClusterDynamicConfiguration", "DescribeClusterDynamicConfiguration"},
	},
}

// iamGrant says what an IAM policy must allow for the permission.
func (p Permission) iamGrant() string {
	actions := iamActions[p.kind()][p.Operation]
	if len(actions) == 0 {
		return "IAM has no action for that, so log in with SCRAM or a certificate"
	}
	return fmt.Sprintf("In the IAM policy, allow kafka-cluster:%s on %s",
		strings.Join(actions, " and kafka-cluster:"), p.resource())
}

// GrantCommand returns the kafka-acls command that grants the permission. The principal must already be
// quoted for a shell. If it is "", the command has a placeholder. Its login is a placeholder too, because ballast's own
// may not grant permissions. For IAMIdentity, the result is a sentence with the actions to allow.
func (p Permission) GrantCommand(principal string) string {
	if principal == IAMIdentity {
		return p.iamGrant()
	}
	command := "kafka-acls --bootstrap-server HOST:PORT"
	if principal != "User:ANONYMOUS" {
		command += " --command-config admin.properties"
	}
	return fmt.Sprintf("%s --add --allow-principal %s --operation %s %s",
		command, cmp.Or(principal, "User:NAME"), p.Operation, p.resourceFlag())
}

// plainName matches the names that need no quotes in a shell.
var plainName = regexp.MustCompile(`^[\w.-]*$`)

// resourceFlag returns the flag of kafka-acls for the permission's resource: --cluster, --topic orders or --group '*'.
func (p Permission) resourceFlag() string {
	flag, name := "--"+p.kind(), p.resourceName()
	switch {
	case name == "":
		return flag
	case plainName.MatchString(name):
		return flag + " " + name
	}
	return flag + " '" + strings.ReplaceAll(name, "'", `'\''`) + "'"
}

// MissingPermissionError says which permission a request lacked, and how to grant it.
type MissingPermissionError struct {
	// Subject names what needs the permission, such as "the journal".
	Subject    string
	Permission Permission
	// Principal is the argument for Permission.GrantCommand.
	Principal string
}

func (e *MissingPermissionError) Error() string {
	if e.Principal == IAMIdentity {
		return fmt.Sprintf("%s needs %s\n%s", e.Subject, e.Permission, e.Permission.iamGrant())
	}
	return fmt.Sprintf("%s needs %s\nGrant it with `%s`", e.Subject, e.Permission, e.Permission.GrantCommand(e.Principal))
}
