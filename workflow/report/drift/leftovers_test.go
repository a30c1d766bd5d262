package drift

import (
	"testing"

	"ballast/config"
	"ballast/planner/plans"
	"ballast/state"
)

func TestWhichLeftoversAreDrift(t *testing.T) {
	for name, c := range map[string]struct {
		config, value      string
		expected, applying bool
		drifted            bool
	}{
		"a list of replicas":    {config: state.FollowerList, value: "0:1", drifted: true},
		"of a running apply":    {config: state.FollowerList, value: "0:1", applying: true},
		"all replicas":          {config: state.FollowerList, value: "*"},
		"a low min ISR":         {config: state.MinISRConfig, value: "1", drifted: true},
		"of an application":     {config: state.MinISRConfig, value: "1", expected: true},
		"the inherited min ISR": {config: state.MinISRConfig, value: "2"},
	} {
		s := &state.Snapshot{Topics: []state.Topic{
			{Name: "orders", Config: map[string]state.ConfigValue{c.config: {Value: c.value, Source: state.SourceTopic}}},
			{Name: "other", Config: map[string]state.ConfigValue{state.MinISRConfig: {Value: "2", Source: state.SourceCluster}}},
		}}
		d := &config.Desired{}
		if c.expected {
			d.Unmanaged.Expected = []string{"orders"}
		}
		r := Make("test", &plans.Plan{}, s, d)
		if c.applying {
			r.MarkInProgress(&plans.Plan{})
		}
		if r.Drifted != c.drifted {
			t.Errorf("%s: drifted is %t, with %+v", name, r.Drifted, r.Leftovers)
		}
	}
}
