package kafka_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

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
					t.Fatalf("%+v, %v", snap, err)
				}
				if view := snap.Hosted(); len(view.Unread) > 0 || !view.Lacks(state.DescribeLogDirsAPI) || !view.Lacks(state.ListReassignmentsAPI) {
					t.Errorf("unread: %v; not offered: %v", view.Unread, view.NotOffered)
				}
				if _, err := client.Voters(t.Context()); !state.CauseOf(err).IsDenial() {
					t.Error(err)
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
				t.Errorf("%s: %v", behavior, silent)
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
				t.Errorf("%v: %#v, %v", behaviors, shown, err)
			}
		})
	}
}
