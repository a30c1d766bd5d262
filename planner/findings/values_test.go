package findings_test

import (
	"slices"
	"strings"
	"testing"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/planner/findings"
	"ballast/state"
)

func TestWhichQuotasHaveNoEffect(t *testing.T) {
	const produce, consume = "producer_byte_rate", "consumer_byte_rate"
	for _, test := range []struct{ declared, live, liveKey, want string }{
		{"client_id:a", "User:*", produce, "quota_hidden"},
		{"client_id:a", "User:*/client_id:a", produce, "quota_hidden"},
		{"client_id:*", "User:*/client_id:*", produce, "quota_hidden"},
		{"User:a", "User:a/client_id:*", produce, "quota_hidden"},
		{"User:*", "client_id:a", produce, "quota_hidden"},
		{"User:User:a", "User:b", produce, "principal_misspelt"},
		{"ip:10.0.0.1", "User:*", produce, ""},
		{"ip:10.0.0.1", "User:*/client_id:*", produce, ""},
		{"User:a/client_id:b", "User:a/client_id:*", produce, ""},
		{"client_id:a", "User:*", consume, ""},
		{"client_id:a", "User:b", produce, ""},
		{"client_id:a", "User:*/client_id:b", produce, ""},
		{"User:a", "User:*", produce, ""},
		{"User:a/client_id:b", "User:a", produce, ""},
	} {
		s := cluster()
		s.Values = map[string]*state.ValueSet{"quota": {Entities: map[string]map[string]string{test.live: {test.liveKey: "1"}}}}
		block := config.ValueBlock{Entity: state.Entity{Block: "quota", Name: test.declared}, Values: map[string]string{produce: "2"}}
		codes := lists.Map(findings.Diagnose(&config.Desired{Values: []config.ValueBlock{block}}, s), func(f findings.Finding) string { return f.Code })
		codes = slices.DeleteFunc(codes, func(code string) bool { return code != "quota_hidden" && code != "principal_misspelt" })
		if got := strings.Join(codes, " "); got != test.want {
			t.Errorf("%+v has the findings %q, want %q", test, got, test.want)
		}
	}
}

func TestAHiddenQuotaPointsToABlockThatCanBeChanged(t *testing.T) {
	rate := map[string]string{"producer_byte_rate": "1"}
	quota := func(name string, values map[string]string, at int) config.ValueBlock {
		return config.ValueBlock{Entity: state.Entity{Block: "quota", Name: name}, Values: values, Source: line(at)}
	}
	hider, hidden := quota("User:*", rate, 1), quota("client_id:a", rate, 2)
	s := withQuotas(cluster(), map[string]map[string]string{hider.Name: rate, hidden.Name: rate})
	diagnose := func(blocks ...config.ValueBlock) []findings.Finding {
		return findings.Diagnose(&config.Desired{Values: blocks}, s)
	}
	expectLocation(t, only(t, "quota_hidden", diagnose(hider, hidden)), diag.Ineffective, "quota.client_id:a", line(2))
	expectLocation(t, only(t, "quota_hidden", diagnose(hider)), diag.Ineffective, "quota.User:*", line(1))
	equal(t, only(t, "quota_hidden", diagnose(quota("User:b", rate, 3))).Address, "quota.client_id:a")

	// An empty block removes its quota, and without any quota block, quotas are not ballast's concern.
	expect(t, each(diagnose(quota("User:*", nil, 1), quota("User:User:a", nil, 3)), code))
	expect(t, each(diagnose(config.ValueBlock{Entity: brokerDefaults}), code))
}

func TestADefaultIsHiddenByABrokersOwnValue(t *testing.T) {
	d := &config.Desired{Values: []config.ValueBlock{{Entity: brokerDefaults, Values: map[string]string{"num.io.threads": "8"}}}}
	s := cluster()
	for source, want := range map[state.ConfigSource]string{
		state.SourceBroker: "no effect on broker 2. Broker 2 has its own value, 4.",
		state.SourceStatic: "",
	} {
		s.Brokers[1].Config = map[string]state.ConfigValue{"num.io.threads": {Value: "4", Source: source}}
		expectPart(t, each(findings.Diagnose(d, s), message), want)
	}
}

func TestAQuotaThatWasAlreadyHiddenHidesNoNewFinding(t *testing.T) {
	one, both := map[string]string{"producer_byte_rate": "1"}, map[string]string{"producer_byte_rate": "1", "consumer_byte_rate": "1"}
	hiding := func(rates map[string]string) *state.Snapshot {
		return withQuotas(cluster(), map[string]map[string]string{"User:*": rates, "client_id:a": both})
	}
	d := &config.Desired{Values: []config.ValueBlock{{Entity: state.Entity{Block: "quota", Name: "client_id:a"}, Values: both}}}
	expect(t, only(t, "quota_hidden", findingsOutsideThePlan(d, hiding(one), hiding(both))).Summary, "consumer_byte_rate")
}
