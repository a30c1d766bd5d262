package status

import (
	"context"
	"slices"
	"testing"
	"time"

	"ballast/apply/journal"
	"ballast/apply/temporary"
	"ballast/config"
	"ballast/state"
)

type ids = []state.BrokerID

// twoBrokers returns a cluster whose only partition is on broker 1 in rack a, and on broker 2 without a known rack.
func twoBrokers() *state.Snapshot {
	p := state.Partition{
		Replicas: ids{1, 2}, ISR: ids{1, 2}, Leader: 1, Size: state.KnownSize(1000), WriteRate: state.KnownRate(1), ReadRate: state.KnownRate(100),
	}
	return &state.Snapshot{
		Brokers: []state.Broker{{ID: 1, Rack: "a", Alive: true}, {ID: 2, Alive: true}},
		Topics:  []state.Topic{{Name: "orders", Partitions: []state.Partition{p}}},
	}
}

func TestAReportHasTheLoadNowAndAfterAFailure(t *testing.T) {
	rep := OfSnapshot(twoBrokers(), &config.Desired{})
	if len(rep.Largest) != 1 || len(rep.Busiest) != 1 || rep.Brokers[0].NetworkOut == nil {
		t.Errorf("the load is missing in %+v", rep)
	}
	if f := rep.Failover; f == nil || f.Broker.NetworkOut < 100 {
		t.Errorf("the load after a failure is %+v, want a broker that sends at least 100 bytes per second", f)
	}
}

func TestABrokerIsInTheSiteOfItsReportedOrDeclaredRack(t *testing.T) {
	rep := OfSnapshot(twoBrokers(), &config.Desired{
		Brokers: []config.Broker{{ID: 1, Rack: "b"}, {ID: 2, Rack: "b"}},
		Sites:   config.Sites{{Name: "east", Racks: []string{"a"}}, {Name: "west", Racks: []string{"b"}}},
	})
	if rep.Brokers[0].Site != "east" || rep.Brokers[1].Site != "west" || len(rep.SiteLosses) != 2 {
		t.Errorf("the brokers are %+v, and the losses %+v; want the first in the east, the second in the west, and 2 losses",
			rep.Brokers, rep.SiteLosses)
	}
}

func TestOnlyATopicWithATemporaryMinISRIsHeld(t *testing.T) {
	recorded := journal.Empty()
	for topic, name := range map[string]string{"held": state.MinISRConfig, "throttled": state.LeaderList} {
		key := temporary.Key{Type: state.TopicResource, Of: topic, Name: name}
		recorded.Settings[key] = temporary.Setting{Key: key}
	}
	rep := &Report{}
	if rep.describe(twoBrokers(), &config.Desired{}, recorded, sizes{}); !slices.Equal(rep.HeldMinISR, []string{"held"}) {
		t.Errorf("%q are held", rep.HeldMinISR)
	}
}

// secondBrokerFails is a cluster in which only broker 1 returns its log dirs.
type secondBrokerFails struct{ Cluster }

func (secondBrokerFails) LogDirs(context.Context, []state.BrokerID) ([]state.BrokerLogDirs, []error, error) {
	return []state.BrokerLogDirs{{Broker: 1}, {Broker: 2}}, []error{nil, context.DeadlineExceeded}, nil
}

func TestABrokerThatReturnsNoSizesIsUnread(t *testing.T) {
	rep := &Report{}
	stored, err := rep.readSizes(t.Context(), secondBrokerFails{}, twoBrokers())
	if err != nil {
		t.Fatal(err)
	}
	rep.describe(twoBrokers(), &config.Desired{}, journal.Empty(), stored)
	if len(rep.Unread) != 1 || rep.Unread[0].What != state.PartLogDirs || rep.Unread[0].Name != "2" {
		t.Errorf("the unread parts are %+v, want only the log dirs of broker 2", rep.Unread)
	}
	if rep.Brokers[0].Bytes == nil || rep.Brokers[1].Bytes != nil {
		t.Errorf("the brokers are %+v", rep.Brokers)
	}
}

func TestTheRateOfAPartitionComesWithItsPeriod(t *testing.T) {
	s := twoBrokers()
	s.Topics[0].Partitions[0].TrafficPeriod = time.Minute
	if busiest := OfSnapshot(s, &config.Desired{}).Busiest; len(busiest) != 1 || busiest[0].Seconds != 60 {
		t.Errorf("the busiest partitions are %+v, want one, measured for 60 s", busiest)
	}
}

func TestABrokerThatIsDownIsExpectedToBeUnread(t *testing.T) {
	rep := &Report{
		Brokers: []Broker{{ID: 1, Alive: true}, {ID: 2}},
		Unread:  []Unread{{What: state.PartLogDirs, Name: "1"}, {What: state.PartLogDirs, Name: "2"}},
	}
	if got := rep.UnexpectedUnread(); len(got) != 1 || got[0].Name != "1" {
		t.Errorf("got %+v, want length = 1 and got[0].Name = %q", got, "1")
	}
}
