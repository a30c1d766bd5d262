package chaos

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
)

// This file has the lists of throttled replicas that an old move has left behind, before a run starts.

// oldEntries name some replicas of half of a topic's partitions, and some brokers that have no such replica.
const oldEntries = "0:1,0:2,0:3,1:4,1:5,1:6,2:1,2:3,2:5"

var oldLists = []setting{
	{topic: "orders", key: followerList},
	{topic: "orders", key: "leader.replication.throttled.replicas"},
}

func isInOldList(id partitionID) bool { return id.topic == oldLists[0].topic && id.partition <= 2 }

// hasOnlyEntriesByHand reports whether the test has written each entry of a list.
func (t throttle) hasOnlyEntriesByHand() bool {
	byHand := []string{addedEntry}
	if slices.Contains(oldLists, t.setting) {
		byHand = append(byHand, strings.Split(oldEntries, ",")...)
	}
	return len(without(strings.Split(t.value, ","), byHand)) == 0
}

// oldListInStatus matches the row in which status rightly says that another tool has set an old list.
var oldListInStatus = regexp.MustCompile(
	`(?m)^ *(leader|follower)\.replication\.throttled\.replicas .* another tool +topic "orders"$`)

// withoutOldLists returns a command's output without the rows about the old lists, if the test has set them.
func (tr *experiment) withoutOldLists(output string) string {
	if !tr.hasOldLists {
		return output
	}
	return oldListInStatus.ReplaceAllString(output, "")
}

// leaveOldLists sets the lists. That is no step into a run, so it excuses no failure of the next one.
func (tr *experiment) leaveOldLists() {
	tr.hasOldLists = true
	tr.writeTimes.noteOldList(true)
	for _, list := range oldLists {
		require.NoError(tr, tr.observer.alter(tr.t.Context(), list, kadm.SetConfig, oldEntries))
	}
	tr.requireOldLists("the test has set the old lists")
	tr.noteFault(oldList, "left old lists of throttled replicas", false)
}

// requireOldLists fails the test unless the lists have all of their entries.
func (tr *experiment) requireOldLists(claim string) {
	tr.requireNone(claim, func(seen *observation) (problems []string) {
		for _, list := range oldLists {
			isComplete := func(t throttle) bool {
				return t.setting == list && len(without(strings.Split(oldEntries, ","), strings.Split(t.value, ","))) == 0
			}
			if !slices.ContainsFunc(seen.throttles, isComplete) {
				problems = append(problems, fmt.Sprintf("%s lacks some of %s", list, oldEntries))
			}
		}
		return problems
	})
}
