package clustertest_test

import (
	"fmt"
	"maps"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
	"ballast/state/kafka"
)

// scramUser has characters that ZooKeeper stores encoded.
const scramUser = "ct user+1@example.com"

// credentials checks the facts about SCRAM that make a login a plain value.
func credentials(s *suite) {
	withPasswords, err := kafka.Dial(s.ctx, kafka.Options{
		Bootstrap: s.Bootstrap, Password: func(key string) (string, error) { return "of " + key, nil },
	})
	require.NoError(s, err)
	defer withPasswords.Close()
	write := func(sha256, sha512 *string) {
		s.Helper()
		changes := []state.ConfigChange{{Name: state.ScramSHA256, Value: sha256}, {Name: state.ScramSHA512, Value: sha512}}
		s.expectAccepted(withPasswords.AlterValues(s.ctx,
			[]state.AlterValues{{Entity: state.LoginOf("User:" + scramUser), Changes: changes}}))
	}
	write(new("1"), new("999"))
	s.awaitLogin(map[string]string{state.ScramSHA256: "1", state.ScramSHA512: "999"})

	if !s.ZooKeeper { // With ZooKeeper, one request can change both mechanisms.
		require.ErrorIs(s, s.alterCredentials(nil, upsertion(1, 4096), upsertion(2, 4096)), kerr.DuplicateResource)
		require.ErrorIs(s, s.alterCredentials([]int8{1}, upsertion(2, 4096)), kerr.DuplicateResource)
	}
	require.ErrorIs(s, s.alterCredentials(nil, upsertion(2, 4095)), kerr.UnacceptableCredential)
	require.ErrorIs(s, s.alterCredentials(nil, upsertion(2, 16385)), kerr.UnacceptableCredential)
	require.NoError(s, s.alterCredentials(nil, upsertion(2, 4096)))
	s.awaitLogin(map[string]string{state.ScramSHA256: "1", state.ScramSHA512: state.ForeignPassword})

	write(nil, nil)
	s.awaitLogin(nil)
	require.ErrorIs(s, s.alterCredentials([]int8{2}), kerr.ResourceNotFound)
	write(nil, nil) // For ballast, that error means done.
}

func upsertion(mechanism int8, iterations int32) kmsg.AlterUserSCRAMCredentialsRequestUpsertion {
	return kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
		Name: scramUser, Mechanism: mechanism, Iterations: iterations, Salt: []byte("salt"), SaltedPassword: []byte("hash"),
	}
}

// alterCredentials sends one request as another tool would, and returns the user's error.
func (s *suite) alterCredentials(deleted []int8, set ...kmsg.AlterUserSCRAMCredentialsRequestUpsertion) error {
	s.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(s.Bootstrap...))
	require.NoError(s, err)
	defer client.Close()
	req := kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: set}
	for _, mechanism := range deleted {
		deletion := kmsg.AlterUserSCRAMCredentialsRequestDeletion{Name: scramUser, Mechanism: mechanism}
		req.Deletions = append(req.Deletions, deletion)
	}
	resp, err := req.RequestWith(s.ctx, client)
	require.NoError(s, err)
	require.NotEmpty(s, resp.Results)
	return kerr.ErrorForCode(resp.Results[0].ErrorCode)
}

// awaitLogin waits until the user has exactly these versions, by mechanism.
func (s *suite) awaitLogin(want map[string]string) {
	s.Helper()
	s.await(fmt.Sprint("the login becomes ", want), func() error {
		var snap state.Snapshot
		require.NoError(s, s.Cluster.AddValues(s.ctx, &snap, []*state.ValueKind{state.ScramCredentials}))
		if got, isKnown := snap.ValuesOf(state.LoginOf("User:" + scramUser)); !isKnown || !maps.Equal(got, want) {
			return fmt.Errorf("it is %+v", snap.Values[state.ScramCredentials.Block])
		}
		return nil
	})
}
