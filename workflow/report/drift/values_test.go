package drift

import (
	"slices"
	"testing"
	"time"

	"ballast/apply/journal"
	"ballast/config"
	"ballast/config/diag"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/workflow/merge"
)

var (
	appQuota   = state.Entity{Block: "quota", Name: "User:app"}
	surplusACL = state.ACL{Principal: "User:app", Resource: state.Resource{Kind: state.OnTopic, Name: "a"}, Operation: state.OpRead, Host: state.Wildcard}
)

// planWithoutTopics returns a plan that removes the cordon from broker 1, and the ACL and the quota of an absent
// principal.
func planWithoutTopics() *plans.Plan {
	rate := plans.ValueEdit{StepConfig: plans.StepConfig{Name: "producer_byte_rate", Before: new("5")}}
	return &plans.Plan{
		Brokers: []plans.Broker{{ID: 1, Cordons: new(false)}},
		Access:  []plans.AccessChange{{Grantee: config.Grantee{Principal: "User:app"}, Revocations: []state.ACL{surplusACL}}},
		Values:  []plans.ValueChange{{Entity: appQuota, Cause: "principal.User:app", Values: []plans.ValueEdit{rate}}},
	}
}

func TestWhatCouldNotBeComparedIsAnErrorAndNoDifference(t *testing.T) {
	all := []Kind{Cordon, ACLSurplus, Value}
	for _, test := range []struct {
		diagnostic diag.Diagnostic
		want       []Kind
		errored    bool
	}{
		{diag.Diagnostic{Code: plans.ValuesUnknown, Address: "quota.User:app"}, []Kind{Cordon, ACLSurplus}, true},
		{diag.Diagnostic{Code: plans.ValuesUnknown, Address: "principal.User:other"}, all, true},
		{diag.Diagnostic{Code: plans.ValuesUnknown, Address: "broker_defaults"}, all, true},
		{diag.Diagnostic{Code: plans.CordonUnknown, Address: "broker.1"}, []Kind{ACLSurplus, Value}, true},
		{diag.Diagnostic{Code: plans.CordonUnknown, Address: "broker.2"}, all, true},
		{diag.Diagnostic{Code: "policy", Address: "broker.1"}, all, false},
		{diag.Diagnostic{Code: plans.ValueRefused, Address: "quota.User:app", Severity: diag.SeverityError}, all, false},
		{diag.Diagnostic{Code: plans.ValueUnsafe, Address: "quota.User:app", Severity: diag.SeverityError}, all, false},
	} {
		p := planWithoutTopics()
		p.Diagnostics = []diag.Diagnostic{test.diagnostic}
		if r := Make("", p, nil, &config.Desired{}); !slices.Equal(kinds(r.Durable), test.want) || r.Errored != test.errored {
			t.Errorf("%s of %s: got %v, errored %t; want %v, errored %t",
				test.diagnostic.Code, test.diagnostic.Address, kinds(r.Durable), r.Errored, test.want, test.errored)
		}
	}
}

func TestAPendingChangeExcusesOnlyItsOwnDifferences(t *testing.T) {
	for key, want := range map[plans.Key][]Kind{
		plans.ACLKey(surplusACL):                       {Cordon, Value},
		plans.ValueKey(appQuota, "producer_byte_rate"): {Cordon, ACLSurplus},
		plans.ValueKey(appQuota, "consumer_byte_rate"): {Cordon, ACLSurplus, Value},
		plans.AbsentKey("User:app"):                    {Cordon},
		plans.AbsentKey("User:other"):                  {Cordon, ACLSurplus, Value},
	} {
		r := Make("", planWithoutTopics(), nil, &config.Desired{})
		if r.AddOpenChanges([]merge.Open{{OpenChange: journal.OpenChange{Key: key}}}, time.Time{}); !slices.Equal(kinds(r.Durable), want) {
			t.Errorf("%+v leaves %v, want %v", key, kinds(r.Durable), want)
		}
	}
}

func TestADefaultThatDiffersNamesTheTopicsThatInheritIt(t *testing.T) {
	const differs = "log.retention.ms is unset, but your files say 1 day"
	for want, topics := range map[string][]string{differs: nil, differs + `; inherited by topic "a"`: {"a"}} {
		edit := plans.ValueEdit{StepConfig: plans.StepConfig{Name: "log.retention.ms", After: new("86400000")}, Topics: topics}
		p := &plans.Plan{Values: []plans.ValueChange{{Entity: state.Entity{Block: "broker_defaults"}, Values: []plans.ValueEdit{edit}}}}
		if r := Make("", p, nil, &config.Desired{}); !r.Drifted || r.Durable[0].Detail != want {
			t.Errorf("got %+v, want %s", r.Durable, want)
		}
	}
}

func TestDeclaredValuesThatAreRefusedAreUnreadOnce(t *testing.T) {
	d := &config.Desired{Values: []config.ValueBlock{{Entity: appQuota}, {Entity: state.Entity{Block: "quota", Name: "User:other"}}}}
	for set, want := range map[*state.ValueSet][]state.Unread{
		nil:                                  nil,
		{}:                                   nil,
		{Unreadable: "no"}:                   {{What: "quota", Reason: "no", Cause: state.CauseUnauthorized}},
		{Unreadable: "no", NotOffered: true}: {{What: "quota", Reason: "no", Cause: state.CauseRejected}},
	} {
		if r := Make("", &plans.Plan{}, &state.Snapshot{Values: map[string]*state.ValueSet{"quota": set}}, d); !slices.Equal(r.Unread, want) {
			t.Errorf("%+v: got %+v, want %v", set, r.Unread, want)
		}
	}
}
