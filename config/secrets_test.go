package config

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestMistakesShowNoSecret writes the password hunter2 in many wrong ways.
// Neither printed diagnostics nor those in a plan document contain it.
func TestMistakesShowNoSecret(t *testing.T) {
	for _, line := range []string{
		// not HCL
		`password: "hunter2"`, `password "hunter2"`, `"password" = "hunter2"`, `password = "hunter2`, `password = "hunter2" x`, `password = "hunter2\q"`,
		`password = 'hunter2'`, `token = "hunter2${"`, "password = [\n  \"hunter2\"\n", `password = "%{hunter2}"`, "password = <<EOT\nhunter2\n", `password hunter2 = ""`, `password = hunter2!`,
		// HCL, but without a value
		`password = hunter2`, `password = hunter2("x")`, `password = "hunter2" + nope`, `password = format("%s%d", "hunter2", nope)`, `password = parseint("hunter2", 10)`,
		`password = lookup({ a = "hunter2" }, "b")`, "password = join(\"\", [\n  \"hunter2\",\n  nope,\n ])", "password = <<EOT\nhunter2 ${nope}\nEOT", `password = { hunter2 = 1 }`,
		// in the wrong place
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
		"locals { p = sensitive(\"hunter2${nope}\") }\n",
		"locals { p = sensitive(\"hunter2\" + ) }\n",
		"locals { p = parseint(sensitive(\"hunter2\"), 10) }\n",
		"locals {\n  p = \"hunter2\n}\n",
		"locals { p = \"hunter2\" }\ncluster \"a\" {\n  sasl {\n    mechanism = \"PLAIN\"\n    username = \"me\"\n    password = local.p + 1\n  }\n}\n",
		"topic \"a\" {\n  partitions = sensitive(\"hunter2\")\n}\n",
	} {
		checkHidden(t, text)
	}
}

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
	_, diags := Format("main.hcl", []byte(text))
	if err := PrintDiagnostics(&formatted, diags, "main.hcl", []byte(text), PrintOptions{}); err != nil {
		t.Fatal(err)
	}
	for _, shown := range []string{printed(t, l), string(document), formatted.String()} {
		if strings.Contains(shown, "hunter2") {
			t.Errorf("%s\ngives\n%s", text, shown)
		}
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
	if out := printed(t, l); !strings.Contains(out, "the environment variable KAFKA_PASSWORD is not set") {
		t.Error(out)
	}
}

func TestFileReadsOnlyTheConfigurationsDirectory(t *testing.T) {
	dir := write(t, "main.hcl", "variable \"path\" {}\ntopic \"a\" { partitions = file(var.path) }\n", "seven", "7", ".hidden", "7")
	outside := write(t, "seven", "7")
	for path, target := range map[string]string{"link": "seven", "out": filepath.Join(outside, "seven"), "dir": outside, "deep": "/", "secret": ".hidden"} {
		if err := os.Symlink(target, filepath.Join(dir, path)); err != nil {
			t.Fatal(err)
		}
	}
	for path, ok := range map[string]bool{
		"seven": true, "./seven": true, "link": true, filepath.Join(dir, "seven"): true,
		"out": false, "dir/seven": false, "deep/etc/hostname": false, "../" + filepath.Base(outside) + "/seven": false, filepath.Join(outside, "seven"): false,
		".hidden": false, "secret": false, "": false, ".": false, "..": false, "/": false, "none": false, "/dev/zero": false,
	} {
		l := Load(dir, Options{Vars: []string{"path=" + path}})
		if HasErrors(l.Diagnostics) == ok {
			t.Errorf("file(%q): %s", path, printed(t, l))
		}
	}
}

// TestPullRequestsSeeNoCredentials: commands that never connect need no
// password, and give the configuration nothing of the environment unasked.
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
	o := Options{Offline: true, Env: func(string) (string, bool) { return "9", true }}
	if l := Load(write(t, "main.hcl", text), o); len(l.Diagnostics) > 0 {
		t.Error(printed(t, l))
	}
	dir := write(t, "main.hcl", "topic \"a\" { partitions = env(\"SIZE\") }\n")
	if l := Load(dir, o); !strings.Contains(printed(t, l), "Add -allow-env SIZE") {
		t.Error(printed(t, l))
	}
	o.AllowEnv = []string{"SIZE"}
	if l := Load(dir, o); len(l.Diagnostics) > 0 || l.Desired.Topics[0].Partitions != 9 {
		t.Error(printed(t, l))
	}
	if l := Load(write(t, "main.hcl", "cluster \"a\" {\n  bootstrap = [\"kafka\"]\n  sasl { mechanism = \"SCRM\" }\n}\n"), o); len(l.Diagnostics) != 2 {
		t.Errorf("what is written down is checked: %s", printed(t, l))
	}
}

func TestConfigKeysCannotCarryMarkup(t *testing.T) {
	for _, key := range []string{`a\nb`, "`x`", "a b", "<b>", "é", `a\u202eb`, ""} {
		l := load(t, "topic \"a\" {\n  config = { \""+key+"\" = 1 }\n}\n")
		if !HasErrors(l.Diagnostics) || len(l.Desired.Topics) > 0 {
			t.Errorf("%q is accepted", key)
		}
	}
}

func TestCredentialsFromTheEnvironmentAreNeverShown(t *testing.T) {
	const prelude = `
variable "key" { sensitive = true }
locals {
  login = env("LOGIN")
  other = env("OTHER")
}
cluster "a" {
  tls {}
  sasl {
    mechanism = "PLAIN"
    username  = "me"
    password  = local.login
  }
}
`
	policy := func(condition, message string) string {
		return "policy \"p\" {\n condition = " + condition + "\n error_message = " + message + "\n}"
	}
	for _, block := range []string{
		policy("false", `env("OTHER")`),
		policy("false", `"is ${lower(local.other)}"`),
		policy("false", `join("", [for c in split("", env("OTHER")) : c])`),
		policy(`local.other == ""`, `"no"`),
		policy(`parseint(env("OTHER"), 10) > 1`, `"no"`),
		`topic "a" { name = env("LOGIN") }`,
		`topic "a" { name = env("AWS_SECRET_ACCESS_KEY") }`,
		`topic "a" { name = env("BALLAST_VAR_key") }`,
		`topic "a" { name = file(var.key) }`,
		`topic "a" { name = env(env("OTHER")) }`,
		`topic "a" { name = [for name in split(",", var.key) : file(name)] }`,
		`topic "a" { config = { (local.login) = 1 } }`,
		"topic \"a\" {\n for_each = [local.login]\n name = each.key\n}",
	} {
		env := func(name string) (string, bool) { return "hunter2", name != "hunter2" }
		l := Load(write(t, "main.hcl", prelude+block+"\n"), Options{Env: env})
		for _, p := range l.Desired.Policies {
			l.Diagnostics = append(l.Diagnostics, p.Evaluate(PolicyInput{})...)
		}
		if out := printed(t, l); out == "" || strings.Contains(out, "hunter2") {
			t.Errorf("%s\ngives\n%s", block, out)
		}
	}
}

func TestOtherValuesFromTheEnvironmentCanBePlanned(t *testing.T) {
	const text = "topic \"a\" {\n for_each = split(\",\", env(\"X\"))\n name = each.key\n config = { (env(\"X\")) = \"1d\" }\n}\n"
	l := Load(write(t, "main.hcl", text), Options{Env: func(string) (string, bool) { return "segment.ms", true }})
	if len(l.Diagnostics) > 0 || l.Desired.Topic("segment.ms") == nil {
		t.Error(printed(t, l))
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
