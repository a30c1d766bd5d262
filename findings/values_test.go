package findings_test

import (
	"slices"
	"strings"
	"testing"

	"ballast/config"
	"ballast/findings"
	"ballast/internal/lists"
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
		{"User:User:a", "User:b", produce, "quota_without_user"},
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
		codes = slices.DeleteFunc(codes, func(code string) bool { return !strings.HasPrefix(code, "quota_") })
		if got := strings.Join(codes, " "); got != test.want {
			t.Errorf("%+v has %q", test, got)
		}
	}
}
