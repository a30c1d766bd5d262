package e2e

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ballast/state/sandbox"
	"ballast/workflow/files"
)

// pageRunner follows a page of the manual as a reader does. CONTRIBUTING.md describes its rules.
type pageRunner struct {
	t *testing.T
	pageScene
	// next has the instructions for the next block.
	next blockOptions
	// background is the command that is still running, or nil.
	background *runningCommand
	// hasUntriedDiff is true from a diff until the next command.
	hasUntriedDiff bool
	// wrongOutputs does not end the page, so that one run reports all of them.
	wrongOutputs []error
}

// pageScene is everything that the instruction "scene" begins again.
type pageScene struct {
	dir string
	// box is the cluster that was started last.
	box *sandbox.Sandbox
	// clusterFiles are the scene's files that get a sandbox's addresses, and clusterBlock is their cluster block now.
	clusterFiles []string
	clusterBlock string
	// replacements has pairs of a text in the page's commands, and the text to type instead.
	replacements [][2]string
	// editedFile is the file of the last diff.
	editedFile string
	leaveGroup func()
}

type blockOptions struct {
	skipReason, saveAs, answer, runUntil string
	varying                              []string
}

// followPage returns an error if a page does not work as written.
func followPage(t *testing.T, page string) error {
	parts, err := parsePage(page)
	if err != nil {
		return err
	}
	r := &pageRunner{t: t, pageScene: pageScene{dir: t.TempDir()}}
	end := pagePart{line: strings.Count(page, "\n"), kind: partHeading}
	for _, part := range append(parts, end) {
		if err := r.follow(part); err != nil {
			return errors.Join(append(r.wrongOutputs, fmt.Errorf("line %d: %w", part.line, err))...)
		}
	}
	if r.background != nil {
		return fmt.Errorf("%s is still running at the end of the page", r.background.line)
	}
	return errors.Join(r.wrongOutputs...)
}

func (r *pageRunner) follow(part pagePart) error {
	if part.kind == partInstruction {
		return r.obey(splitWords(part.text))
	}
	options := r.next
	r.next = blockOptions{}
	switch {
	case part.kind == partHeading && r.hasUntriedDiff:
		return errors.New("no command has tried the last section's diff")
	case part.kind == partHeading || options.skipReason != "":
		return nil
	case options.saveAs != "":
		r.write(options.saveAs, part.text)
		return nil
	case part.kind == "console":
		return r.typeBlock(part.text, options)
	case part.kind == "hcl":
		return r.followHCL(part.text)
	case part.kind == "diff":
		return r.patch(part.text)
	case slices.Contains([]string{"json", "mermaid", "properties", "yaml"}, part.kind):
		return nil // These have neither commands nor output.
	}
	return fmt.Errorf("a %q block cannot be tested: make it a console block, or add <!-- test: skip REASON -->", part.kind)
}

func (r *pageRunner) read(file string) string {
	text, _ := os.ReadFile(filepath.Join(r.dir, file)) // The file can be new.
	return string(text)
}

func (r *pageRunner) write(file, text string) {
	path := filepath.Join(r.dir, file)
	require.NoError(r.t, os.MkdirAll(filepath.Dir(path), 0o755))
	require.NoError(r.t, os.WriteFile(path, []byte(text), 0o600))
}

// cutFileName splits off a first line such as "# prod/main.hcl".
func cutFileName(block string) (file, rest string) {
	if m := regexp.MustCompile(`(?s)^# (\S+\.hcl)\n(.*)`).FindStringSubmatch(block); m != nil {
		return m[1], m[2]
	}
	return "", block
}

// followHCL writes a block to the file that it names. If the file has an HCL block with the same first line, only that
// is replaced. A block that names no file shows a result, so some file must contain it.
func (r *pageRunner) followHCL(block string) error {
	file, text := cutFileName(block)
	if file == "" {
		paths, err := files.HCLFiles(r.dir)
		if err == nil && !slices.ContainsFunc(paths, func(path string) bool { return strings.Contains(read(path)+"\n", text) }) {
			err = fmt.Errorf("no file has\n%s", text)
		}
		return err
	}
	header, _, _ := strings.Cut(text, "\n")
	if old := regexp.MustCompile(`(?ms)^` + regexp.QuoteMeta(header) + `$.*?^}\n`); strings.HasSuffix(header, "{") && old.MatchString(r.read(file)) {
		text = old.ReplaceAllLiteralString(r.read(file), text)
	}
	r.write(file, text)
	return nil
}

// patch replaces the lines of a diff that begin with "-" by those that begin with "+", or appends the latter.
func (r *pageRunner) patch(block string) error {
	file, diff := cutFileName(block)
	if file != "" {
		r.editedFile = file
	}
	lines := map[byte]string{}
	for line := range strings.Lines(diff) {
		lines[line[0]] += line[1:]
	}
	text, removed, added := r.read(r.editedFile), lines['-'], lines['+']
	switch {
	case removed == "":
		r.write(r.editedFile, text+added)
	case strings.Contains(text, removed):
		r.write(r.editedFile, strings.Replace(text, removed, added, 1))
	default:
		return fmt.Errorf("%s does not have\n%s", r.editedFile, removed)
	}
	r.hasUntriedDiff = true
	return nil
}

var sandboxCommand = regexp.MustCompile(`^ballast sandbox -listen (\S+) -snapshot (\S+)$`)

func (r *pageRunner) typeBlock(block string, options blockOptions) error {
	commands, err := parseConsole(block)
	if err != nil {
		return err
	}
	for _, c := range commands {
		c.varying = options.varying
		// The page's port may be in use, and the cluster needs a checker. So the runner starts this cluster itself.
		if m := sandboxCommand.FindStringSubmatch(c.line); m != nil && c.output == "" {
			r.startCluster(m[2], m[1])
			continue
		}
		running := r.start(c, options.answer)
		if options.runUntil != "" {
			err = r.leaveRunning(running, options.runUntil)
		} else {
			_, err = r.finish(running)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

type runningCommand struct {
	shownCommand
	cmd     *exec.Cmd
	pipe    *bufio.Reader
	printed string
}

// start starts a command in a shell. With an answer, its input is a terminal. Otherwise it asks for no confirmation.
func (r *pageRunner) start(c shownCommand, answer string) *runningCommand {
	r.hasUntriedDiff = false
	line := c.line
	for _, pair := range r.replacements {
		line = strings.ReplaceAll(line, pair[0], pair[1])
	}
	cmd := exec.CommandContext(r.t.Context(), "sh", "-c", "exec "+line) // With exec, a signal reaches the command.
	cmd.Dir, cmd.Env = r.dir, r.environment()
	if answer == "" {
		cmd.Env = append(cmd.Env, "BALLAST_AUTO_APPROVE=true")
	} else {
		ours, theirs := pty(r.t)
		defer theirs.Close()
		_, err := ours.WriteString(answer + "\n")
		require.NoError(r.t, err)
		cmd.Stdin = theirs
	}
	pipe, err := cmd.StdoutPipe()
	require.NoError(r.t, err)
	cmd.Stderr = cmd.Stdout
	require.NoError(r.t, cmd.Start())
	return &runningCommand{shownCommand: c, cmd: cmd, pipe: bufio.NewReader(pipe)}
}

// environment has only what the tests need, so that the variables of a user or a CI job change no output. It has no
// BALLAST_BOOTSTRAP, because readers have none: a command must find its cluster in its flags or its files.
func (r *pageRunner) environment() []string {
	env := []string{
		"HOME=" + filepath.Join(r.dir, "home"),
		"GIT_AUTHOR_NAME=test", "GIT_AUTHOR_EMAIL=test@example.com",
		"GIT_COMMITTER_NAME=test", "GIT_COMMITTER_EMAIL=test@example.com",
	}
	for _, name := range []string{"PATH", "TMPDIR", "GOGC", "GIT_CONFIG_NOSYSTEM", checkersVariable, lockSessionVariable} {
		env = append(env, name+"="+os.Getenv(name))
	}
	return env
}

// leaveRunning waits until a command has printed a text, and makes it the background command.
func (r *pageRunner) leaveRunning(c *runningCommand, text string) error {
	if r.background != nil {
		return fmt.Errorf("%s is still running", r.background.line)
	}
	for !strings.Contains(c.printed, text) {
		line, err := c.pipe.ReadString('\n')
		c.printed += line
		if err != nil {
			c.cmd.Wait()
			return fmt.Errorf("%s ended before it printed %q:\n%s", c.line, text, c.printed)
		}
	}
	r.background = c
	return nil
}

// finish waits for a command, and checks its exit code and its output.
func (r *pageRunner) finish(c *runningCommand) (output string, err error) {
	rest, err := io.ReadAll(c.pipe)
	require.NoError(r.t, err)
	c.cmd.Wait()
	output = c.printed + string(rest)
	r.t.Logf("$ %s\n%s", c.line, output)
	if code := c.cmd.ProcessState.ExitCode(); code != c.exitCode {
		return output, fmt.Errorf("%s exits with %d, not %d:\n%s", c.line, code, c.exitCode, output)
	}
	if !c.shows(output) {
		r.wrongOutputs = append(r.wrongOutputs, fmt.Errorf("the page shows\n$ %s\n%s\nbut the output is\n%s", c.line, c.output, output))
	}
	return output, nil
}
