package config

import (
	"fmt"
	"math/rand"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"ballast/config/diag"
	"ballast/config/hclfile"
	"ballast/internal/lists"
	"ballast/test/slow"
)

// write creates a temporary directory with some files, and returns its path. The arguments alternate between
// file name and text.
func write(t testing.TB, files ...string) string {
	t.Helper()
	dir := t.TempDir()
	for i := 0; i < len(files); i += 2 {
		if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, files[i])), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, files[i]), []byte(files[i+1]), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// load loads one file, main.hcl.
func load(t testing.TB, text string) *Loaded {
	t.Helper()
	return Load(write(t, "main.hcl", text), Options{})
}

// printed returns the diagnostics as a wide terminal shows them.
func printed(t testing.TB, l *Loaded) string {
	t.Helper()
	var b strings.Builder
	if err := l.Print(&b, l.Diagnostics, hclfile.PrintOptions{}); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// loadValid loads a file that must have no diagnostics.
func loadValid(t testing.TB, text string) *Desired {
	t.Helper()
	l := load(t, text)
	if len(l.Diagnostics) > 0 {
		t.Fatalf("unexpected:\n%s", printed(t, l))
	}
	return l.Desired
}

func TestAByteOrderMarkIsAccepted(t *testing.T) {
	d := loadValid(t, "\ufefftopic \"a\" {}\n")
	if len(d.Topics) != 1 {
		t.Error("the topic is missing")
	}
}

func TestUnusualDirectories(t *testing.T) {
	dir := write(t, ".hidden.hcl", "no such thing", "notes.txt", "nor this", "main.hcl", "topic \"a\" {}\n")
	if err := os.Mkdir(filepath.Join(dir, "sub.hcl"), 0o755); err != nil {
		t.Fatal(err)
	}
	if l := Load(dir, Options{}); len(l.Diagnostics) > 0 || len(l.Desired.Files) != 1 {
		t.Errorf("got %s%v, want Diagnostics empty and len(Desired.Files) = 1", printed(t, l), l.Desired.Files)
	}
	if err := os.Symlink(filepath.Join(dir, "nowhere"), filepath.Join(dir, "dangling.hcl")); err != nil {
		t.Fatal(err)
	}
	if l := Load(dir, Options{}); len(l.Diagnostics) != 1 || l.Diagnostics[0].File != "dangling.hcl" {
		t.Errorf("got %s\nwant one diagnostic about dangling.hcl", printed(t, l))
	}
	for _, missing := range []string{filepath.Join(dir, "nowhere"), filepath.Join(dir, "main.hcl")} {
		l := Load(missing, Options{})
		if l.Desired != nil || len(l.Diagnostics) != 1 || l.Diagnostics[0].Code != "unreadable" {
			t.Errorf("%s: got %s, want Desired = nil, len(Diagnostics) = 1 and Diagnostics[0].Code = %q",
				missing, printed(t, l), "unreadable")
		}
	}
}

func TestFilesThatCouldExhaustTheParserAreRefused(t *testing.T) {
	slow.Test(t, "exhausts the limits of a file")
	in := func(expression string) string { return "topic \"a\" {\n  partitions = " + expression + "\n}\n" }
	for name, c := range map[string]struct{ text, code string }{
		"parentheses":       {in(strings.Repeat("(", 20_000) + "1" + strings.Repeat(")", 20_000)), "too_deep"},
		"lists":             {in(strings.Repeat("[", 20_000)), "too_deep"},
		"objects":           {in(strings.Repeat("{a=", 20_000)), "too_deep"},
		"sums":              {in("1" + strings.Repeat("+1", 100_000)), "too_deep"},
		"sums over lines":   {in("(1" + strings.Repeat("\n+1", 100_000) + ")"), "too_deep"},
		"a for over lines":  {in("{for k in x : k => " + strings.Repeat("-\n", 2000) + "1}"), "too_deep"},
		"a commented for":   {in("{\n# a\n/**/ for k in x : k => " + strings.Repeat("- # b\n-\n", 2000) + "1}"), "too_deep"},
		"signs":             {in(strings.Repeat("-", 100_000) + "1"), "too_deep"},
		"nots":              {in(strings.Repeat("!", 100_000) + "true"), "too_deep"},
		"conditions":        {in(strings.Repeat("true ? 1 : ", 20_000) + "1"), "too_deep"},
		"indices":           {in("x" + strings.Repeat("[0]", 20_000)), "too_deep"},
		"splats":            {in("x" + strings.Repeat("[*]", 20_000)), "too_deep"},
		"templates":         {in(strings.Repeat(`"${`, 20_000)), "too_deep"},
		"template controls": {in(`"` + strings.Repeat(`%{ if true }`, 100_000) + `"`), "too_deep"},
		"blocks":            {strings.Repeat("a {\n", 20_000), "too_deep"},
		"an exponent":       {in("1e10000000"), "number_too_large"},
		"a small exponent":  {in("1e-10000000"), "number_too_large"},
		"digits":            {in(strings.Repeat("9", 100_000)), "number_too_large"},
		"invalid UTF-8":     {in("\"\xff\""), "invalid_utf8"},
		"10 MB":             {strings.Repeat("# 3456789\n", 1_000_000), "file_too_large"},
	} {
		t.Run(name, func(t *testing.T) {
			l := Load(write(t, "main.hcl", c.text), Options{})
			if len(l.Diagnostics) != 1 || (l.Diagnostics[0].Code != c.code && !(c.code == "file_too_large" && l.Diagnostics[0].Code == "unreadable")) {
				t.Fatalf("not refused as %s: %.2000s", c.code, printed(t, l))
			}
			if d := l.Diagnostics[0]; d.File != "main.hcl" || d.Line == 0 {
				t.Errorf("no place: %+v", d)
			}
			if out := printed(t, l); len(out) > 4000 {
				t.Errorf("%d bytes printed, want at most 4000", len(out))
			}
			if _, diags := hclfile.Format("main.hcl", []byte(c.text)); !diag.HasErrors(diags) {
				t.Error("Format takes it")
			}
		})
	}
}

func TestOrdinaryDepthIsAllowed(t *testing.T) {
	var items strings.Builder
	for i := range 5000 {
		fmt.Fprintf(&items, "    \"vendor.key-%d\" = -%d,\n", i, i)
	}
	texts := []string{
		"topic \"a\" {\n  partitions = " + strings.Repeat("(", 300) + "1" + strings.Repeat(")", 300) + "\n}\n",
		"topic \"a\" {\n  partitions = 1" + strings.Repeat(" + 1", 400) + "\n}\n",
		"topic \"a\" {\n  config = {\n" + items.String() + "  }\n}\n",
		"topic \"a\" {\n  config = {\n" + strings.ReplaceAll(items.String(), ",", " # why") + "  }\n}\n",
		strings.Repeat("# a - b + c ( [ {\n", 2000) + "topic \"a\" {}\n",
	}
	for _, text := range texts {
		if l := load(t, text); diag.HasErrors(l.Diagnostics) {
			t.Errorf("%.100s: got %.1000s, want no errors", text, printed(t, l))
		}
	}
}

func TestAPercentSignHasNoWidth(t *testing.T) {
	for layout, isRefused := range map[string]bool{"%d%% 2024": false, "%%%2024d": true} {
		l := load(t, fmt.Sprintf(`topic "a" { config = { "vendor.key" = format(%q, 100) } }`, layout))
		if diag.HasErrors(l.Diagnostics) != isRefused {
			t.Errorf("%s: want refused = %v, got %s", layout, isRefused, printed(t, l))
		}
	}
}

func TestHugeValuesAreRefused(t *testing.T) {
	var texts, lists, numbers strings.Builder
	texts.WriteString("locals {\n  x0 = \"xxxxxxxxxxxxxxxx\"\n")
	lists.WriteString("locals {\n  x0 = []\n")
	numbers.WriteString("locals {\n  x0 = 1e400\n")
	for i := 1; i < 2000; i++ {
		fmt.Fprintf(&texts, "  x%d = \"${local.x%d}${local.x%d}\"\n", i, i-1, i-1)
		fmt.Fprintf(&lists, "  x%d = [local.x%d]\n", i, i-1)
		fmt.Fprintf(&numbers, "  x%d = local.x%d * local.x%d\n", i, i-1, i-1)
	}
	for name, text := range map[string]string{"texts": texts.String(), "lists": lists.String(), "numbers": numbers.String()} {
		l := load(t, text+"}\ntopic \"a\" {\n  config = { \"vendor.x\" = \"${local.x1999}\" }\n}\n")
		if len(l.Diagnostics) != 1 || l.Diagnostics[0].Code != "too_expensive" {
			t.Errorf("%s: got %.2000s, want len(Diagnostics) = 1 and Diagnostics[0].Code = %q", name, printed(t, l), "too_expensive")
		}
	}
}

// TestOrderOfFilesDoesNotMatter splits the blocks of a configuration over files in many ways.
func TestOrderOfFilesDoesNotMatter(t *testing.T) {
	blocks := strings.SplitAfter(plain, "\n}\n")
	want := Load(write(t, "main.hcl", plain), Options{}).Desired
	for seed := range int64(20) {
		r := rand.New(rand.NewSource(seed))
		texts := make([]string, 3)
		for _, i := range r.Perm(len(blocks)) {
			texts[r.Intn(3)] += blocks[i]
		}
		var files []string
		for i, text := range texts {
			files = append(files, fmt.Sprintf("%d.hcl", i), text)
		}
		got := Load(write(t, files...), Options{}).Desired
		for _, d := range []*Desired{got, want} {
			d.Files, d.Digest = nil, ""
		}
		if diff := cmp.Diff(want, got, cmp.Comparer(func(a, b diag.Source) bool { return true })); diff != "" {
			t.Fatalf("seed %d: %s", seed, diff)
		}
	}
}

func TestDigestFollowsDeclarationsOnly(t *testing.T) {
	digest := func(files ...string) string { return Load(write(t, files...), Options{}).Desired.Digest }
	base := digest("a.hcl", "topic \"x\" {}\n")
	for _, same := range []string{digest("b.hcl", "topic \"x\" {}\n"), digest("a.hcl", "# a comment\n\ntopic \"x\" {}\n")} {
		if same != base {
			t.Error("it differs although the same is declared")
		}
	}
	for _, other := range []string{"topic \"y\" {}\n", "topic \"x\" { keyed = true }\n", "topic \"x\" {}\npolicy \"p\" {\n condition = true\n error_message = \"\"\n}\n"} {
		if digest("a.hcl", other) == base {
			t.Errorf("it does not follow %s", other)
		}
	}
}

func TestStarterFitsTheNumberOfBrokers(t *testing.T) {
	for brokers, want := range map[int]string{1: "1 map[]", 2: "2 map[]", 6: "3 map[min.insync.replicas:2]"} {
		d := loadValid(t, string(Starter(Cluster{}, brokers, brokers != 1))).Defaults
		if got := fmt.Sprint(d.ReplicationFactor, d.Config); got != want {
			t.Errorf("defaults for %d brokers = %s, want %s", brokers, got, want)
		}
	}
}

func TestStarterDeclaresNoTopics(t *testing.T) {
	for _, o := range []Cluster{{}, {Hosted: true}, {Name: "prod", Bootstrap: []string{"a:9092", "b:9092"}, ClusterID: "4L6g3nShT-eMCtK--X86sw"}} {
		text := Starter(o, 0, true)
		d := loadValid(t, string(text))
		if len(d.Topics) != 0 || len(d.Absent) != 0 {
			t.Errorf("it declares topics: %v %v", d.Topics, d.Absent)
		}
		again, diags := hclfile.Format("main.hcl", text)
		if len(diags) > 0 || string(again) != string(text) {
			t.Errorf("it is not in the canonical layout: %v", diags)
		}
	}
}

// writeManyTopics writes a configuration with the topics spread over the given number of files, and returns
// its directory.
func writeManyTopics(t testing.TB, topics, files int) string {
	args := []string{"main.hcl", "variable \"env\" { default = \"dev\" }\nlocals { big = var.env == \"prod\" ? 48 : 6 }\ndefaults {\n  replication_factor = 3\n  min_insync_replicas = 2\n  config = { \"compression.type\" = \"zstd\" }\n}\n"}
	for f := range files {
		var b strings.Builder
		for i := range topics / files {
			fmt.Fprintf(&b, "topic \"team-%d.stream-%d\" {\n  partitions = local.big\n  keyed      = true\n  config = {\n    \"retention.ms\"   = 7 * 24 * 3600 * 1000\n    \"cleanup.policy\" = \"delete\"\n  }\n  replicas {\n    balance = \"topic\"\n  }\n}\n\n", f, i)
		}
		args = append(args, fmt.Sprintf("team-%d.hcl", f), b.String())
	}
	return write(t, args...)
}

func BenchmarkFiveThousandTopics(b *testing.B) {
	dir := writeManyTopics(b, 5000, 50)
	for b.Loop() {
		if l := Load(dir, Options{}); len(l.Diagnostics) > 0 || len(l.Desired.Topics) != 5000 {
			b.Fatal("not loaded")
		}
	}
}

func TestAnEditedTextReplacesOrAddsAFile(t *testing.T) {
	l := Load(write(t, "main.hcl", twoTeams, "old.hcl", `topic "old" {}`), Options{Edited: map[string][]byte{
		"old.hcl": []byte(`topic "edited" {}`), "new.hcl": []byte(`topic "new" {}`), "teams/a/new.hcl": []byte(`topic "a.new" {}`),
	}})
	topics := lists.Map(l.Desired.Topics, func(t Topic) string { return t.Name })
	if got := fmt.Sprint(topics, l.Desired.Files); got != "[a.new edited new] [main.hcl new.hcl old.hcl teams/a/new.hcl]" || len(l.Diagnostics) > 0 {
		t.Errorf("want got = %q and Diagnostics empty, got %s\n%s",
			"[a.new edited new] [main.hcl new.hcl old.hcl teams/a/new.hcl]", got, printed(t, l))
	}
	if edited, missing := l.Text("old.hcl"), l.Text("missing.hcl"); string(edited) != `topic "edited" {}` || missing != nil {
		t.Errorf("the texts are %q and %q", edited, missing)
	}
}

func TestOnlyThePartThatIsAskedForIsRead(t *testing.T) {
	dir := write(t, "main.hcl", twoTeams, "teams/a/x.hcl", "topic \"a.x\" {}\ntopic \"a.y\" {}\n", "teams/b/x.hcl", `topic "b.x" {}`)
	isX := func(name string) bool { return name == "a.x" }
	for name, c := range map[string]struct {
		options Options
		want    string
	}{
		"an index alone":          {Options{TopicIndex: &hclfile.TopicIndex{}}, "[a.x a.y b.x] false"},
		"one team":                {Options{Only: Part{Team: func(t *Team) bool { return t.Name == "a" }}}, "[a.x a.y] true"},
		"one topic":               {Options{Only: Part{Topic: isX}}, "[a.x] false"},
		"one topic with an index": {Options{Only: Part{Topic: isX}, TopicIndex: &hclfile.TopicIndex{}}, "[a.x] false"},
	} {
		d := Load(dir, c.options).Desired
		if got := fmt.Sprint(lists.Map(d.Topics, func(t Topic) string { return t.Name }), d.IsBrokenTeam("b")); got != c.want {
			t.Errorf("%s: got %s, want %v", name, got, c.want)
		}
	}
}

func TestContradictionsAreErrorsUnlessTheyAreIgnored(t *testing.T) {
	const body = " {\n replication_factor = 1\n min_insync_replicas = 2\n}"
	for _, text := range []string{"defaults" + body, `topic "a"` + body} {
		for _, ignores := range []bool{false, true} {
			if l := Load(write(t, "main.hcl", text), Options{IgnoreContradictions: ignores}); diag.HasErrors(l.Diagnostics) == ignores {
				t.Errorf("%s\nignored: %t\n%s", text, ignores, printed(t, l))
			}
		}
	}
}

func TestADrainBreaksNoTopicOfACommit(t *testing.T) {
	dir := write(t, "main.hcl", "broker \"1\" { drain = true }\ntopic \"a\" {\n replicas { pin = { \"0\" = [1] } }\n}")
	if files, commit := Load(dir, Options{}), Load(dir, Options{Commit: hclfile.Disk(dir)}); files.Desired.Topic("a") != nil || commit.Desired.Topic("a") == nil {
		t.Errorf("the files give\n%s\nand the commit gives\n%s", printed(t, files), printed(t, commit))
	}
}

// A text is checked only where it is used as a number.
func TestAQuotedExponentIsRefusedByItsAttribute(t *testing.T) {
	l := Load(write(t, "main.hcl", `topic "a" { partitions = "1e10000000" }`), Options{})
	if out := printed(t, l); !strings.Contains(out, "Use a whole number") || len(out) > 4000 {
		t.Errorf("got %.2000s, want a short error about the number", out)
	}
}
