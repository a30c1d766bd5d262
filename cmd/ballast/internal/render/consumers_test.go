package render

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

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
		if got := partitionRanges(&layout.Writer{}, list); got != want {
			t.Errorf("%v is %q, want %q", list, got, want)
		}
	}
}

func TestMemberNamesAreShortened(t *testing.T) {
	const uuid = "-01234567-89ab-cdef-0123-456789abcdef"
	g := &consumers.Group{Members: []state.GroupMember{
		{ID: "app" + uuid}, {ID: "x" + uuid, InstanceID: "one"}, {ID: "short"},
	}}
	got := memberNames(g, false)
	for id, want := range map[string]string{
		"app" + uuid: "app-01234567…", "x" + uuid: "one (static)", "short": "short",
	} {
		if got[id] != want {
			t.Errorf("%s is called %q, want %q", id, got[id], want)
		}
	}
	if full := memberNames(g, true); full["app"+uuid] != "app"+uuid {
		t.Errorf("in full, %q", full)
	}
}

// No name can act as a control sequence or as markup.
func TestNamesOfGroupsAndMembersAreInert(t *testing.T) {
	const evil = "\x1b[31m<b>@all|\n```"
	g := consumers.Group{Group: evil, Type: evil, State: evil, Assignor: evil, Now: &consumers.Spread{}, Members: []state.GroupMember{{ID: evil, ClientID: evil}},
		Missing: []string{evil}, Unassigned: parts(evil, 0), Notes: []string{evil}, Forecasts: []consumers.Forecast{{Assignor: evil, Members: []consumers.Change{{ID: evil, After: parts(evil, 0)}}}}}
	d := &consumers.Document{ClusterID: evil, Topics: []consumers.Topic{{Topic: evil, After: 1}}, Groups: []consumers.Group{g, {Group: evil, Error: evil}}, Unread: []state.Unread{{Name: evil, Reason: evil}}, Plan: "p"}
	var out, comment bytes.Buffer
	if err := Consumers(&out, d, layout.Options{}); err != nil {
		t.Fatal(err)
	}
	if err := ConsumersMarkdown(&comment, d); err != nil {
		t.Fatal(err)
	}
	if strings.Contains(out.String(), "\x1b") || strings.Contains(comment.String(), "\x1b") || strings.Contains(comment.String(), "\n```\n") {
		t.Errorf("want no %q in out, no %q in comment and no %q in comment, got %q\n%q",
			"\x1b", "\x1b", "\n```\n", out.String(), comment.String())
	}
}

func TestManyMembersAreFolded(t *testing.T) {
	g := consumers.Group{Group: "g", Now: &consumers.Spread{}}
	for i := range 30 {
		g.Members = append(g.Members, state.GroupMember{ID: fmt.Sprint("m", i), Assigned: parts("t", int32(i))})
	}
	for full, want := range map[bool]int{false: foldMembers, true: 30} {
		var out bytes.Buffer
		if err := Consumers(&out, &consumers.Document{Groups: []consumers.Group{g}}, layout.Options{Full: full}); err != nil {
			t.Fatal(err)
		}
		// The header line also begins with "m".
		if n := strings.Count(out.String(), "\n  m"); n != want+1 {
			t.Errorf("full %v: got %d lines, want a header and %d members\n%s", full, n, want, out.String())
		}
	}
}

func TestShareAndStreamsGroupsShowWhatTheirMembersRead(t *testing.T) {
	members := []state.GroupMember{{ID: "m", Assigned: parts("orders", 0)}}
	for _, g := range []consumers.Group{{Type: state.ShareGroup, Members: members}, {Type: state.StreamsGroup, Members: members}, {Type: state.ShareGroup}} {
		var out bytes.Buffer
		if err := Consumers(&out, &consumers.Document{Groups: []consumers.Group{g}}, layout.Options{}); err != nil {
			t.Fatal(err)
		}
		checkShown(t, out.String(), g.Members != nil, "reads now", "m 1 orders 0")
	}
}
