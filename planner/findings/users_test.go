package findings_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/config"
	"ballast/config/diag"
	"ballast/planner/findings"
	"ballast/state"
	"ballast/test/given"
)

// committed returns a partition with the given range of offsets and the groups' committed offsets.
func committed(earliest, latest int64, groups map[string]int64) state.Partition {
	return state.Partition{
		Offsets: &state.Positions{Earliest: earliest, Latest: latest, Committed: groups},
	}
}

func TestTheGroupsOfATopic(t *testing.T) {
	type at = map[string]int64
	type groups = []findings.Group
	for name, test := range map[string]struct {
		topic state.Topic
		want  groups
	}{
		"offsets not read": {topicWith("", state.Partition{}), nil},
		"groups not read":  {topicWith("", committed(0, 9, nil), committed(0, 9, at{})), nil},
		"none":             {topicWith("", committed(0, 9, at{})), groups{}},
		"some partitions unread": {
			topicWith("", state.Partition{}, committed(0, 9, at{"g": 5})), groups{{Name: "g", Lag: 4}},
		},
		"lags add up": {
			topicWith("", committed(0, 9, at{"g": 5}), committed(0, 9, at{"g": 7})), groups{{Name: "g", Lag: 6}},
		},
		"deleted records": {topicWith("", committed(6, 9, at{"g": 2})), groups{{Name: "g", Lag: 3, Missed: 4}}},
		"past the end":    {topicWith("", committed(0, 9, at{"g": 12})), groups{{Name: "g", BeyondEnd: true}}},
		"a partition without an offset": {
			topicWith("", committed(0, 9, at{"g": 9}), committed(2, 9, at{}), committed(4, 4, at{})),
			groups{{Name: "g", WithoutOffset: 7}},
		},
		"by lag, then by name": {
			topicWith("", committed(0, 9, at{"b": 8, "a": 8, "c": 1})),
			groups{{Name: "c", Lag: 8}, {Name: "a", Lag: 1}, {Name: "b", Lag: 1}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			assert.Equal(t, test.want, findings.UsersOf(&test.topic).Groups)
		})
	}
}

func TestTheRatesOfPartitionsAddUp(t *testing.T) {
	rough := func(n int64) state.Rate { return state.Rate{BytesPerSecond: n, Known: true, Approximate: true} }
	for _, test := range []struct{ a, b, sum state.Rate }{
		{state.KnownRate(2), state.KnownRate(3), state.KnownRate(5)},
		{state.Rate{}, state.KnownRate(3), state.Rate{BytesPerSecond: 3}},
		{state.KnownRate(2), state.Rate{}, state.Rate{BytesPerSecond: 2}},
		{rough(2), state.KnownRate(3), rough(5)},
		{state.KnownRate(2), rough(3), rough(5)},
	} {
		t.Run(fmt.Sprintf("a=%v,b=%v", test.a, test.b), func(t *testing.T) {
			writes := topicWith("", state.Partition{WriteRate: test.a}, state.Partition{WriteRate: test.b})
			assert.Equal(t, findings.Users{Writes: test.sum}, findings.UsersOf(&writes))
			reads := topicWith("", state.Partition{ReadRate: test.a}, state.Partition{ReadRate: test.b})
			assert.Equal(t, findings.Users{Reads: test.sum}, findings.UsersOf(&reads))
		})
	}
}

func TestWhoIsAllowedToReadATopic(t *testing.T) {
	read := acl("User:a", state.OpRead, "fares")
	all := acl("User:a", state.OpAll, "*")
	group := read
	group.Kind = state.OnGroup
	a, nobody := []string{"User:a"}, []string{}
	for name, test := range map[string]struct {
		acls []state.ACL
		want []string
	}{
		"sorted, each once": {
			[]state.ACL{acl("User:b", state.OpRead, "fares"), read, acl("User:b", state.OpRead, "f*")},
			[]string{"User:a", "User:b"},
		},
		"everything": {[]state.ACL{all}, a},
		"other topics": {
			[]state.ACL{acl("User:a", state.OpRead, "t*"), acl("User:a", state.OpRead, "trips")},
			nobody,
		},
		"a group of that name": {[]state.ACL{group}, nobody},
		"another operation":    {[]state.ACL{acl("User:a", state.OpWrite, "fares")}, nobody},
		"an exception":         {[]state.ACL{all, deny(read)}, nobody},
		"denied by prefix":     {[]state.ACL{read, deny(acl("User:*", state.OpRead, "f*"))}, nobody},
		"denied to another":    {[]state.ACL{read, deny(acl("User:b", state.OpRead, "fares"))}, a},
		"denied from one host": {[]state.ACL{read, deny(from("10.0.0.1", read))}, a},
		"denied from its host": {[]state.ACL{from("10.0.0.1", read), deny(from("10.0.0.1", read))}, nobody},
	} {
		t.Run(name, func(t *testing.T) {
			assert.Equal(t, test.want,
				state.NewAuthorizer(test.acls).On(state.Resource{Kind: state.OnTopic, Name: "fares"}).Principals(state.OpRead))
		})
	}
}

func TestEachSignOfUseIsEnoughToWarnOfADeletion(t *testing.T) {
	six := map[string]int64{"a": 1, "b": 1, "c": 1, "d": 1, "e": 0, "f": 1}
	const behind = " (0 records behind)"
	for name, test := range map[string]struct {
		p    state.Partition
		acls []state.ACL
		want string
	}{
		"writes": {p: state.Partition{WriteRate: state.KnownRate(1)}, want: "Producers wrote 1 B/s on average."},
		"a burst in a young log": {
			p: state.Partition{
				WriteRate: state.Rate{BytesPerSecond: 1, Known: true, Approximate: true}, TrafficPeriod: state.Day,
			},
			want: "Producers wrote 1 B/s on average.",
		},
		"reads":   {p: state.Partition{ReadRate: state.KnownRate(1)}, want: "Consumers read 1 B/s on average."},
		"a group": {p: committed(0, 1, map[string]int64{"g": 1}), want: `Consumer groups: "g"` + behind + "."},
		"many groups": {
			p: committed(0, 1, six),
			want: `Consumer groups: "e" (1 record behind), "a"` + behind + `, "b"` + behind + `, "c"` + behind + `, "d"` +
				behind + " and 1 more.",
		},
		"the permission to write": {acls: []state.ACL{acl("User:w", state.OpWrite, "a")}, want: `Allowed to write by its name or a prefix: "User:w".`},
		"the permission to read":  {acls: []state.ACL{acl("User:r", state.OpRead, "a")}, want: `Allowed to read by its name or a prefix: "User:r".`},
		"two with the permission to read": {
			acls: []state.ACL{acl("User:r", state.OpRead, "a"), acl("User:s", state.OpRead, "a")},
			want: `Allowed to read by its name or a prefix: "User:r", "User:s".`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			d := granting(config.Desired{
				Absent: []config.AbsentTopic{{Name: "a", Source: line(7)}, {Name: "b", Source: line(8)}},
			}, test.acls...)
			f := only(t, "deleted_topic_in_use", findingsOfChanges(d, cluster(topicWith("", test.p)), cluster(), deletion))
			expectLocation(t, f, diag.Clients, "topic.a", line(7))
			assert.Equal(t, test.want+" If these clients still run, stop or move them first.", f.Detail)
		})
	}
}

func TestOnlyATopicInUseThatGrowsIsNamed(t *testing.T) {
	list := given.On(1, 2, 3)
	before := cluster(given.WithWriteRate(topic("a", "", list), 5), topic("b", "", list),
		given.WithWriteRate(topic("c", "", list), 7))
	after := cluster(before.Topics[0], topic("b", "", list, list), topic("c", "", list, list))
	d := &config.Desired{Topics: []config.Topic{{Name: "c", Lines: map[string]diag.Source{"partitions": line(2)}}}}
	f := only(t, "grown_topic_in_use", findingsOfChanges(d, before, after, growth("b", 1, 2), growth("c", 1, 2)))
	expectLocation(t, f, diag.Risky, "topic.c", line(2))
	assert.Equal(t, "Producers wrote 7 B/s on average. Partitions cannot be removed later.", f.Detail)
}
