package wildcard

import "testing"

func TestMatchGlob(t *testing.T) {
	for _, c := range []struct {
		pattern, s string
		match      bool
	}{
		{"*", "", true}, {"*", "orders", true}, {"orders", "orders", true}, {"orders", "orders2", false},
		{"retention.*", "retention.ms", true}, {"retention.*", "local.retention.ms", false},
		{"__*", "__consumer_offsets", true}, {"*-dlq", "a-dlq", true}, {"*-dlq", "a-dlq-b", false},
		{"a*b*c", "aXbYbc", true}, {"a*b*c", "acb", false}, {"a?c", "abc", true}, {"a?c", "ac", false},
		{"a.c", "abc", false}, {"[a]", "a", false}, {"", "", true}, {"", "a", false}, {"**", "x", true},
	} {
		if got := Match(c.pattern, c.s); got != c.match {
			t.Errorf("MatchGlob(%q, %q) = %v", c.pattern, c.s, got)
		}
	}
}
