package e2e

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/test/given"
)

// newBranchWithLostTopic returns a branch whose broker 3 is down. It had the only replica of scratch-0, whereas
// scratch-1 has 1,000 bytes on broker 1.
func newBranchWithLostTopic(t *testing.T) *branch {
	b := newBranchInRacks(t, "r r r", topicA,
		given.Topic("a", given.On(1, 3)), given.Topic("scratch", given.On(3), given.On(1)))
	b.stopBrokers(3)
	return b
}

func absentScratch(maxBytes, more string) string {
	return "absent_topic \"scratch\" {\nmax_bytes = " + maxBytes + "\n" + more + "\n}\n"
}

const unknownSize = "allow_unknown_size = true"

func TestALostTopicIsDeletedOnlyWithConsent(t *testing.T) {
	b := newBranchWithLostTopic(t)
	b.merge(exitPartWay, "no replica to copy from", topicA+dead3)
	b.reviewLive(exitError, topicA+dead3+absentScratch("1000", ""),
		"All replicas of partition 0 are on brokers that are declared dead", unknownSize, "!needs Describe")
	b.git("reset", "--hard", "HEAD~1")
	b.reviewLive(exitDone, topicA+dead3+absentScratch("1000", unknownSize))
	b.job(exitDone, "1 topic deleted")
	assert.Nil(t, b.box.Snapshot().Topic("scratch"))
	b.checkNothingIsOpen()
}

func TestConsentToAnUnknownSizeCoversOnlyLostPartitions(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ hcl, says string }{
		"its broker is only down":   {absentScratch("1000", unknownSize), "Partition scratch-0 has no leader"},
		"the others hold too much":  {dead3 + absentScratch("999", unknownSize), "is too large"},
		"the others hold something": {dead3 + absentScratch("0", unknownSize), "is not empty"},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBranchWithLostTopic(t)
			b.write("main.hcl", topicA+c.hcl)
			assert.Contains(t, unwrapped(b.ballast(exitError, "", "plan", "-target", "topic.scratch")), c.says)
		})
	}
}

func TestASavedDeletionOfALostTopicIsCheckedAgain(t *testing.T) {
	t.Parallel()
	absent := absentScratch("1000", unknownSize)
	for name, meanwhile := range map[string]func(*branch){
		"the other partition grows":    func(b *branch) { require.NoError(b, b.box.Fill("scratch", 1, 2000)) },
		"the broker returns":           func(b *branch) { b.startBroker(3) },
		"the broker is no longer dead": func(b *branch) { b.write("main.hcl", topicA+absent) },
	} {
		t.Run(name, func(t *testing.T) {
			b := newBranchWithLostTopic(t)
			b.write("main.hcl", topicA+dead3+absent)
			file := filepath.Join(t.TempDir(), "plan.json")
			b.ballast(exitDone, "", "plan", "-target", "topic.scratch", "-out", file)
			meanwhile(b)
			code, out, errOut := ballast("apply", "-auto-approve", "-config", b.dir, file)
			assert.NotEqual(t, exitDone, code, out+errOut)
			assert.Contains(t, out+errOut, "scratch")
			assert.NotNil(t, b.box.Snapshot().Topic("scratch"))
		})
	}
}
