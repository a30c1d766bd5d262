package e2e

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"ballast/test/slow"
)

// TestRandomHistoriesLeaveNoDrift merges random edits of placement rules and broker blocks on a healthy cluster. After
// a green review, the job must pass, and drift must be quiet.
func TestRandomHistoriesLeaveNoDrift(t *testing.T) {
	slow.Test(t, "plays many random merges")
	t.Parallel()
	for seed := *historySeed; seed < *historySeed+uint64(*historyCount+2)/3; seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			b := newBranchInRacks(t, []string{"x x y y z z", "x y z x y"}[random.IntN(2)], "")
			files := placementFiles{}
			for range 6 {
				files.editTopic(random)
			}
			b.merge(exitDone, "", files.String())
			for range 8 {
				files = b.mergeRandomPlacement(files, random)
			}
		})
	}
}

// placementFiles has the line that each block has for a subject.
type placementFiles map[placementSubject]string

type placementSubject struct{ block, subject string }

const drainLine = "drain = true"

var (
	placedTopics = []string{"a", "b", "c"}
	brokerLines  = []string{drainLine, drainLine, "leaders = false", "weight = 2"}
	ruleLines    = map[string][]string{
		"replicas": {"", `balance = "topic"`, `rack_spread = "none"`},
		"leaders": {
			"", `balance = "topic"`, `racks = ["x"]`, `racks = ["z", "y"]`, "brokers = [4]",
			"racks = [\"y\"]\nrequired = true",
		},
	}
)

func (f placementFiles) editTopic(random *rand.Rand) {
	topic, subject := placedTopics[random.IntN(len(placedTopics))], []string{"replicas", "leaders"}[random.IntN(2)]
	f[placementSubject{topic, subject}] = ruleLines[subject][random.IntN(len(ruleLines[subject]))]
}

// editBroker adds or removes a line of a broker block, and reports whether that begins a drain.
func (f placementFiles) editBroker(random *rand.Rand) (drains bool) {
	at := placementSubject{fmt.Sprint(2 + random.IntN(2)), brokerLines[random.IntN(len(brokerLines))]}
	if f[at] != "" {
		delete(f, at)
		return false
	}
	f[at] = at.subject
	return at.subject == drainLine
}

func (f placementFiles) String() string {
	var blocks []string
	for i, name := range placedTopics {
		blocks = append(blocks, topicWith(name, "partitions = 6", fmt.Sprint("replication_factor = ", 2+i%2),
			"replicas {", f[placementSubject{name, "replicas"}], "}", "leaders {", f[placementSubject{name, "leaders"}], "}"))
	}
	for _, id := range []string{"2", "3"} {
		blocks = append(blocks, fmt.Sprintf("broker %q {", id))
		for _, line := range slices.Compact(slices.Clone(brokerLines)) {
			blocks = append(blocks, f[placementSubject{id, line}])
		}
		blocks = append(blocks, "}")
	}
	return strings.Join(blocks, "\n")
}

// mergeRandomPlacement merges one edit unless its review fails, and returns the files of the main branch.
func (b *branch) mergeRandomPlacement(base placementFiles, random *rand.Rand) placementFiles {
	head, drains := maps.Clone(base), false
	if random.IntN(4) == 0 {
		head.editTopic(random)
	} else {
		drains = head.editBroker(random)
	}
	b.commit(head.String())
	b.Log(b.git("show", "--format=", "--unified=99"))
	if code, _, _ := ballast("plan", "-base", "HEAD~1", b.dir); code != exitDone {
		b.git("reset", "--hard", "HEAD~1")
		return base
	}
	b.job(exitDone, "")
	if drains { // A drain copies only its own replicas, which can be too few for the topics' rules.
		b.job(exitDone, "")
	}
	b.checkNothingIsOpen()
	b.ballast(exitDone, "No drift", "drift")
	return head
}
