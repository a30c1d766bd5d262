package e2e

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
	"ballast/test/wait"
)

// In these tests, drift exits with 2 only if somebody must act.

// commitDaysAgo is like commit, for a merge in the past.
func (b *branch) commitDaysAgo(days int, hcl string) {
	b.commit(hcl)
	when := fmt.Sprint("test <test@example.com> ", time.Now().AddDate(0, 0, -days).Unix(), " +0000")
	commit := fmt.Sprintf("tree %s\nparent %s\nauthor %s\ncommitter %[3]s\n\nchange\n",
		b.git("rev-parse", "HEAD^{tree}"), b.git("rev-parse", "HEAD~1"), when)
	b.git("reset", "--quiet", b.gitWith(commit, "hash-object", "-w", "-t", "commit", "--stdin"))
}

func TestAMergeThatNoJobHasSeenForADayIsDrift(t *testing.T) {
	b := newBranch(t, topicA)
	b.commitDaysAgo(2, topicWith("a", segmentOf("2h")))
	b.commit(topicWith("a", segmentOf("1h")))
	b.ballast(exitChanges, "CI", "drift")
	b.ballast(exitChanges, `"overdue": true`, "drift", "-json")
	b.setByHand("a", segment, anHour)
	b.ballast(exitDone, "No drift", "drift")
}

func TestAnOldMergeThatWaitsInAPauseIsNotDrift(t *testing.T) {
	b := newBranch(t, topicA)
	b.ballast(exitDone, "", "pause")
	b.commitDaysAgo(2, topicWith("a", "replication_factor = 3"))
	b.job(exitPartWay, "paused")
	b.ballast(exitDone, "1 pending change", "drift")
	b.commit(topicWith("a", "replication_factor = 4"))
	b.ballast(exitDone, "1 pending change", "drift")
}

func TestAHeldMinISRIsDriftOnceItsCopyHasEnded(t *testing.T) {
	b := newBranch(t, topicA)
	b.box.StallMove("a", 0)
	b.setByHand("a", state.MinISRConfig, "3")
	b.commit(topicWith("a", "replication_factor = 3", "min_insync_replicas = 3"))
	b.applyUntil(aMoves, "-changed")(os.Kill)
	b.ballast(exitDone, "", "drift")
	b.box.ResumeMove("a", 0)
	wait.Until(t, "the copy has ended", func() bool { return !aMoves(b.box.Snapshot()) })
	assert.NotContains(t, b.followDrift("To restore it"), "0 differences")
	b.checkConfig("a", state.MinISRConfig, "3")
	b.ballast(exitDone, "No drift", "drift")
}

// startBranchInRacks starts three brokers in three racks, with the topics a and b on all of them.
func startBranchInRacks(t *testing.T, edit func(*state.Snapshot)) *branch {
	t.Parallel()
	snap := sandbox.Empty(3, 3)
	snap.Topics = []state.Topic{given.Topic("a", given.On(1, 2, 3)), given.Topic("b", given.On(2, 3, 1))}
	edit(snap)
	return startBranch(t, snap)
}

func TestABrokerWithoutARackHidesNoOtherDrift(t *testing.T) {
	b := startBranchInRacks(t, func(s *state.Snapshot) { s.Brokers[2].Rack = "" })
	const spread = "defaults {\nreplicas { rack_spread = \"distinct\" }\n}\n"
	b.commit(spread + topicWith("a", segmentOf("1h")) + topicB + topicC)
	out := b.ballast(exitChanges, "3 differences", "drift")
	assert.Equal(t, 1, strings.Count(out, "broker.rack"), out)
	assert.Contains(t, out, segment)
}

func TestADeletedTopicIsDriftAlthoughItCannotBePlaced(t *testing.T) {
	b := startBranchInRacks(t, func(s *state.Snapshot) { given.Down(s, 3) })
	b.commit(topicWith("a", "partitions = 1", "replication_factor = 3") + topicB)
	b.ballast(exitDone, "broker 3 is down", "drift")
	require.NoError(t, b.box.ForeignDelete("a"))
	b.ballast(exitChanges, `"kind": "missing"`, "drift", "-json")
}

func TestReplicasOnAnUnregisteredBrokerAreDriftUntilAMergeReplacesThem(t *testing.T) {
	b := startBranchInRacks(t, func(s *state.Snapshot) {
		s.Topics = []state.Topic{given.Topic("a", given.On(1, 3))}
		given.Down(s, 3).Brokers[2].Unregistered = true
	})
	b.commit(topicA)
	b.job(exitDone, "", "-since", "HEAD")
	b.ballast(exitChanges, "broker 3 is no longer registered", "drift")
	b.commit(topicA + `broker "3" { dead = true }`)
	b.ballast(exitDone, "1 pending change", "drift")
}

func TestDriftShowsWhatItDoesNotFailFor(t *testing.T) {
	b := startBranchInRacks(t, func(s *state.Snapshot) {
		given.WithACLs(s, readACL("User:app", "a")).Topics[1] = given.LedBy(s.Topics[1], 1)
	})
	b.commit(topicWith("a", `leaders { racks = ["renamed"] }`) + topicB + appReadsA)
	out := b.ballast(exitDone, "ballast elect", "drift")
	assert.Contains(t, out, `"renamed"`)
}

// With ZooKeeper, a broker stays listed after its replicas have gone offline, and after it has closed its port.
func TestDriftWaitsForTheEndOfAShutdown(t *testing.T) {
	onRemote(t, scene{}, func(r *remote) {
		require.NoError(r, r.FailLogDir(3, ""))
		r.fail(sandbox.Refused, 3)
		r.expect(exitError, "drift")
		time.AfterFunc(5*time.Second, func() { assert.NoError(r, r.StopBroker(3)) })
		r.expect(exitDone, "drift")
	})
}
