package importer

import (
	"slices"
	"strings"
	"testing"

	"ballast/config/hclfile"
	"ballast/state"
)

func TestEditsKeepTheLayoutOfABlock(t *testing.T) {
	partitions := edit{path: "partitions", value: number(1)}
	override := edit{onCluster: "dev", path: "partitions", value: number(1)}
	clusters := edit{path: "clusters", value: stringList([]string{"dev"})}
	rule := []state.ACL{{Resource: state.Resource{Kind: state.OnTopic, Name: "b"}, Operation: state.OpAlter, Host: state.Wildcard}}
	const (
		oldRule = "  allow {\n    resources  = [\"topic:a\"]\n    operations = [\"Alter\"]\n  }\n"
		newRule = "  allow {\n    resources  = [\"topic:b\"]\n    operations = [\"Alter\"]\n  }\n"
	)
	for _, c := range []struct {
		name string
		edit edit
		// before and want are the lines inside of a block.
		before, want string
	}{
		{"an attribute follows the others", partitions, "  keyed = true # why\n  leaders {}\n", "  keyed      = true # why\n  partitions = 1\n  leaders {}\n"},
		{"an attribute precedes inner blocks", partitions, "  leaders {}\n", "  partitions = 1\n\n  leaders {}\n"},
		{"an attribute does not follow a late one", partitions, "  leaders {}\n  keyed = true\n", "  partitions = 1\n  leaders {}\n  keyed = true\n"},
		{
			"an attribute follows the last of several", partitions, "  a = 1\n  b = 1\n  c = 1\n  d = 1\n  leaders {}\n",
			"  a          = 1\n  b          = 1\n  c          = 1\n  d          = 1\n  partitions = 1\n  leaders {}\n",
		},
		{"clusters come first", clusters, "  keyed = true\n  leaders {}\n", "  clusters = [\"dev\"]\n  keyed    = true\n  leaders {}\n"},
		{"clusters can be alone", clusters, "", "  clusters = [\"dev\"]\n"},
		{"an override can be alone", override, "", "  on \"dev\" { partitions = 1 }\n"},
		{"a blank line follows the attributes", override, "  keyed = true\n", "  keyed = true\n\n  on \"dev\" { partitions = 1 }\n"},
		{"a blank line follows other blocks", override, "  keyed = true\n  leaders {}\n", "  keyed = true\n  leaders {}\n\n  on \"dev\" { partitions = 1 }\n"},
		{
			"the override of another cluster stays", override, "  keyed = true\n  on \"prod\" { partitions = 9 }\n",
			"  keyed = true\n  on \"prod\" { partitions = 9 }\n  on \"dev\" { partitions = 1 }\n",
		},
		{"an override that repeats the block is removed", override, "  partitions = 1\n\n  on \"dev\" { partitions = 2 }\n", "  partitions = 1\n"},
		{
			"a rule goes into the block of its kind", edit{path: "leaders.racks", value: stringList([]string{"r1"})}, "  replicas {}\n",
			"  replicas {}\n  leaders { racks = [\"r1\"] }\n",
		},
		{
			"a list keeps its lines and comments", clusters, "  clusters = [\n    \"a\",\n    \"b\" # why\n  ]\n",
			"  clusters = [\n    # why\n    \"dev\",\n  ]\n",
		},
		{"a list stays on one line", clusters, "  clusters = [\"dev\" /* a, b */, \"a\"]\n", "  clusters = [\"dev\" /* a, b */]\n"},
		{
			"a rule keeps its comments", edit{path: replacedRules, rules: rule},
			"  # why\n" + strings.Replace(oldRule, `"topic:a"`, `"topic:a", "topic:b" /* note */`, 1) + oldRule,
			"  # why\n" + strings.Replace(newRule, `"topic:b"`, `"topic:b" /* note */`, 1),
		},
		{"added ACLs follow the others", edit{path: addedRules, rules: rule}, oldRule, oldRule + newRule},
		{"replaced ACLs are removed", edit{path: replacedRules, rules: rule}, oldRule, newRule},
	} {
		edited, obstacle := c.edit.applyTo("block {\n" + c.before + "}")
		got, _ := hclfile.Format("main.hcl", []byte(edited))
		if want := "block {\n" + c.want + "}\n"; obstacle != nil || string(got) != want {
			t.Errorf("%s: got\n%s\nwant\n%s", c.name, got, want)
		}
	}
}

func TestPlainValuesAreWrittenAsAPersonWould(t *testing.T) {
	for _, c := range []struct{ key, value, want string }{
		{"log.retention.ms", "3600000", `"1h"`},
		{"log.cleaner.backoff.ms", "15000", `"15s"`},
		{"group.coordinator.cached.buffer.max.bytes", "1048576", `"1MiB"`},
		{"log.cleaner.io.max.bytes.per.second", "1000000", `"1MB/s"`},
		{"log.cleaner.io.max.bytes.per.second", "1.5", `1.5`},
		{"log.cleaner.io.max.bytes.per.second", "0", `0`},
		{"remote.log.manager.copy.max.bytes.per.second", "9223372036854775807", `9223372036854775807`},
		{"num.io.threads", "8", `8`},
		{"transaction.partition.verification.enable", "true", `true`},
		{"transaction.partition.verification.enable", "false", `false`},
		{"errors.deadletterqueue.topic.name.prefix", "true", `"true"`},
	} {
		if got := hclfile.ValueText(valueLiteral(state.BrokerDefaults.Key(c.key), c.value)); got != c.want {
			t.Errorf("%s = %s is written as %s, want %s", c.key, c.value, got, c.want)
		}
	}
}

// A comment is tried before each token of a block, with each edit.
func TestNoEditLosesAComment(t *testing.T) {
	edits := []edit{{path: "leaders.racks", value: null, inherited: true}}
	for _, path := range []string{"partitions", "keyed", "config.a", "config.b", "config.c", "leaders.racks"} {
		for _, on := range []string{"", "dev", "prod"} {
			edits = append(edits, edit{onCluster: on, path: path, value: null}, edit{onCluster: on, path: path, value: number(7)})
		}
	}
	for _, racks := range [][]string{nil, {"r1"}, {"r2"}, {"r2", "r3"}, {"r3", "r4"}} {
		edits = append(edits, edit{path: "leaders.racks", value: stringList(racks)})
	}
	checkCommentsStay(t, `{ ; partitions = 2 ; config = { "a" = - 1 , "b" = [ "x" , "y" ] } ; `+
		`on "dev" { config = { "a" = 2 } } ; leaders { racks = [ "r1" , "r2" ] } ; }`, edits)

	rule := []state.ACL{{Resource: state.Resource{Kind: state.OnTopic, Name: "b"}, Operation: state.OpAlter, Host: state.Wildcard}}
	checkCommentsStay(t, `{ ; allow { ; resources = [ ; "topic:a" ; , "topic:b" ; ] ; operations = [ "Alter" ] ; hosts = [ "::1" ] ; } ; }`,
		[]edit{{path: replacedRules}, {path: replacedRules, rules: rule}})
}

// checkCommentsStay takes the body of a block as tokens between spaces, with ";" for a line break.
func checkCommentsStay(t *testing.T, body string, edits []edit) {
	t.Helper()
	words := strings.Split(body, " ")
	isValid := func(text string) bool { return hclfile.Parse("main.hcl", []byte(text)).Body != nil }
	for _, comment := range []string{"/* note */", "# note\n", "/* note\n*/"} {
		for i := range words {
			text := "block " + strings.ReplaceAll(strings.Join(slices.Insert(slices.Clone(words), i, comment), " "), ";", "\n")
			if !isValid(text) {
				continue
			}
			for _, e := range edits {
				if got, obstacle := e.applyTo(text); obstacle != nil || !isValid(got) || !strings.Contains(got, strings.TrimSpace(comment)) {
					t.Fatalf("%s on %q turns\n%s\ninto\n%s\nwant a valid block with the comment", e.path, e.onCluster, text, got)
				}
			}
		}
	}
}
