package command

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestFlagsAgainstEnvironmentVariables(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, test := range []struct{ variable, command, want string }{
		{"BALLAST_EVERY=10s", "status -snapshot s.json", `"s.json" not found`},
		{"BALLAST_EVERY=1s", "status -watch", "Invalid -every"},
		{"BALLAST_FORMAT=markdown", "plan -json", `"ballast-plan"`},
		{"BALLAST_JSON=true", "plan -format html", "<html"},
		{"BALLAST_SNAPSHOT=s.json", "status -bootstrap h:9092", "BALLAST_SNAPSHOT and -bootstrap cannot"},
		{"BALLAST_SNAPSHOT=s.json", "status -command-config c", "BALLAST_SNAPSHOT and -command-config cannot"},
		{"BALLAST_BROKERS=3", "sandbox -snapshot s.json", `"s.json" not found`},
		{"BALLAST_SNAPSHOT=s.json", "sandbox -brokers 0", "Cannot put 0 brokers"},
		{"BALLAST_BROKERS=3", "sandbox -snapshot s.json -racks 2", "-snapshot cannot be used with"},
	} {
		t.Run(test.variable+" "+test.command, func(t *testing.T) {
			name, value, _ := strings.Cut(test.variable, "=")
			t.Setenv(name, value)
			_, out, errOut := ballast(strings.Fields(test.command)...)
			assert.Contains(t, out+errOut, test.want)
		})
	}
}
