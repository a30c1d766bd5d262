package config

import (
	"fmt"
	"strings"
	"testing"

	"ballast/internal/lists"
	"ballast/state"
)

// valuesOf returns the address and the values of each block of plain values.
func valuesOf(d *Desired) string {
	return strings.Join(lists.Map(d.Values, func(b ValueBlock) string { return fmt.Sprint(b.Address(), " ", b.Values) }), ", ")
}

func quotaWith(lines ...string) string {
	return "quota \"User:a\" {\n" + strings.Join(lines, "\n") + "\n}\n"
}

func brokerDefaultsWith(entry string) string {
	return "broker_defaults {\nconfig = {\n" + entry + "\n}\n}\n"
}

func TestPlainValuesAreDeclaredInKafkasUnits(t *testing.T) {
	for _, c := range []struct{ text, want string }{
		{"locals {}", ""},
		{quotaWith(), "quota.User:a map[]"},
		{quotaWith(`producer_byte_rate = "5MB/s"`, `consumer_byte_rate = 1000`), "quota.User:a map[consumer_byte_rate:1000 producer_byte_rate:5000000]"},
		{quotaWith(`request_percentage = "1e7"`, `controller_mutation_rate = 0.5`), "quota.User:a map[controller_mutation_rate:0.5 request_percentage:10000000]"},
		{quotaWith(`principal = "*"`), "quota.User:* map[]"},
		{quotaWith(`principal = "User:b"`, `client_id = "batch"`), "quota.User:b/client_id:batch map[]"},
		{quotaWith(`client_id = "*"`), "quota.client_id:* map[]"},
		{quotaWith(`ip = "10.0.0.1"`, `connection_creation_rate = 5`), "quota.ip:10.0.0.1 map[connection_creation_rate:5]"},
		{quotaWith(`ip = "*"`), "quota.ip:* map[]"},
		{brokerDefaultsWith(`"log.retention.ms" = "1d"`), "broker_defaults map[log.retention.ms:86400000]"},
		{brokerDefaultsWith(`"log.retention.ms" = null`), "broker_defaults map[]"},
		{brokerDefaultsWith(`"log.retention.bytes" = -1`), "broker_defaults map[log.retention.bytes:-1]"},
		{brokerDefaultsWith(`"log.retention.bytes" = "1GiB"`), "broker_defaults map[log.retention.bytes:1073741824]"},
		{brokerDefaultsWith(`"log.cleanup.policy" = "compact"`), "broker_defaults map[log.cleanup.policy:compact]"},
		{brokerDefaultsWith(`"num.io.threads" = 1`), "broker_defaults map[num.io.threads:1]"},
		{brokerDefaultsWith(`"max.connections" = 1`), "broker_defaults map[max.connections:1]"},
		{brokerDefaultsWith(`"log.cleaner.io.max.bytes.per.second" = "Infinity"`), "broker_defaults map[log.cleaner.io.max.bytes.per.second:Infinity]"},
	} {
		if got := valuesOf(loadValid(t, c.text)); got != c.want {
			t.Errorf("%s\ndeclares %q, want %q", c.text, got, c.want)
		}
	}
}

func TestABlockWithAnInvalidPlainValueDeclaresNothing(t *testing.T) {
	for _, c := range []struct {
		text string
		line int
		want string
	}{
		{quotaWith(`producer_byte_rate = 0`), 2, "above 0"},
		{quotaWith(`producer_byte_rate = "9007199254740999"`), 2, "below 9e15"},
		{quotaWith(`connection_creation_rate = 5`), 2, "cannot have connection_creation_rate"},
		{quotaWith(`ip = "10.0.0.1"`, `request_percentage = 5`), 3, "cannot have request_percentage"},
		{quotaWith(`ip = "10.0.0.1"`, `client_id = "a"`, `connection_creation_rate = 5`), 2, "Write two blocks"},
		{quotaWith(`ip = "10.0.0.0/8"`), 2, "one IP address"},
		{quotaWith(`principal = "b"`), 2, `"User:NAME"`},
		{quotaWith(`principal = "User:"`), 2, "a whole name"},
		{quotaWith(`client_id = "<default>"`), 2, "exactly that name"},
		{quotaWith(`client_id = "batch-*"`), 2, "a whole name"},
		{quotaWith(`client_id = "batch "`), 2, "a whole name"},
		{quotaWith(`config = 5`), 2, "config"},
		{quotaWith(`allow_data_loss = 5`), 2, "allow_data_loss"},
		{`quota "a" {}`, 1, `"User:NAME"`},
		{`quota "a" { name = [] }`, 1, "Invalid value for name"},
		{"broker_defaults {\nlog_retention = 1\n}", 2, `config = { "KEY" = … }`},
		{"broker_defaults {\nconfig = merge(\n{ x = 1 })\n}", 2, `Invalid config "x"`},
		{brokerDefaultsWith(`"num.io.threads" = 0`), 3, "1 or more"},
		{brokerDefaultsWith(`"max.connections" = 0`), 3, "refuses all connections"},
		{brokerDefaultsWith(`"max.connection.creation.rate" = 0`), 3, "refuses all connections"},
		{brokerDefaultsWith(`"max.connections.per.ip.overrides" = ""`), 3, "empty"},
		{brokerDefaultsWith(`"segment.ms" = 1`), 3, `"log.roll.ms"?`},
		{brokerDefaultsWith(`"segmnet.ms" = 1`), 3, `"log.roll.ms"?`},
		{brokerDefaultsWith(`"log.roll.minutes" = 1`), 3, `"log.roll.ms"?`},
		{brokerDefaultsWith(`"num.io.treads" = 1`), 3, `"num.io.threads"?`},
		{brokerDefaultsWith(`"ssl.keystore.location" = "x"`), 3, "neither secrets nor listeners"},
		{brokerDefaultsWith(`"metric.reporters" = "x"`), 3, "Java classes"},
		{brokerDefaultsWith(`"config.providers" = "x"`), 3, "Java classes"},
		{brokerDefaultsWith(`"leader.replication.throttled.rate" = 1`), 3, "Throttles and cordons"},
		{brokerDefaultsWith(`"replica.alter.log.dirs.io.max.bytes.per.second" = 1`), 3, "Throttles and cordons"},
		{brokerDefaultsWith(`"cordoned.log.dirs" = "*"`), 3, "Throttles and cordons"},
	} {
		l := load(t, c.text)
		if got := printed(t, l); len(l.Diagnostics) != 1 || l.Diagnostics[0].Line != c.line || !strings.Contains(got, c.want) || len(l.Desired.Values) > 0 {
			t.Errorf("%s\ndeclares %q, with\n%s\nwant no values, and one diagnostic in line %d with %q",
				c.text, valuesOf(l.Desired), got, c.line, c.want)
		}
	}
}

func TestAValueThatProbablyLacksItsUnitIsDeclaredWithAWarning(t *testing.T) {
	for text, want := range map[string]string{
		quotaWith(`producer_byte_rate = 999`):        "suspicious_unit main.hcl:2",
		quotaWith(`producer_byte_rate = "999B/s"`):   "",
		brokerDefaultsWith(`"log.retention.ms" = 7`): "suspicious_unit main.hcl:3",
	} {
		if l := load(t, text); codesAt(l) != want || len(l.Desired.Values) != 1 {
			t.Errorf("%s\ngives %s\nwant one declared block, and the diagnostics %q", text, printed(t, l), want)
		}
	}
	if got := printed(t, load(t, brokerDefaultsWith(`"log.retention.ms" = 7`))); !strings.Contains(got, `value for config "log.retention.ms"`) {
		t.Errorf("the warning does not name the broker's config:\n%s", got)
	}
}

func TestTheBlockOfAnEntityIsFoundWhereverItIsDeclared(t *testing.T) {
	d := loadValid(t, "quota \"User:c\" {}\nquota \"User:b\" {}\nquota \"User:a\" {}")
	for name, want := range map[string]bool{"User:a": true, "User:b": true, "User:c": true, "User:d": false} {
		if b := d.ValueBlock(state.Entity{Block: "quota", Name: name}); (b != nil && b.Name == name) != want {
			t.Errorf("%s has %+v", name, b)
		}
	}
}

func TestAPlainValueIsTracedToItsLineOrElseToItsBlock(t *testing.T) {
	for _, c := range []struct {
		text, key string
		line      int
	}{
		{quotaWith("request_percentage = 5"), "request_percentage", 2},
		{quotaWith("request_percentage = 5"), "producer_byte_rate", 1},
		{brokerDefaultsWith(`"num.io.threads" = 8`), "num.io.threads", 3},
	} {
		if got := loadValid(t, c.text).Values[0].At(c.key); got.Line != c.line {
			t.Errorf("%s\nhas %s at %+v", c.text, c.key, got)
		}
	}
}

func TestOnlyOneBlockCanDeclareAQuota(t *testing.T) {
	for text, want := range map[string]string{
		`quota "b" { principal = "User:a" }`:                     "duplicate_block main.hcl:2",
		`quota "b" { principal = "User:b" }`:                     "",
		"quota \"b\" {}\nquota \"c\" { client_id = \"\" }":       "invalid_name main.hcl:2, invalid_value main.hcl:3",
		"quota \"b\" { ip = \"x\" }\nquota \"c\" { ip = \"y\" }": "invalid_name main.hcl:2, invalid_name main.hcl:3",
	} {
		if got := codesAt(load(t, "quota \"User:a\" {}\n"+text)); got != want {
			t.Errorf("%s\ngives %q, want %q", text, got, want)
		}
	}
}

func TestBrokerDefaultsAllowDataLossOnlyIfTheySaySo(t *testing.T) {
	for text, want := range map[string]bool{"broker_defaults {}": false, "broker_defaults { allow_data_loss = true }": true} {
		if got := loadValid(t, text).Values[0].AllowDataLoss.Any; got != want {
			t.Errorf("%s allows data loss: %t, want %t", text, got, want)
		}
	}
}

func TestOnlyTheKindsOfValuesThatMatterAreRead(t *testing.T) {
	for text, want := range map[string]string{
		`topic "a" {}`:                 "[]",
		`quota "User:a" {}`:            "[quota]",
		`broker_defaults {}`:           "[broker_defaults]",
		`absent_principal "User:a" {}`: "[quota]",
	} {
		if got := fmt.Sprint(lists.Map(loadValid(t, text).ValueKinds(), func(k *state.ValueKind) string { return k.Block })); got != want {
			t.Errorf("%s needs %s, want %s", text, got, want)
		}
	}
}

func TestValuesAreTheSameIfKafkaReadsThemAlike(t *testing.T) {
	for _, c := range []struct {
		a, b *string
		want bool
	}{
		{nil, nil, true},
		{nil, new("5"), false},
		{new("5"), new("5.0"), true},
		{new("5"), new("6"), false},
		{new("many"), new("many"), true},
		{new("many"), new("few"), false},
	} {
		if got := SameValue(state.Quotas.Key("request_percentage"), c.a, c.b); got != c.want {
			t.Errorf("%s and %s: got %t, want %v", state.QuoteValue(c.a), state.QuoteValue(c.b), got, c.want)
		}
	}
}

func TestWhichLiveValuesABlockCanDeclare(t *testing.T) {
	const rate, overrides = "producer_byte_rate", "max.connections.per.ip.overrides"
	for _, c := range []struct {
		block, name, key, value string
		entity, all             bool
	}{
		{"quota", "User:a", rate, "5000", true, true},
		{"quota", "User:*/client_id:batch", rate, "5000", true, true},
		{"quota", "User:a", rate, "0", true, false},
		{"quota", "User:a", "new_rate", "5000", true, false},
		{"quota", "client_id:batch-%2A", rate, "5000", false, false},
		{"quota", "User:cafe\u0301", rate, "5000", false, false}, // HCL would turn the letter and its accent into one character.
		{"quota", "User:a/tenant:b", rate, "5000", false, false},
		{"broker_defaults", "", overrides, "host:5", true, true},
		{"broker_defaults", "", overrides, "cafe\u0301:5", true, false},
		{"broker_defaults", "1", overrides, "host:5", false, false},
		{"new_kind", "a", rate, "5000", false, false},
	} {
		e := state.Entity{Block: c.block, Name: c.name}
		if entity, all := canDeclareEntity(e), CanDeclareValue(e, c.key, c.value); entity != c.entity || all != c.all {
			t.Errorf("%+v: got %t for the entity, and %t for the value", c, entity, all)
		}
	}
}
