package drift

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/state"
	"ballast/test/given"
)

func TestTheLogDirsOfABrokerThatShutsDownHideNoDrift(t *testing.T) {
	s := given.Down(given.Cluster(2, 1, given.Topic("t", given.On(1, 2))), 1)
	s.Brokers[0].Alive, s.Topics[0].Partitions[0].Offline = true, given.On(1)
	closed := state.Unread{What: state.PartLogDirs, Name: "1", Cause: state.CauseUnreachable, Address: "a:1"}
	assert.False(t, mayHideDrift(s, closed))
	assert.True(t, mayHideDrift(s, state.Unread{What: state.PartLogDirs, Name: "1", Cause: state.CauseUnauthorized}))
	s.Topics = append(s.Topics, given.Topic("u", given.On(1, 2)))
	assert.True(t, mayHideDrift(s, closed), "the broker still replicates")
}
