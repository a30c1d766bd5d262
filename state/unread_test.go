package state

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
)

func refusal(kind *kerr.Error, message string) error {
	return &Error{Code: kind.Code, Name: kind.Message, Message: message}
}

func TestAFailedReadKeepsItsCauseAndSaysWhatIsMissing(t *testing.T) {
	noRight := &MissingRightError{Subject: "the journal", Right: Right{Operation: OpRead, Group: "g"}}
	silence := errors.New("no answer")
	for _, c := range []struct {
		what   Part
		err    error
		cause  Cause
		reason string
	}{
		{PartACLs, refusal(kerr.ClusterAuthorizationFailed, "dump"), CauseUnauthorized, "CLUSTER_AUTHORIZATION_FAILED: needs Describe on the cluster"},
		{PartTopicConfig, refusal(kerr.TopicAuthorizationFailed, ""), CauseUnauthorized, "TOPIC_AUTHORIZATION_FAILED: needs DescribeConfigs on the topic"},
		{PartGroupOffsets, refusal(kerr.GroupAuthorizationFailed, ""), CauseUnauthorized, "GROUP_AUTHORIZATION_FAILED: needs Describe on the group"},
		{Quotas.Part(), refusal(kerr.ClusterAuthorizationFailed, ""), CauseUnauthorized, "CLUSTER_AUTHORIZATION_FAILED: needs DescribeConfigs on the cluster"},
		{PartValidation, refusal(kerr.TopicAuthorizationFailed, "no"), CauseUnauthorized, "TOPIC_AUTHORIZATION_FAILED (29): no"},
		{PartGroupOffsets, noRight, CauseUnauthorized, noRight.Error()},
		{PartLogDirs, refusal(kerr.PolicyViolation, "no"), CauseRejected, "POLICY_VIOLATION (44): no"},
		{PartLogDirs, ErrClosedOnRequest, CauseRejected, ErrClosedOnRequest.Error()},
		{PartLogDirs, refusal(kerr.KafkaStorageError, "disk"), CauseError, "KAFKA_STORAGE_ERROR (56): disk"},
		{PartLogDirs, refusal(kerr.BrokerNotAvailable, "broker 1 is not alive"), CauseDown, "broker 1 is not alive"},
		{PartLogDirs, refusal(kerr.BrokerNotAvailable, ""), CauseDown, "BROKER_NOT_AVAILABLE (8)"},
		{PartLogDirs, kerr.BrokerNotAvailable, CauseDown, kerr.BrokerNotAvailable.Error()},
		{PartLogDirs, &NoAnswerError{Broker: 1, Address: "a:1", Cause: CauseSilent, Err: silence}, CauseSilent, "broker 1 at a:1: no answer"},
		{PartACLs, &NoAnswerError{Broker: Bootstrap, Address: "a:1", Cause: CauseTimeout, Err: silence}, CauseTimeout, "a:1: no answer"},
	} {
		if u := NewUnread(c.what, "1", c.err); u.Cause != c.cause || u.Reason != c.reason {
			t.Errorf("%s, %v: got %s and %q, want %s and %q", c.what, c.err, u.Cause, u.Reason, c.cause, c.reason)
		}
	}
}

func TestOnlyTheReadsOfDeadBrokersAreExpectedToFail(t *testing.T) {
	unexpected := []Unread{{What: PartLogDirs, Name: "2"}, {What: PartLogDirs, Name: "9"}, {What: PartTopicConfig, Name: "1"}}
	s := &Snapshot{Brokers: []Broker{{ID: 1}, {ID: 2, Alive: true}}}
	s.AddUnread(Unread{What: PartLogDirs, Name: "1"})
	s.AddUnread(unexpected...)
	s.AddUnread(unexpected...)
	if got := s.UnexpectedUnread(); !slices.Equal(got, unexpected) {
		t.Errorf("got %+v, want %v", got, unexpected)
	}
}

func TestNoBrokerAnswersOnlyIfAllLiveOnesCannotBeReached(t *testing.T) {
	for name, c := range map[string]struct {
		causes []Cause
		want   bool
	}{
		"none is reached": {[]Cause{CauseDNS, CauseSilent, CauseDown}, true},
		"one refuses":     {[]Cause{CauseDNS, CauseUnauthorized}, false},
		"none is alive":   {[]Cause{CauseDown}, false},
	} {
		s := &Snapshot{}
		for i, cause := range c.causes {
			s.Brokers = append(s.Brokers, Broker{ID: BrokerID(i), Alive: cause != CauseDown})
			s.AddUnread(Unread{What: PartLogDirs, Name: fmt.Sprint(i), Cause: cause})
		}
		if got := s.NoBrokerAnswers(); got != c.want {
			t.Errorf("%s: got %t, want %v", name, got, c.want)
		}
	}
}

func TestAHostedClusterDoesNotOfferWhatItDeniesToEverybody(t *testing.T) {
	for name, c := range map[string]struct {
		unread       Unread
		otherDirs    []LogDir
		notOffered   []string
		movesUnknown bool
	}{
		"denied moves":          {Unread{What: PartReassignments, Cause: CauseUnauthorized}, nil, []string{ListReassignmentsAPI.Name}, true},
		"unanswered moves":      {Unread{What: PartReassignments, Cause: CauseTimeout}, nil, nil, true},
		"denied log dirs":       {Unread{What: PartLogDirs, Cause: CauseRejected}, nil, []string{DescribeLogDirsAPI.Name}, false},
		"unanswered log dirs":   {Unread{What: PartLogDirs, Cause: CauseSilent}, nil, nil, false},
		"one broker's log dirs": {Unread{What: PartLogDirs, Cause: CauseRejected}, []LogDir{{Path: "/a"}}, nil, false},
		"denied configs":        {Unread{What: PartTopicConfig, Cause: CauseUnauthorized}, nil, nil, false},
	} {
		s := (&Snapshot{Brokers: []Broker{{ID: 1}, {ID: 2, LogDirs: c.otherDirs}}, Unread: []Unread{c.unread}}).Hosted()
		if !slices.Equal(s.NotOffered.Requests, c.notOffered) || s.IsUnread(c.unread.What) != (c.notOffered == nil) || s.MovesUnknown() != c.movesUnknown {
			t.Errorf("%s: not offered: %v; unread: %v; moves are unknown: %t", name, s.NotOffered.Requests, s.Unread, s.MovesUnknown())
		}
	}
}

func TestARightNamesItsResource(t *testing.T) {
	for right, want := range map[Right][2]string{
		{Operation: OpAlter}:            {"Alter on the cluster", "Alter on the cluster"},
		{Operation: OpRead, Topic: "t"}: {`Read on topic "t"`, `Read on topic "*"`},
		{Operation: OpRead, Group: "g"}: {`Read on group "g"`, `Read on group "*"`},
	} {
		if got := [2]string{right.String(), right.OnAll().String()}; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAPartOfANewerVersionIsCalledByItsName(t *testing.T) {
	for part, want := range map[Part]string{PartJournal: "the journal", "mirrors": `"mirrors"`} {
		if got := part.Noun(); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
