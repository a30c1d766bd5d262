package render

import (
	"strings"
	"testing"
	"time"

	"ballast/cmd/ballast/internal/render/layout"
	"ballast/config/diag"
	"ballast/planner/plans"
	"ballast/state"
)

func TestACommentFitsWhateverAValueHolds(t *testing.T) {
	for _, piece := range []string{"`", "`x", "<", "\u0301"} {
		value := strings.Repeat(piece, 40_000)
		p := &plans.Plan{Cluster: plans.Cluster{Name: value}}
		p.Changes = []plans.Change{{Topic: "t", Action: plans.Update, Config: []plans.ConfigChange{{Name: "x", After: &value}}}}
		p.Diagnostics = []diag.Diagnostic{{Severity: diag.SeverityError, Summary: "Policy", Detail: value}}
		var b strings.Builder
		if err := Markdown(&b, p, time.Time{}, layout.Options{}); err != nil || b.Len() > layout.MarkdownLimit {
			t.Errorf("%q: %d bytes, %v", piece, b.Len(), err)
		}
	}
}

func TestAPageCallsARevocationALossUnlessThePlanHasErrors(t *testing.T) {
	p := &plans.Plan{Access: []plans.AccessChange{{Revocations: []state.ACL{{Principal: "User:app"}}}}}
	checkShown(t, pageOf(t, p), true, `<h1 class="loss">`)
	p.Errored, p.Diagnostics = true, []diag.Diagnostic{{Severity: diag.SeverityError}}
	checkShown(t, pageOf(t, p), true, `<h1 class="error">`)
}

func TestAllTopicsThatShareALossAreNamed(t *testing.T) {
	topics := strings.Split("abcdefghijklmnopqrstuvwxyz", "")
	for code, isLoss := range map[string]bool{"topic_deleted": true, "few_replicas": false} {
		checkShown(t, otherTopicNames(diag.Diagnostic{Severity: diag.SeverityWarning, Code: code}, topics), isLoss, "z")
	}
}
