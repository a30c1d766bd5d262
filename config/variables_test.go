package config

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/config/diag"
	"ballast/config/hclfile"
	"ballast/internal/lists"
)

// partitions evaluates an expression as the partitions attribute of a topic, and returns the result.
func partitions(t *testing.T, expression string) int {
	t.Helper()
	l := Load(write(t, "main.hcl", `topic "a" {
 partitions = `+expression+`
}
`, "seven.txt", "7\n"), Options{})
	require.Empty(t, l.Diagnostics, expression)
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
		t.Run(expression, func(t *testing.T) {
			assert.Equal(t, want, partitions(t, expression))
		})
	}
}

func TestYAMLCannotAskForUnlimitedWork(t *testing.T) {
	for name, test := range map[string]struct{ text, want string }{
		"an alias":           {`a: &a [1]\nb: [*a, *a]`, "line 2: YAML aliases"},
		"a merge key":        {`'<<': {a: 1}`, "merge keys"},
		"a tagged merge key": {`!!merge x: {a: 1}`, "merge keys"},
		"a huge number":      {`!!float 1e9_999_999: a`, "huge number"},
		"a syntax error":     {`a: [`, "line 1"},
		"deep blocks":        {strings.Repeat("- ", 200), "nested more than"},
		"deep lists":         {strings.Repeat("[", 20_000), "depth"},
		"a long text":        {`${replace(format("%999s", ""), " ", format("%999s%99s", "", ""))}`, "too many or too large"},
	} {
		t.Run(name, func(t *testing.T) {
			l := load(t, `topic "a" { name = yamldecode("`+test.text+`") }`)
			require.Len(t, l.Diagnostics, 1)
			assert.Contains(t, l.Diagnostics[0].Detail, test.want)
		})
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
	value := func(t *testing.T, o Options, files ...string) string {
		dir := write(t, append([]string{"main.hcl", variables}, files...)...)
		for i, f := range o.VarFiles {
			o.VarFiles[i] = filepath.Join(dir, f)
		}
		l := Load(dir, o)
		require.False(t, diag.HasErrors(l.Diagnostics), printed(t, l))
		d := l.Desired
		return fmt.Sprintf("%s %d %d %d", d.Topic("env").Config["confluent.env"], d.Topic("size").Partitions,
			d.Topic("names").Partitions, d.Topic("limits").Partitions)
	}
	env := func(name string) (string, bool) {
		v, ok := map[string]string{
			"BALLAST_VAR_env": "from-env", "BALLAST_VAR_size": "2", "BALLAST_VAR_names": `["a", "b"]`,
		}[name]
		return v, ok
	}
	files := []string{
		"one.hclvars", "env = \"one\"\nsize = 3\nlimits = { low = 2, high = 3 }\n", "two.hclvars", "env = \"two\"\n",
	}
	for name, c := range map[string]struct {
		o    Options
		want string
	}{
		"the defaults":    {Options{}, "dev 1 1 19"},
		"the environment": {Options{Env: env}, "from-env 2 3 19"},
		"a file":          {Options{Env: env, VarFiles: []string{"one.hclvars"}}, "one 3 3 23"},
		"the later file":  {Options{Env: env, VarFiles: []string{"one.hclvars", "two.hclvars"}}, "two 3 3 23"},
		"the last flag": {
			Options{
				Env: env, VarFiles: []string{"one.hclvars"}, Vars: []string{"env=a=b", "size=4", "size=5", "limits={low=0}"},
			},
			"a=b 5 3 9",
		},
	} {
		t.Run(name, func(t *testing.T) {
			assert.Equal(t, c.want, value(t, c.o, files...))
		})
	}
}

func TestVariablesAreInTheDigestUnlessSensitive(t *testing.T) {
	digest := func(text, value string) string {
		return Load(write(t, "main.hcl", text), Options{Vars: []string{"v=" + value}}).Desired.Digest
	}
	open, secret := `
		variable "v" {}
		topic "a" { name = var.v }
	`, `
		variable "v" {
			sensitive = true
		}
	`
	assert.NotEqual(t, digest(open, "b"), digest(open, "a"))
	assert.Equal(t, digest(secret, "b"), digest(secret, "a"))
}

func TestAFailedFunctionShowsNoStackTrace(t *testing.T) {
	for _, call := range []string{`log(-1, 2)`, `try(indent(-1, "a"))`} {
		t.Run(call, func(t *testing.T) {
			out := printed(t, load(t, `topic "a" { partitions = `+call+` }`))
			assert.NotEmpty(t, out)
			assert.NotContains(t, out, "goroutine")
		})
	}
}

func TestValuesFromOutsideOfACommitReachOnlyTheClusterBlock(t *testing.T) {
	const (
		cluster = "cluster \"c\" { bootstrap = [\"kafka:${var.n}\"] }\n"
		login   = `cluster "c" {
			sasl {
				mechanism = "SCRAM-SHA-512"
				username = var.n
				password = "x"
			}
		}
		`
		plain       = "variable \"n\" {}\n"
		withDefault = "variable \"n\" { default = 1 }\n"
		validated   = `variable "n" {
			validation {
				condition = var.n < 2
				error_message = "No."
			}
		}
		`
		topic   = "topic \"a.x\" { partitions = var.n }\n"
		hidden  = "topic \"a.x\" { partitions = try(var[lower(\"N\")], 7) }\n"
		refused = "variable_not_in_repository "
	)
	for name, test := range map[string]struct {
		top, team      string
		given, offline bool
		// The remaining fields are the expected result.
		problems   string
		bootstrap  []string
		partitions []int
	}{
		"a default":                    {top: withDefault + topic, partitions: []int{1}},
		"for the cluster":              {top: plain + cluster, given: true, bootstrap: []string{"kafka:2"}},
		"for its login":                {top: plain + login, given: true},
		"over its default":             {top: withDefault + cluster, given: true, bootstrap: []string{"kafka:2"}},
		"a review does without it":     {top: validated + cluster, offline: true},
		"a merge does not":             {top: plain + cluster, problems: "missing_variable main.hcl:1"},
		"a secret is not refused":      {top: "variable \"n\" { sensitive = true }\n", given: true},
		"an unused one can be missing": {top: plain},
		"a team needs a default": {
			top: plain + cluster, team: topic, given: true, problems: refused + "teams/a/x.hcl:1",
			bootstrap: []string{"kafka:2"},
		},
		"it is validated": {
			top: validated + cluster, given: true, problems: "invalid_variable main.hcl:3", bootstrap: []string{"kafka:2"},
		},
		"only for a team": {
			top: withDefault, team: topic, given: true, problems: refused + "main.hcl:1, " + refused + "teams/a/x.hcl:1",
			partitions: []int{1},
		},
		"also for a topic": {
			top: withDefault + cluster + topic, given: true, problems: refused + "main.hcl:3", bootstrap: []string{"kafka:2"},
		},
		"a topic needs a default": {top: plain + topic, offline: true, problems: refused + "main.hcl:2"},
		"a team gets the default": {
			top: withDefault + cluster, team: topic, given: true, problems: refused + "teams/a/x.hcl:1",
			bootstrap: []string{"kafka:2"}, partitions: []int{1},
		},
		"it cannot tell jobs apart": {
			top: withDefault + cluster, team: hidden, given: true, bootstrap: []string{"kafka:2"}, partitions: []int{1},
		},
		"not without a default either": {
			top: plain + cluster, team: hidden, given: true, bootstrap: []string{"kafka:2"}, partitions: []int{7},
		},
		"a review validates it": {
			top: validated + cluster, given: true, offline: true, problems: "invalid_variable main.hcl:3",
			bootstrap: []string{"kafka:2"},
		},
		"a local can have its name": {
			top: plain + "locals { n = 3 }\n" + strings.Replace(topic, "var.", "local.", 1), partitions: []int{3},
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir := write(t, "main.hcl", test.top+`team "a" { topics = ["a.*"] }`, "teams/a/x.hcl", test.team)
			l := Load(dir, Options{
				Commit: hclfile.Disk(dir), Offline: test.offline, Env: func(string) (string, bool) { return "2", test.given },
			})
			assert.Equal(t, test.problems, codesAt(l))
			assert.ElementsMatch(t, test.bootstrap, l.Desired.Cluster.Bootstrap)
			assert.Equal(t, test.partitions, lists.Map(l.Desired.Topics, func(t Topic) int { return t.Partitions }))
		})
	}
}

func TestTheErrorForAValueOutsideOfACommitNamesItsOrigin(t *testing.T) {
	dir := write(t, "main.hcl", `
		variable "n" {}
		topic "a" { partitions = var.n }`)
	for want, vars := range map[string][]string{"It has no default.": nil, "It comes from -var.": {"n=2"}} {
		t.Run(want, func(t *testing.T) {
			assert.Contains(t, printed(t, Load(dir, Options{Commit: hclfile.Disk(dir), Vars: vars})), want)
		})
	}
}

func TestALocalWithoutAValueIsAnErrorOnlyWhereItIsUsed(t *testing.T) {
	const local = "locals { n = contains([1], null) ? 1 : 2 }\n"
	for text, want := range map[string]string{
		"": "", `topic "a" { partitions = local.n }`: "invalid_expression main.hcl:2",
	} {
		t.Run(text, func(t *testing.T) {
			assert.Equal(t, want, codesAt(load(t, local+text)))
		})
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
		t.Run(name, func(t *testing.T) {
			assert.Equal(t, c.want, Load(write(t, c.files...), Options{}).CanShowVariable("v"))
			assert.Equal(t, c.want, Load(write(t, c.files...), Options{Blocks: []string{"cluster"}}).CanShowVariable("v"))
		})
	}
}

func TestWhichValueAVariableGetsAndWhoSeesIt(t *testing.T) {
	const (
		forProd = `
			cluster "dev" {}
			cluster "prod" { cluster_id = "id-${var.n}" }
			topic "a" { partitions = var.n }
		`
		secret = "variable \"n\" { sensitive = true }\n"
	)
	given := func(string) (string, bool) { return "2", true }
	for name, c := range map[string]struct {
		text    string
		options Options
		want    int
	}{
		"a default that another cluster uses": {forProd + `variable "n" { default = 3 }`, Options{Cluster: "dev"}, 3},
		"a value that another cluster uses":   {forProd + `variable "n" {}`, Options{Cluster: "dev", Env: given}, 2},
		"a local with the name of a secret": {secret + `
			locals { n = 4 }
			topic "a" { partitions = local.n }`, Options{Env: given}, 4},
	} {
		t.Run(name, func(t *testing.T) {
			l := Load(write(t, "main.hcl", c.text), c.options)
			assert.Empty(t, l.Diagnostics)
			assert.Equal(t, c.want, l.Desired.Topic("a").Partitions)
		})
	}
}

func TestADefaultThatCannotBeEvaluatedShowsWhyUnlessItIsSensitive(t *testing.T) {
	const block = `
		variable "env" {
			type = string
			default = lower("DEV")
			sensitive = %t
		}
	`
	for _, sensitive := range []bool{false, true} {
		t.Run(fmt.Sprintf("sensitive=%v", sensitive), func(t *testing.T) {
			l := Load(write(t, "main.hcl", fmt.Sprintf(block, sensitive)), Options{})
			require.Len(t, l.Diagnostics, 1)
			detail := l.Diagnostics[0].Detail
			assert.Equal(t, !sensitive, strings.Contains(detail, "Functions may not be called here"), detail)
		})
	}
}
