package kinds

import (
	"context"
	"errors"
	"testing"

	. "ballast/apply/internal/fixture"
	"ballast/apply/internal/session"
	"ballast/state"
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

	f.Must(c.restore(nil))
	ExpectText(t, "still lifted", c.lifted(), "[1]")
	ExpectText(t, "failure", c.failure, "refused")
	Expect(t, "accepted writes", f.Stub.Writes, 1)
	Expect(t, "broker 1 is retried at once", c.canWrite(1), false)
	ExpectText(t, "at the end", c.restoreAll(), "broker 1 stays lifted until the next apply: refused")
}
