package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
)

// An empty plan for 500 topics needs as many requests as one for 50, give or take one request per broker.
func TestManyTopicsNeedNoMoreRequestsThanFew(t *testing.T) {
	t.Parallel()
	few, many := requestsOfEmptyPlan(t, 50), requestsOfEmptyPlan(t, 500)
	assert.InDelta(t, few, many, brokersOfMany, "requests for 50 and for 500 topics")
}

const (
	brokersOfMany  = 6
	apiVersionsKey = 18
)

// requestsOfEmptyPlan plans n topics that match their declarations. It counts all requests except
// ApiVersions, which every new connection sends.
func requestsOfEmptyPlan(t *testing.T, n int) int {
	t.Helper()
	box := startChecked(t, sandbox.Options{Snapshot: manyTopics(n), Speed: 1000})
	dir := t.TempDir()
	hcl := fmt.Sprintf(`
cluster "many" {
  bootstrap = [%q]
}
ignore_warning "few_replicas" {}
topic "all" {
  for_each           = toset([for i in range(%d) : format("t%%03d", i)])
  name               = each.value
  partitions         = 3
  replication_factor = 3
}
`, box.Bootstrap()[0], n)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "main.hcl"), []byte(hcl), 0o644))
	code, out, errOut := ballast("plan", "-detailed-exitcode", dir)
	require.Equal(t, exitDone, code, "%s\n%s", out, errOut)
	assert.Contains(t, out, fmt.Sprintf("%d topics match their declarations", n))
	asked := 0
	for _, r := range box.Requests() {
		assert.False(t, r.Writes, "plan sent a request that writes, with the key %d", r.Key)
		if r.Key != apiVersionsKey {
			asked++
		}
	}
	return asked
}

// manyTopics returns a cluster of six brokers in three racks. It has n topics of three partitions, with one
// replica per rack.
func manyTopics(n int) *state.Snapshot {
	s := sandbox.Empty(brokersOfMany, 3)
	id := func(i int) state.BrokerID { return s.Brokers[i%len(s.Brokers)].ID }
	for i := range n {
		name := fmt.Sprintf("t%03d", i)
		s.Topics = append(s.Topics, given.SizedTopic(name, 1000, byRack(s, i, id), byRack(s, i+1, id), byRack(s, i+2, id)))
	}
	return s
}

// byRack returns one broker of each rack, searching from the i-th broker.
func byRack(s *state.Snapshot, i int, id func(int) state.BrokerID) []state.BrokerID {
	var out []state.BrokerID
	seen := map[string]bool{}
	for ; len(out) < 3; i++ {
		b := s.Broker(id(i))
		if !seen[b.Rack] {
			seen[b.Rack] = true
			out = append(out, b.ID)
		}
	}
	return out
}
