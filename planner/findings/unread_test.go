package findings_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/planner/findings"
	"ballast/planner/plans"
	"ballast/state"
)

func TestUnreadPartsWithTheSameCauseShareAWarning(t *testing.T) {
	type parts = []state.Unread
	silent := func(what state.Part, broker string) state.Unread {
		return state.Unread{
			What: what, Name: broker, Reason: "no response from " + broker, Cause: state.CauseSilent, Address: "kafka:9092",
		}
	}
	denied := func(what state.Part, name string) state.Unread {
		return state.Unread{What: what, Name: name, Reason: "denied", Cause: state.CauseUnauthorized}
	}
	for _, test := range []struct {
		unread          parts
		summary, advice string
	}{
		{
			parts{silent(state.PartBrokerConfig, "3"), silent(state.PartLogDirs, "3")},
			"the configs and the log dirs of broker 3",
			"Check the broker's log",
		},
		{
			parts{silent(state.PartBrokerConfig, "2"), silent(state.PartLogDirs, "3")},
			"the configs of broker 2, and the log dirs of broker 3",
			"from 2\nno response from 3",
		},
		{parts{denied(state.PartTopicConfig, "a")}, `the configs of topic "a"`, "Grant it:"},
		{parts{denied(state.PartGroups, "")}, "the consumer groups", "Grant it:"},
		{parts{denied(state.PartACLs, ""), denied(state.PartQuorum, "3")}, "the ACLs; the KRaft quorum", "Grant it:"},
	} {
		t.Run(test.summary, func(t *testing.T) {
			warnings := findings.Unread(test.unread)
			summaries := lists.Map(warnings, func(d diag.Diagnostic) string {
				return strings.TrimPrefix(d.Summary, "Cannot read ")
			})
			assert.Equal(t, test.summary, strings.Join(summaries, "; "))
			assert.Contains(t, warnings[0].Detail, test.advice)
		})
	}
}

func TestAPlanWarnsOfUnreadOffsetsOnlyIfItNeedsThem(t *testing.T) {
	changing := func(c plans.Change) plans.Plan { return plans.Plan{Changes: []plans.Change{c}} }
	loss := plans.RecordLoss{{Rule: plans.LossUnknown}}
	shorter := setting("a", state.RetentionMs, "1")
	shorter.Config[0].SetLoss(loss)
	read := []state.ACL{acl("User:a", state.OpRead, "a")}
	byNetwork := &config.ClusterBalance{By: []config.Measure{config.ByNetwork}}
	const both, groups = "Cannot read the consumer groups; Cannot read the offsets", "Cannot read the consumer groups"
	for name, test := range map[string]struct {
		plan    plans.Plan
		balance *config.ClusterBalance
		want    string
	}{
		"a deletion":          {plan: changing(deletion), want: both},
		"more partitions":     {plan: changing(growth("a", 1, 2)), want: both},
		"a shorter retention": {plan: changing(shorter), want: both},
		"other timestamps":    {plan: changing(setting("a", "message.timestamp.type", "LogAppendTime")), want: both},
		"another config":      {plan: changing(setting("a", "flush.ms", day))},
		"a new topic":         {plan: changing(plans.Change{Action: plans.Create, Partitions: &plans.BeforeAfter{After: 1}})},
		"a shorter default": {
			plan: plans.Plan{Values: []plans.ValueChange{{Entity: brokerDefaults, Values: []plans.ValueEdit{{
				Name: "log.retention.ms", Topics: []string{"a"},
				Losses: []plans.InheritedLoss{{Topics: []string{"a"}, Loss: loss}},
			}}}}},
			want: both,
		},
		"a revocation":          {plan: plans.Plan{Access: []plans.AccessChange{{Revocations: read}}}, want: both},
		"a grant":               {plan: plans.Plan{Access: []plans.AccessChange{{Grants: read}}}, want: groups},
		"a balance of traffic":  {balance: byNetwork, want: both},
		"it is not in the plan": {plan: plans.Plan{Scope: plans.Only("topic.a")}, balance: byNetwork},
	} {
		t.Run(name, func(t *testing.T) {
			s := cluster(topicWithDefaults(""))
			s.Unread = []state.Unread{{What: state.PartGroups}, {What: state.PartOffsets}}
			assert.Equal(t, test.want,
				each(findings.UnreadForPlan(&config.Desired{Balance: test.balance}, s, &test.plan), summary))
		})
	}
}

func TestOnlyDeniedMovesSuggestAHostedCluster(t *testing.T) {
	for unread, want := range map[state.Unread]bool{
		{What: state.PartReassignments, Cause: state.CauseRejected}: true,
		{What: state.PartReassignments, Cause: state.CauseTimeout}:  false,
		{What: state.PartLogDirs, Cause: state.CauseRejected}:       false,
	} {
		t.Run(fmt.Sprintf("%+v", unread), func(t *testing.T) {
			s := &state.Snapshot{Unread: []state.Unread{unread}}
			f := only(t, plans.Unread, findings.UnreadForPlan(&config.Desired{}, s, &plans.Plan{}))
			assert.Equal(t, want, strings.Contains(f.Warning().FullDetail(), plans.HostedAdvice.Declare))
			assert.Equal(t, diag.Unknown, f.Kind())
		})
	}
}

func TestUnreadPartsWithDifferentCausesGetTheirOwnWarnings(t *testing.T) {
	for name, pair := range map[string][]state.Unread{
		"the cause at an address": {
			{Address: "kafka:9092", Cause: state.CauseSilent},
			{Address: "kafka:9093", Cause: state.CauseUnreachable},
		},
		"the cause":  {{Cause: state.CauseTimeout}, {Cause: state.CauseUnauthorized}},
		"the reason": {{Reason: "one"}, {Reason: "another"}},
	} {
		t.Run(name, func(t *testing.T) {
			pair[0].What, pair[0].Name = state.PartLogDirs, "1"
			pair[1].What, pair[1].Name = state.PartLogDirs, "2"
			assert.Len(t, findings.Unread(pair), 2)
		})
	}
}

func TestThePermissionForSeveralUnreadTopicsIsGrantedOnAll(t *testing.T) {
	a := state.Unread{What: state.PartTopicConfig, Name: "orders", Cause: state.CauseUnauthorized}
	b := state.Unread{What: state.PartTopicConfig, Name: "fares", Cause: state.CauseUnauthorized}
	assert.Contains(t, findings.WhyUnread(a), "orders")
	assert.Contains(t, findings.WhyUnread(a, b), "--topic '*'")
}

func TestALoginWithIAMIsToldTheActionThatItLacks(t *testing.T) {
	s := &state.Snapshot{Unread: []state.Unread{{What: state.PartGroupOffsets, Name: "g", Cause: state.CauseUnauthorized}}}
	assert.Contains(t, findings.WhyUnread(s.UnexpectedUnread()...), "kafka-acls")
	s.ByIAM = true
	assert.Equal(t, `In the IAM policy, allow kafka-cluster:DescribeGroup on group "g".`,
		findings.WhyUnread(s.UnexpectedUnread()...))
}
