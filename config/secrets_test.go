package config

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"ballast/config/diag"
	"ballast/config/hclfile"
)

// TestMistakesShowNoSecret writes the password hunter2 in many wrong ways.
// Neither printed diagnostics nor those in a plan document contain it.
func TestMistakesShowNoSecret(t *testing.T) {
	for _, line := range []string{
		// These are not valid HCL.
		`password: "hunter2"`, `password "hunter2"`, `"password" = "hunter2"`, `password = "hunter2`, `password = "hunter2" x`, `password = "hunter2\q"`,
		`password = 'hunter2'`, `token = "hunter2${"`, "password = [\n  \"hunter2\"\n", `password = "%{hunter2}"`, "password = <<EOT\nhunter2\n", `password hunter2 = ""`, `password = hunter2!`,
		// These are valid HCL, but cannot be evaluated.
		`password = hunter2`, `password = hunter2("x")`, `password = "hunter2" + nope`, `password = format("%s%d", "hunter2", nope)`, `password = parseint("hunter2", 10)`,
		`password = lookup({ a = "hunter2" }, "b")`, "password = join(\"\", [\n  \"hunter2\",\n  nope,\n ])", "password = <<EOT\nhunter2 ${nope}\nEOT", `password = { hunter2 = 1 }`,
		// These have the password in the wrong place.
		`passwd = "hunter2"`, `psswrd = "hunter2" + nope`, `mechanism = "hunter2"`, `username = ["hunter2"]`, `password "hunter2" {}`, "hunter {\n  two = \"hunter2\"\n}",
	} {
		checkHidden(t, "cluster \"a\" {\n  bootstrap = [\"a:1\"]\n  sasl {\n    mechanism = \"PLAIN\"\n    username = \"me\"\n    "+line+"\n  }\n}\n")
		checkHidden(t, "topic \"a\" {\n  partitions = 1\n}\ncluster \"a\" {\n  sasl {\n"+line+"\n}\n}\n")
	}
	for _, text := range []string{
		"cluster \"a\" {\n  bootstrap = [\"me:hunter2@kafka:9092\"]\n}\n",
		"cluster \"a\" {\n  bootstrap = \"SASL_SSL://me:hunter2@kafka:9092\"\n}\n",
		"cluster \"a\" { sasl { password = \"hunter2\" + } }\n",
		"cluster \"a\" {\n  password = \"hunter2${nope}\"\n}\n",
		"cluster \"a\" {\n  sasl = { password = \"hunter2\" }\n}\n",
		"cluser \"a\" {\n  sasl { password = \"hunter2\" }\n}\n",
		"cluster {\n  sasl { password = \"hunter2\" }\n}\n",
		"topic \"b\" {}\n  cluser \"a\" {\n    sasl { password: \"hunter2\" }\n  }\n",
		"sasl { password = \"hunter2\" }\n",
		"password = \"hunter2\"\n",
		"password: \"hunter2\"\n",
		"variable \"v\" {\n  sensitive = true\n  type = number\n  default = \"hunter2\"\n}\n",
		"variable \"v\" {\n  sensitive = true\n  type = list(number)\n  default = { hunter2 = 1 }\n}\n",
		"variable \"v\" {\n  sensitive = true\n  default = \"hunter2${nope}\"\n}\n",
		"variable \"v\" {\n  sensitive = true\n  default: \"hunter2\"\n}\n",
		"variable \"v\" {\n  sensitive = true\n  defualt = \"hunter2\"\n}\n",
		"variable \"v\" {\n  sensitive = \"hunter2\"\n}\n",
		"variable \"v\" {\n  sensitive = true\n  default = \"hunter2\"\n  validation {\n    condition = parseint(var.v, 10) > 1\n    error_message = \"\"\n  }\n}\n",
		"variable \"v\" {\n  sensitive = true\n  default = \"hunter2\"\n}\ntopic \"a\" {\n  name = var.v\n}\n",
		"variable \"v\" {\n  sensitive = true\n  default = \"hunter2\"\n}\ntopic \"a\" {\n  partitions = parseint(\"1${var.v}\", 10)\n}\n",
		"variable \"v\" {\n  sensitive = true\n  default = { hunter2 = 1 }\n}\ntopic \"a\" {\n  partitions = var.v.x\n}\n",
		"locals {\n  p = \"hunter2\n}\n",
		"locals { p = \"hunter2\" }\ncluster \"a\" {\n  sasl {\n    mechanism = \"PLAIN\"\n    username = \"me\"\n    password = local.p + 1\n  }\n}\n",
		"variable \"v\" {\n  sensitive = true\n  default = \"hunter2\"\n}\ncluster \"a\" {\n  cluster_id = var.v\n}\n",
	} {
		checkHidden(t, text)
	}
}

// checkHidden loads an invalid file, and checks that no form of its diagnostics shows the password "hunter2".
func checkHidden(t *testing.T, text string) {
	t.Helper()
	l := load(t, text)
	if len(l.Diagnostics) == 0 {
		t.Errorf("no error in\n%s", text)
	}
	document, err := json.Marshal(l.Diagnostics)
	if err != nil {
		t.Fatal(err)
	}
	var formatted strings.Builder
	_, diags := hclfile.Format("main.hcl", []byte(text))
	if err := hclfile.PrintDiagnostics(&formatted, diags, "main.hcl", []byte(text), hclfile.PrintOptions{}); err != nil {
		t.Fatal(err)
	}
	for _, shown := range []string{printed(t, l), string(document), formatted.String()} {
		if strings.Contains(shown, "hunter2") {
			t.Errorf("%s\ngives\n%s", text, shown)
		}
	}
}

func TestAValueWithTheNameOfABlockIsNotPrinted(t *testing.T) {
	for _, name := range []string{"team", "topic", "policy"} {
		checkHidden(t, "locals {\n  "+name+" = \"hunter2\n}\n")
	}
}

func TestVariableFilesAreNotPrinted(t *testing.T) {
	dir := write(t, "main.hcl", "variable \"v\" {\n type = number\n}\n")
	for _, text := range []string{"v = \"hunter2\"\n", "v = \"hunter2${nope}\"\n", "v: \"hunter2\"\n", "v = hunter2\n", "w = \"hunter2\"\n", "v \"hunter2\" {}\n", "partitions = \"hunter2\n"} {
		l := Load(dir, Options{VarFiles: []string{write(t, "a.vars", text) + "/a.vars"}})
		if out := printed(t, l); strings.Contains(out, "hunter2") || !strings.Contains(out, "a.vars") {
			t.Errorf("%s gives\n%s", text, out)
		}
	}
}

func TestSourceLinesOfTopicsArePrinted(t *testing.T) {
	for _, text := range []string{
		"topic \"a\" {\n  partitions = \"many\"\n}\n",
		"topic \"a\" {\n  partitions: \"many\"\n}\n",
		"topic \"a\" {\n  config = {\n    \"retention.ms\" = \"many\n  }\n}\n",
		"cluster \"a\" {}\n\ndefaults {\n  replicas {\n    racks = \"many\" +\n  }\n}\n",
	} {
		if out := printed(t, load(t, text)); !strings.Contains(out, "many") {
			t.Errorf("%s gives\n%s", text, out)
		}
	}
}

func TestAMissingPasswordIsExplained(t *testing.T) {
	l := load(t, "cluster \"a\" {\n sasl {\n  mechanism = \"PLAIN\"\n  username = \"me\"\n  password = env(\"KAFKA_PASSWORD\")\n }\n}\n")
	if out, want := printed(t, l), "the environment variable KAFKA_PASSWORD is not set"; !strings.Contains(out, want) {
		t.Errorf("got %v, want %q in it", out, want)
	}
}

func TestAnInvalidPasswordIsReportedWithoutItsValue(t *testing.T) {
	const text = "variable \"p\" { sensitive = true }\ncluster \"c\" {\n sasl {\n mechanism = \"SCRAM-SHA-512\"\n username = \"me\"\n password = "
	for password, want := range map[string]string{"[var.p]": "invalid_value main.hcl:6", "env()": "invalid_call main.hcl:6"} {
		l := Load(write(t, "main.hcl", text+password+"\n }\n}"), Options{Vars: []string{"p=hunter2"}})
		if got := printed(t, l); codesAt(l) != want || strings.Contains(got, "hunter2") || l.Diagnostics[0].Ctx != nil {
			t.Errorf("%s gives %s, want %s without the password or an evaluation context\n%s", password, codesAt(l), want, got)
		}
	}
}

func TestFileReadsOnlyTheConfigurationsDirectory(t *testing.T) {
	dir := write(t, "main.hcl", "variable \"path\" {}\ntopic \"a\" { partitions = strlen(file(var.path)) }\n", "seven", "7", ".hidden", "7",
		"lfs", "version https://git-lfs.github.com/spec/v1\n")
	outside := write(t, "seven", "7")
	for path, target := range map[string]string{"link": "seven", "out": filepath.Join(outside, "seven"), "dir": outside, "deep": "/", "secret": ".hidden",
		"absolute": filepath.Join(dir, "seven"), "loop": "loop"} {
		if err := os.Symlink(target, filepath.Join(dir, path)); err != nil {
			t.Fatal(err)
		}
	}
	for path, ok := range map[string]bool{
		"seven": true, "./seven": true, "link": true, filepath.Join(dir, "seven"): false, "absolute": false, "loop": false, "lfs": false,
		"out": false, "dir/seven": false, "deep/etc/hostname": false, "../" + filepath.Base(outside) + "/seven": false, filepath.Join(outside, "seven"): false,
		".hidden": false, "secret": false, "": false, ".": false, "..": false, "/": false, "none": false, "/dev/zero": false,
	} {
		l := Load(dir, Options{Vars: []string{"path=" + path}})
		if diag.HasErrors(l.Diagnostics) == ok {
			t.Errorf("file(%q): %s", path, printed(t, l))
		}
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
	if l := Load(write(t, "main.hcl", text), o); len(l.Diagnostics) > 0 {
		t.Errorf("got %+v, want Diagnostics empty", printed(t, l))
	}
	if l := Load(write(t, "main.hcl", "cluster \"a\" {\n  bootstrap = [\"kafka\"]\n  sasl { mechanism = \"SCRM\" }\n}\n"), o); len(l.Diagnostics) != 2 {
		t.Errorf("got %s\nwant 2 diagnostics, because literal values are checked offline too", printed(t, l))
	}
}

func TestConfigKeysCannotCarryMarkup(t *testing.T) {
	for _, key := range []string{`a\nb`, "`x`", "a b", "<b>", "é", `a\u202eb`, ""} {
		l := load(t, "topic \"a\" {\n  config = { \""+key+"\" = 1 }\n}\n")
		if !diag.HasErrors(l.Diagnostics) || len(l.Desired.Topics) > 0 {
			t.Errorf("%q is accepted", key)
		}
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
	dir := write(t, append([]string{"main.hcl", withSecrets, "token", password, "client.properties", "ssl.key.password=" + password}, files...)...)
	l := Load(dir, Options{Env: func(name string) (string, bool) { return password, name != "BALLAST_VAR_stage" }})
	l.Desired.Cluster = Cluster{}
	for _, p := range l.Desired.Policies {
		l.Diagnostics = append(l.Diagnostics, p.Evaluate(PolicyBudgets{}, PolicyInput{})...)
	}
	document, err := json.Marshal(l.Desired)
	if err != nil {
		t.Fatal(err)
	}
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
				if other, _ := outputWith(t, "open-sesame", file, text); one != other {
					t.Errorf("%s in %s gives\n%s\nor\n%s", text, file, one, other)
				}
			}
		}
	}
	check("teams/a/x.hcl", slices.Concat(everywhere, inTeams), uses)
	check("x.hcl", everywhere, append(uses, "policy \"p\" {\n condition = false\n error_message = SECRET\n}"))

	const harmless = `topic "a.x" { name = "a.${var.stage}${file("teams/a/own")}" }`
	if output, failed := outputWith(t, "hunter2", "teams/a/own", "1", "teams/a/x.hcl", harmless); failed {
		t.Errorf("got %v, want failed = false", output)
	}
}

func TestTryDoesNotHideThatEnvIsNotAllowed(t *testing.T) {
	l := load(t, `topic "a" { partitions = try(env("SIZE"), 1) }`)
	if codesAt(l) != "env_not_allowed main.hcl:1" || !strings.Contains(printed(t, l), "default of a variable") {
		t.Errorf("got %+v, want codesAt(l) = %q and %q in it", printed(t, l), "env_not_allowed main.hcl:1", "default of a variable")
	}
}

func TestAttributesThatMessagesShowRefuseCredentials(t *testing.T) {
	for name, refused := range map[string]bool{"LOGIN": true, "AWS_SECRET_ACCESS_KEY": true, "BALLAST_VAR_key": true, "ID": false} {
		text := "variable \"key\" { sensitive = true }\ncluster \"a\" {\n cluster_id = env(\"" + name + "\")\n tls {}\n" +
			" sasl {\n  mechanism = \"OAUTHBEARER\"\n  token = env(\"LOGIN\")\n }\n}\n"
		l := Load(write(t, "main.hcl", text), Options{Env: func(string) (string, bool) { return "hunter2", true }})
		if (l.Desired.Cluster.ClusterID == "") != refused || strings.Contains(printed(t, l), "hunter2") {
			t.Errorf("%s gives\n%s", name, printed(t, l))
		}
	}
}

func TestAnErrorDoesNotQuoteTheEnvironment(t *testing.T) {
	o := Options{Env: func(string) (string, bool) { return "hunter2", true }}
	for expression, isShown := range map[string]bool{`tonumber(env("ID"))`: false, `tonumber(lower("HUNTER2"))`: true} {
		l := Load(write(t, "main.hcl", `cluster "a" { cluster_id = `+expression+` }`), o)
		if out := printed(t, l); !diag.HasErrors(l.Diagnostics) || strings.Contains(out, "hunter2") != isShown {
			t.Errorf("%s gives\n%s", expression, out)
		}
	}
}

func TestAnEmptyEnvironmentVariableIsNamedUnlessItsNameIsSecret(t *testing.T) {
	o := Options{Env: func(name string) (string, bool) { return map[string]string{"TOKEN": "hunter2"}[name], true }}
	for password, want := range map[string]string{
		`env("KAFKA_PASSWORD")`: "variable KAFKA_PASSWORD is empty",
		`env(env("TOKEN"))`:     "It is empty",
	} {
		text := "cluster \"a\" {\n sasl {\n mechanism = \"PLAIN\"\n username = \"me\"\n password = " + password + "\n }\n}"
		if out := printed(t, Load(write(t, "main.hcl", text), o)); !strings.Contains(out, want) || strings.Contains(out, "hunter2") {
			t.Errorf("%s gives\n%s", password, out)
		}
	}
}

func TestAKeyInPlaceOfItsPathIsNotShown(t *testing.T) {
	checkHidden(t, "cluster \"a\" {\n tls {\n cert_file = \"c.pem\"\n key_file = \"-----BEGIN PRIVATE KEY----- hunter2\"\n }\n}\n")
}

func TestErrorsDoNotQuoteAFileWithCredentials(t *testing.T) {
	for _, expression := range []string{
		`tonumber(file("client.properties"))`,
		`file(file("client.properties"))`,
		`env(file("client.properties"))`,
		`[for name in ["client.properties"] : tonumber(file(name))]`,
	} {
		dir := write(t, "client.properties", "ssl.key.password=hunter2", "main.hcl", `topic "a" { partitions = `+expression+` }`)
		if out := printed(t, Load(dir, Options{Offline: true})); out == "" || strings.Contains(out, "hunter2") {
			t.Errorf("%s gives\n%s", expression, out)
		}
	}
}
