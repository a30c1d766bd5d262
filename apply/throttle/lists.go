package throttle

import (
	"fmt"
	"slices"
	"strings"

	"ballast/apply/temporary"
	"ballast/state"
)

// Copy is a partition with new replicas that are not in sync yet, or that are about to be added.
type Copy struct {
	state.TopicPartition
	Leader    state.BrokerID   // sends the copy; state.NoLeader if there is none
	Sources   []state.BrokerID // the leader, and the replicas that can take its place
	Receivers []state.BrokerID // new replicas that are not in sync yet
	Stalled   []state.BrokerID // the receivers that are down or make no progress
	Followers int              // how many followers besides the receivers are alive, whether in sync or not
	WriteRate int64            // bytes per second that producers write; 0 if unknown
	Pending   bool             // it has not started yet
	Lagging   bool             // an old replica is catching up
}

// Side is the throttle of one end of a copy.
type Side struct {
	List    temporary.Key
	Rate    string // the name of the brokers' config
	Brokers []state.BrokerID
}

// Sides returns the throttle of the receivers. If both is true, it also returns the throttle of the sources, except
// while an old replica catches up. A leader's throttle applies to every follower that is out of sync
// (ReplicaManager.shouldLeaderThrottle), so it would keep the old replica out of the ISR.
func (c *Copy) Sides(both bool) []Side {
	followerList := temporary.TopicKey(c.Topic, state.FollowerList)
	sides := []Side{{List: followerList, Rate: state.FollowerRate, Brokers: c.Receivers}}
	if both && !c.Lagging {
		leaderList := temporary.TopicKey(c.Topic, state.LeaderList)
		sides = append(sides, Side{List: leaderList, Rate: state.LeaderRate, Brokers: c.Sources})
	}
	return sides
}

// Lists returns the throttled replica lists for some copies, in the form PARTITION:BROKER,…. The function capacity
// returns how many bytes a list can have. Once a copy overflows a list, that copy and all later copies for that list
// are left out. The second result has the copies that fit, in the given order.
func Lists(
	copies []*Copy, bothSides bool, capacity func(temporary.Key) int,
) (lists map[temporary.Key]string, listed []*Copy) {
	parts := map[temporary.Key][]string{} // Each copy that fits adds one part, such as "0:4,0:5".
	// A copy that is left out still counts towards the length of each of its lists. So a full list stays full.
	length := map[temporary.Key]int{}
	for _, c := range copies {
		fits := true
		for _, s := range c.Sides(bothSides) {
			length[s.List] += len(c.listPart(s)) + len(",")
			fits = fits && length[s.List] <= capacity(s.List)
		}
		if !fits {
			continue
		}
		listed = append(listed, c)
		for _, s := range c.Sides(bothSides) {
			parts[s.List] = append(parts[s.List], c.listPart(s))
		}
	}
	lists = map[temporary.Key]string{}
	for key, list := range parts {
		slices.Sort(list) // the same copies in another order need no throttle update
		lists[key] = withoutRepeats(strings.Join(list, ","))
	}
	return lists, listed
}

// withoutRepeats keeps each entry of a list once. A move and its replacement have entries in common.
func withoutRepeats(list string) string {
	seen := map[string]bool{}
	entries := strings.Split(list, ",")
	unique := entries[:0]
	for _, entry := range entries {
		if !seen[entry] {
			seen[entry] = true
			unique = append(unique, entry)
		}
	}
	return strings.Join(unique, ",")
}

// listPart returns the entries of one side of the copy, joined by commas.
func (c *Copy) listPart(s Side) string {
	var entries []string
	for _, id := range s.Brokers {
		entries = append(entries, fmt.Sprintf("%d:%d", c.Partition, id))
	}
	return strings.Join(entries, ",")
}
