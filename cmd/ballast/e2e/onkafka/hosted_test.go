package onkafka

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ballast/cmd/ballast/e2e/internal/e2etest"
	"ballast/state"
	"ballast/test/wait"
)

// everydayTasksNeedNoPermissionOnTheCluster gives ballast all permissions on topics and
// groups, and none on the cluster. That is how hosted clusters treat their customers.
func everydayTasksNeedNoPermissionOnTheCluster(t *testing.T, s *story) {
	var acls []state.ACL
	for _, kind := range []state.ResourceKind{state.OnTopic, state.OnGroup} {
		all := state.Resource{Kind: kind, Name: state.Wildcard}
		acls = append(acls, state.ACL{Principal: "User:me", Resource: all, Operation: state.OpAll, Host: state.Wildcard})
	}
	errs, err := s.client.CreateACLs(t.Context(), acls)
	require.NoError(t, err)
	require.NoError(t, errs[0])
	require.NoError(t, errs[1])
	errs, err = s.client.CreateTopics(t.Context(), []state.NewTopic{{Name: "orders", Partitions: 2, ReplicationFactor: 3}})
	require.NoError(t, err)
	require.NoError(t, errs[0])
	s.client.AwaitAgreement(t.Context(), []string{"orders"})
	for id := range state.BrokerID(3) {
		wait.Until(s, "each broker has the ACLs and the topic", func() bool {
			shown, _ := s.client.ACLsFrom(t.Context(), id+1)
			_, errs := s.client.ConfigsFrom(t.Context(), id+1,
				[]state.ConfigResource{{Type: state.TopicResource, Name: "orders"}}, nil)
			return len(shown) == len(acls) && errs[0] == nil
		})
	}

	b := e2etest.NewRepository(t, runner(t))
	b.Ballast(exitDone, "Imported 1 topic", "import", "-bootstrap", s.kafka.SecureBootstrap()[0], "-command-config",
		s.clientProperties())
	require.Contains(t, b.Read("cluster.hcl"), "place_replicas = false")
	b.FollowTheREADME(false)
}
