package journal

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/config"
	"ballast/planner/plans"
	"ballast/state"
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

func TestAnOutlineListsLossesAndAccessFirstAndStaysSmall(t *testing.T) {
	long := strings.Repeat("ü", 5000)
	p := &plans.Plan{Access: []plans.AccessChange{{
		Grantee: config.Grantee{Principal: "User:app", Team: "pay"},
		Grants:  []state.ACL{{Principal: "User:app", Kind: state.OnGroup, Name: long, Operation: state.OpRead, Host: "*"}},
	}}}
	for i := range 100 {
		p.Changes = append(p.Changes, plans.Change{Topic: fmt.Sprint("t", i), Action: plans.Update, Config: []plans.ConfigChange{
			{Name: "vendor.password", Before: new("old-hunter"), After: new("hunter")}, {Name: "vendor.list", After: &long},
		}})
	}
	p.Changes = append(p.Changes, plans.Change{Topic: "z", Action: plans.Delete})
	o := OutlineOf(p)
	require.Len(t, o.Settings, 20)
	assert.Equal(t, 202, o.SettingCount)
	assert.True(t, o.IsCut())
	assert.Equal(t, plans.TopicAddress("z"), o.Settings[0].Address)
	assert.EqualValues(t, "team.pay.principal.User:app", o.Settings[1].Address)
	text, err := o.MarshalJSON()
	require.NoError(t, err)
	assert.NotContains(t, string(text), "hunter")
	assert.Less(t, len(text), 5000)
}
