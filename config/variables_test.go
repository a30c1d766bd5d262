package config

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"ballast/config/diag"
	"ballast/config/hclfile"
	"ballast/internal/lists"
)

// partitions evaluates an expression as the partitions attribute of a topic, and returns the result.
func partitions(t *testing.T, expression string) int {
	t.Helper()
	l := Load(write(t, "main.hcl", "topic \"a\" {\n partitions = "+expression+"\n}\n", "seven.txt", "7\n"), Options{})
	if len(l.Diagnostics) > 0 {
		t.Fatalf("%s: got %s, want Diagnostics empty", expression, printed(t, l))
	}
	return l.Desired.Topics[0].Partitions
}

func TestExpressions(t *testing.T) {
	for expression, want := range map[string]int{
		`7 * 2`:                               14,
		`"12"`:                                12,
		`max(1, 2, 3)`:                        3,
		`length(split(",", "a,b,c"))`:         3,
		`sum([1, 2, 3])`:                      6,
		`trimspace(file("seven.txt"))`:        7,
		`startswith("orders", "ord") ? 1 : 2`: 1,
		`endswith("orders", "ord") ? 1 : 2`:   2,
		`partitions_for("100MB/s", "10MB/s", "20MB/s")`:     10,
		`partitions_for("101MB/s", "10MB/s", "20MB/s")`:     11,
		`partitions_for("100MB/s", "50MB/s", "7MB/s")`:      15,
		`partitions_for(100, 10, 20)`:                       10,
		`partitions_for(1, 10, 20)`:                         1,
		`try({ a = 1 }.b, 5)`:                               5,
		`can(regex("^a", "abc")) ? 3 : 4`:                   3,
		`merge({ a = 1 }, { a = 2 }).a`:                     2,
		`[for x in range(10) : x if x > 6][0]`:              7,
		`jsondecode("{\"n\": 8}").n`:                        8,
		`yamldecode("- name: a\n  size: 8")[0].size`:        8,
		`alltrue([]) && alltrue([true, "true"]) ? 1 : 2`:    1,
		`alltrue([true, false]) || alltrue([null]) ? 1 : 2`: 2,
		`anytrue([null, false, true]) ? 1 : 2`:              1,
		`anytrue([]) || anytrue([false, null]) ? 1 : 2`:     2,
		`floor(7 / 2)`:                   3,
		`tonumber(format("%d", 6))`:      6,
		`length(toset(["a", "a", "b"]))`: 2,
	} {
		if got := partitions(t, expression); got != want {
			t.Errorf("%s is %d, not %d", expression, got, want)
		}
	}
}

func TestYAMLCannotAskForUnlimitedWork(t *testing.T) {
	for text, want := range map[string]string{
		`a: &a [1]\nb: [*a, *a]`:    "line 2: YAML aliases",
		`'<<': {a: 1}`:              "merge keys",
		`!!merge x: {a: 1}`:         "merge keys",
		`!!float 1e9_999_999: a`:    "huge number",
		`a: [`:                      "line 1",
		strings.Repeat("- ", 200):   "nested more than",
		strings.Repeat("[", 20_000): "depth",
		`${replace(format("%999s", ""), " ", format("%999s%99s", "", ""))}`: "too many or too large",
	} {
		l := load(t, `topic "a" { name = yamldecode("`+text+`") }`)
		if len(l.Diagnostics) != 1 || !strings.Contains(l.Diagnostics[0].Detail, want) {
			t.Errorf("%.40s gives %.500s, want one error with %q", text, printed(t, l), want)
		}
	}
}

const variables = `
variable "env" { default = "dev" }
variable "size" { default = 1 }
variable "names" {
  type    = set(string)
  default = []
}
variable "limits" {
  type    = object({ low = number, high = optional(number, 9) })
  default = { low = 1 }
}
topic "env" { config = { "confluent.env" = var.env } }
topic "size" { partitions = var.size }
topic "names" { partitions = 1 + length(var.names) }
topic "limits" { partitions = 10 * var.limits.low + var.limits.high }
`

func TestVariablesComeFromTheNearestSource(t *testing.T) {
	value := func(o Options, files ...string) string {
		dir := write(t, append([]string{"main.hcl", variables}, files...)...)
		for i, f := range o.VarFiles {
			o.VarFiles[i] = filepath.Join(dir, f)
		}
		l := Load(dir, o)
		if diag.HasErrors(l.Diagnostics) {
			t.Fatalf("got %+v, want no errors", printed(t, l))
		}
		d := l.Desired
		return fmt.Sprintf("%s %d %d %d", d.Topic("env").Config["confluent.env"], d.Topic("size").Partitions, d.Topic("names").Partitions, d.Topic("limits").Partitions)
	}
	env := func(name string) (string, bool) {
		v, ok := map[string]string{"BALLAST_VAR_env": "from-env", "BALLAST_VAR_size": "2", "BALLAST_VAR_names": `["a", "b"]`}[name]
		return v, ok
	}
	files := []string{"one.hclvars", "env = \"one\"\nsize = 3\nlimits = { low = 2, high = 3 }\n", "two.hclvars", "env = \"two\"\n"}
	for _, c := range []struct {
		o    Options
		want string
	}{
		{Options{}, "dev 1 1 19"},
		{Options{Env: env}, "from-env 2 3 19"},
		{Options{Env: env, VarFiles: []string{"one.hclvars"}}, "one 3 3 23"},
		{Options{Env: env, VarFiles: []string{"one.hclvars", "two.hclvars"}}, "two 3 3 23"},
		{Options{Env: env, VarFiles: []string{"one.hclvars"}, Vars: []string{"env=a=b", "size=4", "size=5", "limits={low=0}"}}, "a=b 5 3 9"},
	} {
		if got := value(c.o, files...); got != c.want {
			t.Errorf("%+v: %s, not %s", c.o, got, c.want)
		}
	}
}

func TestVariablesAreInTheDigestUnlessSensitive(t *testing.T) {
	digest := func(text, value string) string {
		return Load(write(t, "main.hcl", text), Options{Vars: []string{"v=" + value}}).Desired.Digest
	}
	open, secret := "variable \"v\" {}\ntopic \"a\" { name = var.v }\n", "variable \"v\" {\n sensitive = true\n}\n"
	if digest(open, "a") == digest(open, "b") {
		t.Error("it does not follow a variable")
	}
	if digest(secret, "a") != digest(secret, "b") {
		t.Error("it follows a sensitive variable")
	}
}

func TestAFailedFunctionShowsNoStackTrace(t *testing.T) {
	for _, call := range []string{`log(-1, 2)`, `try(indent(-1, "a"))`} {
		if out := printed(t, load(t, `topic "a" { partitions = `+call+` }`)); out == "" || strings.Contains(out, "goroutine") {
			t.Errorf("%s gives\n%.300s", call, out)
		}
	}
}

func TestValuesFromOutsideOfACommitReachOnlyTheClusterBlock(t *testing.T) {
	const (
		cluster     = "cluster \"c\" { bootstrap = [\"kafka:${var.n}\"] }\n"
		login       = "cluster \"c\" {\n sasl {\n mechanism = \"SCRAM-SHA-512\"\n username = var.n\n password = \"x\"\n }\n}\n"
		plain       = "variable \"n\" {}\n"
		withDefault = "variable \"n\" { default = 1 }\n"
		validated   = "variable \"n\" {\n validation {\n condition = var.n < 2\n error_message = \"No.\"\n }\n}\n"
		topic       = "topic \"a.x\" { partitions = var.n }\n"
		hidden      = "topic \"a.x\" { partitions = try(var[lower(\"N\")], 7) }\n"
		refused     = "variable_not_in_repository "
	)
	for name, test := range map[string]struct {
		top, team      string
		given, offline bool
		// want has the diagnostics, the bootstrap addresses and the partition count of each topic.
		want string
	}{
		"a default":                    {top: withDefault + topic, want: " [] [1]"},
		"for the cluster":              {top: plain + cluster, given: true, want: " [kafka:2] []"},
		"for its login":                {top: plain + login, given: true, want: " [] []"},
		"over its default":             {top: withDefault + cluster, given: true, want: " [kafka:2] []"},
		"a review does without it":     {top: validated + cluster, offline: true, want: " [] []"},
		"a merge does not":             {top: plain + cluster, want: "missing_variable main.hcl:1 [] []"},
		"a secret is not refused":      {top: "variable \"n\" { sensitive = true }\n", given: true, want: " [] []"},
		"an unused one can be missing": {top: plain, want: " [] []"},
		"a team needs a default":       {top: plain + cluster, team: topic, given: true, want: refused + "teams/a/x.hcl:1 [kafka:2] []"},
		"it is validated":              {top: validated + cluster, given: true, want: "invalid_variable main.hcl:3 [kafka:2] []"},
		"only for a team":              {top: withDefault, team: topic, given: true, want: refused + "main.hcl:1, " + refused + "teams/a/x.hcl:1 [] [1]"},
		"also for a topic":             {top: withDefault + cluster + topic, given: true, want: refused + "main.hcl:3 [kafka:2] []"},
		"a topic needs a default":      {top: plain + topic, offline: true, want: refused + "main.hcl:2 [] []"},
		"a team gets the default":      {top: withDefault + cluster, team: topic, given: true, want: refused + "teams/a/x.hcl:1 [kafka:2] [1]"},
		"it cannot tell jobs apart":    {top: withDefault + cluster, team: hidden, given: true, want: " [kafka:2] [1]"},
		"not without a default either": {top: plain + cluster, team: hidden, given: true, want: " [kafka:2] [7]"},
		"a review validates it":        {top: validated + cluster, given: true, offline: true, want: "invalid_variable main.hcl:3 [kafka:2] []"},
		"a local can have its name":    {top: plain + "locals { n = 3 }\n" + strings.Replace(topic, "var.", "local.", 1), want: " [] [3]"},
	} {
		dir := write(t, "main.hcl", test.top+`team "a" { topics = ["a.*"] }`, "teams/a/x.hcl", test.team)
		l := Load(dir, Options{Commit: hclfile.Disk(dir), Offline: test.offline, Env: func(string) (string, bool) { return "2", test.given }})
		got := fmt.Sprint(codesAt(l), " ", l.Desired.Cluster.Bootstrap, lists.Map(l.Desired.Topics, func(t Topic) int { return t.Partitions }))
		if got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestTheErrorForAValueOutsideOfACommitNamesItsOrigin(t *testing.T) {
	dir := write(t, "main.hcl", "variable \"n\" {}\ntopic \"a\" { partitions = var.n }")
	for want, vars := range map[string][]string{"It has no default.": nil, "It comes from -var.": {"n=2"}} {
		if got := printed(t, Load(dir, Options{Commit: hclfile.Disk(dir), Vars: vars})); !strings.Contains(got, want) {
			t.Errorf("%q gives\n%s\nwant %q in it", vars, got, want)
		}
	}
}

func TestALocalWithoutAValueIsAnErrorOnlyWhereItIsUsed(t *testing.T) {
	const local = "locals { n = contains([1], null) ? 1 : 2 }\n"
	for text, want := range map[string]string{"": "", `topic "a" { partitions = local.n }`: "invalid_expression main.hcl:2"} {
		if got := codesAt(load(t, local+text)); got != want {
			t.Errorf("%q gives %q, want %q", text, got, want)
		}
	}
}

func TestAVariableIsShownOnlyIfItIsKnownToBeNoSecret(t *testing.T) {
	const plain = "variable \"v\" { default = 1 }\n"
	for name, c := range map[string]struct {
		files []string
		want  bool
	}{
		"a plain variable":            {[]string{"main.hcl", plain}, true},
		"a sensitive variable":        {[]string{"main.hcl", `variable "v" { sensitive = true }`}, false},
		"a file that is not parsable": {[]string{"main.hcl", plain, "cluster.hcl", "cluster {"}, false},
		"no files":                    {nil, false},
	} {
		if got := Load(write(t, c.files...), Options{}).CanShowVariable("v"); got != c.want {
			t.Errorf("%s: got %t, want %v", name, got, c.want)
		}
		if got := Load(write(t, c.files...), Options{Blocks: []string{"cluster"}}).CanShowVariable("v"); got != c.want {
			t.Errorf("%s: got %t when only the cluster block is read, want %t", name, got, c.want)
		}
	}
}

func TestWhichValueAVariableGetsAndWhoSeesIt(t *testing.T) {
	const (
		forProd = "cluster \"dev\" {}\ncluster \"prod\" { cluster_id = \"id-${var.n}\" }\ntopic \"a\" { partitions = var.n }\n"
		secret  = "variable \"n\" { sensitive = true }\n"
	)
	given := func(string) (string, bool) { return "2", true }
	for name, c := range map[string]struct {
		text    string
		options Options
		want    int
	}{
		"a default that another cluster uses": {forProd + `variable "n" { default = 3 }`, Options{Cluster: "dev"}, 3},
		"a value that another cluster uses":   {forProd + `variable "n" {}`, Options{Cluster: "dev", Env: given}, 2},
		"a local with the name of a secret":   {secret + "locals { n = 4 }\ntopic \"a\" { partitions = local.n }", Options{Env: given}, 4},
	} {
		if l := Load(write(t, "main.hcl", c.text), c.options); len(l.Diagnostics) > 0 || l.Desired.Topic("a").Partitions != c.want {
			t.Errorf("%s: got %s, want Diagnostics empty and Desired.Topic(a).Partitions = %v", name, printed(t, l), c.want)
		}
	}
}

func TestADefaultThatCannotBeEvaluatedShowsWhyUnlessItIsSensitive(t *testing.T) {
	const block = "variable \"env\" {\n type = string\n default = lower(\"DEV\")\n sensitive = %t\n}\n"
	for _, sensitive := range []bool{false, true} {
		l := Load(write(t, "main.hcl", fmt.Sprintf(block, sensitive)), Options{})
		if len(l.Diagnostics) != 1 {
			t.Fatalf("with sensitive = %t, got\n%s\nwant one error", sensitive, printed(t, l))
		}
		detail := l.Diagnostics[0].Detail
		wantsCause := !sensitive
		if strings.Contains(detail, "Functions may not be called here") != wantsCause {
			t.Errorf("with sensitive = %t, the error says %q; want the cause only if not sensitive", sensitive, detail)
		}
	}
}
