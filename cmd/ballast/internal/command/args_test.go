package command

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/urfave/cli/v2"
)

func TestFlagsCanBeAnywhereAfterTheCommand(t *testing.T) {
	app := newApp()
	for line, want := range map[string]string{
		"plan -json DIR":                   "plan -json -- DIR",
		"plan DIR -json":                   "plan -json -- DIR",
		"plan --json DIR --out=f":          "plan -json -out=f -- DIR",
		"plan DIR -out f -json":            "plan -out=f -json -- DIR",
		"plan -target x=[1,2] -target y=3": "plan -target=x=[1,2] -target=y=3 --",
		"plan -var x=[1,2] -var y=3":       "plan -var=x=[1,2] -var=y=3 --",
		"plan -json=false":                 "plan -json=false --",
		"plan -- -json":                    "plan -- -json",
		"plan -":                           "plan -- -",
		"plan help":                        "plan -- help",
		"apply -throttle -1":               "apply -throttle=-1 --",
		"help plan":                        "help -- plan",
		"plan DIR -h":                      "plan -h",
		"-version":                         "-version",
		// The cli library refuses this line later, because -out has no value.
		"plan D -out":                        "plan -out",
		"version":                            "version --",
		"plan -target topic.a -target=t.b D": "plan -target=topic.a -target=t.b -- D",
	} {
		t.Run(line, func(t *testing.T) {
			got := reorderArgs(app, append([]string{"ballast"}, strings.Fields(line)...))
			assert.Equal(t, strings.Fields(want), got[1:])
		})
	}
}

func TestTyposGetSuggestions(t *testing.T) {
	for line, want := range map[string]string{
		"plna":              "Did you mean `ballast plan`?",
		"plan -jsn":         "Did you mean -json?",
		"plan D --detailed": "has no flag \"-detailed\"",
		"apply -auto-aprov": "Did you mean -auto-approve?",
		"plan -out":         "needs a value",
		"-json plan":        "after the command",
		"help applly":       `Did you mean "apply"?`,
		"zzzzzzzzz":         "`ballast help` lists the commands",
	} {
		t.Run(line, func(t *testing.T) {
			code, _, errOut := ballast(strings.Fields(line)...)
			assert.Equal(t, exitError, code)
			assert.Contains(t, errOut, want)
		})
	}
}

func TestEveryFlagHasItsEnvironmentVariable(t *testing.T) {
	for _, command := range newApp().Commands {
		for _, f := range command.Flags {
			name := f.Names()[0]
			want := "BALLAST_" + strings.ToUpper(strings.ReplaceAll(name, "-", "_"))
			vars := f.(cli.DocGenerationFlag).GetEnvVars()
			assert.Equal(t, []string{want}, vars, "%s -%s", command.Name, name)
		}
	}
}

func TestEveryCommandIsDocumented(t *testing.T) {
	for _, command := range newApp().Commands {
		code, out, _ := ballast("help", "-full", command.Name)
		assert.Equal(t, exitDone, code, "help %s", command.Name)
		for _, f := range command.Flags {
			name := f.Names()[0]
			assert.Contains(t, out, "-"+name, command.Name)
		}
		assert.NotEmpty(t, command.Usage, command.Name)
		assert.NotEmpty(t, command.UsageText, command.Name)
	}
}

func FuzzReorderArgs(f *testing.F) {
	for _, s := range []string{"plan -json DIR", "plan\x00-out", "apply -- -x", "-h", "help", "plan -=", "plan --=x"} {
		f.Add(s)
	}
	app := newApp()
	f.Fuzz(func(t *testing.T, line string) {
		reorderArgs(app, append([]string{"ballast"}, strings.Fields(line)...))
	})
}
