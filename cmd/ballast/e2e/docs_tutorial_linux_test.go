package e2e

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ballast/state/sandbox"
	"ballast/test/snapshotfile"
)

var (
	tutorialBlock   = regexp.MustCompile("(?s)```(sh|hcl|text)\n(?:# (\\S+\\.hcl)\n)?(.*?)```")
	tutorialCluster = regexp.MustCompile("(?s)Save this as `(\\S+)`.*?```json\n(.*?)```")
)

// TestTheTutorial types the commands of docs/tutorial.md, makes its edits, and compares the output that it shows.
func TestTheTutorial(t *testing.T) {
	t.Parallel()
	page, dir, output := read("../../../docs/tutorial.md"), t.TempDir(), ""
	cluster := tutorialCluster.FindStringSubmatch(page)
	require.NotNil(t, cluster)
	require.Contains(t, page, "-snapshot "+cluster[1]+"\n", "the sandbox needs no file of this repository")
	snapshot := filepath.Join(dir, cluster[1])
	require.NoError(t, os.WriteFile(snapshot, []byte(cluster[2]), 0o644))
	box := startChecked(t, sandbox.Options{Snapshot: snapshotfile.Read(t, snapshot), Speed: 100})
	page = strings.ReplaceAll(page, "127.0.0.1:19092", box.Bootstrap()[0])
	for _, m := range tutorialBlock.FindAllStringSubmatch(page, -1) {
		switch language, file, text := m[1], m[2], m[3]; {
		case strings.HasPrefix(text, "ballast sandbox"):
		case strings.Contains(text, "Ctrl-C"):
			box.StallMove("orders", 0) // The run must not end before the signal arrives.
			output = typeCommand(t, dir, text)
			box.ResumeMove("orders", 0)
		case language == "sh":
			output = typeCommand(t, dir, text)
		case language == "hcl":
			replaceBlock(t, filepath.Join(dir, file), text)
		default:
			checkExcerpt(t, output, text)
		}
	}
}

// typeCommand runs a command and returns its output. A comment can ask for Ctrl-C, or name the exit code.
func typeCommand(t *testing.T, dir, line string) string {
	command, comment, _ := strings.Cut(strings.TrimSpace(line), "# ")
	want := map[string]int{"press Ctrl-C": exitPartWay, "exits with 2": exitChanges}[comment]
	cmd := exec.CommandContext(t.Context(), os.Args[0], strings.Fields(command)[1:]...)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "BALLAST_AUTO_APPROVE=true")
	pipe, _ := cmd.StdoutPipe()
	cmd.Stderr = cmd.Stdout
	require.NoError(t, cmd.Start())
	var output strings.Builder
	for lines := bufio.NewScanner(pipe); lines.Scan(); {
		output.WriteString(lines.Text() + "\n")
		if want == exitPartWay && strings.Contains(lines.Text(), "Batch 1") {
			cmd.Process.Signal(os.Interrupt)
		}
	}
	cmd.Wait()
	t.Logf("$ %s\n%s", command, &output)
	require.Equal(t, want, cmd.ProcessState.ExitCode())
	return output.String()
}

// replaceBlock writes a block into a file, in place of the block with the same first line.
func replaceBlock(t *testing.T, file, block string) {
	header, _, _ := strings.Cut(block, "\n")
	text := block
	if old, err := os.ReadFile(file); err == nil {
		text = regexp.MustCompile(`(?s)`+regexp.QuoteMeta(header)+`.*?\n}\n`).ReplaceAllLiteralString(string(old), block)
	}
	os.MkdirAll(filepath.Dir(file), 0o755)
	require.NoError(t, os.WriteFile(file, []byte(text), 0o644))
}
