package kafka_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
)

func TestOnlyEvidenceShowsThatNodesNeedACLs(t *testing.T) {
	type entry = kmsg.DescribeConfigsResponseResourceConfig
	standard := entry{Name: "authorizer.class.name", Value: new("org.apache.kafka.metadata.authorizer.StandardAuthorizer")}
	supers := entry{Name: "super.users", IsSensitive: true}
	open := entry{Name: "allow.everyone.if.no.acl.found", IsSensitive: true}
	for name, test := range map[string]struct {
		ofBroker2            []entry
		voter                state.BrokerID
		brokers, controllers bool
	}{
		"unset everywhere":      {[]entry{standard, supers}, 1, true, true},
		"a separate controller": {[]entry{standard, supers}, 100, true, false},
		"set on one broker":     {[]entry{standard, supers, open}, 1, false, false},
		"set, with its value":   {[]entry{standard, supers, {Name: open.Name, Value: new("true")}}, 1, false, false},
		"a filtered answer":     {[]entry{standard}, 1, false, false},
		"another authorizer":    {[]entry{{Name: standard.Name, Value: new("Custom")}, supers}, 1, false, false},
	} {
		box := start(t, func(s *state.Snapshot) {
			s.Access = &state.Access{Authorizer: true}
			s.Voters = []state.Voter{{ID: test.voter, CaughtUp: true}}
		})
		box.InjectFault(rewrite(func(r *kmsg.DescribeConfigsResponse) {
			r.Resources[0].Configs = []entry{standard, supers}
			if r.Resources[0].ResourceName == "2" {
				r.Resources[0].Configs = test.ofBroker2
			}
		}))
		got, err := connect(t, box).Access(t.Context())
		must(t, err)
		if got.BrokersNeedACLs != test.brokers || got.ControllersNeedACLs != test.controllers {
			t.Errorf("%s: got %+v, want brokers %t and controllers %t", name, got, test.brokers, test.controllers)
		}
	}
}
