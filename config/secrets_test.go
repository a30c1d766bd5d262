package config

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/config/diag"
	"ballast/config/hclfile"
)

// TestMistakesShowNoSecret writes the password hunter2 in many wrong ways.
// Neither printed diagnostics nor those in a plan document contain it.
func TestMistakesShowNoSecret(t *testing.T) {
	for _, line := range []string{
		// These are not valid HCL.
		`password: "hunter2"`, `password "hunter2"`, `"password" = "hunter2"`, `password = "hunter2`,
		`password = "hunter2" x`, `password = "hunter2\q"`,
		`password = 'hunter2'`, `token = "hunter2${"`, "password = [\n  \"hunter2\"\n", `password = "%{hunter2}"`,
		"password = <<EOT\nhunter2\n", `password hunter2 = ""`, `password = hunter2!`,
		// These are valid HCL, but cannot be evaluated.
		`password = hunter2`, `password = hunter2("x")`, `password = "hunter2" + nope`,
		`password = format("%s%d", "hunter2", nope)`, `password = parseint("hunter2", 10)`,
		`password = lookup({ a = "hunter2" }, "b")`, "password = join(\"\", [\n  \"hunter2\",\n  nope,\n ])",
		"password = <<EOT\nhunter2 ${nope}\nEOT", `password = { hunter2 = 1 }`,
		// These have the password in the wrong place.
		`passwd = "hunter2"`, `psswrd = "hunter2" + nope`, `mechanism = "hunter2"`, `username = ["hunter2"]`,
		`password "hunter2" {}`, `hunter {
  two = "hunter2"
}`,
	} {
		checkHidden(t, `cluster "a" {
  bootstrap = ["a:1"]
  sasl {
    mechanism = "PLAIN"
    username = "me"
    `+line+`
  }
}
`)
		checkHidden(t, `topic "a" {
  partitions = 1
}
cluster "a" {
  sasl {
`+line+`
}
}
`)
	}
	for _, text := range []string{
		`cluster "a" {
  bootstrap = ["me:hunter2@kafka:9092"]
}
`,
		`cluster "a" {
  bootstrap = "SASL_SSL://me:hunter2@kafka:9092"
}
`,
		"cluster \"a\" { sasl { password = \"hunter2\" + } }\n",
		`cluster "a" {
  password = "hunter2${nope}"
}
`,
		`cluster "a" {
  sasl = { password = "hunter2" }
}
`,
		`cluser "a" {
  sasl { password = "hunter2" }
}
`,
		`cluster {
  sasl { password = "hunter2" }
}
`,
		"topic \"b\" {}\n  cluser \"a\" {\n    sasl { password: \"hunter2\" }\n  }\n",
		"sasl { password = \"hunter2\" }\n",
		"password = \"hunter2\"\n",
		"password: \"hunter2\"\n",
		`variable "v" {
  sensitive = true
  type = number
  default = "hunter2"
}
`,
		`variable "v" {
  sensitive = true
  type = list(number)
  default = { hunter2 = 1 }
}
`,
		`variable "v" {
  sensitive = true
  default = "hunter2${nope}"
}
`,
		`variable "v" {
  sensitive = true
  default: "hunter2"
}
`,
		`variable "v" {
  sensitive = true
  defualt = "hunter2"
}
`,
		`variable "v" {
  sensitive = "hunter2"
}
`,
		`variable "v" {
  sensitive = true
  default = "hunter2"
  validation {
    condition = parseint(var.v, 10) > 1
    error_message = ""
  }
}
`,
		`variable "v" {
  sensitive = true
  default = "hunter2"
}
topic "a" {
  name = var.v
}
`,
		`variable "v" {
  sensitive = true
  default = "hunter2"
}
topic "a" {
  partitions = parseint("1${var.v}", 10)
}
`,
		`variable "v" {
  sensitive = true
  default = { hunter2 = 1 }
}
topic "a" {
  partitions = var.v.x
}
`,
		`locals {
  p = "hunter2
}
`,
		`locals { p = "hunter2" }
cluster "a" {
  sasl {
    mechanism = "PLAIN"
    username = "me"
    password = local.p + 1
  }
}
`,
		`variable "v" {
  sensitive = true
  default = "hunter2"
}
cluster "a" {
  cluster_id = var.v
}
`,
	} {
		checkHidden(t, text)
	}
}

// checkHidden loads an invalid file, and checks that no form of its diagnostics shows the password "hunter2".
func checkHidden(t *testing.T, text string) {
	t.Helper()
	l := load(t, text)
	assert.NotEmpty(t, l.Diagnostics, "no error in\n%s", text)
	document, err := json.Marshal(l.Diagnostics)
	require.NoError(t, err)
	var formatted strings.Builder
	_, diags := hclfile.Format("main.hcl", []byte(text))
	require.NoError(t, hclfile.PrintDiagnostics(&formatted, diags, "main.hcl", []byte(text), hclfile.PrintOptions{}))
	for _, shown := range []string{printed(t, l), string(document), formatted.String()} {
		assert.NotContains(t, shown, "hunter2", text)
	}
}

func TestAValueWithTheNameOfABlockIsNotPrinted(t *testing.T) {
	for _, name := range []string{"team", "topic", "policy"} {
		checkHidden(t, `locals {
  `+name+` = "hunter2
}
`)
	}
}

func TestVariableFilesAreNotPrinted(t *testing.T) {
	dir := write(t, "main.hcl", `variable "v" {
 type = number
}
`)
	for name, line := range map[string]string{
		"a wrong type":        `v = "hunter2"`,
		"an invalid template": `v = "hunter2${nope}"`,
		"a colon":             `v: "hunter2"`,
		"no quotes":           `v = hunter2`,
		"an unknown variable": `w = "hunter2"`,
		"a block":             `v "hunter2" {}`,
		"no closing quote":    `partitions = "hunter2`,
	} {
		t.Run(name, func(t *testing.T) {
			l := Load(dir, Options{VarFiles: []string{write(t, "a.vars", line+"\n") + "/a.vars"}})
			out := printed(t, l)
			assert.NotContains(t, out, "hunter2")
			assert.Contains(t, out, "a.vars")
		})
	}
}

func TestSourceLinesOfTopicsArePrinted(t *testing.T) {
	for _, text := range []string{
		`topic "a" {
  partitions = "many"
}
`,
		"topic \"a\" {\n  partitions: \"many\"\n}\n",
		`topic "a" {
  config = {
    "retention.ms" = "many
  }
}
`,
		`cluster "a" {}

defaults {
  replicas {
    racks = "many" +
  }
}
`,
	} {
		assert.Contains(t, printed(t, load(t, text)), "many", text)
	}
}

func TestAMissingPasswordIsExplained(t *testing.T) {
	l := load(t, `cluster "a" {
 sasl {
  mechanism = "PLAIN"
  username = "me"
  password = env("KAFKA_PASSWORD")
 }
}
`)
	assert.Contains(t, printed(t, l), "the environment variable KAFKA_PASSWORD is not set")
}

func TestAnInvalidPasswordIsReportedWithoutItsValue(t *testing.T) {
	const text = `variable "p" { sensitive = true }
		cluster "c" {
		  sasl {
		    mechanism = "SCRAM-SHA-512"
		    username  = "me"
		    password  = %s
		  }
		}`
	for password, want := range map[string]string{
		"[var.p]": "invalid_value main.hcl:6", "env()": "invalid_call main.hcl:6",
	} {
		t.Run(password, func(t *testing.T) {
			l := Load(write(t, "main.hcl", fmt.Sprintf(text, password)), Options{Vars: []string{"p=hunter2"}})
			got := printed(t, l)
			assert.Equal(t, want, codesAt(l))
			assert.NotContains(t, got, "hunter2")
			assert.Nil(t, l.Diagnostics[0].Ctx)
		})
	}
}

func TestFileReadsOnlyTheConfigurationsDirectory(t *testing.T) {
	dir := write(t, "main.hcl", "variable \"path\" {}\ntopic \"a\" { partitions = strlen(file(var.path)) }\n", "seven",
		"7", ".hidden", "7",
		"lfs", "version https://git-lfs.github.com/spec/v1\n")
	outside := write(t, "seven", "7")
	for path, target := range map[string]string{
		"link":     "seven",
		"out":      filepath.Join(outside, "seven"),
		"dir":      outside,
		"deep":     "/",
		"secret":   ".hidden",
		"absolute": filepath.Join(dir, "seven"),
		"loop":     "loop",
	} {
		require.NoError(t, os.Symlink(target, filepath.Join(dir, path)))
	}
	read := func(path string) []diag.Diagnostic {
		return Load(dir, Options{Vars: []string{"path=" + path}}).Diagnostics
	}
	for _, path := range []string{"seven", "./seven", "link"} {
		assert.Empty(t, read(path), "file(%q)", path)
	}
	for _, path := range []string{
		filepath.Join(dir, "seven"), filepath.Join(outside, "seven"), "../" + filepath.Base(outside) + "/seven",
		"absolute", "loop", "out", "dir/seven", "deep/etc/hostname", "secret",
		"lfs", ".hidden", "", ".", "..", "/", "none", "/dev/zero",
	} {
		assert.True(t, diag.HasErrors(read(path)), "file(%q) is refused", path)
	}
}

// TestPullRequestsSeeNoCredentials checks that commands that never connect neither
// need nor read a password.
func TestPullRequestsSeeNoCredentials(t *testing.T) {
	const text = `
variable "token" { sensitive = true }
cluster "prod" {
  bootstrap  = [env("KAFKA")]
  cluster_id = env("CLUSTER")
  tls { ca_file = env("CA") }
  sasl {
    mechanism = env("MECHANISM")
    username  = env("USER")
    password  = "${env("KAFKA_PASSWORD")}${var.token}"
  }
}
`
	o := Options{Offline: true, Env: func(string) (string, bool) { return "\xff is not valid for anything", true }}
	l := Load(write(t, "main.hcl", text), o)
	assert.Empty(t, l.Diagnostics)
	l = Load(write(t, "main.hcl", `cluster "a" {
  bootstrap = ["kafka"]
  sasl { mechanism = "SCRM" }
}
`), o)
	assert.Len(t, l.Diagnostics, 2)
}

func TestConfigKeysCannotCarryMarkup(t *testing.T) {
	for _, key := range []string{`a\nb`, "`x`", "a b", "<b>", "é", `a\u202eb`, ""} {
		t.Run(key, func(t *testing.T) {
			l := load(t, `topic "a" {
  config = { "`+key+`" = 1 }
}
`)
			assert.True(t, diag.HasErrors(l.Diagnostics))
			assert.Empty(t, l.Desired.Topics)
		})
	}
}

// withSecrets is a configuration whose cluster block gets its password from every possible source.
const withSecrets = `
variable "marked" { sensitive = true }
variable "plain" {}
variable "stage" { default = "PROD" }
locals {
  token   = file("token")
  derived = upper(var.plain)
}
cluster "a" {
  tls {}
  sasl {
    mechanism = "PLAIN"
    username  = var.marked
    password  = "${env("LOGIN_${var.stage}")}${var.marked}${var.plain}${local.token}${file("client.properties")}"
  }
}
team "a" { topics = ["a.*"] }
`

// outputWith loads withSecrets and further files, with the given password in every source. It returns
// everything that a user could see: the diagnostics, and the declarations outside of the cluster block.
func outputWith(t *testing.T, password string, files ...string) (output string, failed bool) {
	t.Helper()
	dir := write(t, append([]string{
		"main.hcl", withSecrets, "token", password, "client.properties", "ssl.key.password=" + password,
	}, files...)...)
	l := Load(dir, Options{Env: func(name string) (string, bool) { return password, name != "BALLAST_VAR_stage" }})
	l.Desired.Cluster = Cluster{}
	for _, p := range l.Desired.Policies {
		l.Diagnostics = append(l.Diagnostics, p.Evaluate(PolicyBudgets{}, PolicyInput{})...)
	}
	document, err := json.Marshal(l.Desired)
	require.NoError(t, err)
	return strings.ReplaceAll(printed(t, l)+string(document), dir, "DIR"), diag.HasErrors(l.Diagnostics)
}

func TestNoOutputDependsOnASecret(t *testing.T) {
	everywhere := []string{
		`env("LOGIN_PROD")`, `env("BALLAST_VAR_marked", "")`, `var.marked`, `var["marked"]`, `var[lower("MARKED")]`,
		`file("client.properties")`, `"%{for n in ["LOGIN_PROD"]}${env(n)}%{endfor}"`,
	}
	inTeams := []string{
		`var.plain`, `local.token`, `local.derived`, `local[lower("TOKEN")]`, `jsonencode(var)`, `jsonencode(local)`,
		`file("token")`, `file("teams/a/../../token")`, `file("/proc/self/environ")`,
	}
	uses := []string{
		`principal "User:x" { groups = ["a.${SECRET}"] }`,
		`principal "User:x" { groups = ["a.${can(regex("hunter", lower(SECRET)))}"] }`,
		`topic "a.x" { partitions = try(strlen(SECRET), 1) }`,
		`topic "a.x" { partitions = tonumber(SECRET) }`,
		"locals { mine = SECRET }\ntopic \"a.x\" { config = { (local.mine) = 1 } }",
	}
	check := func(file string, secrets, uses []string) {
		for _, secret := range secrets {
			for _, use := range uses {
				text := strings.ReplaceAll(use, "SECRET", secret)
				one, _ := outputWith(t, "hunter2", file, text)
				other, _ := outputWith(t, "open-sesame", file, text)
				assert.Equal(t, other, one, "%s\n%s", file, text)
			}
		}
	}
	check("teams/a/x.hcl", slices.Concat(everywhere, inTeams), uses)
	check("x.hcl", everywhere, append(uses, `policy "p" {
 condition = false
 error_message = SECRET
}`))

	const harmless = `topic "a.x" { name = "a.${var.stage}${file("teams/a/own")}" }`
	output, failed := outputWith(t, "hunter2", "teams/a/own", "1", "teams/a/x.hcl", harmless)
	assert.False(t, failed, output)
}

func TestTryDoesNotHideThatEnvIsNotAllowed(t *testing.T) {
	l := load(t, `topic "a" { partitions = try(env("SIZE"), 1) }`)
	assert.Equal(t, "env_not_allowed main.hcl:1", codesAt(l))
	assert.Contains(t, printed(t, l), "default of a variable")
}

func TestAttributesThatMessagesShowRefuseCredentials(t *testing.T) {
	for name, refused := range map[string]bool{
		"LOGIN": true, "AWS_SECRET_ACCESS_KEY": true, "BALLAST_VAR_key": true, "ID": false,
	} {
		t.Run(name, func(t *testing.T) {
			text := `variable "key" { sensitive = true }
cluster "a" {
 cluster_id = env("` + name + `")
 tls {}
 sasl {
  mechanism = "OAUTHBEARER"
  token = env("LOGIN")
 }
}
`
			l := Load(write(t, "main.hcl", text), Options{Env: func(string) (string, bool) { return "hunter2", true }})
			assert.Equal(t, refused, l.Desired.Cluster.ClusterID == "")
			assert.NotContains(t, printed(t, l), "hunter2")
		})
	}
}

func TestAnErrorDoesNotQuoteTheEnvironment(t *testing.T) {
	o := Options{Env: func(string) (string, bool) { return "hunter2", true }}
	for expression, isShown := range map[string]bool{`tonumber(env("ID"))`: false, `tonumber(lower("HUNTER2"))`: true} {
		t.Run(expression, func(t *testing.T) {
			l := Load(write(t, "main.hcl", `cluster "a" { cluster_id = `+expression+` }`), o)
			out := printed(t, l)
			assert.True(t, diag.HasErrors(l.Diagnostics), out)
			assert.Equal(t, isShown, strings.Contains(out, "hunter2"), out)
		})
	}
}

func TestAnEmptyEnvironmentVariableIsNamedUnlessItsNameIsSecret(t *testing.T) {
	o := Options{Env: func(name string) (string, bool) { return map[string]string{"TOKEN": "hunter2"}[name], true }}
	for password, want := range map[string]string{
		`env("KAFKA_PASSWORD")`: "variable KAFKA_PASSWORD is empty",
		`env(env("TOKEN"))`:     "It is empty",
	} {
		t.Run(password, func(t *testing.T) {
			text := `cluster "a" {
 sasl {
 mechanism = "PLAIN"
 username = "me"
 password = ` + password + `
 }
}`
			out := printed(t, Load(write(t, "main.hcl", text), o))
			assert.Contains(t, out, want)
			assert.NotContains(t, out, "hunter2")
		})
	}
}

func TestAKeyInPlaceOfItsPathIsNotShown(t *testing.T) {
	checkHidden(t, `cluster "a" {
 tls {
 cert_file = "c.pem"
 key_file = "-----BEGIN PRIVATE KEY----- hunter2"
 }
}
`)
}

func TestErrorsDoNotQuoteAFileWithCredentials(t *testing.T) {
	for _, expression := range []string{
		`tonumber(file("client.properties"))`,
		`file(file("client.properties"))`,
		`env(file("client.properties"))`,
		`[for name in ["client.properties"] : tonumber(file(name))]`,
	} {
		t.Run(expression, func(t *testing.T) {
			dir := write(t, "client.properties", "ssl.key.password=hunter2", "main.hcl",
				`topic "a" { partitions = `+expression+` }`)
			out := printed(t, Load(dir, Options{Offline: true}))
			assert.NotEmpty(t, out)
			assert.NotContains(t, out, "hunter2")
		})
	}
}
