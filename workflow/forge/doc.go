// Package forge posts ballast's comments on the pull requests of GitHub, Gitea and GitLab. No other package knows these
// services, or has their tokens. Package workflow decides what is posted, and when.
//
// Read client.go first. It has the rules that all forges share:
//
//	environment.go  finds the forge, the token and the job in environment variables
//	client.go       finds ballast's own comment, and decides whether to replace it
//	github.go       has the requests to GitHub
//	gitea.go        has the requests in which Gitea differs from GitHub
//	gitlab.go       has the requests to GitLab
//	http.go         limits the time of a request, retries it, and describes its errors
//
// Package forgetest simulates all three.
package forge
