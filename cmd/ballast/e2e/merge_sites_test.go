package e2e

import (
	"testing"

	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
	"ballast/test/slow"
)

// Brokers 1 to 4 each have a rack of their own. The topic has both of its replicas in the east.
func TestAMergeFollowsSites(t *testing.T) {
	slow.Test(t, "runs many jobs")
	t.Parallel()
	snap := sandbox.Empty(4, 4)
	snap.Topics = []state.Topic{given.SizedTopic("a", 1e6, given.On(1, 2))}
	const (
		topic = "topic \"a\" {}\n"
		east  = "site \"east\" { racks = [\"r1\", \"r2\"] }\n"
	)
	b := startBranch(t, snap)
	b.commit(topic)
	b.job(exitDone, "", "-since", "HEAD")

	// Rack r4 does not belong to any site. That stops the placement, but not the change of the config.
	const withConfig = `
		topic "a" {
			config = { "segment.ms" = "1d" }
		}
	`
	b.merge(exitPartWay, `Rack "r4" does not belong to any site`, withConfig+east+`site "west" { racks = ["r3"] }`)
	b.checkConfig("a", "segment.ms", "86400000")

	b.merge(exitDone, "1 replica copied", withConfig+east+`site "west" { racks = ["r3", "r4"] }`)
	b.ballast(exitDone, "", "plan", "-detailed-exitcode")
}
