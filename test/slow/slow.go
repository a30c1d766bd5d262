// Package slow divides the tests into two sets. `go test ./...` runs the quick set, which needs only Go and git.
// With BALLAST_TEST_SLOW=1, the slow tests run too, and every test runs at its full size.
package slow

import (
	"os"
	"testing"
)

// Variable names the environment variable that turns the slow tests on, if it is "1".
const Variable = "BALLAST_TEST_SLOW"

// Enabled reports whether the slow tests run.
func Enabled() bool { return os.Getenv(Variable) == "1" }

// Test marks a test as slow, and skips it in the quick set. The reason completes the sentence "This test …".
// A benchmark is never skipped, because it runs only on request.
func Test(tb testing.TB, reason string) {
	tb.Helper()
	if _, isBenchmark := tb.(*testing.B); !isBenchmark && !Enabled() {
		tb.Skipf("This test %s. To run it, set %s=1.", reason, Variable)
	}
}

// Size returns how much a test tries, such as its number of cases: quick in the quick set, and full otherwise.
func Size[T any](quick, full T) T {
	if Enabled() {
		return full
	}
	return quick
}
