package merge

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/config"
	"ballast/state"
)

func TestOnlyTheLatestSkippedCommitsAreRead(t *testing.T) {
	v, reads := versionOf(t, `topic "a" {}`, config.Part{}), 0
	s, err := ReadSkipped(Versions{v}, make([]state.AppliedCommit, maxSkipped+3), v,
		func(string, string, config.Part) (*Version, error) {
			reads++
			return new(*v), nil
		}, func() bool { return true })
	require.NoError(t, err)
	assert.Equal(t, maxSkipped, reads)
	notes := s.unreadNotes()
	require.Len(t, notes, 1)
	assert.True(t, notes[0].Own, "want one note that fails the job")
}

func TestASlowDraftDoesNotHoldUpTheJob(t *testing.T) {
	v := versionOf(t, `topic "a" {}`, config.Part{})
	var drafts []*Version
	isLate := false
	read := func(_, _ string, only config.Part) (*Version, error) {
		isLate = len(drafts) > 0
		drafts = append(drafts, versionOf(t, `
			---
			topic "t1" {}`, only))
		return drafts[len(drafts)-1], nil
	}
	s, err := ReadSkipped(Versions{v}, make([]state.AppliedCommit, 5), v, read, func() bool { return !isLate })
	require.NoError(t, err)
	require.Len(t, drafts, 2)
	assert.Len(t, drafts[0].Desired.Topics, 1, "topics read in time")
	assert.Empty(t, drafts[1].Desired.Topics, "topics read too late")
	assert.Equal(t, 4, s.unread, "unread commits")
}

func TestTheCommitAfterUnreadOnesCannotDelete(t *testing.T) {
	base, head := versionOf(t, `topic "a" {}`, config.Part{}), versionOf(t, `absent_topic "a" {}`, config.Part{})
	read := func(string, string, config.Part) (*Version, error) { return new(*base), nil }
	for _, isInTime := range []bool{true, false} {
		s, err := ReadSkipped(Versions{base}, make([]state.AppliedCommit, 1), head, read, func() bool { return isInTime })
		require.NoError(t, err)
		assert.Equal(t, isInTime, s.whyCommitCannotDelete(head.Commit, nil) == "")
	}
}

func TestAFolderWithErrorsDoesNotHideThatCommitsAreUnread(t *testing.T) {
	base := versionOf(t, "---\ntopic \"t1\" {}", config.Part{})
	head := versionOf(t, "---\nabsent_topic \"t1\" {}", config.Part{})
	for text, canDelete := range map[string]bool{"---\ntopic {": false, "---\ntopic \"t2\" {}": true} {
		between := versionOf(t, text, config.Part{})
		read := func(string, string, config.Part) (*Version, error) { return new(*between), nil }
		commits := make([]state.AppliedCommit, maxSkipped+1)
		s, err := ReadSkipped(Versions{base}, commits, head, read, func() bool { return true })
		require.NoError(t, err)
		assert.Equal(t, canDelete, s.whyCommitCannotDelete(head.Commit, nil) == "", text)
	}
}
