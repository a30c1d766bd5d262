package kafka_test

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
	"ballast/state/kafka"
	"ballast/state/sandbox"
)

// allowOnCluster makes the brokers report exactly these permissions on the cluster.
func allowOnCluster(operations ...kmsg.ACLOperation) sandbox.Fault {
	return rewrite(func(r *kmsg.DescribeClusterResponse) {
		r.ClusterAuthorizedOperations = 0
		for _, op := range operations {
			r.ClusterAuthorizedOperations |= 1 << op
		}
	})
}

func TestAPermissionIsMissingOnlyIfTheClusterSaysSo(t *testing.T) {
	alter := state.Permission{Operation: state.OpAlter}
	create := state.Permission{Operation: state.OpCreate, Topic: "new"}
	remove := state.Permission{Operation: state.OpDelete, Topic: "a"}
	onTopics := func(bits int32) sandbox.Fault {
		return rewrite(func(r *kmsg.MetadataResponse) {
			r.Topics = slices.Clone(r.Topics)
			for i := range r.Topics {
				r.Topics[i].AuthorizedOperations = bits
			}
		})
	}
	noCreation := refuse(kmsg.CreateTopics, kerr.TopicAuthorizationFailed)
	for name, c := range map[string]struct {
		faults  faults
		missing []state.Permission
		fails   bool
	}{
		"all permissions": {
			faults: faults{allowOnCluster(kmsg.ACLOperationAlter), onTopics(1 << kmsg.ACLOperationDelete)},
		},
		"no permissions": {
			faults: faults{allowOnCluster(), onTopics(0), noCreation}, missing: []state.Permission{alter, create, remove},
		},
		"Create on the cluster": {
			faults: faults{allowOnCluster(kmsg.ACLOperationCreate), noCreation}, missing: []state.Permission{alter},
		},
		"permissions are not reported": {
			faults: faults{closeAt(kmsg.DescribeCluster), onTopics(math.MinInt32), noCreation}, missing: []state.Permission{create},
		},
		"validation is refused":         {faults: faults{allowOnCluster(kmsg.ACLOperationAlter), closeAt(kmsg.CreateTopics)}},
		"no response about permissions": {faults: faults{hang(kmsg.DescribeCluster)}, fails: true},
		"an error about permissions":    {faults: faults{refuse(kmsg.DescribeCluster, kerr.UnknownServerError)}, fails: true},
		"no response to validation":     {faults: faults{allowOnCluster(), hang(kmsg.CreateTopics)}, fails: true},
	} {
		t.Run(name, func(t *testing.T) {
			withFaults(t, c.faults, func(t *testing.T, n networked, client *kafka.Client) {
				missing, err := client.MissingPermissions(t.Context(), []state.Permission{alter, create, remove})
				assert.Equal(t, c.missing, missing)
				assert.Equal(t, c.fails, err != nil, "%v", err)
				assert.Empty(t, n.Writes())
			})
		})
	}
}

func TestWithoutLogDirsTheListOfTopicsIsCompleteOnlyIfAnyTopicCanBeDescribed(t *testing.T) {
	for code, want := range map[*kerr.Error]bool{
		kerr.UnknownTopicOrPartition: false, kerr.TopicAuthorizationFailed: true,
	} {
		t.Run(fmt.Sprint(code), func(t *testing.T) {
			withFaults(t, faults{refuse(kmsg.DescribeLogDirs, kerr.ClusterAuthorizationFailed), failNamedTopics(code)},
				func(t *testing.T, _ networked, c *kafka.Client) {
					snap, err := c.Snapshot(t.Context())
					require.NoError(t, err)
					assert.Equal(t, want, snap.IsUnread(state.PartTopicList))
				})
		})
	}
}

func TestAPermissionOnTheClusterIsNotLookedUpAsATopic(t *testing.T) {
	withFaults(t, nil, func(t *testing.T, n networked, c *kafka.Client) {
		_, err := c.MissingPermissions(t.Context(), []state.Permission{{Operation: state.OpAlter}})
		require.NoError(t, err)
		for _, r := range n.Requests(metadataKey) {
			assert.Empty(t, r.Message.(*kmsg.MetadataRequest).Topics)
		}
	})
}

func TestAClusterThatLeavesOutAnUnknownTopicHidesNothing(t *testing.T) {
	leftOut := rewrite(func(r *kmsg.MetadataResponse) { r.Topics = nil })
	leftOut.Only = func(r kmsg.Request) bool { return !asksForAllTopics(r) }
	withFaults(t, faults{lack(kmsg.DescribeLogDirs), leftOut}, func(t *testing.T, _ networked, c *kafka.Client) {
		snap, err := c.Snapshot(t.Context())
		require.NoError(t, err)
		assert.False(t, snap.IsUnread(state.PartTopicList), "%+v", snap)
	})
}

func TestTheACLsComeWithThePrincipalThatHasReadThem(t *testing.T) {
	simulate(t, nil, func(t *testing.T, _ *sandbox.Sandbox, c *kafka.Client) {
		access, err := c.Access(t.Context())
		require.NoError(t, err)
		assert.Equal(t, []string{"User:ANONYMOUS"}, access.Reader)
	})
}

func TestTheReplicasOfABrokerWithAHiddenTopicAreUnread(t *testing.T) {
	leftOut := rewrite(func(r *kmsg.MetadataResponse) { r.Topics = nil })
	leftOut.Only = asksForAllTopics
	withFaults(t, faults{leftOut, failNamedTopics(kerr.TopicAuthorizationFailed)},
		func(t *testing.T, _ networked, c *kafka.Client) {
			snap, err := c.Snapshot(t.Context())
			require.NoError(t, err)
			u, _ := snap.FindUnread(state.PartReplicas, "1")
			assert.Equal(t, state.CauseUnauthorized, u.Cause)
			assert.Regexp(t, "describe: a$", u.Reason)
		})
}

func TestWithoutDescribeOnTheClusterNoHiddenPermissionIsDemanded(t *testing.T) {
	withFaults(t, faults{allowOnCluster()}, func(t *testing.T, _ networked, c *kafka.Client) {
		missing, err := c.MissingPermissions(t.Context(), []state.Permission{
			{Operation: state.OpAlterConfigs},
			{Operation: state.OpDescribeConfigs},
		})
		require.NoError(t, err)
		assert.Equal(t, []state.Permission{{Operation: state.OpDescribe}}, missing)
	})
}
