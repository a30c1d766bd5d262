package e2e

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
	"ballast/test/slow"
)

// The cluster has general warnings: a topic with two replicas, a grant without its topic, and a config without effect.
// No review of another change repeats them.
func TestTwentyHarmlessPullRequestsShowNoWarning(t *testing.T) {
	slow.Test(t, "runs many commands")
	t.Parallel()
	b := startBranch(t, clusterInUse())
	files := `
defaults {
  partitions          = 3
  replication_factor  = 3
  min_insync_replicas = 2
}
topic "orders" { config = { "retention.ms" = "7d" } }
topic "legacy" {
  replication_factor = 2
  config             = { "min.compaction.lag.ms" = "1h" }
}
principal "User:shop" { writes = ["orders", "long-gone"] }
# more`
	b.commit(files)
	b.ballast(exitDone, "Warning:", "apply", "-auto-approve")
	b.job(exitDone, "", "-since", "HEAD")
	out := b.ballast(exitDone, "unrelated to drift. See `ballast status", "drift")
	assert.NotContains(t, out, "Warning:", "drift shows a warning, want only their count")
	add := func(block string) [2]string { return [2]string{"# more", block + "\n# more"} }
	for _, edit := range [20][2]string{
		add(`topic "refunds" {}`),
		{`"long-gone"`, `"long-gone", "refunds"`},
		add(`
			principal "User:books" {
				reads = ["orders"]
				groups = ["books"]
			}`),
		{`"7d"`, `"8d"`},
		{`"8d"`, `"8d", "max.message.bytes" = "2MB"`},
		add(`topic "prices" { config = { "cleanup.policy" = "compact" } }`),
		add(`
			topic "clicks" {
				keyed = false
			}
			principal "User:web" { writes = ["clicks"] }`),
		{"keyed = false", "keyed = false\n partitions = 6"},
		{`"1h"`, `"1h", "compression.type" = "zstd"`},
		add(`quota "User:shop" { producer_byte_rate = "50MB/s" }`),
		{"50MB/s", "80MB/s"},
		{`reads = ["orders"]`, `reads = ["order*"]`},
		{`["clicks"]`, `["clicks", "prices"]`},
		{`["clicks", "prices"]`, `["clicks"]`},
		add(`
			policy "small" {
				condition = topic.partitions <= 100
				error_message = "Too many"
			}`),
		add("# The shop's topics."),
		{"replication_factor = 2", "replication_factor = 3"},
		add(`broker "4" { leaders = false }`),
		{"leaders = false", "drain = true"},
		{`"long-gone", `, ""},
	} {
		b.takeSnapshot()
		files = strings.Replace(files, edit[0], edit[1], 1)
		b.commit(files)
		out := b.review(exitDone, "") + b.job(exitDone, "")
		assert.NotContains(t, out, "Warning:", "%q", edit)
		assert.NotContains(t, out, "Affects clients", "%q", edit)
	}
	b.ballast(exitDone, "No drift", "drift")
}

// clusterInUse returns six brokers with disks and ACLs, and two topics that are written.
func clusterInUse() *state.Snapshot {
	s := given.WithACLs(sandbox.Empty(6, 3))
	for _, r := range []state.Resource{
		state.WholeCluster, {Kind: state.OnGroup, Name: "*"}, {Kind: state.OnTopic, Name: "*"},
	} {
		s.Access.ACLs = append(s.Access.ACLs, state.ACL{
			Principal: "User:ANONYMOUS", Resource: r, Operation: state.OpAll, Host: "*",
		})
	}
	legacy := given.SizedTopic("legacy", 60e6, given.On(1, 2), given.On(2, 3), given.On(3, 4))
	orders := given.SizedTopic("orders", 60e6, given.On(1, 2, 3), given.On(2, 3, 4), given.On(3, 4, 5))
	s.Topics = []state.Topic{given.WithWriteRate(legacy, 100), given.WithWriteRate(orders, 100)}
	return s
}

func TestAReviewShowsTheUnmanagedBlockInsteadOfEachTopic(t *testing.T) {
	b := newBranch(t, "")
	out := b.reviewOf(exitDone, `+  replicas = "place"`, `unmanaged { replicas = "place" }`)
	assert.NotContains(t, out, "= {}", "the review lists rules of undeclared topics, want only their cause")
}
