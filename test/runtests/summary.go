package main

import (
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"

	"ballast/test/slow"
)

// skip is a test or a subtest that did not run.
type skip struct {
	test   string
	output []string
}

// logLine matches the first line of what a test logs, and captures the text after its position.
var logLine = regexp.MustCompile(`^\s+\S+\.go:\d+: (.*)`)

// skipReason returns the last message in the output of a skipped test.
func skipReason(output []string) string {
	for _, line := range slices.Backward(output) {
		if m := logLine.FindStringSubmatch(line); m != nil {
			return m[1]
		}
	}
	return "no reason given"
}

// printSummary counts the tests and subtests, and says why any were skipped.
func (all results) printSummary(out io.Writer) {
	var passed, failed, slowTests int
	var others []skip
	for _, pkg := range slices.Sorted(maps.Keys(all)) {
		p := all[pkg]
		passed += p.passed
		if p.failed {
			failed += max(1, len(p.failures)) // A build error or a timeout fails no single test.
		}
		for _, s := range p.skips {
			if strings.Contains(strings.Join(s.output, ""), slow.Variable) {
				slowTests++
			} else {
				others = append(others, s)
			}
		}
	}
	fmt.Fprintf(out, "%d passed, %d failed, %d skipped\n", passed, failed, slowTests+len(others))
	if slowTests > 0 {
		fmt.Fprintf(out, "  Skipped as slow: %d. To run them: make test-long\n", slowTests)
	}
	for _, s := range others {
		fmt.Fprintf(out, "  Skipped %s: %s\n", s.test, skipReason(s.output))
	}
}
