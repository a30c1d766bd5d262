package state

import (
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kerr"
)

func refusal(kind *kerr.Error, message string) error {
	return &Error{Code: kind.Code, Name: kind.Message, Message: message}
}

func TestAFailedReadKeepsItsCauseAndSaysWhatIsMissing(t *testing.T) {
	noPermission := &MissingPermissionError{Subject: "the journal", Permission: Permission{Operation: OpRead, Group: "g"}}
	silence := errors.New("no response")
	for _, c := range []struct {
		what   Part
		err    error
		cause  Cause
		reason string
	}{
		{
			what:   PartACLs,
			err:    refusal(kerr.ClusterAuthorizationFailed, "dump"),
			cause:  CauseUnauthorized,
			reason: "CLUSTER_AUTHORIZATION_FAILED: needs Describe on the cluster",
		},
		{
			what:   PartTopicConfig,
			err:    refusal(kerr.TopicAuthorizationFailed, ""),
			cause:  CauseUnauthorized,
			reason: "TOPIC_AUTHORIZATION_FAILED: needs DescribeConfigs on the topic",
		},
		{
			what:   PartGroupOffsets,
			err:    refusal(kerr.GroupAuthorizationFailed, ""),
			cause:  CauseUnauthorized,
			reason: "GROUP_AUTHORIZATION_FAILED: needs Describe on the group",
		},
		{
			what:   Quotas.Part(),
			err:    refusal(kerr.ClusterAuthorizationFailed, ""),
			cause:  CauseUnauthorized,
			reason: "CLUSTER_AUTHORIZATION_FAILED: needs DescribeConfigs on the cluster",
		},
		{
			what:   PartValidation,
			err:    refusal(kerr.TopicAuthorizationFailed, "no"),
			cause:  CauseUnauthorized,
			reason: "TOPIC_AUTHORIZATION_FAILED (29): no",
		},
		{what: PartGroupOffsets, err: noPermission, cause: CauseUnauthorized, reason: noPermission.Error()},
		{
			what:   PartLogDirs,
			err:    refusal(kerr.PolicyViolation, "no"),
			cause:  CauseRejected,
			reason: "POLICY_VIOLATION (44): no",
		},
		{what: PartLogDirs, err: ErrClosedOnRequest, cause: CauseRejected, reason: ErrClosedOnRequest.Error()},
		{
			what:   PartLogDirs,
			err:    refusal(kerr.KafkaStorageError, "disk"),
			cause:  CauseError,
			reason: "KAFKA_STORAGE_ERROR (56): disk",
		},
		{
			what:   PartLogDirs,
			err:    refusal(kerr.BrokerNotAvailable, "broker 1 is not alive"),
			cause:  CauseDown,
			reason: "broker 1 is not alive",
		},
		{what: PartLogDirs, err: refusal(kerr.BrokerNotAvailable, ""), cause: CauseDown, reason: "BROKER_NOT_AVAILABLE (8)"},
		{what: PartLogDirs, err: kerr.BrokerNotAvailable, cause: CauseDown, reason: kerr.BrokerNotAvailable.Error()},
		{
			what:   PartLogDirs,
			err:    &NoResponseError{Broker: 1, Address: "a:1", Cause: CauseSilent, Err: silence},
			cause:  CauseSilent,
			reason: "broker 1 at a:1: no response",
		},
		{
			what:   PartACLs,
			err:    &NoResponseError{Broker: Bootstrap, Address: "a:1", Cause: CauseTimeout, Err: silence},
			cause:  CauseTimeout,
			reason: "a:1: no response",
		},
	} {
		t.Run(string(c.what), func(t *testing.T) {
			u := NewUnread(c.what, "1", c.err)
			assert.Equal(t, c.cause, u.Cause)
			assert.Equal(t, c.reason, u.Reason)
		})
	}
}

func TestOnlyTheReadsOfDeadBrokersAreExpectedToFail(t *testing.T) {
	unexpected := []Unread{
		{What: PartLogDirs, Name: "2"},
		{What: PartLogDirs, Name: "9"},
		{What: PartTopicConfig, Name: "1"},
	}
	s := &Snapshot{Brokers: []Broker{{ID: 1}, {ID: 2, Alive: true}}}
	s.AddUnread(Unread{What: PartLogDirs, Name: "1"})
	s.AddUnread(unexpected...)
	s.AddUnread(unexpected...)
	assert.Equal(t, unexpected, s.UnexpectedUnread())
}

func TestNoBrokerRespondsOnlyIfAllLiveOnesCannotBeReached(t *testing.T) {
	for name, c := range map[string]struct {
		causes []Cause
		want   bool
	}{
		"none is reached": {[]Cause{CauseDNS, CauseSilent, CauseDown}, true},
		"one refuses":     {[]Cause{CauseDNS, CauseUnauthorized}, false},
		"none is alive":   {[]Cause{CauseDown}, false},
	} {
		t.Run(name, func(t *testing.T) {
			s := &Snapshot{}
			for i, cause := range c.causes {
				s.Brokers = append(s.Brokers, Broker{ID: BrokerID(i), Alive: cause != CauseDown})
				s.AddUnread(Unread{What: PartLogDirs, Name: fmt.Sprint(i), Cause: cause})
			}
			assert.Equal(t, c.want, s.NoBrokerResponds())
		})
	}
}

func TestAHostedClusterDoesNotOfferWhatItDeniesToEverybody(t *testing.T) {
	for name, c := range map[string]struct {
		unread       Unread
		otherDirs    []LogDir
		notOffered   []string
		movesUnknown bool
	}{
		"denied moves": {
			unread:       Unread{What: PartReassignments, Cause: CauseUnauthorized},
			notOffered:   []string{ListReassignmentsAPI.Name},
			movesUnknown: true,
		},
		"no response about moves": {unread: Unread{What: PartReassignments, Cause: CauseTimeout}, movesUnknown: true},
		"denied log dirs": {
			unread:       Unread{What: PartLogDirs, Cause: CauseRejected},
			notOffered:   []string{DescribeLogDirsAPI.Name},
			movesUnknown: false,
		},
		"no response about log dirs": {unread: Unread{What: PartLogDirs, Cause: CauseSilent}, movesUnknown: false},
		"one broker's log dirs": {
			unread: Unread{What: PartLogDirs, Cause: CauseRejected}, otherDirs: []LogDir{{Path: "/a"}}, movesUnknown: false,
		},
		"denied configs": {unread: Unread{What: PartTopicConfig, Cause: CauseUnauthorized}, movesUnknown: false},
	} {
		t.Run(name, func(t *testing.T) {
			s := (&Snapshot{Brokers: []Broker{{ID: 1}, {ID: 2, LogDirs: c.otherDirs}}, Unread: []Unread{c.unread}}).Hosted()
			assert.Equal(t, c.notOffered, s.NotOffered.Requests)
			assert.Equal(t, c.notOffered == nil, s.IsUnread(c.unread.What))
			assert.Equal(t, c.movesUnknown, s.MovesUnknown())
		})
	}
}

func TestAPermissionNamesItsResource(t *testing.T) {
	for permission, want := range map[Permission][2]string{
		{Operation: OpAlter}:            {"Alter on the cluster", "Alter on the cluster"},
		{Operation: OpRead, Topic: "t"}: {`Read on topic "t"`, `Read on topic "*"`},
		{Operation: OpRead, Group: "g"}: {`Read on group "g"`, `Read on group "*"`},
	} {
		t.Run(fmt.Sprint(permission), func(t *testing.T) {
			assert.Equal(t, want, [2]string{permission.String(), permission.OnAll().String()})
		})
	}
}

func TestAPartOfANewerVersionIsCalledByItsName(t *testing.T) {
	for part, want := range map[Part]string{PartJournal: "the journal", "mirrors": `"mirrors"`} {
		t.Run(string(part), func(t *testing.T) {
			assert.Equal(t, want, part.Noun())
		})
	}
}
