package config

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"ballast/config/diag"
	"ballast/config/units"
	"ballast/state"
)

// plain is a valid configuration without variables that uses the common blocks.
const plain = `cluster "prod" {
  bootstrap  = ["kafka-1:9092", "[::1]:9093"]
  cluster_id = "4L6g3nShT-eMCtK--X86sw"
}
broker "6" { drain = true }
broker "0" {
  rack   = "r3"
  weight = 2
}
defaults {
  replication_factor  = 3
  min_insync_replicas = 2
  config = {
    "compression.type" = "zstd"
    "retention.ms"     = 86400000
  }
  replicas {
    rack_spread = "even"
    balance     = "topic"
  }
}
topic "orders" {
  partitions = 48
  keyed      = true
  config = {
    "retention.ms"     = 9223372036854775807
    "cleanup.policy"   = ["compact", "delete"]
    "compression.type" = null
    "retention.bytes"  = -1
    "min.cleanable.dirty.ratio" = 0.1
    "preallocate"      = true
  }
  replicas {
    racks   = ["r1", "r2"]
    brokers = [1, 2, 0]
    balance = null
  }
  leaders {
    racks   = ["r1"]
    brokers = [2]
    balance = "topic"
  }
  ignore_config = ["local.*"]
}
topic "plain" {}
absent_topic "old" {
  max_bytes    = "1GiB"
  allow_remote = true
}
`

func TestConfigurationBecomesPlainData(t *testing.T) {
	d := loadValid(t, plain)
	if want := (Cluster{Name: "prod", Bootstrap: []string{"kafka-1:9092", "[::1]:9093"}, ClusterID: "4L6g3nShT-eMCtK--X86sw", Source: diag.Source{File: "main.hcl", Line: 1}}); !cmp.Equal(d.Cluster, want) {
		t.Error(cmp.Diff(want, d.Cluster))
	}
	if want := []Broker{{ID: 0, Rack: "r3", Weight: 2, Source: diag.Source{File: "main.hcl", Line: 6}}, {ID: 6, Drain: true, Weight: 1, Source: diag.Source{File: "main.hcl", Line: 5}}}; !cmp.Equal(d.Brokers, want) {
		t.Error(cmp.Diff(want, d.Brokers))
	}
	if want := []AbsentTopic{{"old", 1 << 30, true, false, diag.Source{File: "main.hcl", Line: 46}}}; !cmp.Equal(d.Absent, want) {
		t.Error(cmp.Diff(want, d.Absent))
	}
	if !cmp.Equal(d.Apply, DefaultApply()) {
		t.Error(cmp.Diff(DefaultApply(), d.Apply))
	}
	if len(d.Topics) != 2 || d.Topics[0].Name != "orders" || d.Topics[1].Name != "plain" {
		t.Fatalf("the topics are %+v, want orders and plain", d.Topics)
	}
	checkOrders(t, d.Topics[0])
	rest := d.Topics[1]
	if rest.ReplicationFactor != 3 || rest.Replicas.Balance != BalanceTopic || rest.At("replication_factor").Line != 11 || rest.At("partitions").Line != 45 {
		t.Errorf("got %+v, want a factor of 3 from line 11, balance by topic, and partitions from line 45", rest)
	}
}

func checkOrders(t *testing.T, got Topic) {
	t.Helper()
	lines := got.Lines
	got.Lines = nil
	want := Topic{
		Name: "orders", Partitions: 48, ReplicationFactor: 3, Keyed: true,
		Config: map[string]string{
			"min.insync.replicas": "2", "retention.ms": "9223372036854775807", "cleanup.policy": "compact,delete",
			"retention.bytes": "-1", "min.cleanable.dirty.ratio": "0.1", "preallocate": "true",
		},
		IgnoreConfig: []string{"local.*"},
		Replicas:     Replicas{Racks: []string{"r1", "r2"}, Brokers: []state.BrokerID{1, 2, 0}, RackSpread: SpreadEven},
		Leaders:      Leaders{Racks: []string{"r1"}, Brokers: []state.BrokerID{2}, Balance: BalanceTopic},
		Source:       diag.Source{File: "main.hcl", Line: 22},
	}
	if !cmp.Equal(got, want) {
		t.Error(cmp.Diff(want, got))
	}
	for path, line := range map[string]int{"partitions": 23, "config.retention.ms": 26, "config.min.insync.replicas": 12, "replicas.racks": 34, "replicas.rack_spread": 18, "leaders.balance": 41} {
		if lines[path].Line != line {
			t.Errorf("%s is at line %d, not %d", path, lines[path].Line, line)
		}
	}
	for _, path := range []string{"config.compression.type", "replicas.balance"} {
		if _, there := lines[path]; there {
			t.Errorf("%s was taken away", path)
		}
	}
}

func TestPlacementRules(t *testing.T) {
	d := loadValid(t, `
broker_class "ssd" { brokers = [7, 8, 9] }
broker_class "near" { racks = ["r1"] }
defaults {
  replicas { balance = "topic" }
}
topic "a" {
  partitions         = 2
  replication_factor = 3
  replicas {
    class    = "ssd"
    per_rack = { r1 = 2, r2 = 1 }
    pin      = { "1" = [9, 8, 7] }
  }
  leaders {
    racks    = ["r1"]
    required = true
  }
}
unmanaged {
  replicas = "drain"
  exclude  = ["__*"]
}
journal { backend = "local" }
`)
	topic := d.Topics[0]
	want := Replicas{Class: "ssd", PerRack: map[string]int{"r1": 2, "r2": 1}, Pin: map[int32][]state.BrokerID{1: {9, 8, 7}}, Balance: BalanceTopic}
	if !cmp.Equal(topic.Replicas, want) || !topic.Leaders.Required {
		t.Errorf("got %+v, want topic.Replicas = %v and topic.Leaders.Required = true", topic, want)
	}
	if want := []BrokerClass{{"near", nil, []string{"r1"}, diag.Source{File: "main.hcl", Line: 3}}, {"ssd", []state.BrokerID{7, 8, 9}, nil, diag.Source{File: "main.hcl", Line: 2}}}; !cmp.Equal(d.Classes, want) {
		t.Error(cmp.Diff(want, d.Classes))
	}
	if want := (Unmanaged{Replicas: UnmanagedDrain, Exclude: []string{"__*"}, Source: diag.Source{File: "main.hcl", Line: 20}}); !cmp.Equal(d.Unmanaged, want) {
		t.Error(cmp.Diff(want, d.Unmanaged))
	}
}

func TestForEachDeclaresManyTopics(t *testing.T) {
	d := loadValid(t, `
locals { regions = { eu = 12, us = 24 } }
topic "audit" {
  for_each   = local.regions
  name       = "audit-${each.key}"
  partitions = each.value
}
topic "plain" {
  for_each = ["x", "y"]
  name     = "plain-${each.value}"
}
topic "renamed" { name = "other" }
`)
	var got []string
	for _, topic := range d.Topics {
		got = append(got, fmt.Sprint(topic.Name, " ", topic.Partitions))
	}
	if want := []string{"audit-eu 12", "audit-us 24", "other 0", "plain-x 0", "plain-y 0"}; !cmp.Equal(got, want) {
		t.Errorf("got %+v, want %v", got, want)
	}
}

func TestIgnoreConfigWinsOverDefaults(t *testing.T) {
	d := loadValid(t, `
defaults {
  config = { "retention.ms" = 86400000, "segment.ms" = 3600000 }
}
topic "a" {
  ignore_config = ["retention.*"]
}
topic "b" {
  config = null
}`)
	if want := map[string]string{"segment.ms": "3600000"}; !cmp.Equal(d.Topics[0].Config, want) {
		t.Errorf("the config is %v, want %v", d.Topics[0].Config, want)
	}
	if len(d.Topics[1].Config) != 0 {
		t.Errorf("taken away: %v", d.Topics[1].Config)
	}
}

func TestConfigsAcceptUnits(t *testing.T) {
	d := loadValid(t, `topic "a" {
  config = {
    "retention.bytes" = "500GB"
    "segment.bytes"   = "64MiB"
    "retention.ms"    = "7d"
    "segment.ms"      = "1h30m"
    "flush.ms"        = "-1" == "" ? "" : 9223372036854775807
    "local.retention.bytes" = "-2"
    "local.retention.ms"    = "\u0001+3600000 "
    "preallocate"           = " True"
  }
}`)
	want := map[string]string{"retention.bytes": "500000000000", "segment.bytes": "67108864", "retention.ms": "604800000", "segment.ms": "5400000", "flush.ms": "9223372036854775807",
		"local.retention.bytes": "-2", "local.retention.ms": "3600000", "preallocate": "true"}
	if got := d.Topics[0].Config; !cmp.Equal(got, want) {
		t.Error(cmp.Diff(want, got))
	}
	for _, bad := range []string{`"retention.bytes" = "5 lots"`, `"retention.ms" = "7GB"`, `"segment.bytes" = "64m"`, `"retention.ms" = "1us"`, `"flush.messages" = "1k"`} {
		if l := load(t, "topic \"a\" {\n config = { "+bad+" }\n}\n"); len(l.Diagnostics) != 1 || l.Diagnostics[0].Code != "invalid_config_value" {
			t.Errorf("%s: got %s, want len(Diagnostics) = 1 and Diagnostics[0].Code = %q", bad, printed(t, l), "invalid_config_value")
		}
	}
}

func TestOnlyTheTopicItselfAllowsDataLoss(t *testing.T) {
	d := loadValid(t, "topic \"a\" { allow_data_loss = true }\ntopic \"b\" {}\n")
	if !d.Topics[0].AllowDataLoss.Any || d.Topics[1].AllowDataLoss.Any {
		t.Errorf("got %+v, want Topics[0].AllowDataLoss.Any = true and Topics[1].AllowDataLoss.Any = false", d.Topics)
	}
}

func TestABrokenClassIsReportedOnce(t *testing.T) {
	l := load(t, `broker_class "fast" {
  brokers = [1]
  racks   = ["r1"]
}
topic "t" {
  replicas { class = "fast" }
}
`)
	if len(l.Diagnostics) != 1 || l.Diagnostics[0].Code != "invalid_broker_class" {
		t.Errorf("got %+v, want length = 1 and Diagnostics[0].Code = %q", l.Diagnostics, "invalid_broker_class")
	}
	if len(l.Desired.Topics) != 0 || len(l.Desired.Broken) != 1 {
		t.Errorf("topics %+v are planned, %v are not", l.Desired.Topics, l.Desired.Broken)
	}
}

func TestPerRackAndPinsWinOverRackSpread(t *testing.T) {
	for _, rule := range []string{`per_rack = { r1 = 2 }`, `pin = { "0" = [1, 2] }`} {
		l := load(t, `topic "t" {
  partitions         = 1
  replication_factor = 2
  replicas {
    racks       = ["r1"]
    rack_spread = "distinct"
    `+rule+`
  }
}
`)
		if len(l.Diagnostics) > 0 {
			t.Errorf("%s: got %+v, want none", rule, l.Diagnostics)
		}
	}
}

func TestAllMistakesInAPinAreReportedTogether(t *testing.T) {
	l := load(t, `topic "t" {
  partitions = 3
  replication_factor = 2
  replicas {
    pin = { "x" = [1, 2], "1" = [], "2" = [1, 1] }
  }
}
`)
	text := ""
	for _, d := range l.Diagnostics {
		text += d.Detail
	}
	for _, want := range []string{`"x" is not a partition`, "Partition 1: the list is empty", "Partition 2: "} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is not in %q", want, text)
		}
	}
}

// If the topics were planned anyway, the plan would reset each config that the defaults were meant to set.
func TestAnInvalidConfigMapOfDefaultsBreaksItsTopics(t *testing.T) {
	for _, value := range []string{`{ "retention.ms" = local.typo }`, `"7d"`} {
		d := load(t, "defaults { config = "+value+" }\ntopic \"a\" {}").Desired
		if len(d.Topics) != 0 || len(d.Broken) != 1 {
			t.Errorf("config = %s gives the topics %+v, want none, and one that is broken", value, d.Topics)
		}
	}
}

func TestAnInvalidMinISROfDefaultsBreaksOnlyTheTopicsThatInheritIt(t *testing.T) {
	l := load(t, "defaults { min_insync_replicas = 0 }\ntopic \"inherits\" {}\ntopic \"own\" { min_insync_replicas = 1 }")
	if d := l.Desired; d.Topic("inherits") != nil || d.Topic("own") == nil {
		t.Errorf("it breaks %v, with\n%s", d.Broken, printed(t, l))
	}
}

func TestSizesWithFractionsAreExact(t *testing.T) {
	for size, want := range map[string]int64{"4.1MB": 4_100_000, "1.5 KiB": 1536, "010kB": 10_000, "7": 7} {
		if got, err := units.ParseBytes(size); got != want {
			t.Errorf("%s: got %d, %v, want got = %v", size, got, err, want)
		}
	}
}
