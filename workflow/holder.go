package workflow

import (
	"cmp"
	"context"
	"os"
	"os/user"
	"time"

	"ballast/apply/journal"
	"ballast/workflow/forge"
	"ballast/workflow/internal/git"
)

// Holder describes this process as the holder of the journal's lock. Runs that wait for the lock show the
// description, and so does `ballast history`.
func Holder(command string) journal.Holder {
	h := journal.Holder{PID: os.Getpid(), Command: command, Since: time.Now().UTC().Truncate(time.Second)}
	if u, err := user.Current(); err == nil {
		h.User = u.Username
	}
	// In CI, all jobs run as the same system user, so the name of the person who started the job is more
	// useful.
	h.User = cmp.Or(os.Getenv("GITHUB_ACTOR"), os.Getenv("GITLAB_USER_LOGIN"), h.User)
	if host, err := os.Hostname(); err == nil {
		h.Host = host
	}
	h.URL = forge.Environment(os.Getenv).JobURL()
	return h
}

// commit returns the commit that the configuration comes from, or "" if it is unknown. The result can end in
// "-dirty", as gitCommit describes.
//
// The variables of GitHub Actions and GitLab CI are used only if git has no response. They name the commit that started
// the job, but the job may have checked out a later commit.
func (ws *workspace) commit(ctx context.Context) string {
	return cmp.Or(gitCommit(ctx, ws.Options.Dir), os.Getenv("GITHUB_SHA"), os.Getenv("CI_COMMIT_SHA"))
}

// gitCommit returns the commit that is checked out in dir, or "". It appends "-dirty" if Checkout.Uncommitted
// finds changes in dir, or fails.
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
