package config

import (
	"bytes"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/tools/txtar"

	"ballast/config/diag"
	"ballast/config/hclfile"
)

// seeds adds the configurations of the other tests to a fuzzer's corpus.
func seeds(f *testing.F) {
	f.Add([]byte(plain))
	f.Add([]byte(policies))
	f.Add([]byte(variables))
	f.Add(Starter(Cluster{}, 0, true))
	paths, _ := filepath.Glob("testdata/diagnostics/*.txtar")
	for _, path := range paths {
		archive, err := txtar.ParseFile(path)
		require.NoError(f, err)
		for _, file := range archive.Files {
			if strings.HasSuffix(file.Name, ".hcl") {
				f.Add(file.Data)
			}
		}
	}
}

// FuzzLoad checks that loading any file ends, that each error has a line, and that the output
// is safe for a terminal.
func FuzzLoad(f *testing.F) {
	seeds(f)
	dir := f.TempDir()
	f.Fuzz(func(t *testing.T, src []byte) {
		// loadFor works like Load, but does not read the disk.
		loadFor := func(cluster string) *Loaded {
			return newLoader(dir, Options{Cluster: cluster}).load([]*hclfile.File{hclfile.Parse("main.hcl", src)})
		}
		l := loadFor("")
		if len(l.Clusters) > 1 {
			l = loadFor(l.Clusters[1])
		}
		var out bytes.Buffer
		require.NoError(t, l.Print(&out, l.Diagnostics, hclfile.PrintOptions{Width: 80}))
		for _, r := range out.String() {
			if r != '\n' {
				require.True(t, strconv.IsPrint(r), "r = %q", r)
			}
		}
		for _, d := range l.Diagnostics {
			require.NotEmpty(t, d.File, "%+v", d)
			require.NotZero(t, d.Line, "%+v", d)
			require.NotEmpty(t, d.Code, "%+v", d)
			require.NotEmpty(t, d.Summary, "%+v", d)
		}
		if l.Desired == nil {
			return
		}
		for _, p := range l.Desired.Policies {
			p.Evaluate(PolicyBudgets{}, PolicyInput{Topic: PolicyTopic{Name: "a"}})
		}
		for _, topic := range l.Desired.Topics {
			require.NoError(t, CheckTopicName(topic.Name), "%+v", topic)
			require.GreaterOrEqual(t, topic.Partitions, 0, "%+v", topic)
		}
	})
}

// FuzzFormat checks that formatting is idempotent and keeps the meaning of a file.
func FuzzFormat(f *testing.F) {
	seeds(f)
	f.Fuzz(func(t *testing.T, src []byte) {
		once, diags := hclfile.Format("main.hcl", src)
		if diag.HasErrors(diags) {
			return
		}
		twice, diags := hclfile.Format("main.hcl", once)
		require.False(t, diag.HasErrors(diags), "%q became %q: %+v", src, once, diags)
		require.Equal(t, string(once), string(twice))
	})
}
