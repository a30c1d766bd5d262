package render

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"ballast/cmd/ballast/internal/render/layout"
	"ballast/config/diag"
	"ballast/planner/plans"
	"ballast/state"
)

func TestOnlyEqualLossesAreFolded(t *testing.T) {
	p := &plans.Plan{}
	for i, days := range []int{360, 360, 360, 2} {
		risk := plans.Risk{Code: "retention_lowered", Severity: diag.SeverityWarning, Message: fmt.Sprintf("Deletes records older than %d days.", days)}
		p.Changes = append(p.Changes, plans.Change{Topic: fmt.Sprint(i), Action: plans.Update, Risks: []plans.Risk{risk}})
	}
	if got := notices(p); len(got) != 2 || !strings.Contains(got[1].Summary, "2 days") {
		t.Errorf("%+v", got)
	}
}

func TestACommentFitsWhateverAValueHolds(t *testing.T) {
	for _, piece := range []string{"`", "`x", "<", "\u0301"} {
		value := strings.Repeat(piece, 40_000)
		p := &plans.Plan{Cluster: plans.Cluster{Name: value}}
		p.Changes = []plans.Change{{Topic: "t", Action: plans.Update, Config: []plans.ConfigChange{{Name: "x", After: &value}}}}
		p.Diagnostics = []diag.Diagnostic{{Severity: diag.SeverityError, Summary: "Policy", Detail: value}}
		var b strings.Builder
		if err := Markdown(&b, p, time.Time{}); err != nil || b.Len() > layout.MarkdownLimit {
			t.Errorf("%q: %d bytes, %v", piece, b.Len(), err)
		}
	}
}

func TestEffectsOnClientsAreFoldedOnlyIfTheirNumbersAreEqual(t *testing.T) {
	for code, want := range map[string]int{"max_message_bytes_lowered": 3, "few_replicas": 1} {
		var all []diag.Diagnostic
		for i, topic := range []string{"x", "y", "z"} {
			all = append(all, diag.Diagnostic{Code: code, Topic: topic, Summary: fmt.Sprint("At most ", i)})
		}
		if got := MergeSimilar(all); len(got) != want {
			t.Errorf("%+v", got)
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
