package e2e

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// completionScript writes the completion script for a shell to a file, and returns its path.
func completionScript(t *testing.T, shell string) string {
	t.Helper()
	code, out, errOut := ballast("completion", shell)
	if code != exitDone {
		t.Fatalf("exit %d: %s", code, errOut)
	}
	file := filepath.Join(t.TempDir(), "completion")
	if err := os.WriteFile(file, []byte(out), 0o644); err != nil {
		t.Fatal(err)
	}
	return file
}

// completionDir returns a directory with two clusters in kafka/, and a third in other/.
func completionDir(t *testing.T) string {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"kafka": "cluster \"dev\" {}\ncluster \"prod\" { bootstrap = env(\"UNSET\") }\n",
		"other": "cluster \"preview\" {}\ncluster \"p\\u001b[2J\" {}\n",
	} {
		if err := errors.Join(os.Mkdir(filepath.Join(dir, name), 0o755), os.WriteFile(filepath.Join(dir, name, "main.hcl"), []byte(text), 0o644)); err != nil {
			t.Fatal(err)
		}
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
				cmd := exec.Command(shell, "-c", driver)
				cmd.Dir, cmd.Env = dir, append(os.Environ(), "SCRIPT="+script, "LINE="+line, "HOME="+t.TempDir())
				out, err := cmd.CombinedOutput()
				if got := strings.Join(slices.Sorted(strings.FieldsSeq(string(out))), " "); err != nil || got != want {
					t.Errorf("%q is completed to %q, want %q (%v)", line, got, want, err)
				}
			}
		})
	}
}

func TestFileNamesAreLeftToTheShell(t *testing.T) {
	for _, words := range [][]string{{"", "plan"}, {"", "plan", "-snapshot"}, {"", "throttle", "clear"}, {"", "nope"}, {"", "plan", "--"}} {
		if code, out, errOut := ballast(append([]string{"__complete"}, words...)...); code != exitDone || out+errOut != "" {
			t.Errorf("%q: exit %d: %s%s", words, code, out, errOut)
		}
	}
}

func TestUnknownShellsAreRefused(t *testing.T) {
	if code, _, errOut := ballast("completion", "tcsh"); code != exitError || !strings.Contains(errOut, "bash, zsh or fish") {
		t.Errorf("exit %d: %s", code, errOut)
	}
}

func TestCompletionOffersOnlyWhatFitsOnItsLine(t *testing.T) {
	dir := t.TempDir()
	const labels = `cluster "prod" {}` + "\n" + `cluster "p\tq" {}` + "\n" + `cluster "p\nq" {}` + "\n" + `cluster "p\u001b[2J" {}`
	if err := os.WriteFile(filepath.Join(dir, "main.hcl"), []byte(labels), 0o644); err != nil {
		t.Fatal(err)
	}
	for current, want := range map[string]string{"-cluster=": "-cluster=prod\t\n", "cluster=": ""} {
		if _, out, _ := ballast("__complete", current, "plan", dir); out != want {
			t.Errorf("%q is completed to %q, want %q", current, out, want)
		}
	}
}

func TestARequestForCompletionsWithoutArgumentsIsAnError(t *testing.T) {
	if code, out, errOut := ballast("__complete"); code != exitError || out != "" {
		t.Errorf("exit %d: %s%s", code, out, errOut)
	}
}

func TestTheChoicesOfAFlagAreCompleted(t *testing.T) {
	if _, out, _ := ballast("__complete", "ma", "plan", "-format"); out != "markdown\t\n" {
		t.Errorf("got %q, want %q", out, "markdown\t\n")
	}
}
