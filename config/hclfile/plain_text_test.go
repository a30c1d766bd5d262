package hclfile

import (
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/config/internal/budget"
)

const usualFile = `# A comment can have ((( and ".
topic "orders" {
  partitions = var.partitions
  config     = { "retention.ms" = "7d", "note" = "[[[ é" }
  replicas { pin = { 0 = [1, 2, 3] } }
}
`

func TestAUsualFileNeedsNoLexer(t *testing.T) {
	depth, isPlain := depthOfPlainText([]byte(usualFile))
	assert.True(t, isPlain)
	assert.Equal(t, 5, depth)
}

func FuzzDepthOfPlainText(f *testing.F) {
	for _, seed := range []string{
		usualFile, "a = b[0][1].c(d)\n", "a = { # x\n for k in v }", `a = "${[[1]]}"`, `a = "\" [" [[`, "a = 1.e999", "a = 1e999",
		"a = b.1.e999", "a = b == c == d", "a = b...", "a = <<E\n\"\nE\n[[", `/* " */ [[ "`, "a = 1-1-1", "a = " + strings.Repeat("9", 500),
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, src []byte) {
		depth, isPlain := depthOfPlainText(src)
		if !isPlain || !utf8.Valid(src) {
			return
		}
		var n nesting
		lexedDepth := 0
		tokens, _ := hclsyntax.LexConfig(src, "", hcl.InitialPos)
		for _, token := range tokens {
			n.add(token)
			lexedDepth = max(lexedDepth, n.depth)
			require.False(t, token.Type == hclsyntax.TokenNumberLit && budget.IsHugeNumber(string(token.Bytes)))
			require.False(t, token.Type == hclsyntax.TokenIdent && len(token.Bytes) > maxNameBytes)
		}
		require.Equal(t, lexedDepth, depth)
	})
}

func TestOnlyAFileThatCanHaveANeededBlockIsParsed(t *testing.T) {
	for text, isNeeded := range map[string]bool{
		usualFile: false, usualFile + `cluster "a" {}`: true, "\t clustr {}": true, "locals {}": true, `variable "a" {}`: true,
		`/* x */ cluster "a" {}`: true, `topic "cluster" {}`: false,
	} {
		assert.Equal(t, isNeeded, MayBeNeededFor([]string{"cluster"}, []byte(text)), text)
	}
}
