package state

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// The configs of replication throttles (KIP-73): the rates are configs of brokers, and the lists of
// replicas that they apply to are configs of topics.
const (
	LeaderRate   = "leader.replication.throttled.rate"
	FollowerRate = "follower.replication.throttled.rate"
	LeaderList   = "leader.replication.throttled.replicas"
	FollowerList = "follower.replication.throttled.replicas"
)

// ReplicaList is the set of entries in a list of throttled replicas. It is nil for an empty list.
type ReplicaList map[string]bool

// ParseReplicaList parses the value of LeaderList or FollowerList: "*", or PARTITION:BROKER pairs such as "0:1,2:3".
func ParseReplicaList(value string) (list ReplicaList) {
	for entry := range strings.SplitSeq(value, ",") {
		if entry = strings.TrimSpace(entry); entry != "" {
			if list == nil {
				list = ReplicaList{}
			}
			list[entry] = true
		}
	}
	return list
}

// Has reports whether the list names a partition's replica on a broker. The list "*" names all replicas.
func (l ReplicaList) Has(partition int32, broker BrokerID) bool {
	return l != nil && (l["*"] || l[fmt.Sprintf("%d:%d", partition, broker)])
}

// ThrottledReplicas has both lists of a topic.
type ThrottledReplicas struct{ Leaders, Followers ReplicaList }

// ThrottledReplicas returns the topic's lists. They are empty if its configs are unknown.
func (t *Topic) ThrottledReplicas() ThrottledReplicas {
	return ThrottledReplicas{
		Leaders:   ParseReplicaList(t.Config[LeaderList].Value),
		Followers: ParseReplicaList(t.Config[FollowerList].Value),
	}
}

// IsEmpty reports whether neither list names a replica.
func (r ThrottledReplicas) IsEmpty() bool { return r.Leaders == nil && r.Followers == nil }

// Throttle is one of a broker's two replication throttles. All topics share it.
type Throttle struct {
	Broker BrokerID
	// RateConfig is LeaderRate or FollowerRate.
	RateConfig string
}

// ListConfig returns the topic config that puts replicas under the throttle: LeaderList or FollowerList.
func (t Throttle) ListConfig() string {
	if t.RateConfig == LeaderRate {
		return LeaderList
	}
	return FollowerList
}

// ThrottlesOf returns the throttles that the lists put on a follower's fetches, whether their rates are set or not.
// Kafka counts all of these fetches against the rates, but delays only those of a follower that is out of sync.
func (r ThrottledReplicas) ThrottlesOf(p *Partition, follower BrokerID) (throttles []Throttle) {
	if p.Leader == NoLeader || p.Leader == follower {
		return nil
	}
	if r.Followers.Has(p.ID, follower) {
		throttles = append(throttles, Throttle{Broker: follower, RateConfig: FollowerRate})
	}
	if r.Leaders.Has(p.ID, p.Leader) {
		throttles = append(throttles, Throttle{Broker: p.Leader, RateConfig: LeaderRate})
	}
	return throttles
}

// ParseThrottleRate parses the value of LeaderRate or FollowerRate, in bytes per second. It returns false if the value
// sets no limit, as Kafka's default does.
func ParseThrottleRate(value string) (rate int64, isLimit bool) {
	rate, err := strconv.ParseInt(strings.TrimSpace(value), 10, 64)
	return rate, err == nil && rate < math.MaxInt64
}

// RateOf returns the rate of a throttle, in bytes per second. It returns false if there is none, or if it is unknown.
func (s *Snapshot) RateOf(t Throttle) (rate int64, isLimit bool) {
	if b := s.Broker(t.Broker); b != nil {
		return ParseThrottleRate(b.Config[t.RateConfig].Value)
	}
	return 0, false
}

// ThrottledLag is a replica that is catching up under a throttle.
type ThrottledLag struct {
	TopicPartition
	// Follower is the broker of the replica.
	Follower BrokerID
	Throttle Throttle
	// Rate is the throttle's rate, in bytes per second.
	Rate int64
}

// ThrottledLags returns the replicas on live brokers that are out of sync, once for each throttle that limits them. It
// leaves out the replicas that a move is adding.
func (s *Snapshot) ThrottledLags() (lags []ThrottledLag) {
	for i := range s.Topics {
		t := &s.Topics[i]
		listed := t.ThrottledReplicas()
		if listed.IsEmpty() {
			continue
		}
		for j := range t.Partitions {
			p := &t.Partitions[j]
			for _, id := range p.OutOfSync() {
				if s.Broker(id).ReplicaState(p) != Lagging {
					continue
				}
				for _, throttle := range listed.ThrottlesOf(p, id) {
					if rate, isLimit := s.RateOf(throttle); isLimit {
						tp := TopicPartition{Topic: t.Name, Partition: p.ID}
						lags = append(lags, ThrottledLag{TopicPartition: tp, Follower: id, Throttle: throttle, Rate: rate})
					}
				}
			}
		}
	}
	return lags
}

// MayBeMoving reports whether a replica moves between brokers or log dirs, or whether that is unknown. A throttle can
// then belong to a move.
func (s *Snapshot) MayBeMoving() bool {
	for _, p := range s.Partitions {
		movesBetweenLogDirs := len(p.Future) > 0
		if p.InFlight() || movesBetweenLogDirs {
			return true
		}
	}
	return s.MovesUnknown()
}
