package state

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestAGrantCommandLogsInUnlessTheClusterHasNoLogins(t *testing.T) {
	right := Right{Operation: OpDescribe, Topic: "a"}
	assert.Contains(t, right.GrantCommand("User:ballast"), "--command-config")
	assert.Contains(t, right.GrantCommand(""), "--command-config")
	assert.NotContains(t, right.GrantCommand("User:ANONYMOUS"), "--command-config")
}
