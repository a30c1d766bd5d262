// Runtests is `go test` with two differences. Its last lines say what ran, and what was skipped. And a test that
// fails on real Kafka runs a second time, because brokers on a busy machine can miss a time limit. The output names
// each such test. Any other failure is final, and so are panics, timeouts and data races.
//
//	go run ./test/runtests [flags of go test] PACKAGES
package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "Tests failed:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	first, err := goTest(args...)
	if err == nil {
		return nil
	}
	retries := first.retries()
	if len(retries) == 0 {
		return err
	}
	for _, r := range retries {
		names := strings.Join(r.tests, ", ")
		fmt.Printf("RETRY\t%s: %s failed on real Kafka. Running once more.\n", r.pkg, names)
		pattern := "^(" + strings.Join(r.tests, "|") + ")$"
		if _, err := goTest("-vet=off", "-timeout=30m", "-count=1", "-run", pattern, r.pkg); err != nil {
			return err
		}
		fmt.Printf("FLAKY\t%s: %s passed only on the second attempt.\n", r.pkg, names)
	}
	return nil
}

// goTest runs `go test` and prints its output. The error is nil only if all tests pass.
func goTest(args ...string) (results, error) {
	cmd := exec.Command("go", append([]string{"test", "-json"}, args...)...)
	cmd.Stderr = os.Stderr
	events, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	found, err := readResults(events, os.Stdout)
	if err != nil {
		return nil, errors.Join(err, events.Close(), cmd.Wait())
	}
	found.printSummary(os.Stdout)
	return found, cmd.Wait()
}
