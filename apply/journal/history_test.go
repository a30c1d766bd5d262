package journal

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestHistoryKeepsTheLastHundredApplies(t *testing.T) {
	log := &memoryLog{}
	j := Open(log, "c1")
	for i := range 250 {
		for _, plan := range []*Outline{{Digest: fmt.Sprint(i)}, nil} { // an apply and an election
			require.NoError(t, j.Append(t.Context(), Record{Kind: KindBegin, Begin: &Begin{Outline: plan}}))
			require.NoError(t, j.Append(t.Context(), Record{Kind: KindEnd}))
		}
	}
	runs, err := Open(log, "c1").History(t.Context())
	require.NoError(t, err)
	require.Len(t, runs, 100)
	assert.Equal(t, "150", runs[99].Plan.Digest)
	assert.Equal(t, "249", runs[0].Plan.Digest)
	assert.Equal(t, Done, runs[0].Result)
}
