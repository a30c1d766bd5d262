package diag

import (
	"errors"
	"fmt"
	"testing"
)

func TestAnErrorBecomesADiagnosticThatKeepsItsOwnCode(t *testing.T) {
	for _, c := range []struct {
		err                   error
		code, summary, detail string
	}{
		{errors.New("no broker\n\nTry again.\n"), "given", "No broker", "Try again."},
		{Fail("No broker", "Try %s.", "again"), "given", "No broker", "Try again."},
		{fmt.Errorf("wrapped: %w", FailAt(Source{}, "own", "No broker", "")), "own", "No broker", ""},
	} {
		if d := FromError(c.err, "given"); d.Severity != SeverityError || d.Code != c.code || d.Summary != c.summary || d.Detail != c.detail {
			t.Errorf("%q becomes %+v", c.err, d)
		}
	}
}
