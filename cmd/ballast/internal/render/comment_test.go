package render

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/cmd/ballast/internal/render/layout"
	"ballast/config/diag"
	"ballast/planner/plans"
)

func TestFullDoesNotUnfoldTheCommentOfAReview(t *testing.T) {
	p, now := sample(), time.Now()
	assert.Equal(t, PlanComment(p, now, layout.Options{}), PlanComment(p, now, layout.Options{Full: true}))
}

func TestFullMarkdownDoesNotWrapTheRowsOfBrokers(t *testing.T) {
	p, rack := sample(), strings.Repeat("r", 70)
	p.Brokers = []plans.Broker{{ID: 1, Rack: rack, After: plans.Load{Replicas: 500, Leaders: 777}}}
	var b strings.Builder
	require.NoError(t, Markdown(&b, p, time.Now(), layout.Options{Full: true}))
	assert.Regexp(t, rack+".*777", b.String())
}

func TestEachLineOfADeclarationIsCode(t *testing.T) {
	remedy := diag.Remedy{Purpose: "To keep it", Declare: `principal "User:a" {
  reads = ["a"]
}`}
	got := noticeMarkdown(diag.Diagnostic{Remedies: []diag.Remedy{remedy}}, layout.Options{})
	assert.Regexp(t, "declare:<br>`principal \"User:a\" {`<br><code>reads = [^<]+</code><br>`}`$", got)
}
