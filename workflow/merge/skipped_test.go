package merge

import (
	"testing"

	"ballast/config"
	"ballast/state"
)

func TestOnlyTheLatestSkippedCommitsAreRead(t *testing.T) {
	v, reads := versionOf(t, `topic "a" {}`, config.Part{}), 0
	s, err := ReadSkipped(Versions{v}, make([]state.AppliedCommit, maxSkipped+3), v, func(string, string, config.Part) (*Version, error) {
		reads++
		return new(*v), nil
	})
	if err != nil {
		t.Fatal(err)
	}
	expectEqual(t, "reads", reads, maxSkipped)
	if notes := s.notes(nil, s.last, cluster("")); len(notes) != 1 || !notes[0].Own {
		t.Errorf("got %+v, want one note that fails the job", notes)
	}
}
