package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var (
	diffObject = regexp.MustCompile(`(?m)^ *[-+~!] (?:topic|principal|quota|scram_credential) ".*(?:\n[-+! ] +\S.*)*`)
	blockPlace = regexp.MustCompile(` \(\S+\.hcl:\d+\)`)
	planTitle  = regexp.MustCompile(`(?m)^(?:Plan|### lab): (.*?)\.?$`)
)

// notationOf returns the objects and the title of a plan, without what only a terminal has.
func notationOf(output string) []string {
	var parts []string
	for _, object := range diffObject.FindAllString(output, -1) {
		parts = append(parts, unwrapped(strings.Replace(blockPlace.ReplaceAllString(object, ""), "~", "!", 1)))
	}
	return append(parts, planTitle.FindStringSubmatch(output)[1])
}

func TestAPlanAReviewAndAJobShowAChangeAlike(t *testing.T) {
	b := newBranch(t, topicA+topicB+`principal "User:old" { reads = ["a"] }`, readACL("User:old", "a"))
	b.apply(exitDone, "")
	b.keepPasswords("app.1")
	b.commit(topicWith("a", retentionOf("1h"), consentTo("1h")) + topicC + loginOf("app", "1") + quotaOf("1MB/s") + `
		absent_topic "b" { max_bytes = "1GB" }
		principal "User:old" { writes = ["c"] }`)
	want := notationOf(b.ballast(exitDone, "", "plan", "-base", "HEAD~1", "-format", "markdown"))
	require.Len(t, want, 7)
	assert.Equal(t, want, notationOf(b.ballast(exitDone, "This merge deletes data:", "plan", "-base", "HEAD~1")))
	assert.Equal(t, want, notationOf(b.ballast(exitDone, "This plan revokes access:", "plan")))
	assert.Equal(t, want[:3], notationOf(b.ballast(exitDone, "", "plan", "-quiet"))[:3])
	job := b.job(exitDone, "")
	assert.Equal(t, want, notationOf(job))
	assert.Contains(t, unwrapped(job), "1 login changed, 1 quota changed")
}

func TestRetiringAServiceShowsEachOfItsPartsOnce(t *testing.T) {
	b := newBranchWithLogin(t)
	b.merge(exitDone, "", loginOf("app", "1")+quotaOf("5MB/s"))
	review := b.reviewOf(exitDone, `- quota "User:app"`, `absent_principal "User:app" {}`)
	report := filepath.Join(t.TempDir(), "result.md")
	for _, out := range []string{review, b.job(exitDone, "", "-report", report)} {
		assert.Contains(t, out, "Plan: revokes access; deletes 1 login, deletes 1 quota.")
		assert.Equal(t, 1, strings.Count(out, "producer_byte_rate"), out)
	}
	result, err := os.ReadFile(report)
	require.NoError(t, err)
	assert.Contains(t, string(result), `**Deleted** scram`)
}
