// Package gitea runs examples/one-file/github.yml on a real Gitea, with its real runner and real Kafka, all on
// loopback. `make test-gitea` starts it. Without its flags, the test is skipped.
//
// Gitea cannot download actions here, so testdata has a stand-in for actions/checkout.
//
// Read story_test.go first. server_test.go starts Gitea and its runner, and repository_test.go uses them.
package gitea
