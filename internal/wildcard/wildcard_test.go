package wildcard

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
)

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
		t.Run(fmt.Sprintf("pattern=%v,s=%v", c.pattern, c.s), func(t *testing.T) {
			assert.Equal(t, c.match, Match(c.pattern, c.s))
		})
	}
}

func TestAQuestionMarkMatchesAWholeCharacter(t *testing.T) {
	for pattern, want := range map[string]bool{"a?b": true, "a???b": false, "*??b": true, "*???b": false, "*€?": true} {
		t.Run(pattern, func(t *testing.T) {
			assert.Equal(t, want, Match(pattern, "a€b"))
		})
	}
	for _, c := range []struct {
		a, b string
		want bool
	}{
		{"a?b", "a€b", true}, {"a???b", "a€b", false}, {"?b*", "€b*", true}, {"*a?", "*a€", true},
		{"?a*", "€b*", false}, {"*a?", "*b€", false}, {"a*z", "abc*xyz", true}, {"*", "a*b", true},
	} {
		t.Run(fmt.Sprintf("%q and %q overlap", c.a, c.b), func(t *testing.T) {
			assert.Equal(t, c.want, Overlap(c.a, c.b))
			assert.Equal(t, c.want, Overlap(c.b, c.a))
		})
	}
}
