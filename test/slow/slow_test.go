package slow

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
)

// skipRecorder notes why a test would be skipped.
type skipRecorder struct {
	testing.TB
	reason string
}

func (r *skipRecorder) Skipf(format string, args ...any) { r.reason = fmt.Sprintf(format, args...) }

func TestASkippedTestSaysHowToRunIt(t *testing.T) {
	t.Setenv(Variable, "")
	test := &skipRecorder{TB: t}

	Test(test, "starts a browser")

	assert.Equal(t, "This test starts a browser. To run it, set BALLAST_TEST_SLOW=1.", test.reason)
	assert.Equal(t, 5, Size(5, 30))
}

func TestTheSwitchRunsEveryTestAtFullSize(t *testing.T) {
	t.Setenv(Variable, "1")
	test := &skipRecorder{TB: t}

	Test(test, "starts a browser")

	assert.Empty(t, test.reason)
	assert.Equal(t, 30, Size(5, 30))
}
