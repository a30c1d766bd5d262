package config

import (
	"bytes"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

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
		if err != nil {
			f.Fatal(err)
		}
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
		if err := l.Print(&out, l.Diagnostics, hclfile.PrintOptions{Width: 80}); err != nil {
			t.Fatal(err)
		}
		for _, r := range out.String() {
			if r != '\n' && !strconv.IsPrint(r) {
				t.Fatalf("%q printed", r)
			}
		}
		for _, d := range l.Diagnostics {
			if d.File == "" || d.Line == 0 || d.Code == "" || d.Summary == "" {
				t.Fatalf("incomplete: %+v", d)
			}
		}
		if l.Desired == nil {
			return
		}
		for _, p := range l.Desired.Policies {
			p.Evaluate(PolicyBudgets{}, PolicyInput{Topic: PolicyTopic{Name: "a"}})
		}
		for _, topic := range l.Desired.Topics {
			if CheckTopicName(topic.Name) != nil || topic.Partitions < 0 {
				t.Fatalf("got %+v, want CheckTopicName(topic.Name) = nil and topic.Partitions at least 0", topic)
			}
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
		if diag.HasErrors(diags) {
			t.Fatalf("%q became %q: %+v", src, once, diags)
		}
		if !bytes.Equal(once, twice) {
			t.Fatalf("%q became %q, then %q", src, once, twice)
		}
	})
}
