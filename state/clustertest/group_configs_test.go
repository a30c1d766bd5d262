package clustertest_test

import (
	"fmt"
	"maps"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/state"
)

const (
	// configuredGroup never has a member.
	configuredGroup = "ct a/ü"
	deliveryLimit   = "share.delivery.count.limit"
	copyRecord      = "errors.deadletterqueue.copy.record.enable"
)

// groupConfigs checks the facts that make the configs of a group plain values.
func groupConfigs(s *suite) {
	if s.Before4 {
		snap := &state.Snapshot{}
		require.NoError(s, s.Cluster.AddValues(s.ctx, snap, []*state.ValueKind{state.GroupConfigs}))
		assert.Equal(s, &state.ValueSet{NotOffered: true}, snap.Values[state.GroupConfigs.Block])
	}
	if s.Before44 {
		return
	}
	s.expectAccepted(s.Cluster.AlterValues(s.ctx, groupChange(deliveryLimit, "03", copyRecord, "TRUE")))
	stored := map[string]string{deliveryLimit: "3", copyRecord: "true"}
	s.awaitGroupConfigs(stored)

	for _, invalid := range [][]string{
		{deliveryLimit, "11"}, {deliveryLimit, "many"}, {"share.no.such.key", "1"}, {state.ShareStartConfig, "EARLIEST"},
		{state.DeadLetterConfig, "__dead"}, {"share.record.lock.duration.ms", "60001"},
		{state.ShareStartConfig, "earliest", deliveryLimit, "1"},
	} {
		refusals, err := s.Cluster.ValueRefusals(s.ctx, groupChange(invalid...))
		require.NoError(s, err)
		assert.Len(s, refusals, 1, "validating %v", invalid)
		errs, err := s.Cluster.AlterValues(s.ctx, groupChange(invalid...))
		s.expectErrors(fmt.Sprint(invalid), []error{kerr.InvalidConfig}, errs, err)
	}
	refusals, err := s.Cluster.ValueRefusals(s.ctx, groupChange(state.DeadLetterConfig, "no.such.topic"))
	require.NoError(s, err)
	assert.Empty(s, refusals)

	// Neither the refused changes nor the validated one have stored anything.
	s.expectAccepted(s.Cluster.AlterValues(s.ctx, groupChange(copyRecord, "", "share.no.such.key", "")))
	s.awaitGroupConfigs(map[string]string{deliveryLimit: "3"})
	s.expectAccepted(s.Cluster.AlterValues(s.ctx, groupChange(deliveryLimit, "")))
	s.awaitGroupConfigs(nil)
}

// groupChange returns a change of configuredGroup. The value "" deletes a key.
func groupChange(keysAndValues ...string) []state.AlterValues {
	alter := state.AlterValues{Entity: state.GroupEntity(configuredGroup)}
	for i := 0; i < len(keysAndValues); i += 2 {
		change := state.ConfigChange{Name: keysAndValues[i]}
		if keysAndValues[i+1] != "" {
			change.Value = &keysAndValues[i+1]
		}
		alter.Changes = append(alter.Changes, change)
	}
	return []state.AlterValues{alter}
}

func (s *suite) awaitGroupConfigs(want map[string]string) {
	s.Helper()
	s.await(fmt.Sprint("the group has ", want), func() error {
		groups, err := s.Cluster.ValuesFrom(s.ctx, 2, state.GroupConfigs)
		if got, isListed := groups[configuredGroup]; err == nil && (!maps.Equal(got, want) || isListed != (want != nil)) {
			return fmt.Errorf("it has %v", got)
		}
		return err
	})
}
