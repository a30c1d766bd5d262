package kafka_test

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
	"ballast/state/kafka"
	"ballast/state/sandbox"
)

// simulate runs a test in simulated time, with a client of a sandbox that has three brokers and the
// given behaviors.
func simulate(t *testing.T, behaviors []sandbox.Behavior, test func(*testing.T, *sandbox.Sandbox, *kafka.Client)) {
	synctest.Test(t, func(t *testing.T) {
		o := sandbox.Options{Snapshot: sandbox.Empty(3, 0), Network: &sandbox.Network{}, Behaviors: behaviors}
		o.Snapshot.Access = &state.Access{Authorizer: true}
		box, err := sandbox.Start(o)
		require.NoError(t, err)
		defer box.Close()
		client, err := kafka.Dial(t.Context(), kafka.Options{Bootstrap: box.Bootstrap(), Proxy: o.Network.Dial})
		require.NoError(t, err)
		defer client.Close()
		test(t, box, client)
	})
}

func TestEachKindOfDenialIsUnknownUnlessTheClusterIsHosted(t *testing.T) {
	for name, denial := range map[string]sandbox.Fault{
		"authorization": {Code: kerr.ClusterAuthorizationFailed.Code},
		"version":       {Code: kerr.UnsupportedVersion.Code},
		"policy":        {Code: kerr.PolicyViolation.Code},
		"request":       {Code: kerr.InvalidRequest.Code},
		"connection":    {NoRequest: true},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, nil, func(t *testing.T, box *sandbox.Sandbox, client *kafka.Client) {
				refusal, err := client.ReassignmentDenial(t.Context())
				require.NoError(t, refusal)
				require.NoError(t, err, "Kafka denies no reassignments")
				for _, api := range state.OptionalAPIs {
					denial.Key = api.Key
					box.InjectFault(denial)
				}
				began := time.Now()
				snap, err := client.Snapshot(t.Context())
				require.NoError(t, err)
				require.Empty(t, snap.NotOffered.Requests)
				require.Len(t, snap.Unread, 4)
				view := snap.Hosted()
				assert.Empty(t, view.Unread)
				assert.True(t, view.Lacks(state.DescribeLogDirsAPI))
				assert.True(t, view.Lacks(state.ListReassignmentsAPI))
				_, err = client.Voters(t.Context())
				assert.True(t, state.CauseOf(err).IsDenial(), "%v", err)
				refusal, err = client.ReassignmentDenial(t.Context())
				assert.Equal(t, name == "authorization", refusal == nil, "%v", refusal)
				require.NoError(t, err)
				assert.LessOrEqual(t, time.Since(began), time.Second)
			})
		})
	}
}

func TestWithoutLogDirsASilentBrokerIsStillNoticed(t *testing.T) {
	for _, behavior := range []sandbox.Behavior{sandbox.LackLogDirs, sandbox.DenyLogDirs} {
		simulate(t, []sandbox.Behavior{behavior}, func(t *testing.T, box *sandbox.Sandbox, client *kafka.Client) {
			box.InjectFault(sandbox.Fault{Key: sandbox.AnyKey, Brokers: []state.BrokerID{3}, NoRequest: true})
			snap, err := client.Snapshot(t.Context())
			require.NoError(t, err)
			silent := slices.DeleteFunc(snap.Hosted().Unread, func(u state.Unread) bool { return u.What != "log_dirs" })
			require.Len(t, silent, 1, "%s", behavior)
			assert.Equal(t, "3", silent[0].Name, "%s", behavior)
		})
	}
}

func TestPrincipalsAreReadAsTheyWereGranted(t *testing.T) {
	for _, behaviors := range [][]sandbox.Behavior{nil, {sandbox.NumberPrincipals}} {
		simulate(t, behaviors, func(t *testing.T, _ *sandbox.Sandbox, client *kafka.Client) {
			var acls []state.ACL
			for _, principal := range []string{"User:*", "User:42", "User:app", "User:sa-1", "User:sa-2"} {
				acls = append(acls, state.ACL{
					Principal: principal, Resource: state.WholeCluster, Operation: state.OpDescribe, Host: "*",
				})
			}
			_, err := client.CreateACLs(t.Context(), acls)
			require.NoError(t, err)
			shown, err := client.ACLsFrom(t.Context(), 1)
			require.NoError(t, err, "%v", behaviors)
			assert.Equal(t, acls, shown, "%v", behaviors)
		})
	}
}

func TestReassignmentsAreDeniedToEverybodyOnlyIfThePermissionDoesNotHelp(t *testing.T) {
	unauthorized := refuse(kmsg.AlterPartitionAssignments, kerr.ClusterAuthorizationFailed)
	for name, c := range map[string]struct {
		faults          faults
		denied, unknown bool
	}{
		"with the permission":           {faults: faults{unauthorized, allowOnCluster(kmsg.ACLOperationAlter)}, denied: true},
		"without the permission":        {faults: faults{unauthorized, allowOnCluster(kmsg.ACLOperationDescribe)}},
		"permissions are not reported":  {faults: faults{unauthorized, closeAt(kmsg.DescribeCluster)}},
		"no response about permissions": {faults: faults{unauthorized, hang(kmsg.DescribeCluster)}, unknown: true},
		"no response at all":            {faults: faults{hang(kmsg.AlterPartitionAssignments)}, unknown: true},
	} {
		t.Run(name, func(t *testing.T) {
			withFaults(t, c.faults, func(t *testing.T, _ networked, client *kafka.Client) {
				denial, err := client.ReassignmentDenial(t.Context())
				assert.Equal(t, c.denied, denial != nil, "%v", denial)
				assert.Equal(t, c.unknown, err != nil, "%v", err)
			})
		})
	}
}

func TestAnOverrideIsFixedIfItsRemovalIsRefusedUnlessKafkaMayRefuseItToo(t *testing.T) {
	for name, c := range map[string]struct {
		faults faults
		want   []string
		unread bool
	}{
		"accepted":    {nil, nil, false},
		"no response": {faults{hang(kmsg.IncrementalAlterConfigs)}, nil, true},
		"exception":   {faults{refuse(kmsg.IncrementalAlterConfigs, kerr.UnknownServerError)}, nil, true},
		"refused": {
			faults{refuse(kmsg.IncrementalAlterConfigs, kerr.PolicyViolation)},
			[]string{"segment.bytes", "vendor.retention.ms"},
			false,
		},
	} {
		t.Run(name, func(t *testing.T) {
			withFaults(t, c.faults, func(t *testing.T, n networked, client *kafka.Client) {
				snap := n.Snapshot()
				for _, key := range append([]string{"retention.ms", "segment.bytes"}, c.want...) {
					snap.Topics[0].Config[key] = state.ConfigValue{Value: "2000000", Source: state.SourceTopic}
				}
				assert.Equal(t, c.want != nil, client.AddFixedOverrides(t.Context(), snap))
				assert.Equal(t, c.want, snap.NotOffered.ConfigResets)
				assert.Equal(t, c.unread, snap.IsUnread(state.PartValidation))
			})
		})
	}
}

func TestACLsThatCannotBeReadAreNotAMissingAuthorizer(t *testing.T) {
	byName := func(f sandbox.Fault) sandbox.Fault {
		f.Only = func(r kmsg.Request) bool { return r.(*kmsg.DescribeACLsRequest).Principal != nil }
		return f
	}
	for name, c := range map[string]struct {
		fault              sandbox.Fault
		authorizer, unread bool
		acls               int
	}{
		"no authorizer":   {fault: refuse(kmsg.DescribeACLs, kerr.SecurityDisabled)},
		"no such request": {fault: refuse(kmsg.DescribeACLs, kerr.UnsupportedVersion)},
		"no permission": {
			fault: refuse(kmsg.DescribeACLs, kerr.ClusterAuthorizationFailed), authorizer: true, unread: true,
		},
		"names are not offered": {fault: byName(refuse(kmsg.DescribeACLs, kerr.InvalidRequest)), authorizer: true, acls: 1},
		"names are not read":    {fault: byName(hang(kmsg.DescribeACLs)), authorizer: true, unread: true},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, nil, func(t *testing.T, box *sandbox.Sandbox, client *kafka.Client) {
				_, err := client.CreateACLs(t.Context(), []state.ACL{
					{Principal: "User:42", Resource: state.WholeCluster, Operation: state.OpDescribe, Host: "*"},
				})
				require.NoError(t, err)
				box.InjectFault(c.fault)
				var snap state.Snapshot
				require.NoError(t, client.AddAccess(t.Context(), &snap))
				assert.Equal(t, c.authorizer, snap.Access.Authorizer)
				assert.Equal(t, c.unread, snap.IsUnread(state.PartACLs))
				assert.Len(t, snap.Access.ACLs, c.acls)
			})
		})
	}
}

func TestRequestsThatOlderBrokersLackLeaveNothingUnread(t *testing.T) {
	withFaults(t, faults{lack(kmsg.DescribeCluster), lack(kmsg.DescribeTopicPartitions), lack(kmsg.DescribeQuorum)},
		func(t *testing.T, n networked, c *kafka.Client) {
			require.NoError(t, n.StopBroker(6))
			snap, err := c.Snapshot(t.Context())
			require.NoError(t, err)
			voters, err := c.Voters(t.Context())
			assert.Nil(t, voters)
			require.NoError(t, err)
			assert.Empty(t, snap.UnexpectedUnread())
			assert.False(t, snap.Broker(6).Alive)
		})
}

func TestAMoveIsInferredIfTheClusterDoesNotListIt(t *testing.T) {
	simulate(t, []sandbox.Behavior{sandbox.DenyReassignments, sandbox.ListTargets},
		func(t *testing.T, box *sandbox.Sandbox, client *kafka.Client) {
			errs, err := client.CreateTopics(t.Context(), []state.NewTopic{newTopic("a")})
			box.StallMove("a", 0)
			require.NoError(t, errors.Join(err, errs[0], box.Fill("a", 0, 1000), box.ForeignReassignment("a", 0, 1, 2)))
			snap, err := client.Metadata(t.Context(), nil)
			require.NoError(t, err)
			p := snap.Topics[0].Partitions[0]
			assert.Equal(t, []state.BrokerID{2}, p.Adding)
			assert.Equal(t, []state.BrokerID{3}, p.Removing)
		})
}

func TestTheLeaderStandsInForReplicasThatAreHidden(t *testing.T) {
	simulate(t, []sandbox.Behavior{sandbox.HideReplicas}, func(t *testing.T, _ *sandbox.Sandbox, client *kafka.Client) {
		errs, err := client.CreateTopics(t.Context(), []state.NewTopic{{Name: "a", Assignments: [][]state.BrokerID{{3, 1}}}})
		require.NoError(t, errors.Join(err, errs[0]))
		snap, err := client.Metadata(t.Context(), nil)
		require.NoError(t, err)
		leader := []state.BrokerID{3}
		p := snap.Topics[0].Partitions[0]
		assert.True(t, snap.NotOffered.Replicas)
		assert.Equal(t, leader, p.Replicas)
		assert.Equal(t, leader, p.ISR)
	})
}
