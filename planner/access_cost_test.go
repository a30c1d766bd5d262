package planner_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/test/given"
)

// The allocated bytes stand for the cost, because they do not depend on the machine's speed.
func TestTheCostOfGrantsOnOneTopicGrowsWithTheirNumber(t *testing.T) {
	cost := func(principals int) uint64 {
		var hcl strings.Builder
		for i := range principals {
			fmt.Fprintf(&hcl, "principal \"User:%d\" { reads = [\"t\"] }\n", i)
		}
		d, s := loadHCL(t, hcl.String()), given.WithACLs(given.Cluster(1, 0, given.SizedTopic("t", 1000, given.On(1))))
		s.Access.Reader = []string{"User:ci"}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		require.Len(t, planOf(d, s).Access, principals)
		runtime.ReadMemStats(&after)
		return after.TotalAlloc - before.TotalAlloc
	}
	assert.Less(t, cost(400), 8*cost(100))
}
