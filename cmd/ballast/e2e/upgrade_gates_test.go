package e2e

import (
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/apply/temporary"
	"ballast/state"
	"ballast/test/wait"
)

// The journal "held" has a plan of revision 1, in which a deletion waits for the drain of broker 5. During the first
// copy, somebody has lowered the rate of broker 5 to 1.5 MB/s. Then broker 6 has failed, and "audit" is offline.
func TestAnUpgradeKeepsAClosedGateAndALoweredRate(t *testing.T) {
	forEachOldJournal(t, "held", func(b *upgraded) {
		b.run(exitDone, "An outage has held back the moves for broker 5", "status")
		b.edit("main.hcl", "reclaim_first        = false", "")                    // The changelog asks for that.
		b.run(exitDone, "An outage has held back this work", "apply", "-changed") // The drain is an earlier merge.
		b.run(exitPartWay, "An outage has held back this work", "apply", "-changed")
		assert.Nil(b, b.box.Snapshot().Topic("search.old"), "the deletion waits no longer")
		assert.Equal(b, 2, b.box.Snapshot().Loads()[5].Replicas)

		require.NoError(b, b.box.RestartBroker(6))
		wait.Until(b, "the outage is over", func() bool { return b.box.Snapshot().Topic("audit").FirstLeaderless() < 0 })
		for partition := range int32(3) {
			b.box.StallMove("orders.events", partition)
		}
		moves := func(s *state.Snapshot) bool { return s.Topic("orders.events").InFlight() }
		out := b.applyUntil(moves, append(b.flags, "-changed")...)(os.Interrupt)
		assert.Equal(b, "1500000", b.box.Snapshot().Broker(5).Config[state.LeaderRate].Value, out)

		for partition := range int32(3) {
			b.box.ResumeMove("orders.events", partition)
		}
		b.run(exitDone, "Broker 5 is empty", "apply", "-changed")
		setByHand := []temporary.Key{temporary.BrokerKey(5, state.LeaderRate)}
		assert.Equal(b, setByHand, temporary.Throttles(b.box.Snapshot()))
	})
}
