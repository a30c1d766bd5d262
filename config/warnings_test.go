package config

import "testing"

func TestAWarningIsTurnedOffOnlyWhereAValidBlockSaysSo(t *testing.T) {
	for _, c := range []struct {
		code, body, problem string
		// The last fields say whether the warning is off for the topic "a", for "b", and without a topic.
		a, b, none bool
	}{
		{code: "few_replicas", a: true, b: true, none: true},
		{code: "small_rack", a: true, b: true, none: true},
		{code: "few_replicas", body: `topics = ["a*"]`, a: true},
		{code: "few_replicas", body: `topics = ["*"]`, a: true, b: true},
		{code: "few_replicas", body: `topics = []`, problem: "invalid_value main.hcl:1"},
		{code: "small_rack", body: `topics = ["a"]`, problem: "invalid_block main.hcl:1"},
		{code: "topic_deleted", problem: "invalid_block main.hcl:1"},
		{code: "few_replica", problem: "unknown_warning main.hcl:1"},
	} {
		l := load(t, `ignore_warning "`+c.code+`" { `+c.body+` }`)
		off := l.Desired.IgnoredWarnings
		if codesAt(l) != c.problem || off.Has(c.code, "a") != c.a || off.Has(c.code, "b") != c.b || off.Has(c.code, "") != c.none {
			t.Errorf("%+v turns off %v, with\n%s", c, off, printed(t, l))
		}
		if off.Has("broker_load", "a") {
			t.Errorf("%+v turns off another warning", c)
		}
	}
}
