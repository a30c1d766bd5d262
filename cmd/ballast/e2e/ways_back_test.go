package e2e

import (
	"testing"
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
