package forge

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"os"
	"strconv"
	"strings"

	"ballast/internal/textfile"
)

// Environment returns the value of an environment variable, as os.Getenv does. It is the only source of this package's
// settings, so no file of a pull request can choose where the token goes. docs/reference/comments.md lists them.
type Environment func(name string) string

// tokenVariables has the variable with the token for each value of BALLAST_FORGE.
var tokenVariables = map[string]string{"github": "GITHUB_TOKEN", "gitea": "GITEA_TOKEN", "gitlab": "GITLAB_TOKEN"}

// TakeTokens removes the forges' tokens from the environment of this process, so that neither a child process nor the
// configuration's env() gets them. Only the returned Environment still has them.
func TakeTokens() Environment {
	tokens := map[string]string{}
	for _, name := range tokenVariables {
		tokens[name] = os.Getenv(name)
		_ = os.Unsetenv(name) // It fails only for an invalid name.
	}
	return func(name string) string { return cmp.Or(tokens[name], os.Getenv(name)) }
}

// ownCI returns the forge whose own CI runs this job, or "". Gitea also sets GitHub's variables.
func (env Environment) ownCI() string {
	switch {
	case env("GITEA_ACTIONS") != "":
		return "gitea"
	case env("GITHUB_ACTIONS") != "":
		return "github"
	case env("GITLAB_CI") != "":
		return "gitlab"
	}
	return ""
}

// JobURL returns the web page of this job, or "". Besides the forges' own CI, it knows Jenkins.
func (env Environment) JobURL() string {
	server, repository, run := env("GITHUB_SERVER_URL"), env("GITHUB_REPOSITORY"), env("GITHUB_RUN_ID")
	if env.ownCI() == "gitea" && run != env("GITHUB_RUN_NUMBER") {
		run = "" // Gitea links a run by its number before 1.26, and by its id since then. No variable has the version.
	}
	actions := ""
	if server != "" && repository != "" && run != "" {
		actions = strings.TrimSuffix(server, "/") + "/" + repository + "/actions/runs/" + run
	}
	return cmp.Or(env("BALLAST_JOB_URL"), actions, env("CI_JOB_URL"), env("BUILD_URL"))
}

// PushedCommit returns the commit whose merge has started this job, or "" if something else has, such as a schedule.
// Only a forge's own CI says that. In any other, the result is head.
func (env Environment) PushedCommit(head string) string {
	switch {
	case env.ownCI() == "":
		return head
	case env("GITHUB_EVENT_NAME") == "push":
		return env("GITHUB_SHA")
	case env("CI_PIPELINE_SOURCE") == "push":
		return env("CI_COMMIT_SHA")
	}
	return ""
}

// Review names the pull request that a job reviews.
type Review struct {
	Number int
	// Head was the request's last commit when the job was created. It is "" if that is unknown.
	Head string
	// ChoosesCheckout is true if a step of the job has checked out the files. It may have chosen another branch.
	ChoosesCheckout bool
	// CheckedOut stands in for an unknown Head. If the caller sets it, the request's last commit must be one of these.
	CheckedOut []string
}

// NoCommentError says why a review rightly posts nothing. It is not a failure.
type NoCommentError string

func (e NoCommentError) Error() string { return string(e) }

const (
	errFork    NoCommentError = "the pull request comes from a fork"
	errQueue   NoCommentError = "this job belongs to a merge queue"
	errNotOpen NoCommentError = "the pull request is merged or closed, so it keeps its plan"
	errOldHead NoCommentError = "the pull request has a newer commit"
)

// Review returns the pull request of this job. For a fork or a merge queue, it also returns a NoCommentError.
func (env Environment) Review() (r Review, err error) {
	number := env("BALLAST_FORGE_REQUEST")
	targetProject := cmp.Or(env("CI_MERGE_REQUEST_PROJECT_ID"), env("CI_PROJECT_ID"))
	switch {
	case number != "":
	case env("GITHUB_EVENT_NAME") == "merge_group", env("CI_MERGE_REQUEST_EVENT_TYPE") == "merge_train":
		return r, errQueue
	case strings.HasPrefix(env("GITHUB_EVENT_NAME"), "pull_request"):
		return env.reviewInEvent()
	case differ(env("CI_MERGE_REQUEST_SOURCE_PROJECT_ID"), targetProject):
		return r, errFork
	default:
		// The first variable is set only if the job's own commit is a merge with the target branch.
		r.Head = cmp.Or(env("CI_MERGE_REQUEST_SOURCE_BRANCH_SHA"), env("CI_COMMIT_SHA"))
		number = env("CI_MERGE_REQUEST_IID")
	}
	if r.Number, err = strconv.Atoi(number); err != nil || r.Number <= 0 {
		return r, errors.New("the pull request is unknown. Set BALLAST_FORGE_REQUEST to its number")
	}
	return r, nil
}

// reviewInEvent reads the pull request from the event that has started a job of GitHub or Gitea.
func (env Environment) reviewInEvent() (Review, error) {
	var event struct {
		Pull githubPull `json:"pull_request"`
	}
	text, err := textfile.ReadFile(env("GITHUB_EVENT_PATH"), textfile.MaxDocumentBytes)
	if err = cmp.Or(err, json.Unmarshal(text, &event)); err != nil {
		return Review{}, fmt.Errorf("cannot read GITHUB_EVENT_PATH (%w). Set BALLAST_FORGE_REQUEST instead", err)
	}
	r := Review{Number: event.Pull.Number, Head: event.Pull.Head.SHA, ChoosesCheckout: event.Pull.Head.SHA != ""}
	switch {
	case event.Pull.State == "closed": // A new title starts a job, too.
		return Review{}, errNotOpen
	case differ(event.Pull.Head.Repo.FullName, env("GITHUB_REPOSITORY")):
		return r, errFork
	}
	return r, nil
}

// differ reports whether two names are both known, and not the same. Forges ignore the case of names.
func differ(a, b string) bool { return a != "" && b != "" && !strings.EqualFold(a, b) }

// settings say how to reach a repository.
type settings struct{ kind, url, repository, branch, token string }

// settings reads ballast's own variables, and completes them with those of the forge's own CI.
func (env Environment) settings() (settings, error) {
	s := settings{
		kind:       cmp.Or(env("BALLAST_FORGE"), env.ownCI()),
		url:        env("BALLAST_FORGE_URL"),
		repository: env("BALLAST_FORGE_REPOSITORY"),
	}
	tokenVariable, isKnown := tokenVariables[s.kind]
	if !isKnown {
		return s, errors.New("the forge is unknown. Set BALLAST_FORGE to github, gitea or gitlab")
	}
	s.token = env(tokenVariable)
	switch {
	case s.kind != env.ownCI():
	case s.kind == "gitlab":
		s.url, s.repository = cmp.Or(s.url, env("CI_API_V4_URL")), cmp.Or(s.repository, env("CI_PROJECT_ID"))
		s.branch = cmp.Or(env("CI_COMMIT_BRANCH"), env("CI_DEFAULT_BRANCH"))
	default:
		s.url, s.repository = cmp.Or(s.url, env("GITHUB_API_URL")), cmp.Or(s.repository, env("GITHUB_REPOSITORY"))
		s.token = cmp.Or(s.token, env("GITHUB_TOKEN"))
	}
	s.url, s.token = strings.TrimSuffix(s.url, "/"), strings.TrimSpace(s.token)
	switch {
	case s.token == "" && env.ownCI() == "gitlab":
		return s, fmt.Errorf("%s is not set. Add this variable, and do not protect it", tokenVariable)
	case s.token == "":
		return s, fmt.Errorf("%s is not set. Set it to a token that can comment", tokenVariable)
	case !isPlainURL(s.url):
		return s, errors.New("the forge's address is missing or invalid. " +
			"Set BALLAST_FORGE_URL to the root of its API, without credentials")
	case s.repository == "":
		return s, errors.New("the repository is unknown. Set BALLAST_FORGE_REPOSITORY to OWNER/NAME")
	}
	return s, nil
}

// isPlainURL reports whether a text is a web address that messages can show.
func isPlainURL(text string) bool {
	u, err := url.Parse(text)
	return err == nil && (u.Scheme == "https" || u.Scheme == "http") && u.Host != "" && u.User == nil && u.RawQuery == ""
}
