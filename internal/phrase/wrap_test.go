package phrase

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestWrapKeepsTextToCopyOnOneLine(t *testing.T) {
	for _, want := range []string{
		"Nothing was written.\nRun: ballast plan -target topic.orders prod",
		"Nothing was written.\nRun: ballast import -cluster NAME .",
		"  ballast apply -changed -since HEAD ../..",
		"Run: kafka-configs --alter --delete-config retention.ms",
		"Run: git fetch --unshallow origin",
		"Then run\n`ballast status -full prod`.",
		`Declare: broker "4" { drain = true }`,
		"Note: ballast has no\nstate file",
		"Note: ballast plans\nno moves here.",
	} {
		assert.Equal(t, want, strings.Join(Wrap(strings.ReplaceAll(want, "\n", " "), 21), "\n"))
	}
}
