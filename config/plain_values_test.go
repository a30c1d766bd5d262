package config

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/internal/lists"
	"ballast/state"
)

// valuesOf returns the address and the values of each block of plain values.
func valuesOf(d *Desired) string {
	blocks := lists.Map(d.Values, func(b ValueBlock) string { return fmt.Sprint(b.Address(), " ", b.Values) })
	return strings.Join(blocks, ", ")
}

func quotaWith(lines ...string) string {
	return "quota \"User:a\" {\n" + strings.Join(lines, "\n") + "\n}\n"
}

func brokerDefaultsWith(entry string) string {
	return `broker_defaults {
config = {
` + entry + `
}
}
`
}

func TestPlainValuesAreDeclaredInKafkasUnits(t *testing.T) {
	for _, c := range []struct{ text, want string }{
		{"locals {}", ""},
		{quotaWith(), "quota.User:a map[]"},
		{
			quotaWith(`producer_byte_rate = "5MB/s"`, `consumer_byte_rate = 1000`),
			"quota.User:a map[consumer_byte_rate:1000 producer_byte_rate:5000000]",
		},
		{
			quotaWith(`request_percentage = "1e7"`, `controller_mutation_rate = 0.5`),
			"quota.User:a map[controller_mutation_rate:0.5 request_percentage:10000000]",
		},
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
		{
			brokerDefaultsWith(`"log.cleaner.io.max.bytes.per.second" = "Infinity"`),
			"broker_defaults map[log.cleaner.io.max.bytes.per.second:Infinity]",
		},
	} {
		t.Run(c.text, func(t *testing.T) {
			assert.Equal(t, c.want, valuesOf(loadValid(t, c.text)))
		})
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
		{`broker_defaults {
			log_retention = 1
		}`, 2, `config = { "KEY" = … }`},
		{`broker_defaults {
			config = merge(
				{ x = 1 })
		}`, 2, `Invalid config "x"`},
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
		t.Run(c.text, func(t *testing.T) {
			l := load(t, c.text)
			got := printed(t, l)
			require.Len(t, l.Diagnostics, 1)
			assert.Equal(t, c.line, l.Diagnostics[0].Line)
			assert.Contains(t, got, c.want)
			assert.Empty(t, l.Desired.Values)
		})
	}
}

func TestAValueThatProbablyLacksItsUnitIsDeclaredWithAWarning(t *testing.T) {
	for name, test := range map[string]struct{ text, want string }{
		"a bare rate":        {quotaWith(`producer_byte_rate = 999`), "suspicious_unit main.hcl:2"},
		"a rate with a unit": {quotaWith(`producer_byte_rate = "999B/s"`), ""},
		"a bare retention":   {brokerDefaultsWith(`"log.retention.ms" = 7`), "suspicious_unit main.hcl:3"},
	} {
		t.Run(name, func(t *testing.T) {
			l := load(t, test.text)
			assert.Equal(t, test.want, codesAt(l))
			assert.Len(t, l.Desired.Values, 1)
		})
	}
	got := printed(t, load(t, brokerDefaultsWith(`"log.retention.ms" = 7`)))
	assert.Contains(t, got, `value for config "log.retention.ms"`, "the warning does not name the broker's config")
}

func TestTheBlockOfAnEntityIsFoundWhereverItIsDeclared(t *testing.T) {
	d := loadValid(t, `
		quota "User:c" {}
		quota "User:b" {}
		quota "User:a" {}`)
	for _, name := range []string{"User:a", "User:b", "User:c"} {
		block := d.ValueBlock(state.Entity{Block: "quota", Name: name})
		require.NotNil(t, block, name)
		assert.Equal(t, name, block.Name)
	}
	assert.Nil(t, d.ValueBlock(state.Entity{Block: "quota", Name: "User:d"}))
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
		t.Run(c.key, func(t *testing.T) {
			assert.Equal(t, c.line, loadValid(t, c.text).Values[0].At(c.key).Line)
		})
	}
}

func TestOnlyOneBlockCanDeclareAQuota(t *testing.T) {
	for name, test := range map[string]struct{ text, want string }{
		"the same principal": {`quota "b" { principal = "User:a" }`, "duplicate_block main.hcl:2"},
		"another principal":  {`quota "b" { principal = "User:b" }`, ""},
		"two invalid entities": {
			"quota \"b\" {}\nquota \"c\" { client_id = \"\" }", "invalid_name main.hcl:2, invalid_value main.hcl:3",
		},
		"two invalid addresses": {
			"quota \"b\" { ip = \"x\" }\nquota \"c\" { ip = \"y\" }", "invalid_name main.hcl:2, invalid_name main.hcl:3",
		},
	} {
		t.Run(name, func(t *testing.T) {
			assert.Equal(t, test.want, codesAt(load(t, "quota \"User:a\" {}\n"+test.text)))
		})
	}
}

func TestBrokerDefaultsAllowDataLossOnlyIfTheySaySo(t *testing.T) {
	for text, want := range map[string]bool{
		"broker_defaults {}": false, "broker_defaults { allow_data_loss = true }": true,
	} {
		t.Run(text, func(t *testing.T) {
			assert.Equal(t, want, loadValid(t, text).Values[0].AllowDataLoss.Any)
		})
	}
}

func TestOnlyTheKindsOfValuesThatMatterAreRead(t *testing.T) {
	for text, want := range map[string][]string{
		`topic "a" {}`:                 nil,
		`quota "User:a" {}`:            {"quota"},
		`broker_defaults {}`:           {"broker_defaults"},
		`absent_principal "User:a" {}`: {"quota", "scram_credential"},
	} {
		t.Run(text, func(t *testing.T) {
			got := lists.Map(loadValid(t, text).ValueKinds(), func(k *state.ValueKind) string { return k.Block })
			assert.Equal(t, want, got)
		})
	}
}

func TestValuesAreTheSameIfKafkaReadsThemAlike(t *testing.T) {
	for name, c := range map[string]struct {
		a, b *string
		want bool
	}{
		"both unset":                {nil, nil, true},
		"one unset":                 {nil, new("5"), false},
		"two spellings of a number": {new("5"), new("5.0"), true},
		"different numbers":         {new("5"), new("6"), false},
		"the same text":             {new("many"), new("many"), true},
		"different texts":           {new("many"), new("few"), false},
	} {
		t.Run(name, func(t *testing.T) {
			assert.Equal(t, c.want, SameValue(state.Quotas.Key("request_percentage"), c.a, c.b))
		})
	}
}

func TestWhichLiveValuesABlockCanDeclare(t *testing.T) {
	const rate, overrides = "producer_byte_rate", "max.connections.per.ip.overrides"
	for _, c := range []struct {
		block, name, key, value string
		entityOK, valueOK       bool
	}{
		{block: "quota", name: "User:a", key: rate, value: "5000", entityOK: true, valueOK: true},
		{block: "quota", name: "User:*/client_id:batch", key: rate, value: "5000", entityOK: true, valueOK: true},
		{block: "quota", name: "User:a", key: rate, value: "0", entityOK: true, valueOK: false},
		{block: "quota", name: "User:a", key: "new_rate", value: "5000", entityOK: true, valueOK: false},
		{block: "quota", name: "client_id:batch-%2A", key: rate, value: "5000", valueOK: false},
		// HCL would turn the letter and its accent into one character.
		{block: "quota", name: "User:cafe\u0301", key: rate, value: "5000", valueOK: false},
		{block: "quota", name: "User:a/tenant:b", key: rate, value: "5000", valueOK: false},
		{block: "broker_defaults", key: overrides, value: "host:5", entityOK: true, valueOK: true},
		{block: "broker_defaults", key: overrides, value: "cafe\u0301:5", entityOK: true, valueOK: false},
		{block: "broker_defaults", name: "1", key: overrides, value: "host:5", valueOK: false},
		{block: "new_kind", name: "a", key: rate, value: "5000", valueOK: false},
	} {
		t.Run(c.name+" "+c.key+"="+c.value, func(t *testing.T) {
			e := state.Entity{Block: c.block, Name: c.name}
			assert.Equal(t, c.entityOK, canDeclareEntity(e))
			assert.Equal(t, c.valueOK, CanDeclareValue(e, c.key, c.value))
		})
	}
}
