package state

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestAGrantCommandLogsInUnlessTheClusterHasNoLogins(t *testing.T) {
	permission := Permission{Operation: OpDescribe, Topic: "a"}
	assert.Contains(t, permission.GrantCommand("User:ballast"), "--command-config")
	assert.Contains(t, permission.GrantCommand(""), "--command-config")
	assert.NotContains(t, permission.GrantCommand("User:ANONYMOUS"), "--command-config")
}
