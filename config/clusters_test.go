package config

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"ballast/config/diag"
	"ballast/config/hclfile"
	"ballast/internal/lists"
)

const devAndProd = "cluster \"dev\" {}\ncluster \"prod\" {}\n"

// declaredFor loads a directory for one cluster, and fails the test on any diagnostic.
func declaredFor(t *testing.T, dir, cluster string) *Desired {
	t.Helper()
	l := Load(dir, Options{Cluster: cluster})
	if len(l.Diagnostics) > 0 {
		t.Fatalf("unexpected for %s:\n%s", cluster, printed(t, l))
	}
	return l.Desired
}

func TestEachClusterGetsWhatItsOwnFilesWouldDeclare(t *testing.T) {
	shared := write(t, "main.hcl", devAndProd+`
locals { size = cluster.name == "prod" ? 48 : 2 }
team "shop" { topics = ["shop.*"] }
team "lab" {
  clusters = ["dev"]
  topics   = ["lab.*"]
}
defaults {
  replication_factor  = 3
  min_insync_replicas = 2
  config              = { "retention.ms" = "7d", "compression.type" = "zstd" }
  replicas {
    racks   = ["a", "b", "c"]
    balance = "topic"
  }
  on "dev" {
    replication_factor = 1
    config             = { "min.insync.replicas" = 1, "retention.ms" = null }
    replicas { racks = null }
  }
}
topic "orders" {
  partitions = local.size
  config     = { "segment.ms" = "1d" }
  on "dev" {
    allow_data_loss = true
    config          = null
  }
}
topic "trial" {
  for_each = { a = ["dev"], b = ["dev", "prod"] }
  name     = "trial-${each.key}"
  clusters = each.value
}
absent_topic "trial-a" { clusters = ["prod"] }
broker "old" {
  for_each = [5, 6]
  name     = each.key
  clusters = ["prod"]
  drain    = true
}
broker "6" {
  clusters = ["dev"]
  weight   = 2
}
apply {
  clusters = ["dev"]
  throttle = "none"
}
`, "teams/lab/t.hcl", `topic "lab.x" {}`, "teams/shop/t.hcl", `
topic "shop.carts" {
  partitions = 12
  on "dev" { partitions = 1 }
}
principal "app" {
  for_each = ["web", "api"]
  name     = "User:${each.key}-${cluster.name}"
  clusters = ["prod"]
  reads    = ["shop.carts"]
}
`)
	alone := map[string]string{
		"dev": write(t, "main.hcl", `
cluster "dev" {}
team "shop" { topics = ["shop.*"] }
team "lab" { topics = ["lab.*"] }
defaults {
  replication_factor  = 1
  min_insync_replicas = 1
  config              = { "compression.type" = "zstd" }
  replicas { balance = "topic" }
}
topic "orders" {
  partitions      = 2
  allow_data_loss = true
  config          = null
}
topic "trial-a" {}
topic "trial-b" {}
broker "6" { weight = 2 }
apply { throttle = "none" }
`, "teams/lab/t.hcl", `topic "lab.x" {}`, "teams/shop/t.hcl", `topic "shop.carts" { partitions = 1 }`),
		"prod": write(t, "main.hcl", `
cluster "prod" {}
team "shop" { topics = ["shop.*"] }
defaults {
  replication_factor  = 3
  min_insync_replicas = 2
  config              = { "retention.ms" = "7d", "compression.type" = "zstd" }
  replicas {
    racks   = ["a", "b", "c"]
    balance = "topic"
  }
}
topic "orders" {
  partitions = 48
  config     = { "segment.ms" = "1d" }
}
topic "trial-b" {}
absent_topic "trial-a" {}
broker "5" { drain = true }
broker "6" { drain = true }
`, "teams/shop/t.hcl", `
topic "shop.carts" { partitions = 12 }
principal "User:web-prod" { reads = ["shop.carts"] }
principal "User:api-prod" { reads = ["shop.carts"] }
`),
	}
	for cluster, dir := range alone {
		if got, want := declaredFor(t, shared, cluster), declaredFor(t, dir, ""); got.Digest != want.Digest {
			t.Errorf("%s has\n%+v\nnot\n%+v", cluster, got, want)
		}
	}
}

func TestOnSettlesAndCausesConflictsOfNamedDefaults(t *testing.T) {
	dir := write(t, "main.hcl", devAndProd+`
defaults "a" {
  topics     = "a*"
  partitions = 3
  on "dev" { partitions = 1 }
}
defaults "b" {
  topics     = "*b"
  partitions = 1
}
topic "ab" {}
`)
	if got := declaredFor(t, dir, "dev").Topic("ab"); got.Partitions != 1 {
		t.Errorf("dev has %+v, want 1 partition", got)
	}
	if got := printed(t, Load(dir, Options{Cluster: "prod"})); !strings.Contains(got, "disagree on partitions") {
		t.Errorf("prod has:\n%s", got)
	}
}

func TestAConfigThatAnOnBlockClearsCausesNoConflict(t *testing.T) {
	dir := write(t, "main.hcl", devAndProd+`
defaults "a" {
  topics = "a*"
  config = { "retention.ms" = "1h" }
  on "dev" { config = null }
}
defaults "b" {
  topics = "*b"
  config = { "retention.ms" = "1d" }
}
topic "ab" {}
`)
	if got := declaredFor(t, dir, "dev").Topic("ab").Config; got["retention.ms"] != "86400000" {
		t.Errorf("dev has %v", got)
	}
	if l := Load(dir, Options{Cluster: "prod"}); !strings.HasPrefix(codesAt(l), "defaults_conflict") {
		t.Errorf("prod has:\n%s", printed(t, l))
	}
}

func TestAnInvalidDefaultBreaksOnlyTheTopicsThatInheritIt(t *testing.T) {
	dir := write(t, "main.hcl", devAndProd+`
defaults {
  partitions = 0
  on "dev" { replication_factor = 0 }
}
topic "own-factor" { replication_factor = 3 }
topic "own-partitions" { partitions = 1 }
topic "own-both" {
  partitions = 1
  on "dev" { replication_factor = 3 }
}
`)
	for cluster, want := range map[string][]string{"dev": {"own-factor", "own-partitions"}, "prod": {"own-factor"}} {
		if diff := cmp.Diff(want, Load(dir, Options{Cluster: cluster}).Desired.Broken); diff != "" {
			t.Errorf("%s: %s", cluster, diff)
		}
	}
}

func TestNoClusterIsGuessed(t *testing.T) {
	for _, c := range []struct{ text, flag, want string }{
		{devAndProd, "", "Choose one with -cluster dev or -cluster prod."},
		{devAndProd, "prdo", `Did you mean "prod"?`},
		{`cluster "prod" {}`, "dev", `Unknown cluster "dev"`},
		{`topic "a" {}`, "dev", "has no cluster block"},
		{"cluster \"\" {}\n" + devAndProd, "", "Empty name"},
	} {
		l := Load(write(t, "main.hcl", c.text), Options{Cluster: c.flag})
		if got := printed(t, l); l.Desired != nil || len(l.Diagnostics) != 1 || !strings.Contains(got, c.want) {
			t.Errorf("-cluster %q with\n%s\ngives\n%s\nwant no configuration, and one diagnostic with %q", c.flag, c.text, got, c.want)
		}
	}
}

func TestAFileThatCannotBeParsedHidesNoCluster(t *testing.T) {
	dir := write(t, "a.hcl", `cluster "dev" {}`+"\n"+`topic "a" { clusters = ["prod"] }`, "b.hcl", `cluster "prod" {`)
	for _, cluster := range []string{"", "dev", "prod"} {
		l := Load(dir, Options{Cluster: cluster})
		if l.Desired != nil || len(l.Diagnostics) != 1 || l.Diagnostics[0].Code != "syntax_error" {
			t.Errorf("-cluster %q gives\n%s\nwant no configuration, and one syntax error", cluster, printed(t, l))
		}
	}
}

func TestAFileThatCannotBeParsedCausesNoOtherError(t *testing.T) {
	for name, c := range map[string]struct {
		text    string
		options Options
	}{
		"no cluster is chosen":          {devAndProd, Options{}},
		"a local can be in the file":    {`topic "a" { partitions = local.n }`, Options{}},
		"a variable can be in the file": {`topic "a" { partitions = var.n }`, Options{Vars: []string{"n=1"}}},
	} {
		if got := codesAt(Load(write(t, "a.hcl", c.text, "b.hcl", "locals {"), c.options)); got != "syntax_error b.hcl:1" {
			t.Errorf("%s: got %s, want %q", name, got, "syntax_error b.hcl:1")
		}
	}
}

const clustersWithSecrets = `
team "shop" { topics = ["shop.*"] }
variable "dev_token" { sensitive = true }
variable "lab_password" { default = "hunter2" }
cluster "dev" {
  tls {}
  sasl {
    mechanism = "OAUTHBEARER"
    token     = "${var.dev_token}${env("DEV_LOGIN")}"
  }
}
cluster "lab" {
  sasl {
    mechanism = "SCRAM-SHA-512"
    username  = "ballast"
    password  = var.lab_password
  }
}
`

func TestOnlyTheChosenClustersSecretsAreNeeded(t *testing.T) {
	dir := write(t, "main.hcl", clustersWithSecrets)
	var asked []string
	l := Load(dir, Options{Cluster: "lab", Env: func(name string) (string, bool) {
		asked = append(asked, name)
		return "", false
	}})
	if len(l.Diagnostics) > 0 || l.Desired.Cluster.SASL.Password.Reveal() != "hunter2" {
		t.Errorf("lab has\n%s", printed(t, l))
	}
	if slices.Contains(asked, "DEV_LOGIN") || slices.Contains(asked, "BALLAST_VAR_dev_token") {
		t.Errorf("it read %v", asked)
	}
	if got := printed(t, Load(dir, Options{Cluster: "dev"})); !strings.Contains(got, `No value for variable "dev_token"`) {
		t.Errorf("dev has\n%s", got)
	}
}

func TestAnEarlierVersionWithoutTheClusterHasItsOwnLabelsAndTheDefaultSettings(t *testing.T) {
	later := declaredFor(t, write(t, "main.hcl", devAndProd), "dev")
	l := Load(write(t, "main.hcl", "cluster \"prod\" {}\napply { max_moves_per_broker = 1 }"), Options{LaterVersion: later})
	if diff := cmp.Diff(DefaultApply(), l.Desired.Apply); diff != "" || !slices.Equal(l.Clusters, []string{"prod"}) {
		t.Errorf("it has the clusters %q, and these other settings:\n%s", l.Clusters, diff)
	}
}

func TestNoClustersSecretIsInReach(t *testing.T) {
	env := func(name string) (string, bool) { return "hunter2", name != "BALLAST_VAR_lab_password" }
	for _, c := range []struct{ file, text string }{
		{"teams/shop/t.hcl", `topic "shop.x" { name = "shop.${var.lab_password}" }`},
		{"teams/shop/t.hcl", `topic "shop.x" { clusters = [var.lab_password] }`},
		{"teams/shop/t.hcl", `topic "shop.x" { name = "shop.${var.dev_token}" }`},
		{"teams/shop/t.hcl", `topic "shop.x" { name = "shop.${cluster.sasl.password}" }`},
		{"teams/shop/t.hcl", "topic \"shop.x\" {\n on \"prod\" { partitions = env(\"DEV_LOGIN\") }\n}"},
		{"teams/shop/t.hcl", `cluster "mine" {}`},
		{"prod.hcl", `cluster "prod" { cluster_id = env("DEV_LOGIN") }`},
	} {
		l := Load(write(t, "main.hcl", clustersWithSecrets, "prod.hcl", `cluster "prod" {}`, c.file, c.text), Options{Cluster: "prod", Env: env})
		if got := printed(t, l); !strings.Contains(got, "Error") || strings.Contains(got+fmt.Sprint(l.Desired), "hunter2") {
			t.Errorf("%s gives\n%s", c.text, got)
		}
	}
}

func TestAReviewShowsOnlyTheBlocksOfItsCluster(t *testing.T) {
	const policy = "policy \"p\" {\n clusters = %s\n condition = cluster.name != \"\"\n error_message = \"no\"\n}\n"
	base := write(t, "main.hcl", devAndProd+fmt.Sprintf(policy, `["dev"]`))
	head := write(t, "main.hcl", "cluster \"dev\" {}\ncluster \"prod\" { cluster_id = \"x\" }\n"+fmt.Sprintf(policy, `["dev", "prod"]`))
	for cluster, want := range map[string][]string{"dev": {}, "prod": {`cluster "prod"`, `policy "p"`}} {
		o := Options{Cluster: cluster}
		got := lists.Map(ChangedBlocks(Load(base, o), Load(head, o)), func(c BlockChange) string { return c.Block })
		if !slices.Equal(got, want) {
			t.Errorf("the changed blocks of %s are %q, want %q", cluster, got, want)
		}
	}
}

func TestAValueThatOnlyAnotherClusterNeedsCanBeMissing(t *testing.T) {
	const clusters = `
variable "dev_host" {
  validation {
    condition     = var.dev_host != ""
    error_message = "empty"
  }
}
cluster "dev" { bootstrap = ["${var.dev_host}:9092"] }
cluster "prod" {}
`
	declaredFor(t, write(t, "main.hcl", clusters), "prod")
	for cluster, text := range map[string]string{"dev": "", "prod": `topic "t" { name = var.dev_host }`} {
		if got := printed(t, Load(write(t, "main.hcl", clusters+text), Options{Cluster: cluster})); !strings.Contains(got, "No value for variable") {
			t.Errorf("%s has\n%s", cluster, got)
		}
	}
}

func TestAMisplacedAttributeOrLabelIsReportedOnce(t *testing.T) {
	for text, want := range map[string]string{
		"topic \"a\" {\n clusters = [\"dev\"]\n on \"dev\" {}\n}":                                         "",
		"topic \"a\" {\n clusters = [\"dev\"]\n on \"deb\" {}\n}":                                         "unknown_cluster main.hcl:5",
		"topic \"a\" {\n on {}\n}":                                                                        "invalid_block main.hcl:4",
		"topic \"a\" {\n replicas \"prod\" {}\n clusters = [\"dev\"]\n}":                                  "invalid_block main.hcl:4",
		"variable \"a\" {\n default = 1\n clusters = [\"deb\"]\n}":                                        "unknown_attribute main.hcl:5",
		"topic \"a\" {\n clusters = [each.key]\n}":                                                        "unknown_variable main.hcl:4",
		"apply {\n clusters = [each.key]\n for_each = []\n}":                                              "unknown_variable main.hcl:4",
		"topic \"a\" {\n clusters = [\"prod\"]\n for_each = 1\n}":                                         "",
		"topic \"a\" {\n clusters = [each.key]\n for_each = [\"prod\"]\n name = \"a\"\n on \"dev\" {}\n}": "",
	} {
		if got := codesAt(Load(write(t, "main.hcl", devAndProd+text), Options{Cluster: "dev"})); got != want {
			t.Errorf("%s\ngives %q, want %q", text, got, want)
		}
	}
}

func TestAnOnBlockKeepsTheClearedConfigAndTheErrorsOfItsBlock(t *testing.T) {
	const defaults = "defaults {\n config = { \"retention.ms\" = \"1d\" }\n}\n"
	dir := write(t, "main.hcl", devAndProd+defaults+"topic \"a\" {\n config = null\n on \"dev\" { partitions = 1 }\n}")
	if got := declaredFor(t, dir, "dev").Topic("a").Config; len(got) > 0 {
		t.Errorf("the topic inherits %v", got)
	}
	for _, text := range []string{
		"topic \"a\" {\n keyed = 5\n on \"dev\" { partitions = 1 }\n}",
		"topic \"a\" {\n on \"dev\" { keyed = 5 }\n}",
		"topic \"a\" {}\ndefaults {\n config = 5\n on \"dev\" { partitions = 1 }\n}",
		"topic \"a\" {}\ndefaults {\n on \"dev\" { config = 5 }\n}",
	} {
		if d := Load(write(t, "main.hcl", devAndProd+text), Options{Cluster: "dev"}).Desired; !slices.Equal(d.Broken, []string{"a"}) {
			t.Errorf("%s\nbreaks %v", text, d.Broken)
		}
	}
}

func TestTheFileWithAPasswordIsNotPartOfACommit(t *testing.T) {
	const text = "cluster \"c\" {\n sasl {\n mechanism = \"SCRAM-SHA-512\"\n username = \"me\"\n password = file(\"password\")\n }\n}"
	withFile, without := write(t, "main.hcl", text, "password", "hunter2"), write(t, "main.hcl", text)
	for name, c := range map[string]struct {
		dir     string
		options Options
		fails   bool
	}{
		"a merge finds it on the disk": {withFile, Options{Commit: hclfile.Disk(without)}, false},
		"a merge needs it on the disk": {without, Options{Commit: hclfile.Disk(withFile)}, true},
		"a review does without it":     {without, Options{Commit: hclfile.Disk(without), Offline: true}, false},
	} {
		if l := Load(c.dir, c.options); diag.HasErrors(l.Diagnostics) != c.fails {
			t.Errorf("%s: got %s, want diag.HasErrors(Diagnostics) = %v", name, printed(t, l), c.fails)
		}
	}
}

func TestWhereTheClusterBlockLooksForAFile(t *testing.T) {
	const text = "cluster \"c\" {\n sasl {\n mechanism = \"SCRAM-SHA-512\"\n username = file(\"user\")\n password = \"x\"\n }\n}"
	const missing = "invalid_call main.hcl:4"
	disk, without := write(t, "main.hcl", text, "user", "on disk"), write(t, "main.hcl", text)
	commit := hclfile.Disk(write(t, "main.hcl", text, "user", "in commit"))
	for name, c := range map[string]struct {
		dir           string
		options       Options
		user, problem string
	}{
		"a merge reads the disk":         {disk, Options{Commit: commit}, "on disk", ""},
		"a review reads the commit":      {disk, Options{Commit: commit, Offline: true}, "in commit", ""},
		"a review does without the file": {disk, Options{Commit: hclfile.Disk(without), Offline: true}, "", ""},
		"a merge misses the file":        {without, Options{Commit: commit}, "", missing},
		"a check of the disk misses it":  {without, Options{Offline: true}, "", missing},
	} {
		if l := Load(c.dir, c.options); l.Desired.Cluster.SASL.Username != c.user || codesAt(l) != c.problem {
			t.Errorf("%s: the user is %q, with\n%s", name, l.Desired.Cluster.SASL.Username, printed(t, l))
		}
	}
}

func TestAReviewShowsTheValueOfPlaceReplicas(t *testing.T) {
	base := Load(write(t, "main.hcl", `cluster "prod" {}`), Options{})
	head := Load(write(t, "main.hcl", `cluster "prod" { place_replicas = false }`), Options{})
	changes := ChangedBlocks(base, head)
	if len(changes) != 1 || !strings.Contains(changes[0].After, "place_replicas = false") {
		t.Errorf("the review shows %q, want one block with place_replicas = false", changes)
	}
}
