package main

import (
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestTheSummarySaysWhatRanAndWhatWasSkipped(t *testing.T) {
	const events = `
{"Package":"a","Test":"TestQuick","Action":"pass"}
{"Package":"a","Test":"TestSlow","Action":"output","Output":"    a_test.go:9: To run it, set BALLAST_TEST_SLOW=1.\n"}
{"Package":"a","Test":"TestSlow","Action":"output","Output":"    a_test.go:5: a log of the clean-up\n"}
{"Package":"a","Test":"TestSlow","Action":"skip"}
{"Package":"a","Test":"TestKafka","Action":"output","Output":"    a_test.go:12: java is not installed\n"}
{"Package":"a","Test":"TestKafka","Action":"output","Output":"--- SKIP: TestKafka (0.00s)\n"}
{"Package":"a","Test":"TestKafka","Action":"skip"}
{"Package":"a","Action":"pass"}
{"Package":"does-not-build","Action":"fail"}`
	all, err := readResults(strings.NewReader(events), io.Discard)
	require.NoError(t, err)

	var summary strings.Builder
	all.printSummary(&summary)

	assert.Equal(t, `1 passed, 1 failed, 2 skipped
  Skipped as slow: 1. To run them: make test-long
  Skipped TestKafka: java is not installed
`, summary.String())
}
