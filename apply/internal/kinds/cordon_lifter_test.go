package kinds

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "ballast/apply/internal/fixture"
	"ballast/apply/internal/session"
	"ballast/state"
	"ballast/test/given"
)

// brokerOneRefuses is a cluster in which the configs of broker 1 cannot be changed.
type brokerOneRefuses struct{ session.Cluster }

func (c brokerOneRefuses) AlterConfigs(ctx context.Context, alters []state.AlterConfigs) ([]error, error) {
	if alters[0].Resource.Name == "1" {
		return []error{errors.New("refused")}, nil
	}
	return c.Cluster.AlterConfigs(ctx, alters)
}

func TestOneFailingBrokerDoesNotKeepOtherCordonsLifted(t *testing.T) {
	f := NewFixture(t, "1,2")
	f.Cluster = brokerOneRefuses{f.Stub}
	f.Recorded.Lifted = map[state.BrokerID]string{1: allLogDirs, 2: allLogDirs}
	c := newCordonLifter(f.Session, f.Plan)
	c.declared = ParseBrokers("1,2")

	require.NoError(t, c.restore(nil))
	assert.Equal(t, given.On(1), c.lifted(), "still lifted")
	require.ErrorContains(t, c.failure, "refused")
	assert.Equal(t, 1, f.Stub.Writes, "accepted writes")
	assert.False(t, c.canWrite(1), "broker 1 is retried at once")
	require.ErrorContains(t, c.restoreAll(), "broker 1 stays lifted until the next apply: refused", "at the end")
}
