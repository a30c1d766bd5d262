package forge

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"ballast/internal/lists"
)

// api has the requests that ballast sends to a forge.
type api interface {
	// user returns the owner of the token.
	user(ctx context.Context) (user, error)
	request(ctx context.Context, number int) (pullRequest, error)
	// mergedRequests returns the merged pull requests that have a commit. For later, see Client.RequestOf.
	mergedRequests(ctx context.Context, commit string, later int) ([]int, error)
	// comments returns all comments of a pull request, the oldest first.
	comments(ctx context.Context, number int) ([]posted, error)
	// save replaces the text of a comment, or adds a comment if id is 0.
	save(ctx context.Context, number int, id int64, text string) (posted, error)
}

// user is an account on a forge. Either field can be unknown.
type user struct {
	ID   int64
	Name string
}

func (u user) is(other user) bool {
	return (u.ID != 0 && u.ID == other.ID) || (u.Name != "" && strings.EqualFold(u.Name, other.Name))
}

// isApp reports whether the account is that of a GitHub App. No person can register such a name.
func (u user) isApp() bool { return strings.HasSuffix(u.Name, "[bot]") }

type pullRequest struct {
	isOpen bool
	head   string
}

// posted is a comment that a pull request has. The zero value stands for none.
type posted struct {
	id     int64
	text   string
	author user
}

// Comment is a plan or a result. A pull request has at most one of each for a directory and a cluster.
type Comment struct {
	// Text is Markdown.
	Text string
	// IsOptional marks a comment with nothing to say. It goes only to a pull request that already has a plan or a result.
	IsOptional bool

	// Time orders results. A result never replaces one with a later Time.
	Time time.Time
	// State identifies the verdict of a result, whatever its words are.
	State string
	// IsRepeat marks a result that an earlier job may have posted, with more details. If the pull request has a result
	// of the same State, that one stays.
	IsRepeat bool
}

// The first line of a comment has a marker, which finds the comment again, and a stamp with its Time and State.
const (
	planMarker   = "<!-- ballast-plan %s -->"
	resultMarker = "<!-- ballast-apply %s -->"
	stampFormat  = "<!-- time=%d state=%x -->"
)

type stamp struct {
	unixMillis int64
	state      uint32
}

func (c Comment) stamp() stamp {
	return stamp{max(0, c.Time.UnixMilli()), crc32.ChecksumIEEE([]byte(c.State))}
}

func (p posted) stamp() (s stamp) {
	_, afterMarker, _ := strings.Cut(p.text, " -->")
	_, _ = fmt.Sscanf(afterMarker, stampFormat, &s.unixMillis, &s.state) // Without a stamp, a comment counts as old.
	return s
}

// ErrNewerResult is the error for a result that was not posted, because its pull request has a newer one.
var ErrNewerResult = errors.New("the pull request has a newer result. Check the clocks of the runners")

// ErrOtherCheckout is the error for a plan that was not posted, because Review.CheckedOut lacks the request's head.
var ErrOtherCheckout = errors.New("the checkout is not at the pull request's last commit")

// Client posts the comments about one cluster of one directory. It is not safe for concurrent use. Its errors end with
// what to do, and never contain the token.
type Client struct {
	// UnexpectedAuthor is the token's login, if only a new comment has revealed it. No later job can update that comment.
	UnexpectedAuthor string

	api api
	// subject names the directory and the cluster in markers.
	subject string
	jobURL  string
	// author is the account under which the token comments. Until knowsAuthor is true, it is the forge's account for
	// jobs, or unknown.
	author      user
	knowsAuthor bool
	// hasAsked is true once the forge has said whose token it is, or has refused to.
	hasAsked bool
	// needsOwner is true if the token can be neither that of a job nor that of an app, so it must read its owner.
	needsOwner bool
}

// jobAccounts has the authors of the comments that a job posts with its own token. Nobody can register these names.
var jobAccounts = map[string]user{"github": {Name: "github-actions[bot]"}, "gitea": {ID: -2, Name: "gitea-actions"}}

// New returns a client for the forge that the environment names. dir is the configuration's path in the repository,
// and cluster is the value of -cluster, or "". New sends no request. It fails if a variable is missing or invalid.
func New(env Environment, dir, cluster string) (*Client, error) {
	s, err := env.settings()
	if err != nil {
		return nil, err
	}
	c := &Client{subject: strings.TrimSpace(url.QueryEscape(dir) + " " + url.QueryEscape(cluster)), jobURL: env.JobURL()}
	switch s.kind {
	case "github":
		c.api = newGitHub(s)
	case "gitea":
		c.api = newGitea(s)
	default:
		c.api = newGitLab(s)
	}
	if name := env("BALLAST_FORGE_AUTHOR"); name != "" {
		c.author, c.knowsAuthor = user{Name: name}, true
	} else if s.kind == env.ownCI() {
		c.author = jobAccounts[s.kind]
	}
	c.needsOwner = s.kind != "github" && c.author == user{}
	return c, nil
}

// RequestOf returns the number of this repository's merged pull request that has brought a commit of the main branch,
// or 0 if there is none. later is the request of a later commit, or 0. A rebase merge may have brought both commits.
func (c *Client) RequestOf(ctx context.Context, commit string, later int) (int, error) {
	var numbers []int
	err := retry(ctx, func() (err error) {
		numbers, err = c.api.mergedRequests(ctx, commit, later)
		return err
	})
	switch {
	case err != nil, len(numbers) == 0:
		return 0, err
	case slices.Contains(numbers, later):
		return later, nil
	}
	return numbers[0], nil
}

// PostPlan adds or replaces the plan of a pull request. Somebody can run an old job again, and the plan that was
// approved must then stay. In that case, the error is a NoCommentError or ErrOtherCheckout.
func (c *Client) PostPlan(ctx context.Context, r Review, plan Comment) error {
	return retry(ctx, func() error {
		now, err := c.api.request(ctx, r.Number)
		switch {
		case err != nil:
			return err
		case !now.isOpen:
			return errNotOpen
		case differ(r.Head, now.head):
			return errOldHead
		case len(r.CheckedOut) > 0 && lists.All(r.CheckedOut, func(commit string) bool { return differ(commit, now.head) }):
			return ErrOtherCheckout
		}
		return c.post(ctx, r.Number, planMarker, plan)
	})
}

// PostResult adds or replaces the result of a pull request that RequestOf has returned. Without an error, the request
// has this result, or does not need it.
func (c *Client) PostResult(ctx context.Context, number int, result Comment) error {
	return retry(ctx, func() error { return c.post(ctx, number, resultMarker, result) })
}

func (c *Client) post(ctx context.Context, number int, marker string, comment Comment) error {
	if err := c.findAuthor(ctx); err != nil {
		return err
	}
	all, err := c.api.comments(ctx, number)
	if err != nil {
		return err
	}
	// Anybody can write a comment with ballast's marker.
	own := lists.Filter(all, func(p posted) bool { return c.author.is(p.author) })
	old, hasPlan := c.latest(own, marker), c.latest(own, planMarker).id != 0
	shown := old
	if old.id == 0 && !c.knowsAuthor { // An app can edit nothing then, and must not add the same result every hour.
		shown = c.latest(lists.Filter(all, func(p posted) bool { return p.author.isApp() }), marker)
	}
	s := comment.stamp()
	switch {
	case comment.IsOptional && shown.id == 0 && !hasPlan:
		return nil
	case comment.IsRepeat && shown.id != 0 && shown.stamp().state == s.state:
		return nil
	case old.stamp().unixMillis > s.unixMillis:
		return ErrNewerResult
	}
	text := fmt.Sprintf(marker+stampFormat, c.subject, s.unixMillis, s.state) + "\n" + comment.Text
	if c.jobURL != "" {
		text += "\n[The job](" + c.jobURL + ")\n"
	}
	saved, err := c.api.save(ctx, number, old.id, text)
	if err == nil && !c.knowsAuthor {
		if !c.author.is(saved.author) {
			c.UnexpectedAuthor = saved.author.Name
		}
		c.author, c.knowsAuthor = saved.author, true
	}
	return err
}

// findAuthor asks the forge once whose token it is. It does not respond to that for the token of a job or an app.
func (c *Client) findAuthor(ctx context.Context) error {
	if c.knowsAuthor || c.hasAsked {
		return nil
	}
	owner, err := c.api.user(ctx)
	switch {
	case err == nil:
		c.author, c.knowsAuthor = owner, true
	case c.needsOwner && hasStatus(err, http.StatusForbidden),
		!hasStatus(err, http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound):
		return err
	}
	c.hasAsked = true
	return nil
}

// latest returns the last comment that begins with a marker.
func (c *Client) latest(comments []posted, marker string) posted {
	for _, p := range slices.Backward(comments) {
		if strings.HasPrefix(p.text, fmt.Sprintf(marker, c.subject)) {
			return p
		}
	}
	return posted{}
}
