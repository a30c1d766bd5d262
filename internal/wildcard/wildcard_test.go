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

func TestAQuestionMarkMatchesAWholeCharacter(t *testing.T) {
	for pattern, want := range map[string]bool{"a?b": true, "a???b": false, "*??b": true, "*???b": false, "*€?": true} {
		if got := Match(pattern, "a€b"); got != want {
			t.Errorf("%q matches a€b: got %v, want %v", pattern, got, want)
		}
	}
	for _, c := range []struct {
		a, b string
		want bool
	}{
		{"a?b", "a€b", true}, {"a???b", "a€b", false}, {"?b*", "€b*", true}, {"*a?", "*a€", true},
		{"?a*", "€b*", false}, {"*a?", "*b€", false}, {"a*z", "abc*xyz", true}, {"*", "a*b", true},
	} {
		if Overlap(c.a, c.b) != c.want || Overlap(c.b, c.a) != c.want {
			t.Errorf("%q and %q overlap: want %v in both orders", c.a, c.b, c.want)
		}
	}
}
