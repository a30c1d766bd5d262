package state

import (
	"maps"
	"slices"
	"strings"
	"testing"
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
		principal, selectors := Entity{Block: Quotas.Block, Name: name}.Principal(), Quotas.SelectorsOf(name)
		if again := ParseQuotaEntity(name).String(); again != name || principal != want.principal || !maps.Equal(selectors, want.selectors) {
			t.Errorf("%s: it is read as %s, of %q, with %v; want the same name, of %q, with %v",
				name, again, principal, selectors, want.principal, want.selectors)
		}
	}
}

func TestAWildcardWithoutAPrefixNamesNoQuotaEntity(t *testing.T) {
	for text, want := range map[string]string{"*": "", "User:app/*": "User:app"} {
		if got := ParseQuotaEntity(text).String(); got != want {
			t.Errorf("%q is read as %q, want %q", text, got, want)
		}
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
		if got := c.kind.Removes(c.key); got != c.want {
			t.Errorf("%s: got %t, want %v", c.key, got, c.want)
		}
	}
}

func TestTheUnitOfABrokerDefaultFollowsFromItsName(t *testing.T) {
	for key, want := range map[string]Unit{
		"log.retention.ms": Milliseconds, "log.retention.bytes": Bytes, "log.cleaner.io.max.bytes.per.second": BytesPerSecond, "num.io.threads": NoUnit,
	} {
		if got := BrokerDefaults.Key(key).Unit; got != want {
			t.Errorf("%s: got %d, want %d", key, got, want)
		}
	}
}

func TestValuesAreKnownOnlyIfTheirKindWasRead(t *testing.T) {
	read := &ValueSet{Entities: map[string]map[string]string{"User:app": {"producer_byte_rate": "1"}}}
	for name, set := range map[string]*ValueSet{"read": read, "not read": nil, "unreadable": {Unreadable: "timeout"}, "not offered": {NotOffered: true}} {
		s := &Snapshot{Values: map[string]*ValueSet{Quotas.Block: set}}
		values, known := s.ValuesOf(Entity{Block: Quotas.Block, Name: "User:app"})
		if want := set == read; known != want || (len(values) == 1) != want || (len(s.Entities(Quotas)) == 1) != want {
			t.Errorf("%s: got %v, known: %t, of %v; want one known value of one entity: %t",
				name, values, known, s.Entities(Quotas), want)
		}
	}
}

func TestUnreadDefaultsAreTakenFromTheBrokersAndTopicsThatInheritThem(t *testing.T) {
	s := &Snapshot{
		Brokers: []Broker{{Config: map[string]ConfigValue{
			MinISRConfig: {Value: "2", Source: SourceCluster}, "num.io.threads": {Value: "8", Source: SourceStatic},
		}}},
		Topics: []Topic{
			{Config: map[string]ConfigValue{MinISRConfig: {Value: "1", Source: SourceCluster}, RetentionMs: {Value: "5", Source: SourceTopic}}},
			{Config: map[string]ConfigValue{RetentionMs: {Value: "1000", Source: SourceCluster}}},
		},
	}
	want := map[string]string{MinISRConfig: "2", "log.retention.ms": "1000"}
	if got, known := s.ValuesOf(Entity{Block: BrokerDefaults.Block}); known || !maps.Equal(got, want) {
		t.Errorf("got %v, known: %t; want %v, not known", got, known, want)
	}
}

func TestTheKeysOfBrokerDefaultsAreSorted(t *testing.T) {
	if !slices.IsSortedFunc(BrokerDefaults.Keys, func(a, b ValueKey) int { return strings.Compare(a.Name, b.Name) }) {
		t.Errorf("got %+v, want keys sorted by name", BrokerDefaults.Keys)
	}
}

func TestABrokerDefaultHasItsTypeAndTheTopicConfigThatInheritsIt(t *testing.T) {
	for _, want := range []ValueKey{
		{Name: "log.retention.ms", Type: TypeLong, Unit: Milliseconds, Topic: "retention.ms"},
		{Name: "num.io.threads", Type: TypeInt},
		{Name: "log.cleaner.io.buffer.load.factor", Type: TypeDouble},
	} {
		if got := *BrokerDefaults.Key(want.Name); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}
