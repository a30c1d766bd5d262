package render

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"ballast/cmd/ballast/internal/render/layout"
	"ballast/config"
	"ballast/config/diag"
	"ballast/planner/plans"
	"ballast/state"
)

var noon = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

// comment renders a plan as the Markdown comment for a pull request.
func comment(t *testing.T, p *plans.Plan) string {
	t.Helper()
	var b strings.Builder
	if err := Markdown(&b, p, noon); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// inOrder fails the test unless the texts appear in the given order.
func inOrder(t *testing.T, got string, want ...string) {
	t.Helper()
	rest := got
	for _, w := range want {
		_, after, ok := strings.Cut(rest, w)
		if !ok {
			t.Fatalf("%q does not follow:\n%s", w, got[:min(len(got), 5000)])
		}
		rest = after
	}
}

func TestACommentShowsChangesThenDataLossThenWarnings(t *testing.T) {
	inOrder(t, comment(t, sample()), "<!-- ballast-plan abc prod -->\n### ", ": deletes data, create topic audit, delete topic old, change 2 topics",
		"| **delete** | <code>old</code>", "| change | <code>orders</code>", "| create | <code>audit</code>",
		"**Deletes data:** Topic &#34;old&#34;", "**Deletes data:** Topic &#34;users&#34;", "**Warning:** Topic &#34;orders&#34;", "**Warning:** Broker 4 is dead",
		"<details>", "</details>", "<sub>Age of the cluster data in this plan: 12 hours</sub>\n")
}

func TestNothingInACommentIsMarkup(t *testing.T) {
	got := comment(t, hostilePlan())
	fence := regexp.MustCompile("(?m)^`{3,}")
	marks := fence.FindAllString(got, -1)
	if len(marks) != 2 || marks[0] != marks[1] || len(marks[0]) < 4 {
		t.Fatalf("the fences are %q, want two equal ones of at least 4 backquotes", marks)
	}
	parts := strings.Split(got, "\n"+marks[0])
	outside := parts[0] + parts[2]
	for _, bad := range []string{"<img", "@octocat", "](", "www.c", "**e**", "\x1b", " #1 ", "\u202e"} {
		if strings.Contains(outside, bad) {
			t.Errorf("%q is in the comment", bad)
		}
	}
	if strings.Count(outside, "-->") != 1 {
		t.Error("a name ends the marker")
	}
	for _, line := range strings.Split(outside, "\n") {
		if n := strings.Count(line, "|"); strings.HasPrefix(line, "|") && n != 4 {
			t.Errorf("a row of %d bars: %s", n, line)
		}
	}
}

// The part of a comment above its details fits on one screen, and has the most severe notices.
func TestACommentStaysShortWhateverThePlan(t *testing.T) {
	p := planAddingPartitions(3000)
	for i := range 3000 {
		p.Changes = append(p.Changes, plans.Change{Topic: fmt.Sprintf("%0249d", i), Action: plans.Delete})
		p.Diagnostics = append(p.Diagnostics, effect(fmt.Sprintf("%0249d", i), "topic_deleted", "Deletes all records (0 B)", ""))
		p.Config.Files = append(p.Config.Files, strings.Repeat("f", 249))
	}
	for i := range 40 {
		long := strings.Repeat("<\u202e|", maxMessageLength)
		if i == 0 {
			// This message alone exceeds the size limit of a comment.
			long = strings.Repeat("<\u202e|", layout.MarkdownLimit/2)
		}
		p.Diagnostics = append(p.Diagnostics, diag.Diagnostic{Severity: diag.SeverityWarning, Code: fmt.Sprint("code-", i), Summary: fmt.Sprint(i, long), Detail: long})
	}
	p.Diagnostics = append(p.Diagnostics, diag.Diagnostic{Severity: diag.SeverityError, Code: "bad", Summary: "This is wrong"})
	p.Changes = append(p.Changes, plans.Change{Topic: "zebra", Action: plans.Update})
	p.Diagnostics = append(p.Diagnostics, effect("zebra", "unclean_leader_election", "Records can be lost", ""))
	got := comment(t, p)
	if len(got) > layout.MarkdownLimit {
		t.Errorf("%d characters", len(got))
	}
	inOrder(t, got, "**Error:** This is wrong", "**Deletes data:**", "**Warning:** Topic &#34;zebra&#34;", "more warnings in the details", "<details>", "… cut for length. The whole plan: ballast show PLAN_FILE", "</details>")
	if n := strings.Count(got[:strings.Index(got, "<details>")], "\n"); n > 35 {
		t.Errorf("%d lines before the details, want at most 35", n)
	}
}

func TestACommentCountsOmittedErrorsAsErrors(t *testing.T) {
	for want, given := range map[string]struct{ errors, warnings int }{
		"**2 more errors in the details**":                    {markdownNotices + 2, 0},
		"**1 more error and 3 more warnings in the details**": {markdownNotices + 1, 3},
		"**1 more warning in the details**":                   {markdownNotices, 1},
	} {
		p := planAddingPartitions(1)
		p.Diagnostics = nil
		for i := range given.errors + given.warnings {
			d := diag.Diagnostic{Severity: diag.SeverityWarning, Code: fmt.Sprint("code-", i), Summary: fmt.Sprint(i)}
			if i < given.errors {
				d.Severity = diag.SeverityError
			}
			p.Diagnostics = append(p.Diagnostics, d)
		}
		inOrder(t, comment(t, p), want, "<details>")
	}
}

func TestOnlyOneLineOfACommentDependsOnTheTime(t *testing.T) {
	taken := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	var first string
	for after, want := range map[time.Duration]string{0: "less than a minute", time.Hour: "1 hour", 47 * time.Hour: "1 day", 72 * time.Hour: "3 days", -time.Hour: "1 hour ahead"} {
		var b strings.Builder
		if err := Markdown(&b, sample(), taken.Add(after)); err != nil {
			t.Fatal(err)
		}
		body, age, _ := strings.Cut(b.String(), agePrefix)
		if !strings.HasPrefix(age, want) {
			t.Errorf("after %s the age is %q, want %q", after, age, want)
		}
		if first == "" {
			first = body
		}
		if body != first {
			t.Errorf("after %s another line differs", after)
		}
	}
}

func TestACommentShowsANewACLOnce(t *testing.T) {
	read := state.ACL{Principal: "User:app", Resource: state.Resource{Kind: state.OnTopic, Name: "fares"}, Operation: state.OpRead, Host: "*"}
	grant := plans.AccessChange{Grantee: config.Grantee{Principal: read.Principal}, Grants: []state.ACL{read}}
	key := plans.Key{Address: plans.AccessAddress(grant.Grantee), Field: plans.FieldACL, Item: read.String()}
	p := &plans.Plan{Access: []plans.AccessChange{grant}, Review: &plans.Review{Keys: []plans.KeyChange{{Key: key, After: plans.Present}}}}
	if got := comment(t, p); strings.Count(got, "fares") != 1 {
		t.Errorf("got %+v, want strings.Count(got, fares) = 1", got)
	}
	p.Review.Keys = nil
	inOrder(t, comment(t, p), "**Grants to**", "fares")
}

func TestACommentListsAGrantUnlessTheMergedChangesShowItInFull(t *testing.T) {
	for name, c := range map[string]struct {
		topic string
		// earlier is the number of changes before the grant, and width is the length of their values.
		earlier, width int
		want           bool
	}{
		"last before the fold": {"fares", layout.FoldTopics - 1, 1, false},
		"folded":               {"fares", layout.FoldTopics, 1, true},
		"last before the cut":  {"fares", 9, 1000, false},
		"cut for length":       {"fares", 10, 1000, true},
		"shortened":            {strings.Repeat("x", 3*maxDiffLine), 0, 0, true},
		"many backticks":       {strings.Repeat("`", 30), 0, 0, true},
	} {
		read := state.ACL{Principal: "User:app", Resource: state.Resource{Kind: state.OnTopic, Name: c.topic}, Operation: state.OpRead, Host: "*"}
		var keys []plans.KeyChange
		for i := range c.earlier {
			keys = append(keys, plans.KeyChange{Key: plans.TopicKey("a", plans.FieldConfig, string(rune('a'+i))), After: strings.Repeat("1", c.width)})
		}
		keys = append(keys, plans.KeyChange{Key: plans.ACLKey(read), After: plans.Present})
		grant := plans.AccessChange{Grantee: config.Grantee{Principal: read.Principal}, Grants: []state.ACL{read}}
		p := &plans.Plan{Access: []plans.AccessChange{grant}, Review: &plans.Review{Keys: keys}}
		if got := strings.Contains(comment(t, p), "**Grants to**"); got != c.want {
			t.Errorf("%s: the grant is listed on its own: %t, want %t", name, got, c.want)
		}
	}
}

func TestASmallChangeOfTheLoadAfterAFailureIsNotShown(t *testing.T) {
	for after, isShown := range map[int]bool{461: false, 463: false, 400: true, 500: true} {
		if words := failoverWords(&plans.FailoverImpact{MostLeadersBefore: 462, MostLeadersAfter: after}); (words != "") != isShown {
			t.Errorf("%d: got %q, want a text: %t", after, words, isShown)
		}
	}
}

// The removal of a DENY rule widens access, even if the same merge also lists that rule as granted.
func TestACommentAlwaysShowsARemovedDenial(t *testing.T) {
	deny := state.ACL{Principal: "User:app", Resource: state.Resource{Kind: state.OnTopic, Name: "fares"}, Operation: state.OpRead, Host: "*", Deny: true}
	p := &plans.Plan{
		Access: []plans.AccessChange{{Grantee: config.Grantee{Principal: deny.Principal}, Revocations: []state.ACL{deny}}},
		Review: &plans.Review{Keys: []plans.KeyChange{{Key: plans.ACLKey(deny), After: plans.Present}}},
	}
	checkShown(t, comment(t, p), true, "will get wider access")
}

func TestACommentHasATimeOnlyIfTheClusterWasRead(t *testing.T) {
	for _, takenAt := range []string{"", "2026-01-01T00:00:00Z"} {
		p := &plans.Plan{Cluster: plans.Cluster{TakenAt: takenAt}}
		checkShown(t, comment(t, p), takenAt != "", " as of ")
		inOrder(t, comment(t, p), "\n\n"+summary(p, p.Review == nil))
	}
}

func TestAMessageIsCutOnlyIfItIsTooLong(t *testing.T) {
	longest := strings.Repeat("ä", maxMessageLength)
	if got := truncateMessage(longest + "."); got != longest {
		t.Errorf("a message that fits becomes %s", got)
	}
	if got := truncateMessage(longest + "ä"); !strings.HasSuffix(got, "ä …") || len([]rune(got)) != maxMessageLength {
		t.Errorf("a longer message becomes %s", got)
	}
}

func TestACommentIsHeadedByTheNameOrTheIDOfItsCluster(t *testing.T) {
	for want, cluster := range map[string]plans.Cluster{"prod": {ID: "abc", Name: "prod"}, "abc": {ID: "abc"}, "ballast": {}} {
		checkShown(t, comment(t, &plans.Plan{Cluster: cluster}), true, "### "+want+":")
	}
}
