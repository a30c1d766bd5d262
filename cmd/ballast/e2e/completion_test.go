package e2e

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// completionScript writes the completion script for a shell to a file, and returns its path.
func completionScript(t *testing.T, shell string) string {
	t.Helper()
	code, out, errOut := ballast("completion", shell)
	require.Equal(t, exitDone, code, errOut)
	file := filepath.Join(t.TempDir(), "completion")
	require.NoError(t, os.WriteFile(file, []byte(out), 0o644))
	return file
}

// completionDir returns a directory with two clusters in kafka/, and a third in other/.
func completionDir(t *testing.T) string {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"kafka": `
			cluster "dev" {}
			cluster "prod" { bootstrap = env("UNSET") }
		`,
		"other": `
			cluster "preview" {}
			cluster "p\u001b[2J" {}
		`,
	} {
		err := errors.Join(os.Mkdir(filepath.Join(dir, name), 0o755),
			os.WriteFile(filepath.Join(dir, name, "main.hcl"), []byte(text), 0o644))
		require.NoError(t, err)
	}
	return dir
}

// The shells run the real scripts. Each prints the candidates for the line in $LINE, without their help.
func TestShellsComplete(t *testing.T) {
	t.Parallel()
	drivers := map[string]string{
		"bash": `source "$SCRIPT"; COMP_LINE=$LINE COMP_POINT=${#LINE} COMP_WORDBREAKS=; _ballast; echo "${COMPREPLY[@]}"`,
		"zsh": `compdef() { : }; _files() { : }; _describe() { print -r -- ${${(P)2}%%:*} }; source $SCRIPT; ` +
			`words=("${(@s: :)LINE}"); CURRENT=$#words; PREFIX=$words[-1]; _ballast`,
		"fish": `source $SCRIPT; complete --do-complete $LINE | string split -f1 \t; true`,
	}
	dir := completionDir(t)
	for shell, driver := range drivers {
		t.Run(shell, func(t *testing.T) {
			if _, err := exec.LookPath(shell); err != nil {
				t.Skip(err)
			}
			script := completionScript(t, shell)
			for line, want := range map[string]string{
				"ballast pl":                          "plan",
				"ballast help snap":                   "snapshot",
				"ballast throttle ":                   "clear",
				"ballast completion z":                "zsh",
				"ballast plan -detail":                "-detailed-exitcode",
				"ballast apply --auto":                "--auto-approve",
				"ballast apply -log-format ":          "json text",
				"ballast plan --format=ma":            "--format=markdown",
				"ballast plan kafka -json --cluster ": "dev prod",
				"ballast apply -cluster p":            "preview prod",
			} {
				t.Run(line, func(t *testing.T) {
					cmd := exec.Command(shell, "-c", driver)
					cmd.Dir, cmd.Env = dir, append(os.Environ(), "SCRIPT="+script, "LINE="+line, "HOME="+t.TempDir())
					out, err := cmd.CombinedOutput()
					got := strings.Join(slices.Sorted(strings.FieldsSeq(string(out))), " ")
					require.NoError(t, err)
					assert.Equal(t, want, got)
				})
			}
		})
	}
}

func TestFileNamesAreLeftToTheShell(t *testing.T) {
	for _, words := range [][]string{
		{"", "plan"}, {"", "plan", "-snapshot"}, {"", "throttle", "clear"}, {"", "nope"}, {"", "plan", "--"},
	} {
		code, out, errOut := ballast(append([]string{"__complete"}, words...)...)
		assert.Equal(t, exitDone, code, "%q\n%s\n%s", words, out, errOut)
		assert.Empty(t, out+errOut, "%q", words)
	}
}

func TestUnknownShellsAreRefused(t *testing.T) {
	code, _, errOut := ballast("completion", "tcsh")
	assert.Equal(t, exitError, code)
	assert.Contains(t, errOut, "bash, zsh or fish")
}

func TestCompletionOffersOnlyWhatFitsOnItsLine(t *testing.T) {
	dir := t.TempDir()
	const labels = `
		cluster "prod" {}
		cluster "p\tq" {}
		cluster "p\nq" {}
		cluster "p\u001b[2J" {}`
	require.NoError(t, os.WriteFile(filepath.Join(dir, "main.hcl"), []byte(labels), 0o644))
	for current, want := range map[string]string{"-cluster=": "-cluster=prod\t\n", "cluster=": ""} {
		t.Run(current, func(t *testing.T) {
			_, out, _ := ballast("__complete", current, "plan", dir)
			assert.Equal(t, want, out)
		})
	}
}

func TestARequestForCompletionsWithoutArgumentsIsAnError(t *testing.T) {
	code, out, errOut := ballast("__complete")
	assert.Equal(t, exitError, code, errOut)
	assert.Empty(t, out)
}

func TestTheChoicesOfAFlagAreCompleted(t *testing.T) {
	_, out, _ := ballast("__complete", "ma", "plan", "-format")
	assert.Equal(t, "markdown\t\n", out)
}
