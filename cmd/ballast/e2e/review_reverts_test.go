package e2e

import (
	"testing"

	"ballast/planner/plans"
	"ballast/state"
)

// This file tests that the review of a revert, a revocation or an adoption says what its job leaves undone.

func TestAReviewWarnsOfABrokerDefaultThatStays(t *testing.T) {
	const stays = " is no longer declared, but stays"
	b := newAppliedBranch(t, defaultsWith(`"max.connections.per.ip" = 10, "message.max.bytes" = "2MB"`))
	b.reviewLive(exitDone, defaultsWith(""), "--delete-config max.connections.per.ip", "!message.max.bytes"+stays)
	b.job(exitDone, "")
	b.reviewLive(exitDone, "", "min.insync.replicas"+stays, "!--delete-config")
}

func TestAMisspeltAbsentPrincipalIsNoRevocation(t *testing.T) {
	const misspelt, doubt = "absent_principal \"User:App\" {}\n", "no access or quota to lose"
	b := newBranch(t, "", readACL("User:app", "a"))
	b.reviewLive(exitDone, misspelt, doubt, "!revoke", "!loses", "!adopt")
	b.job(exitDone, "")
	b.reviewLive(exitDone, misspelt+`absent_principal "User:app" {}`, "loses all", "!"+doubt)
}

func TestAFirstBlockWarnsOfTheLiveValuesThatItOmits(t *testing.T) {
	b := newBranch(t, "", readACL("User:app", "a"))
	b.setValueByHand(plans.ValueKey(state.Entity{Block: "quota", Name: "User:app"}, "consumer_byte_rate"), "5000")
	b.setValueByHand(plans.DefaultKey("max.message.bytes"), "2000000")
	b.setValueByHand(plans.ValueKey(state.Entity{Block: "broker_defaults"}, "max.connections"), "9000")
	first := quotaOf("1MB/s") + defaultsWith("") + `principal "User:app" { reads = ["b"] }`
	b.reviewLive(exitDone, first, readACL("User:app", "a").String(), "consumer_byte_rate = ", `"message.max.bytes" = `,
		"!max.connections", "!`Read")
	b.job(exitDone, "")
	b.reviewLive(exitDone, topicA+first, "!omits")
}

func TestAToolsPrefixDoesNotHideTheLossOfANamedWriter(t *testing.T) {
	const tool, app = "principal \"User:tool\" { writes = [\"a*\"] }\n", `principal "User:app" { writes = ["a"] }`
	b := newAppliedBranch(t, tool+app)
	b.write("main.hcl", tool+`principal "User:app" {}`)
	b.ballast(exitDone, `"User:app" can no longer write topic "a"`, "plan", "-traffic", "none")
}

func TestCompactingATopicOfConnectIsARepair(t *testing.T) {
	const name, sizes = "connect-offsets", "partitions = 1\nreplication_factor = 3"
	const compact = `config = { "cleanup.policy" = "compact", "retention.ms" = "30d" }`
	b := newAppliedBranch(t, topicWith(name, sizes))
	b.reviewLive(exitDone, topicWith(name, sizes, compact, withConsent),
		"deletes", "!belongs to", "so remove the line", "!compact,delete")
}

func TestAConsentForAChangeByHandNamesTheTargetThatUndoesIt(t *testing.T) {
	const target, month = "topic.a:retention.ms", `config = { "retention.ms" = "30d" }`
	b := newAppliedBranch(t, topicWith("a", month))
	b.setByHand("a", "retention.ms", "-1")
	b.reviewLive(exitDone, topicWith("a", month, withConsent), target, "!lets a pending change")
	b.job(exitDone, "")
	b.reviewLive(exitDone, topicWith("a", month, withConsent)+topicB, "!"+target)
	b.job(exitDone, "")
	b.checkConfig("a", "retention.ms", "-1")
	b.ballast(exitDone, "", "apply", "-auto-approve", "-target", target)
	b.ballast(exitDone, "No drift", "drift")
}

func TestTheConsentForARemovedAdministratorIsAWholeBlock(t *testing.T) {
	const consent = `principal "User:admin" { allow_cluster_lockout = true }`
	alter := state.ACL{Principal: "User:admin", Resource: state.WholeCluster, Operation: state.OpAlter, Host: "*"}
	b := newBranch(t, "principal \"User:admin\" {\nallow {\nresources = [\"cluster\"]\noperations = [\"Alter\"]\n}\n}", alter)
	b.reviewLive(exitError, "", consent)
	b.merge(exitDone, "revoked", consent)
}
