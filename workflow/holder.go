package workflow

import (
	"cmp"
	"context"
	"os"
	"os/user"
	"time"

	"ballast/apply/journal"
	"ballast/merge/git"
)

// Holder describes this process and its command to others that wait for the lock, and to the history.
func Holder(command string) journal.Holder {
	h := journal.Holder{PID: os.Getpid(), Command: command, Since: time.Now().UTC().Truncate(time.Second)}
	if u, err := user.Current(); err == nil {
		h.User = u.Username
	}
	h.User = cmp.Or(os.Getenv("GITHUB_ACTOR"), os.Getenv("GITLAB_USER_LOGIN"), h.User) // all jobs run as one user
	if host, err := os.Hostname(); err == nil {
		h.Host = host
	}
	return h
}

// Commit returns the commit that a command runs from, or "". It asks Git, then the variables of
// GitHub Actions and GitLab CI: a job can check out a later commit than its own.
func (ws *Workspace) Commit(ctx context.Context) string {
	return cmp.Or(gitCommit(ctx, ws.Options.Dir), os.Getenv("GITHUB_SHA"), os.Getenv("CI_COMMIT_SHA"))
}

// gitCommit returns the commit that is checked out in dir, or "". It ends in "-dirty" if
// files in dir are not committed.
func gitCommit(ctx context.Context, dir string) string {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	checkout, err := git.Open(ctx, dir)
	if err != nil {
		return ""
	}
	if changed, err := checkout.Uncommitted(ctx); err != nil || len(changed) > 0 {
		return checkout.Head + "-dirty"
	}
	return checkout.Head
}
