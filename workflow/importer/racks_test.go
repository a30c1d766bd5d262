package importer

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/state"
	"ballast/test/given"
)

// warningsOf returns all warnings of an import as one text.
func warningsOf(r Result) string {
	texts := lists.Map(r.Diagnostics, func(d diag.Diagnostic) string { return d.Summary + ": " + d.Detail })
	return strings.Join(texts, "\n")
}

func TestOnlyAKnownUnevenSpreadIsKept(t *testing.T) {
	stopped := func(s *state.Snapshot) { given.Down(s, 4) }
	stoppedWithoutRack := func(s *state.Snapshot) { given.Down(s, 4).Broker(4).Rack = "" }
	for name, c := range map[string]struct {
		replicas []state.BrokerID
		change   func(*state.Snapshot)
		blocks   string
		isKept   bool
		warning  string
	}{
		"an unknown rack": {
			replicas: given.On(1, 3, 4), change: stoppedWithoutRack,
			warning: `Broker 4 is down: Its rack is unknown, so the import could not evaluate the rack spread of topic "a"`,
		},
		"a known rack": {replicas: given.On(1, 3, 4), change: stopped, warning: "Broker 4 is down: It has replicas"},
		"a declared rack": {
			replicas: given.On(1, 2, 4), change: stoppedWithoutRack, blocks: `broker "4" { rack = "c" }`, isKept: true,
		},
		"a stopped rack": {replicas: given.On(1, 2, 3), change: stopped, isKept: true, warning: `has counted its rack "c"`},
		"a drained rack": {replicas: given.On(1, 2, 3), change: stopped, blocks: `broker "4" { drain = true }`},
		"a dead rack":    {replicas: given.On(1, 2, 3), change: stopped, blocks: `broker "4" { dead = true }`},
	} {
		t.Run(name, func(t *testing.T) {
			s := given.ClusterInRacks("a a b c", liveTopic("a", nil, c.replicas))
			c.change(s)
			d := directory{t: t, path: t.TempDir()}
			d.write("main.hcl", "cluster \"prod\" {}\n"+c.blocks+"\n")
			r := d.importAs("prod", s, Options{})
			assert.Equal(t, c.isKept, strings.Contains(d.text(), `rack_spread = "keep"`), d.text())
			assert.Contains(t, warningsOf(r), c.warning)
		})
	}
}
