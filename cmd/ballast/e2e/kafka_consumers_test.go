package e2e

import (
	"encoding/json"
	"strings"
	"testing"

	"ballast/calculators/consumers"
	"ballast/state"
	"ballast/state/kafka"
	"ballast/test/realkafka"
)

func TestConsumersOnRealKafka(t *testing.T) {
	realkafka.Require(t)
	live := realkafka.Start(t, realkafka.Options{Brokers: 3, Racks: 3})
	client, err := kafka.Dial(t.Context(), kafka.Options{Bootstrap: live.Bootstrap()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	errs, err := client.CreateTopics(t.Context(), []state.NewTopic{
		{Name: "orders", Assignments: [][]state.BrokerID{{1}, {2}, {3}, {1}, {2}}},
	})
	if err != nil || errs[0] != nil {
		t.Fatalf("got %v, %v, want no error and errs[0] = nil", err, errs)
	}
	if err := live.AwaitTopics(t.Context(), "orders"); err != nil {
		t.Fatal(err)
	}
	g := &groupTest{T: t, dir: t.TempDir()}
	g.configure(live.Bootstrap())
	if code, out := g.ballast("consumers", "-group", "billing"); code != exitError || !strings.Contains(out, "the group does not exist") {
		t.Errorf("before anybody joins: exit %d, %s", code, out)
	}
	if s, err := client.Metadata(t.Context(), []string{"__consumer_offsets"}); err != nil || s.Topic("__consumer_offsets") != nil {
		t.Errorf("to look for a group made the topic of groups: %v", err)
	}
	for group, assignor := range map[string]string{"billing": "range", "audit": serverSideAssignor} {
		joinMembers(t, live.Bootstrap(), group, assignor, "orders", 2)
	}
	g.assignedByTheCoordinator()
	g.checkPrediction()
}

// assignedByTheCoordinator checks a group that uses the KIP-848 protocol. It must be shown, but has a
// forecast only with -assignor.
func (g *groupTest) assignedByTheCoordinator() {
	g.Helper()
	for _, assignor := range []string{"", "sticky"} {
		args := []string{"-json", "-group", "audit"}
		if assignor != "" {
			args = append(args, "-assignor", assignor)
		}
		_, out := g.ballast("consumers", args...)
		var d consumers.Document
		if err := json.Unmarshal([]byte(out), &d); err != nil || len(d.Groups) != 1 {
			g.Fatalf("got %v, %v, want no error and len(Groups) = 1", err, out)
		}
		got := d.Groups[0]
		if got.Type != state.ConsumerGroup || got.Assignor != serverSideAssignor || got.Now == nil || got.Now.Partitions != 5 || (len(got.Forecasts) == 1) != (assignor != "") {
			g.Errorf("-assignor %q: got %s\nwant a consumer group with 5 partitions, assigned by %q, and a forecast only with -assignor",
				assignor, out, serverSideAssignor)
		}
	}
}
