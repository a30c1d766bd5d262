package render

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/calculators/consumers"
	"ballast/cmd/ballast/internal/render/layout"
	"ballast/state"
)

func parts(topic string, numbers ...int32) (out []state.TopicPartition) {
	for _, n := range numbers {
		out = append(out, state.TopicPartition{Topic: topic, Partition: n})
	}
	return out
}

func TestPartitionsAreShownAsRanges(t *testing.T) {
	for want, list := range map[string][]state.TopicPartition{
		"-":                nil,
		"orders 0-2,5":     parts("orders", 0, 1, 2, 5),
		"a 1; b 1-2":       append(parts("a", 1), parts("b", 1, 2)...),
		"orders 0,2,4,6 …": parts("orders", 0, 2, 4, 6, 8),
		`"\x1b[31m" 0`:     parts("\x1b[31m", 0),
	} {
		t.Run(want, func(t *testing.T) {
			assert.Equal(t, want, partitionRanges(&layout.Writer{}, list))
		})
	}
}

func TestMemberNamesAreShortened(t *testing.T) {
	const uuid = "-01234567-89ab-cdef-0123-456789abcdef"
	g := &consumers.Group{Members: []state.GroupMember{
		{ID: "app" + uuid}, {ID: "x" + uuid, InstanceID: "one"}, {ID: "short"},
	}}
	want := map[string]string{"app" + uuid: "app-01234567…", "x" + uuid: "one (static)", "short": "short"}
	assert.Equal(t, want, memberNames(g, false))
	full := memberNames(g, true)
	assert.Equal(t, "app"+uuid, full["app"+uuid])
}

func TestAMemberIsNamedWithItsClientAndHost(t *testing.T) {
	for want, m := range map[string]state.GroupMember{
		"app-01234567… on 10.0.0.7":                {ID: "app-01234567-89ab-cdef-0123-456789abcdef"},
		"fH_7cO4aQYCFLGCY1xmwlQ (app) on 10.0.0.7": {ID: "fH_7cO4aQYCFLGCY1xmwlQ"},
		"appcO4aQYCFLGCY1xmwlQa (app) on 10.0.0.7": {ID: "appcO4aQYCFLGCY1xmwlQa"},
		"one (static, app) on 10.0.0.7":            {ID: "one-1", InstanceID: "one"},
	} {
		t.Run(want, func(t *testing.T) {
			m.ClientID, m.Host = "app", "/10.0.0.7"
			assert.Equal(t, want, memberNames(&consumers.Group{Members: []state.GroupMember{m}}, false)[m.ID])
		})
	}
}

func TestALongClientIDHidesNoPartitions(t *testing.T) {
	client := strings.Repeat("c", 70)
	members := []state.GroupMember{{ID: "m", ClientID: client, Host: "/10.0.0.7", Assigned: parts("orders", 0)}}
	changes := []consumers.Change{{ID: "m", Before: parts("orders", 0), After: parts("orders", 0, 1)}}
	for want, forecasts := range map[string][]consumers.Forecast{
		"1 orders 0": nil, "1 2 0 0 orders 0 orders 0-1": {{Members: changes}},
	} {
		for _, width := range []int{0, 80} {
			t.Run(fmt.Sprint(want, " at ", width), func(t *testing.T) {
				g := consumers.Group{Now: &consumers.Spread{}, Members: members, Forecasts: forecasts}
				var out bytes.Buffer
				require.NoError(t, Consumers(&out, &consumers.Document{Groups: []consumers.Group{g}}, layout.Options{Width: width}))
				assert.Contains(t, unwrapped(out.String()), "m ("+client+") on 10.0.0.7 "+want)
			})
		}
	}
}

// No name can act as a control sequence or as markup.
func TestNamesOfGroupsAndMembersAreInert(t *testing.T) {
	const evil = "\x1b[31m<b>@all|\n```"
	g := consumers.Group{
		Group:      evil,
		Type:       evil,
		State:      evil,
		Assignor:   evil,
		Now:        &consumers.Spread{},
		Members:    []state.GroupMember{{ID: evil, ClientID: "x" + evil, Host: evil}},
		Missing:    []string{evil},
		Unassigned: parts(evil, 0),
		Notes:      []string{evil},
		Forecasts: []consumers.Forecast{
			{Assignor: evil, Members: []consumers.Change{{ID: evil, After: parts(evil, 0)}}},
		},
	}
	d := &consumers.Document{
		ClusterID: evil,
		Topics:    []consumers.Topic{{Topic: evil, After: 1}},
		Groups:    []consumers.Group{g, {Group: evil, Error: evil}},
		Unread:    []state.Unread{{Name: evil, Reason: evil}},
		Plan:      "p",
	}
	var out, comment bytes.Buffer
	require.NoError(t, Consumers(&out, d, layout.Options{}))
	require.NoError(t, ConsumersMarkdown(&comment, d))
	assert.NotContains(t, out.String(), "\x1b")
	assert.NotContains(t, comment.String(), "\x1b")
	assert.NotContains(t, comment.String(), "\n```\n")
}

func TestManyMembersAreFolded(t *testing.T) {
	g := consumers.Group{Group: "g", Now: &consumers.Spread{}}
	for i := range 30 {
		g.Members = append(g.Members, state.GroupMember{ID: fmt.Sprint("m", i), Assigned: parts("t", int32(i))})
	}
	for full, want := range map[bool]int{false: foldMembers, true: 30} {
		t.Run(fmt.Sprintf("full=%v", full), func(t *testing.T) {
			var out bytes.Buffer
			require.NoError(t, Consumers(&out, &consumers.Document{Groups: []consumers.Group{g}}, layout.Options{Full: full}))
			// The header line also begins with "m".
			assert.Equal(t, want+1, strings.Count(out.String(), "\n  m"), out.String())
		})
	}
}

func TestShareAndStreamsGroupsShowWhatTheirMembersRead(t *testing.T) {
	members := []state.GroupMember{{ID: "m", Assigned: parts("orders", 0)}}
	for name, g := range map[string]consumers.Group{
		"a share group":   {Type: state.ShareGroup, Members: members},
		"a streams group": {Type: state.StreamsGroup, Members: members},
		"no members":      {Type: state.ShareGroup},
	} {
		t.Run(name, func(t *testing.T) {
			var out bytes.Buffer
			require.NoError(t, Consumers(&out, &consumers.Document{Groups: []consumers.Group{g}}, layout.Options{}))
			checkShownIf(t, g.Members != nil, out.String(), "reads now", "m 1 orders 0")
		})
	}
}
