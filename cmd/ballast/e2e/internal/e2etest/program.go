package e2etest

import (
	"bytes"
	"fmt"
	"os/exec"
	"path/filepath"
)

// The exit codes that these helpers expect.
const (
	exitDone    = 0
	exitChanges = 2
)

// Runner runs ballast with the given arguments, and returns its exit code and output.
type Runner func(args ...string) (code int, out, errOut string)

// Build builds the program into dir, and returns its path.
func Build(dir string) (string, error) {
	program := filepath.Join(dir, "ballast")
	if out, err := exec.Command("go", "build", "-o", program, "ballast/cmd/ballast").CombinedOutput(); err != nil {
		return "", fmt.Errorf("go build: %w\n%s", err, out)
	}
	return program, nil
}

// ProcessOf returns a Runner that starts the program at a path. The exit code is -1 if it cannot start.
func ProcessOf(program string) Runner {
	return func(args ...string) (code int, out, errOut string) {
		var stdout, stderr bytes.Buffer
		cmd := exec.Command(program, args...)
		cmd.Stdout = &stdout
		cmd.Stderr = &stderr
		_ = cmd.Run()
		return cmd.ProcessState.ExitCode(), stdout.String(), stderr.String()
	}
}
