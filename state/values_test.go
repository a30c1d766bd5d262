package state

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestTheNameOfAQuotaSaysWhomItLimits(t *testing.T) {
	type selectors = map[string]string
	for name, want := range map[string]struct {
		principal string
		selectors selectors
	}{
		"User:app":             {"User:app", nil},
		"User:*":               {"", selectors{QuotaPrincipal: "*"}},
		"User:app/client_id:*": {"User:app", selectors{QuotaPrincipal: "User:app", QuotaClientID: "*"}},
		"client_id:a%2Fb":      {"", selectors{QuotaClientID: "a/b"}},
		"ip:10.0.0.1":          {"", selectors{QuotaIP: "10.0.0.1"}},
	} {
		t.Run(name, func(t *testing.T) {
			principal, selectors := Entity{Block: Quotas.Block, Name: name}.Principal(), Quotas.SelectorsOf(name)
			assert.Equal(t, name, ParseQuotaEntity(name).String())
			assert.Equal(t, want.principal, principal)
			assert.Equal(t, want.selectors, selectors)
		})
	}
}

func TestAWildcardWithoutAPrefixNamesNoQuotaEntity(t *testing.T) {
	for text, want := range map[string]string{"*": "", "User:app/*": "User:app"} {
		t.Run(text, func(t *testing.T) {
			assert.Equal(t, want, ParseQuotaEntity(text).String())
		})
	}
}

func TestABlockRemovesOnlyTheUndeclaredKeysThatItManages(t *testing.T) {
	for _, c := range []struct {
		kind *ValueKind
		key  string
		want bool
	}{
		{Quotas, "producer_byte_rate", true},
		{Quotas, "vendor_rate", false},
		{BrokerDefaults, "log.retention.ms", true},
		{BrokerDefaults, "num.io.threads", false},
		{BrokerDefaults, LeaderRate, false},
	} {
		t.Run(c.key, func(t *testing.T) {
			assert.Equal(t, c.want, c.kind.Removes(c.key))
		})
	}
}

func TestTheUnitOfABrokerDefaultFollowsFromItsName(t *testing.T) {
	for key, want := range map[string]Unit{
		"log.retention.ms": Milliseconds, "log.retention.bytes": Bytes, "log.cleaner.io.max.bytes.per.second": BytesPerSecond,
		"num.io.threads": NoUnit,
	} {
		t.Run(key, func(t *testing.T) {
			assert.Equal(t, want, BrokerDefaults.Key(key).Unit)
		})
	}
}

func TestValuesAreKnownOnlyIfTheirKindWasRead(t *testing.T) {
	read := &ValueSet{Entities: map[string]map[string]string{"User:app": {"producer_byte_rate": "1"}}}
	for name, set := range map[string]*ValueSet{
		"read": read, "not read": nil, "unreadable": {Unreadable: "timeout"}, "not offered": {NotOffered: true},
	} {
		t.Run(name, func(t *testing.T) {
			s := &Snapshot{Values: map[string]*ValueSet{Quotas.Block: set}}
			values, known := s.ValuesOf(Entity{Block: Quotas.Block, Name: "User:app"})
			want := set == read
			assert.Equal(t, want, known)
			assert.Equal(t, want, len(values) == 1, "%v", values)
			assert.Equal(t, want, len(s.Entities(Quotas)) == 1)
		})
	}
}

func TestUnreadDefaultsAreTakenFromTheBrokersAndTopicsThatInheritThem(t *testing.T) {
	s := &Snapshot{
		Brokers: []Broker{{Config: map[string]ConfigValue{
			MinISRConfig: {Value: "2", Source: SourceCluster}, "num.io.threads": {Value: "8", Source: SourceStatic},
		}}},
		Topics: []Topic{
			{
				Config: map[string]ConfigValue{
					MinISRConfig: {Value: "1", Source: SourceCluster}, RetentionMs: {Value: "5", Source: SourceTopic},
				},
			},
			{Config: map[string]ConfigValue{RetentionMs: {Value: "1000", Source: SourceCluster}}},
		},
	}
	want := map[string]string{MinISRConfig: "2", "log.retention.ms": "1000"}
	got, known := s.ValuesOf(Entity{Block: BrokerDefaults.Block})
	assert.False(t, known)
	assert.Equal(t, want, got)
}

func TestTheKeysOfBrokerDefaultsAreSorted(t *testing.T) {
	assert.True(t, slices.IsSortedFunc(BrokerDefaults.Keys, func(a, b ValueKey) int {
		return strings.Compare(a.Name, b.Name)
	}), "want keys sorted by name: %+v", BrokerDefaults.Keys)
}

func TestABrokerDefaultHasItsTypeAndTheTopicConfigThatInheritsIt(t *testing.T) {
	for _, want := range []ValueKey{
		{Name: "log.retention.ms", Type: TypeLong, Unit: Milliseconds, Topic: "retention.ms"},
		{Name: "num.io.threads", Type: TypeInt},
		{Name: "log.cleaner.io.buffer.load.factor", Type: TypeDouble},
	} {
		t.Run(want.Name, func(t *testing.T) {
			assert.Equal(t, want, *BrokerDefaults.Key(want.Name))
		})
	}
}
