package kafka_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
	"ballast/state/sandbox"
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
		openness             state.Openness
	}{
		"unset everywhere":      {ofBroker2: []entry{standard, supers}, voter: 1, brokers: true, controllers: true},
		"a separate controller": {ofBroker2: []entry{standard, supers}, voter: 100, brokers: true, controllers: false},
		"set on one broker":     {ofBroker2: []entry{standard, supers, open}, voter: 1, openness: state.OpennessSet},
		"set, with its value": {
			ofBroker2: []entry{standard, supers, {Name: open.Name, Value: new("true")}}, voter: 1, openness: state.OpennessSet,
		},
		"a filtered response": {ofBroker2: []entry{standard}, voter: 1, controllers: false},
		"another authorizer": {
			ofBroker2: []entry{{Name: standard.Name, Value: new("Custom")}, supers}, voter: 1, controllers: false,
		},
	} {
		t.Run(name, func(t *testing.T) {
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
			require.NoError(t, err)
			assert.Equal(t, test.openness, got.Openness)
			assert.Equal(t, test.brokers, got.BrokersNeedACLs)
			assert.Equal(t, test.controllers, got.ControllersNeedACLs)
		})
	}
}

func TestUnreadConfigsDoNotPassForAClosedCluster(t *testing.T) {
	box := start(t, func(s *state.Snapshot) { s.Access = &state.Access{Authorizer: true} })
	box.InjectFault(sandbox.Fault{Key: kmsg.DescribeConfigs.Int16(), Code: kerr.ClusterAuthorizationFailed.Code})
	got, err := connect(t, box).Access(t.Context())
	require.NoError(t, err)
	assert.True(t, got.MayBeOpen(false))
	assert.False(t, got.MayBeOpen(true), "a hosted cluster can deny that to everybody")
}
