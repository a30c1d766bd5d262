package render

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/cmd/ballast/internal/render/layout"
	"ballast/config"
	"ballast/planner/plans"
	"ballast/workflow/merge"
)

func TestAJobFoldsThePendingChangesOfEarlierMerges(t *testing.T) {
	note := merge.Note{
		Key: plans.TopicKey("a", plans.FieldExists, ""), Label: merge.Pending, Reason: "it is old", Opened: time.Unix(1, 0),
	}
	own := merge.Note{
		Key: plans.TopicKey("b", plans.FieldExists, ""), Label: merge.Pending, Reason: "it is new", Own: true,
	}
	var out strings.Builder
	err := MergeNotes(&out, append(slices.Repeat(merge.Notes{note}, layout.FoldTopics+5), own), layout.Options{})
	text := out.String()
	require.NoError(t, err)
	assert.Regexp(t, `^Pending: topic "b"`, text)
	assert.Contains(t, text, "5 more open changes")
}

func TestAJobFoldsItsOwnChangesThatWaitForTheSameReason(t *testing.T) {
	paused := merge.Note{Key: plans.TopicKey("a", plans.FieldReplicas, ""), Label: merge.Pending, Own: true}
	other := paused
	paused.Reason, other.Reason = "it is paused", "a broker is down"
	notes := append(slices.Repeat(merge.Notes{paused}, layout.FoldTopics+5), other)
	for _, full := range []bool{false, true} {
		var out strings.Builder
		require.NoError(t, MergeNotes(&out, notes, layout.Options{Full: full}))
		assert.Contains(t, out.String(), other.Reason)
		checkShownIf(t, !full, out.String(), "5 more open changes")
	}
}

func TestManyCancelledChangesAreFolded(t *testing.T) {
	keys := slices.Repeat([]plans.Key{plans.TopicKey("a", plans.FieldExists, "")}, layout.FoldTopics+2)
	for _, full := range []bool{false, true} {
		t.Run(fmt.Sprintf("full=%v", full), func(t *testing.T) {
			var out strings.Builder
			require.NoError(t, CancelledChanges(&out, keys, layout.Options{Full: full}))
			checkShownIf(t, !full, out.String(), "2 more changes")
		})
	}
}

func TestAReviewSaysWhichSettingsDeleteDataOrRevokeAccess(t *testing.T) {
	retention := plans.TopicKey("a", plans.FieldConfig, "retention.ms")
	consent := plans.TopicKey("a", plans.FieldConsent, "allow_data_loss")
	absent := plans.Key{Address: plans.AccessAddress(config.Grantee{Principal: "User:app"}), Field: plans.FieldAbsent}
	acl := plans.Key{Address: absent.Address, Field: plans.FieldACL, Item: "Read"}
	for _, c := range []struct {
		key         plans.KeyChange
		title, line string
	}{
		{plans.KeyChange{Key: retention, Before: "1", After: "2"}, "1 to change", "      retention.ms  1 -> 2"},
		{
			plans.KeyChange{Key: retention, Before: "2", After: "1", Loss: "records"},
			"deletes data; 1 to change",
			"-     deletes records (cannot be undone)",
		},
		{plans.KeyChange{Key: consent, After: "true"}, "no changes to the cluster", `      allow_data_loss = true`},
		{
			plans.KeyChange{Key: consent, After: "true", Loss: "records"},
			"deletes data",
			`-     lets a pending change delete records`,
		},
		{
			plans.KeyChange{Key: absent, After: plans.Present}, "revokes access",
			`-     is declared absent: it loses all ALLOW rules and quotas`,
		},
		{
			plans.KeyChange{Key: absent, Before: plans.Present},
			"no changes to the cluster",
			`      is no longer declared absent`,
		},
		{plans.KeyChange{Key: acl, Before: plans.Present}, "revokes access", `-     Read is revoked`},
	} {
		inOrder(t, comment(t, &plans.Plan{Review: &plans.Review{Keys: []plans.KeyChange{c.key}}}), ": "+c.title+"\n",
			"\n"+c.line+"\n")
	}
}

func TestAReviewFoldsManySettingsExceptOnAPage(t *testing.T) {
	p := &plans.Plan{Review: &plans.Review{}}
	for i := range layout.FoldTopics + 2 {
		p.Review.Keys = append(p.Review.Keys, plans.KeyChange{
			Key: plans.ConfigKey(strconv.Itoa(i), "segment.ms"), Before: "1", After: strconv.Itoa(i + 2),
		})
	}
	assert.Contains(t, unwrapped(comment(t, p)), "<summary>17 more changes")
	assert.Equal(t, layout.FoldTopics+2, strings.Count(pageOf(t, p), "segment.ms: 1"))
}

func TestTheTitleSaysThatCopiesFillADisk(t *testing.T) {
	for percent, want := range map[float64]bool{99: false, 121: true} {
		t.Run(fmt.Sprintf("percent=%v", percent), func(t *testing.T) {
			p := &plans.Plan{Brokers: []plans.Broker{{ID: 1, BytesIn: 1}}}
			p.Brokers[0].Peak.DiskPercent = &percent
			text := comment(t, p)
			assert.Equal(t, want, strings.Contains(text, "fills a disk"), text)
		})
	}
}
