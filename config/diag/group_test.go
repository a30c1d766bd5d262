package diag

import (
	"fmt"
	"strings"
	"testing"
)

func TestAGroupIsTrueForEachOfItsTopics(t *testing.T) {
	for _, code := range codes {
		var all []Diagnostic
		for i, figure := range []int{3, 3, 3, 1} {
			topic := fmt.Sprint("t", i)
			all = append(all, Diagnostic{Severity: SeverityWarning, Code: code.Name, Topic: topic, Summary: fmt.Sprintf("Topic %q gets %d", topic, figure)})
		}
		var got strings.Builder
		for _, g := range Group(all) {
			fmt.Fprintf(&got, "%s%v%s;", g.Topic, g.Others, g.Plural)
		}
		want := "t0[t1 t2];t3[];"
		if code.Plural != "" {
			want = "t0[t1 t2 t3]" + code.Plural + ";"
		}
		if got.String() != want {
			t.Errorf("groups of %s = %q, want %q", code.Name, &got, want)
		}
	}
}

func TestTheTableHidesNothingSerious(t *testing.T) {
	if len(codesByName) != len(codes) {
		t.Errorf("the table has %d rows, want one for each of its %d names", len(codes), len(codesByName))
	}
	for _, code := range codes {
		if (code.Kind <= Loss || code.Kind == Unknown) && code.Off != Never {
			t.Errorf("%s can be turned off, want it always shown", code.Name)
		}
		if code.Kind <= Clients && code.Plural != "" {
			t.Errorf("%s is grouped as %q, want the figures of each topic shown", code.Name, code.Plural)
		}
	}
}

func TestWhichDifferentTextsAreGrouped(t *testing.T) {
	for name, test := range map[string]struct {
		severity            Severity
		code                string
		topics, lines, want int
	}{
		"the clients of one line":  {SeverityWarning, "revoked_access_in_use", 2, 1, 1},
		"the clients of two lines": {SeverityWarning, "revoked_access_in_use", 6, 2, 2},
		"unread records":           {SeverityWarning, "unread_records_deleted", 4, 1, 4},
		"a few errors":             {SeverityError, "racks", 4, 1, 4},
		"a flood of errors":        {SeverityError, "racks", 400, 400, 1},
	} {
		var all []Diagnostic
		for i := range test.topics {
			all = append(all, Diagnostic{Severity: test.severity, Code: test.code, Topic: fmt.Sprint("t", i), Detail: fmt.Sprint(i), File: "f", Line: i % test.lines})
		}
		if got := Group(all); len(got) != test.want || (got[0].Plural != "") != (test.want < test.topics) {
			t.Errorf("%s: %d groups, and the first says %q; want %d", name, len(got), got[0].Plural, test.want)
		}
	}
}
