package kafka_test

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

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
		if err != nil {
			t.Fatal(err)
		}
		defer box.Close()
		client, err := kafka.Dial(t.Context(), kafka.Options{Bootstrap: box.Bootstrap(), Proxy: o.Network.Dial})
		if err != nil {
			t.Fatal(err)
		}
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
				if refusal, err := client.ReassignmentDenial(t.Context()); refusal != nil || err != nil {
					t.Error("Kafka denies no reassignments:", err)
				}
				for _, api := range state.OptionalAPIs {
					denial.Key = api.Key
					box.InjectFault(denial)
				}
				began := time.Now()
				snap, err := client.Snapshot(t.Context())
				if err != nil || len(snap.NotOffered.Requests) > 0 || len(snap.Unread) != 4 {
					t.Fatalf("got %+v, %v, want no error, snap.NotOffered.Requests empty and len(snap.Unread) = 4", snap, err)
				}
				if view := snap.Hosted(); len(view.Unread) > 0 || !view.Lacks(state.DescribeLogDirsAPI) || !view.Lacks(state.ListReassignmentsAPI) {
					t.Errorf("unread: %v; not offered: %v", view.Unread, view.NotOffered)
				}
				if _, err := client.Voters(t.Context()); !state.CauseOf(err).IsDenial() {
					t.Errorf("got %v, want state.CauseOf(err).IsDenial() = true", err)
				}
				refusal, err := client.ReassignmentDenial(t.Context())
				if lacksOnlyTheRight := name == "authorization"; (refusal == nil) != lacksOnlyTheRight || err != nil {
					t.Errorf("the denial of reassignments: %v, %v", refusal, err)
				}
				if took := time.Since(began); took > time.Second {
					t.Errorf("the denials took %s", took)
				}
			})
		})
	}
}

func TestWithoutLogDirsASilentBrokerIsStillNoticed(t *testing.T) {
	for _, behavior := range []sandbox.Behavior{sandbox.LackLogDirs, sandbox.DenyLogDirs} {
		simulate(t, []sandbox.Behavior{behavior}, func(t *testing.T, box *sandbox.Sandbox, client *kafka.Client) {
			box.InjectFault(sandbox.Fault{Key: sandbox.AnyKey, Brokers: []state.BrokerID{3}, NoRequest: true})
			snap, err := client.Snapshot(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			silent := slices.DeleteFunc(snap.Hosted().Unread, func(u state.Unread) bool { return u.What != "log_dirs" })
			if len(silent) != 1 || silent[0].Name != "3" {
				t.Errorf("%s: got %v, want length = 1 and silent[0].Name = %q", behavior, silent, "3")
			}
		})
	}
}

func TestPrincipalsAreReadAsTheyWereGranted(t *testing.T) {
	for _, behaviors := range [][]sandbox.Behavior{nil, {sandbox.NumberPrincipals}} {
		simulate(t, behaviors, func(t *testing.T, _ *sandbox.Sandbox, client *kafka.Client) {
			var acls []state.ACL
			for _, principal := range []string{"User:*", "User:42", "User:app", "User:sa-1", "User:sa-2"} {
				acls = append(acls, state.ACL{Principal: principal, Resource: state.WholeCluster, Operation: state.OpDescribe, Host: "*"})
			}
			if _, err := client.CreateACLs(t.Context(), acls); err != nil {
				t.Fatal(err)
			}
			if shown, err := client.ACLsFrom(t.Context(), 1); err != nil || !slices.Equal(shown, acls) {
				t.Errorf("%v: got %#v, %v, want no error and shown = %v", behaviors, shown, err, acls)
			}
		})
	}
}

func TestReassignmentsAreDeniedToEverybodyOnlyIfTheRightDoesNotHelp(t *testing.T) {
	unauthorized := refuse(kmsg.AlterPartitionAssignments, kerr.ClusterAuthorizationFailed)
	for name, c := range map[string]struct {
		faults          faults
		denied, unknown bool
	}{
		"with the right":          {faults: faults{unauthorized, allowOnCluster(kmsg.ACLOperationAlter)}, denied: true},
		"without the right":       {faults: faults{unauthorized, allowOnCluster(kmsg.ACLOperationDescribe)}},
		"rights are not reported": {faults: faults{unauthorized, closeAt(kmsg.DescribeCluster)}},
		"no answer about rights":  {faults: faults{unauthorized, hang(kmsg.DescribeCluster)}, unknown: true},
		"no answer at all":        {faults: faults{hang(kmsg.AlterPartitionAssignments)}, unknown: true},
	} {
		withFaults(t, c.faults, func(t *testing.T, _ networked, client *kafka.Client) {
			if denial, err := client.ReassignmentDenial(t.Context()); (denial != nil) != c.denied || (err != nil) != c.unknown {
				t.Errorf("%s: got %v, %v, want a denial: %t, an error: %t", name, denial, err, c.denied, c.unknown)
			}
		})
	}
}

func TestAnOverrideIsFixedIfItsRemovalIsRefusedUnlessKafkaMayRefuseItToo(t *testing.T) {
	for name, c := range map[string]struct {
		faults faults
		want   []string
		unread bool
	}{
		"accepted":  {nil, nil, false},
		"no answer": {faults{hang(kmsg.IncrementalAlterConfigs)}, nil, true},
		"exception": {faults{refuse(kmsg.IncrementalAlterConfigs, kerr.UnknownServerError)}, nil, true},
		"refused":   {faults{refuse(kmsg.IncrementalAlterConfigs, kerr.PolicyViolation)}, []string{"segment.bytes", "vendor.retention.ms"}, false},
	} {
		withFaults(t, c.faults, func(t *testing.T, n networked, client *kafka.Client) {
			snap := n.Snapshot()
			for _, key := range append([]string{"retention.ms", "segment.bytes"}, c.want...) {
				snap.Topics[0].Config[key] = state.ConfigValue{Value: "2000000", Source: state.SourceTopic}
			}
			if found := client.AddFixedOverrides(t.Context(), snap); found != (c.want != nil) || !slices.Equal(snap.NotOffered.ConfigResets, c.want) {
				t.Errorf("%s: got %t, %v, want found = %v and snap.NotOffered.ConfigResets = %v",
					name, found, snap.NotOffered.ConfigResets, (c.want != nil), c.want)
			}
			if snap.IsUnread(state.PartValidation) != c.unread {
				t.Errorf("%s: unread: %v", name, snap.Unread)
			}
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
		"no authorizer":         {fault: refuse(kmsg.DescribeACLs, kerr.SecurityDisabled)},
		"no such request":       {fault: refuse(kmsg.DescribeACLs, kerr.UnsupportedVersion)},
		"no right":              {fault: refuse(kmsg.DescribeACLs, kerr.ClusterAuthorizationFailed), authorizer: true, unread: true},
		"names are not offered": {fault: byName(refuse(kmsg.DescribeACLs, kerr.InvalidRequest)), authorizer: true, acls: 1},
		"names are not read":    {fault: byName(hang(kmsg.DescribeACLs)), authorizer: true, unread: true},
	} {
		simulate(t, nil, func(t *testing.T, box *sandbox.Sandbox, client *kafka.Client) {
			_, err := client.CreateACLs(t.Context(), []state.ACL{{Principal: "User:42", Resource: state.WholeCluster, Operation: state.OpDescribe, Host: "*"}})
			must(t, err)
			box.InjectFault(c.fault)
			var snap state.Snapshot
			must(t, client.AddAccess(t.Context(), &snap))
			if snap.Access.Authorizer != c.authorizer || snap.IsUnread(state.PartACLs) != c.unread || len(snap.Access.ACLs) != c.acls {
				t.Errorf("%s: %+v, unread: %v", name, snap.Access, snap.Unread)
			}
		})
	}
}

func TestRequestsThatOlderBrokersLackLeaveNothingUnread(t *testing.T) {
	withFaults(t, faults{lack(kmsg.DescribeCluster), lack(kmsg.DescribeTopicPartitions), lack(kmsg.DescribeQuorum)}, func(t *testing.T, n networked, c *kafka.Client) {
		must(t, n.StopBroker(6))
		snap, err := c.Snapshot(t.Context())
		must(t, err)
		if voters, err := c.Voters(t.Context()); voters != nil || err != nil || len(snap.UnexpectedUnread()) > 0 || snap.Broker(6).Alive {
			t.Errorf("voters: %v, %v; unread: %v", voters, err, snap.UnexpectedUnread())
		}
	})
}

func TestAMoveIsInferredIfTheClusterDoesNotListIt(t *testing.T) {
	simulate(t, []sandbox.Behavior{sandbox.DenyReassignments, sandbox.ListTargets}, func(t *testing.T, box *sandbox.Sandbox, client *kafka.Client) {
		errs, err := client.CreateTopics(t.Context(), []state.NewTopic{newTopic("a")})
		box.StallMove("a", 0)
		must(t, errors.Join(err, errs[0], box.Fill("a", 0, 1000), box.ForeignReassignment("a", 0, 1, 2)))
		snap, err := client.Metadata(t.Context(), nil)
		must(t, err)
		if p := snap.Topics[0].Partitions[0]; !slices.Equal(p.Adding, []state.BrokerID{2}) || !slices.Equal(p.Removing, []state.BrokerID{3}) {
			t.Errorf("got %+v, want Adding = [2] and Removing = [3]", p)
		}
	})
}

func TestTheLeaderStandsInForReplicasThatAreHidden(t *testing.T) {
	simulate(t, []sandbox.Behavior{sandbox.HideReplicas}, func(t *testing.T, _ *sandbox.Sandbox, client *kafka.Client) {
		errs, err := client.CreateTopics(t.Context(), []state.NewTopic{{Name: "a", Assignments: [][]state.BrokerID{{3, 1}}}})
		must(t, errors.Join(err, errs[0]))
		snap, err := client.Metadata(t.Context(), nil)
		must(t, err)
		leader := []state.BrokerID{3}
		if p := snap.Topics[0].Partitions[0]; !snap.NotOffered.Replicas || !slices.Equal(p.Replicas, leader) || !slices.Equal(p.ISR, leader) {
			t.Errorf("%+v, not offered: %+v", p, snap.NotOffered)
		}
	})
}
