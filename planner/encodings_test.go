package planner

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ballast/config"
	"ballast/planner/plans"
	"ballast/state/sandbox"
	"ballast/test/given"
)

const readsData = `
principal "p" {
  for_each = merge(
    yamldecode(file("a.yaml")), jsondecode(file("b.json")),
    { for row in csvdecode(file("c.csv")) : row.user => row.topic },
  )
  name   = "User:${each.key}"
  writes = [each.value]
}
`

// drawFiles returns the texts of a configuration, by file name.
func drawFiles(t *rapid.T) map[string]string {
	files := map[string]string{"access.hcl": readsData, "c.csv": "user,topic\n"}
	var inJSON []string
	for _, topic := range rapid.SliceOfNDistinct(rapid.StringMatching(`t[a-z]{1,6}`), 1, 5, rapid.ID).Draw(t, "topics") {
		user := rapid.StringMatching(`[a-zäµ²日😀]{1,6}`).Draw(t, "user") + topic
		files["topics.hcl"] += fmt.Sprintf("# %s\ntopic %q {\n  partitions = %d\n  replication_factor = 3\n"+
			"  config = {\n    \"segment.ms\" = chomp(<<END\n%dh\nEND\n    )\n  }\n}\n",
			user, topic, rapid.IntRange(1, 6).Draw(t, "partitions"), rapid.IntRange(1, 99).Draw(t, "hours"))
		files["a.yaml"] += fmt.Sprintf("yaml-%s: %s\n", user, topic)
		files["c.csv"] += fmt.Sprintf("csv-%s,%s\n", user, topic)
		inJSON = append(inJSON, fmt.Sprintf("\"json-%s\": %q", user, topic))
	}
	files["b.json"] = "{" + strings.Join(inJSON, ",\n") + "}\n"
	return files
}

func TestEncodingsAndLineEndsDoNotChangeAPlan(t *testing.T) {
	dir, cluster := t.TempDir(), given.WithACLs(sandbox.Empty(3, 0))
	rapid.Check(t, func(t *rapid.T) {
		files := drawFiles(t)
		planOf := func(encoding, lineEnd string) string {
			for name, text := range files {
				content := given.Encoded(encoding, strings.ReplaceAll(text, "\n", lineEnd))
				require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
			}
			loaded := config.Load(dir, config.Options{})
			require.Empty(t, loaded.Diagnostics)
			p := Make(loaded.Desired, cluster, Options{})
			require.Len(t, p.Access, 3*len(p.Changes))
			var text bytes.Buffer
			require.NoError(t, plans.Encode(&text, p))
			return text.String()
		}
		want := planOf("UTF-8", "\n")
		for encoding := range given.Encodings {
			assert.Equal(t, want, planOf(encoding, "\n"), encoding)
			assert.Equal(t, want, planOf(encoding, "\r\n"), encoding)
		}
	})
}
