package forge

import (
	"context"
	"slices"
	"time"
)

// authorship has the parts of a commit that a rebase keeps.
type authorship struct {
	message string
	date    time.Time
}

// rebasable is a commit in the JSON of a forge.
type rebasable interface{ authorship() authorship }

// requestIfRebased returns the request later if a commit is a copy of one of its own, which are listed at a path.
// After their own rebase, Gitea and GitLab know a request only by its last commit.
func requestIfRebased[C rebasable](ctx context.Context, s server, commit C, later int, path string) ([]int, error) {
	proposed, err := getPages[C](ctx, s, path)
	isOriginal := func(other C) bool {
		a, b := commit.authorship(), other.authorship()
		return a.message == b.message && a.date.Equal(b.date)
	}
	if slices.ContainsFunc(proposed, isOriginal) {
		return []int{later}, nil
	}
	return nil, err
}
