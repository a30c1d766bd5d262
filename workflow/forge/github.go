package forge

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"

	"ballast/internal/lists"
)

// github is a repository on GitHub or GitHub Enterprise Server. See https://docs.github.com/rest.
type github struct {
	server
	// repository is OWNER/NAME.
	repository string
}

func newGitHub(s settings) github {
	const permissions = "the permission pull-requests: write"
	return github{server{s.url, "Authorization", "Bearer " + s.token, permissions}, s.repository}
}

type githubUser struct {
	ID   int64  `json:"id"`
	Name string `json:"login"`
}

type githubComment struct {
	ID   int64      `json:"id"`
	Body string     `json:"body"`
	User githubUser `json:"user"`
}

func (c githubComment) posted() posted { return posted{id: c.ID, text: c.Body, author: user(c.User)} }

type githubPull struct {
	Number int    `json:"number"`
	State  string `json:"state"`
	// GitHub's lists have only MergedAt.
	Merged   bool         `json:"merged"`
	MergedAt string       `json:"merged_at"`
	Head     githubBranch `json:"head"`
	Base     githubBranch `json:"base"`
}

type githubBranch struct {
	SHA  string           `json:"sha"`
	Repo githubRepository `json:"repo"`
}

type githubRepository struct {
	FullName string `json:"full_name"`
}

func (g github) path(format string, args ...any) string {
	return "/repos/" + g.repository + fmt.Sprintf(format, args...)
}

func (g github) user(ctx context.Context) (user, error) {
	u, err := get[githubUser](ctx, g.server, "/user")
	return user(u), err
}

func (g github) request(ctx context.Context, number int) (pullRequest, error) {
	p, err := get[githubPull](ctx, g.server, g.path("/pulls/%d", number))
	return pullRequest{isOpen: p.State == "open", head: p.Head.SHA}, err
}

func (g github) mergedRequests(ctx context.Context, commit string, _ int) ([]int, error) {
	pulls, err := get[[]githubPull](ctx, g.server, g.path("/commits/%s/pulls?per_page=%d", commit, pageSize))
	if err != nil {
		return nil, err
	}
	return g.mergedHere(ctx, pulls...)
}

// mergedHere returns the numbers of this repository's merged requests. In a fork, GitHub can list those of the parent.
func (g github) mergedHere(ctx context.Context, pulls ...githubPull) ([]int, error) {
	merged := lists.Filter(pulls, func(p githubPull) bool { return p.Merged || p.MergedAt != "" })
	name := g.repository
	isHere := func(p githubPull) bool { return !differ(p.Base.Repo.FullName, name) }
	if len(merged) > 0 && !slices.ContainsFunc(merged, isHere) {
		// A renamed repository still responds under its old name, but its requests have the new one.
		now, err := get[githubRepository](ctx, g.server, g.path(""))
		if err != nil {
			return nil, err
		}
		name = cmp.Or(now.FullName, name)
	}
	return lists.Map(lists.Filter(merged, isHere), func(p githubPull) int { return p.Number }), nil
}

func (g github) comments(ctx context.Context, number int) ([]posted, error) {
	all, err := getPages[githubComment](ctx, g.server, g.path("/issues/%d/comments?per_page=%d", number, pageSize))
	return lists.Map(all, githubComment.posted), err
}

func (g github) save(ctx context.Context, number int, id int64, text string) (posted, error) {
	method, path := http.MethodPost, g.path("/issues/%d/comments", number)
	if id != 0 {
		method, path = http.MethodPatch, g.path("/issues/comments/%d", id)
	}
	c, err := write[githubComment](ctx, g.server, method, path, text)
	return c.posted(), err
}
