package render

import (
	"strings"
	"testing"

	"ballast/cmd/ballast/internal/render/layout"
	"ballast/report/drift"
	"ballast/state"
)

func TestDriftSaysWhatDiffersAndWhatIsUnknown(t *testing.T) {
	for want, r := range map[string]drift.Report{
		"No drift. ":                      {},
		"No drift in what could be read.": {Unread: []state.Unread{{What: state.PartTopicConfig}}},
		"Drift is unknown.":               {Errored: true},
		`quota "User:app": differs`:       {Drifted: true, Durable: []drift.Item{{Address: "quota.User:app", Detail: "differs"}}},
		`principal "User:app": differs`:   {Drifted: true, Durable: []drift.Item{{Principal: "User:app", Detail: "differs"}}},
	} {
		var b strings.Builder
		if err := Drift(&b, &r, layout.Options{}); err != nil {
			t.Fatal(err)
		}
		checkShown(t, b.String(), true, want)
	}
}
