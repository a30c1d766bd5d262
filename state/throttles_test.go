package state

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestWhichThrottlesSlowAReplicaThatCatchesUp(t *testing.T) {
	const ofFollower, ofLeader = "[2 follower.replication.throttled.rate]", "[1 leader.replication.throttled.rate]"
	for name, c := range map[string]struct {
		rate, list, entries string
		change              func(*Snapshot, *Partition)
		want                string
	}{
		"all followers":         {rate: FollowerRate, list: FollowerList, entries: "*", want: ofFollower},
		"this follower":         {rate: FollowerRate, list: FollowerList, entries: "1:1, 0:2", want: ofFollower},
		"its leader":            {rate: LeaderRate, list: LeaderList, entries: "0:1", want: ofLeader},
		"another follower":      {rate: FollowerRate, list: FollowerList, entries: "0:1"},
		"another leader":        {rate: LeaderRate, list: LeaderList, entries: "0:2"},
		"the list lacks a rate": {rate: LeaderRate, list: FollowerList, entries: "*"},
		"a move adds it": {
			rate:    FollowerRate,
			list:    FollowerList,
			entries: "*",
			change:  func(_ *Snapshot, p *Partition) { p.Adding = []BrokerID{2} },
			want:    "",
		},
		"its disk has failed": {
			rate:    FollowerRate,
			list:    FollowerList,
			entries: "*",
			change:  func(_ *Snapshot, p *Partition) { p.Offline = []BrokerID{2} },
			want:    "",
		},
		"its broker is down": {
			rate:    FollowerRate,
			list:    FollowerList,
			entries: "*",
			change:  func(s *Snapshot, _ *Partition) { s.Brokers[1].Alive = false },
			want:    "",
		},
	} {
		t.Run(name, func(t *testing.T) {
			rate := map[string]ConfigValue{c.rate: {Value: "5", Source: SourceBroker}}
			s := &Snapshot{
				Brokers: []Broker{{ID: 1, Alive: true, Config: rate}, {ID: 2, Alive: true, Config: rate}},
				Topics: []Topic{{
					Name:       "orders",
					Config:     map[string]ConfigValue{c.list: {Value: c.entries, Source: SourceTopic}},
					Partitions: []Partition{{Replicas: []BrokerID{1, 2}, ISR: []BrokerID{1}, Leader: 1}},
				}},
			}
			if c.change != nil {
				c.change(s, &s.Topics[0].Partitions[0])
			}
			got := ""
			for _, lag := range s.ThrottledLags() {
				got += fmt.Sprintf("[%d %s]", lag.Throttle.Broker, lag.Throttle.RateConfig)
			}
			assert.Equal(t, c.want, got)
		})
	}
}
